/*
 * The server of snapshot sync (ledger/sync.h): a thread that runs while there are requests, and for some
 * seconds after. It holds one snapshot at a time, which all clients share; a new one is made when that is a
 * minute old and nobody fetches from it. While a snapshot is held, the store cannot reuse pages, and under
 * load it grows by some megabytes a second. So the snapshot is released soon after all of it was fetched.
 */
#include "base/thread.h"
#include "ledger/ledger_internal.h"
#include "ledger/sync_frame.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/snapshot.h"

#include <string.h>
#include <sys/stat.h>

#define LIFE_US (60ll * 1000 * 1000)       /* of a snapshot */
#define LIFE_MAX_US (600ll * 1000 * 1000)  /* of a snapshot that is being fetched */
#define FETCHING_US (10ll * 1000 * 1000)   /* since the last chunk, or request */
#define FETCHED_US (1ll * 1000 * 1000)     /* since the last request, when all chunks were fetched */
#define UNWANTED_US (3ll * 1000 * 1000)    /* since the last request, when none was */
#define HELD_MAX_US (3600ll * 1000 * 1000) /* of a snapshot that a slow client holds */
#define HELD_GROWTH_MAX (256ll << 20)      /* of data.mdb meanwhile */
#define REQUESTS_MAX 64                    /* who asks for more than that asks again */

struct request {
    uint8_t key[TX_KEY_SIZE];
    struct sync_frame frame;
    struct buf ids; /* the bytes of a COMPARE */
};

struct sync_server {
    struct ledger *ledger;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct request requests[REQUESTS_MAX];
    size_t first, count;
    size_t id_bytes; /* of those requests */
    pthread_t thread;
    bool started; /* the thread has to be joined */
    bool running; /* it takes requests */
    bool stopping;

    /* The thread's. */
    struct blockstore_export *export;
    uint8_t id[HASH_SIZE];
    struct buf manifest;
    uint64_t final_height; /* when it was begun: it is of that block or a later one */
    int64_t made_us, used_us, held_until_us;
    int64_t file_bytes; /* of data.mdb when it was made */
    bool *fetched;      /* by chunk: whether anybody has got it */
    size_t unfetched_count;
};

struct sync_server *sync_server_new(struct ledger *ledger)
{
    struct sync_server *server = mem_zalloc(sizeof(*server));
    server->ledger = ledger;
    pthread_mutex_init(&server->lock, NULL);
    pthread_cond_init(&server->wake, NULL);
    return server;
}

static void drop_export(struct sync_server *server)
{
    if (server->export)
        blockstore_export_end(server->export);
    server->export = NULL;
    free(server->fetched);
    server->fetched = NULL;
    buf_free(&server->manifest);
}

void sync_server_free(struct sync_server *server)
{
    pthread_mutex_lock(&server->lock);
    server->stopping = true;
    bool started = server->started;
    pthread_cond_signal(&server->wake);
    pthread_mutex_unlock(&server->lock);
    if (started)
        pthread_join(server->thread, NULL);
    for (size_t i = 0; i < server->count; i++)
        buf_free(&server->requests[(server->first + i) % REQUESTS_MAX].ids);
    pthread_mutex_destroy(&server->lock);
    pthread_cond_destroy(&server->wake);
    free(server);
}

/* ---- answering ---- */

