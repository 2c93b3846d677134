/* StatefulSets, from the API to pods that the scheduler binds. */
#include "controllers_fixture.h"
#include "controller/apps/statefulset_storage.h"

static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};
static const struct client_resource revisions = {"apps", "v1", "controllerrevisions"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

/* Its pods leave a lost node at once. */
static void create_set(int replicas)
{
    create(&statefulsets, "default",
           jq("{'apiVersion':'apps/v1','kind':'StatefulSet','metadata':{'name':'web'},'spec':{'replicas':%d,"
              "'selector':{'matchLabels':{'app':'web'}},'template':{'metadata':{'labels':{'app':'web'}},"
              "'spec':{'tolerations':[{'operator':'Exists','effect':'NoExecute','tolerationSeconds':0}],"
              "'containers':[{'name':'c','image':'v1'}]}}}}",
              replicas));
}

static void set_image(const char *image)
{
    patch(&statefulsets, NULL, "default", "web",
          jq("{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'%s'}]}}}}", image));
}

/* The images of the pods by name: "v1 v2". */
static bool images_are(const char *expected)
{
    struct buf text buf_auto = BUF_INIT;
    for (int i = 0; i < 10; i++) {
        char name[16];
        snprintf(name, sizeof(name), "web-%d", i);
        json_auto_t *pod = get(&kube_pods, "default", name);
        if (pod)
            buf_printf(&text, "%s%s", text.len ? " " : "",
                       json_str(json_array_get(json_at(pod, "spec", "containers"), 0), "image"));
    }
    return !strcmp(buf_str(&text), expected);
}

static bool rolled_out(int64_t replicas)
{
    json_auto_t *set = get(&statefulsets, "default", "web");
    const json_t *status = json_object_get(set, "status");
    return json_int_or(0, status, "observedGeneration") == json_int_or(-1, set, "metadata", "generation") &&
           json_int_or(0, status, "replicas") == replicas &&
           json_int_or(0, status, "availableReplicas") == replicas &&
           json_int_or(0, status, "updatedReplicas") == replicas &&
           !strcmp(json_str_or_empty(status, "currentRevision"), json_str(status, "updateRevision"));
}

/* Whether another pod has taken the place of the one that there was. */
static bool is_replaced(const json_t *before)
{
    json_auto_t *now = get(&kube_pods, "default", kube_name(before));
    return now && strcmp(kube_uid(now), kube_uid(before)) != 0;
}

static void test_each_pod_has_a_name(void **state)
{
    (void)state;
    create_set(3);
    eventually(rolled_out(3));
    assert_true(images_are("v1 v1 v1"));
    eventually(has_event("SuccessfulCreate", "Create Pod web-2 in StatefulSet web successful"));

    json_auto_t *before = get(&kube_pods, "default", "web-1");
    patch(&kube_pods, "status", "default", "web-1", jq("{'status':{'phase':'Failed','reason':'Evicted'}}"));
    eventually(is_replaced(before) && rolled_out(3));
    patch(&statefulsets, NULL, "default", "web", jq("{'spec':{'replicas':1,'ordinals':{'start':2}}}"));
    eventually(rolled_out(1) && exists(&kube_pods, "default", "web-2"));
}

static void test_updates_and_their_history(void **state)
{
    (void)state;
    create_set(2);
    eventually(rolled_out(2));
    json_auto_t *first = list(&revisions, "default", NULL);
    patch(&statefulsets, NULL, "default", "web",
          jq("{'spec':{'updateStrategy':{'rollingUpdate':{'partition':1}}}}"));
    set_image("v2");
    eventually(images_are("v1 v2"));
    json_auto_t *kept = get(&kube_pods, "default", "web-0");
    delete (&kube_pods, "default", "web-0", NULL);
    eventually(is_replaced(kept));
    assert_true(images_are("v1 v2")); /* below the partition it comes back as it was */
    patch(&statefulsets, NULL, "default", "web",
          jq("{'spec':{'updateStrategy':{'rollingUpdate':{'partition':0}}}}"));
    eventually(rolled_out(2) && images_are("v2 v2"));

    /* What `kubectl rollout undo` does. */
    const json_t *data = json_object_get(json_array_get(first, 0), "data");
    assert_int_equal(client_patch(c.client, &statefulsets, NULL, "default", "web", CLIENT_PATCH_STRATEGIC,
                                  data, NULL, NULL),
                     0);
    eventually(rolled_out(2) && images_are("v1 v1") && count(&revisions, "default") == 2);
    patch(&statefulsets, NULL, "default", "web", jq("{'spec':{'revisionHistoryLimit':0}}"));
    eventually(count(&revisions, "default") == 1);
}

static bool is_adopted(const struct client_resource *resource, const char *name)
{
    json_auto_t *object = get(resource, "default", name), *set = get(&statefulsets, "default", "web");
    return set && kube_controlled_by(object, kube_uid(set));
}

static void test_pods_and_history_are_adopted(void **state)
{
    (void)state;
    create_set(1);
    eventually(rolled_out(1));
    json_auto_t *history = list(&revisions, "default", NULL), *pod = get(&kube_pods, "default", "web-0");
    delete (&statefulsets, "default", "web", "Orphan");
    eventually(count(&statefulsets, "default") == 0);
    create(&kube_pods, "default",
           jq("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'web-x','labels':{'app':'web'}},'spec':{"
              "'containers':[{'name':'c','image':'i'}]}}"));
    create_set(1);
    eventually(is_adopted(&kube_pods, "web-0") &&
               is_adopted(&revisions, kube_name(json_array_get(history, 0))));
    eventually(rolled_out(1));
    json_auto_t *after = get(&kube_pods, "default", "web-0");
    assert_string_equal(kube_uid(after), kube_uid(pod));
    assert_false(is_adopted(&kube_pods, "web-x"));
}

/* Its pods have a node from the start, since nobody makes volumes here. */
static void store_data(const char *deleted, const char *scaled)
{
    create(
        &statefulsets, "default",
        jq("{'apiVersion':'apps/v1','kind':'StatefulSet','metadata':{'name':'web'},'spec':{'replicas':2,"
           "'persistentVolumeClaimRetentionPolicy':{'whenDeleted':'%s','whenScaled':'%s'},"
           "'selector':{'matchLabels':{'app':'web'}},'template':{'metadata':{'labels':{'app':'web'}},"
           "'spec':{'nodeName':'node','containers':[{'name':'c','image':'v1','volumeMounts':[{'name':'data',"
           "'mountPath':'/data'}]}]}},'volumeClaimTemplates':[{'metadata':{'name':'data'},'spec':{"
           "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}]}}",
           deleted, scaled));
}

static void scale(int replicas)
{
    patch(&statefulsets, NULL, "default", "web", jq("{'spec':{'replicas':%d}}", replicas));
    eventually(rolled_out(replicas));
}

static void test_data_outlives_pods(void **state)
{
    (void)state;
    store_data("Retain", "Retain");
    eventually(rolled_out(2));
    json_auto_t *claim = get(&claims, "default", "data-web-1"), *pod = get(&kube_pods, "default", "web-1");
    eventually(has_event("SuccessfulCreate", "Create Claim data-web-1 Pod web-1 in StatefulSet web success"));
    assert_null(json_at(claim, "metadata", "ownerReferences"));
    delete (&kube_pods, "default", "web-1", NULL);
    eventually(is_replaced(pod) && rolled_out(2));
    scale(1);
    delete (&statefulsets, "default", "web", "Background");
    eventually(count(&kube_pods, "default") == 0);
    store_data("Retain", "Retain");
    eventually(rolled_out(2));
    json_auto_t *kept = get(&claims, "default", "data-web-1");
    assert_string_equal(kube_uid(kept), kube_uid(claim));
}

static void test_data_goes_with_pods(void **state)
{
    (void)state;
    store_data("Delete", "Delete");
    eventually(rolled_out(2));
    json_auto_t *claim = get(&claims, "default", "data-web-1");
    scale(1);
    eventually(!exists(&claims, "default", "data-web-1"));
    assert_true(exists(&claims, "default", "data-web-0"));
    scale(2);
    json_auto_t *other = get(&claims, "default", "data-web-1");
    assert_string_not_equal(kube_uid(other), kube_uid(claim));
    delete (&statefulsets, "default", "web", "Background");
    eventually(count(&claims, "default") == 0);
}

/* Waits without a kubelet that could say that a pod has ended. */
#define unattended(condition)                                                           \
    do {                                                                                \
        for (int64_t until_ = clock_mono_us() + TIMEOUT_US; !(condition); usleep(5000)) \
            if (clock_mono_us() > until_)                                               \
                fail_msg("never: %s", #condition);                                      \
    } while (0)

/* The test plays a sync that has read the set and its pods just before the deletion. */
static void test_claims_stay_released_after_an_orphaning_deletion(void **state)
{
    (void)state;
    store_data("Delete", "Retain");
    eventually(rolled_out(2));
    assert_true(manager_settle(c.manager, 20000));
    json_auto_t *set = get(&statefulsets, "default", "web"), *pods = list(&kube_pods, "default", NULL);
    json_auto_t *owned = get(&claims, "default", "data-web-0");
    assert_true(kube_controlled_by(owned, kube_uid(set)));
    delete (&statefulsets, "default", "web", "Orphan");
    eventually(!exists(&statefulsets, "default", "web"));

    kind_set_auto const struct kind_set *kinds = client_kinds(c.client);
    struct watched own = {.kind = kind_set_by_api_version(kinds, "apps/v1", "StatefulSet"),
                          .resource = statefulsets,
                          .api_version = "apps/v1"};
    struct controller controller = {.client = c.client, .own = &own};
    struct statefulset_view view = {.set = set, .pods = pods};
    struct err err = {0};
    int rc = statefulset_store(&controller, &view, &(struct statefulset_plan){0}, &err);
    assert_true(manager_settle(c.manager, 20000));
    json_auto_t *claim = get(&claims, "default", "data-web-0");
    assert_non_null(claim);
    assert_false(kube_deleting(claim));
    assert_null(kube_controller(claim));
    assert_int_equal(rc, ERR_CONFLICT);
}

static bool is_leaving(const char *name)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    return kube_deleting(pod);
}

static void test_the_pod_of_a_lost_node_is_not_replaced(void **state)
{
    (void)state;
    add_node("second");
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':true}}"));
    create_set(1);
    eventually(rolled_out(1));
    json_auto_t *before = get(&kube_pods, "default", "web-0");
    assert_string_equal(json_str(before, "spec", "nodeName"), "second");
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':null}}"));
    manager_stop(c.manager);
    silent_node_lives_us = 300000;
    start_manager();
    unattended(is_leaving("web-0"));
    assert_true(manager_settle(c.manager, 20000));
    json_auto_t *left = get(&kube_pods, "default", "web-0");
    assert_string_equal(kube_uid(left), kube_uid(before));

    json_auto_t *force = jq("{'gracePeriodSeconds':0}");
    assert_int_equal(client_delete(c.client, &kube_pods, "default", "web-0", force, NULL), 0);
    eventually(rolled_out(1));
    json_auto_t *after = get(&kube_pods, "default", "web-0");
    assert_string_equal(json_str(after, "spec", "nodeName"), "node");
}

static enum client_liveness second_is_down(struct client *client, const char *node)
{
    (void)client;
    return strcmp(node, "second") == 0 ? CLIENT_DOWN : CLIENT_LIVE;
}

static void pause_cluster(void)
{
    manager_stop(c.manager);
    scheduler_stop(c.scheduler);
}

/* From now on the second node cannot be reached. */
static void resume_without_second(void)
{
    static struct client_ops ops; /* the client has it until its end */
    struct err err = {0};
    ops = *c.client->ops;
    ops.as = NULL; /* all controllers get these */
    ops.liveness = second_is_down;
    c.client->ops = &ops;
    start_manager();
    assert_int_equal(scheduler_start(&c.scheduler, c.client, &err), 0);
}

static void find_second_lost(void)
{
    patch(&kube_nodes, "status", NULL, "second",
          jq("{'status':{'conditions':[{'type':'Ready','status':'Unknown'}]}}"));
}

static bool is_observed(void)
{
    json_auto_t *set = get(&statefulsets, "default", "web");
    return json_int_or(0, set, "status", "observedGeneration") == 1;
}

static void test_no_pod_is_made_while_a_node_may_be_back(void **state)
{
    (void)state;
    add_node("second");
    pause_cluster();
    resume_without_second();
    create_set(1);
    eventually(is_observed());
    assert_false(exists(&kube_pods, "default", "web-0"));
    find_second_lost();
    eventually(rolled_out(1));
}

static bool has_node(const char *name)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    return *json_str_or_empty(pod, "spec", "nodeName");
}

