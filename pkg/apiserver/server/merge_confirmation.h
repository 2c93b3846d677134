/*
 * Confirms for the merge gate (client/merge_gate.h) that a merge is over. This node asks each reachable
 * member for its head: when all heads are in this node's chain and nobody has rolled-back transactions
 * (orphans), it has seen all writes that they have accepted.
 */
#ifndef KATENA_SERVER_MERGE_CONFIRMATION_H
#define KATENA_SERVER_MERGE_CONFIRMATION_H

#include "client/node_component.h"

extern const struct node_component merge_gate_component;

#endif
