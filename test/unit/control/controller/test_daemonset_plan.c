/* Which nodes a DaemonSet has pods on, and how it replaces them. */
#include "json_text.h"
#include "unit.h"

#include "base/buf.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/daemonset_plan.h"
#include "helpers/placement.h"

#define NOW 1000000000000 /* 1970-01-12T13:46:40Z */
#define LONG_AGO "1970-01-12T13:00:00Z"

struct world {
    json_t *ds, *nodes, *pods;
};

static struct world w;

static int begin(void **state)
{
    (void)state;
    w = (struct world){
        jq("{'metadata':{'name':'d','namespace':'n','uid':'u1','generation':2,'annotations':"
           "{'deprecated.daemonset.template.generation':'2'}},'spec':{'updateStrategy':{'type':'"
           "RollingUpdate',"
           "'rollingUpdate':{'maxUnavailable':1,'maxSurge':0}},'template':{'metadata':{'labels':{'app':'d'}},"
           "'spec':{'containers':[{'name':'c'}]}}}}"),
        json_array(), json_array()};
    return 0;
}

static int end(void **state)
{
    (void)state;
    json_decref(w.ds);
    json_decref(w.nodes);
    json_decref(w.pods);
    return 0;
}

static void set_spec(const char *name, json_t *value)
{
    json_object_set_new(json_object_get(w.ds, "spec"), name, value);
}

static void set_rolling(const char *unavailable, const char *surge)
{
    set_spec("updateStrategy",
             jq("{'type':'RollingUpdate','rollingUpdate':{'maxUnavailable':%s,'maxSurge':%s}}", unavailable,
                surge));
}

static void add_node(const char *name, const char *spec)
{
    json_array_append_new(
        w.nodes, jq("{'metadata':{'name':'%s','labels':{'name':'%s'}},'spec':%s}", name, name, spec));
}

/* hash: "new", or that of an older template. */
static json_t *add_pod(const char *name, const char *node, const char *hash, bool ready)
{
    json_t *pod =
        jq("{'metadata':{'name':'%s','creationTimestamp':'" LONG_AGO "','labels':"
           "{'controller-revision-hash':'%s'}},'spec':{'nodeName':'%s'},'status':{'phase':'Running',"
           "'conditions':[{'type':'Ready','status':'%s','lastTransitionTime':'" LONG_AGO "'}]}}",
           name, hash, node, ready ? "True" : "False");
    json_array_append_new(w.pods, pod);
    return pod;
}

static struct daemonset_view view(void)
{
    return (struct daemonset_view){w.ds, w.nodes, w.pods, "new", NOW};
}

/* Both are names with a blank behind each. */
static void expect(const char *create, const char *remove)
{
    struct daemonset_view now = view();
    struct daemonset_plan plan;
    struct buf made buf_auto = BUF_INIT, gone buf_auto = BUF_INIT;
    size_t i;
    json_t *item;
    daemonset_plan(&plan, &now);
    json_array_foreach(plan.create, i, item) buf_printf(&made, "%s ", json_string_value(item));
    json_array_foreach(plan.remove, i, item) buf_printf(&gone, "%s ", kube_name(item));
    assert_string_equal(buf_str(&made), create);
    assert_string_equal(buf_str(&gone), remove);
    daemonset_plan_free(&plan);
}

static void test_each_node_that_is_selected_has_a_pod(void **state)
{
    (void)state;
    add_node("a", "{}");
    add_node("b", "{}");
    add_node("c", "{'taints':[{'key':'mine','effect':'NoSchedule'}]}");
    expect("a b ", "");
    add_pod("p", "a", "new", true);
    expect("b ", "");
    json_object_set_new(json_at(w.ds, "spec", "template", "spec"), "nodeSelector", jq("{'name':'b'}"));
    expect("b ", "p ");
    json_object_set_new(json_at(w.ds, "spec", "template", "spec"), "nodeSelector", jq("{'name':'c'}"));
    json_object_set_new(json_at(w.ds, "spec", "template", "spec"), "tolerations",
                        jq("[{'operator':'Exists'}]"));
    expect("c ", "p ");
}

