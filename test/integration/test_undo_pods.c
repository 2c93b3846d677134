/* Which pods an undo replaces, in which order, and which reactions of controllers it takes back. No
 * controller runs: each case makes their writes and the kubelet's itself, so that every state in between can
 * be checked. */
#include "undo_fixture.h"

#include "helm/helm.h"

#define READS_CONFIG "'envFrom':[{'configMapRef':{'name':'settings'}}]"
#define EMPTY_DIR "{'name':'scratch','emptyDir':{}}"
#define TEMPLATE \
    "'template':{'metadata':{'labels':{'a':'b'}},'spec':{'containers':[{'name':'c','image':'i'}]}}"
#define RUNNING "'running':{}"
#define BACK_OFF "'waiting':{'reason':'CrashLoopBackOff'}"
#define STARTING "'waiting':{'reason':'ContainerCreating'}"

static const struct client_resource replica_sets = {"apps", "v1", "replicasets"};
static const struct client_resource stateful_sets = {"apps", "v1", "statefulsets"};
static const struct client_resource jobs = {"batch", "v1", "jobs"};

static json_t *request; /* of the plan that the user has agreed to */

static int open_api(void **state)
{
    (void)state;
    api_fixture_open(&c.api);
    c.client = api_local_client(c.api.server, "system:kube-controller-manager", api_masters, 2);
    return 0;
}

static int close_api(void **state)
{
    (void)state;
    json_decref(request);
    api_local_client_free(c.client);
    api_fixture_close(&c.api);
    return 0;
}

/* ---- what controllers and the kubelet write ---- */

static void report_ready(const struct client_resource *resource, const char *name, int replicas, int ready)
{
    json_auto_t *workload = get(resource, ns, name);
    patch(resource, "status", ns, name,
          jq("{'status':{'observedGeneration':%d,'replicas':%d,'updatedReplicas':%d,'readyReplicas':%d}}",
             (int)json_int_or(0, workload, "metadata", "generation"), replicas, replicas, ready));
}

static json_t *workload(const char *name, int replicas)
{
    return jq("{'metadata':{'name':'%s'},'spec':{'replicas':%d,'selector':{'matchLabels':{'a':'b'}}," TEMPLATE
              "}}",
              name, replicas);
}

/* The ReplicaSet "web", and the ConfigMap that its pods read. */
static void add_web(int replicas)
{
    user_creates(&configs, config("settings", "right"));
    user_creates(&replica_sets, workload("web", replicas));
    report_ready(&replica_sets, "web", replicas, replicas);
}

/* Its container is a new one. */
static void set_state(const char *pod, const char *state)
{
    static int containers;
    bool ready = !strcmp(state, RUNNING);
    patch(&kube_pods, "status", ns, pod,
          jq("{'status':{'phase':'Running','conditions':[{'type':'Ready','status':'%s'}],"
             "'containerStatuses':[{'name':'c','image':'i','imageID':'i','ready':%s,'restartCount':0,"
             "'containerID':'containerd://%d','state':{%s}}]}}",
             ready ? "True" : "False", ready ? "true" : "false", ++containers, state));
}

/* It has no node, so a deletion removes it at once. */
static json_t *pod(const char *name, const char *volume)
{
    return jq("{'metadata':{'name':'%s'},'spec':{'containers':[{'name':'c','image':'i'," READS_CONFIG "}],"
              "'volumes':[%s]}}",
              name, volume);
}

static void add_pod_with(const char *name, const char *state, const char *volume)
{
    create(&kube_pods, ns, owned_by(&replica_sets, "web", pod(name, volume)));
    set_state(name, state);
}

static void add_pod(const char *name, const char *state)
{
    add_pod_with(name, state, "");
}

/* ---- the undo ---- */

static void agree(struct change change)
{
    json_decref(request);
    request = plan(by_id(change));
}

static void apply(void)
{
    ok(call(undo_apply, json_incref(request)));
}

static void assert_pods(const char *expected)
{
    json_auto_t *pods = list(&kube_pods, ns, NULL);
    buf_auto struct buf names = BUF_INIT;
    for (size_t i = 0; i < json_array_size(pods); i++)
        buf_printf(&names, "%s ", kube_name(json_array_get(pods, i)));
    assert_string_equal(buf_str(&names), expected);
}

