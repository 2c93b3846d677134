/*
 * A step budget for a thread that must not compute for long and cannot know in advance what rules
 * will cost. Between begin and end, all evaluations of the calling thread share the given number of steps,
 * and fail beyond it. Once the budget is spent, no result is valid: the work has to be repeated elsewhere.
 */
#ifndef KATENA_CEL_TIME_SLICE_H
#define KATENA_CEL_TIME_SLICE_H

#include <stdbool.h>
#include <stdint.h>

void cel_time_slice_begin(uint64_t steps);
bool cel_time_slice_spent(void);
bool cel_time_slice_end(void); /* returns whether it was spent */

/* Around an evaluation. What the compiler works out does not count, since programs are kept. */
void cel__time_slice_counts(bool counts);

#endif
