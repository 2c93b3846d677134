/* Decides the next actions for a CronJob, from it and the Jobs that it controls. Pure. */
#ifndef KATENA_CONTROLLER_CRONJOB_PLAN_H
#define KATENA_CONTROLLER_CRONJOB_PLAN_H

#include "base/timezone.h"

#include <jansson.h>
#include <stdint.h>

struct cronjob_plan {
    json_t *status; /* the wanted one, but for the new Job */
    json_t *create; /* the Job to make; NULL: none. Its name follows from the minute for which it is */
    json_t *remove; /* Jobs that go: too old, or replaced */
    json_t *events; /* [type, reason, message] each */
    int64_t due_us; /* when to look again; 0: never */
};

/* zone is that of the schedule; NULL is UTC. */
void cronjob_plan(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs,
                  const struct timezone_info *zone, int64_t now_us);
/* The same where no Job may be started: the time that is due stays so, and nothing is replaced. */
void cronjob_plan_waiting(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs,
                          int64_t now_us);
void cronjob_plan_free(struct cronjob_plan *plan);

/* Puts a Job that was made for the plan, or was there already, into its status. */
void cronjob_note_created(struct cronjob_plan *plan, const json_t *job);

#endif
