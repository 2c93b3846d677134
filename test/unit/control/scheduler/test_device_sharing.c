/* Device taints, partitions that share counters, shares of capacity, and binding conditions. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "scheduler/decide.h"

#define NONE "1 cannot allocate all claims"
#define MINUTE_US INT64_C(60000000)

static struct {
    json_t *slices, *rules, *claims; /* claims: those that are allocated */
    int64_t now_us;
} t;

static int end(void **state)
{
    (void)state;
    json_decref(t.slices);
    json_decref(t.rules);
    json_decref(t.claims);
    memset(&t, 0, sizeof(t));
    return 0;
}

static void offer(const char *spec)
{
    end(NULL);
    t.slices =
        jq("[{'spec':{'driver':'d','pool':{'name':'p','generation':1,'resourceSliceCount':1},%s}}]", spec);
    t.claims = json_array();
    t.now_us = 1000 * MINUTE_US;
}

/* The list with the claim as it is to be, or the refusal. */
static json_t *place(json_t *claim)
{
    struct sched_model model;
    struct sched_decision decision;
    json_auto_t *node = jq("{'metadata':{'name':'n'},'status':{'allocatable':{'pods':'9'}}}");
    json_auto_t *pod = jq("{'metadata':{'name':'p','namespace':'default','uid':'u'}}");
    json_auto_t *own = json_pack("[O]", claim), *classes = jq("[{'metadata':{'name':'any'}}]");
    sched_model_init(&model);
    sched_model_set_node(&model, node);
    struct sched_devices *devices = sched_devices_new(
        pod, &(struct sched_device_objects){own, t.claims, classes, t.slices, t.rules, t.now_us});
    sched_decide_with(&decision, &model, pod, NULL, devices);
    json_t *result =
        decision.node ? sched_devices_assign(devices, pod, decision.node) : json_string(decision.message);
    free(decision.message);
    sched_devices_free(devices);
    sched_model_free(&model);
    return result;
}

/* A further claim. answer: each device with the memory of its share, or a part of the refusal. */
static void expect_of(const char *devices, const char *answer)
{
    json_auto_t *claim = jq("{'metadata':{'name':'c','uid':'%zu'},'spec':{'devices':{%s}}}",
                            json_array_size(t.claims), devices);
    json_auto_t *result = place(claim);
    const json_t *results = dra_results(json_array_get(result, 0));
    buf_auto struct buf got = BUF_INIT;
    for (size_t i = 0; i < json_array_size(results); i++)
        buf_printf(&got, "%s%s", json_str(json_array_get(results, i), "device"),
                   json_str_or_empty(json_array_get(results, i), "consumedCapacity", "memory"));
    json_array_extend(t.claims, result);
    if (!strchr(answer, ' ') || !strstr(json_or_empty_(result), answer))
        assert_string_equal(json_string_value(result) ?: buf_str(&got), answer);
}

#define REQUEST(name, more) "{'name':'" name "','exactly':{'deviceClassName':'any'," more "}}"
#define expect(more, answer) expect_of("'requests':[" REQUEST("r", more) "]", answer)
#define TAINTED(name, effect) "{'name':'" name "','taints':[{'key':'k','value':'v','effect':'" effect "'}]}"

static void test_taints(void **state)
{
    (void)state;
    offer("'allNodes':true,'devices':[" TAINTED("a", "NoSchedule") "," TAINTED("b", "NoExecute") "," TAINTED(
        "c", "None") "]");
    expect("'count':0", NONE);
    expect("'count':1", "c");
    expect("'count':1,'tolerations':[{'key':'k','value':'w'}]", NONE);
    expect("'count':1,'tolerations':[{'key':'k','value':'v','effect':'NoExecute'}]", "b");
    assert_non_null(json_at(json_array_get(dra_results(json_array_get(t.claims, 1)), 0), "tolerations"));
    expect("'count':1,'tolerations':[{'operator':'Exists'}]", "a");
}

static void test_taint_rules(void **state)
{
    (void)state;
    offer("'allNodes':true,'devices':[{'name':'a'},{'name':'b'}]");
    t.rules =
        jq("[{'spec':{'deviceSelector':{'pool':'p','device':'a'},'taint':{'key':'k','effect':'NoSchedule'}}},"
           "{'spec':{'deviceSelector':{'driver':'e'},'taint':{'key':'k','effect':'NoSchedule'}}},"
           "{'spec':{'taint':{'key':'k','effect':'NoSchedule'}}}]");
    expect("'count':1", "b");
    expect("'count':1", NONE);
}

#define PART(name, set, amount)                                                                        \
    "{'name':'" name "','consumesCounters':[{'counterSet':'" set "','counters':{'m':{'value':'" amount \
    "'}}}]}"
#define GPU                                                                                              \
    "'allNodes':true,'sharedCounters':[{'name':'g','counters':{'m':{'value':'8Gi'}}}],'devices':[" PART( \
        "u", "unknown", "0") "," PART("w", "g", "8Gi") "," PART("a", "g", "4Gi") "," PART("b", "g",      \
                                                                                          "4Gi") "]"

