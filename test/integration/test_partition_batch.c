/*
 * Jobs, CronJobs and StatefulSets in and after a partition: three ledgers, each with its API, controllers and
 * scheduler. The test plays the kubelets. node-2 is the minority, and its branch is abandoned.
 *
 * Tier: full
 */
#include "api_cluster.h"
#include "json_text.h"

#include "base/mem.h"
#include "helpers/partition/eviction.h"
#include "client/kube.h"
#include "client/partition.h"
#include "helpers/partition/start_gate.h"
#include "controller/manager.h"
#include "scheduler/scheduler.h"

#define TIMEOUT_US 60000000LL
#define COMPLETION_INDEX "batch.kubernetes.io/job-completion-index"
#define LONG_AGO "2020-06-01T00:00:00Z"
#define eventually(condition)                                                            \
    do {                                                                                 \
        for (int64_t until_ = clock_mono_us() + TIMEOUT_US; !(condition); usleep(20000)) \
            if (clock_mono_us() > until_)                                                \
                fail_msg("never: %s", #condition);                                       \
    } while (0)

enum { MAJORITY = 0, MINORITY = 2 };

static const struct client_resource jobs = {"batch", "v1", "jobs"}, cronjobs = {"batch", "v1", "cronjobs"};
static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};
static const struct client_resource revisions = {"apps", "v1", "controllerrevisions"};
static const char *const names[API_NODES] = {"node-0", "node-1", "node-2"};

static struct cluster *cluster;
static struct api_fixture api[API_NODES];
static struct {
    struct client *user, *kubelet, *controllers, *scheduling;
    struct manager *manager;
    struct scheduler *scheduler;
} nodes[API_NODES];
static const char *namespace;

/* ---- requests at a node; they take bodies over ---- */

static const char *namespace_of(const struct client_resource *resource)
{
    return resource == &kube_nodes || resource == &kube_namespaces ? NULL : namespace;
}

static void create(size_t at, const struct client_resource *resource, json_t *object)
{
    struct err err = {0};
    if (client_create(nodes[at].user, resource, namespace_of(resource), object, NULL, &err))
        fail_msg("%s", err.message);
    json_decref(object);
}

static void patch(struct client *client, const struct client_resource *resource, const char *subresource,
                  const char *name, json_t *change)
{
    struct err err = {0};
    if (client_patch(client, resource, subresource, namespace_of(resource), name, CLIENT_PATCH_MERGE, change,
                     NULL, &err))
        fail_msg("%s: %s", name, err.message);
    json_decref(change);
}

static json_t *get(size_t at, const struct client_resource *resource, const char *name)
{
    json_t *object = NULL;
    client_get(nodes[at].user, resource, namespace_of(resource), name, &object, NULL);
    return object;
}

/* What has the label app. */
static json_t *list(size_t at, const struct client_resource *resource, const char *app)
{
    mem_auto char *selector = mem_printf("app=%s", app);
    json_t *items = NULL;
    assert_int_equal(client_list(nodes[at].user, resource, namespace, selector, NULL, &items, NULL), 0);
    return items;
}

static size_t count(size_t at, const struct client_resource *resource, const char *app)
{
    json_auto_t *items = list(at, resource, app);
    return json_array_size(items);
}

static int64_t job_count(size_t at, const char *name, const char *member)
{
    json_auto_t *job = get(at, &jobs, name);
    return json_int_or(0, job, "status", member);
}

static bool job_is(size_t at, const char *name, const char *condition)
{
    json_auto_t *job = get(at, &jobs, name);
    return !strcmp(kube_condition_status(job, condition), "True");
}

static bool waits(size_t at, const char *name)
{
    mem_auto char *selector = mem_printf("involvedObject.name=%s,reason=WaitingForNodes", name);
    json_auto_t *events = NULL;
    client_list(nodes[at].user, &kube_events, namespace, NULL, selector, &events, NULL);
    return json_array_size(events) > 0;
}

/* ---- kubelets ---- */

/* A pod that is bound to a node of this side, and has not ended. */
static json_t *active_pod(size_t at, const char *app)
{
    json_auto_t *pods = list(at, &kube_pods, app);
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        const char *node = json_str_or_empty(pod, "spec", "nodeName");
        if (kube_pod_active(pod) && client_liveness(nodes[at].user, node) == CLIENT_LIVE)
            return json_incref(pod);
    }
    return NULL;
}

static json_t *await_pod(size_t at, const char *app)
{
    json_t *pod;
    eventually((pod = active_pod(at, app)));
    return pod;
}

