/* The status of transactions and of the chain, as this node sees it. */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "ledger/merging.h"

#include <stdio.h>
#include <string.h>

#define FINAL_WAITERS_MAX 4096

/* ---- transactions ---- */

/* Where it is in the chain; of one that was rebased, where the one that took its place is. */
static int find_included(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], struct ledger_tx_status *out)
{
    struct err err;
    uint64_t height;
    uint32_t index;
    struct block *block;
    int rc = ledger_place_of_tx(ledger->store, id, &height, &index, &err);
    if (!rc)
        rc = blockstore_block_at(ledger->store, height, &block, &err);
    if (rc == ERR_GONE) {
        struct block_header header;
        rc = blockstore_header_at(ledger->store, height, &header, &err);
        if (rc) /* forgotten but for its id */
            return rc;
        out->height = height;
        memcpy(out->block, header.hash, TX_ID_SIZE);
        return 0;
    }
    if (rc)
        return rc;
    if (index >= block->header.tx_count) { /* the chain was switched in between */
        block_free(block);
        return ERR_NOT_FOUND;
    }
    uint32_t place = 0;
    for (uint32_t i = 0; i < index; i++)
        place += (uint32_t)block->txs[i]->output_count;
    out->height = height;
    out->rv = block_rv(block->header.time_us, place);
    memcpy(out->block, block->header.hash, TX_ID_SIZE);
    if (memcmp(block->txs[index]->id, id, TX_ID_SIZE) != 0)
        memcpy(out->replayed_by, block->txs[index]->id, TX_ID_SIZE);
    block_free(block);
    return 0;
}

void ledger_tx_status(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], struct ledger_tx_status *out)
{
    *out = (struct ledger_tx_status){0};
    /* Read before the place: a block that is final now was so there, too. */
    uint64_t final_height = atomic_load(&ledger->final_height);
    if (!find_included(ledger, id, out)) {
        out->level = out->height <= final_height ? LEDGER_IRREVERSIBLE : LEDGER_INCLUDED;
        return;
    }
    switch (tx_memory_get(ledger->memory, id, out->reason)) {
    case TX_MEMORY_PENDING:
    case TX_MEMORY_ORPHAN:
        out->level = LEDGER_ACCEPTED;
        break;
    case TX_MEMORY_REJECTED:
        out->level = LEDGER_REJECTED;
        break;
    case TX_MEMORY_NONE:
        /* It may have come into the chain in between. */
        if (!find_included(ledger, id, out))
            out->level = LEDGER_INCLUDED;
    }
}

/* ---- waiting for finality ---- */

static bool is_final(struct ledger *ledger, const uint8_t id[TX_ID_SIZE])
{
    struct err err;
    uint64_t height;
    uint32_t index;
    uint64_t final_height = atomic_load(&ledger->final_height);
    return !ledger_place_of_tx(ledger->store, id, &height, &index, &err) && height <= final_height;
}

/* While a switch is not told its objects may still get newer versions. */
static bool is_final_and_told(struct ledger *ledger, const uint8_t id[TX_ID_SIZE])
{
    return ledger_branch(ledger) % 2 == 0 && is_final(ledger, id);
}

static struct final_waiter *finals_take(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->finals_lock);
    struct final_waiter *list = ledger->finals;
    ledger->finals = NULL;
    pthread_mutex_unlock(&ledger->finals_lock);
    return list;
}

static void final_fire(struct ledger *ledger, struct final_waiter *waiter, int code, const char *message)
{
    atomic_fetch_sub(&ledger->final_count, 1);
    waiter->fn(waiter->arg, code, message);
    free(waiter);
}

static void finals_put_back(struct ledger *ledger, struct final_waiter *list)
{
    if (!list)
        return;
    int64_t earliest = INT64_MAX;
    pthread_mutex_lock(&ledger->finals_lock);
    while (list) {
        struct final_waiter *waiter = list;
        list = waiter->next;
        waiter->next = ledger->finals;
        ledger->finals = waiter;
    }
    for (const struct final_waiter *waiter = ledger->finals; waiter; waiter = waiter->next)
        if (waiter->deadline_us < earliest)
            earliest = waiter->deadline_us;
    atomic_store(&ledger->final_deadline_us, earliest);
    pthread_mutex_unlock(&ledger->finals_lock);
}

