/* The server side of the join protocol: validates a join request, and builds the response. */
#ifndef KATENA_CLUSTER_JOIN_ADMIT_H
#define KATENA_CLUSTER_JOIN_ADMIT_H

#include "cluster/join.h"
#include "context/shared.h"

/* Registers the node that asks, and fills *out (join_answer_free). Blocks until the registration is in a
 * durable block. A request that was granted before is granted again as long as its token is good. Errors are
 * worded for whoever starts the joining node. address is the client's. */
int join_admit(struct api_server *server, const struct join_request *request, const char *address,
               struct join_answer *out, struct err *err);

/* The responses of join_exchange.h. ERR_UNAVAILABLE: the cluster has no server token. ERR_TOO_MANY: there
 * were too many wrong guesses (guess_limit.h). */
int join_admit_salt(struct api_server *server, struct buf *out, struct err *err);
int join_admit_exchange(struct api_server *server, const struct buf *body, const char *address,
                        struct buf *out, struct err *err);

#endif
