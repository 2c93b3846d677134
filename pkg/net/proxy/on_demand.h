/*
 * The proxy's part in scale to zero. The rules of an on-demand Service (helpers/sleep.h) put the first packet
 * of each new connection into a queue (nfqueue.h) while the Service has no ready endpoint, or is gated.
 *
 * Any thread. JSON values that are passed in or out are shared, and are never modified.
 */
#ifndef KATENA_PROXY_ON_DEMAND_H
#define KATENA_PROXY_ON_DEMAND_H

#include <jansson.h>
#include <stdint.h>

struct proxy;

/* A new reference to what the rules in force do with on-demand Services; NULL: there are no rules yet.
 *
 *     services     "ns/name" to {gated, ready: it has a ready endpoint}
 *     IPv4, IPv6   "tcp IP . PORT" or, at all addresses of the host, "tcp  . PORT", to
 *                  {service, held, endpoints: "IP . PORT" as members}
 *     error        why this node cannot queue packets; missing if it can */
json_t *proxy_on_demand(struct proxy *proxy);

/* fn is called after each change of that, and must only wake a thread. NULL ends the calls. */
void proxy_follow_on_demand(struct proxy *proxy, void (*fn)(void *arg), void *arg);

/* Sets the gated Services, which are the members of services. */
void proxy_gate(struct proxy *proxy, json_t *services);

uint16_t proxy_queue_number(const struct proxy *proxy);

#endif
