/*
 * Thresholds for image garbage collection and disk pressure. Pure.
 *
 * By default, from 85% disk usage, unused images are removed until usage is down to 80%, as with Kubernetes'
 * defaults. With less than 5% of the bytes or inodes available, the node is under disk pressure, and remains
 * so for five minutes after the shortage ends. That is k3s' threshold: Kubernetes' 10% is a lot on a large,
 * shared disk.
 */
#ifndef KATENA_KUBELET_DISK_POLICY_H
#define KATENA_KUBELET_DISK_POLICY_H

#include "kubelet/eviction/pressure_plan.h"

#include <stdbool.h>
#include <stdint.h>

#define DISK_PRESSURE_US (300 * INT64_C(1000000))
/* Until a check is late. Removing many images from a slow disk takes minutes. */
#define DISK_CHECK_LIMIT_US (600 * INT64_C(1000000))

struct disk_state {
    int64_t bytes, bytes_free; /* available to users without privileges */
    int64_t bytes_reclaimable; /* of the volume trash, which counts as free for image collection */
    int64_t inodes, inodes_free;
    const struct pressure_threshold *least; /* two, for bytes and inodes; NULL: the default */
    int collect_from, collect_to;           /* percent of usage; 0: the default */
};

/* Whether images are to be collected; and, once that has begun, whether enough is free again. */
bool disk_wants_collection(const struct disk_state *state);
bool disk_is_relieved(const struct disk_state *state);

/* Whether pods have to go. */
bool disk_is_starved(const struct disk_state *state);

/* How many bytes have to be available. */
int64_t disk_threshold(const struct disk_state *state);

/* Whether the node is under pressure, from when it was last starved (0: never) and the time, both of one
 * clock. */
bool disk_pressure(int64_t starved_us, int64_t now_us);

/* How often what pods take is measured, if that took so long: it costs a hundredth of the time, but pauses
 * for a minute at most, since it is slow just when a pod keeps the disk busy. */
int64_t disk_measure_period(int64_t took_us);

#endif
