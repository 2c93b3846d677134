/* Blocks wait long before LMDB takes them. Nobody may notice: no reader, no recovery and no salvage. */
#include "unit.h"
#include "scratch.h"
#include "store_steps.h"

#include "blockstore/blockstore_internal.h"
#include "blockstore/final_state.h"
#include "blockstore/log_check.h"
#include "blockstore/wear.h"
#include "state/record.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/wait.h>

static struct scratch dir;
static struct tx_fixture f;
static struct blockstore *store;
static struct err err;

static void open_store(bool read_only)
{
    struct blockstore_options options = {
        .dir = dir.path, .read_only = read_only, .first_segment = 256 << 10, .checkpoint_us = 3600000000};
    if (blockstore_open(&store, &options, &err))
        fail_msg("%s", err.message);
}

static void put(const char *name, const char *value)
{
    struct tx *tx = store_fixture_pod(&f, store, name, value, NULL);
    assert_int_equal(store_fixture_commit(&f, store, &tx, 1, true, &err), 0);
}

static void vote(const char *record)
{
    assert_int_equal(blockstore_finalize(store, store->head_height, &err), 0);
    assert_int_equal(blockstore_put_record(store, record, strlen(record), &err), 0);
}

/* LMDB has block 1 and the record "old". */
static void begin_chain(void)
{
    open_store(false);
    store->prune_at_us = INT64_MAX; /* pruning would write the batch */
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    put("a", "1");
    vote("old");
    assert_int_equal(lmdb_batch_settle(store, &err), 0);
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
}

/* Blocks 2 to 5, of which the last is not final, and the record "new". */
static void write_tail(void)
{
    put("b", "2");
    put("c", "3");
    put("a", NULL);
    vote("new");
    put("b", "4");
}

