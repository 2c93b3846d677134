/*
 * Whether a new volume fits this node: its disk space, and the programs that format its image. A mirrored
 * volume gets its replica only after it is bound, so the space of those that still lack one counts as taken.
 *
 * volume is a PersistentVolume of local_volume_plan.h. Any thread.
 */
#ifndef KATENA_VOLUME_VOLUME_FIT_H
#define KATENA_VOLUME_VOLUME_FIT_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct volume_fit;

/* replica_space: what the replica of a mirrored volume with that capacity takes; NULL: its capacity. */
struct volume_fit *volume_fit_new(uint64_t (*replica_space)(int64_t capacity));
void volume_fit_free(struct volume_fit *fit);

/* Whenever a volume changes, and before a new one is created. is_here: it exists, and is on this node. */
void volume_fit_note(struct volume_fit *fit, const json_t *volume, bool is_here);

/* For a volume that does not exist yet. With a sizeLimit of Always, this assumes that the file system has no
 * quotas. It creates nothing but the directory that would contain the volume. */
int volume_fit_check(struct volume_fit *fit, const json_t *volume, const json_t *class, struct err *err);

#endif
