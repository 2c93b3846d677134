/*
 * Decides the next actions for a Job, from it and the pods that it controls. Pure.
 *
 * A finished pod is counted exactly once: its finalizer (JOB_TRACKING) keeps it until the status records it.
 * So the status is written first, with the pod among the uncounted pods or its index among the completed
 * ones, and then the finalizer is removed. Uncounted pods without the finalizer are added to the counters in
 * the next status.
 */
#ifndef KATENA_CONTROLLER_JOB_PLAN_H
#define KATENA_CONTROLLER_JOB_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define JOB_LABEL_PREFIX "batch.kubernetes.io/"
#define JOB_TRACKING JOB_LABEL_PREFIX "job-tracking"
#define JOB_BURST 500 /* pods made in one go */

struct job_plan {
    json_t *status;  /* the wanted one, as if all that follows went well */
    json_t *create;  /* pods to make */
    json_t *spare;   /* pods that are too many: they go and count for nothing */
    json_t *end;     /* pods that go since the Job ends: they count if it fails */
    json_t *release; /* pods whose finalizer may go once the status is written */
    json_t *events;  /* [type, reason, message] each, for when the status is written */
    int64_t due_us;  /* when time alone changes something; 0: never */
    bool held_back;  /* it wants more pods than pod_allowance gives it */
    bool expired;    /* it ended so long ago that it should be deleted; nothing else is to be done */
};

/* Whether the built-in controller works on it. One that is another's may still expire. */
bool job_is_managed(const json_t *job);

void job_plan(struct job_plan *out, const json_t *job, const json_t *pods, int64_t now_us);
/* The plan's new pods have to wait. A Job that has not started does not do so, nor does its deadline. */
void job_plan_hold(struct job_plan *plan, const json_t *job);
/* For each pod in unreachable (see pods_unreachable) that the plan keeps, one spare pod that runs in its
 * place stays too. A merge drops an eviction even if the node has not returned, and the pod is then evicted
 * again. */
void job_plan_keep_replacements(struct job_plan *plan, const json_t *unreachable);
void job_plan_free(struct job_plan *plan);

#endif
