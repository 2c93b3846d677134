/*
 * What controllers did because of a write is dropped if the merge drops that write, and kept otherwise.
 *
 * Tier: full
 */
#include "crates.h"
#include "replay_controllers.h"

#include "base/clock_agreed.h"
#include "helpers/csi.h"
#include "object/storage.h"

static void change(const char *resource, const char *namespace, const char *name, const char *text)
{
    json_auto_t *body = jq("%s", text);
    mem_auto char *json = json_dumps(body, 0);
    s.loser.extra.content_type = "application/merge-patch+json";
    api_do(&s.loser, 200, API_PATCH, resource, namespace, name, json);
}

static void make_users(struct api_fixture *side)
{
    create(side, "serviceaccounts", "{'metadata':{'name':'default'}}");
    make(side, "clusterrolebindings", "",
         "{'metadata':{'name':'bob'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
         "'subjects':[{'kind':'User','name':'bob'}]}");
}

static void heal_with_bob(bool revoked)
{
    if (revoked)
        api_do(&s.winner, 200, API_DELETE, "clusterrolebindings", "", "bob", NULL);
    heal();
    assert_conflicts(revoked);
}

/* ---- namespaces, definitions and volumes ---- */

static size_t secrets;

static void make_shop(struct api_fixture *side)
{
    make_users(side);
    make(side, "namespaces", "", "{'metadata':{'name':'shop'}}");
    for (size_t i = 0; i < secrets; i++)
        make(side, "secrets", "shop", "{'metadata':{'generateName':'key-'}}");
    make(side, "persistentvolumeclaims", "shop",
         "{'metadata':{'name':'data'},'spec':{'accessModes':['ReadWriteOnce'],'volumeName':'disk',"
         "'resources':{'requests':{'storage':'1Gi'}}}}");
    json_auto_t *claim = api_ok(side, 200, API_GET, "persistentvolumeclaims", "shop", "data", NULL);
    mem_auto char *volume = mem_printf(
        "{'metadata':{'name':'disk'},'spec':{'accessModes':['ReadWriteOnce'],'capacity':{'storage':'1Gi'},"
        "'hostPath':{'path':'/disk'},'claimRef':{'namespace':'shop','name':'data','uid':'%s'}}}",
        kube_uid(claim));
    make(side, "persistentvolumes", "", volume);
}

static void delete_shop(void)
{
    act_as("bob");
    api_do(&s.loser, 200, API_DELETE, "namespaces", "", "shop", NULL);
    act_as(ACCOUNT "namespace-controller");
    api_do(&s.loser, 200, API_DELETE_COLLECTION, "secrets", "shop", "", NULL);
    api_do(&s.loser, 200, API_DELETE_COLLECTION, "persistentvolumeclaims", "shop", "", NULL);
    act_as("operator");
    change("persistentvolumeclaims", "shop", "data", "{'metadata':{'finalizers':null}}");
    act_as(ACCOUNT "persistent-volume-binder");
    change("persistentvolumes/status", "", "disk", "{'status':{'phase':'Released'}}");
    act_as("system:node:a");
    api_do(&s.loser, 200, API_DELETE, "persistentvolumes", "", "disk", NULL);
}

static void check_namespace(size_t size, bool revoked)
{
    secrets = size;
    cut(make_shop);
    delete_shop();
    heal_with_bob(revoked);
    assert_int_equal(count(&s.winner, "secrets", "shop"), revoked ? size : 0);
    assert_int_equal(count(&s.winner, "persistentvolumeclaims", "shop"), revoked);
    json_auto_t *volume = api_ok(&s.winner, 200, API_GET, "persistentvolumes", "", "disk", NULL);
    assert_int_equal(kube_deleting(volume), !revoked);
    assert_int_equal(!strcmp(json_str_or_empty(volume, "status", "phase"), "Released"), !revoked);
    end();
}

static void test_the_contents_of_a_namespace(void **state)
{
    (void)state;
    check_namespace(2, false);
    check_namespace(2, true);
}

static void test_contents_that_exceed_a_block(void **state)
{
    (void)state;
    check_namespace(1000, false);
    check_namespace(1000, true);
}

