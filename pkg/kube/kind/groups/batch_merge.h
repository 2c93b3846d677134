/*
 * Merges the status of Jobs and CronJobs after a partition. The status is the only record of pods and Jobs
 * that are gone, so a controller cannot recompute it: each change on the abandoned branch is added to the
 * prevailing status. Pure.
 */
#ifndef KATENA_KIND_BATCH_MERGE_H
#define KATENA_KIND_BATCH_MERGE_H

#include <jansson.h>
#include <stdbool.h>

/* Versions of one object; all borrowed. */
struct batch_step {
    const json_t *before, *after; /* on the abandoned branch; before may be NULL */
    const json_t *current;
    const json_t *counted; /* of a Job: what its versions since the fork have counted (job_note_counted) */
    const json_t *evicted; /* has the uids of pods that the abandoned branch evicted; may be NULL */
};

/* Adds to record, an object that begins empty, what one version of a Job counts beyond the one before. */
void job_note_counted(json_t *record, const json_t *before, const json_t *after);

/* Whether the step counts an evicted pod as failed, as earlier releases do. Needs no current or counted. */
bool job_step_follows_eviction(const struct batch_step *step);

/* The merged status, a new reference. A pod counts once, and success prevails over failure. */
json_t *job_merge_status(const struct batch_step *step);
/* Its times only grow; what is active the controller finds by itself. */
json_t *cronjob_merge_status(const struct batch_step *step);

#endif
