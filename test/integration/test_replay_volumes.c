/* Two sides of a cut give volumes to claims, each as it sees them: one binding stays, and no data goes. */
#include "replay_sides.h"

#include "base/clock.h"
#include "client/kube.h"
#include "controller/manager.h"
#include "scheduler/scheduler.h"
#include "volume/local/local_volumes.h"

#define TIMEOUT_US 60000000LL

/* What acts on one side: the controllers, the scheduler, and the nodes that are there. */
struct actors {
    struct client *controller_client, *scheduler_client, *storage_client;
    struct manager *manager;
    struct scheduler *scheduler;
    struct local_volumes *nodes[2];
    char dirs[2][96];
};

static struct client *side_client_of(struct api_fixture *side, const char *user)
{
    static const char *const groups[] = {"system:authenticated"};
    return api_local_client(side->server, user, groups, 1);
}

/* nodes: "a", "b" or "ab". Their data lies where it is on either side. */
static void begin(struct actors *a, struct api_fixture *side, const char *nodes)
{
    struct err err = {0};
    *a = (struct actors){.controller_client = side_client_of(side, "system:kube-controller-manager"),
                         .scheduler_client = side_client_of(side, "system:kube-scheduler"),
                         .storage_client = side_client_of(side, "system:kube-local-volumes")};
    struct manager_options options = {
        .client = a->controller_client, .ca_pem = "CA", .node_name = "a", .node_grace_us = TIMEOUT_US};
    a->manager = manager_start(&options);
    assert_int_equal(scheduler_start(&a->scheduler, a->scheduler_client, &err), 0);
    for (size_t i = 0; nodes[i]; i++) {
        const char name[] = {nodes[i], '\0'};
        snprintf(a->dirs[i], sizeof(a->dirs[i]), "%s/node-%s", s.origin, name);
        struct local_volumes_options storage = {
            .client = a->storage_client, .data_dir = a->dirs[i], .node_name = name};
        a->nodes[i] = local_volumes_start(&storage);
    }
}

static void finish(struct actors *a)
{
    local_volumes_stop(a->nodes[0]);
    local_volumes_stop(a->nodes[1]);
    scheduler_stop(a->scheduler);
    manager_stop(a->manager);
    api_local_client_free(a->storage_client);
    api_local_client_free(a->scheduler_client);
    api_local_client_free(a->controller_client);
}

/* Waits until a text of an object is what it should be; wanted NULL: until there is one. The caller owns it.
 */
static char *await_text(struct api_fixture *side, const char *resource, const char *name, const char *first,
                        const char *second, const char *wanted)
{
    int64_t until_us = clock_mono_us() + TIMEOUT_US;
    for (;;) {
        json_auto_t *object = api_ok(side, 200, API_GET, resource, "default", name, NULL);
        const char *text = json_str_or_empty(object, first, second);
        if (wanted ? !strcmp(text, wanted) : *text)
            return strdup(text);
        if (clock_mono_us() > until_us)
            fail_msg("%s %s: %s.%s stays \"%s\"", resource, name, first, second, text);
        usleep(10000);
    }
}

static void await(struct api_fixture *side, const char *resource, const char *name, const char *first,
                  const char *second, const char *wanted)
{
    free(await_text(side, resource, name, first, second, wanted));
}

static void make_node(struct api_fixture *f, const char *name)
{
    char text[600];
    snprintf(text, sizeof(text),
             "{'metadata':{'name':'%s','labels':{'kubernetes.io/"
             "hostname':'%s'}},'status':{'allocatable':{'cpu':'4',"
             "'memory':'8Gi','pods':'110'},'capacity':{'cpu':'4','memory':'8Gi','pods':'110'},'conditions':[{"
             "'type':"
             "'Ready','status':'True'}]}}",
             name, name);
    create(f, "nodes", text);
}

