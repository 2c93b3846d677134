/*
 * The parts of a Job's plan: evaluating its pods (job_tally.c, job_policy.c), whether it finishes
 * (job_end.c), which pods it needs (job_pods.c), and building a new pod (job_template.c).
 */
#ifndef KATENA_CONTROLLER_JOB_INTERNAL_H
#define KATENA_CONTROLLER_JOB_INTERNAL_H

#include "controller/batch/job_plan.h"
#include "object/indexes.h"

/* A Job and its pods, with what is asked often. */
struct job_view {
    const json_t *job, *spec, *status, *pods;
    int64_t now_us;
    int64_t parallelism, completions; /* completions: -1 when one success is enough */
    int64_t index_limit;              /* failures that an index may have; -1: no limit */
    bool indexed;
    bool only_ended; /* a pod that is being deleted has its place until it has ended */
};

/* What all pods together come to. */
struct job_tally {
    int64_t active, ready, terminating;
    int64_t evicted; /* of the terminating ones: see job_pod_evicted */
    int64_t tracked; /* pods that have ended, or are being deleted, and have their finalizer */
    int64_t succeeded, failed;
    int64_t restarts;                          /* of containers in active pods */
    json_t *new_succeeded, *new_failed;        /* uids of pods that are not in the numbers yet */
    int64_t counted_succeeded, counted_failed; /* the numbers */
    json_t *listed;                            /* the same uids, as members */
    json_t *release;
    struct indexes completed, failed_indexes;
    char *fatal; /* what the failure policy says of a pod with which the Job has failed; NULL: nothing */
};
void job_tally(struct job_tally *out, const struct job_view *view);
/* The Job ends: pods that have not are let go of. They have failed if the Job has; their indexes have not. */
void job_tally_stop(struct job_tally *tally, const struct job_view *view, bool succeeds);
void job_tally_free(struct job_tally *tally);

/* ---- Pods ---- */

bool job_pod_tracked(const json_t *pod);
bool job_pod_succeeded(const json_t *pod);
/* Being deleted, with containers that may still run. */
bool job_pod_terminating(const json_t *pod);
/* Evicted from an unreachable node, where it may still run or have succeeded. That is no failure, whoever
 * deletes it afterwards. */
bool job_pod_evicted(const json_t *pod);
bool job_pod_failed(const struct job_view *view, const json_t *pod);
int64_t job_pod_index(const json_t *pod); /* -1: it has none */
/* How often its index had failed before it, with or without failures that were ignored. */
int64_t job_pod_failures(const json_t *pod, bool ignored_too);
int64_t job_pod_ended_us(const json_t *pod, int64_t now_us);

/* ---- Policies ---- */

enum job_verdict { JOB_COUNT, JOB_IGNORE, JOB_FAIL_INDEX, JOB_FAIL };
/* What a failed pod means. *why, which may be NULL, is set for JOB_FAIL; the caller frees it. */
enum job_verdict job_judge(const struct job_view *view, const json_t *pod, char **why);
/* The first rule of the success policy that is met; -1: none. */
int job_success_rule(const struct job_view *view, const struct indexes *completed);

/* ---- The end ---- */

struct job_end {
    bool ends, succeeds;
    char *reason, *message;
};
/* Whether the Job has begun to end, or does so now; *due_us as in a plan. */
void job_end(struct job_end *out, const struct job_view *view, const struct job_tally *tally,
             int64_t *due_us);
void job_end_free(struct job_end *end);

/* ---- Which pods it needs ---- */

/* Sets create, spare and due_us of a Job that goes on. */
void job_arrange(struct job_plan *out, const struct job_view *view, const struct job_tally *tally);
void job_note_due(int64_t *due_us, int64_t at_us);
/* A new pod; that of an index follows the last one that failed, which may be NULL. */
json_t *job_new_pod(const struct job_view *view);
json_t *job_new_indexed_pod(const struct job_view *view, int64_t index, const json_t *failed);

#endif
