/* The reader's blocks and transactions, wherever they are kept. See history.h and blocks.h. */
#include "history/history_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"

#include <assert.h>

#define SECOND_US 1000000
#define CLOCK_SKEW_US (INT64_C(10) * SECOND_US)

struct history *history_open_source(const struct history_source *source)
{
    struct history *history = mem_zalloc(sizeof(*history));
    history->source = *source;
    return history;
}

int64_t history_ahead_us(const struct api_server *server)
{
    /* The difference of two clock readings jitters, so it only counts while a spare clock is in use. */
    int64_t known_us = ledger_ahead_us(api_ledger(server));
    int64_t measured_us = ledger_clock_us(api_ledger(server));
    measured_us -= clock_wall_us();
    return measured_us - known_us > SECOND_US ? measured_us : known_us;
}

struct history *history_open(struct api_server *server)
{
    struct history *history =
        history_open_source(&(struct history_source){.store = ledger_store(api_ledger(server)),
                                                     .ahead_us = history_ahead_us(server),
                                                     .ask = history_peers_ask,
                                                     .arg = server});
    history->server = server;
    ledger_await_switch(api_ledger(server));
    return history;
}

void history_set_archive(struct history *history, const struct history_archive *archive)
{
    assert(!history->archive.walk);
    history->archive = *archive;
}

void history_close(struct history *history)
{
    if (!history)
        return;
    older_close(history->older);
    if (history->archive.close)
        history->archive.close(history->archive.arg);
    if (history->source.close)
        history->source.close(history->source.arg);
    for (size_t i = 0; i < HISTORY_CACHED_BLOCKS; i++)
        block_free(history->cached[i]);
    buf_free(&history->record);
    json_decref(history->node_names);
    json_decref(history->births);
    free(history);
}

void history_cleanup(struct history **history)
{
    history_close(*history);
}

/* ---- where the history begins ---- */

static int open_older(struct history *history, struct err *err)
{
    return history->older ? 0 : older_open(&history->older, &history->source, err);
}

int history_start(struct history *history, struct history_start *out, struct err *err)
{
    int rc = open_older(history, err);
    if (rc)
        return rc;
    *out = older_start(history->older);
    out->time_us -= history->source.ahead_us;
    return 0;
}

bool history_has_silent_peer(const struct history *history)
{
    return older_silent_peer(history->older) != NULL;
}

void history_start_describe(struct buf *out, const struct history_start *start)
{
    static const char *const causes[] = {
        [HISTORY_CREATED] = ", when the cluster was created",
        [HISTORY_RESTORED] = ", when the cluster was restored or reset",
        [HISTORY_PRUNED] = "; older changes were pruned",
        [HISTORY_JOINED] = ", when the oldest node that could be asked joined the cluster",
    };
    char when[TIMEFMT_MAX];
    timefmt_seconds(when, start->time_us / SECOND_US + 1); /* rounded up, so that it can be asked for */
    buf_printf(out, "the history begins at %s%s", when, causes[start->cause]);
}

static int fail_with_start(struct history *history, int code, const char *problem, struct err *err)
{
    struct history_start start;
    buf_auto struct buf text = BUF_INIT;
    int rc = history_start(history, &start, err);
    if (rc)
        return rc;
    const char *silent = older_silent_peer(history->older);
    history_start_describe(&text, &start);
    if (silent)
        buf_printf(&text, "; node %s may have more, but cannot be reached", silent);
    return err_set(err, silent ? ERR_UNAVAILABLE : code, "%s: %s", problem, buf_str(&text));
}

int history_fail_too_old(struct history *history, const char *what, struct err *err)
{
    mem_auto char *problem = mem_printf("cannot read %s", what);
    return fail_with_start(history, ERR_EXPIRED, problem, err);
}

static int fail_reorg(struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "a merge changed the history while it was being read; try again");
}

int history_check_time(int64_t time_us, struct err *err)
{
    char now[TIMEFMT_MAX];
    if (time_us <= clock_wall_us() + CLOCK_SKEW_US)
        return 0;
    timefmt_seconds(now, clock_wall_us() / SECOND_US);
    return err_set(err, ERR_BAD_REQUEST, "that time is in the future: the node's clock shows %s", now);
}

uint64_t history_rv_at(const struct history *history, int64_t time_us)
{
    const int64_t last_us = INT64_MAX / BLOCK_OUTPUTS_MAX, ahead_us = history->source.ahead_us;
    if (time_us < -ahead_us)
        return 0;
    return block_rv(time_us < last_us - ahead_us ? time_us + ahead_us : last_us, BLOCK_OUTPUTS_MAX - 1);
}

/* ---- blocks ---- */

static int fetch_block(struct history *history, uint64_t height, struct block **out, struct err *err)
{
    return open_older(history, err) ?: older_block_at(history->older, height, out, err);
}

int history_block_at(struct history *history, uint64_t height, struct block **out, struct err *err)
{
    int rc = blockstore_block_at(history->source.store, height, out, err);
    if (rc == ERR_GONE)
        rc = fetch_block(history, height, out, err);
    if (rc != ERR_GONE)
        return rc;
    mem_auto char *what = mem_printf("block %llu", (unsigned long long)height);
    return history_fail_too_old(history, what, err);
}