static void test_the_reclaim_policy_of_a_volume(void **state)
{
    (void)state;
    secrets = 0;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_shop);
        act_as("bob");
        change("persistentvolumes", "", "disk", "{'spec':{'persistentVolumeReclaimPolicy':'Delete'}}");
        act_as("admin");
        api_do(&s.loser, 200, API_DELETE, "persistentvolumeclaims", "shop", "data", NULL);
        change("persistentvolumeclaims", "shop", "data", "{'metadata':{'finalizers':null}}");
        act_as("system:kube-local-volumes");
        api_do(&s.loser, 200, API_DELETE, "persistentvolumes", "", "disk", NULL);
        change("persistentvolumes", "", "disk", "{'metadata':{'finalizers':null}}");
        heal_with_bob(revoked);
        assert_int_equal(count(&s.winner, "persistentvolumes", ""), revoked);
        json_auto_t *list = conflicts();
        assert_null(strstr(json_str_or_empty(json_array_get(list, 0), "reason"), "not undone"));
        end();
    }
}

static void test_the_conflict_names_other_programs(void **state)
{
    (void)state;
    secrets = 1;
    cut(make_shop);
    delete_shop();
    heal_with_bob(true);
    json_auto_t *list = conflicts();
    assert_non_null(strstr(json_str_or_empty(json_array_get(list, 0), "reason"), "not undone: operator"));
    end();
}

static int ask_crate(struct api_fixture *side, enum client_verb verb)
{
    json_auto_t *body = verb == CLIENT_CREATE ? jq("{'metadata':{'name':'box'}}") : NULL;
    const struct client_request request = {.verb = verb,
                                           .resource = {"test.katena.io", "v1", "crates"},
                                           .namespace = "default",
                                           .name = body ? NULL : "box",
                                           .body = body};
    return ask(side, request, NULL);
}

static void make_crate(struct api_fixture *side)
{
    json_auto_t *definition = crates_definition("", "");
    mem_auto char *text = json_dumps(definition, 0);
    make_users(side);
    api_do(side, 201, API_CREATE, CRD_RESOURCE, "", "", text);
    assert_int_equal(ask_crate(side, CLIENT_CREATE), 0);
}

static void test_the_objects_of_a_definition(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_crate);
        act_as("bob");
        api_do(&s.loser, 200, API_DELETE, CRD_RESOURCE, "", "crates.test.katena.io", NULL);
        act_as(ACCOUNT "crd-controller");
        assert_int_equal(ask_crate(&s.loser, CLIENT_DELETE), 0);
        heal_with_bob(revoked);
        assert_int_equal(ask_crate(&s.winner, CLIENT_GET), revoked ? 0 : ERR_NOT_FOUND);
        end();
    }
}

static void make_token(struct api_fixture *side)
{
    make_users(side);
    create(side, "serviceaccounts", "{'metadata':{'name':'robot'}}");
    json_auto_t *robot = api_ok(side, 200, API_GET, "serviceaccounts", "default", "robot", NULL);
    mem_auto char *secret =
        mem_printf("{'type':'kubernetes.io/service-account-token','metadata':{'name':'token','annotations':{"
                   "'kubernetes.io/service-account.name':'robot','kubernetes.io/service-account.uid':'%s'}}}",
                   kube_uid(robot));
    create(side, "secrets", secret);
}

static void test_the_token_of_an_account(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_token);
        act_as("bob");
        api_do(&s.loser, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
        reconcile(&s.loser, "secrets", 0);
        heal_with_bob(revoked);
        assert_int_equal(count(&s.winner, "secrets", "default"), revoked);
        end();
    }
}

/* ---- volume snapshots ---- */

static const struct client_resource snapshots = {"snapshot.storage.k8s.io", "v1", "volumesnapshots"};
static const struct client_resource contents = {"snapshot.storage.k8s.io", "v1", "volumesnapshotcontents"};
static char content_name[64], data_name[64];

