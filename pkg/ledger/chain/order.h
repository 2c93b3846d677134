/*
 * The order of transactions within a block: first topological, then canonical by id, so that every node sorts
 * a set into the same order.
 *
 * A transaction comes after each transaction of the set that one of its inputs names, and after one that puts
 * the parent of one of its outputs; one that deletes a parent comes after those with outputs below that
 * parent. Among the transactions that may come next, the one with the lowest id does. If these rules form a
 * cycle (no honest set has one), the lowest remaining id comes next.
 */
#ifndef KATENA_CHAIN_ORDER_H
#define KATENA_CHAIN_ORDER_H

#include "chain/tx.h"

#include <stdbool.h>

/* Sorts in place. The ids must be distinct. */
void order_txs(struct tx **txs, size_t count);

/* Whether the transactions stand in their order. */
bool order_is_canonical(struct tx *const *txs, size_t count);

#endif
