/*
 * The block devices of a SCSI disk: one for each *path* by which the kernel reaches it, and the multipath
 * device that multipathd builds from them. Paths are arrays of names: ["sda"]. cancel_fd is as in
 * base/subprocess.h. Any thread.
 */
#ifndef KATENA_VOLUME_SCSI_DEVICE_H
#define KATENA_VOLUME_SCSI_DEVICE_H

#include "base/err.h"

#include <jansson.h>

/* The last parts of the files that a pattern finds, after links. The caller's. */
json_t *scsi_device_glob(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The paths that links below dir lead to, by their patterns. The caller's. */
json_t *scsi_device_linked(const char *dir, const json_t *patterns);

/* Has an adapter, "host3", look for a LUN; a negative one: for all. */
void scsi_device_scan(const char *host, int lun);
/* Has all adapters for Fibre Channel look for new disks. */
void scsi_device_scan_fibre(void);

/* Waits some seconds for the disk to show. *device, the caller's, is the file by which to use it. */
int scsi_device_await(char **device, json_t *(*paths_of)(const json_t *disk), const json_t *disk,
                      int cancel_fd, struct err *err);

/* Makes the kernel forget the paths. Fails while the disk is mounted anywhere. */
int scsi_device_remove(const json_t *paths, int cancel_fd, struct err *err);

#endif
