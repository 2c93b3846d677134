/* What the files of the component share; see sleep.h. Times are of the monotonic clock. */
#ifndef KATENA_SLEEP_SLEEP_INTERNAL_H
#define KATENA_SLEEP_SLEEP_INTERNAL_H

#include "pack/flow.h"
#include "proxy/nfqueue.h"
#include "reconcile/reconciler.h"
#include "proxy/nfqueue.h"
#include "sandbox/helper.h"
#include "sleep/cache.h"
#include "sleep/held.h"
#include "sleep/sleep.h"
#include "sleep/sleep_plan.h"

#include <pthread.h>

#define SLEEP_RPC "idle"

struct sleeper {
    struct sleeper_options options;
    struct sleep_cache *cache;
    _Atomic int64_t started_us; /* when the feature came into use; 0: it has not, and no pass runs */

    struct reconciler *idler;
    int64_t scan_due_us;
    json_t *postponed; /* a workload's UID to when the nodes may be asked about it again */

    struct reconciler *activator;
    struct nfqueue queue;
    struct sandbox_helper parser;
    struct held_packets held;

    struct reconciler *waker;
    json_t *wakes; /* a workload's UID to {resourceVersion, at} of the last attempt to wake it */

    pthread_mutex_t lock; /* everything below */
    json_t *used;         /* a Service's key to when it last had a connection here */
    json_t *paths;        /* see activity.c; replaced, never modified */
    json_t *due;          /* UID to {object, since} of the workloads to wake; the activator replaces it */
    struct err queue_error;
    json_t *gates;   /* on an agent: a Service's key to when it was gated */
    json_t *waiting; /* on an agent: each held Service to whether it has endpoints; replaced */
};

/* ---- sleep.c; any thread ---- */

void sleeper_wake_activator(struct sleeper *s);
/* A copy of the workload with that SLEEP_CONDITION; NULL: it has it already. */
json_t *sleeper_with_condition(const json_t *workload, const char *reason, const char *message);
void sleeper_log_failure(const json_t *workload, const struct err *err);
/* Writes SLEEP_CONDITION unless it is so already. ERR_CONFLICT: the workload has changed meanwhile. */
int sleeper_set_condition(struct sleeper *s, const json_t *workload, const char *reason, const char *message);

/* ---- activity.c; any thread. services is an array of keys ---- */

void activity_note(struct sleeper *s, const char *service, int64_t at_us);
/* For how long none of them has been used here; INT64_MAX: no use is known. */
int64_t activity_idle_us(struct sleeper *s, const json_t *services);
/* Notes the connections to Services that are not gated. Returns whether there can be any. */
bool activity_scan(struct sleeper *s);
/* Serves SLEEP_RPC: {services, gated} is answered with {idleMicros}. */
int activity_serve(void *sleeper, const json_t *question, struct sink answer, struct err *err);

/* ---- activator.c; any thread ---- */

/* ERR_INVALID: this node cannot hold connections. */
int activator_check(struct sleeper *s, struct err *err);

/* ---- remote_wake.c ---- */

/* On an agent, any thread: gates the Services of a SLEEP_RPC question that expects that. */
void remote_wake_gate(struct sleeper *s, const json_t *question);
/* On an agent, for the activator: applies the gates, and passes the held Services to the waker. Returns how
 * long until it is due again. */
int64_t remote_wake_follow(struct sleeper *s, const json_t *rules);
/* Serves AGENT_WAKE_SERVICE: {held: as `waiting`} is answered with {gated: those that stay gated}.
 */
int remote_wake_serve(void *sleeper, const json_t *question, struct sink answer, struct err *err);

/* ---- the passes of the reconcilers ---- */

int64_t idler_pass(void *sleeper);
int64_t activator_pass(void *sleeper);
int64_t waker_pass(void *sleeper);
int64_t remote_wake_pass(void *sleeper); /* an agent's waker */

#endif
