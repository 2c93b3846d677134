/* How long links and sessions last, and how many there can be. */
#include "json_text.h"
#include "scratch.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "sessions/session_file.h"

#include <signal.h>
#include <sys/resource.h>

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

static void test_a_forgotten_sign_out_stays_final(void **state)
{
    (void)state;
    struct sessions *a = sessions_new(), *away = sessions_new();
    mem_auto char *secret = sign_in(a, 0);
    replicate(away, a, &(uint64_t){0}, 0);
    sessions_end(a, secret, 0);
    for (int i = 1; i <= SESSIONS_OF_USER_MAX; i++) {
        mem_auto char *later = sign_in(a, i);
        sessions_end(a, later, i);
    }
    replicate(a, away, &(uint64_t){0}, 100);
    replicate(away, a, &(uint64_t){0}, 100);
    assert_false(holds(a, secret, false, 100) || holds(away, secret, false, 100));
    sessions_free(a);
    sessions_free(away);
}

/* The credential that a node has after a start with this directory. */
static json_t *after_restart(const char *dir, const char *ca, const char *secret, int64_t now_s)
{
    struct sessions *sessions = sessions_new();
    session_file_close(session_file_open(dir, ca, sessions, now_s));
    json_t *credential = sessions_find(sessions, secret, false, now_s);
    assert_int_equal(sessions_is_restored(sessions, secret), credential != NULL);
    sessions_free(sessions);
    return credential;
}

static void test_the_file_restores_sessions_and_reveals_nothing(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make(&dir);
    struct sessions *sessions = sessions_new();
    struct session_file *file = session_file_open(dir.path, "ca", sessions, 0);
    json_auto_t *credential = jq("{'username':'jane','token':'hunter2'}");
    mem_auto char *link = sessions_link(sessions, credential, INT64_MAX, 0, NULL);
    mem_auto char *secret = sessions_begin(sessions, link, 0), *ended = sign_in(sessions, 0);
    mem_auto char *path = mem_printf("%s/sessions.json", dir.path);
    buf_auto struct buf text = BUF_INIT;
    sessions_end(sessions, ended, 0);
    assert_int_equal(session_file_save(file, 0, NULL) ?: file_read(&text, path, NULL), 0);
    assert_null(strstr(buf_str(&text), "hunter2"));
    assert_null(strstr(buf_str(&text), secret + strlen(SESSIONS_PREFIX)));
    json_auto_t *restored = after_restart(dir.path, "ca", secret, 1);
    assert_true(json_equal(restored, credential));
    assert_null(after_restart(dir.path, "ca", ended, 1));
    assert_null(after_restart(dir.path, "ca", secret, SESSIONS_SESSION_S));
    assert_null(after_restart(dir.path, "another ca", secret, 1));

    memset(strstr(buf_str(&text), "encryptedToken") + 20, '/', 8);
    assert_int_equal(file_replace(path, text.data, text.len, NULL), 0);
    struct sessions *damaged = sessions_new();
    session_file_close(session_file_open(dir.path, "ca", damaged, 1));
    assert_false(holds(damaged, secret, false, 1));
    assert_int_equal(file_replace(path, text.data, text.len / 2, NULL), 0);
    assert_null(after_restart(dir.path, "ca", secret, 1));
    session_file_close(file);
    sessions_free(sessions);
    sessions_free(damaged);
    scratch_remove(&dir);
}

static void test_a_sign_out_on_a_full_disk_stays_final(void **state)
{
    (void)state;
    struct scratch dir;
    struct rlimit limit;
    scratch_make(&dir);
    struct sessions *sessions = sessions_new();
    struct session_file *file = session_file_open(dir.path, "ca", sessions, 0);
    mem_auto char *secret = sign_in(sessions, 0);
    assert_int_equal(session_file_save(file, 0, NULL), 0);
    sessions_end(sessions, secret, 0);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &limit);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, limit.rlim_max});
    int rc = session_file_save(file, 0, NULL);
    setrlimit(RLIMIT_FSIZE, &limit);
    assert_int_equal(rc, 0);
    assert_null(after_restart(dir.path, "ca", secret, 1));
    session_file_close(file);
    sessions_free(sessions);
    scratch_remove(&dir);
}

static void test_a_node_of_0_6_learns_of_a_stored_sign_out(void **state)
{
    (void)state;
    const char *secret = SESSIONS_PREFIX "0123456789abcdef0123456789abcdef";
    json_auto_t *theirs =
        jq("{'secret':'%s','since':0,'until':99,'credential':{'username':'jane','token':'t'}}", secret);
    struct sessions *before = sessions_new(), *after = sessions_new();
    assert_false(sessions_merge(before, theirs, 0));
    json_auto_t *passed_on = sessions_changes(before, &(uint64_t){0}, 0);
    assert_string_equal(json_str(json_array_get(passed_on, 0), "credential", "token"), "t");
    sessions_end(before, secret, 0);
    json_auto_t *stored = sessions_export(before, false, 0);
    sessions_restore(after, stored, 0);
    assert_true(sessions_merge(after, theirs, 0));
    json_auto_t *changes = sessions_changes(after, &(uint64_t){1}, 0);
    assert_string_equal(json_str(json_array_get(changes, 0), "secret"), secret);
    assert_true(json_bool_at(json_array_get(changes, 0), "ended"));
    sessions_free(before);
    sessions_free(after);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_forgotten_sign_out_stays_final),
    cmocka_unit_test(test_the_file_restores_sessions_and_reveals_nothing),
    cmocka_unit_test(test_a_sign_out_on_a_full_disk_stays_final),
    cmocka_unit_test(test_a_node_of_0_6_learns_of_a_stored_sign_out),
    cmocka_unit_test(test_other_nodes_get_sessions_but_no_links),
    cmocka_unit_test(test_a_node_that_missed_a_sign_out_does_not_undo_it),
    cmocka_unit_test(test_old_sessions_of_another_node_push_out_no_newer_ones),
    cmocka_unit_test(test_service_accounts_keep_nobody_out),
    cmocka_unit_test(test_an_administrator_always_gets_in),
    cmocka_unit_test(test_they_end),
    cmocka_unit_test(test_nobody_pushes_another_out),
};
UNIT_MAIN(tests)
