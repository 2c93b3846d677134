/*
 * What the API accepts on each side of a partition, by policy. Node 0 is the minority.
 *
 * Tier: full
 */
#include "api_partition.h"
#include "api_switch.h"
#include "json_text.h"

#include "base/timefmt.h"
#include "client/kube.h"
#include "controller/manager.h"

#define JSON_PATCH "application/json-patch+json"
#define MERGE_PATCH "application/merge-patch+json"
#define OUT_OF_SERVICE "{'key':'" PARTITION_OUT_OF_SERVICE "','value':'nodeshutdown','effect':'NoExecute'}"

/* Takes the body over, and returns the status. */
static int ask(struct api_fixture *f, enum api_verb verb, const char *resource, const char *namespace,
               const char *name, json_t *body)
{
    mem_auto char *text = body ? json_dumps(body, 0) : NULL;
    if (verb == API_PATCH)
        f->extra.content_type = json_is_array(body) ? JSON_PATCH : MERGE_PATCH;
    json_decref(body);
    struct api_response *response = api_ask(f, verb, resource, namespace, name, text);
    int status = response->status;
    api_response_free(response);
    return status;
}

static int create(struct api_fixture *f, const char *resource, const char *namespace, const char *name)
{
    return ask(f, API_CREATE, resource, namespace, "", jq("{'metadata':{'name':'%s'}}", name));
}

/* A new Node has the taint not-ready, so the list is there. */
static int taint(struct api_fixture *f, const char *node, const char *taint)
{
    return ask(f, API_PATCH, "nodes", "", node,
               jq("[{'op':'add','path':'/spec/taints/-','value':%s}]", taint));
}

static int hold(struct api_fixture *f, const char *lease, const char *holder)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, clock_wall_us());
    return ask(
        f, API_PATCH, "leases", "default", lease,
        jq("{'spec':{'holderIdentity':'%s','renewTime':'%s','leaseDurationSeconds':600}}", holder, now));
}

static void assert_holder(struct api_fixture *f, const char *name, const char *holder)
{
    json_auto_t *lease = api_ok(f, 200, API_GET, "leases", "default", name, NULL);
    assert_string_equal(json_str_or_empty(lease, "spec", "holderIdentity"), holder);
}

/* The API learns of it after the ledger. */
static bool is_noticed(struct cluster *cluster, void *arg)
{
    struct api_switch *t = arg;
    struct partition_view minority, majority;
    api_partition_view(t->loser->server, NULL, &minority);
    api_partition_view(t->winner->server, NULL, &majority);
    return minority.reachable == 1 && majority.reachable == 2 &&
           ledger_reach(cluster->nodes[0].ledger).reachable == 1 &&
           ledger_reach(cluster->nodes[1].ledger).reachable == 2;
}

static void partition(struct api_switch *t)
{
    switch_cut(t);
    assert_true(cluster_wait(is_noticed, t->cluster, t));
    switch_write_elsewhere(t, t->winner);
}

static void heal(struct api_switch *t)
{
    assert_true(cluster_wait(switch_is_won, t->cluster, NULL));
    cluster_link_all(t->cluster, 0, true);
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
}

/* With a Node for each member, and the Lease "l", which "old" holds. */
static struct api_switch *begin(void **state, enum partition_policy policy)
{
    struct api_switch *t = *state;
    api_cluster_set_policy(t->cluster, t->api, policy);
    assert_int_equal(create(t->loser, "nodes", "", "node-0"), 201);
    assert_int_equal(create(t->loser, "nodes", "", "node-1"), 201);
    assert_int_equal(create(t->loser, "nodes", "", "node-2"), 201);
    assert_int_equal(create(t->loser, "leases", "default", "l"), 201);
    assert_int_equal(hold(t->loser, "l", "old"), 200);
    assert_null(t->loser->warnings);
    return t;
}

static void make_namespace(struct api_switch *t, const char *name, enum partition_policy policy)
{
    assert_int_equal(ask(t->loser, API_CREATE, "namespaces", "", "",
                         jq("{'metadata':{'name':'%s','labels':{'" PARTITION_POLICY_LABEL "':'%s'}}}", name,
                            partition_policy_name(policy))),
                     201);
    assert_true(
        cluster_wait(api_cluster_has_policy, t->cluster, &(struct expected_policy){t->api, name, policy}));
}