static void report(size_t at, const char *app, const char *phase)
{
    json_auto_t *pod = await_pod(at, app);
    patch(nodes[at].kubelet, &kube_pods, "status", kube_name(pod),
          jq("{'status':{'phase':'%s','startTime':'" LONG_AGO "','conditions':[{'type':'Ready','status':'%s',"
             "'lastTransitionTime':'" LONG_AGO "'}]}}",
             phase, strcmp(phase, "Running") ? "False" : "True"));
}

static void report_ready(size_t i)
{
    patch(nodes[i].kubelet, &kube_nodes, "status", names[i],
          jq("{'status':{'allocatable':{'cpu':'4','memory':'8Gi','pods':'110'},'conditions':[{'type':'Ready',"
             "'status':'True','reason':'KubeletReady'}]}}"));
}

/* ---- the cluster ---- */

static bool is_untainted(size_t at, size_t i)
{
    json_auto_t *node = get(at, &kube_nodes, names[i]);
    return node && !json_array_size(json_at(node, "spec", "taints"));
}

static void await_rest(void)
{
    eventually(api_cluster_rests(cluster, api));
}

static void partition(void)
{
    await_rest();
    cluster_link_all(cluster, MINORITY, false);
    eventually(!is_untainted(MAJORITY, MINORITY) && !is_untainted(MINORITY, 0) && !is_untainted(MINORITY, 1));
}

static bool is_final(size_t at)
{
    struct ledger_state state;
    ledger_state(api[at].ledger, &state);
    return state.final_height == state.head_height;
}

static void heal(void)
{
    eventually(is_final(MAJORITY)); /* or the minority's branch may prevail */
    cluster_link_all(cluster, MINORITY, true);
    await_rest();
    report_ready(MINORITY);
    eventually(is_untainted(MAJORITY, MINORITY));
    for (size_t i = 0; i < API_NODES; i++)
        assert_true(manager_settle(nodes[i].manager, 60000));
    await_rest();
}

static bool has_account(void)
{
    json_auto_t *account = get(MAJORITY, &kube_serviceaccounts, "default");
    return account != NULL;
}

static void enter(const char *name, const char *policy)
{
    namespace = name;
    create(MAJORITY, &kube_namespaces,
           jq("{'metadata':{'name':'%s','labels':{'" PARTITION_POLICY_LABEL "':'%s'}}}", name, policy));
    eventually(has_account());
}

/* Pods that are created meanwhile go to this node. */
static void schedule_only(int node)
{
    for (int i = 0; i < API_NODES; i++)
        patch(nodes[MAJORITY].user, &kube_nodes, NULL, names[i],
              jq("{'spec':{'unschedulable':%s}}", node < 0 || node == i ? "null" : "true"));
    await_rest();
}

/* Work on a kind goes only to nodes that say that they serve it. */
static void announce_program(size_t i)
{
    struct registry_validator self = cluster_validator(&cluster->nodes[i]);
    struct err err = {0};
    kind_set_auto const struct kind_set *kinds = kinds_now(api[i].server->kinds);
    self.program.level = PROGRAM_LEVEL;
    for (size_t k = 0; k < kind_set_count(kinds); k++)
        program_add_kind(&self.program, kind_set_at(kinds, k)->group, kind_set_at(kinds, k)->plural);
    if (ledger_ensure_registered(api[i].ledger, &self, &err))
        fail_msg("%s", err.message);
}

static void start_node(size_t i)
{
    static const char *const authenticated[] = {"system:authenticated"};
    mem_auto char *kubelet = mem_printf("system:node:%s", names[i]);
    struct err err = {0};
    nodes[i].user = api_local_client(api[i].server, "admin", api_masters, 2);
    nodes[i].kubelet = api_local_client(api[i].server, kubelet, api_masters, 2);
    nodes[i].controllers =
        api_local_client(api[i].server, "system:kube-controller-manager", authenticated, 1);
    nodes[i].scheduling = api_local_client(api[i].server, "system:kube-scheduler", authenticated, 1);
    create(i, &kube_nodes, jq("{'metadata':{'name':'%s','labels':{'name':'%s'}}}", names[i], names[i]));
    report_ready(i);
    struct manager_options options = {
        .client = nodes[i].controllers, .ca_pem = "CA", .node_name = names[i], .node_grace_us = 300000};
    nodes[i].manager = manager_start(&options);
    if (scheduler_start(&nodes[i].scheduler, nodes[i].scheduling, &err))
        fail_msg("%s", err.message);
}

static int open_cluster(void **state)
{
    (void)state;
    memset(api, 0, sizeof(api));
    cluster = api_cluster_new(api);
    for (size_t i = 0; i < API_NODES; i++)
        announce_program(i);
    await_rest();
    for (size_t i = 0; i < API_NODES; i++)
        start_node(i);
    return 0;
}

