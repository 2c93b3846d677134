/* Which pods keep a change, and when a workload has recovered. */
#include "unit.h"

#include "json_text.h"
#include "undo/stale_plan.h"
#include "undo/workload_plan.h"

static enum stale_if by_source(const char *reference, const char *wrong_text, const char *right_text)
{
    json_auto_t *pod = jq("{'spec':{'volumes':[{%s}]}}", reference), *items = stale_sources(pod);
    json_auto_t *wrong = jq("{'data':{%s}}", wrong_text),
                *right = right_text ? jq("{'data':{%s}}", right_text) : NULL;
    const struct reversal r = {.resource = "configmaps", .wrong = wrong, .right = right};
    assert_int_equal(json_array_size(items), 2);
    return stale_by_source(&r, json_array_get(items, 1), pod);
}

static void test_only_the_keys_that_a_pod_reads_count(void **state)
{
    (void)state;
    const char *key = "'configMapKeyRef':{'name':'x','key':'a'}";
    assert_int_equal(by_source(key, "'a':'1'", "'a':'2'"), STALE_IF_STARTED);
    assert_int_equal(by_source(key, "'a':'1','b':'1'", "'a':'1'"), STALE_NEVER);
    assert_int_equal(by_source("'configMap':{'name':'x'}", "'b':''", ""), STALE_IF_STARTED);
}

static void test_a_pod_stays_if_its_replacement_could_not_start(void **state)
{
    (void)state;
    assert_int_equal(by_source("'configMap':{'name':'x','items':[{'key':'a'}]}", "'a':'1'", ""), STALE_NEVER);
    assert_int_equal(by_source("'configMap':{'name':'x'}", "'a':'1'", NULL), STALE_NEVER);
    assert_int_equal(by_source("'configMap':{'name':'x','optional':true}", "'a':'1'", NULL),
                     STALE_IF_STARTED);
}

static void test_a_webhook_counts_for_what_it_selects(void **state)
{
    (void)state;
    json_auto_t *wrong =
        jq("{'webhooks':[{'rules':[{'resources':['pods']}],'namespaceSelector':{'matchLabels':{'a':'b'}}}]}");
    json_auto_t *labelled = jq("{'metadata':{'labels':{'a':'b'}}}"), *plain = jq("{}");
    const struct reversal r = {.resource = "mutatingwebhookconfigurations.admissionregistration.k8s.io",
                               .wrong = wrong};
    assert_int_equal(stale_by_admission(&r, plain, labelled), STALE_IF_CREATED);
    assert_int_equal(stale_by_admission(&r, labelled, plain), STALE_NEVER);
}

static void test_periods(void **state)
{
    (void)state;
    json_auto_t *first = jq("{'status':{'containerStatuses':[{'containerID':'1'}]}}");
    json_auto_t *restarted = jq("{'status':{'containerStatuses':[{'containerID':'2'}]}}");
    assert_true(stale_in_period(STALE_IF_STARTED, first, restarted));
    assert_false(stale_in_period(STALE_IF_STARTED, first, first));
    assert_true(stale_in_period(STALE_IF_CREATED, NULL, first));
    assert_false(stale_in_period(STALE_IF_CREATED, first, restarted));
    assert_true(stale_in_period(STALE_IF_OLDER, first, first));
    assert_false(stale_in_period(STALE_IF_OLDER, NULL, NULL));
}

static json_t *deployment(int ready, int updated)
{
    return jq("{'kind':'Deployment','spec':{'replicas':3},'status':{'replicas':3,'readyReplicas':%d,'"
              "updatedReplicas':%d}}",
              ready, updated);
}

static void test_a_workload_is_compared_with_its_past(void **state)
{
    (void)state;
    json_auto_t *ready = deployment(3, 3), *degraded = deployment(2, 3), *down = deployment(0, 3),
                *updating = deployment(3, 2), *no_pods = json_array();
    assert_false(workload_is_worse(ready, NULL, ready));
    assert_true(workload_is_worse(ready, no_pods, ready));
    assert_true(workload_is_worse(updating, NULL, ready));
    assert_true(workload_is_worse(down, NULL, degraded));
    assert_false(workload_is_worse(degraded, NULL, degraded));
}

static void test_a_created_pod_is_progress(void **state)
{
    (void)state;
    json_auto_t *down = deployment(0, 3), *none = json_array(), *starting = jq("[{},{},{}]");
    assert_int_equal(workload_steps_left(down, none), 6);
    assert_int_equal(workload_steps_left(down, starting), 3);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_the_keys_that_a_pod_reads_count),
    cmocka_unit_test(test_a_pod_stays_if_its_replacement_could_not_start),
    cmocka_unit_test(test_a_webhook_counts_for_what_it_selects),
    cmocka_unit_test(test_periods),
    cmocka_unit_test(test_a_workload_is_compared_with_its_past),
    cmocka_unit_test(test_a_created_pod_is_progress),
};

UNIT_MAIN(tests)