/* The other side may have given it one. */
static void test_no_pod_gets_a_node_while_another_may_be_back(void **state)
{
    (void)state;
    add_node("second");
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':true}}"));
    patch(&kube_nodes, NULL, NULL, "second", jq("{'spec':{'unschedulable':true}}"));
    create_set(1);
    eventually(exists(&kube_pods, "default", "web-0"));
    pause_cluster();
    assert_false(has_node("web-0"));
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':null}}"));
    create(
        &kube_pods, "default",
        jq("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'younger'},'spec':{'containers':[{'name':'c',"
           "'image':'i'}]}}"));
    resume_without_second();
    eventually(has_node("younger"));
    assert_false(has_node("web-0"));
    find_second_lost();
    eventually(rolled_out(1));
}

/* Nobody speaks for the second node. */
static int set_open(void **state)
{
    silent_node_lives_us = 600000000;
    return cluster_open(state);
}

#define SET_TEST(name) cmocka_unit_test_setup_teardown(name, set_open, cluster_close)
static const struct CMUnitTest tests[] = {
    SET_TEST(test_each_pod_has_a_name),
    SET_TEST(test_updates_and_their_history),
    SET_TEST(test_pods_and_history_are_adopted),
    SET_TEST(test_data_outlives_pods),
    SET_TEST(test_data_goes_with_pods),
    SET_TEST(test_claims_stay_released_after_an_orphaning_deletion),
    SET_TEST(test_the_pod_of_a_lost_node_is_not_replaced),
    SET_TEST(test_no_pod_is_made_while_a_node_may_be_back),
    SET_TEST(test_no_pod_gets_a_node_while_another_may_be_back),
};
UNIT_MAIN(tests)
