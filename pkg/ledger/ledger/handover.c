/* See handover.h. */
#include "ledger/handover.h"

#include "blockstore/adopt.h"
#include "chain/tx_batch.h"
#include "ledger/ledger_internal.h"

#include <string.h>

static bool is_own(const struct ledger *ledger, const struct tx *tx)
{
    return !memcmp(tx->node_key, ledger_node_public(ledger), TX_KEY_SIZE);
}

static void offer(struct ledger *ledger, const struct tx *tx, ledger_unsettled_fn fn, void *arg)
{
    if (is_own(ledger, tx))
        fn(arg, tx);
}

int ledger_each_unsettled(struct ledger *ledger, ledger_unsettled_fn fn, void *arg, struct err *err)
{
    struct ledger_state state;
    ledger_state(ledger, &state);
    for (uint64_t height = state.final_height + 1; height <= state.head_height; height++) {
        struct block *block;
        if (blockstore_block_at(ledger->store, height, &block, err))
            return err_wrap(err, "block %llu", (unsigned long long)height);
        for (uint32_t i = 0; i < block->header.tx_count; i++)
            offer(ledger, block->txs[i], fn, arg);
        block_free(block);
    }
    struct tx *orphan;
    struct err last;
    for (uint64_t number = 0; !ledger_orphan_next(ledger, number, &number, &orphan, &last); tx_free(orphan))
        offer(ledger, orphan, fn, arg);
    return last.code == ERR_NOT_FOUND ? 0 : err_set(err, last.code, "%s", last.message);
}

/* A replay signs for the transaction's user, so the signature has to be checked here. */
static int check_signed(struct ledger *ledger, struct tx *const *txs, size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        if (memcmp(txs[i]->chain_id, ledger_chain_id(ledger), TX_ID_SIZE) != 0 || !is_own(ledger, txs[i]) ||
            tx_verify_signatures(txs[i], NULL, err))
            return err_set(err, ERR_INVALID, "transaction %zu is not signed with this node's key", i);
    return 0;
}

struct adoption {
    const struct tx *tx;
    struct err *err;
    int rc;
};

static void adopt(struct ledger *ledger, void *arg)
{
    struct adoption *adoption = arg;
    adoption->rc = blockstore_adopt_orphan(ledger->store, adoption->tx, adoption->err);
}

static void announce(struct ledger *ledger, void *arg)
{
    (void)arg;
    ledger_note_orphans(ledger);
    ledger_emit(ledger, LEDGER_EVENT_ORPHANS);
}

/* Each costs a sync of the disk, so the core is given back between them. */
int ledger_adopt_orphans(struct ledger *ledger, struct tx *const *txs, size_t count, struct err *err)
{
    struct adoption adoption = {.err = err, .rc = check_signed(ledger, txs, count, err)};
    for (size_t i = 0; !adoption.rc && i < count; i++) {
        adoption.tx = txs[i];
        ledger_call(ledger, adopt, &adoption);
    }
    ledger_call(ledger, announce, NULL);
    return adoption.rc;
}