/* One round. outcome: "recovering", "recovered" or "failed". */
static void recover(const char *outcome)
{
    ok(call(undo_recover, json_incref(request)));
    bool recovering = json_bool_at(result, "recovering"), recovered = json_bool_at(result, "recovered");
    assert_false(recovering && recovered);
    assert_string_equal(recovering ? "recovering" : recovered ? "recovered" : "failed", outcome);
}

static void assert_planned(const char *expected)
{
    assert_listed("pods", "action", expected);
}

static void test_ready_pods_go_one_at_a_time_and_only_while_all_are_ready(void **state)
{
    (void)state;
    add_web(3);
    add_pod("a-older", RUNNING);
    add_pod("b-restarted", RUNNING);
    struct change change = user_sets("settings", "wrong");
    set_state("b-restarted", RUNNING);
    add_pod("c-created", RUNNING);
    agree(change);
    assert_planned("replace b-restarted; replace c-created; ");
    recover("failed"); /* a new pod would read the wrong value too */
    assert_pods("a-older b-restarted c-created ");

    apply();
    assert_true(json_bool_at(result, "recovering"));
    recover("recovering");
    assert_int_equal(count(&kube_pods, ns), 2);
    add_pod("d", STARTING);
    recover("recovering");
    assert_int_equal(count(&kube_pods, ns), 3);
    set_state("d", RUNNING);
    recover("recovering");
    add_pod("e", RUNNING);
    recover("recovered");
    assert_pods("a-older d e ");
    assert_int_equal(audited, 3);
}

static void replace_first_pod(void)
{
    delete (&kube_pods, ns, "a", NULL);
    add_pod("a", RUNNING);
}

static void test_pods_that_are_not_ready_go_at_once_but_not_their_successors(void **state)
{
    (void)state;
    add_web(4);
    struct change change = user_sets("settings", "wrong");
    add_pod("a", STARTING);
    add_pod("b", STARTING);
    add_pod("c", RUNNING);
    add_pod("d", STARTING);
    agree(change);
    apply();
    after_write = replace_first_pod;
    recover("recovering");
    assert_pods("a c ");
}

static void test_the_data_of_an_empty_dir_is_deleted_only_after_a_warning(void **state)
{
    (void)state;
    add_web(3);
    struct change change = user_sets("settings", "wrong");
    add_pod_with("warned", STARTING, EMPTY_DIR);
    agree(change);
    assert_contains(item_text("pods", "warned", "message"), "emptyDir");
    add_pod_with("not-warned", STARTING, EMPTY_DIR);
    add_pod_with("not-warned-ephemeral", STARTING,
                 "{'name':'v','ephemeral':{'volumeClaimTemplate':{'spec':{'accessModes':['ReadWriteOnce'],"
                 "'resources':{'requests':{'storage':'1Mi'}}}}}}");
    add_pod("without-data", STARTING);
    apply();
    assert_int_equal(json_array_size(json_at(result, "request", "scratchPods")), 1);
    recover("failed");
    assert_pods("not-warned not-warned-ephemeral ");

    agree(change);
    apply();
    recover("recovering");
    assert_pods("");
}

static void test_a_pod_that_no_workload_would_create_again_stays(void **state)
{
    (void)state;
    user_creates(&configs, config("settings", "right"));
    user_creates(&configs, named("operator"));
    struct change change = user_sets("settings", "wrong");
    user_creates(&kube_pods, pod("bare", EMPTY_DIR));
    user_creates(&kube_pods, owned_by(&configs, "operator", pod("owned", "")));
    set_state("bare", RUNNING);
    set_state("owned", RUNNING);
    agree(change);
    assert_planned("stale bare; stale owned; ");
    assert_null(json_at(request, "scratchPods"));
    apply();
    recover("failed");
    assert_pods("bare owned ");
    finish();
    agree(change);
    assert_false(is_complete());

    set_state("bare", RUNNING);
    set_state("owned", RUNNING);
    recover("recovered");
}

static void assert_not_named(const char *name)
{
    mem_auto char *text = json_dumps(result, 0);
    assert_null(strstr(text, name));
}