static void define_snapshot_kind(struct api_fixture *side, const char *plural, const char *kind,
                                 const char *scope)
{
    mem_auto char *text = mem_printf(
        "{'metadata':{'name':'%s.%s','annotations':{'api-approved.kubernetes.io':'unapproved'}},"
        "'spec':{'group':'%s','scope':'%s','names':{'plural':'%s','kind':'%s'},'versions':[{'name':'v1',"
        "'served':true,'storage':true,'schema':{'openAPIV3Schema':{'type':'object',"
        "'x-kubernetes-preserve-unknown-fields':true}}}]}}",
        plural, snapshots.group, snapshots.group, scope, plural, kind);
    make(side, CRD_RESOURCE, "", text);
}

static void make_snapshot(struct api_fixture *side)
{
    make_users(side);
    define_snapshot_kind(side, snapshots.resource, "VolumeSnapshot", "Namespaced");
    define_snapshot_kind(side, contents.resource, "VolumeSnapshotContent", "Cluster");
    json_auto_t *wish = jq("{'metadata':{'name':'s'}}"), *snapshot = NULL;
    assert_int_equal(
        ask(side,
            (struct client_request){
                .verb = CLIENT_CREATE, .resource = snapshots, .namespace = "default", .body = wish},
            &snapshot),
        0);
    snprintf(content_name, sizeof(content_name), "snapcontent-%s", kube_uid(snapshot));
    snprintf(data_name, sizeof(data_name), "snapshot-%s", kube_uid(snapshot));
    json_auto_t *content = jq("{'metadata':{'name':'%s'},'spec':{'volumeSnapshotRef':{'namespace':'default',"
                              "'name':'s','uid':'%s'}}}",
                              content_name, kube_uid(snapshot));
    assert_int_equal(
        ask(side, (struct client_request){.verb = CLIENT_CREATE, .resource = contents, .body = content},
            NULL),
        0);
    mem_auto char *data = mem_printf("{'metadata':{'name':'%s'},'spec':{'claim':'data'}}", data_name);
    create(side, "claimsnapshots", data);
}

static void test_the_content_of_a_volume_snapshot(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        struct client_request snapshot = {
            .verb = CLIENT_DELETE, .resource = snapshots, .namespace = "default", .name = "s"};
        struct client_request content = {.verb = CLIENT_DELETE, .resource = contents, .name = content_name};
        cut(make_snapshot);
        act_as("bob");
        assert_int_equal(ask(&s.loser, snapshot, NULL), 0);
        act_as(ACCOUNT "volume-snapshot-controller");
        assert_int_equal(ask(&s.loser, content, NULL), 0);
        api_do(&s.loser, 200, API_DELETE, "claimsnapshots", "default", data_name, NULL);
        heal_with_bob(revoked);
        content.verb = CLIENT_GET;
        assert_int_equal(ask(&s.winner, content, NULL), revoked ? 0 : ERR_NOT_FOUND);
        assert_int_equal(count(&s.winner, "claimsnapshots", "default"), revoked);
        end();
    }
}

/* ---- workloads ---- */

#define SELECTOR "'selector':{'matchLabels':{'a':'b'}}"
#define NO_REPLICAS "{'spec':{'replicas':0}}"

/* Each has two pods. */
static const struct workload {
    const char *resource, *spec, *restart, *stop;
} workloads[] = {
    {"deployments", "'replicas':2," SELECTOR, "Always", NO_REPLICAS},
    {"statefulsets",
     "'replicas':2,'podManagementPolicy':'Parallel'," SELECTOR
     ",'persistentVolumeClaimRetentionPolicy':{'whenScaled':'Delete'},'volumeClaimTemplates':[{'metadata':"
     "{'name':'data'},'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}]",
     "Always", NO_REPLICAS},
    {"replicasets", "'replicas':2," SELECTOR, "Always", NO_REPLICAS},
    {"replicationcontrollers", "'replicas':2", "Always", NO_REPLICAS},
    {"jobs", "'parallelism':2", "Never", "{'spec':{'suspend':true}}"},
};
static const struct workload *workload;

static void create_workload(struct api_fixture *side)
{
    mem_auto char *text =
        mem_printf("{'metadata':{'name':'w'},'spec':{%s,'template':{'metadata':{'labels':{'a':'b'}},'spec':{"
                   "'nodeName':'a','restartPolicy':'%s','containers':[{'name':'c','image':'i'}]}}}}",
                   workload->spec, workload->restart);
    create(side, workload->resource, text);
    reconcile(side, "pods", 2);
}