static int close_cluster(void **state)
{
    (void)state;
    for (size_t i = 0; i < API_NODES; i++) {
        scheduler_stop(nodes[i].scheduler);
        manager_stop(nodes[i].manager);
        api_local_client_free(nodes[i].scheduling);
        api_local_client_free(nodes[i].controllers);
        api_local_client_free(nodes[i].kubelet);
        api_local_client_free(nodes[i].user);
    }
    api_cluster_free(cluster, api);
    return 0;
}

/* ---- workloads ---- */

#define PINNED "'nodeSelector':{'name':'node-2'},"
#define EVICTED_AT_ONCE                          \
    "'tolerations':[{'key':'node.kubernetes.io/" \
    "unreachable','operator':'Exists','effect':'NoExecute','tolerationSeconds':0}],"

static json_t *with_template(json_t *spec, const char *app, const char *restart, const char *pod)
{
    json_object_set_new(
        spec, "template",
        jq("{'metadata':{'labels':{'app':'%s'}},'spec':{%s'restartPolicy':'%s','containers':[{"
           "'name':'c','image':'v1'}]}}",
           app, pod, restart));
    return spec;
}

static void create_job(size_t at, const char *name, const char *spec, const char *pod)
{
    create(at, &jobs,
           json_pack("{s{ss} so}", "metadata", "name", name, "spec",
                     with_template(jq("{%s}", spec), name, "Never", pod)));
}

/* Once a year; it keeps no history. */
static void create_cronjob(const char *name, const char *pod)
{
    json_t *cronjob =
        jq("{'metadata':{'name':'%s'},'spec':{'schedule':'0 0 1 1 *','concurrencyPolicy':'Forbid',"
           "'successfulJobsHistoryLimit':0,'jobTemplate':{'spec':{}}}}",
           name);
    with_template(json_at(cronjob, "spec", "jobTemplate", "spec"), name, "Never", pod);
    create(MAJORITY, &cronjobs, cronjob);
}

/* As time would, without a user's write that a merge would repeat. */
static void make_due(size_t at, const char *name)
{
    json_auto_t *cronjob = get(at, &cronjobs, name);
    struct client *controller = client_as(nodes[at].controllers, "cronjob-controller");
    json_object_del(json_object_get(cronjob, "metadata"), "resourceVersion");
    json_set_str(json_object_ensure(cronjob, "status"), "lastScheduleTime", LONG_AGO);
    assert_int_equal(client_update(controller, &cronjobs, "status", cronjob, NULL, NULL), 0);
}

static bool has_fired(size_t at, const char *name)
{
    json_auto_t *cronjob = get(at, &cronjobs, name);
    return strcmp(json_str_or_empty(cronjob, "status", "lastScheduleTime"), LONG_AGO) > 0;
}

/* A StatefulSet or a Deployment. */
static json_t *workload(const char *name, const char *pod)
{
    json_t *spec = jq("{'selector':{'matchLabels':{'app':'%s'}}}", name);
    return json_pack("{s{ss} so}", "metadata", "name", name, "spec",
                     with_template(spec, name, "Always", pod));
}

static void create_set(const char *name, const char *pod)
{
    create(MAJORITY, &statefulsets, workload(name, pod));
}

static void set_image(size_t at, const char *name, const char *image)
{
    patch(nodes[at].user, &statefulsets, NULL, name,
          jq("{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'%s'}]}}}}", image));
}

static void assert_counts(const char *name, int64_t succeeded, int64_t failed)
{
    assert_int_equal(job_count(MAJORITY, name, "succeeded"), succeeded);
    assert_int_equal(job_count(MAJORITY, name, "failed"), failed);
}

/* ---- tests ---- */

static void test_a_minority_fails_no_job_of_the_majority(void **state)
{
    (void)state;
    enter("available", "Available");
    schedule_only(MAJORITY);
    create_job(MAJORITY, "healthy", "'backoffLimit':0", EVICTED_AT_ONCE);
    report(MAJORITY, "healthy", "Running");
    json_auto_t *original = await_pod(MAJORITY, "healthy");
    schedule_only(-1);
    eventually(clock_wall_us() > kube_created(original) + 1000000);
    partition();
    report(MINORITY, "healthy", "Running"); /* the replacement */
    heal();
    json_auto_t *pods = list(MAJORITY, &kube_pods, "healthy");
    assert_int_equal(json_array_size(pods), 2);
    for (size_t i = 0; i < 2; i++) {
        const json_t *pod = json_array_get(pods, i);
        assert_int_equal(kube_pod_active(pod), !strcmp(kube_uid(pod), kube_uid(original)));
    }
    assert_counts("healthy", 0, 0);
    assert_false(job_is(MAJORITY, "healthy", "FailureTarget"));
}

