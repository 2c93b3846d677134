/* The server side of the join protocol: validates a join request, and builds the response. */
#ifndef KATENA_CLUSTER_JOIN_ADMIT_H
#define KATENA_CLUSTER_JOIN_ADMIT_H

#include "cluster/join.h"
#include "context/shared.h"

/* Registers the node that asks, and fills *out (join_answer_free). Blocks until the registration is in a
 * durable block. A request that was granted before is granted again as long as its token is good. Errors are
 * worded for whoever starts the joining node. */
int join_admit(struct api_server *server, const struct join_request *request, struct join_answer *out,
               struct err *err);

#endif
