/*
 * Requests of outside clients in the middle of a chain switch, while what was to judge them is undone and has
 * not come back.
 *
 * Tier: full
 */
#include "api_switch.h"

#include "base/clock.h"
#include "context/custom_kinds.h"
#include "context/guards.h"
#include "merge/replayer.h"
#include "request/authn.h"
#include "watch/await.h"

#define NAMED(name) "\"metadata\":{\"name\":\"" name "\"}"
#define POD(name) "{" NAMED(name) ",\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"
#define RULE(resource)                                                                                       \
    "{\"operations\":[\"*\"],\"apiGroups\":[\"\"],\"apiVersions\":[\"v1\"],\"resources\":[\"" resource "\"]" \
    "}"
#define HOUR_US (3600 * 1000000LL)

static struct api_switch *t;

static int set_up(void **state)
{
    switch_set_up(state);
    t = *state;
    awaits_set_patience(t->loser->server->awaits, 0);
    return 0;
}

static void make(const char *resource, const char *namespace, const char *body)
{
    api_do(t->loser, 201, API_CREATE, resource, namespace, "", body);
}

static void merge(const char *resource, const char *namespace, const char *name, const char *body)
{
    t->loser->extra.content_type = "application/merge-patch+json";
    api_do(t->loser, 200, API_PATCH, resource, namespace, name, body);
}

/* The loser goes over to the other branch, holds the switch, and brings nothing back. */
static void undo(void)
{
    switch_write_elsewhere(t, t->winner);
    assert_true(cluster_wait(switch_is_won, t->cluster, NULL));
    replayer_stop(t->loser->server);
    atomic_store(&t->loser->ledger->versions_later, true);
    cluster_link_all(t->cluster, 0, true);
    assert_true(cluster_wait(cluster_agrees, t->cluster, NULL));
}

static void bring_back(void)
{
    struct err err;
    assert_int_equal(replayer_start(t->loser->server, &err), 0);
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
}

static void end_hold(struct ledger *ledger, void *arg)
{
    (void)arg;
    ledger_hold_check(ledger, clock_mono_us(), true);
}

static bool nothing_is_displaced(struct cluster *cluster, void *arg)
{
    (void)cluster;
    (void)arg;
    return !ledger_may_displace(t->loser->ledger, ledger_placings(t->loser->ledger));
}

/* After end_hold, the switch has been told already, so that says nothing about the replayed objects. */
static void bring_back_after_hold(void)
{
    bring_back();
    assert_true(cluster_wait(nothing_is_displaced, t->cluster, NULL));
}

static struct api_request request_of(enum api_verb verb, const char *resource, const char *namespace,
                                     const char *name, const char *body)
{
    return (struct api_request){.user = t->loser->user,
                                .verb = verb,
                                .kind = api_kind(resource),
                                .subresource = "",
                                .namespace = namespace,
                                .name = name,
                                .body = body,
                                .body_len = body ? strlen(body) : 0,
                                .grace_period_s = -1};
}

static void expect(int status, struct api_request request)
{
    struct api_response *response = api_run(t->loser->server, &request);
    if (response->status != status)
        fail_msg("status %d, not %d: %s", response->status, status, buf_str(&response->body));
    if (status == 429 && strstr(buf_str(&response->body), "merging histories"))
        assert_int_equal(response->retry_after_s, 1);
    api_response_free(response);
}

/* Without patience it is turned away. With patience it waits, and is then answered as without a switch. */
static void expect_after_switch(int status, struct api_request request)
{
    struct api_waiting w = {.lock = PTHREAD_MUTEX_INITIALIZER, .ready = PTHREAD_COND_INITIALIZER};
    undo();
    expect(429, request);
    awaits_set_patience(t->loser->server->awaits, HOUR_US);
    api_handle(t->loser->server, &request, api_waiting_done, &w);
    pthread_mutex_lock(&w.lock);
    assert_null(w.response);
    pthread_mutex_unlock(&w.lock);
    bring_back();
    pthread_mutex_lock(&w.lock);
    while (!w.response)
        pthread_cond_wait(&w.ready, &w.lock);
    pthread_mutex_unlock(&w.lock);
    assert_true(w.response->retry);
    api_response_free(w.response);
    expect(status, request);
}

static struct api_request new_pod(const char *namespace)
{
    return request_of(API_CREATE, "pods", namespace, "", POD("p"));
}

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