static void test_results_of_both_sides_count(void **state)
{
    static const char *const all[] = {"replaced", "overruled", "summed", "indexed", "failed"};
    static const char *const specs[] = {"", "'backoffLimit':0", "'completions':4",
                                        "'completions':2,'completionMode':'Indexed'", "'backoffLimit':0"};
    (void)state;
    enter("available", "Available");
    schedule_only(MINORITY);
    for (size_t i = 0; i < 5; i++)
        create_job(MAJORITY, all[i], specs[i], EVICTED_AT_ONCE);
    for (size_t i = 0; i < 5; i++)
        report(MAJORITY, all[i], "Running");
    schedule_only(-1);
    partition();
    report(MAJORITY, "replaced", "Running");
    report(MAJORITY, "overruled", "Failed");
    report(MAJORITY, "summed", "Succeeded");
    report(MAJORITY, "indexed", "Running");
    report(MAJORITY, "failed", "Running");
    for (size_t i = 0; i < 5; i++)
        report(MINORITY, all[i], i < 4 ? "Succeeded" : "Failed");
    report(MINORITY, "summed", "Succeeded");
    report(MINORITY, "indexed", "Succeeded");
    eventually(job_is(MAJORITY, "overruled", "Failed") && job_is(MINORITY, "overruled", "Complete") &&
               job_is(MINORITY, "indexed", "Complete") && job_count(MINORITY, "summed", "succeeded") == 2);
    /* Only the status remembers these. */
    const struct client_request clear = {.verb = CLIENT_DELETE_COLLECTION,
                                         .resource = kube_pods,
                                         .namespace = namespace,
                                         .field_selector = "status.phase=Succeeded"};
    assert_int_equal(client_do(nodes[MINORITY].user, &clear, NULL, NULL), 0);
    heal();
    for (size_t i = 0; i < 5; i++) {
        json_auto_t *active = active_pod(MAJORITY, all[i]);
        assert_int_equal(job_is(MAJORITY, all[i], "Complete"), i != 2 && i != 4);
        assert_int_equal(job_is(MAJORITY, all[i], "Failed"), i == 4);
        assert_int_equal(active != NULL, i == 2);
    }
    assert_counts("replaced", 1, 0);
    assert_counts("overruled", 1, 1);
    assert_counts("summed", 3, 0);
    assert_counts("indexed", 2, 0);
    assert_counts("failed", 0, 1);
}

/* As earlier releases evict: without the mark, so that the pod counts as failed. */
static void fail_by_eviction(const json_t *pod, const char *name)
{
    struct client *taints = client_as(nodes[MINORITY].controllers, "node-controller");
    patch(taints, &kube_pods, "status", kube_name(pod),
          jq("{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':"
             "'DeletionByTaintManager'}]}}"));
    assert_int_equal(client_delete(taints, &kube_pods, namespace, kube_name(pod), NULL, NULL), 0);
    eventually(job_count(MINORITY, name, "failed") == 1);
}

static void test_a_failure_by_an_unmarked_eviction_is_not_replayed(void **state)
{
    (void)state;
    enter("available", "Available");
    schedule_only(MAJORITY);
    create_job(MAJORITY, "healthy", "'backoffLimit':0", "");
    report(MAJORITY, "healthy", "Running");
    json_auto_t *original = await_pod(MAJORITY, "healthy");
    schedule_only(-1);
    partition();
    fail_by_eviction(original, "healthy");
    assert_true(job_is(MINORITY, "healthy", "FailureTarget"));
    heal();
    assert_counts("healthy", 0, 0);
    report(MAJORITY, "healthy", "Succeeded");
    eventually(job_is(MAJORITY, "healthy", "Complete"));
    assert_int_equal(count(MAJORITY, &kube_pods, "healthy"), 1);
}

static void test_a_minute_that_is_cleared_away_does_not_run_again(void **state)
{
    (void)state;
    enter("available", "Available");
    create_cronjob("both", "");
    partition();
    make_due(MAJORITY, "both");
    make_due(MINORITY, "both");
    report(MAJORITY, "both", "Succeeded");
    eventually(count(MAJORITY, &jobs, "both") == 0 && count(MINORITY, &jobs, "both") == 1);
    heal();
    assert_int_equal(count(MAJORITY, &jobs, "both"), 0);
}