static void make_workload(struct api_fixture *side)
{
    make_users(side);
    create_workload(side);
}

/* As their kubelet. */
static void confirm_deletions(void)
{
    act_as("system:node:a");
    json_auto_t *list = api_ok(&s.loser, 200, API_LIST, "pods", "default", "", NULL);
    for (size_t i = 0; i < json_array_size(json_at(list, "items")); i++) {
        const json_t *pod = json_array_get(json_at(list, "items"), i);
        if (kube_deleting(pod))
            api_do(&s.loser, 200, API_DELETE, "pods", "default", kube_name(pod),
                   "{\"gracePeriodSeconds\":0}");
    }
}

/* The controllers delete all pods, and their kubelet confirms that. */
static void end_pods(void)
{
    reconcile(&s.loser, "pods", 0);
    confirm_deletions();
}

/* The merged state has the pods of one side. */
static void heal_to_one_side(bool revoked)
{
    json_auto_t *expected = living(revoked ? &s.winner : &s.loser, "pods", "default");
    heal_with_bob(revoked);
    json_auto_t *pods = living(&s.winner, "pods", "default");
    if (!json_equal(pods, expected))
        fail_msg("%s: %zu pods, not %zu", workload->resource, json_array_size(pods),
                 json_array_size(expected));
}

static void test_a_scale_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * sizeof(workloads) / sizeof(*workloads); i++) {
        workload = &workloads[i / 2];
        cut(make_workload);
        act_as("bob");
        patch(&s.loser, workload->resource, "w", workload->stop);
        end_pods();
        heal_to_one_side(i % 2);
        end();
    }
}

static void test_a_scale_down_that_loses_to_a_scale_up(void **state)
{
    (void)state;
    workload = &workloads[1];
    cut(make_workload);
    patch(&s.loser, "statefulsets", "w", NO_REPLICAS);
    end_pods();
    reconcile(&s.loser, "persistentvolumeclaims", 0);
    patch(&s.winner, "statefulsets", "w", "{'spec':{'replicas':3}}");
    heal();
    assert_int_equal(count(&s.winner, "pods", "default"), 2);
    json_auto_t *claim = get("persistentvolumeclaims", "data-w-1");
    assert_false(kube_deleting(claim));
    assert_null(kube_controller(claim));
    end();
}

/* The winner has written the ReplicaSet, so the controllers' steps for it are no longer valid. */
static void test_a_cause_counts_without_the_steps_in_between(void **state)
{
    (void)state;
    workload = workloads;
    for (int i = 0; i < 4; i++) {
        cut(make_workload);
        json_auto_t *sets = api_ok(&s.winner, 200, API_LIST, "replicasets", "default", "", NULL);
        patch(&s.winner, "replicasets", kube_name(json_array_get(json_at(sets, "items"), 0)),
              "{'metadata':{'labels':{'c':'d'}}}");
        act_as("bob");
        if (i < 2)
            patch(&s.loser, "deployments", "w", NO_REPLICAS);
        else
            api_do(&s.loser, 200, API_DELETE, "deployments", "default", "w", BACKGROUND);
        end_pods();
        heal_to_one_side(i % 2);
        end();
    }
}

static void test_a_rollout(void **state)
{
    (void)state;
    workload = workloads;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        act_as("bob");
        patch(&s.loser, "deployments", "w", "{'spec':{'template':{'metadata':{'labels':{'v':'2'}}}}}");
        reconcile(&s.loser, "pods", 3);
        heal_to_one_side(revoked);
        assert_int_equal(count(&s.winner, "replicasets", "default"), revoked ? 1 : 2);
        end();
    }
}

static void test_a_new_workload(void **state)
{
    (void)state;
    workload = workloads;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_users);
        act_as("bob");
        create_workload(&s.loser);
        heal_to_one_side(revoked);
        end();
    }
}

static void test_the_end_of_a_pod_that_a_user_deleted(void **state)
{
    (void)state;
    workload = &workloads[1];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        act_as("bob");
        api_do(&s.loser, 200, API_DELETE, "pods", "default", "w-0", NULL);
        act_as("system:node:a");
        api_do(&s.loser, 200, API_DELETE, "pods", "default", "w-0", "{\"gracePeriodSeconds\":0}");
        reconcile(&s.loser, "pods", 2);
        heal_to_one_side(revoked);
        end();
    }
}

