/*
 * The upstream servers of the custom configuration (custom.h): an upstream.h for each list of servers, made
 * when it is first asked.
 *
 * A server that sends queries back to the cluster DNS does no harm, because a query that is already waiting
 * is not sent again. When that happens, the server is asked for a random name, at most once a minute. If that
 * name arrives here, there is a forwarding loop.
 *
 * Threads: only the thread of the event loop.
 */
#ifndef KATENA_DNS_FORWARDERS_H
#define KATENA_DNS_FORWARDERS_H

#include "dns/upstream.h"

struct forwarders;

struct forwarders *forwarders_new(struct loop *loop);
void forwarders_free(struct forwarders *forwarders); /* as upstream_free */

/* As upstream_ask. servers: as in struct custom_route. */
void forwarders_ask(struct forwarders *forwarders, const char *servers, const ldns_rdf *name,
                    const ldns_pkt *query, upstream_fn fn, void *arg);

/* The servers that were asked for this name to detect a loop, borrowed; NULL: it is another name. */
const char *forwarders_probed(const struct forwarders *forwarders, const ldns_rdf *name);

#endif