static void test_under_safe_a_minority_starts_only_its_own(void **state)
{
    (void)state;
    enter("safe", "Safe");
    create_cronjob("anywhere", "");
    create_cronjob("pinned", PINNED);
    create_job(MAJORITY, "old", "'suspend':true", "");
    create_job(MAJORITY, "unbound", "", "'schedulingGates':[{'name':'example.com/wait'}],");
    eventually(count(MAJORITY, &kube_pods, "unbound") == 1);
    json_auto_t *unbound = list(MAJORITY, &kube_pods, "unbound");
    const char *pod = kube_name(json_array_get(unbound, 0));
    partition();
    for (size_t at = MAJORITY; at <= MINORITY; at += MINORITY) {
        make_due(at, "anywhere");
        make_due(at, "pinned");
    }
    patch(nodes[MINORITY].user, &jobs, NULL, "old", jq("{'spec':{'suspend':false}}"));
    patch(nodes[MINORITY].user, &kube_pods, NULL, pod, jq("{'spec':{'schedulingGates':null}}"));
    report(MAJORITY, "anywhere", "Succeeded");
    report(MINORITY, "pinned", "Succeeded");
    eventually(waits(MINORITY, "anywhere") && waits(MINORITY, "old") && waits(MAJORITY, "pinned"));
    eventually(count(MINORITY, &jobs, "pinned") == 0 && count(MAJORITY, &jobs, "anywhere") == 0);
    create_job(MINORITY, "new", "", "");
    report(MINORITY, "new", "Succeeded");
    json_auto_t *waiting = get(MINORITY, &kube_pods, pod);
    assert_non_null(
        strstr(json_str_or_empty(kube_condition(waiting, "PodScheduled"), "message"), "majority"));
    assert_int_equal(count(MINORITY, &kube_pods, "old") + count(MINORITY, &jobs, "anywhere"), 0);
    heal();
    report(MAJORITY, "old", "Running");
    report(MAJORITY, "unbound", "Running");
    assert_true(has_fired(MAJORITY, "pinned") && has_fired(MAJORITY, "anywhere"));
    assert_int_equal(count(MAJORITY, &jobs, "pinned") + count(MAJORITY, &jobs, "anywhere"), 0);
    assert_true(job_is(MAJORITY, "new", "Complete"));
}

static bool is_evicted(size_t at, const char *name)
{
    json_auto_t *pod = get(at, &kube_pods, name);
    return pod_evicted_as_unreachable(pod);
}

static void test_under_safe_the_majority_replaces_pods_of_sets(void **state)
{
    (void)state;
    enter("safe", "Safe");
    schedule_only(MINORITY);
    create_set("free", EVICTED_AT_ONCE);
    create_set("tied", EVICTED_AT_ONCE PINNED);
    report(MAJORITY, "free", "Running");
    report(MAJORITY, "tied", "Running");
    schedule_only(-1);
    partition();
    report(MAJORITY, "free", "Running");
    eventually(waits(MAJORITY, "tied"));
    assert_true(is_evicted(MAJORITY, "tied-0"));

    /* The minority could not bring the pod back. */
    set_image(MINORITY, "free", "v2");
    eventually(waits(MINORITY, "free"));
    json_auto_t *original = active_pod(MINORITY, "free");
    assert_non_null(original);
}

/* The kubelets of this side confirm the end of pods that are deleted. Returns how many. */
static size_t confirm_deletions(size_t at, const char *app)
{
    json_auto_t *pods = list(at, &kube_pods, app), *now = jq("{'gracePeriodSeconds':0}");
    size_t confirmed = 0, i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_deleting(pod))
            confirmed += !client_delete(nodes[at].kubelet, &kube_pods, namespace, kube_name(pod), now, NULL);
    }
    return confirmed;
}

static void assert_only_pod(const char *app, const json_t *expected)
{
    json_auto_t *pods = list(MAJORITY, &kube_pods, app);
    assert_int_equal(json_array_size(pods), 1);
    assert_string_equal(kube_uid(json_array_get(pods, 0)), kube_uid(expected));
    assert_true(kube_pod_active(json_array_get(pods, 0)));
}

static void test_a_heal_restarts_no_pod_of_a_set(void **state)
{
    (void)state;
    enter("available", "Available");
    create_set("rolled", PINNED);
    report(MAJORITY, "rolled", "Running");
    schedule_only(MAJORITY);
    create_set("doubled", EVICTED_AT_ONCE);
    report(MAJORITY, "doubled", "Running");
    json_auto_t *original = await_pod(MAJORITY, "doubled");
    schedule_only(-1);
    partition();
    report(MINORITY, "doubled", "Running");
    set_image(MINORITY, "rolled", "v2");
    eventually(confirm_deletions(MINORITY, "rolled"));
    report(MINORITY, "rolled", "Running");
    json_auto_t *updated = await_pod(MINORITY, "rolled");
    heal();
    assert_only_pod("doubled", original);
    assert_only_pod("rolled", updated);
    json_auto_t *set = get(MAJORITY, &statefulsets, "rolled");
    assert_int_equal(json_int_or(0, set, "status", "collisionCount"), 0);
    assert_int_equal(count(MAJORITY, &revisions, "rolled"), 2);
}

