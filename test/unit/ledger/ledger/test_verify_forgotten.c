/* A chain is checked while its node forgets old blocks. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/log.h"
#include "blockstore/snapshot.h"
#include "ledger/chain_verify.h"

#define OLD_BLOCKS 1500

static struct tx_fixture f;
static struct blockstore *store;

static struct blockstore_stats put(int64_t later_us)
{
    struct blockstore_stats stats;
    f.now_us += later_us;
    struct tx *tx = store_fixture_pod(&f, store, "busy", "1", NULL);
    assert_int_equal(store_fixture_commit(&f, store, &tx, 1, false, NULL), 0);
    assert_int_equal(blockstore_stats(store, &stats, NULL), 0);
    return stats;
}

/* Until the keeper has come so far. */
static void go_on(int64_t later_us, uint64_t oldest_body, uint64_t first_header)
{
    for (struct blockstore_stats now = put(later_us);
         now.oldest_body < oldest_body || now.first_header < first_header; now = put(1000000)) {
        assert_int_equal(blockstore_checkpoint(store, NULL), 0);
        usleep(20000);
    }
}

static void forget_meanwhile(void *arg, uint64_t height, uint64_t head, const struct block *block)
{
    (void)block;
    (void)arg;
    (void)head;
    if (height == 10)
        go_on(SNAPSHOT_IDS_US, 0, OLD_BLOCKS);
}

static void test_it_begins_anew_at_the_oldest_header(void **state)
{
    (void)state;
    struct scratch dir;
    struct chain_verify_report report;
    struct err err;
    log_set_level(LOG_LEVEL_ERROR + 1);
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    struct blockstore_options options = {.dir = dir.path, .first_segment = 65536, .retention_us = 1000000};
    assert_int_equal(blockstore_open(&store, &options, &err), 0);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    for (uint64_t i = 0; i < OLD_BLOCKS + BLOCKSTORE_HEADERS_KEPT; i++) {
        struct tx *tx = store_fixture_pod(&f, store, "busy", "1", NULL);
        assert_int_equal(store_fixture_commit(&f, store, &tx, 1, false, NULL), 0);
    }
    go_on(3000000, OLD_BLOCKS + 1, 1);
    if (chain_verify(store, forget_meanwhile, NULL, &report, &err))
        fail_msg("%s", err.message);
    assert_true(report.first_header >= OLD_BLOCKS);
    assert_int_equal(report.blocks, 2 + report.head.height - report.first_header);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_it_begins_anew_at_the_oldest_header),
};

UNIT_MAIN(tests)
