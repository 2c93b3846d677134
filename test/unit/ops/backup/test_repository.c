/* What a backup is made of, in a real folder. */
#include "unit.h"

#include "backup/copy.h"
#include "backup/point.h"
#include "backup/restore_internal.h"
#include "backup/run.h"
#include "backup/volumes_plan.h"
#include "base/mem.h"
#include "codec/json.h"
#include "scratch.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)
#define ok(call) assert_int_equal(call, 0)

static struct scratch scratch;
static struct repository vault;
static struct err err;

static int begin(void **state)
{
    (void)state;
    scratch_make(&scratch);
    repository_open(&vault, &(struct backup_options){.target = scratch.path, .key_bytes = {1}}, "node", NULL);
    return chdir(scratch.path) || system("mkdir a b");
}

static int end(void **state)
{
    (void)state;
    repository_close(&vault);
    scratch_remove(&scratch);
    return 0;
}

static void a_file_opens_only_whole_and_under_its_name(void **state)
{
    buf_auto struct buf back = BUF_INIT;
    (void)state;
    ok(repository_put(&vault, "one", "text", 4, &err));
    ok(repository_get(&vault, "one", &back, &err));
    assert_string_equal(back.data, "text");
    sh("cp node/one node/two; truncate -s -1 node/one");
    assert_int_equal(repository_get(&vault, "one", &back, &err), ERR_CORRUPT);
    assert_int_equal(repository_get(&vault, "two", &back, &err), ERR_CORRUPT);
}

/* Returns how many chunks there are then. */
static size_t make_point(int64_t time_us)
{
    json_auto_t *stored = json_object(), *index = NULL, *copy = NULL;
    struct chunks to = {.vault = &vault, .stored = stored};
    ok(chunks_list(&vault, stored, &err));
    ok(copy_folder(&to, "a", &index, &copy, &err));
    json_auto_t *point = json_pack("{s{sO}}", "volumes", "v", copy);
    ok(repository_put_json(&vault, repository_numbered(POINTS, time_us).text, point, &err));
    return json_object_size(stored);
}

static void what_is_the_same_is_stored_once_and_outlives_pruning(void **state)
{
    json_auto_t *point = NULL;
    int64_t time_us;
    (void)state;
    sh("seq 400000 >a/rows; echo x >a/holes; truncate -s 5M a/holes; echo y >>a/holes; truncate -s 9M "
       "a/holes");
    size_t first = make_point(10);
    sh("sed -i '1i inserted' a/rows");
    size_t both = make_point(20);
    assert_int_equal(both - first, 6); /* a chunk and its list, of the file, the pack and the index */
    assert_int_equal(make_point(40), both);
    make_point(50);
    ok(points_prune(&vault, 15, NULL, &err));
    ok(point_load(&vault, 19, &point, &time_us, &err));
    assert_null(point);
    ok(point_load(&vault, 25, &point, &time_us, &err));
    ok(copy_folder_back(&vault, json_at(point, "volumes", "v"), "b", &err));
    sh("diff -r a b");
    assert_int_equal(make_point(60), first);
    json_auto_t *damaged = json_array();
    ok(point_verify(&vault, point, damaged, &err));
    sh("truncate -s -1 $(ls -S node/chunks/*/* | head -1)");
    assert_int_equal(point_verify(&vault, point, damaged, &err), ERR_CORRUPT);
}

static void a_leap_of_the_clock_expires_nothing(void **state)
{
    int64_t times[] = {10, 20, 30, 1000000};
    (void)state;
    assert_int_equal(numbers_expired(&(struct numbers){times, 4}, 15), 0);
    assert_int_equal(numbers_expired(&(struct numbers){times, 4}, 10), 1);
}

