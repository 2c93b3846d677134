/* The client of snapshot sync (ledger/sync.h). */
#include "ledger/sync.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "blockstore/dir.h"
#include "blockstore/snapshot.h"
#include "ledger/sync_frame.h"
#include "ledger/sync_inbox.h"

#include <string.h>

#define SOURCES_MAX 256
#define ASKED_MAX 4 /* chunks of one peer under way */
#define ALL_ASKED_MAX (SYNC_INBOX_BYTES_MAX / BLOCKSTORE_CHUNK_BYTES / 2)
#define PATIENCE_US (5ll * 1000 * 1000)
#define METERED_PATIENCE_FACTOR 6
#define SLOW_US (1000ll * 1000)         /* from a frame's arrival until it is handled */
#define BEHIND_US (300ll * 1000 * 1000) /* a source whose snapshot is too old is passed over for so long */
#define TICK_US (200 * 1000)
#define NO_SOURCE UINT32_MAX

struct source {
    uint8_t key[TX_KEY_SIZE];
    bool up;
    bool has;         /* the snapshot that we fetch */
    int64_t asked_us; /* for a manifest; 0: not */
    int64_t away_us;  /* it is not asked for a manifest before then */
    size_t under_way;
    bool metered;
    int64_t held_us; /* when it was last sent HOLD */
};

struct chunk {
    bool have;
    uint32_t source; /* that was asked; NO_SOURCE */
    int64_t asked_us;
};

struct ledger_sync {
    struct ledger_sync_options options;
    char *dir;
    struct sync_inbox inbox; /* all else belongs to the waiting thread */
    struct source sources[SOURCES_MAX];
    size_t source_count;
    struct blockstore_import *import; /* NULL: no manifest yet */
    uint8_t id[HASH_SIZE];
    struct chunk *chunks;
    size_t chunk_count, have_count, first_missing;
    bool expired;       /* see struct ledger_sync_range */
    bool slow;          /* this node has exceeded SLOW_US, or a source has not waited for it */
    int64_t arrived_us; /* of the event that is being handled */
};

/* ---- output ---- */

static void send_frame(const struct ledger_sync *sync, const struct source *source, enum sync_frame_type type,
                       uint32_t index)
{
    struct sync_frame frame = {.type = type, .index = index};
    buf_auto struct buf bytes = BUF_INIT;
    memcpy(frame.id, sync->id, HASH_SIZE);
    sync_frame_encode(&bytes, &frame);
    sync->options.send(sync->options.arg, source->key, bytes.data, bytes.len);
}

static void report_progress(const struct ledger_sync *sync)
{
    struct ledger_sync_progress progress = {.chunks = sync->chunk_count, .have = sync->have_count};
    if (sync->import)
        progress.height = blockstore_import_header(sync->import)->height;
    for (size_t i = 0; i < sync->source_count; i++)
        progress.peers += sync->sources[i].up;
    if (sync->options.progress)
        sync->options.progress(sync->options.arg, &progress);
}

/* ---- what to ask whom ---- */

static struct source *find_source(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < sync->source_count; i++)
        if (!memcmp(sync->sources[i].key, key, TX_KEY_SIZE))
            return &sync->sources[i];
    return NULL;
}

static bool is_in_use(const struct source *source)
{
    return source->up && (source->has || source->asked_us);
}

static int64_t patience_us(const struct ledger_sync *sync, const struct source *source)
{
    return sync->options.patience_us * (source->metered ? METERED_PATIENCE_FACTOR : 1);
}

/* Over a slow link, or on a slow node, requests are too far apart to make a source keep its snapshot. */
static void renew_hold(struct ledger_sync *sync, struct source *source, int64_t now_us)
{
    if (!(source->metered || sync->slow) || !is_in_use(source) || now_us - source->held_us < SYNC_HOLD_US / 3)
        return;
    source->held_us = now_us;
    send_frame(sync, source, SYNC_HOLD, 0);
}

/* Between the steps of handling an event, which can take minutes together. */
static void renew_holds(struct ledger_sync *sync)
{
    int64_t now_us = clock_mono_us();
    sync->slow |= now_us - sync->arrived_us > SLOW_US;
    for (size_t i = 0; i < sync->source_count; i++)
        renew_hold(sync, &sync->sources[i], now_us);
}

/* A manifest is large, so a metered source is asked only while there is no other. */
static void ask_manifest(struct ledger_sync *sync, struct source *source, int64_t now_us)
{
    source->has = false;
    source->asked_us = 0;
    for (size_t i = 0; source->metered && i < sync->source_count; i++)
        if (is_in_use(&sync->sources[i]))
            return;
    source->asked_us = now_us;
    send_frame(sync, source, SYNC_GET_MANIFEST, 0);
    renew_hold(sync, source, now_us);
}