static void test_a_deadline_of_a_job(void **state)
{
    (void)state;
    workload = &workloads[4];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        act_as("bob");
        patch(&s.loser, "jobs", "w", "{'spec':{'activeDeadlineSeconds':1}}");
        end_pods();
        heal_to_one_side(revoked);
        json_auto_t *job = get("jobs", "w");
        assert_int_equal(kube_condition(job, "FailureTarget") != NULL, !revoked);
        end();
    }
}

static void make_job_with_deadline(struct api_fixture *side)
{
    make_workload(side);
    patch(side, "jobs", "w", "{'spec':{'activeDeadlineSeconds':1}}");
}

static bool is_failing(struct api_fixture *side)
{
    json_auto_t *job = api_ok(side, 200, API_GET, "jobs", "default", "w", NULL);
    return kube_condition(job, "FailureTarget") != NULL;
}

static void test_a_deadline_that_the_other_side_has_lifted(void **state)
{
    (void)state;
    static const char *const changes[] = {"{'spec':{'activeDeadlineSeconds':3600}}",
                                          "{'spec':{'suspend':true}}", NULL};
    workload = &workloads[4];
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
        cut(make_job_with_deadline);
        if (changes[i])
            patch(&s.winner, "jobs", "w", changes[i]);
        size_t pods = count(&s.winner, "pods", "default");
        RECONCILE_UNTIL(&s.loser, is_failing(&s.loser))
        end_pods();
        heal();
        assert_int_equal(is_failing(&s.winner), !changes[i]);
        if (changes[i])
            assert_int_equal(count(&s.winner, "pods", "default"), pods);
        end();
    }
}

static void make_autoscaler(struct api_fixture *side)
{
    make_workload(side);
    create(side, "horizontalpodautoscalers",
           "{'metadata':{'name':'h'},'spec':{'maxReplicas':2,'scaleTargetRef':{'apiVersion':'apps/v1',"
           "'kind':'Deployment','name':'w'}}}");
}

static void test_the_limit_of_an_autoscaler(void **state)
{
    (void)state;
    workload = workloads;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_autoscaler);
        act_as("bob");
        patch(&s.loser, "horizontalpodautoscalers", "h", "{'spec':{'maxReplicas':1}}");
        reconcile(&s.loser, "pods", 1);
        confirm_deletions();
        heal_to_one_side(revoked);
        json_auto_t *deployment = get("deployments", "w");
        assert_int_equal(json_int_or(0, deployment, "spec", "replicas"), revoked ? 2 : 1);
        end();
    }
}

static void make_finished_job(struct api_fixture *side)
{
    make_users(side);
    create(
        side, "jobs",
        "{'metadata':{'name':'w','finalizers':['example.com/f']},'spec':{'completions':0,'template':{'spec':{"
        "'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}}");
}

static void test_the_time_to_live_of_a_job(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_finished_job);
        act_as("bob");
        patch(&s.loser, "jobs", "w", "{'spec':{'ttlSecondsAfterFinished':0}}");
        reconcile(&s.loser, "jobs", 0);
        act_as("operator");
        patch(&s.loser, "jobs", "w", "{'metadata':{'finalizers':null}}");
        heal_with_bob(revoked);
        assert_int_equal(exists(&s.winner, "jobs", "default", "w"), revoked);
        json_auto_t *job = revoked ? get("jobs", "w") : NULL;
        assert_int_equal(kube_has_finalizer(job, "example.com/f"), revoked);
        end();
    }
}

static void make_job_for_two_hours(struct api_fixture *side)
{
    make_finished_job(side);
    patch(side, "jobs", "w", "{'spec':{'ttlSecondsAfterFinished':7200}}");
}

static bool is_complete(struct api_fixture *side)
{
    json_auto_t *job = api_ok(side, 200, API_GET, "jobs", "default", "w", NULL);
    return kube_condition(job, "Complete") != NULL;
}

