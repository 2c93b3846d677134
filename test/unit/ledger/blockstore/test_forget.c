/* Headers and ids of old blocks go, and nothing else; also where the power is lost in between. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/log.h"
#include "blockstore/blockstore_internal.h"
#include "blockstore/snapshot.h"
#include "blockstore/retained_ids.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/sendfile.h>

#define BLOCKS (BLOCKSTORE_HEADERS_KEPT + TRAIL_BEFORE + 1100)
#define LEFT_AT 10 /* the block of a producer that makes no other */
#define RETENTION_US 1000000

/* The chain of all tests, whose bodies are pruned, and which is too young for anything to be forgotten. */
static struct scratch origin;
static struct tx_fixture at_origin;
static struct {
    uint8_t tx[TX_ID_SIZE], hash[HASH_SIZE];
} made[BLOCKS + 1];

static struct tx_fixture f;
static struct scratch dir;
static struct blockstore *store;
static uint8_t leaver[TX_KEY_SIZE];
static bool is_removed;

static void members(struct state_snapshot *snapshot, struct buf *keys)
{
    (void)snapshot;
    buf_append(keys, at_origin.public_key, TX_KEY_SIZE);
    if (!is_removed)
        buf_append(keys, leaver, TX_KEY_SIZE);
}

static struct blockstore *open_at(const struct scratch *where)
{
    struct blockstore_options options = {
        .dir = where->path, .first_segment = 65536, .retention_us = RETENTION_US, .members = members};
    struct blockstore *opened = NULL;
    struct err err;
    if (blockstore_open(&opened, &options, &err))
        fail_msg("%s", err.message);
    return opened;
}

static void copy(const struct scratch *from, struct scratch *to)
{
    scratch_make_in_memory(to);
    int to_fd = open(to->path, O_RDONLY | O_DIRECTORY);
    DIR *files = opendir(from->path);
    for (struct dirent *entry; (entry = readdir(files));) {
        if (entry->d_type != DT_REG || !strncmp(entry->d_name, "lock", 4))
            continue;
        int in = openat(dirfd(files), entry->d_name, O_RDONLY);
        int out = openat(to_fd, entry->d_name, O_WRONLY | O_CREAT, 0600);
        while (sendfile(out, in, NULL, 1 << 30) > 0) {
        }
        close(in);
        close(out);
    }
    closedir(files);
    close(to_fd);
}

static struct blockstore_stats stats_of(struct blockstore *of)
{
    struct blockstore_stats stats;
    assert_int_equal(blockstore_stats(of, &stats, NULL), 0);
    return stats;
}

/* A block so much later, which is not final. */
static uint64_t put(struct blockstore *to, const char *value, int64_t later_us)
{
    struct blockstore_head head;
    struct err err;
    f.now_us += later_us;
    struct tx *tx = store_fixture_pod(&f, to, "busy", value, NULL);
    uint8_t id[TX_ID_SIZE];
    memcpy(id, tx->id, TX_ID_SIZE);
    if (store_fixture_commit(&f, to, &tx, 1, true, &err))
        fail_msg("%s", err.message);
    assert_int_equal(blockstore_head(to, &head, &err), 0);
    if (head.header.height <= BLOCKS) {
        memcpy(made[head.header.height].tx, id, TX_ID_SIZE);
        memcpy(made[head.header.height].hash, head.header.hash, HASH_SIZE);
    }
    return head.header.height;
}

static void put_final(struct blockstore *to, const char *value, int64_t later_us)
{
    assert_int_equal(blockstore_finalize(to, put(to, value, later_us), NULL), 0);
}

static void make_origin(void)
{
    struct tx_fixture own;
    log_set_level(LOG_LEVEL_ERROR + 1);
    tx_fixture_begin(&f);
    own = f;
    scratch_make_in_memory(&origin);
    store = open_at(&origin);
    assert_int_equal(store_fixture_genesis(&f, store, NULL), 0);
    for (uint64_t height = 1; height <= BLOCKS; height++) {
        if (height == LEFT_AT)
            tx_fixture_key(leaver, f.secret_key, 8);
        put_final(store, "1", 0);
        memcpy(f.secret_key, own.secret_key, sizeof(f.secret_key));
    }
    for (int i = 0; stats_of(store).oldest_body <= BLOCKS - BLOCKSTORE_HEADERS_KEPT + 500; i++) {
        assert_int_equal(blockstore_checkpoint(store, NULL), 0);
        put_final(store, "1", i < 100 ? 3 * RETENTION_US : 0);
        usleep(1000u << (i < 8 ? i : 8));
    }
    blockstore_close(store);
    at_origin = f;
}

