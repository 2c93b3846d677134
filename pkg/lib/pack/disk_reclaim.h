/*
 * Frees disk space on demand. A component that stores expendable data, such as the volume trash, registers a
 * reclaimer. Code that is about to refuse work or evict a pod for lack of space calls disk_reclaim first.
 *
 * Any thread. disk_reclaim blocks while data is deleted, and must not be called by a reclaimer.
 */
#ifndef KATENA_PACK_DISK_RECLAIM_H
#define KATENA_PACK_DISK_RECLAIM_H

#include <stdint.h>

struct disk_demand {
    const char *path; /* a file or directory on the disk */
    /* Measures how many bytes are still lacking. A reclaimer that has fewer deletes nothing, so return 1 if
     * any amount helps. */
    uint64_t (*lacking)(const struct disk_demand *demand);
    const void *arg;
};

/* Returns what is lacking afterwards. */
uint64_t disk_reclaim(const struct disk_demand *demand);

/* How many bytes the reclaimers could free on the disk of a path. Nothing is deleted. */
uint64_t disk_reclaimable(const char *path);

/* Belongs to its owner, and is not called after disk_reclaimer_remove has returned. */
struct disk_reclaimer {
    void (*reclaim)(void *arg, const struct disk_demand *demand);
    uint64_t (*measure)(void *arg, const char *path); /* what reclaim could free */
    void *arg;
    struct disk_reclaimer *next;
};

void disk_reclaimer_add(struct disk_reclaimer *reclaimer);
void disk_reclaimer_remove(struct disk_reclaimer *reclaimer);

#endif
