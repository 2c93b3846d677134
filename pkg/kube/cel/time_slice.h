/*
 * For a thread that must not compute for long, and cannot know beforehand what rules will cost: between begin
 * and end, all evaluations of the calling thread together get so many steps, and fail beyond. Once the ration
 * is spent nothing may be concluded from any result: the work has to be done anew, elsewhere.
 */
#ifndef KATENA_CEL_TIME_SLICE_H
#define KATENA_CEL_TIME_SLICE_H

#include <stdbool.h>
#include <stdint.h>

void cel_ration_begin(uint64_t steps);
bool cel_ration_spent(void);
bool cel_ration_end(void); /* returns whether it was spent */

/* Around an evaluation. What the compiler works out does not count, since programs are kept. */
void cel__ration_counts(bool counts);

#endif
