/* Rounds find damage in a real directory, and repair it from the volume. */
#include "unit.h"

#include "backup/point.h"
#include "backup/round_internal.h"
#include "backup/run.h"
#include "fake_client.h"
#include "json_text.h"
#include "scratch.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)
#define ok(call) assert_int_equal(call, 0)
#define LARGEST "$(ls -S node/chunks/*/* | head -1)"

static struct scratch scratch;
static struct backup_options options;
static struct repository vault;
static struct fake_client *api;
static struct round_memory memory;
static int64_t points;
static struct err err;
static _Atomic int64_t final_us;
static int failure; /* of the last round */

static int begin(void **state)
{
    (void)state;
    scratch_make_in_memory(&scratch);
    options = (struct backup_options){.target = scratch.path, .every_us = INT64_C(900000000)};
    repository_open(&vault, &options, "node", NULL);
    memory = (struct round_memory){0};
    points = 0;
    final_us = 0;
    api = fake_client_new();
    json_auto_t *node = jq("{'metadata':{'name':'node'}}");
    json_auto_t *volume = jq("{'metadata':{'name':'v'},'spec':{'local':{'path':'%s/data'},"
                             "'claimRef':{'namespace':'shop','name':'db'}}}",
                             scratch.path);
    ok(client_create(&api->base, &kube_nodes, NULL, node, NULL, NULL));
    ok(client_create(&api->base, &(struct client_resource){"", "v1", "persistentvolumes"}, NULL, volume, NULL,
                     NULL));
    return chdir(scratch.path) || system("mkdir data; head -c 1M /dev/urandom >data/table");
}

static int end(void **state)
{
    (void)state;
    round_memory_free(&memory);
    fake_client_free(api);
    repository_close(&vault);
    scratch_remove(&scratch);
    return 0;
}

/* A file that has long been unchanged is taken from the index, by this stamp. */
static void settle(struct chunks *chunks, json_t *copy)
{
    json_auto_t *index = NULL;
    chunk_writer_auto struct chunk_writer writer;
    buf_auto struct buf text = BUF_INIT;
    char stream[CHUNK_NAME_MAX];
    struct stat st;
    ok(stat("data/table", &st));
    ok(copy_folder_index(&vault, copy, &index, &err));
    buf_printf(&text, "{\"%ju %jd %jd.%ld\":\"%s\"}", (uintmax_t)st.st_ino, (intmax_t)st.st_size,
               (intmax_t)st.st_ctime, st.st_ctim.tv_nsec,
               json_string_value(json_object_iter_value(json_object_iter(index))));
    chunks_begin(&writer, chunks);
    ok(chunks_write(&writer, text.data, text.len, &err) ?: chunks_finish(&writer, stream, &err));
    json_set_str(copy, "index", stream);
}

/* A final round does not scrub. */
static int try_round(bool scrubs, json_t *problems)
{
    json_auto_t *stored = json_object(), *damaged = json_object(), *point = NULL;
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    const struct backup_setup setup = {
        .options = &options, .client = &api->base, .data_dir = scratch.path, .node_name = "node"};
    struct round round = {.setup = &setup,
                          .node_lock = &lock,
                          .chunks = {.vault = &vault, .stored = stored},
                          .problems = problems,
                          .final = !scrubs,
                          .final_us = &final_us,
                          .memory = &memory,
                          .damaged = damaged};
    ok(point_load(&vault, INT64_MAX, &point, &(int64_t){0}, &err));
    round.point = point = point ?: json_object();
    ok(chunks_list(&vault, stored, &err) ?: round_find_damage(&round, &err));
    round_volumes(&round);
    failure = round.failure.code;
    if (!failure && !json_object_size(problems))
        settle(&round.chunks, json_at(point, "volumes", "v"));
    ok(repository_put_json(&vault, repository_numbered(POINTS, ++points).text, point, &err));
    return round_settle_damage(&round, &err);
}

static int run_round(bool scrubs)
{
    json_auto_t *problems = json_object();
    int rc = try_round(scrubs, problems);
    ok(failure);
    return rc;
}

static int verify(int64_t time_us)
{
    json_auto_t *point = NULL, *damaged = json_array(), *listed = json_array();
    ok(point_load(&vault, time_us, &point, &time_us, &err));
    int rc = point_verify(&vault, point, damaged, &err);
    ok(point_list_damaged(&vault, point, listed, &err));
    assert_true(json_equal(damaged, listed));
    assert_string_equal(json_or_empty_(json_array_get(damaged, 0)), rc ? "volume of shop/db" : "");
    return rc;
}

static void assert_repaired(void)
{
    sh("test -z \"$(ls node/damaged)\"");
    ok(verify(1));
    ok(verify(points));
    assert_null(memory.report);
}