static void test_replacing_a_pod_takes_the_permissions_to_list_and_delete_it(void **state)
{
    (void)state;
    for (int may_list = 0; may_list <= 1; may_list++) {
        undo_begin(state);
        add_web(1);
        struct change change = user_sets("settings", "wrong");
        add_pod("private", RUNNING);
        grant(ALL_VERBS, "'configmaps'");
        grant(may_list ? READ : "'delete'", "'pods'");
        become_tenant();
        agree(change);
        assert_planned(may_list ? "stale private; " : "");
        apply();
        assert_config("settings", "right");
        recover("failed");
        assert_pods("private ");
        assert_not_named("web");
        if (!may_list)
            assert_not_named("private");
    }
    grant("'delete'", "'pods'");
    recover("recovering");
    assert_pods("");
}

#define ADMISSION(plural) (&(struct client_resource){"admissionregistration.k8s.io", "v1", plural})

static bool may_delete(const char *name)
{
    json_auto_t *dry_run = jq("{'dryRun':['All']}");
    return !client_delete(c.client, &kube_pods, ns, name, dry_run, NULL);
}

static void test_a_deletion_that_admission_refuses_fails_the_recovery(void **state)
{
    (void)state;
    create(ADMISSION("validatingadmissionpolicies"), NULL,
           jq("{'metadata':{'name':'keep'},'spec':{'validations':[{'expression':'false'}],"
              "'matchConstraints':{'resourceRules':[{'apiGroups':[''],'apiVersions':['v1'],"
              "'operations':['DELETE'],'resources':['pods'],'resourceNames':['protected']}]}}}"));
    create(ADMISSION("validatingadmissionpolicybindings"), NULL,
           jq("{'metadata':{'name':'keep'},'spec':{'policyName':'keep','validationActions':['Deny']}}"));
    add_web(1);
    struct change change = user_sets("settings", "wrong");
    add_pod("protected", RUNNING);
    eventually(!may_delete("protected"));
    agree(change);
    apply();
    recover("failed");
    assert_pods("protected ");
}

static void test_a_pod_with_the_token_of_a_deleted_account_is_replaced(void **state)
{
    (void)state;
    add_web(1);
    add_pod("a", RUNNING);
    agree(user_patches(&kube_serviceaccounts, "default", jq("{'metadata':{'labels':{'harmless':'yes'}}}")));
    assert_planned("");
    agree(user_deletes(&kube_serviceaccounts, "default"));
    assert_planned("replace a; ");
    apply();
    recover("recovering");
    assert_pods("");
    add_pod("a", RUNNING);
    recover("recovered");
    assert_pods("a ");
}

static void test_a_pod_that_was_created_under_a_wrong_limit_range_is_replaced(void **state)
{
    (void)state;
    add_web(2);
    add_pod("older", RUNNING);
    struct change change =
        user_creates(&(struct client_resource){"", "v1", "limitranges"},
                     jq("{'metadata':{'name':'tiny'},'spec':{'limits':[{'type':'Container',"
                        "'default':{'memory':'1Mi'}}]}}"));
    add_pod("limited", RUNNING);
    set_state("older", RUNNING);
    agree(change);
    apply();
    recover("recovering");
    assert_pods("older ");
}

static struct change break_template(const struct client_resource *resource, const char *name)
{
    return user_patches(resource, name,
                        jq("{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'wrong'}]}}}}"));
}

static void test_a_pod_of_a_wrong_template_is_replaced_unless_a_rollout_does_that(void **state)
{
    (void)state;
    add_web(2);
    add_pod("older", RUNNING);
    struct change change = break_template(&replica_sets, "web");
    add_pod("wrong", RUNNING);
    agree(change);
    assert_planned("replace wrong; ");

    user_creates(&stateful_sets, workload("db", 2));
    report_ready(&stateful_sets, "db", 2, 2);
    change = break_template(&stateful_sets, "db");
    create(&kube_pods, ns, owned_by(&stateful_sets, "db", pod("db-0", "")));
    create(&kube_pods, ns, owned_by(&stateful_sets, "db", pod("db-1", "")));
    set_state("db-0", RUNNING);
    set_state("db-1", STARTING);
    agree(change);
    assert_planned("replace db-1; ");
}

