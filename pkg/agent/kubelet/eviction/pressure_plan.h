/*
 * Decides when a node is under memory or PID pressure, and the eviction order for these and for disk
 * pressure. Pure.
 */
#ifndef KATENA_KUBELET_PRESSURE_PLAN_H
#define KATENA_KUBELET_PRESSURE_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CRITICAL_PRIORITY 2000000000 /* of the two system- priority classes, whose pods are never evicted */

enum pressure_kind { PRESSURE_MEMORY, PRESSURE_PIDS, PRESSURE_KINDS };
/* The signals of disks follow those. Each is about bytes, and the next about inodes. */
enum {
    PRESSURE_NODE_FS = PRESSURE_KINDS,
    PRESSURE_IMAGE_FS = PRESSURE_NODE_FS + 2,
    PRESSURE_SIGNALS = PRESSURE_IMAGE_FS + 2
};

/* What has to be available: the smaller of the two. */
struct pressure_threshold {
    int64_t amount;
    int64_t percent_milli;
};

/* Reads "memory.available<200Mi,pid.available<10%". What it leaves out, or all for NULL, is as usual. */
int pressure_parse(struct pressure_threshold out[PRESSURE_SIGNALS], const char *text, struct err *err);
int64_t pressure_least(const struct pressure_threshold *threshold, int64_t capacity);

/* Soft thresholds: pods are evicted only when one has been crossed for its whole grace period. */
struct pressure_soft {
    struct pressure_threshold least[PRESSURE_SIGNALS]; /* 0: there is none */
    int64_t grace_us[PRESSURE_SIGNALS];
    int64_t since_us[PRESSURE_SIGNALS]; /* 0: it is not crossed */
};

/* Reads "memory.available<1Gi" and "memory.available=90s"; both may be NULL. Each threshold needs a period.
 */
int pressure_soft_parse(struct pressure_soft *out, const char *thresholds, const char *periods,
                        struct err *err);

enum pressure_level { PRESSURE_NONE, PRESSURE_CROSSED, PRESSURE_OVERDUE };
/* Records a measurement, and changes only the signal's since_us. now_us is monotonic, and not 0. */
enum pressure_level pressure_soft_observe(struct pressure_soft *soft, int signal, int64_t available,
                                          int64_t capacity, int64_t now_us);

struct pressure_rank {
    const json_t *pod; /* NULL: none */
    int64_t beyond;    /* what it takes, less what it has requested */
};

/* Whether x is to go rather than y: first what takes more than it requested, then by priority, then by how
 * much more. Critical and static pods never go. */
bool pressure_is_worse(struct pressure_rank x, struct pressure_rank y);

#endif