static void test_a_clock_that_was_ahead(void **state)
{
    (void)state;
    const int64_t host_us = clock_host_us() - clock_uptime_us(), day_us = 86400 * INT64_C(1000000);
    cut(make_job_for_two_hours);
    RECONCILE_UNTIL(&s.loser, is_complete(&s.loser))
    clock_agree(&(struct clock_setting){.lead_us = host_us + day_us, .host_lead_us = host_us});
    reconcile(&s.loser, "jobs", 0);
    clock_agree(&(struct clock_setting){0});
    heal();
    assert_int_equal(count(&s.winner, "jobs", "default"), 1);
    end();
}

static void test_scale_to_zero(void **state)
{
    (void)state;
    workload = workloads;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        json_auto_t *sets = api_ok(&s.loser, 200, API_LIST, "replicasets", "default", "", NULL);
        act_as("bob");
        patch(&s.loser, "deployments", "w", "{'metadata':{'annotations':{'katena.io/idle-after':'1s'}}}");
        act_as(ACCOUNT "deployment-controller");
        patch(&s.loser, "replicasets", kube_name(json_array_get(json_at(sets, "items"), 0)),
              "{'metadata':{'annotations':{'katena.io/asleep':'Restart'}}}");
        act_as(ACCOUNT "replicaset-controller");
        api_do(&s.loser, 200, API_DELETE_COLLECTION, "pods", "default", "", NULL);
        confirm_deletions();
        heal_to_one_side(revoked);
        end();
    }
}

/* ---- the pods of a workload ---- */

/* The caller's. */
static char *first_pod(void)
{
    json_auto_t *list = api_ok(&s.loser, 200, API_LIST, "pods", "default", "", NULL);
    return mem_strdup(kube_name(json_array_get(json_at(list, "items"), 0)));
}

static void test_the_replacement_of_a_pod(void **state)
{
    (void)state;
    workload = workloads;
    for (int i = 0; i < 4; i++) {
        cut(make_workload);
        mem_auto char *name = first_pod();
        act_as("bob");
        if (i < 2)
            patch(&s.loser, "pods", name, "{'metadata':{'labels':{'a':'debug'}}}");
        else
            api_do(&s.loser, 200, API_DELETE, "pods", "default", name, NULL);
        reconcile(&s.loser, "pods", i < 2 ? 3 : 2);
        heal_to_one_side(i % 2);
        end();
    }
}

static void make_workload_and_stray(struct api_fixture *side)
{
    make_workload(side);
    create(side, "pods",
           "{'metadata':{'name':'stray','annotations':{'controller.kubernetes.io/pod-deletion-cost':'9'}},"
           "'spec':{'nodeName':'a','containers':[{'name':'c','image':'i'}]}}");
}

static void test_the_surplus_after_an_adoption(void **state)
{
    (void)state;
    workload = &workloads[2];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload_and_stray);
        act_as("bob");
        patch(&s.loser, "pods", "stray", "{'metadata':{'labels':{'a':'b'}}}");
        reconcile(&s.loser, "pods", 2);
        confirm_deletions();
        heal_to_one_side(revoked);
        end();
    }
}

static void test_a_preemption(void **state)
{
    (void)state;
    workload = &workloads[2];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        mem_auto char *victim = first_pod();
        act_as("bob");
        create(&s.loser, "pods",
               "{'metadata':{'name':'urgent'},'spec':{'containers':[{'name':'c','image':'i'}]}}");
        act_as("system:kube-scheduler");
        patch(&s.loser, "pods/status", "urgent", "{'status':{'nominatedNodeName':'a'}}");
        patch(&s.loser, "pods/status", victim,
              "{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':'"
              "PreemptionByScheduler'}]}}");
        api_do(&s.loser, 200, API_DELETE, "pods", "default", victim, NULL);
        confirm_deletions();
        reconcile(&s.loser, "pods", 3);
        heal_to_one_side(revoked);
        end();
    }
}

