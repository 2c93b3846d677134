/*
 * Reserves free disk space for copies, on the disk of the data directory. The chain and the pods are on the
 * same disk, and have priority. A writer that cannot abort halfway reserves what it will write, and that
 * counts as used for all others in this node.
 *
 * Any thread. A disk that cannot be measured counts as having enough space. Space counts as lacking only if
 * deleting expendable data cannot provide it (disk_reclaim.h).
 */
#ifndef KATENA_PACK_DISK_RESERVE_H
#define KATENA_PACK_DISK_RESERVE_H

#include <stdint.h>

#define DISK_RESERVE_SPARE_PERCENT 6 /* of the disk, which copies leave free: below 5, pods are evicted */

/* How many bytes are lacking to write so many at path, beside the spare and all that is reserved. */
uint64_t disk_reserve_lacking(const char *path, uint64_t bytes);
/* The same for who has to go on: with a spare of its own, and whatever is reserved. */
uint64_t disk_reserve_lacking_urgently(const char *path, uint64_t bytes, unsigned spare_percent);

/* How many bytes a copy could write at path, if all expendable data were deleted for it. Deletes nothing. */
uint64_t disk_reserve_available(const char *path);

/* For a writer that goes on in any case: deletes expendable data while less than the spare is free. */
void disk_reserve_reclaim(const char *path);

/* From now on, the processes that this one forks count each other's reservations. All that has been reserved
 * is forgotten. Before there are threads. */
void disk_reserve_share(void);

/* A reservation. Begins as zeros, and has to be given back. */
struct disk_reserve {
    uint64_t bytes;
};

/* As disk_reserve_lacking; if that is 0, the bytes are added to the reservation. */
uint64_t disk_reserve_take(struct disk_reserve *room, const char *path, uint64_t bytes);
/* So many are written, or will not be; more than it has are all. */
void disk_reserve_give_back(struct disk_reserve *room, uint64_t bytes);
#define DISK_RESERVE_ALL UINT64_MAX

#endif