static void test_a_deployment_that_is_created_again_keeps_its_pod(void **state)
{
    (void)state;
    enter("available", "Available");
    create(MAJORITY, &kube_deployments, workload("web", PINNED));
    report(MAJORITY, "web", "Running");
    partition();
    assert_int_equal(client_delete(nodes[MINORITY].user, &kube_deployments, namespace, "web", NULL, NULL), 0);
    create(MINORITY, &kube_deployments, workload("web", PINNED));
    eventually(confirm_deletions(MINORITY, "web"));
    report(MINORITY, "web", "Running");
    json_auto_t *pod = await_pod(MINORITY, "web");
    heal();
    assert_only_pod("web", pod);
    json_auto_t *deployment = get(MAJORITY, &kube_deployments, "web");
    assert_int_equal(json_int_or(0, deployment, "status", "collisionCount"), 0);
}

/* A merge of three sides may remove the replacement before the eviction is revoked. */
static void test_a_pod_whose_node_is_back_is_not_replaced_at_once(void **state)
{
    (void)state;
    enter("safe", "Safe");
    schedule_only(MINORITY);
    create(MAJORITY, &kube_deployments, workload("web", EVICTED_AT_ONCE));
    report(MAJORITY, "web", "Running");
    json_auto_t *original = await_pod(MAJORITY, "web");
    schedule_only(-1);
    partition();
    eventually(is_evicted(MAJORITY, kube_name(original)));
    json_auto_t *replacement = await_pod(MAJORITY, "web"), *now = jq("{'gracePeriodSeconds':0}");
    int64_t waits_until_us = clock_mono_us() + 10000000;
    heal();
    assert_int_equal(
        client_delete(nodes[MAJORITY].user, &kube_pods, namespace, kube_name(replacement), now, NULL), 0);
    json_decref(await_pod(MAJORITY, "web")); /* this kubelet never revokes */
    assert_true(clock_mono_us() >= waits_until_us);
}

static bool stays_active(const json_t *pod)
{
    json_auto_t *now = get(MAJORITY, &kube_pods, kube_name(pod));
    return now && kube_pod_active(now);
}

/* The node of the originals is lost during the partition, and only the side that does not prevail evicts. */
static void test_a_replacement_stays_while_the_original_is_unreachable(void **state)
{
    enum { LOST = 1 };
    static const char *const apps[] = {"web", "job", "indexed"};
    static const char pod[] = "'tolerations':[{'key':'" EVICTION_UNREACHABLE_TAINT "','operator':'Exists',"
                              "'effect':'NoExecute'}],";
    (void)state;
    enter("available", "Available");
    schedule_only(LOST);
    create(MAJORITY, &kube_deployments, workload("web", pod));
    create_job(MAJORITY, "job", "", pod);
    create_job(MAJORITY, "indexed", "'completions':1,'completionMode':'Indexed'", pod);
    json_auto_t *originals = json_array(), *replacements = json_array();
    for (size_t i = 0; i < 3; i++) {
        report(MAJORITY, apps[i], "Running");
        json_array_append_new(originals, await_pod(MAJORITY, apps[i]));
    }
    schedule_only(-1);
    eventually(clock_wall_us() > kube_created(json_array_get(originals, 2)) + 1000000);
    partition();
    patch(nodes[MAJORITY].user, &kube_namespaces, NULL, namespace, jq("{'metadata':{'labels':{'a':'b'}}}"));
    eventually(is_final(MAJORITY));
    cluster_link_all(cluster, LOST, false);
    for (size_t i = 0; i < 3; i++) {
        struct client *taints = client_as(nodes[MINORITY].controllers, "node-controller");
        assert_int_equal(eviction_request(taints, json_array_get(originals, i), NULL), 0);
        report(MINORITY, apps[i], "Running");
        json_array_append_new(replacements, await_pod(MINORITY, apps[i]));
    }
    cluster_link(cluster, MAJORITY, MINORITY, true);
    eventually(job_count(MAJORITY, "job", "active") == 2 && job_count(MAJORITY, "indexed", "active") == 2);
    eventually(merge_gate_is_open(nodes[MAJORITY].user, GATE_ACT, GATE_LOCAL) &&
               merge_gate_is_open(nodes[MINORITY].user, GATE_ACT, GATE_LOCAL));
    assert_true(manager_settle(nodes[MAJORITY].manager, 60000) &&
                manager_settle(nodes[MINORITY].manager, 60000));
    for (size_t i = 0; i < 3; i++)
        assert_true(stays_active(json_array_get(originals, i)) &&
                    stays_active(json_array_get(replacements, i)));
    cluster_link_all(cluster, LOST, true);
    for (size_t i = 0; i < 3; i++) {
        eventually(!stays_active(json_array_get(replacements, i)));
        assert_true(stays_active(json_array_get(originals, i)));
    }
}

