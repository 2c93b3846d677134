/* See shortcut.h. The plan is the peer's ADVICE frame, with the hash of the head that was compared as its id.
 */
#include "ledger/shortcut.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "chain/bytemap.h"
#include "consensus/backlog.h"
#include "ledger/ledger_internal.h"

#include <string.h>
#include <unistd.h>

#define PLAN_FILE "shortcut"
#define PAUSE_US INT64_C(600000000)
#define ANSWER_US INT64_C(180000000)
#define KEEP_ALL_US (UINT64_C(1) << 52)
#define BYTE_US 500 /* at 16 kbit/s */

/* The id that all rebased forms of a transaction share. */
static const uint8_t *original_id(const struct tx *tx)
{
    static const uint8_t none[TX_ID_SIZE];
    return memcmp(tx->original, none, TX_ID_SIZE) != 0 ? tx->original : tx->id;
}

/* Whether the fork is still where the peer found it. Blocks on top of a shared head may be shared too. */
static bool applies(struct blockstore *store, const struct sync_frame *plan)
{
    struct err err;
    struct blockstore_head head;
    uint64_t height;
    return !blockstore_head(store, &head, &err) &&
           !blockstore_height_of_hash(store, plan->id, &height, &err) &&
           plan->shared_height >= blockstore_final_height(store) &&
           (plan->shared_height < height || plan->shared_height == head.header.height);
}

/* ---- asking ---- */

/* Appends the ids of the blocks above this height, of their transactions, and of the orphans. */
static bool list_tentative(struct ledger *ledger, uint64_t height, struct buf *ids)
{
    struct err err;
    while (height < consensus_head(ledger->core)->height) {
        struct block *block;
        if (ids->len > SYNC_IDS_BYTES_MAX || blockstore_block_at(ledger->store, ++height, &block, &err))
            return false;
        buf_append(ids, block->header.hash, HASH_SIZE);
        for (uint32_t i = 0; i < block->header.tx_count; i++)
            buf_append(ids, original_id(block->txs[i]), TX_ID_SIZE);
        block_free(block);
    }
    struct tx *tx;
    int rc;
    for (uint64_t number = 0; !(rc = blockstore_orphan_next(ledger->store, number, &number, &tx, &err));) {
        buf_append(ids, original_id(tx), TX_ID_SIZE);
        tx_free(tx);
    }
    return rc == ERR_NOT_FOUND && ids->len <= SYNC_IDS_BYTES_MAX;
}

void shortcut_pause(struct ledger *ledger)
{
    ledger->shortcut.next_us = clock_mono_us() + PAUSE_US;
}

static void give_up(struct ledger *ledger)
{
    ledger->shortcut.phase = SHORTCUT_IDLE;
    shortcut_pause(ledger);
}

static void ask(struct ledger *ledger, enum shortcut_phase phase)
{
    struct shortcut *s = &ledger->shortcut;
    struct err err;
    struct block_header final = {0};
    buf_auto struct buf ids = BUF_INIT, bytes = BUF_INIT;
    int rc = blockstore_header_at(ledger->store, consensus_final_height(ledger->core), &final, &err);
    buf_append(&ids, final.hash, HASH_SIZE);
    if (rc || (phase == SHORTCUT_COMPARING && !list_tentative(ledger, final.height, &ids))) {
        give_up(ledger);
        return;
    }
    struct sync_frame frame = {.type = SYNC_COMPARE, .bytes = (const uint8_t *)ids.data, .len = ids.len};
    hash_content(frame.id, ids.data, ids.len);
    sync_frame_encode(&bytes, &frame);
    s->phase = phase;
    s->next_us = clock_mono_us() + ANSWER_US + (int64_t)ids.len * BYTE_US;
    memcpy(s->request, frame.id, HASH_SIZE);
    memcpy(s->head, consensus_head(ledger->core)->hash, HASH_SIZE);
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, s->peer, bytes.data, bytes.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

void shortcut_consider(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE])
{
    if (!consensus_has_metered_backlog(ledger->core, peer) || ledger->needs_snapshot ||
        clock_mono_us() < ledger->shortcut.next_us)
        return;
    memcpy(ledger->shortcut.peer, peer, TX_KEY_SIZE);
    ask(ledger, SHORTCUT_ESTIMATING);
}

static bool awaits(const struct shortcut *s, const uint8_t peer[TX_KEY_SIZE])
{
    return (s->phase == SHORTCUT_ESTIMATING || s->phase == SHORTCUT_COMPARING) &&
           !memcmp(peer, s->peer, TX_KEY_SIZE) && clock_mono_us() < s->next_us;
}

void shortcut_peer_down(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE])
{
    if (!awaits(&ledger->shortcut, peer))
        return;
    ledger->shortcut.phase = SHORTCUT_IDLE;
    ledger->shortcut.next_us = 0;
}

