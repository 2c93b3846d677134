/* See salvage_log.h. */
#include "blockstore/salvage_log.h"

#include "base/mem.h"
#include "blockstore/log_record.h"
#include "chain/arena.h"
#include "chain/bytemap.h"

#define ORPHANS_US INT64_C(3600000000)

struct candidate {
    struct blocklog_pos pos;
    uint64_t height;  /* of a block; 0: a single orphan */
    const void *id;   /* of a single orphan */
    bool orphaned;    /* else it is on the chain */
    int64_t since_us; /* the time of the first block after it was orphaned; 0: there is none yet */
};

struct search {
    struct blocklog *log;
    struct candidate *items; /* in the order of the log */
    size_t count, cap;
    uint64_t final;
    int64_t newest_us;     /* of a block */
    bool undated;          /* some orphan has no since_us */
    struct bytemap absent; /* the ids of the single orphans that no later block has */
    struct arena ids;
};

static void add(struct search *s, struct candidate candidate)
{
    if (s->count == s->cap) {
        s->cap = s->cap ? 2 * s->cap : 64;
        s->items = mem_reallocarray(s->items, s->cap, sizeof(*s->items));
    }
    s->items[s->count++] = candidate;
}

static bool is_settled(const struct search *s, const struct candidate *c)
{
    if (c->id && bytemap_get(&s->absent, c->id, TX_ID_SIZE) == BYTEMAP_NONE)
        return true;
    return c->orphaned ? c->since_us && s->newest_us - c->since_us > ORPHANS_US : c->height <= s->final;
}

static void drop_settled(struct search *s)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->count; i++)
        if (!is_settled(s, &s->items[i]))
            s->items[kept++] = s->items[i];
    s->count = kept;
}

static void note_rewind(struct search *s, uint64_t height)
{
    for (size_t i = 0; i < s->count; i++)
        s->items[i].orphaned |= s->items[i].height > height;
}

static void note_orphan(struct search *s, const struct log_record *record, struct blocklog_pos pos)
{
    struct tx *tx;
    if (tx_decode(&tx, record->bytes, record->len, NULL))
        return;
    const void *id = arena_dup(&s->ids, tx->id, TX_ID_SIZE);
    tx_free(tx);
    bytemap_set(&s->absent, id, TX_ID_SIZE, 0);
    add(s, (struct candidate){.pos = pos, .id = id, .orphaned = true});
}

static void note_included(struct search *s, const struct log_record *record)
{
    struct block *block;
    if (!s->absent.count || block_decode(&block, record->bytes, record->len, NULL))
        return;
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        bytemap_remove(&s->absent, block->txs[i]->id, TX_ID_SIZE);
    block_free(block);
}

static void note_block(struct search *s, const struct log_record *record, struct blocklog_pos pos)
{
    struct block_header header;
    if (record->len < BLOCK_HEADER_SIZE ||
        block_header_decode(&header, record->bytes, BLOCK_HEADER_SIZE, NULL))
        return;
    s->newest_us = header.time_us;
    note_included(s, record);
    if (record->type == LOG_RECORD_BLOCK)
        s->final = header.height;
    else if (header.tx_count)
        add(s, (struct candidate){.pos = pos, .height = header.height});
}

static void date_orphans(struct search *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->items[i].orphaned && !s->items[i].since_us)
            s->items[i].since_us = s->newest_us;
}

static int note_record(void *arg, const struct blocklog_record *found, struct err *err)
{
    struct search *s = arg;
    struct log_record record;
    buf_auto struct buf other = BUF_INIT;
    if (log_record_load(&record, s->log, found, &other, err))
        return 0;
    if (record.type != LOG_RECORD_BLOCK && record.final > s->final)
        s->final = record.final;
    if (s->count == s->cap)
        drop_settled(s);
    if (record.type == LOG_RECORD_REWIND || record.type == LOG_RECORD_ORPHAN)
        s->undated = true;
    if (record.type == LOG_RECORD_REWIND)
        note_rewind(s, record.height);
    if (record.type == LOG_RECORD_ORPHAN)
        note_orphan(s, &record, found->pos);
    if (record.type != LOG_RECORD_BLOCK && record.type != LOG_RECORD_TENTATIVE)
        return 0;
    note_block(s, &record, found->pos);
    if (s->undated)
        date_orphans(s);
    s->undated = false;
    return 0;
}

static void search_log(struct search *s)
{
    blocklog_salvage(s->log, (struct blocklog_pos){0}, note_record, s);
    drop_settled(s);
}

static void search_free(struct search *s)
{
    free(s->items);
    bytemap_free(&s->absent);
    arena_free(&s->ids);
}

/* Either function may be NULL. */
struct receiver {
    salvage_tx_fn *tx;
    salvage_block_fn *block;
    void *arg;
};

static void give(struct blocklog *log, const struct candidate *c, const struct receiver *to)
{
    struct err err;
    struct blocklog_record found;
    struct log_record record;
    struct block *block;
    buf_auto struct buf bytes = BUF_INIT, other = BUF_INIT;
    if (blocklog_read(log, c->pos, &found, &bytes, &err) ||
        log_record_load(&record, log, &found, &other, &err))
        return;
    if (!c->height && to->tx)
        to->tx(to->arg, record.bytes, record.len);
    if (!c->height || block_decode(&block, record.bytes, record.len, &err))
        return;
    if (to->block)
        to->block(to->arg, block);
    for (uint32_t i = 0; to->tx && i < block->header.tx_count; i++)
        to->tx(to->arg, block->txs[i]->encoded, block->txs[i]->encoded_len);
    block_free(block);
}

void salvage_log_transactions(struct blocklog *log, bool with_orphans, salvage_tx_fn *fn, void *arg)
{
    struct search s = {.log = log};
    search_log(&s);
    for (size_t i = 0; i < s.count; i++)
        if (with_orphans || !s.items[i].orphaned)
            give(log, &s.items[i], &(struct receiver){.tx = fn, .arg = arg});
    search_free(&s);
}

void salvage_log_blocks(const char *dir, salvage_block_fn *fn, void *arg)
{
    const struct blocklog_options options = {.dir = dir, .read_only = true, .existing = true};
    struct search s = {0};
    if (blocklog_open(&s.log, &options, NULL))
        return;
    search_log(&s);
    for (size_t i = 0; i < s.count; i++)
        give(s.log, &s.items[i], &(struct receiver){.block = fn, .arg = arg});
    search_free(&s);
    blocklog_close(s.log);
}
