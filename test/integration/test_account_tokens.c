/* For how long, for whom, and with which objects a service account token is valid. */
#include "api_admin.h"

#include "context/profile.h"
#include "request/authn.h"

#define DAY_S 86400
#define YEAR_S (365 * DAY_S)

static struct api_fixture api;
static struct err err;

static int set_up(void **state)
{
    (void)state;
    admin_open(&api);
    admin_create(&api, "serviceaccounts", "{'metadata':{'name':'default'}}");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    api_fixture_close(&api);
    return 0;
}

/* Takes the spec of a TokenRequest, and returns its status. */
static json_t *request_token(json_t *spec)
{
    json_auto_t *request =
        admin_ask(&api, API_CREATE, "serviceaccounts/token", "default", json_pack("{so}", "spec", spec));
    return json_incref(json_at(request, "status"));
}

/* audience NULL: the API's own. */
static bool is_accepted(const json_t *status, const char *audience, int64_t now_s)
{
    struct api_identity who = {0};
    int rc = api_authn_bearer(api.server, json_str(status, "token"), audience ? &audience : NULL,
                              audience != NULL, now_s, &who, &err);
    if (rc)
        assert_int_equal(rc, ERR_UNAUTHORIZED);
    else
        assert_string_equal(who.name, "system:serviceaccount:default:default");
    api_identity_free(&who);
    return !rc;
}

static int64_t expiry_s(const json_t *status)
{
    return kube_time(json_str(status, "expirationTimestamp")) / 1000000;
}

static void test_an_expired_token_is_refused(void **state)
{
    (void)state;
    json_auto_t *token = request_token(jq("{'expirationSeconds':600}"));
    assert_true(is_accepted(token, NULL, expiry_s(token) - 1));
    assert_false(is_accepted(token, NULL, expiry_s(token)));
    assert_contains(err.message, "has expired");
    assert_false(is_accepted(token, NULL, expiry_s(token) + 86400));
}

/* As in Kubernetes, the clock of the server that issued it may be a minute ahead. */
static void test_a_token_from_the_future_is_refused(void **state)
{
    (void)state;
    json_auto_t *token = request_token(jq("{'expirationSeconds':600}"));
    int64_t issued_s = expiry_s(token) - 600;
    assert_true(is_accepted(token, NULL, issued_s - 60));
    assert_false(is_accepted(token, NULL, issued_s - 61));
    assert_contains(err.message, "not valid yet");
}

static void test_a_token_is_valid_only_for_its_audience(void **state)
{
    (void)state;
    json_auto_t *token = request_token(jq("{'audiences':['vault']}"));
    assert_true(is_accepted(token, "vault", time(NULL)));
    assert_false(is_accepted(token, "other", time(NULL)));
    assert_false(is_accepted(token, NULL, time(NULL)));
}

static void test_a_token_ends_with_the_object_that_it_is_bound_to(void **state)
{
    (void)state;
    static const struct {
        const char *kind, *resource, *rest;
    } objects[] = {{"Pod", "pods", ",'spec':{'containers':[{'name':'c','image':'i'}]}"},
                   {"Secret", "secrets", ""},
                   {"Node", "nodes", ""}};
    for (size_t i = 0; i < sizeof(objects) / sizeof(*objects); i++) {
        json_auto_t *object = jq("{'metadata':{'name':'bound'}%s}", objects[i].rest);
        admin_add(&api, objects[i].resource, json_incref(object));
        json_auto_t *token = request_token(
            jq("{'boundObjectRef':{'apiVersion':'v1','kind':'%s','name':'bound'}}", objects[i].kind));
        assert_true(is_accepted(token, NULL, time(NULL)));
        admin_delete(&api, objects[i].resource, "bound");
        assert_false(is_accepted(token, NULL, time(NULL)));
        admin_add(&api, objects[i].resource, json_incref(object));
        assert_false(is_accepted(token, NULL, time(NULL)));
    }
}

static void test_a_token_is_not_valid_for_a_new_account_of_the_same_name(void **state)
{
    (void)state;
    json_auto_t *token = request_token(jq("{}"));
    admin_delete(&api, "serviceaccounts", "default");
    admin_create(&api, "serviceaccounts", "{'metadata':{'name':'default'}}");
    assert_false(is_accepted(token, NULL, time(NULL)));
}