static void take_over_by_taint(struct api_switch *t)
{
    assert_int_equal(taint(t->loser, "node-1", OUT_OF_SERVICE), 200);
    assert_int_equal(taint(t->loser, "node-2", OUT_OF_SERVICE), 200);
}

/* ---- Leases ---- */

static void test_available_elects_on_each_side_and_warns(void **state)
{
    struct api_switch *t = begin(state, PARTITION_AVAILABLE);
    partition(t);
    assert_int_equal(hold(t->loser, "l", "other"), 200);
    assert_int_equal(json_array_size(t->loser->warnings), 1);
    assert_non_null(strstr(json_string_value(json_array_get(t->loser->warnings, 0)), "reaches 1 of 3 nodes"));
    assert_holder(t->loser, "l", "other");
    assert_null(t->loser->warnings);
    assert_null(t->winner->warnings);
    heal(t);
    assert_holder(t->winner, "l", "old");
}

static void test_safe_elects_on_the_majority(void **state)
{
    struct api_switch *t = begin(state, PARTITION_SAFE);
    assert_int_equal(create(t->loser, "leases", "kube-node-lease", "far"), 201);
    partition(t);
    assert_int_equal(hold(t->loser, "l", "old"), 503);
    assert_int_equal(hold(t->loser, "l", "other"), 503);
    assert_int_equal(ask(t->loser, API_DELETE, "leases", "default", "l", NULL), 503);
    assert_int_equal(
        ask(t->loser, API_PATCH, "leases", "default", "l", jq("{'metadata':{'labels':{'a':'b'}}}")), 200);
    assert_int_equal(
        ask(t->loser, API_PATCH, "leases", "kube-node-lease", "far", jq("{'spec':{'holderIdentity':'far'}}")),
        200);
    assert_int_equal(create(t->loser, "leases", "default", "local"), 201);
    assert_int_equal(hold(t->loser, "local", "first"), 200);
    assert_int_equal(hold(t->loser, "local", "second"), 200);
    assert_int_equal(hold(t->winner, "l", "new"), 200);
    heal(t);
    assert_holder(t->loser, "l", "new");
    assert_holder(t->winner, "local", "second");
}

struct unnoticed {
    struct api_switch *t;
    uint64_t height;
};

static bool has_written(struct cluster *cluster, void *arg)
{
    struct ledger_state state;
    ledger_state(cluster->nodes[0].ledger, &state);
    return state.head_height > ((struct unnoticed *)arg)->height;
}

static void *notice_after_write(void *arg)
{
    struct unnoticed *u = arg;
    cluster_wait(has_written, u->t->cluster, u);
    for (size_t i = 1; i < API_NODES; i++)
        cluster_notice_silence(u->t->cluster, 0, i);
    return NULL;
}

/* The links of node 0 fail, and it notices that only when it has put the write into a block. */
static int write_unnoticed(struct api_switch *t, int (*write)(struct api_fixture *f))
{
    struct ledger_state state;
    pthread_t thread;
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
    ledger_state(t->loser->ledger, &state);
    struct unnoticed u = {t, state.head_height};
    for (size_t i = 1; i < API_NODES; i++)
        cluster_silence(t->cluster, 0, i);
    pthread_create(&thread, NULL, notice_after_write, &u);
    int status = write(t->loser);
    pthread_join(thread, NULL);
    return status;
}

static int renew(struct api_fixture *f)
{
    return hold(f, "l", "old");
}

static void test_an_unconfirmed_renewal_fails_and_takes_nothing_back(void **state)
{
    struct api_switch *t = begin(state, PARTITION_SAFE);
    assert_int_equal(write_unnoticed(t, renew), 503);
    assert_int_equal(
        ask(t->winner, API_PATCH, "leases", "default", "l", jq("{'spec':{'holderIdentity':'new'}}")), 200);
    heal(t);
    assert_holder(t->loser, "l", "new");
}

static void test_a_take_over_outlives_its_branch(void **state)
{
    struct api_switch *t = begin(state, PARTITION_SAFE);
    partition(t);
    assert_int_equal(hold(t->winner, "l", "old"), 200);
    take_over_by_taint(t);
    assert_int_equal(hold(t->loser, "l", "new"), 200);
    assert_int_equal(hold(t->loser, "l", "new"), 200);
    heal(t);
    assert_holder(t->winner, "l", "new");
}

