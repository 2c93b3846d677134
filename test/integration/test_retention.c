/* A deletion that arrives during a merge leaves the data of a volume that this node has mounted. The API, the
 * controllers and the node's storage are real; the test says when a member is away, and when its merge ends.
 */
#include "controllers_fixture.h"

#include "base/mem.h"
#include "helpers/node_features.h"
#include "replication/replication_internal.h"
#include "replication/retained_plan.h"
#include "health/problem.h"

static const struct client_resource conflicts = {"katena.io", "v1alpha1", "conflicts"};

static struct {
    struct replication_options options;
    struct replication *keep;
    struct local_volumes *provisioner;
    _Atomic size_t unreachable;
    _Atomic int64_t last_return_us;
    atomic_bool merging;
    atomic_size_t asked; /* whether the merge is over */
    char volume[128], rows[512];
} t;

static void members(void *arg, struct replication_members *out)
{
    (void)arg;
    *out = (struct replication_members){1, t.unreachable, .last_return_us = t.last_return_us};
}

static bool is_merged(void *arg, bool anew)
{
    (void)arg, (void)anew;
    t.asked++;
    return !t.merging;
}

static void start_storage(void)
{
    t.last_return_us = clock_mono_us();
    t.keep = replication_start(&t.options);
    t.provisioner = local_volumes_start(&(struct local_volumes_options){
        .client = c.client, .data_dir = c.api.dir, .node_name = "node", .copies = replication_hooks(t.keep)});
}

static void stop_storage(void)
{
    replication_interrupt(t.keep);
    local_volumes_stop(t.provisioner);
    replication_stop(t.keep);
}

static int set_up(void **state)
{
    cluster_open(state);
    patch(&kube_nodes, NULL, NULL, "node", jq("{'metadata':{'labels':{'kubernetes.io/hostname':'node'}}}"));
    create(&kube_namespaces, NULL, jq("{'metadata':{'name':'shop'}}"));
    eventually(exists(&kube_serviceaccounts, "shop", "default"));
    struct peer_rpc *neighbours = peer_rpc_new("node", NULL, NULL);
    t.options = (struct replication_options){c.client,  neighbours, blobs_new(c.api.dir, neighbours),
                                             c.api.dir, "node",     .cluster.members = members};
    api_server_on_merge_gate(c.api.server, is_merged, NULL);
    t.unreachable = 0;
    t.merging = false;
    start_storage();
    return 0;
}

static int tear_down(void **state)
{
    stop_storage();
    blobs_free(t.options.blobs);
    peer_rpc_free(t.options.neighbours);
    return cluster_close(state);
}

static void partition(void)
{
    t.unreachable = 1;
    mount_guard_wake(t.keep->guard);
}

static void begin_merge(void)
{
    t.merging = true;
    t.last_return_us = clock_mono_us();
    t.unreachable = 0;
    mount_guard_wake(t.keep->guard);
}

/* ---- what there is ---- */

#define CLAIM_SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}"
#define CONTAINERS "'containers':[{'name':'c','image':'i'}]"

static void create_claim(const char *more)
{
    create(&keep_claims, "shop", jq("{'metadata':{'name':'data-db-0'},'spec':{" CLAIM_SPEC "%s}}", more));
}

static void create_pod(void)
{
    create(&kube_pods, "shop",
           jq("{'metadata':{'name':'db'},'spec':{" CONTAINERS ",'volumes':[{'name':'v',"
              "'persistentVolumeClaim':{'claimName':'data-db-0'}}]}}"));
}

static bool is_recorded(void)
{
    mem_auto char *record = mem_printf("%s/mounted-volumes/%s", c.api.dir, t.volume);
    return access(record, F_OK) == 0;
}

static bool find_volume(void)
{
    json_auto_t *all = list(&keep_volumes, NULL, NULL);
    snprintf(t.volume, sizeof(t.volume), "%s", kube_name(json_array_get(all, 0)));
    snprintf(t.rows, sizeof(t.rows), "%s/rows", local_volume_path(json_array_get(all, 0)));
    return *t.volume;
}

static void write_in_partition(void)
{
    eventually(find_volume() && is_recorded());
    partition();
    assert_int_equal(mkdir(t.rows, 0700), 0);
}