static void put_part(int64_t number, int64_t time_us, bool deleted, const char *name)
{
    const uint8_t none[1] = {0};
    const struct state_object object = {
        .key = {"", "pods", "shop", name}, .uid = "u", .content = none, .lock = none, .terms = none};
    buf_auto struct buf part = BUF_INIT;
    run_put_entry(&part, time_us, deleted, &object);
    ok(repository_put(&vault, run_part_name(100, number).text, part.data, part.len, &err));
}

static int objects_at(int64_t time_us)
{
    moment_auto struct moment moment;
    return moment_load(&moment, &vault, time_us, &err) ?: (int)json_object_size(moment.records);
}

static void a_gap_tells_the_last_whole_moment(void **state)
{
    json_auto_t *head = json_pack("{si}", "base", 1);
    (void)state;
    put_part(1, 0, false, "a");
    put_part(2, 110, false, "b");
    put_part(3, 120, true, "a");
    put_part(5, 140, true, "b");
    ok(repository_put_json(&vault, repository_numbered(RUN_HEADS, 100).text, head, &err));
    assert_int_equal(objects_at(99), ERR_NOT_FOUND);
    assert_int_equal(objects_at(109), 1);
    assert_int_equal(objects_at(110), 2);
    assert_int_equal(objects_at(INT64_MAX), ERR_NOT_FOUND);
    assert_non_null(strstr(err.message, "--at 1970-01-01T00:00:00.000120Z"));
    assert_int_equal(objects_at(120), 1);
}

static int refuse_list(struct target *target, const char *folder, json_t *names, struct err *why)
{
    (void)target;
    (void)names;
    return err_set(why, ERR_UNAVAILABLE, "403 AccessDenied: \"%s\"", folder);
}

/* As with S3 credentials for the prefix of one node. */
static void a_restore_needs_no_right_to_the_backups_of_others(void **state)
{
    struct restore r = {.vault = &vault,
                        .at_us = RESTORED_NEWEST,
                        .joins = true,
                        .report = fopen("report", "we"),
                        .moment.records = json_object(),
                        .lock = -1};
    (void)state;
    ok(repository_claim(&vault, "uid", &err));
    vault.target->list = refuse_list;
    ok(restore_choose_moment(&r, &err));
    assert_null(r.cluster);
    restore_begin_cluster(&r, (const uint8_t[HASH_SIZE]){1});
    assert_non_null(r.cluster);
    ok(fclose(r.report));
    restore_free(&r);
    sh("test $(grep -c '^warning: .*AccessDenied' report) = 2");
}

static json_t *volume(const char *source, const char *claim)
{
    return json_pack("{s{s{ss} s{ss}}}", "spec", source, "path", "/data", "claimRef", "name", claim);
}

static json_t *pod(const char *one, const char *other)
{
    return json_pack("{s{s[{s{ss}} {s{ss}}]}}", "spec", "volumes", "persistentVolumeClaim", "claimName", one,
                     "persistentVolumeClaim", "claimName", other);
}

static void pods_that_share_a_volume_rest_together(void **state)
{
    json_auto_t *volumes = json_pack("[ooooo]", volume("local", "a"), volume("local", "alone"),
                                     volume("local", "c"), volume("local", "b"), volume("hostPath", "logs"));
    json_auto_t *pods = json_pack("[ooo]", pod("b", "c"), pod("a", "b"), pod("logs", "other"));
    json_auto_t *groups = backup_groups(volumes, pods, NULL);
    (void)state;
    assert_int_equal(json_array_size(groups), 2);
    assert_int_equal(json_array_size(json_at(json_array_get(groups, 0), "volumes")), 3);
    assert_int_equal(json_array_size(json_at(json_array_get(groups, 0), "pods")), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(a_file_opens_only_whole_and_under_its_name),
    TEST(what_is_the_same_is_stored_once_and_outlives_pruning),
    TEST(a_leap_of_the_clock_expires_nothing),
    TEST(a_gap_tells_the_last_whole_moment),
    TEST(a_restore_needs_no_right_to_the_backups_of_others),
    TEST(pods_that_share_a_volume_rest_together),
};
UNIT_MAIN(tests)