/* Chunks that a source was asked for are anybody's again. */
static void release_chunks(struct ledger_sync *sync, struct source *source)
{
    uint32_t place = (uint32_t)(source - sync->sources);
    for (size_t i = 0; i < sync->chunk_count; i++)
        if (sync->chunks[i].source == place)
            sync->chunks[i].source = NO_SOURCE;
    source->under_way = 0;
    sync->first_missing = 0;
}

static bool next_missing(struct ledger_sync *sync, size_t *index)
{
    for (; sync->first_missing < sync->chunk_count; sync->first_missing++) {
        const struct chunk *chunk = &sync->chunks[sync->first_missing];
        if (!chunk->have && chunk->source == NO_SOURCE) {
            *index = sync->first_missing;
            return true;
        }
    }
    return false;
}

static bool unmetered_has(const struct ledger_sync *sync)
{
    for (size_t i = 0; i < sync->source_count; i++)
        if (sync->sources[i].up && sync->sources[i].has && !sync->sources[i].metered)
            return true;
    return false;
}

static void ask_chunks(struct ledger_sync *sync, int64_t now_us)
{
    bool skips_metered = unmetered_has(sync);
    bool asked = sync->import != NULL;
    size_t under_way = 0;
    for (size_t i = 0; i < sync->source_count; i++)
        under_way += sync->sources[i].under_way;
    /* In turn, so that all who have it give alike. */
    while (asked) {
        asked = false;
        for (size_t i = 0; i < sync->source_count && under_way < ALL_ASKED_MAX; i++) {
            struct source *source = &sync->sources[i];
            size_t index;
            if (!source->up || !source->has || source->under_way >= ASKED_MAX ||
                (source->metered && skips_metered) || !next_missing(sync, &index))
                continue;
            sync->chunks[index].source = (uint32_t)i;
            sync->chunks[index].asked_us = now_us;
            source->under_way++;
            under_way++;
            send_frame(sync, source, SYNC_GET_CHUNK, (uint32_t)index);
            asked = true;
        }
    }
}

static void pass_over(struct ledger_sync *sync, struct source *source, int64_t now_us)
{
    source->away_us = now_us + sync->options.patience_us;
    source->has = false;
    source->asked_us = 0;
    release_chunks(sync, source);
}

/* Everything that had arrived by heard_us was handled. Later answers may still be in the inbox. */
static void pass_over_silent(struct ledger_sync *sync, int64_t heard_us)
{
    for (size_t i = 0; i < sync->chunk_count; i++) {
        const struct chunk *chunk = &sync->chunks[i];
        if (!chunk->have && chunk->source != NO_SOURCE &&
            heard_us - chunk->asked_us > patience_us(sync, &sync->sources[chunk->source]))
            pass_over(sync, &sync->sources[chunk->source], heard_us);
    }
    for (size_t i = 0; i < sync->source_count; i++) {
        struct source *source = &sync->sources[i];
        if (source->asked_us && heard_us - source->asked_us > patience_us(sync, source))
            pass_over(sync, source, heard_us);
    }
}

static void ask_sources(struct ledger_sync *sync, int64_t now_us)
{
    for (size_t i = 0; i < sync->source_count; i++) {
        struct source *source = &sync->sources[i];
        if (source->up && !source->has && !source->asked_us && source->away_us <= now_us)
            ask_manifest(sync, source, now_us);
        renew_hold(sync, source, now_us);
    }
    ask_chunks(sync, now_us);
}

/* ---- events ---- */

static bool anybody_has(const struct ledger_sync *sync)
{
    for (size_t i = 0; i < sync->source_count; i++)
        if (sync->sources[i].up && sync->sources[i].has)
            return true;
    return false;
}

static void forget_import(struct ledger_sync *sync)
{
    blockstore_import_abort(sync->import);
    sync->import = NULL;
    free(sync->chunks);
    sync->chunks = NULL;
    sync->chunk_count = sync->have_count = sync->first_missing = 0;
    for (size_t i = 0; i < sync->source_count; i++) {
        sync->sources[i].under_way = 0;
        sync->sources[i].has = false;
    }
}

