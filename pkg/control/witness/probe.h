/* One probe of one pod. It follows no redirect and uses no proxy. Any thread; it blocks. */
#ifndef KATENA_WITNESS_OBJECTIVE_PROBE_H
#define KATENA_WITNESS_OBJECTIVE_PROBE_H

#include "base/ip.h"

#include <jansson.h>
#include <stdatomic.h>

/* The latency in microseconds; -1 after a failure, after the objective's latencyMillis, or on *give_up. */
int64_t objective_probe(const json_t *objective, const struct ip *address, int port,
                        const atomic_bool *give_up);

#endif
