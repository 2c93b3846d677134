/*
 * Decides when a workload falls asleep and wakes. Pure. The reason of its condition is its state:
 *
 *     Active ── all nodes are idle ──► FallingAsleep ── all nodes are gated, and still idle ──► Idle
 *        ▲                                  │                                                    │
 *        └────────────────────────── a connection ◄──────────────────────────────────────────────┘
 *
 * Every step is a write with a resourceVersion as its precondition. So a connection is either counted before
 * the pods stop, or held until there are pods again.
 */
#ifndef KATENA_SLEEP_SLEEP_PLAN_H
#define KATENA_SLEEP_SLEEP_PLAN_H

#include "helpers/sleep.h"

#define SLEEP_SECOND INT64_C(1000000)
#define SLEEP_NEVER INT64_MAX
/* Endpoints that are ready so long after a workload fell asleep belong to other pods. */
#define SLEEP_STOPPING_US (5 * SLEEP_SECOND)
#define SLEEP_ACTIVE_MESSAGE "It falls asleep when all replicas are available and its Services are idle."

/* A new {object, services: the keys of those that wake it, refusal: why it must not sleep}. services and
 * ingresses are those of its namespace, by name. */
json_t *sleep_plan_bind(json_t *workload, json_t *services, json_t *ingresses);

/* A new {key of a Service: the text of its SLEEP_ON_DEMAND_IMAGES}, for the Services that wake a workload.
 * workloads: an object of what sleep_plan_bind returns. */
json_t *sleep_plan_services(json_t *workloads);

/* The name of a Service with a cluster IP that selects one of its pods but not its template; NULL: none. */
const char *sleep_plan_untracked(const json_t *workload, const json_t *services, const json_t *pods);

/* Whether the idle time begins anew with this change. */
bool sleep_plan_restarts_timer(const json_t *before, const json_t *now);

/* Whether new connections to its Services are held even while they have endpoints. */
bool sleep_plan_gates(const json_t *workload);

/* What one node knows. */
struct sleep_facts {
    const json_t *workload;
    const char *refusal;
    int64_t unchanged_us; /* since sleep_plan_restarts_timer */
    int64_t idle_us;      /* since the last connection at this node */
    bool has_endpoints;   /* some of its Services have ready ones */
    bool holds;           /* connections wait at this node */
};

struct sleep_step {
    const char *reason, *message; /* of the condition to write; NULL: it stays */
    bool ask;                     /* all nodes, and go on with sleep_plan_answered */
    int64_t again_us;             /* how long until the next step, unless something changes */
};

/* For the node that is responsible for the workload. idle_us: the least that any node has answered. */
struct sleep_step sleep_plan_idle(const struct sleep_facts *facts);
struct sleep_step sleep_plan_answered(const json_t *workload, int64_t idle_us);

/* For every node: in how many microseconds it wakes the workload. */
int64_t sleep_plan_wake(const struct sleep_facts *facts);

#endif