void ledger_finals_check(struct ledger *ledger, int64_t now_us)
{
    struct final_waiter *list = finals_take(ledger), *kept = NULL;
    while (list) {
        struct final_waiter *waiter = list;
        list = waiter->next;
        if (is_final_and_told(ledger, waiter->id)) {
            final_fire(ledger, waiter, 0, "");
        } else if (waiter->deadline_us <= now_us) {
            final_fire(ledger, waiter, ERR_TIMEOUT, "the transaction is not final yet");
        } else {
            waiter->next = kept;
            kept = waiter;
        }
    }
    finals_put_back(ledger, kept);
}

bool ledger_finals_reject(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], int code, const char *message)
{
    if (!atomic_load(&ledger->final_count))
        return false;
    bool any = false;
    struct final_waiter *list = finals_take(ledger), *kept = NULL;
    while (list) {
        struct final_waiter *waiter = list;
        list = waiter->next;
        if (!memcmp(waiter->id, id, TX_ID_SIZE)) {
            final_fire(ledger, waiter, code, message);
            any = true;
        } else {
            waiter->next = kept;
            kept = waiter;
        }
    }
    finals_put_back(ledger, kept);
    return any;
}

void ledger_finals_end(struct ledger *ledger)
{
    struct final_waiter *list = finals_take(ledger);
    while (list) {
        struct final_waiter *waiter = list;
        list = waiter->next;
        final_fire(ledger, waiter, ERR_TIMEOUT, "the node is stopping");
    }
}

static struct final_waiter *finals_remove(struct ledger *ledger, const struct final_waiter *wanted)
{
    struct final_waiter *found = NULL;
    pthread_mutex_lock(&ledger->finals_lock);
    for (struct final_waiter **at = &ledger->finals; *at; at = &(*at)->next)
        if (*at == wanted) {
            found = *at;
            *at = found->next;
            break;
        }
    pthread_mutex_unlock(&ledger->finals_lock);
    return found;
}

void ledger_on_final(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], int64_t timeout_us,
                     ledger_final_fn fn, void *arg)
{
    if (is_final_and_told(ledger, id)) {
        fn(arg, 0, "");
        return;
    }
    if (atomic_fetch_add(&ledger->final_count, 1) >= FINAL_WAITERS_MAX) {
        atomic_fetch_sub(&ledger->final_count, 1);
        fn(arg, ERR_TOO_MANY, "too many requests wait for final blocks");
        return;
    }
    struct final_waiter *waiter = mem_zalloc(sizeof(*waiter));
    *waiter = (struct final_waiter){.deadline_us = clock_mono_us() + timeout_us, .fn = fn, .arg = arg};
    memcpy(waiter->id, id, TX_ID_SIZE);
    pthread_mutex_lock(&ledger->finals_lock);
    if (!ledger->finals || waiter->deadline_us < atomic_load(&ledger->final_deadline_us))
        atomic_store(&ledger->final_deadline_us, waiter->deadline_us);
    waiter->next = ledger->finals;
    ledger->finals = waiter;
    pthread_mutex_unlock(&ledger->finals_lock);
    /* What happened before it was in the list was told to nobody. */
    char reason[TX_MEMORY_REASON];
    bool rejected = tx_memory_get(ledger->memory, id, reason) == TX_MEMORY_REJECTED;
    bool final = is_final_and_told(ledger, id);
    if ((rejected || final) && finals_remove(ledger, waiter)) {
        final_fire(ledger, waiter, final ? 0 : ERR_CONFLICT, final ? "" : reason);
        return;
    }
    ledger_nudge(ledger);
}

/* ---- the chain ---- */

void ledger_state(struct ledger *ledger, struct ledger_state *out)
{
    pthread_mutex_lock(&ledger->lock);
    *out = ledger->state;
    out->head_height = ledger->head.height;
    out->head_time_us = ledger->head.time_us;
    memcpy(out->head_hash, ledger->head.hash, TX_ID_SIZE);
    pthread_mutex_unlock(&ledger->lock);
    out->orphans = blockstore_orphan_count(ledger->store);
    out->needs_snapshot = atomic_load(&ledger->needs_snapshot);
    out->outrun = atomic_load(&ledger->outrun_height) > 0;
    out->stuck = ledger_is_stuck(ledger) || ledger->stalled || ledger->recovering;
    out->final_height = atomic_load(&ledger->final_height);
    if (out->final_height > out->head_height)
        out->final_height = out->head_height;
    struct block_header header;
    struct err err;
    if (blockstore_header_at(ledger->store, out->final_height, &header, &err))
        return;
    out->final_time_us = header.time_us;
    memcpy(out->final_hash, header.hash, TX_ID_SIZE);
}

