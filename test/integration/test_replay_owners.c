/*
 * Both sides create an owner of one name. The dependents of the abandoned one go to the one that stays.
 *
 * Tier: full
 */
#include "replay_sides.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "controller/manager.h"

#define TIMEOUT_US 60000000LL

#define TEMPLATE                                    \
    "'template':{'metadata':{'labels':{'a':'db'}}," \
    "'spec':{'restartPolicy':'%s','containers':[{'name':'c','image':'i'}]}}"

static size_t count(struct api_fixture *side, const char *resource)
{
    json_auto_t *list = api_ok(side, 200, API_LIST, resource, "default", "", NULL);
    return json_array_size(json_at(list, "items"));
}

static bool is_reconciled(struct api_fixture *side, size_t pods)
{
    size_t i;
    json_t *claim;
    bool done = count(side, "pods") == pods;
    json_auto_t *claims = api_ok(side, 200, API_LIST, "persistentvolumeclaims", "default", "", NULL);
    json_array_foreach(json_at(claims, "items"), i, claim) done &= kube_controller(claim) != NULL;
    return done;
}

/* Runs the controllers until the side has so many pods, and each claim has an owner. */
static void reconcile(struct api_fixture *side, size_t pods)
{
    static const char *const groups[] = {"system:authenticated"};
    struct client *client = api_local_client(side->server, "system:kube-controller-manager", groups, 1);
    struct manager_options options = {
        .client = client, .ca_pem = "CA", .node_name = "a", .node_grace_us = TIMEOUT_US};
    struct manager *manager;
    manager = manager_start(&options);
    for (int64_t until_us = clock_mono_us() + TIMEOUT_US; !is_reconciled(side, pods); usleep(10000))
        assert_true(clock_mono_us() < until_us);
    manager_stop(manager);
    api_local_client_free(client);
}

static const char *owner_uid(const json_t *object)
{
    const json_t *references = json_at(object, "metadata", "ownerReferences");
    assert_int_equal(json_array_size(references), 1);
    return json_str_or_empty(json_array_get(references, 0), "uid");
}

static void assert_owned(const char *resource, const char *name, const json_t *owner)
{
    json_auto_t *object = get(resource, name);
    assert_string_equal(owner_uid(object), kube_uid(owner));
}

/* Both sides have the account that pods need. */
static void make_account(struct api_fixture *side)
{
    create(side, "serviceaccounts", "{'metadata':{'name':'default'}}");
}

static void run_database(struct api_fixture *side, int replicas)
{
    mem_auto char *text =
        mem_printf("{'metadata':{'name':'db'},'spec':{'replicas':%d,'podManagementPolicy':'Parallel',"
                   "'persistentVolumeClaimRetentionPolicy':{'whenDeleted':'Delete'},"
                   "'selector':{'matchLabels':{'a':'db'}}," TEMPLATE ",'volumeClaimTemplates':[{'metadata':"
                   "{'name':'data'},'spec':{'accessModes':['ReadWriteOnce'],"
                   "'resources':{'requests':{'storage':'1Gi'}}}}]}}",
                   replicas, "Always");
    create(side, "statefulsets", text);
    reconcile(side, (size_t)replicas);
}

static void test_a_statefulset_keeps_claims_and_pods(void **state)
{
    (void)state;
    cut(make_account);
    run_database(&s.winner, 1);
    run_database(&s.loser, 3);
    json_auto_t *kept = get("persistentvolumeclaims", "data-db-0");
    heal();
    json_auto_t *set = get("statefulsets", "db"), *claim = get("persistentvolumeclaims", "data-db-0");
    assert_true(json_equal(json_at(claim, "spec"), json_at(kept, "spec")));
    assert_string_equal(kube_uid(claim), kube_uid(kept));
    assert_owned("persistentvolumeclaims", "data-db-1", set);
    assert_owned("persistentvolumeclaims", "data-db-2", set);
    assert_owned("pods", "db-2", set);
    end();
}

static void run_deployment(struct api_fixture *side, int replicas)
{
    mem_auto char *text = mem_printf(
        "{'metadata':{'name':'web'},'spec':{'replicas':%d,'selector':{'matchLabels':{'a':'db'}}," TEMPLATE
        "}}",
        replicas, "Always");
    create(side, "deployments", text);
    reconcile(side, (size_t)replicas);
}