static bool has_digits(const uint8_t id[HASH_SIZE], const char *digits)
{
    static const uint8_t none[HASH_SIZE];
    char text[2 * HASH_SIZE + 1];
    hex_encode(text, id, HASH_SIZE);
    return memcmp(id, none, HASH_SIZE) != 0 && !strncasecmp(text, digits, strlen(digits));
}

static bool is_named(const struct tx *tx, const char *digits)
{
    return has_digits(tx->id, digits) || has_digits(tx->original, digits);
}

int history_block_find(struct history *history, const char *digits, struct block **out, uint32_t *index,
                       struct err *err)
{
    uint64_t height = 0;
    int rc = history_store_find(history->source.store, digits, &height, err);
    if (rc == ERR_NOT_FOUND)
        rc = open_older(history, err) ?: older_find(history->older, digits, &height, err);
    if (rc == ERR_GONE) {
        mem_auto char *problem = mem_printf("the chain has no transaction or block %s", digits);
        return fail_with_start(history, ERR_NOT_FOUND, problem, err);
    }
    if (rc || (rc = history_block_at(history, height, out, err)))
        return rc;
    for (*index = 0; *index < (*out)->header.tx_count; ++*index)
        if (is_named((*out)->txs[*index], digits))
            return 0;
    *index = HISTORY_WHOLE_BLOCK;
    if (has_digits((*out)->header.hash, digits))
        return 0;
    block_free(*out);
    *out = NULL;
    return fail_reorg(err);
}

/* ---- entries ---- */

struct history_entry history_entry_in(const struct history *history, const struct block *block,
                                      uint32_t index)
{
    struct history_entry entry = {.tx = block->txs[index],
                                  .time_us = block->header.time_us - history->source.ahead_us,
                                  .height = block->header.height,
                                  .index = index,
                                  .rv = block_rv(block->header.time_us, 0)};
    for (uint32_t i = 0; i < index; i++)
        entry.rv += block->txs[i]->output_count;
    return entry;
}

struct owned_entry {
    struct history_entry entry;
    struct tx *tx;
};

struct history_entry *history_entry_copy(const struct history_entry *entry)
{
    struct owned_entry *copy = mem_alloc(sizeof(*copy));
    int rc = tx_decode(&copy->tx, entry->tx->encoded, entry->tx->encoded_len, NULL);
    assert(!rc); /* it was decoded from these bytes */
    copy->entry = *entry;
    copy->entry.tx = copy->tx;
    copy->entry.replaced = NULL;
    return &copy->entry;
}

void history_entry_free(struct history_entry *entry)
{
    if (entry)
        tx_free(((struct owned_entry *)entry)->tx);
    free(entry);
}

void history_entry_cleanup(struct history_entry **entry)
{
    history_entry_free(*entry);
}

static bool peek_cached(const struct history *history, uint64_t height, const uint8_t id[TX_ID_SIZE],
                        struct history_entry *out)
{
    for (size_t slot = 0; slot < HISTORY_CACHED_BLOCKS; slot++) {
        const struct block *block = history->cached[slot];
        for (uint32_t i = 0; block && block->header.height == height && i < block->header.tx_count; i++)
            if (!memcmp(block->txs[i]->id, id, TX_ID_SIZE)) {
                *out = history_entry_in(history, block, i);
                return true;
            }
    }
    return false;
}

