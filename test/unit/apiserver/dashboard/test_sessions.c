/* How long links and sessions last, and how many there can be. */
#include "json_text.h"

#include "base/mem.h"
#include "dashboard/sessions.h"

static char *link_for(struct sessions *sessions, int user, int64_t until_s, int64_t now_s)
{
    json_auto_t *credential = jq("{'username':'user-%d'}", user);
    return sessions_link(sessions, credential, until_s, now_s, NULL);
}

static bool holds(struct sessions *sessions, const char *secret, bool link, int64_t now_s)
{
    json_auto_t *credential = sessions_find(sessions, secret, link, now_s);
    return credential;
}

static void test_they_end(void **state)
{
    (void)state;
    struct sessions *sessions = sessions_new();
    mem_auto char *link = link_for(sessions, 0, INT64_MAX, 0), *brief = link_for(sessions, 0, 5, 0);
    assert_null(sessions_begin(sessions, link, SESSIONS_LINK_S));
    mem_auto char *secret = sessions_begin(sessions, link, 1), *of_brief = sessions_begin(sessions, brief, 1);
    assert_null(sessions_begin(sessions, secret, 1));
    assert_true(holds(sessions, secret, false, SESSIONS_SESSION_S));
    assert_false(holds(sessions, secret, false, SESSIONS_SESSION_S + 1));
    assert_true(holds(sessions, of_brief, false, 4));
    assert_false(holds(sessions, of_brief, false, 5));
    assert_false(holds(sessions, SESSIONS_PREFIX, false, 1));
    sessions_free(sessions);
}

static void test_nobody_pushes_another_out(void **state)
{
    (void)state;
    struct sessions *sessions = sessions_new();
    mem_auto char *other = link_for(sessions, 0, INT64_MAX, 0), *first = link_for(sessions, 1, INT64_MAX, 0);
    for (int i = 0; i < SESSIONS_OF_USER_MAX; i++)
        free(link_for(sessions, 1, INT64_MAX, 0));
    assert_false(holds(sessions, first, true, 0));
    for (int user = 2; user < SESSIONS_MAX; user++)
        free(link_for(sessions, user, INT64_MAX, 0));
    assert_null(link_for(sessions, -1, INT64_MAX, 0));
    assert_true(holds(sessions, other, true, 0));
    mem_auto char *later = link_for(sessions, -1, INT64_MAX, SESSIONS_LINK_S);
    assert_non_null(later);
    sessions_free(sessions);
}

static char *link_for_account(struct sessions *sessions, const char *namespace, int account)
{
    json_auto_t *credential = jq("{'username':'system:serviceaccount:%s:a%d'}", namespace, account);
    return sessions_link(sessions, credential, INT64_MAX, 0, NULL);
}

static void test_service_accounts_keep_nobody_out(void **state)
{
    (void)state;
    struct sessions *sessions = sessions_new();
    mem_auto char *user = link_for(sessions, 0, INT64_MAX, 0), *modest = link_for_account(sessions, "a", 0);
    for (int i = 0; i < 2 * SESSIONS_MAX; i++)
        free(link_for_account(sessions, "greedy", i));
    mem_auto char *late = link_for(sessions, 1, INT64_MAX, 0), *other = link_for_account(sessions, "b", 0);
    assert_true(late && other);
    assert_true(holds(sessions, user, true, 0));
    assert_true(holds(sessions, modest, true, 0));
    sessions_free(sessions);
}

static void test_an_administrator_always_gets_in(void **state)
{
    (void)state;
    struct sessions *sessions = sessions_new();
    json_auto_t *admin = jq("{'username':'root','groups':['system:masters']}");
    for (int user = 0; user < SESSIONS_MAX; user++)
        free(link_for(sessions, user, INT64_MAX, 0));
    mem_auto char *link = sessions_link(sessions, admin, INT64_MAX, 0, NULL);
    assert_non_null(link);
    sessions_free(sessions);
}

static char *sign_in(struct sessions *sessions, int64_t now_s)
{
    mem_auto char *link = link_for(sessions, 0, INT64_MAX, now_s);
    return sessions_begin(sessions, link, now_s);
}

/* Returns the number of changes. */
static size_t replicate(struct sessions *to, struct sessions *from, uint64_t *version, int64_t now_s)
{
    json_auto_t *changes = sessions_changes(from, version, now_s);
    for (size_t i = 0; i < json_array_size(changes); i++)
        sessions_merge(to, json_array_get(changes, i), now_s);
    return json_array_size(changes);
}

static void test_other_nodes_get_sessions_but_no_links(void **state)
{
    (void)state;
    struct sessions *a = sessions_new(), *b = sessions_new();
    uint64_t to_a = 0, to_b = 0;
    mem_auto char *link = link_for(a, 0, INT64_MAX, 0), *secret = sign_in(a, 0);
    assert_int_equal(replicate(a, b, &to_a, 1), 0);
    assert_int_equal(replicate(b, a, &to_b, 1), 1);
    assert_int_equal(replicate(b, a, &to_b, 1) + replicate(a, b, &to_a, 1), 0);
    assert_null(sessions_begin(b, link, 1));
    assert_true(holds(b, secret, false, 1));
    assert_false(holds(b, secret, false, SESSIONS_SESSION_S));
    sessions_end(b, secret, 2);
    assert_int_equal(replicate(a, b, &to_a, 2), 1);
    assert_false(holds(a, secret, false, 2));
    sessions_free(a);
    sessions_free(b);
}

static void test_a_node_that_missed_a_sign_out_does_not_undo_it(void **state)
{
    (void)state;
    struct sessions *a = sessions_new(), *away = sessions_new();
    mem_auto char *secret = sign_in(a, 0);
    replicate(away, a, &(uint64_t){0}, 0);
    sessions_end(a, secret, 1);
    assert_int_equal(replicate(a, away, &(uint64_t){0}, 2), 1);
    assert_false(holds(a, secret, false, 2));
    replicate(away, a, &(uint64_t){0}, 2);
    assert_false(holds(away, secret, false, 2));
    sessions_free(a);
    sessions_free(away);
}

static void test_old_sessions_of_another_node_push_out_no_newer_ones(void **state)
{
    (void)state;
    struct sessions *a = sessions_new(), *b = sessions_new();
    for (int i = 0; i < SESSIONS_OF_USER_MAX; i++)
        free(sign_in(b, i));
    mem_auto char *newest = sign_in(a, 100);
    replicate(a, b, &(uint64_t){0}, 100);
    assert_true(holds(a, newest, false, 100));
    assert_int_equal(replicate(b, a, &(uint64_t){0}, 100), SESSIONS_OF_USER_MAX);
    assert_true(holds(b, newest, false, 100));
    sessions_free(a);
    sessions_free(b);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_other_nodes_get_sessions_but_no_links),
    cmocka_unit_test(test_a_node_that_missed_a_sign_out_does_not_undo_it),
    cmocka_unit_test(test_old_sessions_of_another_node_push_out_no_newer_ones),
    cmocka_unit_test(test_service_accounts_keep_nobody_out),
    cmocka_unit_test(test_an_administrator_always_gets_in),
    cmocka_unit_test(test_they_end),
    cmocka_unit_test(test_nobody_pushes_another_out),
};
UNIT_MAIN(tests)