static void remove_origin(void)
{
    scratch_remove(&origin);
    tx_fixture_end(&at_origin);
}

/* With a store whose keeper does nothing by itself. */
static int setup(void **state)
{
    (void)state;
    if (!at_origin.genesis) {
        make_origin();
        atexit(remove_origin);
    }
    f = at_origin;
    is_removed = true;
    copy(&origin, &dir);
    store = open_at(&dir);
    maintenance_stop(store);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    blockstore_close(store);
    scratch_remove(&dir);
    return 0;
}

static void plan(struct blockstore *of)
{
    assert_int_equal(lmdb_batch_settle(of, NULL), 0);
    assert_int_equal(blockstore_checkpoint(of, NULL), 0); /* LMDB learns what is final */
    lmdb_forget_plan(of);
}

static bool step(struct blockstore *of)
{
    struct err err;
    if (of->forgetting.stage == FORGET_NOTHING)
        return false;
    if (lmdb_forget_step(of, &err))
        fail_msg("%s", err.message);
    return true;
}

static uint64_t forget(struct blockstore *of)
{
    for (plan(of); step(of);) {
    }
    return stats_of(of).first_header;
}

/* Headers are there from one height on, ids and hashes from another. */
static void expect_kept(struct blockstore *of, uint64_t headers, uint64_t ids)
{
    struct block_header header;
    uint64_t at;
    uint32_t index;
    for (uint64_t height = 1; height <= BLOCKS; height++) {
        int known = height >= ids ? 0 : ERR_NOT_FOUND;
        assert_int_equal(blockstore_header_at(of, height, &header, NULL),
                         height >= headers ? 0 : ERR_NOT_FOUND);
        assert_int_equal(blockstore_height_of_tx(of, made[height].tx, &at, &index, NULL), known);
        assert_int_equal(blockstore_height_of_hash(of, made[height].hash, &at, NULL), known);
        assert_true(known || at == height);
    }
    assert_int_equal(blockstore_header_at(of, 0, &header, NULL), 0);
}

static void manifest_of(struct buf *out)
{
    struct blockstore_export *export;
    struct err err;
    if (blockstore_export_begin(store, &export, &err))
        fail_msg("%s", err.message);
    assert_int_equal(blockstore_export_manifest(export, out, &err), 0);
    blockstore_export_end(export);
}

static void test_old_blocks_go(void **state)
{
    (void)state;
    buf_auto struct buf before = BUF_INIT, after = BUF_INIT;
    struct block *block;
    struct block_header header;
    uint64_t found;
    assert_int_equal(forget(store), 1); /* a snapshot names them all */
    put(store, "2", SNAPSHOT_IDS_US);
    assert_int_equal(forget(store), 1); /* and still does */
    put_final(store, "3", 0);
    manifest_of(&before);
    uint64_t first = forget(store);
    assert_int_equal(first, stats_of(store).final_height - BLOCKSTORE_HEADERS_KEPT);
    expect_kept(store, first, first - 1 - TRAIL_BEFORE);
    manifest_of(&after);
    assert_int_equal(after.len, before.len);
    assert_memory_equal(after.data, before.data, before.len);
    assert_int_equal(blockstore_block_at(store, first - 1, &block, NULL), ERR_GONE);
    assert_int_equal(blockstore_header_at(store, first + 1, &header, NULL), 0);
    assert_int_equal(blockstore_height_at_time(store, header.time_us, &found, NULL), 0);
    assert_int_equal(found, first + 1);
    assert_int_equal(blockstore_height_at_time(store, TX_FIXTURE_TIME + 1, &found, NULL), 0);
    assert_int_equal(found, first);
    put_final(store, "4", 0);
    assert_int_equal(forget(store), first); /* not worth a sweep */
}

static void test_ids_stay_for_who_is_away(void **state)
{
    (void)state;
    struct tx *tx;
    is_removed = false;
    put_final(store, "2", SNAPSHOT_IDS_US);
    uint64_t first = forget(store);
    assert_true(first > LEFT_AT + TRAIL_BEFORE + 100);
    expect_kept(store, first, 1);
    assert_int_equal(blockstore_tx(store, made[LEFT_AT].tx, &tx, NULL), ERR_GONE);
}