static void test_partitions_share_counters(void **state)
{
    (void)state;
    offer(GPU);
    expect("'count':1", "w");
    expect("'count':1", NONE);
    expect("'count':2,'adminAccess':true", "uw");
    offer(GPU);
    expect("'count':3", NONE);
    expect("'count':2", "ab");
    expect("'count':1", NONE);
}

static void test_devices_with_their_own_nodes(void **state)
{
    (void)state;
    offer(
        "'perDeviceNodeSelection':true,'devices':[{'name':'a','nodeName':'m'},{'name':'b','nodeName':'n'}]");
    expect("'count':1", "b");
    assert_non_null(json_at(json_array_get(t.claims, 0), "status", "allocation", "nodeSelector"));
    expect("'count':1", NONE);
}

#define SHARED(name, policy)                                                                 \
    "{'name':'" name "','allowMultipleAllocations':true,'attributes':{'id':{'string':'" name \
    "'}},'capacity':{'memory':{'value':'8Gi'" policy "}}}"
#define MEMORY(amount) "'count':1,'capacity':{'requests':{'d/memory':'" amount "'}}"

static void test_shares_of_capacity(void **state)
{
    (void)state;
    offer("'allNodes':true,'devices':[" SHARED("a", "") "]");
    expect(MEMORY("9Gi"), NONE);
    expect(MEMORY("3Gi"), "a3Gi");
    expect("'count':1", NONE); /* that is all of it */
    expect_of("'requests':[" REQUEST("r", MEMORY("3Gi")) "," REQUEST("s", MEMORY("3Gi")) "]", NONE);
    expect(MEMORY("5Gi"), "a5Gi");
    expect(MEMORY("1"), NONE);
    json_auto_t *first = dra_held(json_array_get(t.claims, 0)),
                *second = dra_held(json_array_get(t.claims, 1));
    assert_false(json_equal(first, second));

    offer("'allNodes':true,'devices':[{'name':'a','capacity':{'memory':{'value':'1Gi'}}},"
          "{'name':'b','capacity':{'memory':{'value':'4Gi'}}}]");
    expect(MEMORY("2Gi"), "b");
    expect(MEMORY("2Gi"), NONE);
}

static void test_requests_are_rounded_up(void **state)
{
    (void)state;
    offer("'allNodes':true,'devices':[" SHARED(
        "a", ",'requestPolicy':{'default':'1Gi','validValues':['1Gi','2Gi']}") "]");
    expect("'count':1", "a1Gi");
    expect(MEMORY("1100Mi"), "a2Gi");
    expect(MEMORY("3Gi"), NONE);
    offer("'allNodes':true,'devices':[" SHARED(
        "a", ",'requestPolicy':{'validRange':{'min':'1Gi','step':'512Mi','max':'2Gi'}}") "]");
    expect(MEMORY("1"), "a1Gi");
    expect(MEMORY("1100Mi"), "a1536Mi");
    expect(MEMORY("2100Mi"), NONE);
}

static void test_distinct_attribute(void **state)
{
    (void)state;
#define TWO "'requests':[" REQUEST("r", MEMORY("1Gi")) "," REQUEST("s", MEMORY("1Gi")) "]"
    offer("'allNodes':true,'devices':[" SHARED("a", "") "," SHARED("b", "") "]");
    expect_of(TWO, "a1Gia1Gi");
    expect_of(TWO ",'constraints':[{'distinctAttribute':'d/id'}]", "a1Gib1Gi");
}

/* What becomes of the first claim when its driver reports a condition as true. */
static json_t *place_with(const char *condition)
{
    json_t *claim = json_array_get(t.claims, 0);
    json_object_set_new(
        json_at(claim, "status"), "devices",
        jq("[{'driver':'d','pool':'p','device':'a','conditions':[{'type':'%s','status':'True'}]}]",
           condition));
    return place(claim);
}

static void test_binding_conditions(void **state)
{
    (void)state;
    offer("'allNodes':true,'devices':[{'name':'a','bindsToNode':true,'bindingConditions':['Up'],"
          "'bindingFailureConditions':['Broken']}]");
    expect("'count':1", "a");
    assert_non_null(json_at(json_array_get(t.claims, 0), "status", "allocation", "nodeSelector"));
    json_auto_t *pending = place_with("Other"), *failed = place_with("Broken");
    assert_true(sched_devices_waiting(pending));
    assert_non_null(strstr(json_or_empty_(failed), "cannot be bound"));
    t.now_us += 11 * MINUTE_US;
    json_auto_t *late = place_with("Other"), *ready = place_with("Up");
    assert_non_null(strstr(json_or_empty_(late), "not met within 10 minutes"));
    assert_true(json_is_array(ready) && !sched_devices_waiting(ready));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_taints, end),
    cmocka_unit_test_teardown(test_taint_rules, end),
    cmocka_unit_test_teardown(test_partitions_share_counters, end),
    cmocka_unit_test_teardown(test_devices_with_their_own_nodes, end),
    cmocka_unit_test_teardown(test_shares_of_capacity, end),
    cmocka_unit_test_teardown(test_requests_are_rounded_up, end),
    cmocka_unit_test_teardown(test_distinct_attribute, end),
    cmocka_unit_test_teardown(test_binding_conditions, end),
};

UNIT_MAIN(tests)
