/* The decisions about a ServiceObjective. Pure; arguments are borrowed, and results are the caller's. */
#ifndef KATENA_WITNESS_OBJECTIVE_PLAN_H
#define KATENA_WITNESS_OBJECTIVE_PLAN_H

#include "base/ip.h"
#include "validator/observation.h"

/* ---- what is probed; each error says why something must not be ---- */

/* *out is the item of the Service's spec.ports, borrowed. */
int objective_service_port(const json_t *objective, const json_t *service, const json_t **out,
                           struct err *err);
/* 0: the pod has no port of that name. */
int objective_pod_port(const json_t *service_port, const json_t *pod);
/* A pod's status can be forged, so its address has to be one that only a pod can have. */
int objective_pod_address(struct ip *out, const json_t *pod, const json_t *nodes, const char *cluster_cidr,
                          struct err *err);
/* The sorted names of the nodes that have one of these pods. */
json_t *objective_serving_nodes(const json_t *pods);
/* Whether a Service has no ready pod because this workload is scaled to zero, or is just waking up. */
bool objective_is_asleep(const json_t *service, const json_t *workload, int64_t now_us);

/* ---- what is signed ---- */

struct objective_sample {
    bool up;
    int64_t latency_us; /* 0: nothing has responded */
};
/* From the latencies of the probed pods, in which a failure is negative. */
struct objective_sample objective_sample(const int64_t *latencies_us, size_t count);
/* The totals of `previous`, which may be NULL, with one more sample. */
json_t *objective_values(const json_t *objective, int64_t slot, const json_t *previous,
                         struct objective_sample sample);
json_t *objective_tolerances(const json_t *objective);
/* Whether to continue from the totals of a rather than b. */
bool objective_supersedes(const json_t *a, const json_t *b);
/* Whether an observation is valid, or was before the node `self` joined and replaced one of its witnesses. */
bool objective_is_trusted(const struct observation_subject *subject, const json_t *observation,
                          const char *self);

/* ---- what is written: see struct witness_kind ---- */

bool objective_is_change(const struct observation_subject *subject, const json_t *observation);
void objective_summarize(json_t *objective);

#endif
