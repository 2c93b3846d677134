/* Requests to a node that is not trusted to end its response. Threads and errors are as in peer_rpc.h. */
#ifndef KATENA_BLOB_PEER_RPC_TIMED_H
#define KATENA_BLOB_PEER_RPC_TIMED_H

#include "blob/peer_rpc.h"

/* Makes a request whose response is empty. ERR_TIMEOUT after limit_s, even if the node sends keep-alives. */
int peer_rpc_ask_within(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                        int limit_s, struct err *err);

#endif