static void test_an_autonomous_node_keeps_its_leases(void **state)
{
    struct api_switch *t = begin(state, PARTITION_STRICT);
    json_auto_t *token = jq("{'node':{'name':'node-0'}}");
    assert_int_equal(ask(t->loser, API_PATCH, "nodes", "", "node-0",
                         jq("{'metadata':{'annotations':{'" PARTITION_AUTONOMOUS "':'true'}}}")),
                     200);
    assert_int_equal(create(t->loser, "leases", "default", "other"), 201);
    assert_int_equal(hold(t->loser, "other", "old"), 200);
    t->loser->user.token = token;
    assert_int_equal(hold(t->loser, "l", "old"), 200);
    partition(t);
    assert_int_equal(hold(t->loser, "l", "old"), 200);
    assert_int_equal(hold(t->loser, "l", "restarted"), 200);
    assert_int_equal(hold(t->loser, "other", "old"), 503);
    assert_int_equal(hold(t->winner, "l", "new"), 503);
    heal(t);
    assert_holder(t->winner, "l", "restarted");

    partition(t);
    assert_int_equal(hold(t->winner, "l", "new"), 503);
    assert_int_equal(taint(t->winner, "node-0", OUT_OF_SERVICE), 200);
    assert_int_equal(hold(t->winner, "l", "new"), 200);
}

/* ---- Strict ---- */

static void test_strict_refuses_writes_but_for_recovery(void **state)
{
    struct api_switch *t = begin(state, PARTITION_STRICT);
    make_namespace(t, "open", PARTITION_AVAILABLE);
    assert_int_equal(create(t->loser, "serviceaccounts", "default", "a"), 201);
    partition(t);
    struct api_response *response =
        api_ask(t->loser, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"c\"}}");
    assert_int_equal(response->status, 503);
    assert_int_equal(response->retry_after_s, 1);
    assert_non_null(
        strstr(buf_str(&response->body), "reaches 1 of 3 nodes, and the partition policy Strict"));
    api_response_free(response);
    assert_int_equal(create(t->loser, "leases", "default", "local"), 503);
    assert_int_equal(create(t->loser, "namespaces", "", "n"), 503);
    assert_int_equal(ask(t->loser, API_DELETE_COLLECTION, "serviceaccounts", "default", "", NULL), 503);
    assert_int_equal(create(t->loser, "configmaps", "open", "c"), 201);
    assert_int_equal(ask(t->loser, API_LIST, "configmaps", "default", "", NULL), 200);
    assert_int_equal(ask(t->loser, API_CREATE, "serviceaccounts/token", "default", "a", jq("{'spec':{}}")),
                     201);
    assert_int_equal(ask(t->loser, API_CREATE, "tokenreviews", "", "", jq("{'spec':{'token':'x'}}")), 201);

    assert_int_equal(taint(t->loser, "node-1", "{'key':'a','effect':'NoExecute'}"), 503);
    assert_int_equal(
        ask(t->loser, API_PATCH, "nodes", "", "node-1", jq("{'spec':{'taints':[" OUT_OF_SERVICE "]}}")), 503);
    take_over_by_taint(t);
    assert_int_equal(create(t->loser, "configmaps", "default", "c"), 201);
    assert_non_null(t->loser->warnings);
}

static void test_a_strict_namespace_is_not_bypassed(void **state)
{
    struct api_switch *t = begin(state, PARTITION_SAFE);
    make_namespace(t, "bank", PARTITION_STRICT);
    assert_int_equal(
        ask(t->loser, API_CREATE, "persistentvolumes", "", "",
            jq("{'metadata':{'name':'v'},'spec':{'capacity':{'storage':'1Gi'},'accessModes':"
               "['ReadWriteOnce'],'hostPath':{'path':'/v'},'claimRef':{'namespace':'bank','name':"
               "'data'}}}")),
        201);
    partition(t);
    assert_int_equal(create(t->loser, "configmaps", "bank", "c"), 503);
    assert_int_equal(ask(t->loser, API_DELETE, "namespaces", "", "bank", NULL), 503);
    assert_int_equal(ask(t->loser, API_PATCH, "namespaces", "", "bank", jq("{'metadata':{'labels':null}}")),
                     503);
    assert_int_equal(ask(t->loser, API_DELETE, "persistentvolumes", "", "v", NULL), 503);
    assert_int_equal(ask(t->loser, API_DELETE_COLLECTION, "persistentvolumes", "", "", NULL), 503);
    assert_int_equal(create(t->loser, "configmaps", "default", "c"), 201);
}

