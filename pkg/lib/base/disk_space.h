/*
 * Free disk space of a file system, as df counts it: reserved blocks count neither as free nor towards the
 * total, so an empty disk is never full. Pure.
 */
#ifndef KATENA_BASE_DISK_SPACE_H
#define KATENA_BASE_DISK_SPACE_H

#include <stdint.h>
#include <sys/statvfs.h>

/* Bytes that a user without privileges can still write. */
static inline uint64_t disk_space_free(const struct statvfs *fs)
{
    return (uint64_t)fs->f_bavail * fs->f_frsize;
}

/* Those, and the bytes in use. */
static inline uint64_t disk_space_whole(const struct statvfs *fs)
{
    return (uint64_t)(fs->f_blocks - fs->f_bfree) * fs->f_frsize + disk_space_free(fs);
}

/* So many percent of the whole, in bytes. */
static inline uint64_t disk_space_share(const struct statvfs *fs, unsigned percent)
{
    return disk_space_whole(fs) / 100 * percent;
}

#endif
