/*
 * Hands over the changes of a machine that may not rejoin the cluster, because another machine has its key.
 * It cannot leave its branch and replay them itself, so the other machine adopts them as rolled-back
 * transactions (orphans). Any thread; not from a callback of the ledger.
 */
#ifndef KATENA_LEDGER_HANDOVER_H
#define KATENA_LEDGER_HANDOVER_H

#include "ledger/ledger.h"

/* Calls fn, in their order, for the transactions that this node has signed and that are not final: those in
 * its blocks, then its orphans. tx is borrowed. */
typedef void (*ledger_unsettled_fn)(void *arg, const struct tx *tx);
int ledger_each_unsettled(struct ledger *ledger, ledger_unsettled_fn fn, void *arg, struct err *err);

/* Makes them orphans of this node, durably; those that it knows are skipped. ERR_INVALID, and none is taken:
 * one is not signed with this node's key. */
int ledger_adopt_orphans(struct ledger *ledger, struct tx *const *txs, size_t count, struct err *err);

#endif