static int make_config(struct api_fixture *f)
{
    return create(f, "configmaps", "default", "c");
}

static void test_strict_fails_an_unconfirmed_write_and_still_merges(void **state)
{
    struct api_switch *t = begin(state, PARTITION_STRICT);
    assert_int_equal(write_unnoticed(t, make_config), 503);
    switch_write_elsewhere(t, t->winner);
    heal(t);
    assert_int_equal(ask(t->winner, API_GET, "configmaps", "default", "c", NULL), 200);
}

static bool has_endpoint_not_ready(struct cluster *cluster, void *client)
{
    (void)cluster;
    json_auto_t *endpoints = NULL;
    client_get(client, &kube_endpoints, "default", "web", &endpoints, NULL);
    return json_at(json_array_get(json_at(endpoints, "subsets"), 0), "notReadyAddresses");
}

static bool has_replica(struct cluster *cluster, void *client)
{
    (void)cluster;
    json_auto_t *pods = NULL;
    client_list(client, &kube_pods, "default", "app=set", NULL, &pods, NULL);
    return json_array_size(pods);
}

/* Controllers write under their own names once all members serve webhooks. */
static void report_webhooks(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        struct registry_validator self = cluster_validator(&cluster->nodes[i]);
        self.program.level = PROGRAM_LEVEL;
        program_add_kind(&self.program, "admissionregistration.k8s.io", "mutatingwebhookconfigurations");
        assert_int_equal(ledger_ensure_registered(cluster->nodes[i].ledger, &self, &(struct err){0}), 0);
    }
}

static void make_workloads(struct api_fixture *f)
{
    static const char spec[] = "'containers':[{'name':'c','image':'i'}]";
    assert_int_equal(ask(f, API_CREATE, "replicasets", "default", "",
                         jq("{'metadata':{'name':'set'},'spec':{'selector':{'matchLabels':{'app':'set'}},"
                            "'template':{'metadata':{'labels':{'app':'set'}},'spec':{%s}}}}",
                            spec)),
                     201);
    assert_int_equal(
        ask(f, API_CREATE, "services", "default", "",
            jq("{'metadata':{'name':'web'},'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}")),
        201);
    assert_int_equal(
        ask(f, API_CREATE, "pods", "default", "",
            jq("{'metadata':{'name':'web','labels':{'app':'web'}},'spec':{'nodeName':'node-1',%s}}", spec)),
        201);
    assert_int_equal(ask(f, API_PATCH, "pods/status", "default", "web",
                         jq("{'status':{'phase':'Running','podIP':'10.42.1.2','podIPs':[{'ip':'10.42.1.2'}],"
                            "'conditions':[{'type':'Ready','status':'True'}]}}")),
                     200);
}

static void test_controllers_of_a_strict_minority_only_drop_endpoints(void **state)
{
    static const char *const groups[] = {"system:authenticated"};
    struct api_switch *t = begin(state, PARTITION_STRICT);
    struct manager *manager;
    struct err err;
    report_webhooks(t->cluster);
    make_workloads(t->loser);
    partition(t);
    struct client *client = api_local_client(t->loser->server, "system:kube-controller-manager", groups, 1);
    struct manager_options options = {
        .client = client, .ca_pem = "CA\n", .node_name = "node-0", .node_grace_us = 300000};
    manager = manager_start(&options);
    assert_true(cluster_wait(has_endpoint_not_ready, t->cluster, client));
    assert_false(has_replica(t->cluster, client));
    assert_int_equal(
        client_delete(client_as(client, "node-controller"), &kube_pods, "default", "web", NULL, &err),
        ERR_UNAVAILABLE);
    take_over_by_taint(t);
    assert_true(cluster_wait(has_replica, t->cluster, client));
    manager_stop(manager);
    api_local_client_free(client);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, switch_set_up, switch_tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_available_elects_on_each_side_and_warns),
    TEST(test_safe_elects_on_the_majority),
    TEST(test_an_unconfirmed_renewal_fails_and_takes_nothing_back),
    TEST(test_a_take_over_outlives_its_branch),
    TEST(test_an_autonomous_node_keeps_its_leases),
    TEST(test_strict_refuses_writes_but_for_recovery),
    TEST(test_a_strict_namespace_is_not_bypassed),
    TEST(test_strict_fails_an_unconfirmed_write_and_still_merges),
    TEST(test_controllers_of_a_strict_minority_only_drop_endpoints),
};

UNIT_MAIN(tests)