/* An END would make the core ask for the same blocks again. */
bool shortcut_withholds(const struct ledger *ledger, const struct message *message)
{
    const struct shortcut *s = &ledger->shortcut;
    return s->phase >= SHORTCUT_COMPARING && (message->block || message->type == MESSAGE_END) &&
           clock_mono_us() < s->next_us;
}

static void save_plan(struct ledger *ledger, const struct sync_frame *plan)
{
    struct err err;
    buf_auto struct buf bytes = BUF_INIT;
    mem_auto char *path = mem_printf("%s/" PLAN_FILE, ledger->dir);
    sync_frame_encode(&bytes, plan);
    if (file_replace_durably(path, bytes.data, bytes.len, &err)) {
        log_warn("ledger", "%s", err.message);
        give_up(ledger);
        return;
    }
    log_info("ledger", "a snapshot is smaller than the blocks after %llu: restarting to fetch one",
             (unsigned long long)plan->shared_height);
    ledger->shortcut.phase = SHORTCUT_PLANNED;
    ledger->shortcut.next_us = INT64_MAX;
    ledger_require_snapshot(ledger);
}

void shortcut_receive_advice(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE], const struct buf *bytes)
{
    const struct shortcut *s = &ledger->shortcut;
    struct sync_frame plan;
    if (!awaits(s, peer) || ledger->needs_snapshot || !sync_frame_decode(&plan, bytes->data, bytes->len) ||
        memcmp(plan.id, s->request, HASH_SIZE) != 0)
        return;
    memcpy(plan.id, s->head, HASH_SIZE);
    if (!plan.min_height || !consensus_has_metered_backlog(ledger->core, peer))
        give_up(ledger);
    else if (s->phase == SHORTCUT_COMPARING && applies(ledger->store, &plan))
        save_plan(ledger, &plan);
    else
        ask(ledger, SHORTCUT_COMPARING);
}

/* ---- while the ledger is closed ---- */

bool shortcut_is_planned(const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/chain/" PLAN_FILE, data_dir);
    return access(path, F_OK) == 0;
}

/* The caller closes *store, also after an error. */
static int open_for_plan(struct blockstore **store, struct sync_frame *plan, const char *data_dir,
                         const struct buf *bytes, struct err *err)
{
    mem_auto char *dir = mem_printf("%s/chain", data_dir);
    if (!sync_frame_decode(plan, bytes->data, bytes->len) || plan->type != SYNC_ADVICE)
        return err_set(err, ERR_CORRUPT, "%s/" PLAN_FILE " is damaged", dir);
    int rc =
        blockstore_open(store, &(struct blockstore_options){.dir = dir, .retention_us = KEEP_ALL_US}, err);
    if (!rc && !applies(*store, plan))
        rc = err_set(err, ERR_EXPIRED, "the chain has changed since it was compared with the peer's");
    return rc;
}

int shortcut_take_plan(const char *data_dir, struct buf *plan, struct ledger_sync_range *range,
                       struct err *err)
{
    struct blockstore *store = NULL;
    struct sync_frame frame = {0};
    mem_auto char *path = mem_printf("%s/chain/" PLAN_FILE, data_dir);
    int rc = file_read(plan, path, err) ?: open_for_plan(&store, &frame, data_dir, plan, err);
    blockstore_close(store);
    unlink(path);
    *range = (struct ledger_sync_range){frame.min_height, frame.max_time_us};
    return rc;
}

static int drop_known_orphans(struct blockstore *store, const struct sync_frame *plan, struct err *err)
{
    struct bytemap known = BYTEMAP_INIT;
    struct tx *tx;
    uint64_t number = 0;
    int rc = 0;
    for (size_t at = 0; at < plan->len; at += TX_ID_SIZE)
        bytemap_set(&known, plan->bytes + at, TX_ID_SIZE, 0);
    while (!rc && !(rc = blockstore_orphan_next(store, number, &number, &tx, err))) {
        if (bytemap_get(&known, original_id(tx), TX_ID_SIZE) != BYTEMAP_NONE)
            rc = blockstore_orphan_done(store, number, err);
        tx_free(tx);
    }
    bytemap_free(&known);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int shortcut_leave_chain(const char *data_dir, const struct buf *plan, struct err *err)
{
    struct blockstore *store = NULL;
    struct blockstore_head head;
    struct sync_frame frame;
    int rc = open_for_plan(&store, &frame, data_dir, plan, err) ?: blockstore_head(store, &head, err);
    if (!rc && head.header.height > frame.shared_height)
        rc = blockstore_rewind(store, frame.shared_height, err);
    if (!rc)
        rc = drop_known_orphans(store, &frame, err);
    blockstore_close(store);
    return rc;
}
