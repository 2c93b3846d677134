/*
 * Collects the nodes' load reports over the overlay (overlay.h). Any thread; the calls block, and use one
 * thread for each node that they query.
 */
#ifndef KATENA_REBALANCE_GATHER_H
#define KATENA_REBALANCE_GATHER_H

#include "blob/peer_rpc.h"
#include "validator/plan.h"

#define SERVICE_REPORT "report"   /* {"round"}: the node's own, in a list */
#define SERVICE_REPORTS "reports" /* {"round", "nodes": [NAME, …]}: a list of theirs */

/* Queries the nodes with these indexes. out holds round->count reports, and gets the valid ones, ordered by
 * index. Returns how many. */
size_t gather_reports(struct plan_report *out, struct peer_rpc *n, const struct plan_round *round,
                      const uint32_t *places, uint32_t count);

/* SERVICE_REPORTS. */
int gather_answer(void *peers, const json_t *question, struct sink answer, struct err *err);

/* Asks a list of nodes the same at once. Returns what their answers, which are lists, hold; the caller's. */
json_t *gather_ask(struct peer_rpc *n, const json_t *nodes, const char *service, const json_t *question);

#endif
