/*
 * Non-blocking TCP probes of whether hosts still answer. A probe connects to a host's targets, one after the
 * other; both an accepted and a refused connection count as an answer. The host's kernel responds, so it does
 * not matter whether katena runs there. One thread, which passes in the monotonic time.
 */
#ifndef KATENA_PROXY_PROBES_H
#define KATENA_PROXY_PROBES_H

#include "proxy/conntrack.h"

#define PROBES_TARGETS 3
#define PROBES_AGAIN_US 15000000LL /* for how long an answer holds */

struct probes {
    struct probe *items;
    size_t count;
};

/* Whether a host, which its first target stands for, has answered at none of them for ten seconds. Starts or
 * continues its probe: ask again when probes_end_round says so. A target with port 0 is none. */
bool probes_find_silent(struct probes *probes, const struct conntrack_end targets[PROBES_TARGETS],
                        int64_t now_us);

/* Ends the probes that nobody has asked for since the last call. Returns when the next round is due;
 * INT64_MAX: never. */
int64_t probes_end_round(struct probes *probes);

void probes_free(struct probes *probes);

#endif