/* The same for a StatefulSet, whose two pods have one name. */
static void test_a_replacement_keeps_the_name_while_the_original_is_unreachable(void **state)
{
    enum { LOST = 1 };
    (void)state;
    enter("available", "Available");
    schedule_only(LOST);
    create_set("db", "");
    report(MAJORITY, "db", "Running");
    json_auto_t *original = await_pod(MAJORITY, "db");
    schedule_only(-1);
    partition();
    patch(nodes[MAJORITY].user, &kube_namespaces, NULL, namespace, jq("{'metadata':{'labels':{'a':'b'}}}"));
    eventually(is_final(MAJORITY));
    cluster_link_all(cluster, LOST, false);
    eventually(!is_untainted(MAJORITY, LOST));
    struct client *taints = client_as(nodes[MINORITY].controllers, "node-controller");
    assert_int_equal(eviction_request(taints, original, NULL), 0);
    report(MINORITY, "db", "Running");
    json_auto_t *replacement = await_pod(MINORITY, "db");
    patch(nodes[MINORITY].user, &statefulsets, NULL, "db", jq("{'metadata':{'labels':{'app':'merged'}}}"));
    cluster_link(cluster, MAJORITY, MINORITY, true);
    eventually(count(MAJORITY, &statefulsets, "merged"));
    assert_only_pod("db", replacement);
    cluster_link_all(cluster, LOST, true);
    await_rest();
    json_auto_t *removed = NULL;
    assert_int_equal(
        eviction_find_removed(nodes[LOST].kubelet, namespace, kube_uid(original), &removed, NULL), 0);
    assert_int_equal(eviction_restore(nodes[LOST].kubelet, removed, NULL, NULL), 0);
    await_rest();
    assert_only_pod("db", original);
}

/* As a majority does that has not noticed the partition yet. */
static void fire_on_both_sides(const char *name)
{
    make_due(MINORITY, name);
    report(MINORITY, name, "Running");
    json_auto_t *fired = list(MINORITY, &jobs, name), *cronjob = get(MINORITY, &cronjobs, name);
    json_t *job = json_array_get(fired, 0);
    json_object_del(json_object_get(job, "metadata"), "resourceVersion");
    json_object_set(job, "spec", json_at(cronjob, "spec", "jobTemplate", "spec"));
    assert_int_equal(client_create(client_as(nodes[MAJORITY].controllers, "cronjob-controller"), &jobs,
                                   namespace, job, NULL, NULL),
                     0);
}

static void test_the_twin_of_a_pinned_job_does_not_run(void **state)
{
    (void)state;
    enter("safe", "Safe");
    create_cronjob("running", PINNED);
    create_cronjob("cleared", PINNED);
    partition();
    fire_on_both_sides("running");
    fire_on_both_sides("cleared");
    json_auto_t *pod = await_pod(MINORITY, "running");
    report(MINORITY, "cleared", "Succeeded");
    eventually(count(MINORITY, &jobs, "cleared") + count(MINORITY, &kube_pods, "cleared") == 0);
    heal();
    assert_int_equal(count(MAJORITY, &jobs, "cleared"), 0);
    assert_only_pod("running", pod);
    report(MINORITY, "running", "Succeeded");
    eventually(count(MAJORITY, &jobs, "running") == 0);
}

/* By a scheduler that has seen nothing wait. */
static enum start_verdict binding_verdict(const json_t *pod)
{
    start_check_auto struct start_check check = {0};
    struct start_gate gate;
    json_auto_t *owner = NULL;
    start_gate_init(&gate);
    assert_int_equal(start_check_binding(&check, &gate, nodes[MAJORITY].scheduling, pod, &owner, NULL), 0);
    start_gate_free(&gate);
    return check.verdict;
}