static void test_nodes_in_trouble_have_pods(void **state)
{
    (void)state;
    add_node("cordoned", "{'unschedulable':true,'taints':[{'key':'node.kubernetes.io/unschedulable',"
                         "'effect':'NoSchedule'}]}");
    add_node("lost", "{'taints':[{'key':'node.kubernetes.io/unreachable','effect':'NoSchedule'},"
                     "{'key':'node.kubernetes.io/unreachable','effect':'NoExecute'}]}");
    add_pod("p", "lost", "new", false);
    expect("cordoned ", "");
}

static void test_taints_that_come_later(void **state)
{
    (void)state;
    add_node("a", "{'taints':[{'key':'mine','effect':'NoSchedule'}]}");
    add_node("b", "{'taints':[{'key':'mine','effect':'NoExecute'}]}");
    add_pod("stays", "a", "new", true);
    add_pod("goes", "b", "new", true);
    expect("", "goes ");
}

static void test_one_pod_a_node(void **state)
{
    (void)state;
    add_node("a", "{}");
    json_t *first = add_pod("z", "a", "new", true);
    add_pod("b", "a", "new", true);
    json_object_set_new(json_object_get(first, "metadata"), "creationTimestamp",
                        json_string("1970-01-12T12:00:00Z"));
    expect("", "b ");
    json_object_set_new(json_object_get(first, "metadata"), "deletionTimestamp", json_string(LONG_AGO));
    expect("", "");
}

static void test_pods_of_nodes_that_are_gone(void **state)
{
    (void)state;
    add_node("a", "{}");
    struct daemonset_view now = view();
    json_t *waiting = daemonset_pod(&now, "gone", json_object());
    json_set_str(json_object_get(waiting, "metadata"), "name", "waiting");
    json_array_append_new(w.pods, waiting);
    add_pod("bound", "gone", "new", true);
    add_pod("adopted", "", "new", false);
    expect("a ", "waiting ");
}

static void test_what_ended_is_told_of(void **state)
{
    (void)state;
    add_node("a", "{}");
    json_set_str(json_object_get(add_pod("p", "a", "new", false), "status"), "phase", "Failed");
    struct daemonset_view now = view();
    struct daemonset_plan plan;
    daemonset_plan(&plan, &now);
    assert_int_equal(json_array_size(plan.ended), 1);
    assert_int_equal(json_array_size(plan.create) + json_array_size(plan.remove), 0);
    daemonset_plan_free(&plan);
}

static void test_pod_of_a_node(void **state)
{
    (void)state;
    json_object_set_new(
        json_at(w.ds, "spec", "template", "spec"), "affinity",
        jq("{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':"
           "[{'matchExpressions':[{'key':'a','operator':'Exists'}]}]}},'podAffinity':{}}"));
    json_object_set_new(json_at(w.ds, "spec", "template", "spec"), "hostNetwork", json_true());
    struct daemonset_view now = view();
    json_auto_t *pod = daemonset_pod(&now, "a", json_object());
    json_auto_t *affinity =
        jq("{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':"
           "[{'matchFields':[{'key':'metadata.name','operator':'In','values':['a']}]}]}},"
           "'podAffinity':{}}");
    json_auto_t *labels = jq("{'app':'d','controller-revision-hash':'new','pod-template-generation':'2'}");
    assert_true(json_equal(json_at(pod, "spec", "affinity"), affinity));
    assert_true(json_equal(json_at(pod, "metadata", "labels"), labels));
    assert_int_equal(json_array_size(json_at(pod, "spec", "tolerations")), 7);
    assert_string_equal(placement_node_of(pod), "a");
}