static void test_pods_that_began_to_fail_after_the_change_are_replaced(void **state)
{
    (void)state;
    add_web(4);
    add_pod("failing", RUNNING);
    add_pod_with("failing-with-data", RUNNING, EMPTY_DIR);
    add_pod("starting", RUNNING);
    user_creates(&kube_pods, pod("bare", ""));
    set_state("bare", RUNNING);
    user_creates(&configs, config("of-a-database", "right"));
    struct change change = user_sets("of-a-database", "wrong");
    set_state("failing", BACK_OFF);
    set_state("failing-with-data", BACK_OFF);
    set_state("starting", STARTING);
    set_state("bare", BACK_OFF);
    agree(change);
    assert_planned("replace failing; ");
    recover("recovering");
    assert_true(exists(&kube_pods, ns, "failing"));

    apply();
    add_pod("later", BACK_OFF);
    recover("recovering");
    assert_pods("bare failing-with-data later starting ");
    assert_contains(item_text("workloads", "web", "message"), "CrashLoopBackOff");
}

static void add_member(const char *name, const char *revision, const char *state)
{
    json_t *member = owned_by(&stateful_sets, "db", pod(name, ""));
    json_object_set_new(json_at(member, "metadata"), "labels",
                        jq("{'controller-revision-hash':'%s'}", revision));
    create(&kube_pods, ns, member);
    set_state(name, state);
}

static void test_only_a_failing_pod_of_an_abandoned_revision_blocks_a_rollout(void **state)
{
    (void)state;
    user_creates(&stateful_sets, workload("db", 4));
    report_ready(&stateful_sets, "db", 4, 4);
    struct change change = user_creates(&configs, named("read-by-an-operator"));
    patch(&stateful_sets, "status", ns, "db", jq("{'status':{'currentRevision':'1','updateRevision':'3'}}"));
    add_member("db-0", "1", STARTING);
    add_member("db-1", "2", STARTING);
    add_member("db-2", "2", RUNNING);
    add_member("db-3", "3", STARTING);
    agree(change);
    apply();
    recover("recovering");
    assert_pods("db-0 db-2 db-3 ");
}

static void test_a_failure_with_another_cause_is_left_alone(void **state)
{
    (void)state;
    add_web(1);
    add_pod("failing", BACK_OFF);
    report_ready(&replica_sets, "web", 1, 0);
    agree(user_sets("settings", "wrong"));
    apply();
    recover("recovered");
    assert_listed("workloads", "state", "unchanged web; ");

    set_state("failing", RUNNING);
    report_ready(&replica_sets, "web", 1, 1);
    struct change change = user_creates(&configs, config("unrelated", "new"));
    break_template(&replica_sets, "web");
    set_state("failing", BACK_OFF);
    agree(change);
    apply();
    recover("recovered");
    assert_pods("failing ");
}

static void fail_after_start(void)
{
    set_state("a", STARTING);
}

static void test_a_workload_has_recovered_only_if_it_stays_ready(void **state)
{
    (void)state;
    add_web(1);
    add_pod("a", RUNNING);
    agree(user_sets("settings", "wrong"));
    apply();
    while_waiting = fail_after_start;
    recover("recovering");
    assert_listed("workloads", "state", "waiting web; ");
}

/* ---- reactions of controllers ---- */

static void autoscale(const struct client_resource *resource, const char *name, int replicas)
{
    json_auto_t *change = jq("{'spec':{'replicas':%d}}", replicas);
    ok(client_patch(client_as(c.client, "horizontal-pod-autoscaler"), resource, "scale", ns, name,
                    CLIENT_PATCH_MERGE, change, NULL, &error));
}