static void test_a_device_taint(void **state)
{
    (void)state;
    workload = &workloads[2];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_workload);
        mem_auto char *victim = first_pod();
        act_as("bob");
        make(&s.loser, "devicetaintrules", "",
             "{'metadata':{'name':'r'},'spec':{'taint':{'key':'k','effect':'NoExecute'}}}");
        act_as(ACCOUNT "device-taint-eviction-controller");
        patch(&s.loser, "pods/status", victim,
              "{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':'"
              "DeletionByDeviceTaintManager'}]}}");
        api_do(&s.loser, 200, API_DELETE, "pods", "default", victim, NULL);
        confirm_deletions();
        heal_to_one_side(revoked);
        end();
    }
}

/* ---- nodes ---- */

#define TAINT "{'spec':{'taints':[{'key':'k','effect':'NoExecute'}]}}"

static void make_node(struct api_fixture *side, const char *name, const char *role)
{
    mem_auto char *text = mem_printf("{'metadata':{'name':'%s','labels':{'role':'%s'}}}", name, role);
    make(side, "nodes", "", text);
    side->extra.content_type = "application/merge-patch+json";
    api_do(side, 200, API_PATCH, "nodes", "", name, "{\"spec\":{\"taints\":null}}");
}

static void make_daemons(struct api_fixture *side)
{
    static const struct workload daemons = {.resource = "daemonsets"};
    workload = &daemons;
    make_users(side);
    make_node(side, "a", "camera");
    make_node(side, "b", "spare");
    create(side, "daemonsets",
           "{'metadata':{'name':'w'},'spec':{" SELECTOR
           ",'template':{'metadata':{'labels':{'a':'b'}},'spec':{"
           "'nodeSelector':{'role':'camera'},'tolerations':[{'key':'node.kubernetes.io/"
           "not-ready','operator':'Exists'}],"
           "'containers':[{'name':'c','image':'i'}]}}}}");
    reconcile(side, "pods", 1);
}

static void test_the_nodes_of_a_daemon_set(void **state)
{
    (void)state;
    static const struct {
        const char *node, *patch;
        size_t pods;
    } cases[] = {{"a", "{'metadata':{'labels':{'role':'spare'}}}", 0},
                 {"a", TAINT, 0},
                 {"a", NULL, 0},
                 {"b", "{'metadata':{'labels':{'role':'camera'}}}", 2}};
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(*cases); i++) {
        cut(make_daemons);
        act_as("bob");
        if (cases[i / 2].patch)
            change("nodes", "", cases[i / 2].node, cases[i / 2].patch);
        else
            api_do(&s.loser, 200, API_DELETE, "nodes", "", cases[i / 2].node, NULL);
        reconcile(&s.loser, "pods", cases[i / 2].pods);
        heal_to_one_side(i % 2);
        end();
    }
}

static void test_a_lost_label_that_is_no_cause(void **state)
{
    (void)state;
    cut(make_daemons);
    act_as("bob");
    change("nodes", "", "a", "{'metadata':{'labels':{'rack':'2'}}}");
    act_as("admin");
    patch(&s.loser, "daemonsets", "w", "{'spec':{'template':{'spec':{'nodeSelector':{'role':'other'}}}}}");
    reconcile(&s.loser, "pods", 0);
    heal_with_bob(true);
    assert_int_equal(count(&s.winner, "pods", "default"), 0);
    end();
}

static void make_node_and_workload(struct api_fixture *side)
{
    make_node(side, "a", "any");
    make_workload(side);
}

static void test_an_eviction_for_a_taint(void **state)
{
    (void)state;
    workload = &workloads[2];
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_node_and_workload);
        mem_auto char *victim = first_pod();
        act_as("bob");
        change("nodes", "", "a", TAINT);
        act_as(ACCOUNT "node-controller");
        patch(&s.loser, "pods/status", victim,
              "{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':'"
              "DeletionByTaintManager'}]}}");
        api_do(&s.loser, 200, API_DELETE, "pods", "default", victim, NULL);
        confirm_deletions();
        heal_to_one_side(revoked);
        end();
    }
}

#define OUT_OF_SERVICE \
    "{'spec':{'taints':[{'key':'node.kubernetes.io/out-of-service','effect':'NoExecute'}]}}"

static char attachment[80];

