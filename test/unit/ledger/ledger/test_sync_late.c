/* Which source a snapshot is taken from: a slow one, a metered one, one that is behind; and a slow client. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/hex.h"
#include "base/mem.h"
#include "blockstore/snapshot.h"
#include "ledger/sync.h"
#include "ledger/sync_frame.h"
#include "ledger/sync_inbox.h"

#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_US 300000
#define LARGE_POD_BYTES (BLOCKSTORE_CHUNK_BYTES / 4)

static void count_chunk_requests(void *count, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct sync_frame frame;
    (void)key;
    assert_true(sync_frame_decode(&frame, bytes, len));
    *(int *)count += frame.type == SYNC_GET_CHUNK;
}

static void commit_pod(struct tx_fixture *f, struct blockstore *store, const char *name, const char *value)
{
    struct err err;
    struct tx *tx = store_fixture_pod(f, store, name, value, NULL);
    assert_int_equal(store_fixture_commit(f, store, &tx, 1, false, &err), 0);
}

static void commit_large_pods(struct tx_fixture *f, struct blockstore *store, int count)
{
    mem_auto char *value = memset(mem_zalloc(LARGE_POD_BYTES + 1), 'x', LARGE_POD_BYTES);
    for (int i = 0; i < count; i++) {
        mem_auto char *name = mem_printf("large-%d", i);
        commit_pod(f, store, name, value);
    }
}

static void make_manifest_frame(struct buf *out, struct tx_fixture *f, const char *pod, int large_pods)
{
    struct scratch dir;
    struct blockstore *store;
    struct blockstore_export *export;
    struct err err;
    buf_auto struct buf manifest = BUF_INIT;
    scratch_make_in_memory(&dir);
    assert_int_equal(blockstore_open(&store, &(struct blockstore_options){.dir = dir.path}, &err), 0);
    assert_int_equal(store_fixture_genesis(f, store, &err), 0);
    commit_pod(f, store, pod, "1");
    commit_large_pods(f, store, large_pods);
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
    make_manifest_frame(&frame, &f, "a", 0);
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
        make_manifest_frame(&frame, &f, key[0] == 1 ? "a" : "b", 0);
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
    make_manifest_frame(&frame, &f, "a", 0);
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

/* The source responds to each request for a chunk that it has dropped the snapshot. */
static void lack_all(struct ledger_sync *sync, const uint8_t source[TX_KEY_SIZE], const struct buf *manifest,
                     int *requests)
{
    struct sync_frame frame;
    struct err err;
    buf_auto struct buf lack = BUF_INIT;
    assert_true(sync_frame_decode(&frame, manifest->data, manifest->len));
    frame.type = SYNC_LACK;
    sync_frame_encode(&lack, &frame);
    for (; *requests > 0; --*requests)
        ledger_sync_frame(sync, source, lack.data, lack.len);
    assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);
}

static void test_a_dropped_snapshot_is_held_and_fetched_at_once(void **state)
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
    make_manifest_frame(&frame, &f, "a", 16);
    struct ledger_sync_options options = {
        .data_dir = dir.path, .send = count_by_type, .arg = sent, .patience_us = INT32_MAX};
    memcpy(options.chain_id, f.genesis->header.hash, HASH_SIZE);
    assert_int_equal(ledger_sync_start(&sync, &options, &err), 0);
    ledger_sync_peer_up(sync, source);
    for (int round = 0; round < 2; round++) {
        ledger_sync_frame(sync, source, frame.data, frame.len);
        assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);
        assert_int_equal(sent[SYNC_GET_CHUNK], 4);
        lack_all(sync, source, &frame, &sent[SYNC_GET_CHUNK]);
        assert_true(sent[SYNC_HOLD] > 0);
        assert_int_equal(sent[SYNC_GET_MANIFEST], 2); /* after the second time, it has to wait */
    }
    ledger_sync_stop(sync);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

struct disk_watch {
    const char *path; /* of a damaged chunk, which the client removes when it reads it */
    int holds_before;
};

static void count_early_holds(void *arg, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct disk_watch *watch = arg;
    struct sync_frame frame;
    (void)key;
    assert_true(sync_frame_decode(&frame, bytes, len));
    watch->holds_before += frame.type == SYNC_HOLD && !access(watch->path, F_OK);
}

/* Returns the caller's path. */
static char *leave_damaged_chunk(const char *data_dir, const struct buf *manifest_frame)
{
    struct sync_frame frame;
    struct snapshot_manifest manifest;
    struct err err;
    char hash[2 * HASH_SIZE + 1];
    assert_true(sync_frame_decode(&frame, manifest_frame->data, manifest_frame->len));
    assert_int_equal(snapshot_manifest_decode(&manifest, frame.bytes, frame.len, &err), 0);
    hex_encode(hash, manifest.chunks[0].hash, HASH_SIZE);
    snapshot_manifest_free(&manifest);
    mem_auto char *chain = mem_printf("%s/chain", data_dir), *import = mem_printf("%s/import", chain);
    char *path = mem_printf("%s/%s.chunk", import, hash);
    assert_int_equal(mkdir(chain, 0700) ?: mkdir(import, 0700) ?: mknod(path, S_IFREG | 0600, 0), 0);
    return path;
}

static void test_the_source_is_held_while_earlier_chunks_are_read(void **state)
{
    (void)state;
    static const uint8_t source[TX_KEY_SIZE] = {1};
    struct scratch dir;
    struct tx_fixture f;
    struct ledger_sync *sync;
    struct err err;
    buf_auto struct buf frame = BUF_INIT;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    make_manifest_frame(&frame, &f, "a", 0);
    mem_auto char *path = leave_damaged_chunk(dir.path, &frame);
    struct disk_watch watch = {path, 0};
    struct ledger_sync_options options = {.data_dir = dir.path, .send = count_early_holds, .arg = &watch};
    memcpy(options.chain_id, f.genesis->header.hash, HASH_SIZE);
    assert_int_equal(ledger_sync_start(&sync, &options, &err), 0);
    ledger_sync_peer_up(sync, source);
    ledger_sync_frame(sync, source, frame.data, frame.len);
    usleep(1100000); /* the client gets no processor */
    assert_int_equal(ledger_sync_wait(sync, 0, &err), ERR_TIMEOUT);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(watch.holds_before, 1);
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
    cmocka_unit_test(test_a_dropped_snapshot_is_held_and_fetched_at_once),
    cmocka_unit_test(test_the_source_is_held_while_earlier_chunks_are_read),
    cmocka_unit_test(test_the_inbox_is_bounded),
    cmocka_unit_test(test_an_unmetered_source_takes_over),
    cmocka_unit_test(test_only_a_snapshot_in_the_range_is_taken),
    cmocka_unit_test(test_a_late_manifest_is_used_at_once),
};

UNIT_MAIN(tests)
