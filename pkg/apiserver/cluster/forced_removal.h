/* Forced removal of a permanently lost node, even if its own vote is the one that a quorum lacks. */
#ifndef KATENA_CLUSTER_FORCED_REMOVAL_H
#define KATENA_CLUSTER_FORCED_REMOVAL_H

#include "base/err.h"

struct api_server;

/* As nodes_remove where a quorum is there. Otherwise the node is declared Lost (docs/internals/consensus.md),
 * and the upgrade is finished if that has to be. ERR_CONFLICT, with nothing changed: the node runs, or this
 * would not help. Waits for blocks, so not for a thread that serves connections. */
int lost_remove(struct api_server *server, const char *name, struct err *err);

#endif