/* Its pod ends before the heal. */
static void use_claim(const char *more)
{
    create_claim(more);
    create_pod();
    write_in_partition();
    delete (&kube_pods, "shop", "db", NULL);
    eventually(!exists(&kube_pods, "shop", "db"));
}

static bool volume_is(const char *phase, const char *policy)
{
    json_auto_t *volume = get(&keep_volumes, NULL, t.volume);
    return !strcmp(json_str_or_empty(volume, "status", "phase"), phase) &&
           !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), policy);
}

static bool is_alerted(void)
{
    json_auto_t *volume = get(&keep_volumes, NULL, t.volume), *problems = json_object();
    mem_auto char *key = mem_printf("VolumeRetained/%s", t.volume);
    for (const struct problem_judge *judge = problem_judges; volume && judge->resource; judge++)
        if (!strcmp(judge->resource, keep_volumes.resource))
            judge->judge(problems, volume, clock_wall_us() + INT64_C(1000000) * 3600 * 24 * 365);
    return json_object_get(problems, key);
}

static size_t retained_claims(void)
{
    json_auto_t *found = list(&keep_claims, "shop", STORAGE_RETAINED);
    return json_array_size(found);
}

static void assert_retained_with_claim(void)
{
    eventually(retained_claims() == 1 && volume_is("Bound", "Retain") && count(&conflicts, "shop") == 1);
    assert_true(is_alerted());
    assert_int_equal(access(t.rows, F_OK), 0);
}

static void await_removal(void)
{
    eventually(!exists(&keep_volumes, NULL, t.volume) && count(&conflicts, NULL) == 0 && !is_recorded());
    assert_int_not_equal(access(t.rows, F_OK), 0);
}

/* ---- the cases ---- */

static void test_the_claim_is_deleted_on_the_other_side(void **state)
{
    (void)state;
    use_claim("");
    begin_merge();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(volume_is("Released", "Delete"));
    stop_storage(); /* in the middle of the merge */
    start_storage();
    t.merging = false;
    assert_retained_with_claim();

    json_auto_t *own = list(&keep_claims, "shop", STORAGE_RETAINED);
    delete (&keep_claims, "shop", kube_name(json_array_get(own, 0)), NULL);
    await_removal();
}

static void test_the_volume_is_deleted_too(void **state)
{
    (void)state;
    patch(&kube_nodes, "status", NULL, "node", jq("{'status':{'declaredFeatures':['" NEEDS_COPIES "']}}"));
    use_claim(",'storageClassName':'kept'");
    begin_merge();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    delete (&keep_volumes, NULL, t.volume, NULL);
    eventually(!exists(&keep_claims, "shop", "data-db-0"));
    t.merging = false;
    assert_retained_with_claim();
}

static void test_the_claim_is_made_anew(void **state)
{
    (void)state;
    use_claim("");
    begin_merge();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(!exists(&keep_claims, "shop", "data-db-0"));
    create_claim("");
    t.merging = false;
    assert_retained_with_claim();
    eventually(has_event("VolumeKept", "the claim is bound to a different volume"));
}

static void test_a_lost_object_is_created_again(void **state)
{
    (void)state;
    use_claim("");
    begin_merge();
    delete (&keep_volumes, NULL, t.volume, NULL);
    patch(&keep_volumes, NULL, NULL, t.volume, jq("{'metadata':{'finalizers':null}}"));
    t.merging = false;
    eventually(volume_is("Bound", "Delete"));
    assert_false(is_alerted());
}

/* The policy refuses what the admission of an agent's writes would. */
static void test_an_agent_retains_a_lost_object_under_a_new_name(void **state)
{
    (void)state;
    stop_storage();
    t.options.role = REPLICATION_AGENT;
    start_storage();
    use_claim("");
    create(&(struct client_resource){"admissionregistration.k8s.io", "v1", "validatingadmissionpolicies"},
           NULL,
           jq("{'metadata':{'name':'p'},'spec':{'matchConstraints':{'resourceRules':[{'apiGroups':[''],"
              "'apiVersions':['v1'],'operations':['CREATE'],'resources':['persistentvolumes']}]},"
              "'validations':[{'expression':'object.metadata.name.startsWith(\\\"left-\\\")','reason':'"
              "Forbidden'}]}}"));
    create(
        &(struct client_resource){"admissionregistration.k8s.io", "v1", "validatingadmissionpolicybindings"},
        NULL, jq("{'metadata':{'name':'p'},'spec':{'policyName':'p','validationActions':['Deny']}}"));
    begin_merge();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(volume_is("Released", "Delete"));
    delete (&keep_volumes, NULL, t.volume, NULL);
    patch(&keep_volumes, NULL, NULL, t.volume, jq("{'metadata':{'finalizers':null}}"));
    t.merging = false;
    eventually(!is_recorded());
    assert_true(find_volume() && is_alerted());
    assert_int_equal(strncmp(t.volume, "left-", strlen("left-")), 0);
    assert_int_equal(access(t.rows, F_OK), 0);
}

