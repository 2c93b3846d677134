/* Reduces a series of usage to what the checks need. Each node does so for its own series. */
#ifndef KATENA_DIAGNOSIS_CORE_BASELINE_H
#define KATENA_DIAGNOSIS_CORE_BASELINE_H

#include <jansson.h>
#include <stdint.h>

struct baseline_series {
    const float *values; /* NAN: not measured */
    size_t count;
    int64_t start_s, step_s;
};

/*
 * The caller's object of integers, with times in microseconds; NULL if there is no current sample.
 *
 *   last                     the newest sample
 *   now                      the median of the newest four or five; absent if there are fewer
 *   since                    when it rose to at least half of that
 *   usualMax                 the day's median plus three median deviations; absent with less than two hours
 *   risingSince, risingFrom  the start of a steady rise that has lasted a minute and goes on; else absent
 */
json_t *baseline_summarize(struct baseline_series hour, struct baseline_series day);

/* The sum of a rate over time, and how far the newest sample is above the lowest. */
int64_t baseline_total(struct baseline_series rate);
int64_t baseline_growth(struct baseline_series series);

#endif
