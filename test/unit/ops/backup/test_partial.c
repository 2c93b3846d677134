/* Reading parts of a backup in a real directory: one file, the last state of a deleted object, old changes.
 */
#include "unit.h"

#include "backup/changes.h"
#include "backup/copy.h"
#include "backup/restore_file.h"
#include "backup/run.h"
#include "codec/json.h"
#include "scratch.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)
#define ok(call) assert_int_equal(call, 0)

static struct scratch scratch;
static struct repository vault;
static json_t *copy;
static struct err err;

static int begin(void **state)
{
    json_auto_t *stored = json_object(), *index = NULL;
    (void)state;
    scratch_make(&scratch);
    repository_open(&vault, &(struct backup_options){.target = scratch.path}, "node", NULL);
    ok(chdir(scratch.path));
    sh("mkdir -p old/a old/db/deep live outside; chmod 750 old/db; seq 100000 >old/a/first; echo 1 "
       ">old/a/small;"
       "ln old/a/first old/db/second; echo 2 >old/db/deep/row; echo 3 >old/db2; ln -s ../outside old/link");
    return copy_folder(&(struct chunks){.vault = &vault, .stored = stored}, "old", &index, &copy, &err);
}

static int end(void **state)
{
    (void)state;
    json_decref(copy);
    repository_close(&vault);
    scratch_remove(&scratch);
    return 0;
}

static int restore(const char *path, const char *as, const char *flag)
{
    json_auto_t *request = json_pack("{sO ss ss*}", "copy", copy, "path", path, "as", as),
                *result = json_object();
    if (flag)
        json_object_set_new(request, flag, json_true());
    return restore_file(&vault, request, "live", result, &err);
}

static void a_directory_comes_alone_and_with_its_hard_links(void **state)
{
    (void)state;
    ok(restore("db", NULL, "dryRun"));
    sh("test -z \"$(ls -A live)\"; mkdir -p live/.katena-restore/copy/db/left-by-a-crash");
    ok(restore("/./db/", NULL, NULL));
    sh("diff -r old/db live/db; test \"$(ls -A live)\" = db");
}

static void missing_parents_get_their_modes(void **state)
{
    (void)state;
    ok(restore("db/deep/row", NULL, NULL));
    sh("cmp old/db/deep/row live/db/deep/row; test $(stat -c %a live/db) = 750; test ! -e live/db/second");
}

static void an_existing_file_is_never_lost(void **state)
{
    (void)state;
    sh("echo new >live/db2");
    assert_int_equal(restore("db2", NULL, NULL), ERR_EXISTS);
    ok(restore("db2", NULL, "overwrite"));
    sh("cmp old/db2 live/db2; grep -q new live/db2.before-restore-*");
}

static void a_damaged_backup_changes_nothing(void **state)
{
    (void)state;
    sh("echo new >live/a; find node/chunks -type f -size +20k -delete");
    assert_int_equal(restore("a", NULL, "overwrite"), ERR_NOT_FOUND);
    sh("grep -q new live/a; test \"$(ls -A live)\" = a");
}

static void no_path_leads_out_of_the_volume(void **state)
{
    (void)state;
    sh("echo own >outside/file; ln -s ../outside live/db; ln -s ../outside live/.katena-restore;"
       "ln -s ../outside/file live/db2");
    assert_int_equal(restore("db/second", NULL, "overwrite"), ERR_CONFLICT);
    assert_int_equal(restore("link/file", NULL, NULL), ERR_NOT_FOUND);
    assert_int_equal(restore("db2", "../outside/new", NULL), ERR_INVALID);
    assert_int_equal(restore("/", NULL, "overwrite"), ERR_INVALID);
    ok(restore("db2", NULL, "overwrite"));
    ok(restore("db", NULL, "overwrite"));
    ok(restore("link", NULL, NULL));
    sh("test \"$(ls -A outside)\" = file; grep -q own outside/file; test -L live/link; diff -r old/db "
       "live/db");
}

/* content NULL: it is deleted. */
static void put_change(struct buf *part, int64_t time_us, const char *name, const char *content)
{
    run_put_entry(part, time_us, !content,
                  &(struct state_object){.key = {"", "namespaces", "", name},
                                         .uid = "u",
                                         .encoding = TX_CONTENT_PLAIN,
                                         .content = (const uint8_t *)(content ?: ""),
                                         .content_len = strlen(content ?: "")});
}

static void put_run(int64_t run, const struct buf *part)
{
    ok(repository_put(&vault, run_part_name(run, 1).text, buf_str(part), part->len, &err));
    ok(repository_put(&vault, repository_numbered(RUN_HEADS, run).text, "{}", 2, &err));
}

static int64_t last_alive(const char *name, int64_t until_us)
{
    int64_t time_us;
    ok(run_last_alive(&vault, &(struct resource_key){"", "namespaces", "", name}, NULL, 0, until_us, &time_us,
                      &err));
    return time_us;
}

static void a_deletion_is_found_in_an_earlier_run(void **state)
{
    buf_auto struct buf part = BUF_INIT, empty = BUF_INIT;
    (void)state;
    put_change(&part, 0, "shop", "{}");
    put_change(&part, 0, "in-the-gap", "{}");
    put_change(&part, 110, "shop", NULL);
    put_change(&part, 120, "shop", "{}");
    put_change(&part, 130, "shop", "{\"metadata\": {\"deletionTimestamp\": \"t\"}}");
    put_change(&part, 140, "shop", NULL);
    put_run(100, &part);
    put_run(200, &empty);
    assert_int_equal(last_alive("shop", INT64_MAX), 129);
    assert_int_equal(last_alive("in-the-gap", INT64_MAX), 199);
    assert_int_equal(last_alive("never", INT64_MAX), 0);
    assert_int_equal(last_alive("shop", 115), 109);
    assert_int_equal(last_alive("shop", 125), 125);
    assert_int_equal(last_alive("shop", 99), 0);
}

static void damage_after_the_time_is_not_read(void **state)
{
    buf_auto struct buf part = BUF_INIT;
    (void)state;
    put_change(&part, 0, "shop", "{}");
    put_change(&part, 110, "shop", NULL);
    put_change(&part, 120, "other", "{}");
    put_run(100, &part);
    ok(repository_put(&vault, run_part_name(100, 2).text, "damaged", 7, &err));
    assert_int_equal(last_alive("shop", 115), 109);
}

static void changes_stay_as_long_as_the_oldest_run(void **state)
{
    buf_auto struct buf file = BUF_INIT;
    int64_t time_us;
    (void)state;
    put_run(25, &file);
    put_run(90, &file);
    for (int64_t at = 10; at <= 40; at += 10)
        ok(repository_put(&vault, repository_numbered("changes", at).text, "x", 1, &err));
    ok(changes_prune(&vault, 1, &err));
    ok(changes_load(&vault, 19, &file, &time_us, &err));
    assert_int_equal(time_us, 0);
    ok(changes_load(&vault, 25, &file, &time_us, &err));
    assert_int_equal(time_us, 20);
    assert_int_equal(changes_visit(&file, NULL, NULL, &err), ERR_CORRUPT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(a_directory_comes_alone_and_with_its_hard_links),
    TEST(missing_parents_get_their_modes),
    TEST(an_existing_file_is_never_lost),
    TEST(a_damaged_backup_changes_nothing),
    TEST(no_path_leads_out_of_the_volume),
    TEST(a_deletion_is_found_in_an_earlier_run),
    TEST(damage_after_the_time_is_not_read),
    TEST(changes_stay_as_long_as_the_oldest_run),
};
UNIT_MAIN(tests)