/* A snapshot to fetch; what of it is on the disk already counts. */
static int begin_import(struct ledger_sync *sync, const struct sync_frame *frame, struct err *err)
{
    int rc = blockstore_import_begin(&sync->import, sync->dir, frame->bytes, frame->len,
                                     sync->options.chain_id, err);
    if (rc < 0) {
        sync->import = NULL;
        return rc;
    }
    memcpy(sync->id, frame->id, HASH_SIZE);
    sync->chunk_count = blockstore_import_chunks(sync->import);
    sync->chunks = mem_calloc(sync->chunk_count + 1, sizeof(*sync->chunks));
    for (size_t i = 0; i < sync->chunk_count; i++) {
        renew_holds(sync);
        sync->chunks[i] = (struct chunk){blockstore_import_has(sync->import, i), NO_SOURCE, 0};
        sync->have_count += sync->chunks[i].have;
    }
    return 0;
}

/* Returns whether the snapshot is outside of the range. The import refuses a malformed manifest. */
static bool reject_by_range(struct ledger_sync *sync, struct source *source, const struct sync_frame *frame,
                            int64_t now_us)
{
    const struct ledger_sync_range *range = &sync->options.range;
    struct snapshot_manifest manifest;
    struct err err;
    if (!range->min_height || snapshot_manifest_decode(&manifest, frame->bytes, frame->len, &err))
        return false;
    const struct block_header *newest =
        manifest.header_count ? &manifest.headers[manifest.header_count - 1] : &manifest.genesis;
    bool early = newest->height<range->min_height, late = newest->time_us> range->max_time_us;
    snapshot_manifest_free(&manifest);
    if (!early && !late)
        return false;
    pass_over(sync, source, now_us);
    source->away_us = now_us + BEHIND_US;
    sync->expired |= late && !anybody_has(sync);
    return true;
}

static void on_manifest(struct ledger_sync *sync, struct source *source, const struct sync_frame *frame,
                        int64_t now_us)
{
    struct err err;
    uint8_t id[HASH_SIZE];
    source->asked_us = now_us; /* it is in use while its manifest is checked */
    if (reject_by_range(sync, source, frame, now_us))
        return;
    sync_manifest_id(id, frame->bytes, frame->len);
    bool right = !memcmp(id, frame->id, HASH_SIZE);
    bool other = sync->import && memcmp(id, sync->id, HASH_SIZE) != 0;
    if (right && other && !(source->metered ? anybody_has(sync) : unmetered_has(sync))) {
        forget_import(sync);
        other = false;
    }
    if (right && !sync->import && begin_import(sync, frame, &err) < 0) {
        log_warn("ledger", "a snapshot that a peer offers cannot be used: %s", err.message);
        right = false;
    }
    /* Who offers another one is asked again later, when ours may be lost. */
    if (!right || other) {
        pass_over(sync, source, now_us);
        return;
    }
    /* Also if it was passed over meanwhile, because it soon drops a snapshot that nobody fetches. */
    source->has = true;
    source->asked_us = 0;
}

static void on_chunk(struct ledger_sync *sync, struct source *source, const struct sync_frame *frame,
                     int64_t now_us)
{
    struct err err;
    if (!sync->import || memcmp(frame->id, sync->id, HASH_SIZE) != 0 || frame->index >= sync->chunk_count)
        return;
    struct chunk *chunk = &sync->chunks[frame->index];
    bool asked = chunk->source == (uint32_t)(source - sync->sources);
    if (chunk->have)
        return;
    if (blockstore_import_chunk(sync->import, frame->index, frame->bytes, frame->len, &err) < 0) {
        log_warn("ledger", "a chunk of a snapshot is invalid: %s", err.message);
        pass_over(sync, source, now_us);
        return;
    }
    chunk->have = true;
    sync->have_count++;
    if (asked && source->under_way > 0)
        source->under_way--;
}

/* A source responds in this way to each of the requests for chunks that were under way. The first counts. */
static void on_lack(struct ledger_sync *sync, struct source *source, const struct sync_frame *frame,
                    int64_t now_us)
{
    static const uint8_t no_manifest[HASH_SIZE];
    if (!source->has && memcmp(frame->id, no_manifest, HASH_SIZE) != 0)
        return;
    bool asks_again = source->has && source->away_us <= now_us;
    sync->slow |= source->has;
    pass_over(sync, source, now_us);
    if (asks_again)
        ask_manifest(sync, source, now_us);
}

static void on_frame(struct ledger_sync *sync, struct source *source, const struct sync_event *event,
                     int64_t now_us)
{
    struct sync_frame frame;
    if (!sync_frame_decode(&frame, event->bytes, event->len))
        return;
    if (frame.type == SYNC_MANIFEST)
        on_manifest(sync, source, &frame, now_us);
    else if (frame.type == SYNC_CHUNK)
        on_chunk(sync, source, &frame, now_us);
    else if (frame.type == SYNC_LACK)
        on_lack(sync, source, &frame, now_us);
}

