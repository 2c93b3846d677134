/* The volumes whose data would leave the cluster with a node. */
#ifndef KATENA_CMD_NODE_VOLUMES_H
#define KATENA_CMD_NODE_VOLUMES_H

#include "remote.h"

/* ERR_CONFLICT, after listing them on stderr: the node has the only current copy of some. members: the answer
 * of /katena/v1/nodes. */
int node_volumes_check(struct remote *remote, const json_t *members, const char *node, struct err *err);
/* The same for a planned removal, in which a running node also has to hand its replicated volumes over with a
 * final copy. If it is cordoned, this waits for that. */
int node_volumes_await(struct remote *remote, const json_t *members, const char *node, int64_t timeout_us,
                       struct err *err);

#endif