static void test_the_target_of_an_autoscaler_gets_its_replicas_back(void **state)
{
    static const struct client_resource autoscalers = {"autoscaling", "v2", "horizontalpodautoscalers"};
    (void)state;
    add_web(1);
    user_creates(&replica_sets, workload("other", 1));
    user_creates(&stateful_sets, workload("web", 1));
    struct change change = user_creates(
        &autoscalers, jq("{'metadata':{'name':'scaler'},'spec':{'minReplicas':9,'maxReplicas':9,"
                         "'scaleTargetRef':{'apiVersion':'apps/v1','kind':'ReplicaSet','name':'web'}}}"));
    autoscale(&replica_sets, "web", 9);
    autoscale(&replica_sets, "other", 9);
    autoscale(&stateful_sets, "web", 9);

    grant(ALL_VERBS, "'horizontalpodautoscalers'");
    become_tenant();
    agree(change);
    assert_steps("delete scaler; ");
    assert_false(is_complete());
    grant(READ, "'replicasets'");
    agree(change);
    assert_steps("conflict web; delete scaler; ");

    become_admin("admin");
    undo(by_id(change));
    assert_steps("revert web; delete scaler; ");
    json_auto_t *web = get(&replica_sets, ns, "web");
    assert_int_equal(json_int_or(0, web, "spec", "replicas"), 1);
}

#define JOB_SPEC(image) \
    "'spec':{'template':{'spec':{'restartPolicy':'Never','containers':[{'name':'c','image':'" image "'}]}}}"

static const struct client_resource cron_jobs = {"batch", "v1", "cronjobs"};

static void add_job(const char *name, const char *owner, int active, int ready)
{
    create(&jobs, ns, owned_by(&cron_jobs, owner, jq("{'metadata':{'name':'%s'}," JOB_SPEC("i") "}", name)));
    patch(&jobs, "status", ns, name, jq("{'status':{'active':%d,'ready':%d}}", active, ready));
}

static void test_only_stuck_jobs_of_a_wrong_template_are_deleted(void **state)
{
#define CRON_JOB "{'metadata':{'name':'%s'},'spec':{'schedule':'@daily','jobTemplate':{" JOB_SPEC("i") "}}}"
    (void)state;
    user_creates(&cron_jobs, jq(CRON_JOB, "report"));
    user_creates(&cron_jobs, jq(CRON_JOB, "other"));
    struct change harmless = user_patches(&cron_jobs, "report", jq("{'spec':{'schedule':'@hourly'}}"));
    add_job("earlier", "report", 1, 0);
    struct change change =
        user_patches(&cron_jobs, "report", jq("{'spec':{'jobTemplate':{" JOB_SPEC("wrong") "}}}"));
    patch(&jobs, NULL, ns, "earlier", jq("{'metadata':{'labels':{'edited':'yes'}}}"));
    add_job("finished", "report", 0, 0);
    add_job("of-another", "other", 1, 0);
    add_job("running", "report", 1, 1);
    user_creates(&jobs,
                 owned_by(&cron_jobs, "report", jq("{'metadata':{'name':'manual'}," JOB_SPEC("i") "}")));
    patch(&jobs, "status", ns, "manual", jq("{'status':{'active':1}}"));
    user_patches(&cron_jobs, "report", jq("{'metadata':{'labels':{'edited':'yes'}}}"));
    add_job("stuck", "report", 1, 0);
    user_patches(&cron_jobs, "report", jq("{'spec':{'jobTemplate':{" JOB_SPEC("i") "}}}"));
    add_job("later", "report", 1, 0);

    agree(harmless);
    assert_steps("revert report; ");
    undo(by_id(change));
    assert_steps("delete stuck; ");
    assert_int_equal(count(&jobs, ns), 6);
}

static void evict(const char *name, const char *node, const char *reason)
{
    json_t *object = pod(name, "");
    json_auto_t *at_once = jq("{'gracePeriodSeconds':0}");
    json_set_str(json_at(object, "spec"), "nodeName", node);
    create(&kube_pods, ns, object);
    patch(
        &kube_pods, "status", ns, name,
        jq("{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':'%s'}]}}", reason));
    ok(client_delete(c.client, &kube_pods, ns, name, at_once, &error));
}

static void test_bare_pods_that_a_taint_has_evicted_come_back(void **state)
{
    (void)state;
    add_node("shed");
    struct change change =
        user_patches(&kube_nodes, "shed", jq("{'spec':{'taints':[{'key':'k','effect':'NoExecute'}]}}"));
    evict("evicted", "shed", "DeletionByTaintManager");
    evict("elsewhere", "barn", "DeletionByTaintManager");
    evict("preempted", "shed", "PreemptionByScheduler");
    undo(by_id(change));
    assert_steps("revert shed; create evicted; ");
    assert_pods("evicted ");
}