/* In a process of its own, which ends without closing the store. */
static void crash_after(void (*work)(void))
{
    int status;
    pid_t child = fork();
    if (!child) {
        work();
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    f.now_us += 1000000;
}

static void write_chain(void)
{
    begin_chain();
    write_tail();
}

static void assert_has_tail(void)
{
    struct blockstore_stats stats;
    struct blockstore_head head;
    struct state_object old;
    buf_auto struct buf text = BUF_INIT;
    char digits[2 * HASH_SIZE + 1];
    uint8_t id[HASH_SIZE];
    bool is_block;
    uint64_t final = 0;
    store_steps_show(&text, store); /* finds each block and transaction */
    assert_non_null(strstr(text.data, "claimed 7/2"));
    assert_int_equal(blockstore_stats(store, &stats, &err), 0);
    assert_true(stats.objects == 2 && stats.transactions == 5 && stats.final_height == 4);
    assert_int_equal(blockstore_read_final(store, &(struct blockstore_final_read){0}, &final, &err), 0);
    assert_int_equal(final, 4);
    assert_int_equal(blockstore_head(store, &head, &err), 0);
    hex_encode(digits, head.header.hash, 8);
    assert_int_equal(blockstore_find_id(store, digits, id, &is_block, &err), 0);
    assert_true(is_block);
    assert_int_equal(blockstore_undo_at(store, block_rv(head.header.time_us, 0), &text, &err), 0);
    assert_true(state_record_decode(&old, text.data, text.len) && *old.content == '2');
}

static void assert_record(const char *expected)
{
    buf_auto struct buf record = BUF_INIT;
    assert_int_equal(blockstore_get_record(store, &record, &err), 0);
    assert_string_equal(buf_str(&record), expected);
}

static uint64_t lmdb_transaction(void)
{
    MDB_envinfo info;
    mdb_env_info(store->env, &info);
    return info.me_last_txnid;
}

static int setup(void **state)
{
    (void)state;
    store = NULL;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    blockstore_close(store);
    umount2(dir.path, MNT_DETACH);
    scratch_remove(&dir);
    tx_fixture_end(&f);
    return 0;
}

static void test_few_blocks_write_only_the_log(void **state)
{
    (void)state;
    begin_chain();
    uint64_t before = lmdb_transaction();
    const MDB_txn *pin = store->pin;
    write_tail();
    assert_has_tail();
    assert_record("new");
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    assert_int_equal(lmdb_transaction(), before);
    assert_ptr_equal(store->pin, pin);
}

/* This bounds the replay. */
static void test_a_full_batch_is_written(void **state)
{
    (void)state;
    begin_chain();
    uint64_t before = lmdb_transaction();
    for (int i = 0; i < BATCH_BLOCKS; i++)
        put("a", "1");
    for (int64_t waited = 0; waited < BATCH_US / 2 && lmdb_transaction() == before; waited += 10000)
        usleep(10000);
    assert_int_equal(lmdb_transaction(), before + 1);
}

static void reorganize(void)
{
    open_store(false);
    assert_int_equal(blockstore_rewind(store, 4, &err), 0);
    put("c", "30");
}

static void test_a_reader_sees_the_tail_until_lmdb_passes_it(void **state)
{
    (void)state;
    struct blockstore_checked checked;
    buf_auto struct buf text = BUF_INIT;
    crash_after(write_chain);
    open_store(true);
    assert_int_equal(store->head.height, 1);
    assert_has_tail();
    assert_int_equal(blockstore_check_state(store, &checked, &err), 0);
    assert_true(checked.height == 5 && checked.objects == 2);
    assert_true(blockstore_estimate_writes(store, 0) > 7 * 4096);
    assert_int_equal(blockstore_estimate_writes(store, f.now_us), 0);
    crash_after(reorganize);
    store_fixture_dump(&text, store);
    assert_non_null(strstr(text.data, "claimed 32/2"));
}

static void test_a_recovery_needs_no_free_space(void **state)
{
    (void)state;
    static const char zeros[4096];
    if (mount("tmpfs", dir.path, "tmpfs", 0, "size=2m") < 0)
        skip();
    crash_after(write_chain);
    int ballast = open(scratch_file(&dir, "ballast"), O_WRONLY | O_CREAT, 0600);
    while (write(ballast, zeros, sizeof(zeros)) > 0) {
    }
    close(ballast);
    open_store(false);
    assert_has_tail();
    assert_record("new");
    assert_int_not_equal(blockstore_put_record(store, "x", 1, &err), 0);
    unlink(scratch_file(&dir, "ballast"));
    put("d", "1");
}

/* Flips a bit in a block of the tail, which has to be in the first segment. */
static void damage_block(uint64_t height)
{
    uint8_t byte;
    open_store(true);
    off_t at = overlay_at(store->overlay, height)->place.pos.offset + BLOCKLOG_FRAME_SIZE;
    blockstore_close(store);
    store = NULL;
    int fd = open(scratch_file(&dir, "log-00000001.seg"), O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

static int check_log(void)
{
    open_store(true);
    int rc = blockstore_check_log(store, &err);
    blockstore_close(store);
    store = NULL;
    return rc;
}

static void test_damage_in_the_tail_is_reported(void **state)
{
    (void)state;
    crash_after(write_chain);
    assert_int_equal(check_log(), 0);
    damage_block(5); /* the last record: a torn write */
    assert_int_equal(check_log(), 0);
    damage_block(3);
    assert_int_equal(check_log(), ERR_CORRUPT);
}

static void write_a_block_twice(void)
{
    struct block *block;
    struct blocklog_pos pos;
    write_chain();
    assert_int_equal(blockstore_block_at(store, 5, &block, &err), 0);
    struct iovec part = {.iov_base = (void *)block->encoded, .iov_len = block->encoded_len};
    assert_int_equal(blocklog_append(store->log, LOG_RECORD_BLOCK, &part, 1, &pos, &err), 0);
    block_free(block);
}

static void test_a_tail_that_does_not_apply_is_reported(void **state)
{
    (void)state;
    crash_after(write_a_block_twice);
    assert_int_equal(check_log(), ERR_CORRUPT);
    assert_non_null(strstr(err.message, "does not follow block 5"));
}

/* With an older lock the node could contradict its votes. */
static void test_salvage_keeps_the_newest_record(void **state)
{
    (void)state;
    struct scratch aside;
    crash_after(write_chain);
    damage_block(3);
    assert_int_equal(blockstore_set_aside(dir.path, true, aside.path, sizeof(aside.path), &err), 0);
    scratch_remove(&aside);
    open_store(false);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    blockstore_close(store);
    open_store(false);
    assert_record("new");
}

static void fill_until_segment(uint32_t segment)
{
    static char value[100000];
    memset(value, 'v', sizeof(value) - 1);
    while (blocklog_end(store->log).segment < segment)
        put("a", value);
    assert_int_equal(blockstore_finalize(store, store->head_height, &err), 0);
}

static void prune_and_lose_power(void)
{
    store->prune_at_us = f.now_us;
    put("a", "1");
    alarm(60);
    while (blocklog_oldest(store->log) == 1)
        usleep(1000);
    assert_int_equal(checkpoint_distrust(store->dir_fd, &err), 0); /* as another boot would */
}

static void prune_after_idle_days(void)
{
    begin_chain();
    fill_until_segment(2);
    put("a", "2");
    vote("new");
    assert_int_equal(lmdb_batch_settle(store, &err) ?: blockstore_checkpoint(store, &err), 0);
    f.now_us += 3 * (int64_t)store->options.retention_us;
    prune_and_lose_power();
}

static void test_power_fails_right_after_pruning(void **state)
{
    (void)state;
    crash_after(prune_after_idle_days);
    open_store(false);
    assert_int_equal(store->head_height, 6);
}

/* The checkpoint needs the first segment only for the record, which is rewritten when the third begins. */
static void prune_after_rewriting_the_record(void)
{
    begin_chain();
    fill_until_segment(2);
    f.now_us += 3 * (int64_t)store->options.retention_us;
    put("a", "2");
    assert_int_equal(lmdb_batch_settle(store, &err) ?: blockstore_checkpoint(store, &err), 0);
    fill_until_segment(3);
    prune_and_lose_power();
}

static void test_pruning_keeps_the_record_of_the_checkpoint(void **state)
{
    (void)state;
    crash_after(prune_after_rewriting_the_record);
    open_store(false);
    assert_record("old");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_few_blocks_write_only_the_log, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_full_batch_is_written, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_reader_sees_the_tail_until_lmdb_passes_it, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_recovery_needs_no_free_space, setup, teardown),
    cmocka_unit_test_setup_teardown(test_damage_in_the_tail_is_reported, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_tail_that_does_not_apply_is_reported, setup, teardown),
    cmocka_unit_test_setup_teardown(test_salvage_keeps_the_newest_record, setup, teardown),
    cmocka_unit_test_setup_teardown(test_power_fails_right_after_pruning, setup, teardown),
    cmocka_unit_test_setup_teardown(test_pruning_keeps_the_record_of_the_checkpoint, setup, teardown),
};

UNIT_MAIN(tests)
