/*
 * Samples this node and its pods into a ring (ring.h) at every full ten seconds, and answers the queries of
 * all nodes from it (usage.h). It has one thread, and writes nothing to disk.
 */
#ifndef KATENA_USAGE_SAMPLER_H
#define KATENA_USAGE_SAMPLER_H

/* The question is a usage_query. The answer is the source with the number of series, and then each series. */
#define USAGE_SERVICE "usage"

struct client;
struct peer_rpc;
struct readings;
struct usage_sampler;

/* take is called on the sampler's thread, until usage_sampler_stop. client reads ReplicaSets and Jobs, and
 * is NULL on an agent. */
struct usage_sampler *usage_sampler_start(struct client *client, struct peer_rpc *rpc, const char *node,
                                          void (*take)(void *arg, struct readings *out), void *arg);
void usage_sampler_stop(struct usage_sampler *sampler); /* NULL is fine */

#endif
