/*
 * Servers confirm the cluster's CA and servers to an agent, with their node keys. Each signs only its own
 * view, so a thief with the old CA key cannot have another one confirmed. Any thread.
 */
#ifndef KATENA_CLUSTER_AGENT_CONFIRM_H
#define KATENA_CLUSTER_AGENT_CONFIRM_H

#include "cluster/agent_request.h"
#include "context/shared.h"

/* What agents should trust, as this server sees it. */
int agent_confirm_current(struct api_server *server, struct agent_trust *out, struct err *err);

/* The signatures of those servers of known that respond within seconds: a new object. */
json_t *agent_confirm_gather(struct api_server *server, const struct agent_trust *known,
                             const uint8_t nonce[AGENT_NONCE_SIZE]);

/* The service that signs for other servers. */
void agent_confirm_start(struct api_server *server);
void agent_confirm_stop(struct api_server *server);

#endif
