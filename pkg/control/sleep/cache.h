/* The API objects that scale to zero depends on, kept up to date by watches. */
#ifndef KATENA_SLEEP_CACHE_H
#define KATENA_SLEEP_CACHE_H

#include "reconcile/reconciler.h"

struct sleep_cache;

/* The watches are the reconciler's, which has to stop before the cache is freed. changed is called on the
 * dispatcher's thread, and only if the cluster uses the feature. */
struct sleep_cache *sleep_cache_new(struct reconciler *reconciler, void (*changed)(void *arg), void *arg);
void sleep_cache_free(struct sleep_cache *c);

/* The first starts the watches that detect a use. The second starts the others, unless it has done so. */
void sleep_cache_watch_triggers(struct sleep_cache *c);
void sleep_cache_watch_all(struct sleep_cache *c);
/* In place of both on an agent, which may not read workloads and so has no view. */
void sleep_cache_watch_on_demand(struct sleep_cache *c);

/* A new reference to a value that is never modified; NULL: some watches have not synced. Any thread.
 *
 *     workloads   UID to what sleep_plan_bind returns, with "since": when sleep_plan_restarts_timer last
 * held, by the monotonic clock. One that has lost its annotation stays until it is forgotten services
 * "ns/name" to the Services that are on demand, or that one of these has */
json_t *sleep_cache_read(struct sleep_cache *c);
void sleep_cache_forget(struct sleep_cache *c, const char *uid);

const struct client_resource *sleep_cache_resource(const json_t *workload);

#endif
