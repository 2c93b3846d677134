/* The server side of agent_request.h: registers agents, and issues their certificates. Any thread. */
#ifndef KATENA_CLUSTER_AGENT_ADMIT_H
#define KATENA_CLUSTER_AGENT_ADMIT_H

#include "context/rate_limit.h"
#include "context/shared.h"

/* Appends the response to a request: {"certificate", "trust", "signatures", "joined"}. Blocks. address is the
 * client's. ERR_GONE: the agent that wants a renewal was removed. */
int agent_admit(struct api_server *server, struct rate_limit *renewals, const struct buf *body,
                const char *address, struct buf *out, struct err *err);

#endif
