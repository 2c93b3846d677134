/* Which pods whose object has vanished a kubelet may restore, with an API in memory. */
#include "unit.h"

#include "fake_client.h"
#include "json_text.h"
#include "scratch.h"

#include "client/partition.h"
#include "kubelet/partition/pod_suspicion.h"
#include "kubelet/partition/suspicion_plan.h"
#include "object/storage.h"

#include <sys/stat.h>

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

/* A pod that was created during a partition, and runs. */
static struct {
    struct client_ops ops;
    struct fake_client *api;
    struct scratch dir;
    struct kubelet kubelet;
    struct kubelet_pod pod;
    char *uid;
} t;

static void start_kubelet(json_t *object)
{
    static char namespace[] = "default", name[] = "db-0";
    json_decref(t.pod.object);
    t.pod = (struct kubelet_pod){.kubelet = &t.kubelet,
                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                 .uid = t.uid,
                                 .namespace = namespace,
                                 .name = name,
                                 .object = object,
                                 .sandbox = POD_SANDBOX_READY};
    suspicion_recall(&t.pod);
}

static void begin(bool kept)
{
    static const struct client_partition_ops partition = {
        .view = view, .created_on_this_side = is_created_here, .is_final = is_final};
    memset(&t, 0, sizeof(t));
    t.ops = fake_ops;
    t.ops.partition = &partition;
    t.api = fake_client_new();
    t.api->base.ops = &t.ops;
    scratch_make(&t.dir);
    t.kubelet = (struct kubelet){.client = &t.api->base, .data_dir = t.dir.path};
    json_decref(create(&t.api->base, "persistentvolumes", NULL,
                       jq("{'metadata':{'name':'data','annotations':{'" STORAGE_MADE_BY "':'%s'}}}",
                          kept ? STORAGE_KEPT : "example.com/nfs")));
    json_decref(create(&t.api->base, "persistentvolumeclaims", "default",
                       jq("{'metadata':{'name':'data'},'spec':{'volumeName':'data'}}")));
    json_t *object = create_pod(&t.api->base, "here");
    t.uid = mem_strdup(kube_uid(object));
    start_kubelet(object);
    mem_auto char *pods = mem_printf("%s/pods", t.dir.path), *dir = kubelet_pod_dir(&t.pod);
    assert_int_equal(mkdir(pods, 0700) ?: mkdir(dir, 0700), 0);
    connected = false;
    assert_true(take_turn(&t.pod));
    connected = true;
}

static void end(void)
{
    json_decref(t.pod.object);
    free(t.uid);
    fake_client_free(t.api);
    scratch_remove(&t.dir);
}

static json_t *lose_name(void)
{
    json_decref(fake_take_out(t.api, "pods", "default", "db-0"));
    return create_pod(&t.api->base, "there");
}

static void test_a_twin_is_restored_only_until_its_creation_is_final(void **state)
{
    (void)state;
    for (int round = 0; round < 4; round++) {
        bool merged = round & 1, restarted = round & 2;
        begin(true);
        if (merged)
            assert_false(take_turn(&t.pod));
        json_auto_t *twin = lose_name();
        take_turn(&t.pod);
        if (restarted)
            start_kubelet(NULL);
        assert_int_equal(suspicion_find_absent(&t.pod, twin), merged ? ERR_NOT_FOUND : 0);
        if (!merged)
            assert_string_equal(kube_uid(t.pod.object), t.uid);
        end();
    }
}

static void test_a_twin_is_restored_if_the_other_is_deleted_during_the_merge(void **state)
{
    (void)state;
    for (int restarted = 0; restarted < 2; restarted++) {
        begin(true);
        json_decref(lose_name());
        if (restarted)
            start_kubelet(NULL);
        t.pod.vanish_due_us = 1;
        suspicion_note_twin(&t.pod);
        if (!restarted)
            take_turn(&t.pod);
        json_decref(fake_take_out(t.api, "pods", "default", "db-0"));
        assert_int_equal(suspicion_find_absent(&t.pod, NULL), 0);
        assert_string_equal(kube_uid(t.pod.object), t.uid);
        end();
    }
}

static void test_a_deleted_twin_is_not_restored_after_a_restart(void **state)
{
    (void)state;
    begin(true);
    connected = false;
    json_set_str(json_at(t.pod.object, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    take_turn(&t.pod);
    json_auto_t *twin = lose_name();
    start_kubelet(NULL);
    assert_int_equal(suspicion_find_absent(&t.pod, twin), ERR_NOT_FOUND);
    end();
}

static void test_a_replacement_stays_if_the_original_is_fenced(void **state)
{
    (void)state;
    begin(false);
    json_auto_t *original = lose_name();
    json_object_set_new(original, "status", jq("{'containerStatuses':[{'state':{'running':{}}}]}"));
    assert_int_equal(suspicion_find_absent(&t.pod, original), ERR_NOT_FOUND);
    json_object_set_new(original, "status",
                        jq("{'containerStatuses':[{'state':{'waiting':{'reason':'WaitingForMajority'}}}]}"));
    assert_int_equal(suspicion_find_absent(&t.pod, original), 0);
    end();
}

static void test_a_pod_that_is_bound_elsewhere_is_gone(void **state)
{
    (void)state;
    json_auto_t *bound = jq("{'spec':{'nodeName':'here'}}"), *unbound = jq("{'spec':{}}");
    assert_int_equal(suspicion_check_binding(bound, "here"), 0);
    assert_int_equal(suspicion_check_binding(bound, "there"), ERR_NOT_FOUND);
    assert_int_equal(suspicion_check_binding(unbound, "here"), ERR_UNAVAILABLE);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_twin_is_restored_only_until_its_creation_is_final),
    cmocka_unit_test(test_a_twin_is_restored_if_the_other_is_deleted_during_the_merge),
    cmocka_unit_test(test_a_deleted_twin_is_not_restored_after_a_restart),
    cmocka_unit_test(test_a_replacement_stays_if_the_original_is_fenced),
    cmocka_unit_test(test_a_pod_that_is_bound_elsewhere_is_gone),
};

UNIT_MAIN(tests)