static void test_the_token_of_a_pod_outlasts_the_node_of_a_server(void **state)
{
    (void)state;
    admin_create(&api, "nodes", "{'metadata':{'name':'server'}}");
    admin_create(
        &api, "pods",
        "{'metadata':{'name':'web'},'spec':{'nodeName':'server','containers':[{'name':'c','image':'i'}]}}");
    json_auto_t *token =
        request_token(jq("{'boundObjectRef':{'apiVersion':'v1','kind':'Pod','name':'web'}}"));
    admin_delete(&api, "nodes", "server");
    assert_true(is_accepted(token, NULL, time(NULL)));
}

static json_t *request_for_pod(const char *name, int seconds, const char *audiences)
{
    if (!admin_has(&api, "pods", name))
        admin_create(
            &api, "pods",
            "{'metadata':{'name':'%s'},'spec':{'nodeName':'n','containers':[{'name':'c','image':'i'}]}}",
            name);
    return request_token(jq("{'expirationSeconds':%d,'audiences':[%s],'boundObjectRef':{'apiVersion':'v1','"
                            "kind':'Pod','name':'%s'}}",
                            seconds, audiences, name));
}

/* For programs that read it only once. The status makes the kubelet replace it within the hour. */
static void test_the_token_that_admission_adds_lasts_a_year(void **state)
{
    (void)state;
    int64_t before_s = time(NULL);
    json_auto_t *token = request_for_pod("once", 3607, "");
    int64_t issued_s = expiry_s(token) - 3607;
    assert_in_range(issued_s, before_s, time(NULL) + 1);
    assert_true(is_accepted(token, NULL, issued_s + YEAR_S - 1));
    assert_false(is_accepted(token, NULL, issued_s + YEAR_S));
    admin_delete(&api, "pods", "once");
    assert_false(is_accepted(token, NULL, issued_s));
}

static void test_no_other_token_is_extended(void **state)
{
    (void)state;
    json_auto_t *hour = request_for_pod("other", 3600, ""),
                *unbound = request_token(jq("{'expirationSeconds':3607}"));
    mem_auto char *both = mem_printf("'%s','vault'", *api_profile()->audiences);
    json_auto_t *shared = request_for_pod("other", 3607, both);
    assert_false(is_accepted(hour, NULL, expiry_s(hour)));
    assert_false(is_accepted(unbound, NULL, expiry_s(unbound)));
    assert_true(is_accepted(shared, NULL, expiry_s(shared) - 1));
    assert_false(is_accepted(shared, NULL, expiry_s(shared)));
}

/* A finalizer, or a node that is gone, may keep such a pod for ever. */
static void test_the_extension_ends_with_the_grace_period_of_a_deleted_pod(void **state)
{
    (void)state;
    json_auto_t *token = request_for_pod("stuck", 3607, "");
    json_decref(admin_ask(&api, API_DELETE, "pods", "stuck", jq("{'gracePeriodSeconds':%d}", DAY_S)));
    int64_t end_s = kube_time(admin_read(&api, "pods", "stuck", "metadata", "deletionTimestamp")) / 1000000;
    assert_true(is_accepted(token, NULL, end_s + 60));
    assert_false(is_accepted(token, NULL, end_s + 61));
    assert_contains(err.message, "has been deleted");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_expired_token_is_refused),
    cmocka_unit_test(test_a_token_from_the_future_is_refused),
    cmocka_unit_test(test_a_token_is_valid_only_for_its_audience),
    cmocka_unit_test(test_a_token_ends_with_the_object_that_it_is_bound_to),
    cmocka_unit_test(test_a_token_is_not_valid_for_a_new_account_of_the_same_name),
    cmocka_unit_test(test_the_token_of_a_pod_outlasts_the_node_of_a_server),
    cmocka_unit_test(test_the_token_that_admission_adds_lasts_a_year),
    cmocka_unit_test(test_no_other_token_is_extended),
    cmocka_unit_test(test_the_extension_ends_with_the_grace_period_of_a_deleted_pod),
};
SHARED_MAIN(tests, set_up, tear_down)
