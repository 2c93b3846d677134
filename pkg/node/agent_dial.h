/* Opens an agent's connection to one server: TCP, TLS with both certificates, and the upgrade. Blocks. */
#ifndef KATENA_NODE_AGENT_DIAL_H
#define KATENA_NODE_AGENT_DIAL_H

#include "node/agent_join.h"
#include "uplink/uplink.h"

/* As the dial of uplink_options. ERR_UNAUTHORIZED: one side does not accept the other's certificate. */
int agent_dial(const struct agent_credentials *credentials, const char *url, const char *query,
               const atomic_bool *stop, struct uplink_socket *out, struct err *err);

#endif
