/*
 * The blocks from before this node joined, fetched from its peers page by page and never stored.
 *
 * The node trusts the header of its snapshot. Each header names the hash of its parent, and commits to its
 * transactions, so a peer can withhold blocks but cannot change them.
 */
#include "history/history_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "chain/wire.h"
#include "validator/registry.h"

#define PEERS_ASKED 16
#define DEPTH_MAX (UINT64_C(1) << 19) /* blocks before the join: 16 MiB of hashes */
#define PAGES 8
#define CACHE_BYTES ((size_t)16 << 20)

struct helper {
    char name[REGISTRY_NAME_MAX];
    uint64_t lacks; /* the newest block that it does not have */
};

struct page_block {
    const uint8_t *encoded, *records;
    size_t encoded_len, records_len;
};

struct page_id {
    uint8_t id[TX_ID_SIZE];
    uint64_t height;
};

struct page {
    uint64_t top, used;
    size_t count;
    struct buf bytes, ids;                         /* ids: struct page_id */
    struct page_block blocks[HISTORY_PAGE_BLOCKS]; /* from the top downwards; they point into bytes */
};

struct older {
    const struct history_source *source;
    uint64_t base; /* the newest block that this node lacks */
    struct history_start start;
    struct helper helpers[PEERS_ASKED];
    size_t helper_count;
    char silent[REGISTRY_NAME_MAX];
    struct buf hashes; /* verified, from the base downwards */
    struct page pages[PAGES];
    uint64_t uses;
};

/* ---- who has more ---- */

/* Returns whether the node has answered. */
static bool meet(struct older *older, const char *node)
{
    json_auto_t *question = json_pack("{ss}", "ask", "start");
    buf_auto struct buf answer = BUF_INIT;
    struct err err;
    int rc = older->source->ask(older->source->arg, node, question, &answer, &err);
    struct wire_reader in = wire_reader(answer.data, answer.len);
    struct history_start start = {.cause = wire_get_u8(&in)};
    start.height = wire_get_u64(&in);
    start.time_us = (int64_t)wire_get_u64(&in);
    if (rc || in.bad || start.cause > HISTORY_JOINED || start.time_us < 0) {
        if (rc != ERR_METHOD)
            snprintf(older->silent, sizeof(older->silent), "%s", node);
        return false;
    }
    if (start.height < older->base) {
        struct helper *helper = &older->helpers[older->helper_count++];
        snprintf(helper->name, sizeof(helper->name), "%s", node);
        helper->lacks = start.height;
    }
    if (start.height < older->start.height)
        older->start = start;
    return true;
}

static int by_registration(const void *a, const void *b)
{
    const struct registry_validator *x = a, *y = b;
    return (x->rv > y->rv) - (x->rv < y->rv);
}

static void meet_peers(struct older *older)
{
    const struct state_store_ops *ops = blockstore_ops();
    mem_auto struct registry_validator *members = NULL;
    struct state_snapshot *snapshot = ops->snapshot_begin(older->source->store);
    size_t count = registry_load(&members, ops, snapshot);
    ops->snapshot_end(snapshot);
    if (count)
        qsort(members, count, sizeof(*members), by_registration);
    for (size_t i = 0, answers = 0; i < count && answers < PEERS_ASKED; i++)
        answers += meet(older, members[i].name);
}

int older_open(struct older **out, const struct history_source *source, struct err *err)
{
    struct history_start start;
    struct block_header base;
    int rc = history_store_start(source->store, &start, err)
                 ?: blockstore_header_at(source->store, start.height, &base, err);
    if (rc)
        return rc;
    struct older *older = *out = mem_zalloc(sizeof(*older));
    older->source = source;
    older->start = start;
    older->base = start.height;
    buf_append(&older->hashes, base.hash, HASH_SIZE);
    if (start.cause == HISTORY_JOINED)
        meet_peers(older);
    return 0;
}

static void page_drop(struct page *page)
{
    buf_free(&page->bytes);
    buf_free(&page->ids);
    page->count = 0;
    page->used = 0;
}

void older_close(struct older *older)
{
    if (!older)
        return;
    for (size_t i = 0; i < PAGES; i++)
        page_drop(&older->pages[i]);
    buf_free(&older->hashes);
    free(older);
}

