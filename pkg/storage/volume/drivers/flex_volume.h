/*
 * FlexVolume drivers: executables on the host that mount a volume below each pod's directory. The volumes are
 * released through their records (volume_records.h). See docs/storage/csi.md.
 *
 * Threads: that of the pod's task.
 */
#ifndef KATENA_VOLUME_FLEX_VOLUME_H
#define KATENA_VOLUME_FLEX_VOLUME_H

#include "volume/volume.h"

/* Has the volume mounted unless it is. *path is where, the caller's. */
int flex_volume_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
                      struct err *err);

/* Whether the driver of the volume at path wants its files to keep their labels of SELinux. */
bool flex_volume_keeps_labels(struct volume_records *r, const char *path);

/* Has the volume of a record with a program unmounted, and drops the record. */
int flex_volume_release(struct volume_records *r, const json_t *record, struct err *err);

#endif