static void test_rolling_in_place(void **state)
{
    (void)state;
    static const char *const nodes[] = {"a", "b", "c", "d"};
    for (size_t i = 0; i < 4; i++) {
        add_node(nodes[i], "{}");
        add_pod(nodes[i], nodes[i], "old", true);
    }
    expect("", "a ");
    set_rolling("'30%'", "0"); /* rounded up */
    expect("", "a b ");
    /* Who is not available costs nothing, but counts. */
    json_set_str(json_array_get(json_at(json_array_get(w.pods, 2), "status", "conditions"), 0), "status",
                 "False");
    expect("", "c a ");
    set_spec("updateStrategy", jq("{'type':'OnDelete'}"));
    expect("", "");
}

static void test_a_new_pod_has_to_be_available_first(void **state)
{
    (void)state;
    add_node("a", "{}");
    add_node("b", "{}");
    json_t *fresh = add_pod("a", "a", "new", true);
    add_pod("b", "b", "old", true);
    set_spec("minReadySeconds", json_integer(10));
    json_t *ready = json_array_get(json_at(fresh, "status", "conditions"), 0);
    json_set_str(ready, "lastTransitionTime", "1970-01-12T13:46:35Z");
    expect("", "");
    struct daemonset_view now = view();
    int64_t due_us;
    json_decref(daemonset_status(&now, &due_us));
    assert_int_equal(due_us, NOW + 5000000);
    json_set_str(ready, "lastTransitionTime", LONG_AGO);
    expect("", "b ");
}

static void test_rolling_by_surge(void **state)
{
    (void)state;
    set_rolling("0", "1");
    add_node("a", "{}");
    add_node("b", "{}");
    add_pod("a", "a", "old", true);
    add_pod("b", "b", "old", true);
    expect("a ", "");
    json_t *fresh = add_pod("a2", "a", "new", false);
    expect("", "");
    json_set_str(json_array_get(json_at(fresh, "status", "conditions"), 0), "status", "True");
    expect("", "a ");
    json_array_remove(w.pods, 0);
    expect("b ", "");
    /* An old pod that is not ready does not count, and has no right to stay beside a new one. */
    json_set_str(json_array_get(json_at(json_array_get(w.pods, 0), "status", "conditions"), 0), "status",
                 "False");
    add_pod("b2", "b", "new", false);
    expect("", "b ");
}

static void test_status(void **state)
{
    (void)state;
    add_node("a", "{}");
    add_node("b", "{}");
    add_node("c", "{}");
    add_node("d", "{'taints':[{'key':'mine','effect':'NoSchedule'}]}");
    add_pod("a", "a", "new", true);
    add_pod("b", "b", "old", false);
    add_pod("d", "d", "new", true);
    json_object_set_new(w.ds, "status", jq("{'collisionCount':1}"));
    struct daemonset_view now = view();
    int64_t due_us;
    json_auto_t *status = daemonset_status(&now, &due_us);
    json_auto_t *expected =
        jq("{'currentNumberScheduled':2,'numberMisscheduled':1,'desiredNumberScheduled':3,"
           "'numberReady':1,'observedGeneration':2,'updatedNumberScheduled':1,'numberAvailable':1,"
           "'numberUnavailable':2,'collisionCount':1}");
    if (!json_equal(status, expected))
        fail_msg("%s", json_dumps(status, 0));
    assert_int_equal(due_us, 0);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    WORLD_TEST(test_each_node_that_is_selected_has_a_pod),
    WORLD_TEST(test_nodes_in_trouble_have_pods),
    WORLD_TEST(test_taints_that_come_later),
    WORLD_TEST(test_one_pod_a_node),
    WORLD_TEST(test_pods_of_nodes_that_are_gone),
    WORLD_TEST(test_what_ended_is_told_of),
    WORLD_TEST(test_pod_of_a_node),
    WORLD_TEST(test_rolling_in_place),
    WORLD_TEST(test_a_new_pod_has_to_be_available_first),
    WORLD_TEST(test_rolling_by_surge),
    WORLD_TEST(test_status),
};
UNIT_MAIN(tests)
