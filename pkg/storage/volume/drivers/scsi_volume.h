/*
 * iSCSI and Fibre Channel volumes (iscsi, fc): the disk is found, after a login if one is needed, and mounted
 * below each pod's directory. Their records (volume_records.h) are used to release them, and to report in the
 * Node which disks it holds. See docs/storage/csi.md.
 *
 * Threads: that of the pod's task.
 */
#ifndef KATENA_VOLUME_SCSI_VOLUME_H
#define KATENA_VOLUME_SCSI_VOLUME_H

#include "volume/volume.h"

/* Mounts the volume unless it is. *path is where, the caller's. */
int scsi_volume_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
                      struct err *err);

/* Undoes all that a record with a disk stands for, and drops it. */
int scsi_volume_release(struct volume_records *r, const json_t *record, struct err *err);

#endif