/* A copy of a running store is opened as after a loss of power: at the checkpoint, whatever came later. */
static void test_power_is_lost_after_each_step(void **state)
{
    (void)state;
    buf_auto struct buf expected = BUF_INIT, found = BUF_INIT;
    put_final(store, "2", SNAPSHOT_IDS_US);
    put(store, "3", 0);
    store_fixture_dump(&expected, store);
    uint64_t first = stats_of(store).final_height - BLOCKSTORE_HEADERS_KEPT;
    int steps = 0;
    for (plan(store); step(store); steps++) {
        struct scratch left;
        if (steps % 2)
            assert_int_equal(blockstore_checkpoint(store, NULL), 0);
        copy(&dir, &left);
        struct blockstore *again = open_at(&left);
        maintenance_stop(again);
        store_fixture_dump(&found, again);
        assert_string_equal(buf_str(&found), buf_str(&expected));
        assert_int_equal(forget(again), first);
        expect_kept(again, first, first - 1 - TRAIL_BEFORE);
        assert_int_equal(blockstore_rewind(again, stats_of(again).final_height, NULL), 0);
        blockstore_close(again);
        scratch_remove(&left);
    }
    assert_true(steps > 10);
}

static uint64_t unswept(void)
{
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    uint64_t number = lmdb_number_get(store, snapshot->txn, "unswept");
    lmdb_snapshot_end(snapshot);
    return number;
}

static void test_the_keeper_does_it_beside_commits(void **state)
{
    (void)state;
    put_final(store, "2", SNAPSHOT_IDS_US);
    blockstore_close(store);
    store = open_at(&dir);
    uint64_t wanted = stats_of(store).final_height - BLOCKSTORE_HEADERS_KEPT;
    while (stats_of(store).first_header < wanted || unswept()) {
        put(store, "3", 0);
        usleep(1000);
    }
    expect_kept(store, wanted, wanted - 1 - TRAIL_BEFORE);
}

static size_t replaced_versions(void)
{
    MDB_stat stat;
    assert_int_equal(lmdb_batch_settle(store, NULL), 0);
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    assert_int_equal(mdb_stat(snapshot->txn, store->dbs.undo, &stat), 0);
    lmdb_snapshot_end(snapshot);
    return stat.ms_entries;
}

static void begin_segment(void)
{
    mem_auto char *large = mem_printf("%*s", 1 << 20, "");
    assert_int_equal(lmdb_batch_settle(store, NULL), 0);
    for (uint32_t segment = store->head.newest.segment; segment == store->head.newest.segment;) {
        put_final(store, large, 0);
        assert_int_equal(lmdb_batch_settle(store, NULL), 0);
    }
}

/* More at once than the few commits that follow would drop. */
static void test_replaced_versions_go(void **state)
{
    (void)state;
    enum { PODS = 200 };
    for (int round = 0; round < 2; round++) {
        struct tx *txs[PODS];
        begin_segment();
        f.now_us += 2 * RETENTION_US;
        for (int i = 0; i < PODS; i++) {
            char name[16];
            snprintf(name, sizeof(name), "p%d", i);
            txs[i] = store_fixture_pod(&f, store, name, "1", NULL);
        }
        assert_int_equal(store_fixture_commit(&f, store, txs, PODS, false, NULL), 0);
    }
    int64_t replaced_us = f.now_us;
    put(store, "2", 2 * RETENTION_US);
    forget(store);
    assert_true(replaced_versions() >= PODS); /* their block is still there */
    store->pruned_us = replaced_us;
    forget(store);
    assert_int_equal(replaced_versions(), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_old_blocks_go, setup, teardown),
    cmocka_unit_test_setup_teardown(test_ids_stay_for_who_is_away, setup, teardown),
    cmocka_unit_test_setup_teardown(test_power_is_lost_after_each_step, setup, teardown),
    cmocka_unit_test_setup_teardown(test_the_keeper_does_it_beside_commits, setup, teardown),
    cmocka_unit_test_setup_teardown(test_replaced_versions_go, setup, teardown),
};

UNIT_MAIN(tests)
