/*
 * Asks the other members whether they have finished a merge, answers their questions about that, and counts
 * them for pkg/storage/replication.
 */
#ifndef KATENA_NODE_MERGES_H
#define KATENA_NODE_MERGES_H

#include "node/node_internal.h"
#include "replication/replication.h"

/* After the API has started, and before it stops. */
void node_merges_start(struct node *node);
void node_merges_stop(struct node *node);
struct replication_cluster node_merges_view(struct node *node);

#endif