static void test_the_claims_of_a_scaled_down_stateful_set_come_back(void **state)
{
#define CLAIM                                                            \
    "{'metadata':{'name':'%s'},'spec':{'accessModes':['ReadWriteOnce']," \
    "'resources':{'requests':{'storage':'1Mi'}}}}"
    static const char *const names[] = {"data-db-0", "unrelated"};
    (void)state;
    user_creates(&stateful_sets, workload("db", 1));
    create(&kube_pods, ns, owned_by(&stateful_sets, "db", pod("db-0", "")));
    create(&claims, ns, owned_by(&kube_pods, "db-0", jq(CLAIM, names[0])));
    create(&claims, ns, jq(CLAIM, names[1]));
    struct change change = user_patches(&stateful_sets, "db", jq("{'spec':{'replicas':0}}"));
    delete (&kube_pods, ns, "db-0", NULL);
    for (size_t i = 0; i < 2; i++) {
        delete (&claims, ns, names[i], NULL);
        patch(&claims, NULL, ns, names[i], jq("{'metadata':{'finalizers':null}}"));
    }
    undo(by_id(change));
    assert_steps("create data-db-0; revert db; ");
}

static void test_the_release_of_a_helm_chart_comes_back_with_it(void **state)
{
#define OF_RELEASE "{'metadata':{'name':'%s','annotations':{'meta.helm.sh/release-name':'%s'}}}"
    static const struct client_resource charts = {"helm.cattle.io", "v1", "helmcharts"};
    (void)state;
    user_creates(&charts, jq("{'metadata':{'name':'app','finalizers':['example.com/"
                             "x']},'spec':{'chart':'oci://charts.example/app'}}"));
    user_creates(&configs, jq(OF_RELEASE, "own", "app"));
    user_creates(&configs, jq(OF_RELEASE, "by-person", "app"));
    user_creates(&configs, jq(OF_RELEASE, "other", "other"));
    struct change change = user_deletes(&charts, "app");
    user_deletes(&configs, "by-person");
    become_admin(HELM_USER);
    user_deletes(&configs, "own");
    user_deletes(&configs, "other");
    user_patches(&charts, "app", jq("{'metadata':{'finalizers':null}}"));
    become_admin("admin");
    undo(by_id(change));
    assert_steps("create own; create app; ");
}

static void test_what_the_upgrade_of_a_helm_chart_has_deleted_comes_back(void **state)
{
    static const struct client_resource charts = {"helm.cattle.io", "v1", "helmcharts"},
                                        overrides = {"helm.cattle.io", "v1", "helmchartconfigs"};
    static const char *const names[][2] = {{"first", "app"}, {"second", "app"}, {"foreign", "other"}};
    (void)state;
    user_creates(&charts, jq("{'metadata':{'name':'app'},'spec':{'chart':'oci://charts.example/app'}}"));
    for (size_t i = 0; i < 3; i++)
        user_creates(&secrets, jq("{'metadata':{'name':'%s','annotations':{'meta.helm.sh/release-name':'%s',"
                                  "'meta.helm.sh/release-namespace':'%s'}}}",
                                  names[i][0], names[i][1], ns));
    struct change edit = user_patches(&charts, "app", jq("{'spec':{'valuesContent':'a: 1'}}"));
    become_admin(HELM_USER);
    user_deletes(&secrets, "first");
    user_deletes(&secrets, "foreign");
    become_admin("admin");
    struct change override =
        user_creates(&overrides, jq("{'metadata':{'name':'app'},'spec':{'valuesContent':'b: 1'}}"));
    become_admin(HELM_USER);
    user_deletes(&secrets, "second");
    become_admin("admin");
    undo(by_id(override));
    assert_steps("create second; delete app; ");
    undo(by_id(edit));
    assert_steps("create first; revert app; ");
}