static void test_a_configuration_that_is_mended_counts_at_once(void **state)
{
    (void)state;
    make_webhook();
    switch_cut(t);
    merge("validatingwebhookconfigurations", "", "w", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    undo();
    merge("validatingwebhookconfigurations", "", "w", "{\"webhooks\":null}");
    expect(201, new_pod("default"));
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

/* ---- what a namespace has ---- */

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
    merge("configmaps", "default", "c", "{\"data\":{\"a\":\"1\"}}");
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

/* ---- rights and tokens ---- */

static void bind_reader(const char *name, const char *user)
{
    mem_auto char *body = mem_printf("{" NAMED("%s") ",\"roleRef\":{\"kind\":\"Role\",\"name\":\"reader\"},"
                                                     "\"subjects\":[{\"kind\":\"User\",\"name\":\"%s\"}]}",
                                     name, user);
    make("rolebindings", "default", body);
}

static struct api_request list_secrets_as(const char *user)
{
    struct api_request request = request_of(API_LIST, "secrets", "default", "", NULL);
    request.user = (struct api_user){.name = user, .uid = ""};
    return request;
}

static void make_readers(void)
{
    make("roles", "default",
         "{" NAMED("reader") ",\"rules\":[{\"verbs\":[\"list\"],\"apiGroups\":[\"\"],\"resources\":["
                             "\"secrets\"]}]}");
    bind_reader("a", "ann");
    bind_reader("b1", "bob");
    bind_reader("b2", "bob");
}

static void test_a_binding_that_was_deleted(void **state)
{
    (void)state;
    make_readers();
    switch_cut(t);
    api_do(t->loser, 200, API_DELETE, "rolebindings", "default", "a", NULL);
    expect_after_switch(403, list_secrets_as("ann"));
}

static void test_a_rule_that_was_deleted(void **state)
{
    (void)state;
    make_readers();
    switch_cut(t);
    merge("roles", "default", "reader", "{\"rules\":null}");
    expect_after_switch(403, list_secrets_as("ann"));
}

static void test_a_right_that_another_binding_gives(void **state)
{
    (void)state;
    make_readers();
    bind_reader("b3", "bob");
    switch_cut(t);
    api_do(t->loser, 200, API_DELETE, "rolebindings", "default", "b1", NULL);
    api_do(t->loser, 200, API_DELETE, "rolebindings", "default", "b3", NULL);
    undo();
    expect(200, list_secrets_as("bob"));
}

static json_t *token_of_new_account(const char *name)
{
    switch_make(t->loser, "serviceaccounts", name);
    return api_ok(t->loser, 201, API_CREATE, "serviceaccounts/token", "default", name, "{}");
}

static bool is_taken(const json_t *token)
{
    struct api_identity who = {0};
    struct err err;
    const char *audience = json_string_value(json_array_get(json_at(token, "spec", "audiences"), 0));
    int rc = api_authn_token(t->loser->server, json_str(token, "status", "token"), &audience, 1,
                             clock_wall_us() / 1000000, &who, &err);
    api_identity_free(&who);
    return !rc;
}

static void test_tokens(void **state)
{
    (void)state;
    json_auto_t *revoked = token_of_new_account("old");
    switch_cut(t);
    api_do(t->loser, 200, API_DELETE, "serviceaccounts", "default", "old", NULL);
    json_auto_t *issued = token_of_new_account("new");
    undo();
    assert_false(is_taken(revoked));
    assert_true(is_taken(issued));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, switch_tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_a_webhook),
    TEST(test_a_webhook_for_an_exec),
    TEST(test_a_configuration_that_is_away_is_deleted),
    TEST(test_a_configuration_that_is_mended_counts_at_once),
    TEST(test_the_parameter_of_a_policy),
    TEST(test_a_namespace),
    TEST(test_a_label_of_pod_security),
    TEST(test_a_limit_range),
    TEST(test_a_quota),
    TEST(test_a_disruption_budget),
    TEST(test_a_name_that_was_freed),
    TEST(test_other_writes_go_on),
    TEST(test_a_switch_that_was_told_early),
    TEST(test_an_older_schema_prunes_nothing),
    TEST(test_a_binding_that_was_deleted),
    TEST(test_a_rule_that_was_deleted),
    TEST(test_a_right_that_another_binding_gives),
    TEST(test_tokens),
};

UNIT_MAIN(tests)
