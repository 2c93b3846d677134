/*
 * The usage of one node and its pods over the last day, in bounded memory. It turns counters into rates, and
 * stores only the steps in which something was sampled, so a short-lived pod costs little.
 *
 * Running pods always fit. When the ring is full, ended pods are added up by workload, the shortest first:
 * sums stay exact, but those pods no longer have series of their own. If that is not enough, the shortest of
 * these sums are dropped.
 *
 * No I/O and no clock. One thread at a time.
 */
#ifndef KATENA_USAGE_RING_H
#define KATENA_USAGE_RING_H

#include "cgroup/reading.h"
#include "usage/series.h"

/* The limit grows in proportion on a node that has run more pods at once. */
#define USAGE_RING_PODS 110
#define USAGE_RING_BYTES ((size_t)3584 * 1024) /* with the holes in the heap, under 4 MiB */
#define USAGE_ANSWER_POINTS_MAX 65536          /* in all series of an answer; running pods come first */

struct usage_ring;

/* "Kind/name" of the controller of a pod's controller, which the ring frees; NULL: there is none. Called once
 * for each pod. */
typedef char *(*usage_workload_fn)(void *arg, const json_t *pod);

struct usage_ring *usage_ring_new(const char *node, usage_workload_fn workload_of, void *arg);
void usage_ring_free(struct usage_ring *ring);

/* Takes the readings over. If the wall clock was set back, the samples that are now in the future go. */
void usage_ring_record(struct usage_ring *ring, struct readings readings);

/* Has one source. query->node is not read. */
struct usage_result usage_ring_query(const struct usage_ring *ring, const struct usage_query *query);

size_t usage_ring_bytes(const struct usage_ring *ring);

#endif