/* ---- orphans ---- */

int ledger_orphan_next(struct ledger *ledger, uint64_t after, uint64_t *number, struct tx **out,
                       struct err *err)
{
    return blockstore_orphan_next(ledger->store, after, number, out, err);
}

struct question {
    struct tx *const *txs;
    bool *awaited;
    size_t count;
};

static void find_awaited(struct ledger *ledger, void *arg)
{
    const struct question *q = arg;
    for (const struct work *work = ledger->unanswered; work; work = work->older)
        for (size_t i = 0; work->orphan && work->done && i < q->count; i++)
            q->awaited[i] |= q->txs[i] && !memcmp(q->txs[i]->id, work->id, TX_ID_SIZE);
}

void ledger_orphans_awaited(struct ledger *ledger, struct tx *const *txs, bool *awaited, size_t count)
{
    struct question question = {txs, awaited, count};
    memset(awaited, 0, count * sizeof(*awaited));
    ledger_call(ledger, find_awaited, &question);
}

struct loss {
    const uint8_t *id;
    const char *why;
    bool heard;
};

static void tell_loss(struct ledger *ledger, void *arg)
{
    struct loss *loss = arg;
    tx_memory_put(ledger->memory, loss->id, TX_MEMORY_REJECTED, loss->why);
    loss->heard = ledger_finals_reject(ledger, loss->id, ERR_CONFLICT, loss->why);
}

bool ledger_orphan_lost(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], const char *why)
{
    struct loss loss = {.id = id, .why = why};
    ledger_call(ledger, tell_loss, &loss);
    return loss.heard;
}

/* Others may still replay what this node did not sign. */
static void orphan_settled(struct ledger *ledger, const struct tx *tx)
{
    uint64_t height;
    uint32_t index;
    tx_memory_drop_orphan(ledger->memory, tx->id);
    ledger_orphan_settled(ledger, tx->id);
    if (!memcmp(tx->node_key, ledger_node_public(ledger), TX_KEY_SIZE) &&
        ledger_place_of_tx(ledger->store, tx->id, &height, &index, NULL) == ERR_NOT_FOUND)
        ledger_finals_reject(ledger, tx->id, ERR_CONFLICT, "it had no effect after the partition was merged");
}

static void on_orphan_done(struct ledger *ledger, void *arg)
{
    struct work *work = arg;
    if (!blockstore_orphan_number(ledger->store, work->tx->id)) /* it may have become one again */
        orphan_settled(ledger, work->tx);
    tx_free(work->tx);
    free(work);
}

static void on_orphan_superseded(struct ledger *ledger, void *arg)
{
    const struct work *work = arg;
    struct loss loss = {work->tx->id, "superseded: its object was deleted before the partition was merged",
                        false};
    uint64_t height;
    uint32_t index;
    if (ledger_place_of_tx(ledger->store, loss.id, &height, &index, NULL) == ERR_NOT_FOUND)
        tell_loss(ledger, &loss);
    on_orphan_done(ledger, arg);
}

static int put_away(struct ledger *ledger, uint64_t number, void (*then)(struct ledger *ledger, void *arg),
                    struct err *err)
{
    struct tx *tx = NULL;
    uint64_t found = 0;
    struct err none;
    /* Its id, while it is there. */
    if (number && blockstore_orphan_next(ledger->store, number - 1, &found, &tx, &none))
        tx = NULL;
    int rc = blockstore_orphan_done(ledger->store, number, err);
    if (rc || !tx || found != number) {
        tx_free(tx);
        return rc;
    }
    /* A busy core is not waited for: that would be a block's time for each of thousands. */
    struct work *work = mem_zalloc(sizeof(*work));
    *work = (struct work){.type = WORK_CALL, .tx = tx, .call = then, .arg = work};
    ledger_give(ledger, work);
    return 0;
}

int ledger_orphan_done(struct ledger *ledger, uint64_t number, struct err *err)
{
    return put_away(ledger, number, on_orphan_done, err);
}

int ledger_orphan_superseded(struct ledger *ledger, uint64_t number, struct err *err)
{
    return put_away(ledger, number, on_orphan_superseded, err);
}
