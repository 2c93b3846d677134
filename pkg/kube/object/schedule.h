/* Schedules of CronJobs: "30 2 * * mon-fri", "@daily", "@every 90m". Pure. */
#ifndef KATENA_OBJECT_SCHEDULE_H
#define KATENA_OBJECT_SCHEDULE_H

#include "base/err.h"
#include "base/timezone.h"

#include <stdbool.h>
#include <stdint.h>

/* On a Job: the time for which its CronJob created it. */
#define SCHEDULE_ANNOTATION "batch.kubernetes.io/cronjob-scheduled-timestamp"

struct schedule {
    uint64_t minutes, hours, days, months, weekdays; /* bits */
    bool any_day, any_weekday; /* with both restricted, a day that is in one of them is meant */
    int64_t every_s;           /* instead of all that; 0: none */
};

int schedule_parse(struct schedule *out, const char *text, struct err *err);

/* The first time after another, in seconds since 1970; 0 when there is none within five years. Times that
 * clocks skip are left out, and those that they show twice come twice. */
int64_t schedule_next(const struct schedule *schedule, const struct timezone_info *zone, int64_t after_s);

/* The last time behind after_s up to now_s; 0: none. *missed: how many there are, counted up to limit. */
int64_t schedule_last(const struct schedule *schedule, const struct timezone_info *zone, int64_t after_s,
                      int64_t now_s, int limit, int *missed);

#endif
