/*
 * A token bucket for each client, by name. Costs are times: a client earns one second each second, and saves
 * up to a burst. A request may overdraw the bucket; the next one then waits. Any thread.
 */
#ifndef KATENA_CONTEXT_RATE_LIMIT_H
#define KATENA_CONTEXT_RATE_LIMIT_H

#include <stdint.h>

struct rate_limit;

struct rate_limit *rate_limit_new(int64_t burst_us);
void rate_limit_free(struct rate_limit *limit);

/* Charges a request, and returns how long it has to wait. -1: longer than wait_max_us; nothing is charged. */
int64_t rate_limit_charge(struct rate_limit *limit, const char *name, int64_t cost_us, int64_t wait_max_us,
                          int64_t now_us);

#endif