/* Here the owner is a controller's, and there are more pods than one block takes. */
static void test_a_replicaset_keeps_all_pods(void **state)
{
    (void)state;
    enum { MANY = 1000 };
    size_t i;
    json_t *pod;
    cut(make_account);
    run_deployment(&s.winner, 1);
    run_deployment(&s.loser, MANY);
    heal();
    json_auto_t *sets = api_ok(&s.winner, 200, API_LIST, "replicasets", "default", "", NULL);
    json_auto_t *pods = api_ok(&s.winner, 200, API_LIST, "pods", "default", "", NULL);
    assert_int_equal(json_array_size(json_at(sets, "items")), 1);
    assert_int_equal(json_array_size(json_at(pods, "items")), MANY + 1);
    json_array_foreach(json_at(pods, "items"), i, pod)
    {
        assert_string_equal(owner_uid(pod), kube_uid(json_array_get(json_at(sets, "items"), 0)));
    }
    end();
}

static void run_job(struct api_fixture *side)
{
    mem_auto char *text = mem_printf("{'metadata':{'name':'j'},'spec':{" TEMPLATE "}}", "Never");
    create(side, "jobs", text);
    reconcile(side, 1);
}

/* The other Job would release the pod, and nobody would ever delete it. */
static void test_a_pod_that_the_owner_does_not_select_is_collected(void **state)
{
    (void)state;
    cut(make_account);
    run_job(&s.winner);
    run_job(&s.loser);
    heal();
    reconcile(&s.winner, 1);
    json_auto_t *job = get("jobs", "j"),
                *pods = api_ok(&s.winner, 200, API_LIST, "pods", "default", "", NULL);
    assert_string_equal(owner_uid(json_array_get(json_at(pods, "items"), 0)), kube_uid(job));
    end();
}

static void make_owner(struct api_fixture *side)
{
    create(side, "configmaps", "{'metadata':{'name':'owner'}}");
}

static void make_dependent(struct api_fixture *side)
{
    json_auto_t *owner = api_ok(side, 200, API_GET, "configmaps", "default", "owner", NULL);
    mem_auto char *text = mem_printf("{'metadata':{'name':'key','ownerReferences':[{'apiVersion':'v1',"
                                     "'kind':'ConfigMap','name':'owner','uid':'%s'}]},'data':{'a':'1'}}",
                                     kube_uid(owner));
    create(side, "configmaps", text);
}

static void test_a_dependent_of_a_user_is_kept_with_its_changes(void **state)
{
    (void)state;
    cut(NULL);
    make_owner(&s.winner);
    make_owner(&s.loser);
    make_dependent(&s.loser);
    patch(&s.loser, "configmaps", "key", "{'data':{'a':'2'}}");
    heal();
    json_auto_t *owner = get("configmaps", "owner"), *key = get("configmaps", "key");
    assert_string_equal(owner_uid(key), kube_uid(owner));
    assert_text("2", key, "data", "a");
    assert_conflicts(0);
    end();
}

static void test_a_dependent_that_both_sides_created_has_one_owner(void **state)
{
    (void)state;
    cut(NULL);
    make_owner(&s.winner);
    make_dependent(&s.winner);
    make_owner(&s.loser);
    make_dependent(&s.loser);
    heal();
    json_auto_t *owner = get("configmaps", "owner");
    assert_owned("configmaps", "key", owner);
    assert_conflicts(0);
    end();
}

/* The winner has deleted the owner, so what has its name now is another object. */
static void test_a_recreated_owner_gets_no_dependents(void **state)
{
    (void)state;
    cut(make_owner);
    make_dependent(&s.loser);
    api_do(&s.winner, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    make_owner(&s.winner);
    heal();
    api_do(&s.winner, 404, API_GET, "configmaps", "default", "key", NULL);
    assert_conflicts(1);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_statefulset_keeps_claims_and_pods),
    cmocka_unit_test(test_a_replicaset_keeps_all_pods),
    cmocka_unit_test(test_a_pod_that_the_owner_does_not_select_is_collected),
    cmocka_unit_test(test_a_dependent_of_a_user_is_kept_with_its_changes),
    cmocka_unit_test(test_a_dependent_that_both_sides_created_has_one_owner),
    cmocka_unit_test(test_a_recreated_owner_gets_no_dependents),
};

UNIT_MAIN(tests)