#define CLAIM(name, class)                                                                                 \
    "{'metadata':{'name':'" name                                                                           \
    "'},'spec':{'accessModes':['ReadWriteOnce'],'storageClassName':'" class "','resources':{'requests':{'" \
                                                                            "storage':'1Gi'}}}}"

static void make_nodes_and_claim(struct api_fixture *f)
{
    make_node(f, "a");
    make_node(f, "b");
    create(f, "persistentvolumeclaims", CLAIM("data", "local-path"));
}

/* The other node cannot be reached from this side. Returns the volume; the caller owns it. */
static char *provision(struct api_fixture *side, const char *node, const char *other)
{
    struct actors actors;
    char pod[300];
    patch(side, "nodes", other, "{'spec':{'unschedulable':true}}");
    snprintf(
        pod, sizeof(pod),
        "{'metadata':{'name':'on-%s'},'spec':{'serviceAccountName':'x','automountServiceAccountToken':false,"
        "'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':"
        "'data'}}]}}",
        node);
    create(side, "serviceaccounts", "{'metadata':{'name':'x'}}");
    create(side, "pods", pod);
    begin(&actors, side, node);
    await(side, "persistentvolumeclaims", "data", "status", "phase", "Bound");
    char *volume = await_text(side, "persistentvolumeclaims", "data", "spec", "volumeName", NULL);
    await(side, "persistentvolumes", volume, "status", "phase", "Bound");
    finish(&actors);
    return volume;
}

static bool data_is_there(const char *volume)
{
    json_auto_t *object = api_ok(&s.winner, 200, API_GET, "persistentvolumes", "", volume, NULL);
    return access(json_str_or_empty(json_at(object, "spec", "local"), "path"), F_OK) == 0;
}

static void test_one_claim_got_two_volumes(void **state)
{
    (void)state;
    struct actors actors;
    cut(make_nodes_and_claim);
    char *kept = provision(&s.winner, "a", "b"), *lost = provision(&s.loser, "b", "a");
    assert_string_not_equal(kept, lost);
    bring();
    begin(&actors, &s.winner, "ab");
    await(&s.winner, "persistentvolumes", lost, "spec", "persistentVolumeReclaimPolicy", "Retain");
    await(&s.winner, "persistentvolumes", lost, "status", "phase", "Released");
    await(&s.winner, "persistentvolumes", kept, "status", "phase", "Bound");
    await(&s.winner, "persistentvolumeclaims", "data", "spec", "volumeName", kept);
    finish(&actors);
    assert_true(data_is_there(kept));
    assert_true(data_is_there(lost));
    free(kept);
    free(lost);
    end();
}

static void make_volume(struct api_fixture *f)
{
    create(f, "persistentvolumes",
           "{'metadata':{'name':'v'},'spec':{'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce'],"
           "'storageClassName':'own','hostPath':{'path':'/data'}}}");
}

static void bind_on(struct api_fixture *side, const char *name, const char *claim)
{
    struct actors actors;
    create(side, "persistentvolumeclaims", claim);
    begin(&actors, side, "");
    await(side, "persistentvolumeclaims", name, "status", "phase", "Bound");
    finish(&actors);
}

static void test_one_volume_went_to_two_claims(void **state)
{
    (void)state;
    struct actors actors;
    cut(make_volume);
    bind_on(&s.winner, "w", CLAIM("w", "own"));
    bind_on(&s.loser, "l", CLAIM("l", "own"));
    bring();
    begin(&actors, &s.winner, "");
    await(&s.winner, "persistentvolumeclaims", "l", "status", "phase", "Lost");
    await(&s.winner, "persistentvolumeclaims", "w", "status", "phase", "Bound");
    finish(&actors);
    json_auto_t *volume = get("persistentvolumes", "v");
    assert_string_equal(json_str_or_empty(volume, "spec", "claimRef", "name"), "w");
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_one_claim_got_two_volumes),
    cmocka_unit_test(test_one_volume_went_to_two_claims),
};
UNIT_MAIN(tests)