static void a_round_finds_and_repairs_damage_by_itself(void **state)
{
    (void)state;
    ok(run_round(true));
    sh("truncate -s -1 " LARGEST);
    ok(run_round(true));
    assert_repaired();
}

static void a_verification_records_all_damage_for_the_next_round(void **state)
{
    (void)state;
    sh("head -c 5M /dev/urandom >data/table");
    ok(run_round(false));
    sh("truncate -s -1 $(ls -S node/chunks/*/* | head -2)");
    assert_int_equal(verify(1), ERR_CORRUPT);
    sh("test $(ls node/damaged | wc -l) = 2");
    ok(run_round(false));
    assert_repaired();
}

static void a_chunk_that_has_vanished_is_stored_again(void **state)
{
    (void)state;
    ok(run_round(true));
    sh("rm " LARGEST);
    ok(run_round(true));
    assert_repaired();
}

static void damage_to_old_data_is_reported_until_its_point_is_pruned(void **state)
{
    (void)state;
    ok(run_round(true));
    sh("truncate -s -1 " LARGEST "; head -c 300k /dev/urandom >data/table");
    for (int i = 0; i < 3; i++) {
        ok(run_round(true));
        assert_non_null(strstr(memory.report ?: "", "volume of shop/db"));
    }
    ok(verify(points));
    ok(points_prune(&vault, 1, NULL, &err));
    ok(run_round(true));
    assert_null(memory.report);
    sh("test -z \"$(ls node/damaged)\"");
}

static void a_round_fails_while_its_own_point_is_damaged(void **state)
{
    (void)state;
    ok(run_round(true));
    sh("truncate -s -1 " LARGEST "; rm -r data");
    for (int i = 0; i < 2; i++)
        assert_int_equal(run_round(true), ERR_CORRUPT);
}

static int (*get_from_folder)(struct target *target, const char *name, struct buf *out, struct err *err);

/* As a bucket that has moved them to an archive. */
static int refuse_chunks(struct target *target, const char *name, struct buf *out, struct err *why)
{
    return strstr(name, "/chunks/") ? err_set(why, ERR_UNAVAILABLE, "403 InvalidObjectState")
                                    : get_from_folder(target, name, out, why);
}

static void a_scrub_that_cannot_read_does_not_prevent_the_copies(void **state)
{
    (void)state;
    json_auto_t *problems = json_object();
    ok(run_round(true));
    get_from_folder = vault.target->get;
    vault.target->get = refuse_chunks;
    sh("ls node/chunks/*/* >before; head -c 300k /dev/urandom >data/table");
    ok(try_round(true, problems));
    assert_int_equal(failure, ERR_UNAVAILABLE);
    vault.target->get = get_from_folder;
    sh("test $(ls node/chunks/*/* | wc -l) -gt $(wc -l <before)");
    ok(verify(points));
}

static void a_shutdown_does_not_wait_for_the_scrub(void **state)
{
    (void)state;
    ok(run_round(true));
    final_us = 1;
    ok(run_round(true));
    assert_string_equal(memory.cursor, "");
}

static void a_round_that_cannot_list_the_volumes_claims_no_copy(void **state)
{
    (void)state;
    json_auto_t *problems = json_object();
    ok(client_delete(&api->base, &kube_nodes, NULL, "node", NULL, NULL));
    try_round(false, problems);
    assert_non_null(json_str(problems, ROUND_ALL_VOLUMES));
}

static bool is_run_damaged(void)
{
    buf_auto struct buf record = BUF_INIT;
    ok(run_scrub(&vault, &memory.part_cursor, 2, &err));
    return !repository_get(&vault, run_damage_name(100).text, &record, &err);
}

static void damaged_and_missing_parts_of_a_run_are_recorded(void **state)
{
    (void)state;
    ok(repository_put(&vault, repository_numbered(RUN_HEADS, 100).text, "{}", 2, &err));
    for (int part = 1; part <= 4; part++)
        ok(repository_put(&vault, run_part_name(100, part).text, "", 0, &err));
    sh("truncate -s -1 node/objects/*/*4");
    assert_false(is_run_damaged());
    assert_true(is_run_damaged());
    sh("rm node/damaged-runs/* node/objects/*/*4 node/objects/*/*2");
    assert_true(is_run_damaged());
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(a_round_finds_and_repairs_damage_by_itself),
    TEST(a_verification_records_all_damage_for_the_next_round),
    TEST(a_chunk_that_has_vanished_is_stored_again),
    TEST(damage_to_old_data_is_reported_until_its_point_is_pruned),
    TEST(a_round_fails_while_its_own_point_is_damaged),
    TEST(a_scrub_that_cannot_read_does_not_prevent_the_copies),
    TEST(a_shutdown_does_not_wait_for_the_scrub),
    TEST(a_round_that_cannot_list_the_volumes_claims_no_copy),
    TEST(damaged_and_missing_parts_of_a_run_are_recorded),
};
UNIT_MAIN(tests)
