/*
 * Keeps Services from hijacking traffic. Rules take precedence over sockets and apply on every node, so an
 * address and port that a tenant names could otherwise disconnect the nodes from their clients and from each
 * other. Only the conflicting address or port is left out; the rest of the Service works. Pure.
 *
 *     no Service gets       a port of katena at an address of any node; a loopback or link-local address; an
 *                           address of the pod network; another Service's cluster IP
 *     no external IP gets   another Service's node port or load balancer port at an address of a node
 *     no node port gets     the loopback address, if a process of this host listens on that port
 */
#ifndef KATENA_PROXY_SERVICE_CONFLICTS_H
#define KATENA_PROXY_SERVICE_CONFLICTS_H

#include "proxy/proxy.h"
#include "proxy/ruleset.h"

/* What is known beside the model. Each member but the first may be NULL. */
struct service_conflicts_host {
    const struct proxy_options *options;
    const json_t *addresses; /* of this host's interfaces, as an array */
    const json_t *peers;     /* of proxy_options.peer_addresses */
    const json_t *listeners; /* of host_listeners.h */
};

/* Brings m->conflicts up to date, and makes the Services stale for which that changes. */
void service_conflicts_follow(struct proxy_model *m, const struct service_conflicts_host *host);

/* In place of an address. */
#define SERVICE_CONFLICTS_HOST "" /* all addresses of this host */
#define SERVICE_CONFLICTS_LOOPBACK "loopback"

/* Whether a Service is kept from a destination. conflicts: its member of m->conflicts, or NULL. */
bool service_conflicts_at(const json_t *conflicts, const char *address, const char *protocol, int port);

/* The node ports that Services have, "tcp . 30080" to the Service's name; a new object. */
json_t *service_conflicts_node_ports(const struct proxy_model *m);

#endif