/* A new object: the pod as the other side has created it, for another index unless that is NULL. */
static json_t *twin_of(const json_t *pod, const char *index)
{
    json_t *twin = json_deep_copy(pod), *metadata = json_object_get(twin, "metadata");
    json_set_str(metadata, "uid", "of-the-other-side");
    if (index)
        json_set_str(json_object_get(metadata, "annotations"), COMPLETION_INDEX, index);
    return twin;
}

/* A merge may bring one. The gate is asked directly, since the Job controller races with the scheduler. */
static void test_a_pod_of_a_running_or_complete_job_is_not_bound(void **state)
{
    (void)state;
    enter("safe", "Safe");
    create_job(MAJORITY, "done", "", "");
    json_auto_t *pod = await_pod(MAJORITY, "done"), *twin = twin_of(pod, NULL);
    await_rest();
    assert_int_equal(binding_verdict(pod), START_NOW);
    assert_int_equal(binding_verdict(twin), START_MERGING);
    report(MAJORITY, "done", "Succeeded");
    eventually(job_is(MAJORITY, "done", "Complete"));
    await_rest();
    assert_int_equal(binding_verdict(pod), START_MERGING);
}

static bool has_bound_pods(const char *app, size_t wanted)
{
    json_auto_t *pods = list(MAJORITY, &kube_pods, app);
    for (size_t i = 0; i < json_array_size(pods); i++)
        wanted -= json_str(json_array_get(pods, i), "spec", "nodeName") != NULL;
    return wanted == 0;
}

static void test_a_pod_for_work_that_is_taken_or_done_is_not_bound(void **state)
{
    (void)state;
    enter("safe", "Safe");
    create_job(MAJORITY, "indexed", "'completions':4,'parallelism':4,'completionMode':'Indexed'", "");
    create_job(MAJORITY, "plain", "'completions':2,'parallelism':2", "");
    eventually(has_bound_pods("indexed", 4) && has_bound_pods("plain", 2));
    json_auto_t *done = await_pod(MAJORITY, "indexed");
    report(MAJORITY, "indexed", "Succeeded");
    json_auto_t *failed = await_pod(MAJORITY, "indexed"); /* without a time, its back-off does not end */
    patch(nodes[MAJORITY].kubelet, &kube_pods, "status", kube_name(failed),
          jq("{'status':{'phase':'Failed'}}"));
    report(MAJORITY, "plain", "Succeeded");
    eventually(job_count(MAJORITY, "indexed", "succeeded") == 1 &&
               job_count(MAJORITY, "indexed", "failed") == 1 &&
               job_count(MAJORITY, "plain", "succeeded") == 1);
    await_rest();
    static const enum start_verdict by_index[] = {START_MERGING, START_NOW, START_MERGING, START_MERGING};
    for (size_t i = 0; i < 4; i++) {
        json_auto_t *twin = twin_of(done, (char[]){'0' + i, 0});
        assert_int_equal(binding_verdict(twin), by_index[i]);
    }
    json_auto_t *running = await_pod(MAJORITY, "indexed"), *last = await_pod(MAJORITY, "plain");
    json_auto_t *surplus = twin_of(last, NULL);
    assert_int_equal(binding_verdict(running), START_NOW);
    assert_int_equal(binding_verdict(last), START_NOW);
    assert_int_equal(binding_verdict(surplus), START_MERGING);
}

#define PARTITION_TEST(name) cmocka_unit_test_setup_teardown(name, open_cluster, close_cluster)
static const struct CMUnitTest tests[] = {
    PARTITION_TEST(test_a_minority_fails_no_job_of_the_majority),
    PARTITION_TEST(test_results_of_both_sides_count),
    PARTITION_TEST(test_a_failure_by_an_unmarked_eviction_is_not_replayed),
    PARTITION_TEST(test_a_minute_that_is_cleared_away_does_not_run_again),
    PARTITION_TEST(test_under_safe_a_minority_starts_only_its_own),
    PARTITION_TEST(test_under_safe_the_majority_replaces_pods_of_sets),
    PARTITION_TEST(test_a_heal_restarts_no_pod_of_a_set),
    PARTITION_TEST(test_a_deployment_that_is_created_again_keeps_its_pod),
    PARTITION_TEST(test_a_pod_whose_node_is_back_is_not_replaced_at_once),
    PARTITION_TEST(test_a_replacement_stays_while_the_original_is_unreachable),
    PARTITION_TEST(test_a_replacement_keeps_the_name_while_the_original_is_unreachable),
    PARTITION_TEST(test_the_twin_of_a_pinned_job_does_not_run),
    PARTITION_TEST(test_a_pod_of_a_running_or_complete_job_is_not_bound),
    PARTITION_TEST(test_a_pod_for_work_that_is_taken_or_done_is_not_bound),
};
UNIT_MAIN(tests)
