/* Which pods leave a tainted node, by kind of workload, policy and side. */
#include "json_text.h"

#include "client/agent_node.h"
#include "helpers/partition/eviction.h"
#include "codec/json.h"
#include "controller/node/eviction_plan.h"

#define SECOND INT64_C(1000000)
#define TAINTED (1000 * SECOND) /* 1970-01-01T00:16:40Z */

static json_t *node_with(const char *taint)
{
    return jq("{'metadata':{},'spec':{'taints':[{'key':'%s','effect':'NoExecute','timeAdded':"
              "'1970-01-01T00:16:40Z'}]},'status':{'conditions':[{'type':'Ready','status':'Unknown'}]}}",
              taint);
}

/* It tolerates an unreachable node for 300 s. kind NULL: it has no owner. */
static json_t *pod_of(const char *kind)
{
    json_t *pod =
        jq("{'metadata':{},'spec':{'nodeName':'n','terminationGracePeriodSeconds':20,'tolerations':"
           "[{'key':'" EVICTION_UNREACHABLE_TAINT "','operator':'Exists','tolerationSeconds':300}]},"
           "'status':{'phase':'Running','startTime':'1970-01-01T00:00:01Z','conditions':[{'type':"
           "'PodScheduled','status':'True'}]}}");
    if (kind)
        json_object_set_new(json_at(pod, "metadata"), "ownerReferences",
                            jq("[{'apiVersion':'%s/v1','kind':'%s','controller':true}]",
                               strcmp(kind, "Job") != 0 ? "apps" : "batch", kind));
    return pod;
}

/* An hour after the taint. */
static struct eviction_view view_of(const json_t *node, enum partition_policy policy, bool majority)
{
    return (struct eviction_view){.node = node,
                                  .taints = json_at(node, "spec", "taints"),
                                  .liveness = CLIENT_DOWN,
                                  .partition = {.policy = policy, .majority = majority},
                                  .outvoted_since_us = TAINTED,
                                  .now_us = TAINTED + 3600 * SECOND};
}

static void test_the_table(void **state)
{
    (void)state;
    /* For Available, Safe and Strict: the minority, then the majority. */
    static const struct {
        const char *kind;
        bool kept;
        const char *steps;
    } rows[] = {
        {"ReplicaSet", false, "EEEE-E"}, {"ReplicaSet", true, "EE-E-R"}, {"StatefulSet", false, "EE-E-R"},
        {"Job", false, "EE-E-R"},        {"Operator", false, "EE-E-E"},  {NULL, false, "-E-E-E"},
    };
    json_auto_t *node = node_with(EVICTION_UNREACHABLE_TAINT);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        json_auto_t *pod = pod_of(rows[i].kind);
        char steps[7] = "";
        for (int k = 0; k < 6; k++) {
            struct eviction_view view = view_of(node, (enum partition_policy)(k / 2), k % 2);
            view.kept_volume = rows[i].kept;
            steps[k] = "-DER"[eviction_plan(pod, &view).step];
        }
        assert_string_equal(steps, rows[i].steps);
    }
}

static void test_a_node_that_returns_through_others_keeps_its_pods(void **state)
{
    (void)state;
    static const char *const taints[] = {EVICTION_UNREACHABLE_TAINT, PARTITION_OUT_OF_SERVICE};
    for (size_t i = 0; i < 4; i++) {
        json_auto_t *pod = pod_of("ReplicaSet"), *node = node_with(taints[i % 2]);
        struct eviction_view view = view_of(node, PARTITION_SAFE, true);
        view.grace_us = 10 * SECOND;
        if (i < 2)
            eviction_unmark(pod, view.now_us);
        else
            view.merged_us = view.now_us;
        struct eviction_plan plan = eviction_plan(pod, &view);
        assert_int_equal(plan.step, EVICTION_STAY);
        assert_int_equal(plan.due_us, view.now_us + view.grace_us);
        view.now_us = plan.due_us;
        assert_int_equal(eviction_plan(pod, &view).step, EVICTION_REQUEST);
    }
}

static void test_live_and_autonomous_nodes_keep_their_pods(void **state)
{
    (void)state;
    json_auto_t *pod = pod_of("ReplicaSet"), *lost = node_with(EVICTION_UNREACHABLE_TAINT);
    json_auto_t *off = node_with(PARTITION_OUT_OF_SERVICE), *other = node_with("example.com/repair");
    const json_t *nodes[] = {lost, off, other};
    for (size_t i = 0; i < 3; i++) {
        struct eviction_view view = view_of(nodes[i], PARTITION_SAFE, true);
        assert_int_equal(eviction_plan(pod, &view).step,
                         nodes[i] == other ? EVICTION_DELETE : EVICTION_REQUEST);
        view.liveness = CLIENT_LIVE;
        assert_int_equal(eviction_plan(pod, &view).step, nodes[i] == other ? EVICTION_DELETE : EVICTION_STAY);
        view.liveness = CLIENT_DOWN;
        json_object_set_new(json_at(nodes[i], "metadata"), "annotations",
                            jq("{'" PARTITION_AUTONOMOUS "':'true'}"));
        assert_int_equal(eviction_plan(pod, &view).step == EVICTION_STAY, nodes[i] == lost);
    }
}

