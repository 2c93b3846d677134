/*
 * DNS forwarding: asks the host's own servers for names that the cluster does not know. The server list is
 * read again when it may have changed. If a server does not answer, or refuses, the next
 * one is tried, though a late answer still counts, and the one that answered last is asked first. A query
 * whose answer does not fit into a datagram is repeated over TCP. Answers are cached (cache.h), and equal
 * queries that wait at the same time are sent once.
 *
 * Threads: only the thread of the event loop.
 */
#ifndef KATENA_DNS_UPSTREAM_H
#define KATENA_DNS_UPSTREAM_H

#include "dns/loop.h"

#include <ldns/ldns.h>

#include <jansson.h>

struct upstream;

/* servers returns a new array of the host's, and is called every two seconds at most. */
struct upstream *upstream_new(struct loop *loop, json_t *(*servers)(void *arg), void *arg);
/* The same with fixed servers: "192.0.2.1#53 2001:db8::1#5353". Every 30 seconds, it begins with the first
 * one again. */
struct upstream *upstream_new_fixed(struct loop *loop, const char *servers);
/* Whoever still waits is told that there is no answer. */
void upstream_free(struct upstream *upstream);

/* answer is the callee's; NULL: none could be had. */
typedef void (*upstream_fn)(void *arg, ldns_pkt *answer);

/* Asks for a name and calls back once, perhaps before this returns. query is what the client sent: its type
 * and its wishes go along. Returns whether the same query was already waiting. */
bool upstream_ask(struct upstream *upstream, const ldns_rdf *name, const ldns_pkt *query, upstream_fn fn,
                  void *arg);

/* How many callbacks are outstanding. */
size_t upstream_waiting(const struct upstream *upstream);

#endif
