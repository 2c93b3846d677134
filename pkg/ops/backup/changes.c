/* See changes.h. */
#include "backup/changes.h"

#include "backup/run.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/wire.h"
#include "codec/json.h"
#include "history/blocks.h"

#include <sys/param.h>

#define CHANGES "changes"
/* A file is written again with each further change, until it has this size or age. */
#define FILE_FULL (64u << 10)
#define FILE_US INT64_C(86400000000)
#define REPLACED_MAX (8u << 20) /* beyond this size, a file gets no replaced versions */

/* ---- reading ---- */

int changes_load(struct repository *vault, int64_t until_us, struct buf *file, int64_t *time_us,
                 struct err *err)
{
    numbers_auto struct numbers times = {0};
    int rc = repository_numbers(vault, CHANGES, &times, err);
    *time_us = numbers_until(&times, until_us);
    return rc || !*time_us ? rc
                           : repository_get(vault, repository_numbered(CHANGES, *time_us).text, file, err);
}

struct decoded {
    struct history_entry entry;
    struct tx *tx;
    struct state_object *replaced; /* their contents point into the file */
};

static bool decode(struct wire_reader *in, struct decoded *out)
{
    size_t len;
    *out = (struct decoded){.entry.rv = wire_get_u64(in)};
    out->entry.height = wire_get_u64(in);
    out->entry.index = wire_get_u32(in);
    const uint8_t *bytes = wire_get_bytes(in, TX_BYTES_MAX, &len);
    if (in->bad || tx_decode(&out->tx, bytes, len, NULL))
        return false;
    out->entry.tx = out->tx;
    out->entry.replaced = out->replaced = mem_calloc(out->tx->output_count + 1, sizeof(*out->replaced));
    for (size_t i = 0; i < out->tx->output_count; i++) {
        bytes = wire_get_bytes(in, TARGET_FILE_MAX, &len);
        out->replaced[i] = (struct state_object){.key = out->tx->outputs[i].key,
                                                 .encoding = TX_CONTENT_PLAIN,
                                                 .content = len ? bytes : NULL,
                                                 .content_len = len};
    }
    return !in->bad;
}

int changes_visit(const struct buf *file, history_visit_fn visit, void *arg, struct err *err)
{
    mem_auto struct decoded *all = NULL;
    size_t count = 0;
    bool valid = true;
    for (struct wire_reader in = wire_reader(buf_str(file), file->len); valid && !wire_done(&in); count++) {
        all = mem_reallocarray(all, count + 1, sizeof(*all));
        valid = decode(&in, &all[count]);
    }
    for (bool goes_on = valid; count-- > 0;) {
        goes_on = goes_on && visit(arg, &all[count].entry);
        tx_free(all[count].tx);
        free(all[count].replaced);
    }
    return valid ? 0 : err_set(err, ERR_CORRUPT, "a change in the backup cannot be read");
}

/* ---- writing ---- */

void changes_reset(struct changes_writer *w)
{
    buf_free(&w->file);
    *w = (struct changes_writer){0};
}

/* Of the blocks from low to last, the first that the store still has and that is later than a time. */
static uint64_t first_block_after(struct blockstore *store, int64_t time_us, uint64_t low, uint64_t last)
{
    struct err err;
    for (uint64_t high = last + 1; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        struct block *block = NULL;
        if (!blockstore_block_at(store, middle, &block, &err) && block->header.time_us > time_us)
            high = middle;
        else
            low = middle + 1;
        block_free(block);
    }
    return low;
}

static bool note_time(void *time_us, const struct history_entry *newest)
{
    *(int64_t *)time_us = block_time_of_rv(newest->rv);
    return false;
}

static int resume(struct changes_writer *w, struct repository *vault, struct blockstore *store, uint64_t last,
                  struct err *err)
{
    buf_auto struct buf file = BUF_INIT;
    int64_t time_us;
    int rc = changes_load(vault, INT64_MAX, &file, &time_us, err)
                 ?: changes_visit(&file, note_time, &time_us, err);
    if (rc && rc != ERR_CORRUPT)
        return rc;
    w->next_height =
        first_block_after(store, rc ? time_us - 1 : time_us, 1, last); /* a damaged file is replaced */
    return 0;
}

