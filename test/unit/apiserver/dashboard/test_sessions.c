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

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_service_accounts_keep_nobody_out),
    cmocka_unit_test(test_an_administrator_always_gets_in),
    cmocka_unit_test(test_they_end),
    cmocka_unit_test(test_nobody_pushes_another_out),
};
UNIT_MAIN(tests)
