/* When device taints evict. All taints are added 100 s after 1970. */
#include "json_text.h"

#include "codec/json.h"
#include "controller/node/device_taint_plan.h"

#define NEVER (INT64_MAX / 1000000)
#define TAINT(effect) "{'key':'k','effect':'" effect "','timeAdded':'1970-01-01T00:01:40Z'}"
#define SLICE(generation, taint)                                         \
    "{'spec':{'driver':'d','pool':{'name':'p','generation':" #generation \
    "},'devices':[{'name':'a','taints':[" taint "]}]}}"
#define RULE(selector, effect) "{'spec':{'deviceSelector':{" selector "},'taint':" TAINT(effect) "}}"

static json_t *claim_with(const char *tolerations)
{
    return jq(
        "{'status':{'reservedFor':[{'resource':'pods','uid':'1'},{'resource':'others','uid':'2'}],"
        "'allocation':{'devices':{'results':[{'driver':'d','pool':'p','device':'a','tolerations':[%s]}]}}}}",
        tolerations);
}

static int64_t eviction_s(const char *slices_text, const char *rules_text, const char *tolerations)
{
    json_auto_t *slices = jq("[%s]", slices_text), *rules = jq("[%s]", rules_text);
    json_auto_t *claim = claim_with(tolerations), *of_slices = device_taints_of_slices(slices);
    return device_taint_eviction_us(claim, of_slices, rules) / 1000000;
}

static void test_only_no_execute_evicts(void **state)
{
    (void)state;
    assert_int_equal(eviction_s(SLICE(1, TAINT("NoExecute")), "", ""), 100);
    assert_int_equal(eviction_s(SLICE(1, TAINT("NoSchedule")), RULE("", "None"), ""), NEVER);
    assert_int_equal(eviction_s(SLICE(1, TAINT("NoExecute")) "," SLICE(2, ""), "", ""), NEVER);
    assert_int_equal(eviction_s("", RULE("'device':'a'", "NoExecute"), ""), 100);
    assert_int_equal(eviction_s("", RULE("'device':'b'", "NoExecute"), ""), NEVER);
}

static void test_tolerations(void **state)
{
    (void)state;
    const char *rule = RULE("", "NoExecute");
    assert_int_equal(eviction_s("", rule, "{'key':'k'}"), NEVER);
    assert_int_equal(eviction_s("", rule, "{'key':'k','effect':'NoSchedule'}"), 100);
    assert_int_equal(
        eviction_s("", rule, "{'key':'k','tolerationSeconds':60},{'key':'k','tolerationSeconds':30}"), 130);
    assert_int_equal(eviction_s("", rule, "{'key':'k','tolerationSeconds':-5}"), 100);
    assert_true(eviction_s("", rule, "{'key':'k','tolerationSeconds':9223372036854775807}") > INT32_MAX);
}

static void test_a_node_taints_only_its_own_devices(void **state)
{
    (void)state;
    json_auto_t *slices = jq("[" SLICE(1, TAINT("NoExecute")) "]"), *claim = claim_with("");
    json_object_set_new(json_at(claim, "status", "allocation"), "nodeSelector",
                        jq("{'nodeSelectorTerms':[{'matchFields':[{'operator':'In','values':['own']}]}]}"));
    for (int own = 0; own <= 1; own++) {
        json_object_set_new(json_object_get(json_array_get(slices, 0), "spec"), "nodeName",
                            json_string(own ? "own" : "other"));
        json_auto_t *of_slices = device_taints_of_slices(slices);
        assert_int_equal(device_taint_eviction_us(claim, of_slices, NULL) / 1000000, own ? 100 : NEVER);
    }
}

static void test_an_earlier_allocation_has_the_tolerations_of_its_request(void **state)
{
    (void)state;
    json_auto_t *rules = jq("[" RULE("", "NoExecute") "]");
    json_auto_t *claim =
        jq("{'spec':{'devices':{'requests':[{'name':'r','exactly':{'tolerations':[{'key':'k'}]}},"
           "{'name':'s','firstAvailable':[{'name':'a'},{'name':'b','tolerations':[{'key':'k','"
           "tolerationSeconds':5}]}]}]}},"
           "'status':{'allocation':{'devices':{'results':[{'request':'r'},{'request':'s/b'}]}}}}");
    assert_int_equal(device_taint_eviction_us(claim, NULL, rules) / 1000000, 105);
}

static void test_a_rule_without_effect_counts_pods(void **state)
{
    (void)state;
    json_auto_t *rule = jq(RULE("", "None"));
    json_auto_t *twice = json_pack("[oo]", claim_with(""), claim_with(""));
    json_auto_t *tolerant = json_pack("[o]", claim_with("{'key':'k','effect':'NoExecute'}"));
    assert_int_equal(device_taint_pods_affected(rule, twice), 1);
    assert_int_equal(device_taint_pods_affected(rule, tolerant), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_no_execute_evicts),
    cmocka_unit_test(test_tolerations),
    cmocka_unit_test(test_a_node_taints_only_its_own_devices),
    cmocka_unit_test(test_an_earlier_allocation_has_the_tolerations_of_its_request),
    cmocka_unit_test(test_a_rule_without_effect_counts_pods),
};

UNIT_MAIN(tests)
