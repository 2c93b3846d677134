/* Who may make, change and bring back a token with which nodes join. */
#include "api_fixture.h"

#include "admission/join_approval.h"
#include "request/verbs.h"
#include "ledger/ledger.h"
#include "pki/join_secret.h"

#define NAMESPACE JOIN_TOKEN_NAMESPACE
#define NAME "bootstrap-token-abc123"

static const char *const authenticated[] = {"system:authenticated"};
static struct api_fixture f;

static void become_admin(void)
{
    f.user = (struct api_user){.name = "admin", .uid = "", .groups = api_masters, .group_count = 2};
}

/* Somebody with the role "edit" in kube-system. */
static void become_editor(void)
{
    f.user = (struct api_user){.name = "editor", .uid = "", .groups = authenticated, .group_count = 1};
}

static int setup(void **state)
{
    (void)state;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "rolebindings", NAMESPACE, "",
           "{\"metadata\":{\"name\":\"editor\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\","
           "\"kind\":"
           "\"ClusterRole\",\"name\":\"edit\"},\"subjects\":[{\"apiGroup\":\"rbac.authorization.k8s.io\","
           "\"kind\":"
           "\"User\",\"name\":\"editor\"}]}");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    api_fixture_close(&f);
    return 0;
}

static char *new_secret(void)
{
    struct join_token token = {.id = "abc123", .secret = "0123456789abcdef0123456789abcdef"};
    json_auto_t *secret = join_secret_make(&token, 4000000000, true, "why");
    return json_dumps(secret, 0);
}

/* The Secret as it stands, and whether a node could join by it; with strip as a node of the first release
 * would have left it. */
static bool approved(bool strip)
{
    const struct resource_key key = {"", "secrets", NAMESPACE, NAME};
    const struct state_store_ops *ops = ledger_store_ops(f.ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(f.ledger));
    struct state_object state;
    assert_int_equal(ops->get(snapshot, &key, &state, NULL), 0);
    json_auto_t *secret = object_parse(f.server, &state, NULL);
    if (strip)
        json_object_del(json_object_get(secret, "data"), JOIN_TOKEN_APPROVAL);
    bool result = join_approved(f.server, secret, state.tx_id);
    ops->snapshot_end(snapshot);
    return result;
}

static void patch(int status, const char *type, const char *body)
{
    f.extra.content_type = type;
    f.extra.field_manager = "unit";
    f.extra.force = !strcmp(type, PATCH_APPLY);
    api_do(&f, status, API_PATCH, "secrets", NAMESPACE, NAME, body);
}

#define MERGE "application/merge-patch+json"

static void test_a_right_of_its_own(void **state)
{
    (void)state;
    mem_auto char *secret = new_secret();
    become_editor();
    api_fails(&f, 403,
              "secrets \"" NAME
              "\" is forbidden: it allows nodes to join the cluster and receive its keys: User \"editor\" "
              "cannot post path \"/katena/v1/tokens\"",
              API_CREATE, "secrets", NAMESPACE, "", secret);
    api_do(&f, 201, API_CREATE, "secrets", NAMESPACE, "",
           "{\"metadata\":{\"name\":\"bootstrap-token-kubele\"},\"type\":\"bootstrap.kubernetes.io/"
           "token\",\"stringData\":"
           "{\"token-id\":\"kubele\",\"usage-bootstrap-authentication\":\"true\"}}");
    become_admin();
    api_do(&f, 201, API_CREATE, "secrets", NAMESPACE, "", secret);
    assert_true(approved(false));
}

static void test_what_an_editor_may_change(void **state)
{
    (void)state;
    become_editor();
    patch(200, MERGE, "{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"data\":{\"join-approval\":null}}");
    assert_true(approved(false));
    patch(403, MERGE, "{\"stringData\":{\"expiration\":\"2100-01-01T00:00:00Z\"}}");
    patch(403, MERGE, "{\"data\":{\"expiration\":null}}");
    patch(403, "application/json-patch+json", "[{\"op\":\"remove\",\"path\":\"/data/single-use\"}]");
    patch(403, PATCH_APPLY,
          "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"stringData\":{\"used-by\":\"me\"}}");
    assert_true(approved(false));
    /* Off, but not on again. */
    patch(200, MERGE, "{\"stringData\":{\"usage-katena-join\":\"false\"}}");
    patch(403, MERGE, "{\"stringData\":{\"usage-katena-join\":\"true\"}}");
    become_admin();
    patch(200, MERGE, "{\"stringData\":{\"usage-katena-join\":\"true\"}}");
    assert_true(approved(false));
}

/* What an administrator saved and puts back holds; the same from somebody else does not. */
static void test_a_deleted_token_comes_back(void **state)
{
    (void)state;
    become_editor();
    json_t *saved = api_ok(&f, 200, API_GET, "secrets", NAMESPACE, NAME, NULL);
    json_object_del(json_object_get(saved, "metadata"), "resourceVersion");
    mem_auto char *text = json_dumps(saved, 0);
    json_decref(saved);
    api_do(&f, 200, API_DELETE, "secrets", NAMESPACE, NAME, NULL);
    api_do(&f, 403, API_CREATE, "secrets", NAMESPACE, "", text);
    become_admin();
    api_do(&f, 201, API_CREATE, "secrets", NAMESPACE, "", text);
    assert_true(approved(false));
}

static void test_without_an_approval(void **state)
{
    (void)state;
    become_admin();
    patch(200, MERGE, "{\"metadata\":{\"labels\":{\"a\":\"c\"}}}");
    assert_true(approved(true));
    become_editor();
    patch(200, MERGE, "{\"metadata\":{\"labels\":{\"a\":\"d\"}}}");
    assert_false(approved(true));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_right_of_its_own),
    cmocka_unit_test(test_what_an_editor_may_change),
    cmocka_unit_test(test_a_deleted_token_comes_back),
    cmocka_unit_test(test_without_an_approval),
};

int main(void)
{
    return cmocka_run_group_tests(tests, setup, teardown);
}