static void test_objects_that_a_new_owner_has_adopted_stay(void **state)
{
    (void)state;
    for (int adopts = 0; adopts <= 1; adopts++) {
        undo_begin(state);
        if (adopts)
            user_creates(&claims, jq(CLAIM, "data"));
        struct change change = user_creates(&replica_sets, workload("owner", 0));
        if (adopts)
            patch(&claims, NULL, ns, "data", owned_by(&replica_sets, "owner", named("data")));
        else
            create(&claims, ns, owned_by(&replica_sets, "owner", jq(CLAIM, "data")));
        undo(by_id(change));
        assert_steps("delete owner; ");
        assert_non_null(strstr(item_text("steps", "owner", "message"), adopts ? "stay" : "with the claims"));
        /* No garbage collector runs here, so an owner whose dependents are to be released remains. */
        json_auto_t *owner = get(&replica_sets, ns, "owner");
        assert_int_equal(kube_has_finalizer(owner, "orphan"), adopts);
    }
}

static void test_what_a_controller_creates_again_takes_no_permission(void **state)
{
    (void)state;
    user_creates(&secrets, named("password"));
    create(&configs, ns, named("kube-root-ca.crt"));
    session = ns;
    user_deletes(&configs, "kube-root-ca.crt");
    struct change change = user_deletes(&secrets, "password");
    grant(ALL_VERBS, "'secrets'");
    become_tenant();
    undo(by_id(change));
    assert_steps("create password; ");
    assert_true(is_complete());
}

static void test_the_plan_waits_for_dependents_that_are_yet_to_be_deleted(void **state)
{
    (void)state;
    const struct client_resource *const resources[] = {&claims, &secrets, &configs};
    for (size_t i = 0; i < 3; i++) {
        user_creates(&replica_sets, workload("owner", 0));
        create(resources[i], ns, owned_by(&replica_sets, "owner", i ? named("a") : jq(CLAIM, "a")));
        agree(user_deletes(&replica_sets, "owner"));
        assert_steps("wait owner; ");
    }
}

static const struct CMUnitTest tests[] = {
    UNDO_TEST(test_ready_pods_go_one_at_a_time_and_only_while_all_are_ready),
    UNDO_TEST(test_pods_that_are_not_ready_go_at_once_but_not_their_successors),
    UNDO_TEST(test_the_data_of_an_empty_dir_is_deleted_only_after_a_warning),
    UNDO_TEST(test_a_pod_that_no_workload_would_create_again_stays),
    UNDO_TEST(test_replacing_a_pod_takes_the_permissions_to_list_and_delete_it),
    UNDO_TEST(test_a_deletion_that_admission_refuses_fails_the_recovery),
    UNDO_TEST(test_a_pod_with_the_token_of_a_deleted_account_is_replaced),
    UNDO_TEST(test_a_pod_that_was_created_under_a_wrong_limit_range_is_replaced),
    UNDO_TEST(test_a_pod_of_a_wrong_template_is_replaced_unless_a_rollout_does_that),
    UNDO_TEST(test_pods_that_began_to_fail_after_the_change_are_replaced),
    UNDO_TEST(test_only_a_failing_pod_of_an_abandoned_revision_blocks_a_rollout),
    UNDO_TEST(test_a_failure_with_another_cause_is_left_alone),
    UNDO_TEST(test_a_workload_has_recovered_only_if_it_stays_ready),
    UNDO_TEST(test_the_target_of_an_autoscaler_gets_its_replicas_back),
    UNDO_TEST(test_only_stuck_jobs_of_a_wrong_template_are_deleted),
    UNDO_TEST(test_bare_pods_that_a_taint_has_evicted_come_back),
    UNDO_TEST(test_the_claims_of_a_scaled_down_stateful_set_come_back),
    UNDO_TEST(test_the_release_of_a_helm_chart_comes_back_with_it),
    UNDO_TEST(test_what_the_upgrade_of_a_helm_chart_has_deleted_comes_back),
    UNDO_TEST(test_objects_that_a_new_owner_has_adopted_stay),
    UNDO_TEST(test_what_a_controller_creates_again_takes_no_permission),
    UNDO_TEST(test_the_plan_waits_for_dependents_that_are_yet_to_be_deleted),
};
UNDO_MAIN(tests, open_api, close_api)