struct history_start older_start(const struct older *older)
{
    return older->start;
}

const char *older_silent_peer(const struct older *older)
{
    return *older->silent && older->start.cause == HISTORY_JOINED ? older->silent : NULL;
}

/* ---- verification ---- */

static uint64_t lowest_verified(const struct older *older)
{
    return older->base + 1 - older->hashes.len / HASH_SIZE;
}

static bool is_verified(const struct older *older, uint64_t height, const struct block_header *header)
{
    return height && height >= lowest_verified(older) &&
           !memcmp(older->hashes.data + (older->base - height) * HASH_SIZE, header->hash, HASH_SIZE);
}

static bool take_header(struct older *older, uint64_t height, const struct block_header *header)
{
    if (!is_verified(older, height, header))
        return false;
    if (height == lowest_verified(older))
        buf_append(&older->hashes, header->parent, HASH_SIZE);
    return true;
}

static bool take_headers(struct older *older, uint64_t top, struct buf *answer)
{
    struct block_header header;
    struct err err;
    const uint8_t *bytes = (const uint8_t *)answer->data;
    size_t count = answer->len / BLOCK_HEADER_SIZE;
    for (size_t i = 0; i < count; i++)
        if (block_header_decode(&header, bytes + i * BLOCK_HEADER_SIZE, BLOCK_HEADER_SIZE, &err) ||
            !take_header(older, top - i, &header))
            return false;
    return count > 0;
}

static bool take_block(struct older *older, struct page *page, struct wire_reader *in)
{
    struct page_id known = {.height = page->top - page->count};
    struct page_block *slot = &page->blocks[page->count++];
    struct block *block;
    struct err err;
    uint8_t root[HASH_SIZE];
    slot->encoded = wire_get_bytes(in, BLOCK_BYTES_MAX, &slot->encoded_len);
    slot->records = wire_get_bytes(in, HISTORY_ANSWER_MAX, &slot->records_len);
    if (in->bad || !slot->encoded_len || block_decode(&block, slot->encoded, slot->encoded_len, &err))
        return false;
    block_tx_root(root, block->txs, block->header.tx_count);
    bool valid =
        take_header(older, known.height, &block->header) && !memcmp(root, block->header.tx_root, HASH_SIZE);
    for (uint32_t i = 0; i < block->header.tx_count; i++) {
        memcpy(known.id, block->txs[i]->id, TX_ID_SIZE);
        buf_append(&page->ids, &known, sizeof(known));
    }
    block_free(block);
    return valid;
}

/* Empties the page that was unused for longest, and those that a single large block has blown up. */
static struct page *page_vacate(struct older *older)
{
    struct page *oldest = &older->pages[0];
    size_t bytes = 0;
    for (struct page *page = older->pages; page < older->pages + PAGES; page++) {
        if (bytes + page->bytes.len > CACHE_BYTES)
            page_drop(page);
        bytes += page->bytes.len;
        if (page->used < oldest->used)
            oldest = page;
    }
    page_drop(oldest);
    return oldest;
}

static bool take_blocks(struct older *older, uint64_t top, struct buf *answer)
{
    struct page *page = page_vacate(older);
    struct wire_reader in = wire_reader(answer->data, answer->len);
    page->top = top;
    page->bytes = *answer;
    *answer = (struct buf)BUF_INIT;
    while (page->count < HISTORY_PAGE_BLOCKS && take_block(older, page, &in))
        if (wire_done(&in))
            return true;
    page_drop(page);
    return false;
}

/* ---- fetching ---- */

static int fail_at(const struct helper *helper, const char *why, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "cannot get older history from node %s: %.500s", helper->name, why);
}

/* Asks one peer after the other, until take accepts an answer. */
static int fetch(struct older *older, const char *what, uint64_t top,
                 bool (*take)(struct older *older, uint64_t top, struct buf *answer), struct err *err)
{
    json_auto_t *question = json_pack("{ss sI}", "ask", what, "height", (json_int_t)top);
    int rc = ERR_GONE;
    for (size_t i = 0; i < older->helper_count; i++) {
        const struct helper *helper = &older->helpers[i];
        buf_auto struct buf answer = BUF_INIT;
        struct err why;
        if (helper->lacks >= top)
            continue;
        if (older->source->ask(older->source->arg, helper->name, question, &answer, &why))
            rc = fail_at(helper, why.message, err);
        else if (!take(older, top, &answer))
            rc = fail_at(helper, "what it sent does not belong to this chain", err);
        else
            return 0;
    }
    return rc;
}

