/*
 * Remembers which storage directories are on a disk of their own, as links to its mount point in
 * <data-dir>/volume-disks. A volume that is created there while the disk is not mounted would be hidden by it
 * later.
 *
 * dir is a directory that contains volumes. Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_STORAGE_DISK_H
#define KATENA_VOLUME_STORAGE_DISK_H

#include "base/err.h"

#include <stdbool.h>

/* Remembers the disk that dir is on now. has_volume: the data of a volume is there, so without a disk of its
 * own, it has been moved off the one that is remembered. Logs failures. */
void storage_disk_note(const char *data_dir, const char *dir, bool has_volume);

/* Whether the file system of dir is read-only or shut down, as after I/O errors. Writes nothing to a healthy
 * one. */
bool storage_disk_has_failed(const char *dir);

/* Before a volume is created in dir. ERR_UNAVAILABLE: that, or nothing is mounted where its disk was. */
int storage_disk_check(const char *data_dir, const char *dir, struct err *err);

#endif