static void put_entry(struct buf *file, struct history *history, const struct history_entry *entry)
{
    wire_put_u64(file, entry->rv);
    wire_put_u64(file, entry->height);
    wire_put_u32(file, entry->index);
    wire_put_bytes(file, entry->tx->encoded, entry->tx->encoded_len);
    for (size_t i = 0; i < entry->tx->output_count; i++) {
        buf_auto struct buf text = BUF_INIT;
        json_auto_t *before = NULL;
        struct err unknown;
        if (file->len < REPLACED_MAX && !history_before(history, entry, i, &before, &unknown) && before) {
            history_strip(before, true);
            json_dump_buf(&text, before);
        }
        wire_put_bytes(file, buf_str(&text), text.len);
    }
}

static int flush(struct changes_writer *w, struct repository *vault, struct err *err)
{
    int rc = w->unwritten ? repository_put(vault, repository_numbered(CHANGES, w->file_us).text, w->file.data,
                                           w->file.len, err)
                          : repository_may_go_on(vault, err);
    w->unwritten = w->unwritten && rc;
    return rc;
}

static int add_block(struct changes_writer *w, struct repository *vault, struct history *history,
                     const struct block *block, struct err *err)
{
    if (!w->file.len || w->file.len >= FILE_FULL || block->header.time_us - w->file_us > FILE_US) {
        if (flush(w, vault, err))
            return err->code;
        buf_free(&w->file);
        w->file_us = block->header.time_us;
    }
    for (uint32_t i = 0; i < block->header.tx_count; i++) {
        if (history_actor_of(block->txs[i]) != HISTORY_PERSON)
            continue;
        struct history_entry entry = history_entry_in(history, block, i);
        put_entry(&w->file, history, &entry);
        w->unwritten = true;
    }
    w->next_height++;
    return 0;
}

static int ask_nobody(void *arg, const char *peer, const json_t *question, struct buf *out, struct err *err)
{
    (void)arg, (void)question, (void)out;
    return err_set(err, ERR_METHOD, "the backup does not wait for node %s", peer);
}

int changes_write(struct changes_writer *w, struct repository *vault, struct ledger *ledger, struct err *err)
{
    struct blockstore *store = ledger_store(ledger);
    history_auto struct history *history =
        history_open_source(&(struct history_source){.store = store, .ask = ask_nobody});
    struct ledger_state state;
    struct blockstore_head stored;
    ledger_state(ledger, &state);
    if (blockstore_head(store, &stored, err))
        return err->code;
    uint64_t last = MIN(state.final_height, stored.header.height);
    int rc = w->next_height ? 0 : resume(w, vault, store, last, err);
    while (!rc && w->next_height <= last) {
        struct block *block = NULL;
        if (blockstore_block_at(store, w->next_height, &block,
                                err)) /* it was pruned while the target was away */
            w->next_height = first_block_after(store, 0, w->next_height + 1, last);
        else
            rc = add_block(w, vault, history, block, err);
        block_free(block);
    }
    return rc ?: flush(w, vault, err);
}

int changes_prune(struct repository *vault, int64_t keep_us, struct err *err)
{
    numbers_auto struct numbers runs = {0}, files = {0};
    int rc =
        repository_numbers(vault, RUN_HEADS, &runs, err) ?: repository_numbers(vault, CHANGES, &files, err);
    if (rc || !runs.count)
        return rc;
    int64_t needed_us = MIN(runs.at[0], runs.at[runs.count - 1] - keep_us);
    for (size_t i = 0; !rc && i + 1 < files.count && MIN(files.at[i + 1], files.at[i] + FILE_US) <= needed_us;
         i++)
        rc = repository_remove(vault, repository_numbered(CHANGES, files.at[i]).text, err);
    return rc;
}
