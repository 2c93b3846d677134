/*
 * Operations inside a sandbox's network namespace. pod is the Pod object, and id is the sandbox's id. If the
 * sandbox is gone, there is nothing to do. Any thread; the calls block.
 */
#ifndef KATENA_MIGRATION_SANDBOX_NET_H
#define KATENA_MIGRATION_SANDBOX_NET_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* While it is shut, no packet comes or goes. The kernel would else speak for programs that stand still, and
 * take connections that no NetworkPolicy has seen. */
int sandbox_net_shut(const json_t *pod, const char *id, bool shut, struct err *err);

/* Gives it an address of IPv4 in the place of its own, and has it reach all by way of the first address of
 * the node's network. address NULL: it has none any more. */
int sandbox_net_readdress(const json_t *pod, const char *id, const char *address, const char *network,
                          struct err *err);
/* Tells its neighbours that it has the address; and the same for an interface of the host. */
int sandbox_net_greet(const json_t *pod, const char *id, const char *address, struct err *err);
int sandbox_net_announce(const char *interface, const char *address, struct err *err);

/* How many of its TCP sockets are connected. */
int sandbox_net_connections(const json_t *pod, const char *id);

#endif