static int locate(struct history *history, const uint8_t id[TX_ID_SIZE], bool ask_peers, uint64_t *height,
                  struct err *err)
{
    uint32_t index;
    char digits[2 * TX_ID_SIZE + 1];
    int rc = blockstore_height_of_tx(history->source.store, id, height, &index, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    if (!ask_peers)
        return ERR_GONE;
    hex_encode(digits, id, TX_ID_SIZE);
    return open_older(history, err) ?: older_find(history->older, digits, height, err);
}

int history_peek(struct history *history, const uint8_t id[TX_ID_SIZE], bool ask_peers,
                 struct history_entry *out, struct err *err)
{
    uint64_t height;
    struct block *block;
    int rc = locate(history, id, ask_peers, &height, err);
    if (rc || peek_cached(history, height, id, out))
        return rc;
    rc = blockstore_block_at(history->source.store, height, &block, err);
    if (rc == ERR_GONE && ask_peers)
        rc = fetch_block(history, height, &block, err);
    if (rc)
        return rc;
    struct block **slot = &history->cached[history->turn++ % HISTORY_CACHED_BLOCKS];
    block_free(*slot);
    *slot = block;
    return peek_cached(history, height, id, out) ? 0 : ERR_GONE;
}

int history_get(struct history *history, const uint8_t id[TX_ID_SIZE], struct history_entry **out,
                struct err *err)
{
    struct history_entry entry;
    int rc = history_peek(history, id, true, &entry, err);
    *out = rc ? NULL : history_entry_copy(&entry);
    return rc == ERR_GONE ? history_fail_too_old(history, "an older change", err) : rc;
}

/* ---- walking ---- */

struct walk {
    struct history *history;
    uint64_t after_rv, before_rv; /* what is left lies between them */
    history_visit_fn visit;
    void *arg;
    bool done;
};

static bool visit_archived(void *arg, const struct history_entry *archived)
{
    struct walk *walk = arg;
    struct history_entry entry = *archived;
    entry.time_us = block_time_of_rv(entry.rv) - walk->history->source.ahead_us;
    walk->done = !walk->visit(walk->arg, &entry);
    return !walk->done;
}

/* Leaves err as it is, unless the archive fails. */
static int walk_archive(struct walk *walk, struct err *err)
{
    const struct history_archive *archive = &walk->history->archive;
    struct err why;
    if (!archive->walk)
        return 0;
    int rc = archive->walk(archive->arg, walk->after_rv, walk->before_rv, visit_archived, walk, &why);
    return rc ? err_set(err, rc, "%s", why.message) : 0;
}

/* Whether a block of this time ends the walk. */
static bool arrives(struct walk *walk, int64_t chain_us)
{
    walk->done = block_rv(chain_us, 0) <= walk->after_rv;
    return walk->done;
}

static void walk_block(struct walk *walk, const struct block *block)
{
    if (arrives(walk, block->header.time_us) || !block->header.tx_count)
        return;
    struct history_entry entry = history_entry_in(walk->history, block, 0);
    walk->before_rv = entry.rv;
    entry.rv += block->header.output_count;
    for (entry.index = block->header.tx_count; !walk->done && entry.index-- > 0;) {
        entry.tx = block->txs[entry.index];
        entry.rv -= entry.tx->output_count;
        history_note_retired_key(walk->history, &entry);
        walk->done = !walk->visit(walk->arg, &entry);
    }
}

/* Visits the block that *next names by height and hash, and then lets it name the parent. */
static int walk_step(struct walk *walk, struct block_header *next, struct err *err)
{
    struct blockstore *store = walk->history->source.store;
    struct block_header header;
    struct block *block;
    int rc = blockstore_block_at(store, next->height, &block, err);
    if (rc == ERR_GONE) {
        if (!blockstore_header_at(store, next->height, &header, NULL) && arrives(walk, header.time_us))
            return 0;
        rc = fetch_block(walk->history, next->height, &block, err);
    }
    if (rc)
        return rc == ERR_NOT_FOUND ? fail_reorg(err) : rc;
    if (memcmp(block->header.hash, next->hash, HASH_SIZE) != 0)
        rc = fail_reorg(err);
    else
        walk_block(walk, block);
    memcpy(next->hash, block->header.parent, HASH_SIZE);
    next->height--;
    block_free(block);
    return rc;
}

/* The chain has no block of this height to give. */
static int walk_end(struct walk *walk, uint64_t height, struct err *err)
{
    int rc = open_older(walk->history, err);
    if (rc)
        return rc;
    struct history_start start = older_start(walk->history->older);
    if (height == start.height && (start.cause == HISTORY_CREATED || arrives(walk, start.time_us)))
        return 0;
    rc = walk_archive(walk, err);
    return rc || walk->done ? rc : history_fail_too_old(walk->history, "further back", err);
}

int history_walk(struct history *history, int64_t since_us, history_visit_fn visit, void *arg,
                 struct err *err)
{
    struct walk walk = {history, history_rv_at(history, since_us), UINT64_MAX, visit, arg, false};
    struct blockstore_head head;
    int rc = blockstore_head(history->source.store, &head, err);
    while (!rc && !walk.done && head.header.height)
        rc = walk_step(&walk, &head.header, err);
    return walk.done || (rc && rc != ERR_GONE) ? rc : walk_end(&walk, head.header.height, err);
}

/* ---- finding ---- */

struct search {
    const char *digits;
    struct history_entry *found;
};

static bool search_visit(void *arg, const struct history_entry *entry)
{
    struct search *search = arg;
    if (is_named(entry->tx, search->digits))
        search->found = history_entry_copy(entry);
    return !search->found;
}

int history_find(struct history *history, const char *digits, struct history_entry **out, struct err *err)
{
    struct block *block = NULL;
    uint32_t index = HISTORY_WHOLE_BLOCK;
    struct search search = {.digits = digits};
    int rc = history_block_find(history, digits, &block, &index, err);
    if (rc == ERR_NOT_FOUND || rc == ERR_EXPIRED || rc == ERR_UNAVAILABLE) {
        rc = walk_archive(&(struct walk){history, 0, UINT64_MAX, search_visit, &search, false}, err) ?: rc;
    } else if (!rc && index == HISTORY_WHOLE_BLOCK) {
        rc = err_set(err, ERR_BAD_REQUEST, "%s is a block, not a transaction", digits);
    } else if (!rc) {
        struct history_entry entry = history_entry_in(history, block, index);
        search.found = history_entry_copy(&entry);
    }
    block_free(block);
    *out = search.found;
    return search.found ? 0 : rc;
}
