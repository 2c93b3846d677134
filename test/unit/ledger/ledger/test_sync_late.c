/* Which source a snapshot is taken from: a slow one, a metered one, one that is behind. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "ledger/sync.h"
#include "ledger/sync_frame.h"

#define PATIENCE_US 300000

static void count_chunk_requests(void *count, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct sync_frame frame;
    (void)key;
    assert_true(sync_frame_decode(&frame, bytes, len));
    *(int *)count += frame.type == SYNC_GET_CHUNK;
}

static void make_manifest_frame(struct buf *out, struct tx_fixture *f, const char *pod)
{
    struct scratch dir;
    struct blockstore *store;
    struct blockstore_export *export;
    struct err err;
    buf_auto struct buf manifest = BUF_INIT;
    scratch_make_in_memory(&dir);
    assert_int_equal(blockstore_open(&store, &(struct blockstore_options){.dir = dir.path}, &err), 0);
    assert_int_equal(store_fixture_genesis(f, store, &err), 0);
    struct tx *tx = store_fixture_pod(f, store, pod, "1", NULL);
    assert_int_equal(store_fixture_commit(f, store, &tx, 1, false, &err), 0);
    assert_int_equal(blockstore_export_begin(store, &export, &err), 0);
    assert_int_equal(blockstore_export_manifest(export, &manifest, &err), 0);
    struct sync_frame frame = {.type = SYNC_MANIFEST, .bytes = (uint8_t *)manifest.data, .len = manifest.len};
    sync_manifest_id(frame.id, manifest.data, manifest.len);
    sync_frame_encode(out, &frame);
    blockstore_export_end(export);
    blockstore_close(store);
    scratch_remove(&dir);
}

static void test_a_late_manifest_is_used_at_once(void **state)
{
    (void)state;
    static const uint8_t source[TX_KEY_SIZE] = {1};
    struct scratch dir;
    struct tx_fixture f;
    struct ledger_sync *sync;
    struct err err;
    int requests = 0;
    buf_auto struct buf frame = BUF_INIT;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    make_manifest_frame(&frame, &f, "a");
    struct ledger_sync_options options = {
        .data_dir = dir.path, .send = count_chunk_requests, .arg = &requests, .patience_us = PATIENCE_US};
    memcpy(options.chain_id, f.genesis->header.hash, HASH_SIZE);
    assert_int_equal(ledger_sync_start(&sync, &options, &err), 0);
    ledger_sync_peer_up(sync, source);
    assert_int_equal(ledger_sync_wait(sync, PATIENCE_US + 1, &err), ERR_TIMEOUT);
    ledger_sync_frame(sync, source, frame.data, frame.len);
    assert_int_equal(requests, 1);
    ledger_sync_stop(sync);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

static bool is_first(void *arg, const uint8_t key[TX_KEY_SIZE])
{
    (void)arg;
    return key[0] == 1;
}

/* A metered source and then an unmetered one offer different snapshots. Returns the number of requests. */
static int offer_two(struct ledger_sync_range range, int expected)
{
    struct scratch dir;
    struct tx_fixture f;
    struct ledger_sync *sync;
    struct err err;
    int requests = 0;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    struct ledger_sync_options options = {.data_dir = dir.path,
                                          .range = range,
                                          .send = count_chunk_requests,
                                          .arg = &requests,
                                          .is_metered = is_first};
    memcpy(options.chain_id, f.genesis->header.hash, HASH_SIZE);
    assert_int_equal(ledger_sync_start(&sync, &options, &err), 0);
    for (uint8_t key[TX_KEY_SIZE] = {1}; key[0] <= 2; key[0]++) {
        buf_auto struct buf frame = BUF_INIT;
        make_manifest_frame(&frame, &f, key[0] == 1 ? "a" : "b");
        ledger_sync_peer_up(sync, key);
        ledger_sync_frame(sync, key, frame.data, frame.len);
    }
    assert_int_equal(ledger_sync_wait(sync, 0, &err), expected);
    ledger_sync_stop(sync);
    scratch_remove(&dir);
    tx_fixture_end(&f);
    return requests;
}

static void test_an_unmetered_source_takes_over(void **state)
{
    (void)state;
    assert_int_equal(offer_two((struct ledger_sync_range){0}, ERR_TIMEOUT), 2);
}

static void test_only_a_snapshot_in_the_range_is_taken(void **state)
{
    (void)state;
    assert_int_equal(offer_two((struct ledger_sync_range){1, INT64_MAX}, ERR_TIMEOUT), 2);
    assert_int_equal(offer_two((struct ledger_sync_range){2, INT64_MAX}, ERR_TIMEOUT), 0);
    assert_int_equal(offer_two((struct ledger_sync_range){1, 1}, ERR_EXPIRED), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_unmetered_source_takes_over),
    cmocka_unit_test(test_only_a_snapshot_in_the_range_is_taken),
    cmocka_unit_test(test_a_late_manifest_is_used_at_once),
};

UNIT_MAIN(tests)
