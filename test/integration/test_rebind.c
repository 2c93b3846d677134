/*
 * Conversions and swaps under a StatefulSet, stopped after each of their steps, and the protection of data
 * sources. The API, the controllers and the node's storage are real; the test plays the pod, which writes for
 * as long as it exists.
 *
 * Tier: full
 * Areas: volumes
 */
#include "controllers_fixture.h"

#include "base/file.h"
#include "cluster/volume_trash.h"
#include "context/feature_level.h"
#include "controller/storage/rebind_plan.h"
#include "helpers/node_features.h"
#include "object/storage_rebind.h"
#include "object/storage_source.h"
#include "replication/replication_internal.h"
#include "volume/trash/trash.h"

#define CLAIM "data-db-0"
#define SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}"
#define CLAIMS_OF_CLASS ".storageclass.storage.k8s.io/persistentvolumeclaims"
#define UNLIMITED (-1)

static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};
static const struct client_resource quotas = {"", "v1", "resourcequotas"};

static struct {
    struct replication_options options;
    struct replication *keep;
    struct local_volumes *provisioner;
    struct trash *trash;
    atomic_int steps_left;
    atomic_bool stopped; /* a step was due, and not taken */
    char pod[64], file[512];
    int rows; /* that the claim's file has to have */
    int requests;
} t;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
struct rebind_step __real_rebind_decide(const struct rebind_view *v);
struct rebind_step __wrap_rebind_decide(const struct rebind_view *v);
struct rebind_step __wrap_rebind_decide(const struct rebind_view *v)
{
    struct rebind_step step = __real_rebind_decide(v);
    if (step.news.message && !strcmp(step.news.type, EVENT_WARNING))
        print_message("%s\n", step.news.message);
    if (step.verb == REBIND_WAIT || t.steps_left == UNLIMITED)
        return step;
    if (t.steps_left) {
        t.steps_left--;
        return step;
    }
    t.stopped = true;
    rebind_step_free(&step);
    return step;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void start_storage(void)
{
    t.trash =
        trash_start(&(struct trash_options){c.client, c.client, c.api.server->neighbours, c.api.dir, "node"});
    t.keep = replication_start(&t.options);
    t.provisioner = local_volumes_start(&(struct local_volumes_options){.client = c.client,
                                                                        .data_dir = c.api.dir,
                                                                        .node_name = "node",
                                                                        .copies = replication_hooks(t.keep),
                                                                        .trash = t.trash});
}

static void stop_storage(void)
{
    replication_interrupt(t.keep);
    local_volumes_stop(t.provisioner);
    replication_stop(t.keep);
    trash_stop(t.trash);
}

static void restart_node(void)
{
    manager_stop(c.manager);
    stop_storage();
    t.steps_left = UNLIMITED;
    start_storage();
    start_manager();
}

static json_t *volume_of(const char *name)
{
    json_auto_t *claim = get(&keep_claims, "default", name);
    const char *volume = json_str_or_empty(claim, "spec", "volumeName");
    return *volume ? get(&keep_volumes, NULL, volume) : NULL;
}

static int rows_in(const char *dir)
{
    mem_auto char *file = mem_printf("%s/rows", dir);
    struct stat st;
    return stat(file, &st) == 0 ? (int)st.st_size : 0;
}

static int rows_of(const char *name)
{
    json_auto_t *volume = volume_of(name);
    return rows_in(local_volume_path(volume));
}

/* Returns whether the pod runs. It keeps the volume that it got when it was scheduled. */
static bool write_row(void)
{
    json_auto_t *pod = get(&kube_pods, "default", "db-0"), *volume = volume_of(CLAIM);
    if (!json_str(pod, "spec", "nodeName"))
        return false;
    if (strcmp(t.pod, kube_uid(pod)) != 0) {
        snprintf(t.pod, sizeof(t.pod), "%s", kube_uid(pod));
        snprintf(t.file, sizeof(t.file), "%s/rows", local_volume_path(volume));
    }
    FILE *file = fopen(t.file, "a");
    assert_non_null(file);
    assert_int_equal(fputc('x', file), 'x');
    assert_int_equal(fclose(file), 0);
    t.rows++;
    return !kube_deleting(pod);
}

#define while_writing(condition) eventually((write_row(), (condition)))

static int set_up(void **state)
{
    cluster_open(state);
    memset(&t, 0, sizeof(t));
    t.steps_left = UNLIMITED;
    assert_int_equal(feature_level_raise(c.api.server, REBIND_LEVEL, &(struct err){0}), 0);
    patch(&kube_nodes, NULL, NULL, "node", jq("{'metadata':{'labels':{'kubernetes.io/hostname':'node'}}}"));
    patch(&kube_nodes, "status", NULL, "node", jq("{'status':{'declaredFeatures':['" NEEDS_COPIES "']}}"));
    struct peer_rpc *neighbours = peer_rpc_new("node", NULL, NULL);
    t.options = (struct replication_options){.client = c.client,
                                             .neighbours = neighbours,
                                             .blobs = blobs_new(c.api.dir, neighbours),
                                             .data_dir = c.api.dir,
                                             .node_name = "node"};
    start_storage();
    create(APPS("statefulsets"), "default",
           jq("{'metadata':{'name':'db'},'spec':{'selector':{'matchLabels':{'app':'db'}},'template':{"
              "'metadata':{'labels':{'app':'db'}},'spec':{'containers':[{'name':'c','image':'i'}]}},"
              "'volumeClaimTemplates':[{'metadata':{'name':'data'},'spec':{" SPEC "}}]}}"));
    eventually(write_row());
    return 0;
}

static int tear_down(void **state)
{
    stop_storage();
    blobs_free(t.options.blobs);
    peer_rpc_free(t.options.neighbours);
    return cluster_close(state);
}

/* ---- conversions and swaps ---- */

/* Returns the volume that it is made on. steps: after which the controller stops. */
static json_t *request(const char *member, const char *value, int steps)
{
    json_t *volume = volume_of(CLAIM);
    t.stopped = false;
    t.steps_left = steps;
    patch(&keep_volumes, NULL, NULL, kube_name(volume),
          json_pack("{s{s{so}}}", "metadata", "annotations", REBIND_RECORD,
                    json_sprintf("{\"id\":\"r%d\",\"%s\":\"%s\"}", t.requests++, member, value)));
    return volume;
}

static bool has_annotation(const json_t *known, const char *name, const char *words)
{
    json_auto_t *volume = get(&keep_volumes, NULL, kube_name(known));
    return kube_annotation(volume, name) && strstr(kube_annotation(volume, name), words);
}

/* Released volumes with the policy Retain do not count. */
static bool is_settled(size_t claims)
{
    json_auto_t *volumes = list(&keep_volumes, NULL, NULL), *all = list(&keep_claims, "default", NULL);
    size_t i, bound = 0;
    json_t *each;
    json_array_foreach(volumes, i, each)
    {
        bool is_bound = !strcmp(json_str_or_empty(each, "status", "phase"), "Bound");
        if (kube_annotation(each, REBIND_RECORD) ||
            (!is_bound && !strcmp(json_str(each, "spec", "persistentVolumeReclaimPolicy"), "Delete")))
            return false;
        bound += is_bound;
    }
    json_array_foreach(all, i, each)
    {
        if (strcmp(json_str_or_empty(each, "status", "phase"), "Bound") != 0)
            return false;
    }
    return bound == claims && json_array_size(all) == claims && !count(&replication_snapshots, "default");
}

static void await_service(size_t claims)
{
    while_writing(is_settled(claims));
    eventually(write_row());
    assert_int_equal(rows_of(CLAIM), t.rows);
}

static bool is_in_trash(const json_t *volume)
{
    json_auto_t *filter = jq("{'namespace':'default','claim':'" CLAIM "','volume':'%s'}", kube_name(volume));
    json_auto_t *listed = volume_trash_list(c.api.server, filter);
    const json_t *entry = json_array_get(json_at(listed, "items"), 0);
    return entry && rows_in(json_str(entry, "path"));
}

static void test_a_crash_after_each_step_of_a_conversion(void **state)
{
    (void)state;
    json_auto_t *before = get(&keep_claims, "default", CLAIM);
    int steps = 0;
    for (bool crashed = true; crashed; steps++) {
        const char *class = steps % 3 == 2 ? "local-path" : "kept";
        json_auto_t *old = request("class", class, steps);
        while_writing(t.stopped || !has_annotation(old, REBIND_RECORD, ""));
        crashed = t.stopped;
        restart_node();
        await_service(1);
        json_auto_t *claim = get(&keep_claims, "default", CLAIM), *volume = volume_of(CLAIM);
        assert_string_equal(kube_uid(claim), kube_uid(before));
        assert_true(json_equal(json_at(claim, "metadata", "labels"), json_at(before, "metadata", "labels")));
        assert_string_equal(storage_class(claim), class);
        assert_int_equal(storage_is_kept(volume), !strcmp(class, "kept"));
        assert_true(storage_is_kept(volume) || !kube_condition(claim, "Kept"));
        assert_true(is_in_trash(old));
    }
    assert_true(steps > 10);
    assert_false(has_event("ClaimMisbound", "") || has_event("VolumeKept", ""));
}

static void test_a_withdrawal_after_each_step_of_a_conversion(void **state)
{
    (void)state;
    int steps = 0;
    for (bool stopped = true; stopped; steps++) {
        json_auto_t *old = request("class", "kept", steps);
        while_writing(t.stopped || !has_annotation(old, REBIND_RECORD, ""));
        stopped = t.stopped;
        if (stopped)
            patch(&keep_volumes, NULL, NULL, kube_name(old),
                  jq("{'metadata':{'annotations':{'" REBIND_RECORD "':null}}}"));
        await_service(1);
    }
    assert_true(steps > 10);
}

static bool has_used(const char *resource, const char *amount)
{
    json_auto_t *quota = get(&quotas, "default", "q");
    return !strcmp(json_str_or_empty(quota, "status", "used", resource), amount);
}

static void assert_fails(const char *class, const char *words)
{
    json_auto_t *old = request("class", class, UNLIMITED);
    while_writing(has_annotation(old, REBIND_ERROR, words));
    await_service(1);
    json_auto_t *volume = volume_of(CLAIM);
    assert_string_equal(kube_name(volume), kube_name(old));
}

static void test_a_failed_conversion_leaves_the_old_volume(void **state)
{
    (void)state;
    assert_fails("missing", "does not exist");
    create(&classes, NULL,
           jq("{'metadata':{'name':'broken'},'parameters':{'nodePath':'%s/below'},"
              "'provisioner':'" STORAGE_LOCAL "','volumeBindingMode':'WaitForFirstConsumer'}",
              t.file));
    assert_fails("broken", "failed to provision");
    create(&quotas, "default",
           jq("{'metadata':{'name':'q'},'spec':{'hard':{'persistentvolumeclaims':'1'}}}"));
    eventually(has_used("persistentvolumeclaims", "1"));
    assert_fails("kept", "quota");
}

static void test_the_quota_follows_the_class(void **state)
{
    (void)state;
    create(&quotas, "default",
           jq("{'metadata':{'name':'q'},'spec':{'hard':{"
              "'kept.storageclass.storage.k8s.io/persistentvolumeclaims':'2',"
              "'local-path.storageclass.storage.k8s.io/persistentvolumeclaims':'1'}}}"));
    eventually(has_used("local-path" CLAIMS_OF_CLASS, "1"));
    json_decref(request("class", "kept", UNLIMITED));
    await_service(1);
    eventually(has_used("local-path" CLAIMS_OF_CLASS, "0") && has_used("kept" CLAIMS_OF_CLASS, "1"));
}

static void test_only_the_controller_changes_the_volume_of_a_claim(void **state)
{
    (void)state;
    json_auto_t *volume = volume_of(CLAIM), *plain = jq("{'spec':{'volumeName':'other'}}");
    json_auto_t *annotated =
        jq("{'metadata':{'annotations':{'" REBIND_FORMER_VOLUME "':'%s'}},'spec':{'volumeName':'other'}}",
           kube_name(volume));
    json_auto_t *class = jq("{'metadata':{'annotations':{'" REBIND_FORMER_VOLUME
                            "':'%s'}},'spec':{'storageClassName':'kept'}}",
                            kube_name(volume));
    const json_t *const patches[] = {plain, annotated, class};
    const int codes[] = {ERR_INVALID, ERR_FORBIDDEN, ERR_INVALID};
    for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
        assert_int_equal(client_patch(c.client, &keep_claims, NULL, "default", CLAIM, CLIENT_PATCH_MERGE,
                                      patches[i], NULL, &(struct err){0}),
                         codes[i]);
}

static int restore(const json_t *volume, const char *namespace)
{
    create(&keep_claims, namespace,
           jq("{'metadata':{'name':'restored'},'spec':{'storageClassName':'%s','volumeName':'%s'," SPEC "}}",
              storage_class(volume), kube_name(volume)));
    return volume_trash_restore_claim(c.api.server, "node", namespace, "restored", &(struct err){0});
}

static void test_a_crash_after_each_step_of_a_swap(void **state)
{
    (void)state;
    json_auto_t *first = request("class", "kept", UNLIMITED);
    await_service(1);
    assert_int_equal(restore(first, "kube-public"), ERR_GONE);
    assert_int_equal(restore(first, "default"), 0);
    await_service(2);
    assert_true(rows_of("restored") > 0);
    int steps = 0;
    for (bool crashed = true; crashed; steps++) {
        json_auto_t *incoming = volume_of("restored");
        int aside = rows_of("restored");
        json_auto_t *old = request("claim", "restored", steps);
        eventually(t.stopped || !has_annotation(old, REBIND_RECORD, ""));
        crashed = t.stopped;
        restart_node();
        eventually(is_settled(2));
        assert_int_equal(rows_of("restored"), t.rows);
        t.rows = aside;
        await_service(2);
        json_auto_t *claim = get(&keep_claims, "default", CLAIM);
        assert_string_equal(json_str(claim, "spec", "volumeName"), kube_name(incoming));
        assert_string_equal(storage_class(claim), storage_class(incoming));
    }
    assert_true(steps > 5);
    assert_false(has_event("ClaimMisbound", "") || has_event("VolumeKept", ""));
}

/* ---- data sources ---- */

static void create_from(const char *source)
{
    create(&keep_claims, "default",
           jq("{'metadata':{'name':'new'},'spec':{'dataSourceRef':%s," SPEC "}}", source));
}

static void assert_new_gets_the_rows(void)
{
    patch(&keep_claims, NULL, "default", "new",
          jq("{'metadata':{'annotations':{'" STORAGE_SELECTED_NODE "':'node'}}}"));
    eventually(is_settled(1));
    assert_int_equal(rows_of("new"), t.rows);
}

/* The node is down meanwhile, so it cannot be faster than the deletion. */
static void delete_the_source_of_a_clone(void)
{
    delete (APPS("statefulsets"), "default", "db", NULL);
    eventually(!count(&kube_pods, "default"));
    stop_storage();
    create_from("{'kind':'PersistentVolumeClaim','name':'" CLAIM "'}");
    delete (&keep_claims, "default", CLAIM, NULL);
    eventually(has_event("WaitForSnapshot", "") || !exists(&keep_claims, "default", CLAIM));
    assert_true(exists(&keep_claims, "default", CLAIM));
}

static void test_a_clone_protects_its_source(void **state)
{
    (void)state;
    delete_the_source_of_a_clone();
    start_storage();
    eventually(!exists(&keep_claims, "default", CLAIM));
    assert_new_gets_the_rows();
}

static void test_the_protection_ends_with_the_clone(void **state)
{
    (void)state;
    delete_the_source_of_a_clone();
    delete (&keep_claims, "default", "new", NULL);
    eventually(!count(&keep_claims, "default"));
    start_storage();
}

static bool snapshot_is_ready_and_held(void)
{
    json_auto_t *snapshot = get(&replication_snapshots, "default", "s");
    return json_bool_at(snapshot, "status", "readyToUse") && kube_has_finalizer(snapshot, SOURCE_FINALIZER);
}

static void test_a_claim_protects_its_snapshot(void **state)
{
    (void)state;
    delete (APPS("statefulsets"), "default", "db", NULL);
    create(&replication_snapshots, "default", jq("{'metadata':{'name':'s'},'spec':{'claim':'" CLAIM "'}}"));
    delete (&keep_claims, "default", CLAIM, NULL);
    create_from("{'apiGroup':'katena.io','kind':'ClaimSnapshot','name':'s'}");
    eventually(snapshot_is_ready_and_held());
    delete (&replication_snapshots, "default", "s", NULL);
    assert_new_gets_the_rows();
}

#define REBIND_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    REBIND_TEST(test_a_crash_after_each_step_of_a_conversion),
    REBIND_TEST(test_a_withdrawal_after_each_step_of_a_conversion),
    REBIND_TEST(test_a_failed_conversion_leaves_the_old_volume),
    REBIND_TEST(test_the_quota_follows_the_class),
    REBIND_TEST(test_only_the_controller_changes_the_volume_of_a_claim),
    REBIND_TEST(test_a_crash_after_each_step_of_a_swap),
    REBIND_TEST(test_a_clone_protects_its_source),
    REBIND_TEST(test_the_protection_ends_with_the_clone),
    REBIND_TEST(test_a_claim_protects_its_snapshot),
};
UNIT_MAIN(tests)