static void test_a_namespace_of_the_same_name_gets_no_claim(void **state)
{
    (void)state;
    use_claim("");
    begin_merge();
    delete (&kube_namespaces, NULL, "shop", NULL);
    eventually(!exists(&kube_namespaces, NULL, "shop"));
    create(&kube_namespaces, NULL, jq("{'metadata':{'name':'shop'}}"));
    t.merging = false;
    eventually(volume_is("Released", "Retain") && count(&conflicts, "kube-system") == 1);
    json_auto_t *volume = get(&keep_volumes, NULL, t.volume),
                *namespace = get(&kube_namespaces, NULL, "shop");
    assert_false(retained_may_claim(volume, namespace));
    assert_true(is_alerted());
    assert_int_equal(access(t.rows, F_OK), 0);
}

/* The controllers get to the claim when the merge is long over. */
static void cascade_after_merge(void (*cause)(void))
{
    write_in_partition();
    manager_stop(c.manager);
    begin_merge();
    cause();
    t.merging = false;
    mem_auto char *probe = mem_printf("grep -q '\"state\":2' %s/mounted-volumes/%s", c.api.dir, t.volume);
    eventually(system(probe) == 0);
    start_manager();
    assert_retained_with_claim();
}

static void create_set(void)
{
    create(APPS("statefulsets"), "shop",
           jq("{'metadata':{'name':'db'},'spec':{'selector':{'matchLabels':{'a':'b'}},"
              "'persistentVolumeClaimRetentionPolicy':{'whenDeleted':'Delete','whenScaled':'Delete'},"
              "'template':{'metadata':{'labels':{'a':'b'}},'spec':{" CONTAINERS "}},"
              "'volumeClaimTemplates':[{'metadata':{'name':'data'},'spec':{" CLAIM_SPEC "}}]}}"));
}

static void delete_set(void)
{
    delete (APPS("statefulsets"), "shop", "db", NULL);
}

static void scale_set(void)
{
    patch(APPS("statefulsets"), NULL, "shop", "db", jq("{'spec':{'replicas':0}}"));
}

static void delete_pod(void)
{
    delete (&kube_pods, "shop", "db", NULL);
}

static void test_the_statefulset_is_deleted(void **state)
{
    (void)state;
    create_set();
    cascade_after_merge(delete_set);
}

static void test_the_statefulset_is_scaled_down(void **state)
{
    (void)state;
    create_set();
    cascade_after_merge(scale_set);
}

static void test_the_pod_of_an_ephemeral_volume_is_deleted(void **state)
{
    (void)state;
    create(&kube_pods, "shop",
           jq("{'metadata':{'name':'db'},'spec':{" CONTAINERS ",'volumes':[{'name':'v',"
              "'ephemeral':{'volumeClaimTemplate':{'spec':{" CLAIM_SPEC "}}}}]}}"));
    cascade_after_merge(delete_pod);
}

static bool is_marked(void)
{
    json_auto_t *volume = get(&keep_volumes, NULL, t.volume);
    return kube_annotation(volume, STORAGE_MOUNTED_APART);
}

static void test_a_drivers_volume_is_never_released_to_be_deleted(void **state)
{
    (void)state;
    create(&keep_volumes, NULL,
           jq("{'metadata':{'name':'disk'},'spec':{'capacity':{'storage':'1Gi'},"
              "'accessModes':['ReadWriteOnce'],'persistentVolumeReclaimPolicy':'Delete',"
              "'csi':{'driver':'d.example','volumeHandle':'h'}}}"));
    create_claim(",'storageClassName':''");
    create(&kube_pods, "shop",
           jq("{'metadata':{'name':'db'},'spec':{'nodeName':'node'," CONTAINERS ",'volumes':[{'name':'v',"
              "'persistentVolumeClaim':{'claimName':'data-db-0'}}]}}"));
    eventually(find_volume() && is_recorded());
    partition();
    eventually(is_marked());
    begin_merge();
    delete_pod();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(volume_is("Released", "Retain"));
    t.merging = false;
    eventually(retained_claims() == 1 && volume_is("Bound", "Retain") && count(&conflicts, "shop") == 1);
}