static void test_strict_waits_until_the_node_has_stopped_the_pod(void **state)
{
    (void)state;
    json_auto_t *node = node_with(EVICTION_UNREACHABLE_TAINT), *pod = pod_of("StatefulSet");
    struct eviction_view view = view_of(node, PARTITION_STRICT, true);
    view.now_us = TAINTED + 349 * SECOND;
    assert_int_equal(eviction_plan(pod, &view).due_us, TAINTED + 350 * SECOND);
    view.outvoted_since_us = view.now_us = TAINTED + 3600 * SECOND;
    assert_int_equal(eviction_plan(pod, &view).due_us, view.now_us + 350 * SECOND);
    json_t *toleration = json_array_get(json_at(pod, "spec", "tolerations"), 0);
    json_set_int(toleration, "tolerationSeconds", 0);
    assert_int_equal(eviction_plan(pod, &view).due_us, view.now_us + 50 * SECOND);
    json_object_del(toleration, "tolerationSeconds");
    assert_int_equal(eviction_plan(pod, &view).due_us, INT64_MAX);
}

static void test_a_new_majority_waits_for_the_rest(void **state)
{
    (void)state;
    json_auto_t *node = node_with(EVICTION_UNREACHABLE_TAINT), *pod = pod_of("Job");
    struct eviction_view view = view_of(node, PARTITION_SAFE, true);
    view.regrouping_until_us = view.now_us + 10 * SECOND;
    assert_int_equal(eviction_plan(pod, &view).due_us, view.regrouping_until_us);
}

static void test_strict_waits_for_the_rest_although_the_witness_gave_a_majority_before(void **state)
{
    (void)state;
    json_auto_t *node = node_with(EVICTION_UNREACHABLE_TAINT), *pod = pod_of("Operator");
    struct eviction_view view = view_of(node, PARTITION_STRICT, true);
    view.strict_regrouping_until_us = view.now_us + 10 * SECOND;
    assert_int_equal(eviction_plan(pod, &view).due_us, view.strict_regrouping_until_us);
    view.partition.policy = PARTITION_SAFE;
    assert_int_equal(eviction_plan(pod, &view).step, EVICTION_REQUEST);
}

static void test_a_pod_that_its_node_never_saw_is_replaced_at_once(void **state)
{
    (void)state;
    json_auto_t *node = node_with(EVICTION_UNREACHABLE_TAINT), *pod = pod_of("Job"), *bare = pod_of(NULL);
    struct eviction_view view = view_of(node, PARTITION_SAFE, false);
    view.created_here = true;
    assert_int_equal(eviction_plan(pod, &view).step, EVICTION_STAY);
    json_object_del(json_at(pod, "status"), "startTime");
    assert_int_equal(eviction_plan(pod, &view).step, EVICTION_REMOVE);
    json_object_del(json_at(pod, "status"), "conditions"); /* its template names the node */
    assert_int_equal(eviction_plan(pod, &view).step, EVICTION_STAY);
    view.partition.majority = true;
    json_object_del(json_at(bare, "status"), "startTime");
    assert_int_equal(eviction_plan(bare, &view).step, EVICTION_STAY);
}

static void test_strict_does_not_count_on_an_agent_to_stop_a_pod(void **state)
{
    (void)state;
    json_auto_t *pod = pod_of("Job");
    for (int off = 0; off < 2; off++) {
        json_auto_t *node = node_with(off ? PARTITION_OUT_OF_SERVICE : EVICTION_UNREACHABLE_TAINT);
        json_object_set_new(json_at(node, "metadata"), "annotations", jq("{'" AGENT_KEY "':'00'}"));
        struct eviction_view strict = view_of(node, PARTITION_STRICT, true),
                             safe = view_of(node, PARTITION_SAFE, true);
        assert_int_equal(eviction_plan(pod, &strict).step, off ? EVICTION_REQUEST : EVICTION_STAY);
        assert_int_equal(eviction_plan(pod, &safe).step, EVICTION_REQUEST);
    }
}

static void test_strict_counts_on_an_agent_that_is_to_fence_and_has_confirmed_it(void **state)
{
    (void)state;
    for (int known = 0; known < 4; known++) {
        json_auto_t *pod = pod_of("StatefulSet"), *node = node_with(EVICTION_UNREACHABLE_TAINT);
        json_object_set_new(node, "metadata",
                            jq("{'name':'barn', 'annotations':{'" AGENT_KEY
                               "':'00'}, 'labels':{'" AGENT_FENCING "':'%s'}}",
                               known & 1 ? "true" : "false"));
        json_array_append_new(json_array_ensure(json_at(pod, "status"), "conditions"),
                              jq("{'type':'" AGENT_FENCES_POD "', 'status':'True', 'message':'%s'}",
                                 known & 2 ? "barn" : "shed"));
        struct eviction_view view = view_of(node, PARTITION_STRICT, true);
        view.now_us = TAINTED + 349 * SECOND;
        assert_int_equal(eviction_plan(pod, &view).due_us, known == 3 ? TAINTED + 350 * SECOND : INT64_MAX);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_strict_does_not_count_on_an_agent_to_stop_a_pod),
    cmocka_unit_test(test_strict_counts_on_an_agent_that_is_to_fence_and_has_confirmed_it),
    cmocka_unit_test(test_the_table),
    cmocka_unit_test(test_a_node_that_returns_through_others_keeps_its_pods),
    cmocka_unit_test(test_live_and_autonomous_nodes_keep_their_pods),
    cmocka_unit_test(test_strict_waits_until_the_node_has_stopped_the_pod),
    cmocka_unit_test(test_a_new_majority_waits_for_the_rest),
    cmocka_unit_test(test_strict_waits_for_the_rest_although_the_witness_gave_a_majority_before),
    cmocka_unit_test(test_a_pod_that_its_node_never_saw_is_replaced_at_once),
};
UNIT_MAIN(tests)
