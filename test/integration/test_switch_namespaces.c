/*
 * Requests in the middle of a reorg that has rolled back a namespace, or its limits and objects.
 *
 * Tier: full
 */
#include "switch_guards.h"

static void test_a_namespace(void **state)
{
    (void)state;
    switch_cut(t);
    make("namespaces", "", "{" NAMED("new") "}");
    expect_after_switch(201, new_pod("new"));
}

static void test_a_label_of_pod_security(void **state)
{
    (void)state;
    switch_cut(t);
    merge("namespaces", "", "default",
          "{\"metadata\":{\"labels\":{\"pod-security.kubernetes.io/enforce\":\"restricted\"}}}");
    expect_after_switch(403, new_pod("default"));
}

static void make_limit_range(void)
{
    make("limitranges", "default",
         "{" NAMED("l") ",\"spec\":{\"limits\":[{\"type\":\"Pod\",\"min\":{\"cpu\":\"1\"}}]}}");
}

static void test_a_limit_range(void **state)
{
    (void)state;
    switch_cut(t);
    make_limit_range();
    expect_after_switch(403, new_pod("default"));
}

static void test_a_quota(void **state)
{
    (void)state;
    switch_cut(t);
    make("resourcequotas", "default", "{" NAMED("q") ",\"spec\":{\"hard\":{\"pods\":\"0\"}}}");
    merge("resourcequotas/status", "default", "q",
          "{\"status\":{\"hard\":{\"pods\":\"0\"},\"used\":{\"pods\":\"0\"}}}");
    expect_after_switch(403, new_pod("default"));
}

static void test_a_disruption_budget(void **state)
{
    (void)state;
    struct api_request eviction = request_of(API_CREATE, "pods", "default", "p", "{" NAMED("p") "}");
    eviction.subresource = "eviction";
    make("pods", "default", POD("p"));
    merge("pods/status", "default", "p", "{\"status\":{\"phase\":\"Running\"}}");
    switch_cut(t);
    make("poddisruptionbudgets", "default", "{" NAMED("b") ",\"spec\":{\"minAvailable\":1,\"selector\":{}}}");
    expect_after_switch(429, eviction);
    api_do(t->loser, 200, API_GET, "pods", "default", "p", NULL);
}

static void test_a_name_that_was_freed(void **state)
{
    (void)state;
    make("configmaps", "default", "{" NAMED("c") "}");
    switch_cut(t);
    api_do(t->loser, 200, API_DELETE, "configmaps", "default", "c", NULL);
    expect_after_switch(201, request_of(API_CREATE, "configmaps", "default", "", "{" NAMED("c") "}"));
}

static void test_other_writes_go_on(void **state)
{
    (void)state;
    make("configmaps", "default", "{" NAMED("c") "}");
    switch_cut(t);
    make_limit_range();
    undo();
    expect(201, new_pod("kube-public"));
    make("configmaps", "default", "{" NAMED("d") "}");
    merge("configmaps", "default", "c", "{\"data\":{\"b\":\"2\"}}");
    api_do(t->loser, 404, API_DELETE, "configmaps", "default", "never", NULL);
}

static void test_a_switch_that_was_told_early(void **state)
{
    (void)state;
    switch_cut(t);
    make_limit_range();
    undo();
    ledger_call(t->loser->ledger, end_hold, NULL);
    expect(429, new_pod("default"));
    bring_back_after_hold();
    expect(403, new_pod("default"));
}

static const struct CMUnitTest tests[] = {
    TEST(test_a_namespace),         TEST(test_a_label_of_pod_security),
    TEST(test_a_limit_range),       TEST(test_a_quota),
    TEST(test_a_disruption_budget), TEST(test_a_name_that_was_freed),
    TEST(test_other_writes_go_on),  TEST(test_a_switch_that_was_told_early),
};

UNIT_MAIN(tests)
