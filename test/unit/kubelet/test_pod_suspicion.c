/* Which pods whose object has vanished a kubelet may restore, with an API in memory. */
#include "unit.h"

#include "fake_client.h"
#include "json_text.h"

#include "client/partition.h"
#include "kubelet/pod_suspicion.h"
#include "object/storage.h"

static bool connected;

static void view(struct client *client, const char *namespace, struct partition_view *out)
{
    (void)client, (void)namespace;
    *out = (struct partition_view){.members = 3, .reachable = connected ? 3 : 1, .quorum = connected};
}

static bool is_final(struct client *client, const json_t *object)
{
    (void)client, (void)object;
    return connected;
}

static bool is_created_here(struct client *client, const json_t *object)
{
    return !is_final(client, object);
}

static json_t *create(struct client *client, const char *resource, const char *namespace, json_t *object)
{
    json_auto_t *body = object;
    json_t *created = NULL;
    assert_int_equal(
        client_create(client, &(struct client_resource){"", "v1", resource}, namespace, body, &created, NULL),
        0);
    return created;
}

static json_t *create_pod(struct client *client, const char *node)
{
    return create(client, "pods", "default",
                  jq("{'metadata':{'name':'db-0','namespace':'default','ownerReferences':[{'uid':'set',"
                     "'controller':true}]},'spec':{'nodeName':'%s','volumes':[{'name':'v',"
                     "'persistentVolumeClaim':{'claimName':'data'}}]}}",
                     node));
}

/* Returns whether it asks for another turn. */
static bool take_turn(struct kubelet_pod *pod)
{
    struct turn turn = {.pod = pod, .object = pod->object, .wake_us = INT64_MAX};
    suspicion_resolve(&turn);
    return turn.wake_us != INT64_MAX;
}

static void test_a_twin_is_restored_only_until_its_creation_is_final(void **state)
{
    (void)state;
    static const struct client_partition_ops partition = {
        .view = view, .created_on_this_side = is_created_here, .is_final = is_final};
    struct client_ops ops = fake_ops;
    ops.partition = &partition;
    for (int merged = 0; merged < 2; merged++) {
        struct fake_client *api = fake_client_new();
        struct kubelet kubelet = {.client = &api->base};
        api->base.ops = &ops;
        json_decref(create(
            &api->base, "persistentvolumes", NULL,
            jq("{'metadata':{'name':'data','annotations':{'" STORAGE_MADE_BY "':'" STORAGE_KEPT "'}}}")));
        json_decref(create(&api->base, "persistentvolumeclaims", "default",
                           jq("{'metadata':{'name':'data'},'spec':{'volumeName':'data'}}")));
        json_auto_t *object = create_pod(&api->base, "here");
        mem_auto char *uid = mem_strdup(kube_uid(object));
        struct kubelet_pod pod = {.kubelet = &kubelet,
                                  .lock = PTHREAD_MUTEX_INITIALIZER,
                                  .uid = uid,
                                  .namespace = (char[]){"default"},
                                  .name = (char[]){"db-0"},
                                  .object = object};
        connected = false;
        assert_true(take_turn(&pod));
        connected = true;
        if (merged)
            assert_false(take_turn(&pod));
        json_decref(fake_take_out(api, "pods", "default", "db-0"));
        json_auto_t *twin = create_pod(&api->base, "there");
        take_turn(&pod);
        assert_int_equal(suspicion_find_absent(&pod, twin), merged ? ERR_NOT_FOUND : 0);
        fake_client_free(api);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_twin_is_restored_only_until_its_creation_is_final),
};

UNIT_MAIN(tests)