static void test_a_deletion_on_this_side_frees_the_disk(void **state)
{
    (void)state;
    use_claim("");
    delete (&keep_claims, "shop", "data-db-0", NULL);
    await_removal();
}

/* The controllers get to the claim only after another member has returned. */
static void test_a_namespace_that_is_deleted_on_this_side_frees_the_disk(void **state)
{
    (void)state;
    create_claim("");
    create_pod();
    write_in_partition();
    manager_stop(c.manager);
    delete (&kube_namespaces, NULL, "shop", NULL);
    delete (&kube_pods, "shop", "db", NULL);
    eventually(!is_recorded());
    begin_merge();
    t.merging = false;
    start_manager();
    await_removal();
}

static void test_a_volume_released_on_this_side_is_not_guarded_any_more(void **state)
{
    (void)state;
    use_claim("");
    patch(&keep_volumes, NULL, NULL, t.volume, jq("{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}"));
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(!is_recorded());
    assert_int_equal(access(t.rows, F_OK), 0);
}

static void test_a_volume_unused_since_the_fork_is_removed_after_the_merge(void **state)
{
    (void)state;
    use_claim("");
    begin_merge();
    t.merging = false;
    eventually(!is_recorded());
    partition();
    begin_merge();
    delete (&keep_claims, "shop", "data-db-0", NULL);
    eventually(volume_is("Released", "Delete"));
    size_t asked = t.asked;
    eventually(t.asked > asked + 2);
    assert_int_equal(access(t.rows, F_OK), 0);
    t.merging = false;
    await_removal();
}

static void test_a_deletion_after_a_relayed_merge_frees_the_disk(void **state)
{
    (void)state;
    use_claim("");
    eventually(!mount_guard_holds(t.keep->guard, t.volume));
    t.last_return_us = clock_mono_us(); /* nothing wakes the guard */
    eventually(!mount_guard_holds(t.keep->guard, t.volume));
    delete (&keep_claims, "shop", "data-db-0", NULL);
    await_removal();
}

static void test_odd_owners_do_not_prolong_a_merge(void **state)
{
    (void)state;
    static const char *const owners[][2] = {{"events.k8s.io/v1", "Event"},
                                            {"authentication.k8s.io/v1", "TokenReview"}};
    for (size_t i = 0; i < sizeof(owners) / sizeof(*owners); i++) {
        json_auto_t *claim =
            json_pack("{s{ss s[{ss ss ss ss}]}}", "metadata", "namespace", "shop", "ownerReferences",
                      "apiVersion", owners[i][0], "kind", owners[i][1], "name", "o", "uid", "u");
        bool goes;
        struct err err;
        assert_int_equal(mount_guard_cascades(t.keep, claim, &goes, &err), 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    TEST(test_the_claim_is_deleted_on_the_other_side),
    TEST(test_the_volume_is_deleted_too),
    TEST(test_the_claim_is_made_anew),
    TEST(test_a_lost_object_is_created_again),
    TEST(test_an_agent_retains_a_lost_object_under_a_new_name),
    TEST(test_a_namespace_of_the_same_name_gets_no_claim),
    TEST(test_the_statefulset_is_deleted),
    TEST(test_the_statefulset_is_scaled_down),
    TEST(test_the_pod_of_an_ephemeral_volume_is_deleted),
    TEST(test_a_drivers_volume_is_never_released_to_be_deleted),
    TEST(test_a_deletion_on_this_side_frees_the_disk),
    TEST(test_a_namespace_that_is_deleted_on_this_side_frees_the_disk),
    TEST(test_a_volume_released_on_this_side_is_not_guarded_any_more),
    TEST(test_a_volume_unused_since_the_fork_is_removed_after_the_merge),
    TEST(test_a_deletion_after_a_relayed_merge_frees_the_disk),
    TEST(test_odd_owners_do_not_prolong_a_merge),
};
UNIT_MAIN(tests)