static void make_attachment(struct api_fixture *side)
{
    json_auto_t *volume = jq("{'spec':{'csi':{'driver':'disks','volumeHandle':'one'}}}");
    mem_auto char *name = csi_attachment_name(volume, "a");
    mem_auto char *text = mem_printf("{'metadata':{'name':'%s'},'spec':{'attacher':'disks','nodeName':'a',"
                                     "'source':{'persistentVolumeName':'disk'}}}",
                                     name);
    snprintf(attachment, sizeof(attachment), "%s", name);
    make_users(side);
    make_node(side, "a", "any");
    make(side, "volumeattachments", "", text);
    side->extra.content_type = "application/merge-patch+json";
    api_do(side, 200, API_PATCH, "nodes/status", "", "a",
           "{\"status\":{\"volumesInUse\":[\"kubernetes.io/csi/disks^one\"]}}");
}

static void test_the_detachment_of_a_volume(void **state)
{
    (void)state;
    static const struct {
        const char *user, *resource, *patch;
        bool revoked;
    } cases[] = {
        {"bob", "nodes", OUT_OF_SERVICE, true},
        {"bob", "nodes", OUT_OF_SERVICE, false},
        {"system:node:a", "nodes/status", "{'status':{'volumesInUse':null}}", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        cut(make_attachment);
        act_as(cases[i].user);
        change(cases[i].resource, "", "a", cases[i].patch);
        act_as(ACCOUNT "attachdetach-controller");
        api_do(&s.loser, 200, API_DELETE, "volumeattachments", "", attachment, NULL);
        heal_with_bob(cases[i].revoked);
        assert_int_equal(count(&s.winner, "volumeattachments", ""), cases[i].revoked);
        end();
    }
}

/* ---- Services ---- */

static void make_service(struct api_fixture *side)
{
    make_users(side);
    create(side, "services",
           "{'metadata':{'name':'web'},'spec':{'selector':{'a':'b'},'ports':[{'port':80}]}}");
    RECONCILE_UNTIL(side, exists(side, "endpoints", "default", "web"))
}

static void test_the_endpoints_of_a_service(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        cut(make_service);
        act_as("bob");
        api_do(&s.loser, 200, API_DELETE, "services", "default", "web", NULL);
        RECONCILE_UNTIL(&s.loser, !exists(&s.loser, "endpoints", "default", "web"))
        heal_with_bob(revoked);
        assert_int_equal(exists(&s.winner, "endpoints", "default", "web"), revoked);
        end();
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_contents_of_a_namespace),
    cmocka_unit_test(test_contents_that_exceed_a_block),
    cmocka_unit_test(test_the_reclaim_policy_of_a_volume),
    cmocka_unit_test(test_the_conflict_names_other_programs),
    cmocka_unit_test(test_the_objects_of_a_definition),
    cmocka_unit_test(test_the_token_of_an_account),
    cmocka_unit_test(test_the_content_of_a_volume_snapshot),
    cmocka_unit_test(test_a_scale_down),
    cmocka_unit_test(test_a_scale_down_that_loses_to_a_scale_up),
    cmocka_unit_test(test_a_cause_counts_without_the_steps_in_between),
    cmocka_unit_test(test_a_rollout),
    cmocka_unit_test(test_a_new_workload),
    cmocka_unit_test(test_the_end_of_a_pod_that_a_user_deleted),
    cmocka_unit_test(test_a_deadline_of_a_job),
    cmocka_unit_test(test_a_deadline_that_the_other_side_has_lifted),
    cmocka_unit_test(test_the_limit_of_an_autoscaler),
    cmocka_unit_test(test_the_time_to_live_of_a_job),
    cmocka_unit_test(test_a_clock_that_was_ahead),
    cmocka_unit_test(test_scale_to_zero),
    cmocka_unit_test(test_the_replacement_of_a_pod),
    cmocka_unit_test(test_the_surplus_after_an_adoption),
    cmocka_unit_test(test_a_preemption),
    cmocka_unit_test(test_a_device_taint),
    cmocka_unit_test(test_the_nodes_of_a_daemon_set),
    cmocka_unit_test(test_a_lost_label_that_is_no_cause),
    cmocka_unit_test(test_an_eviction_for_a_taint),
    cmocka_unit_test(test_the_detachment_of_a_volume),
    cmocka_unit_test(test_the_endpoints_of_a_service),
};

UNIT_MAIN(tests)
