/* Which source a snapshot is taken from: a slow one, a metered one, one that is behind; and a slow client. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/mem.h"
#include "ledger/sync.h"
#include "ledger/sync_frame.h"
#include "ledger/sync_inbox.h"

#include <unistd.h>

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
    assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);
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

static void count_by_type(void *counts, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct sync_frame frame;
    (void)key;
    assert_true(sync_frame_decode(&frame, bytes, len));
    ((int *)counts)[frame.type]++;
}

static void test_a_slow_client_blocks_no_sender_and_holds_its_source(void **state)
{
    (void)state;
    static const uint8_t source[TX_KEY_SIZE] = {1};
    struct scratch dir;
    struct tx_fixture f;
    struct ledger_sync *sync;
    struct err err;
    int sent[SYNC_HEAD + 1] = {0};
    buf_auto struct buf frame = BUF_INIT;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    make_manifest_frame(&frame, &f, "a");
    struct ledger_sync_options options = {
        .data_dir = dir.path, .send = count_by_type, .arg = sent, .patience_us = PATIENCE_US};
    memcpy(options.chain_id, f.genesis->header.hash, HASH_SIZE);
    assert_int_equal(ledger_sync_start(&sync, &options, &err), 0);
    ledger_sync_peer_up(sync, source);
    assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);

    ledger_sync_frame(sync, source, frame.data, frame.len);
    mem_auto char *chain = mem_printf("%s/chain", dir.path);
    assert_int_equal(access(chain, F_OK), -1);
    usleep(1100000); /* the client gets no processor */
    assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);
    assert_int_equal(access(chain, F_OK), 0);
    assert_int_equal(sent[SYNC_GET_MANIFEST], 1);
    assert_int_equal(sent[SYNC_GET_CHUNK], 1);
    assert_int_equal(sent[SYNC_HOLD], 1);
    ledger_sync_stop(sync);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

static void test_the_inbox_is_bounded(void **state)
{
    (void)state;
    static const uint8_t steady[TX_KEY_SIZE] = {1}, flapping[TX_KEY_SIZE] = {2};
    mem_auto uint8_t *bytes = mem_zalloc(SYNC_INBOX_BYTES_MAX / 4);
    struct sync_inbox inbox;
    size_t counts[SYNC_EVENT_FRAME + 1] = {0};
    sync_inbox_init(&inbox);
    for (int i = 0; i < 10; i++) {
        sync_inbox_put(&inbox, SYNC_EVENT_FRAME, steady, bytes, SYNC_INBOX_BYTES_MAX / 4);
        sync_inbox_put(&inbox, SYNC_EVENT_DOWN, flapping, NULL, 0);
        sync_inbox_put(&inbox, SYNC_EVENT_UP, flapping, NULL, 0);
    }
    for (struct sync_event *event = sync_inbox_take(&inbox, 0), *next; event; event = next) {
        next = event->next;
        counts[event->type]++;
        assert_int_equal(event->type == SYNC_EVENT_UP, !next);
        free(event);
    }
    assert_int_equal(counts[SYNC_EVENT_FRAME], 4);
    assert_int_equal(counts[SYNC_EVENT_DOWN], 1);
    sync_inbox_free(&inbox);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_slow_client_blocks_no_sender_and_holds_its_source),
    cmocka_unit_test(test_the_inbox_is_bounded),
    cmocka_unit_test(test_an_unmetered_source_takes_over),
    cmocka_unit_test(test_only_a_snapshot_in_the_range_is_taken),
    cmocka_unit_test(test_a_late_manifest_is_used_at_once),
};

UNIT_MAIN(tests)