static void on_up(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE], int64_t now_us)
{
    struct source *source = find_source(sync, key);
    if (!source && sync->source_count == SOURCES_MAX)
        return;
    if (!source) {
        source = &sync->sources[sync->source_count++];
        memcpy(source->key, key, TX_KEY_SIZE);
    }
    source->up = true;
    source->metered = sync->options.is_metered && sync->options.is_metered(sync->options.arg, key);
    source->away_us = 0;
    ask_manifest(sync, source, now_us);
}

static void on_down(struct ledger_sync *sync, struct source *source)
{
    source->up = source->has = false;
    source->asked_us = 0;
    release_chunks(sync, source);
}

static void handle(struct ledger_sync *sync, const struct sync_event *event)
{
    struct source *source = find_source(sync, event->key);
    sync->arrived_us = event->arrived_us;
    renew_holds(sync);
    if (event->type == SYNC_EVENT_UP)
        on_up(sync, event->key, clock_mono_us());
    else if (source && event->type == SYNC_EVENT_DOWN)
        on_down(sync, source);
    else if (source)
        on_frame(sync, source, event, clock_mono_us());
    renew_holds(sync);
    ask_chunks(sync, clock_mono_us());
    report_progress(sync);
}

void ledger_sync_frame(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE], const void *bytes,
                       size_t len)
{
    sync_inbox_put(&sync->inbox, SYNC_EVENT_FRAME, key, bytes, len);
}

void ledger_sync_peer_up(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE])
{
    sync_inbox_put(&sync->inbox, SYNC_EVENT_UP, key, NULL, 0);
}

void ledger_sync_peer_down(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE])
{
    sync_inbox_put(&sync->inbox, SYNC_EVENT_DOWN, key, NULL, 0);
}

void ledger_sync_peer_sends(struct ledger_sync *sync, const uint8_t key[TX_KEY_SIZE])
{
    int64_t now = clock_mono_us();
    struct source *source = find_source(sync, key);
    if (source && source->asked_us)
        source->asked_us = now;
    for (size_t i = 0; source && i < sync->chunk_count; i++)
        if (sync->chunks[i].source == (uint32_t)(source - sync->sources))
            sync->chunks[i].asked_us = now;
}

/* ---- life ---- */

int ledger_sync_start(struct ledger_sync **out, const struct ledger_sync_options *options, struct err *err)
{
    struct ledger_sync *sync = mem_zalloc(sizeof(*sync));
    sync->options = *options;
    if (!sync->options.patience_us)
        sync->options.patience_us = PATIENCE_US;
    sync->dir = mem_printf("%s/chain", options->data_dir);
    sync->options.data_dir = NULL;
    sync_inbox_init(&sync->inbox);
    int rc = dir_make(options->data_dir, err);
    if (rc < 0) {
        ledger_sync_stop(sync);
        return rc;
    }
    *out = sync;
    return 0;
}

static bool is_complete(const struct ledger_sync *sync)
{
    return sync->import && sync->have_count == sync->chunk_count;
}

static int finish(struct ledger_sync *sync, struct err *err)
{
    struct blockstore_import *import = sync->import;
    sync->import = NULL;
    int rc = blockstore_import_finish(import, err);
    return rc < 0 ? err_wrap(err, "the snapshot is complete but invalid") : 0;
}

int ledger_sync_wait(struct ledger_sync *sync, int64_t timeout_us, struct err *err)
{
    int64_t end = clock_mono_us() + timeout_us;
    for (;;) {
        int64_t now = clock_mono_us(), until = now + TICK_US < end ? now + TICK_US : end;
        struct sync_event *event = sync_inbox_take(&sync->inbox, until);
        int64_t heard_us = clock_mono_us();
        for (struct sync_event *next; event; event = next) {
            next = event->next;
            if (!is_complete(sync))
                handle(sync, event);
            free(event);
        }
        if (is_complete(sync))
            return finish(sync, err);
        if (sync->expired)
            return err_set(err, ERR_EXPIRED, "the peers no longer have the snapshot that was planned");
        pass_over_silent(sync, heard_us);
        now = clock_mono_us();
        ask_sources(sync, now);
        if (now >= end)
            return err_set(err, ERR_TIMEOUT, "no snapshot of the chain is complete yet");
    }
}

void ledger_sync_stop(struct ledger_sync *sync)
{
    if (!sync)
        return;
    if (sync->import)
        forget_import(sync);
    free(sync->chunks);
    sync_inbox_free(&sync->inbox);
    free(sync->dir);
    free(sync);
}
