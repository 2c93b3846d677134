/*
 * Requests in the middle of a reorg that has rolled back roles, bindings or service accounts.
 *
 * Tier: full
 */
#include "switch_guards.h"

#include "request/authn.h"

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

static const struct CMUnitTest tests[] = {
    TEST(test_a_binding_that_was_deleted),
    TEST(test_a_rule_that_was_deleted),
    TEST(test_a_right_that_another_binding_gives),
    TEST(test_tokens),
};

UNIT_MAIN(tests)
