/*
 * Requests in the middle of a reorg that has rolled back webhooks, policies or definitions.
 *
 * Tier: full
 */
#include "switch_guards.h"

#include "context/custom_kinds.h"
#include "context/guards.h"

#define RULE(resource)                                                                                       \
    "{\"operations\":[\"*\"],\"apiGroups\":[\"\"],\"apiVersions\":[\"v1\"],\"resources\":[\"" resource "\"]" \
    "}"

/* ---- webhooks and policies ---- */

/* It cannot be called, so it refuses all. */
static void make_webhook(void)
{
    make("validatingwebhookconfigurations", "",
         "{" NAMED("w") ",\"webhooks\":[{\"name\":\"w.example.com\",\"sideEffects\":\"None\","
                        "\"admissionReviewVersions\":[\"v1\"],\"clientConfig\":{\"service\":{\"namespace\":"
                        "\"default\",\"name\":\"none\"}},\"rules\":[" RULE("pods/*") "]}]}");
}

static void test_a_webhook(void **state)
{
    (void)state;
    switch_cut(t);
    make_webhook();
    expect_after_switch(500, new_pod("default"));
}

static void test_a_webhook_for_an_exec(void **state)
{
    (void)state;
    json_auto_t *options = json_pack("{ss ss}", "kind", "PodExecOptions", "apiVersion", "v1");
    struct api_request exec = request_of(API_GET, "pods", "default", "p", NULL);
    exec.subresource = "exec";
    exec.connect = options;
    make("pods", "default", POD("p"));
    switch_cut(t);
    make_webhook();
    expect_after_switch(500, exec);
}

static void test_a_configuration_that_is_away_is_deleted(void **state)
{
    (void)state;
    switch_cut(t);
    make_webhook();
    expect_after_switch(200, request_of(API_DELETE, "validatingwebhookconfigurations", "", "w", NULL));
}

static void test_the_parameter_of_a_policy(void **state)
{
    (void)state;
    make("configmaps", "default", "{" NAMED("door") "}");
    make("validatingadmissionpolicies", "",
         "{" NAMED("v") ",\"spec\":{\"paramKind\":{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\"},"
                        "\"validations\":[{\"expression\":\"!has(params.data)\"}],"
                        "\"matchConstraints\":{\"resourceRules\":[" RULE("pods") "]}}}");
    make("validatingadmissionpolicybindings", "",
         "{" NAMED("v") ",\"spec\":{\"policyName\":\"v\",\"validationActions\":[\"Deny\"],"
                        "\"paramRef\":{\"name\":\"door\",\"parameterNotFoundAction\":\"Deny\"}}}");
    switch_cut(t);
    merge("configmaps", "default", "door", "{\"data\":{\"shut\":\"yes\"}}");
    expect_after_switch(422, new_pod("default"));
}

/* ---- definitions ---- */

#define VERSIONS(properties)                                                                           \
    "\"versions\":[{\"name\":\"v1\",\"served\":true,\"storage\":true,\"schema\":{\"openAPIV3Schema\":" \
    "{\"type\":\"object\",\"properties\":{" properties "}}}}]"

static const struct kind_set *kinds(void)
{
    custom_kinds_await(t->loser->server, NULL, NULL);
    return kinds_now(t->loser->server->kinds);
}

static struct api_request new_crate(const struct kind_set *set)
{
    struct api_request request =
        request_of(API_CREATE, "pods", "", "",
                   "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Crate\",\"size\":3," NAMED("c") "}");
    request.kinds = set;
    request.kind = kind_set_by_resource(set, "example.com", "v1", "crates");
    return request;
}

static void test_an_older_schema_prunes_nothing(void **state)
{
    (void)state;
    make("customresourcedefinitions", "",
         "{" NAMED("crates.example.com") ",\"spec\":{\"group\":\"example.com\",\"scope\":\"Cluster\","
                                         "\"names\":{\"plural\":\"crates\",\"kind\":\"Crate\"}," VERSIONS(
                                             "") "}}");
    switch_cut(t);
    merge("customresourcedefinitions", "", "crates.example.com",
          "{\"spec\":{" VERSIONS("\"size\":{\"type\":\"integer\"}") "}}");
    undo();
    ledger_call(t->loser->ledger, end_hold, NULL);
    kind_set_auto const struct kind_set *older = kinds();
    struct api_request request = new_crate(older);
    assert_true(guards_kind_is_displaced(t->loser->server, "example.com", "crates"));
    assert_false(guards_kind_is_displaced(t->loser->server, "example.com", "boxes"));
    struct api_response *response = api_run(t->loser->server, &request);
    assert_int_equal(response->status, 429);
    api_response_free(response);
    bring_back_after_hold();
    expect(429, request); /* as one that has waited: it is bound to the kind that it came with */
    kind_set_auto const struct kind_set *newer = kinds();
    expect(201, new_crate(newer));
}

static const struct CMUnitTest tests[] = {
    TEST(test_a_webhook),
    TEST(test_a_webhook_for_an_exec),
    TEST(test_a_configuration_that_is_away_is_deleted),
    TEST(test_the_parameter_of_a_policy),
    TEST(test_an_older_schema_prunes_nothing),
};

UNIT_MAIN(tests)