static void reply(struct sync_server *server, const uint8_t key[TX_KEY_SIZE], const struct sync_frame *frame)
{
    struct ledger *ledger = server->ledger;
    buf_auto struct buf bytes = BUF_INIT;
    sync_frame_encode(&bytes, frame);
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, key, bytes.data, bytes.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

/* Who takes the snapshot goes on from the block behind it, which may have been pruned meanwhile. */
static bool leads_nowhere(const struct sync_server *server)
{
    struct err err;
    struct block *next;
    int rc = blockstore_block_at(server->ledger->store, server->final_height + 1, &next, &err);
    if (!rc)
        block_free(next);
    return rc == ERR_GONE;
}

static bool is_outworn(const struct sync_server *server, int64_t now_us)
{
    int64_t age = now_us - server->made_us;
    bool old = age > LIFE_MAX_US || (age > LIFE_US && now_us - server->used_us > FETCHING_US);
    return leads_nowhere(server) || (old && now_us >= server->held_until_us);
}

static int64_t state_file_bytes(const struct sync_server *server)
{
    struct stat st;
    mem_auto char *path = mem_printf("%s/data.mdb", server->ledger->dir);
    return stat(path, &st) ? 0 : (int64_t)st.st_blocks * S_BLKSIZE;
}

static int ensure_export(struct sync_server *server, struct err *err)
{
    int64_t now = clock_mono_us();
    if (server->export && is_outworn(server, now))
        drop_export(server);
    if (server->export)
        return 0;
    server->final_height = atomic_load(&server->ledger->final_height);
    int rc = blockstore_export_begin(server->ledger->store, &server->export, err);
    if (!rc)
        rc = blockstore_export_manifest(server->export, &server->manifest, err);
    if (rc < 0) {
        drop_export(server);
        return rc;
    }
    sync_manifest_id(server->id, server->manifest.data, server->manifest.len);
    server->unfetched_count = blockstore_export_chunks(server->export);
    server->fetched = mem_calloc(server->unfetched_count + 1, sizeof(*server->fetched));
    server->file_bytes = state_file_bytes(server);
    server->made_us = server->used_us = clock_mono_us();
    return 0;
}

static void answer_manifest(struct sync_server *server, const uint8_t key[TX_KEY_SIZE])
{
    struct err err;
    struct sync_frame frame = {.type = SYNC_LACK};
    if (ensure_export(server, &err) < 0) {
        log_warn("ledger", "cannot create a snapshot for a node that requests one: %s", err.message);
    } else {
        frame.type = SYNC_MANIFEST;
        memcpy(frame.id, server->id, HASH_SIZE);
        frame.bytes = (const uint8_t *)server->manifest.data;
        frame.len = server->manifest.len;
    }
    reply(server, key, &frame);
}

static void answer_chunk(struct sync_server *server, const struct request *request)
{
    struct err err;
    buf_auto struct buf chunk = BUF_INIT;
    struct sync_frame frame = request->frame;
    bool have = server->export && !memcmp(frame.id, server->id, HASH_SIZE) &&
                frame.index < blockstore_export_chunks(server->export);
    if (have && blockstore_export_chunk(server->export, frame.index, &chunk, &err) < 0) {
        log_warn("ledger", "a chunk of a snapshot could not be read: %s", err.message);
        have = false;
    }
    if (have && !server->fetched[frame.index]) {
        server->fetched[frame.index] = true;
        server->unfetched_count--;
    }
    frame.type = have ? SYNC_CHUNK : SYNC_LACK;
    frame.bytes = (const uint8_t *)chunk.data;
    frame.len = chunk.len;
    server->used_us = clock_mono_us();
    reply(server, request->key, &frame);
}

static void hold(struct sync_server *server)
{
    int64_t now_us = clock_mono_us();
    server->held_until_us = now_us + SYNC_HOLD_US;
    if (now_us - server->made_us > HELD_MAX_US ||
        state_file_bytes(server) - server->file_bytes > HELD_GROWTH_MAX)
        drop_export(server);
}

static bool measure_snapshot(void *arg, uint64_t *bytes)
{
    struct sync_server *server = arg;
    struct snapshot_manifest manifest;
    struct err err;
    if (ensure_export(server, &err) ||
        snapshot_manifest_decode(&manifest, server->manifest.data, server->manifest.len, &err))
        return false;
    *bytes = server->manifest.len;
    for (size_t i = 0; i < manifest.chunk_count; i++)
        *bytes += manifest.chunks[i].len;
    snapshot_manifest_free(&manifest);
    return true;
}

static void answer_compare(struct sync_server *server, struct request *request)
{
    buf_auto struct buf known = BUF_INIT;
    request->frame.bytes = (const uint8_t *)request->ids.data;
    struct sync_frame advice =
        shortcut_advise(server->ledger->store, &request->frame, measure_snapshot, server, &known);
    if (advice.min_height > server->final_height) { /* the snapshot at hand is too old to help */
        drop_export(server);
        advice = shortcut_advise(server->ledger->store, &request->frame, measure_snapshot, server, &known);
    }
    reply(server, request->key, &advice);
    buf_free(&request->ids);
}

/* ---- the thread ---- */

/* How long somebody may still go on with the snapshot. A node that joins asks several for what they have, and
 * fetches a small one from one of them. */
static int64_t patience_us(const struct sync_server *server)
{
    if (!server->export)
        return FETCHING_US;
    if (server->unfetched_count == 0)
        return FETCHED_US;
    return server->unfetched_count == blockstore_export_chunks(server->export) ? UNWANTED_US : FETCHING_US;
}

/* False: nobody has asked for a while, or the ledger closes. */
static bool wait_for_request(struct sync_server *server, struct request *out)
{
    int64_t until = clock_mono_us() + patience_us(server);
    if (until < server->held_until_us)
        until = server->held_until_us;
    struct timespec at = {.tv_sec = until / 1000000, .tv_nsec = until % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&server->lock);
    while (!rc && !server->count && !server->stopping)
        rc = pthread_cond_clockwait(&server->wake, &server->lock, CLOCK_MONOTONIC, &at);
    bool found = server->count && !server->stopping;
    if (found) {
        *out = server->requests[server->first];
        server->first = (server->first + 1) % REQUESTS_MAX;
        server->count--;
        server->id_bytes -= out->ids.len;
    } else {
        server->running = false;
    }
    pthread_mutex_unlock(&server->lock);
    return found;
}

static void *serve(void *arg)
{
    struct sync_server *server = arg;
    struct request request;
    while (wait_for_request(server, &request)) {
        if (request.frame.type == SYNC_GET_MANIFEST)
            answer_manifest(server, request.key);
        else if (request.frame.type == SYNC_HOLD)
            hold(server);
        else if (request.frame.type == SYNC_COMPARE)
            answer_compare(server, &request);
        else
            answer_chunk(server, &request);
    }
    drop_export(server); /* it holds pages of the store */
    return NULL;
}

/* The lock is held. A thread that has just ended must be gone before the next, for they share the export. */
static void ensure_thread(struct sync_server *server)
{
    if (server->running)
        return;
    if (server->started)
        pthread_join(server->thread, NULL);
    server->started = !thread_start(&server->thread, THREAD("ledger-sync"), serve, server, NULL);
    server->running = server->started;
}

void ledger_peer_sync(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct sync_server *server = ledger->sync_server;
    struct request request = {0};
    if (!sync_frame_decode(&request.frame, bytes, len))
        return;
    if (request.frame.type == SYNC_STUCK || request.frame.type == SYNC_FOLLOWS)
        ledger_peer_stuck(ledger, key, request.frame.type == SYNC_STUCK);
    if (request.frame.type == SYNC_MERGING)
        ledger_merging_receive(ledger, key, request.frame.bytes, request.frame.len);
    if (request.frame.type == SYNC_GET_HEAD || request.frame.type == SYNC_HEAD)
        read_barriers_receive(ledger, key, &request.frame);
    if (request.frame.type == SYNC_FINAL)
        ledger_peer_final(ledger, key, &request.frame.final);
    if (request.frame.type == SYNC_ADVICE)
        ledger_peer_advice(ledger, key, bytes, len);
    if (request.frame.type != SYNC_GET_MANIFEST && request.frame.type != SYNC_GET_CHUNK &&
        request.frame.type != SYNC_HOLD && request.frame.type != SYNC_COMPARE)
        return;
    memcpy(request.key, key, TX_KEY_SIZE);
    pthread_mutex_lock(&server->lock);
    if (!server->stopping && server->count < REQUESTS_MAX &&
        server->id_bytes + request.frame.len <= SYNC_IDS_BYTES_MAX) {
        if (request.frame.len)
            buf_append(&request.ids, request.frame.bytes, request.frame.len);
        server->id_bytes += request.ids.len;
        ensure_thread(server);
        server->requests[(server->first + server->count++) % REQUESTS_MAX] = request;
        pthread_cond_signal(&server->wake);
    }
    pthread_mutex_unlock(&server->lock);
}