static int fetch_page(struct older *older, uint64_t top, struct err *err)
{
    int rc = 0;
    while (!rc && lowest_verified(older) > top)
        rc = fetch(older, "headers", lowest_verified(older), take_headers, err);
    return rc ?: fetch(older, "blocks", top, take_blocks, err);
}

static const struct page_block *cached(struct older *older, uint64_t height)
{
    for (struct page *page = older->pages; page < older->pages + PAGES; page++)
        if (height <= page->top && page->top - height < page->count) {
            page->used = ++older->uses;
            return &page->blocks[page->top - height];
        }
    return NULL;
}

static int load(struct older *older, uint64_t height, const struct page_block **out, struct err *err)
{
    if (height > older->base || height <= older->start.height)
        return ERR_GONE;
    if (older->base - height >= DEPTH_MAX) {
        err_set(err, ERR_EXPIRED,
                "a node reads at most %llu blocks from before it joined; ask node %s for older ones",
                (unsigned long long)DEPTH_MAX, older->helpers[0].name);
        return ERR_EXPIRED;
    }
    /* Pages are aligned, so that reading upwards is cheap too. One with large blocks ends early. */
    uint64_t top = height + (older->base - height) % HISTORY_PAGE_BLOCKS;
    for (; !(*out = cached(older, height)); top = height) {
        int rc = cached(older, top) ? 0 : fetch_page(older, top, err);
        if (rc)
            return rc;
    }
    return 0;
}

int older_block_at(struct older *older, uint64_t height, struct block **out, struct err *err)
{
    const struct page_block *block;
    return load(older, height, &block, err) ?: block_decode(out, block->encoded, block->encoded_len, err);
}

int older_undo_at(struct older *older, uint64_t height, uint64_t rv, struct buf *record, struct err *err)
{
    const struct page_block *block;
    int rc = load(older, height, &block, err);
    if (rc)
        return rc;
    struct wire_reader in = wire_reader(block->records, block->records_len);
    const uint8_t *bytes = NULL;
    size_t len = 0;
    for (uint64_t i = 0; i <= rv % BLOCK_OUTPUTS_MAX; i++)
        bytes = wire_get_bytes(&in, HISTORY_ANSWER_MAX, &len);
    if (in.bad || !len)
        return ERR_GONE;
    buf_clear(record);
    buf_append(record, bytes, len);
    return 0;
}

static bool find_cached(const struct older *older, const uint8_t id[TX_ID_SIZE], uint64_t *height)
{
    for (const struct page *page = older->pages; page < older->pages + PAGES; page++) {
        const struct page_id *ids = (const void *)page->ids.data;
        for (size_t i = 0; i < page->ids.len / sizeof(*ids); i++)
            if (!memcmp(ids[i].id, id, TX_ID_SIZE)) {
                *height = ids[i].height;
                return true;
            }
    }
    return false;
}

int older_find(struct older *older, const char *digits, uint64_t *height, struct err *err)
{
    uint8_t id[TX_ID_SIZE];
    if (hex_decode(id, sizeof(id), digits) && find_cached(older, id, height))
        return 0;
    json_auto_t *question = json_pack("{ss ss}", "ask", "find", "id", digits);
    int rc = ERR_GONE;
    for (size_t i = 0; i < older->helper_count; i++) {
        const struct helper *helper = &older->helpers[i];
        buf_auto struct buf answer = BUF_INIT;
        struct err why;
        int code = older->source->ask(older->source->arg, helper->name, question, &answer, &why);
        struct wire_reader in = wire_reader(answer.data, answer.len);
        *height = wire_get_u64(&in);
        if (!code && !in.bad && *height <= older->base)
            return 0;
        if (code == ERR_BAD_REQUEST)
            return err_set(err, code, "%s matches several ids: give more digits", digits);
        if (code && code != ERR_NOT_FOUND)
            rc = fail_at(helper, why.message, err);
        else if (helper->lacks == older->start.height)
            return ERR_GONE; /* no other has more */
    }
    return rc;
}
