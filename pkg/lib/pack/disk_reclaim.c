/* See disk_reclaim.h. */
#include "pack/disk_reclaim.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk_reclaimer *reclaimers;

uint64_t disk_reclaim(const struct disk_demand *demand)
{
    if (!demand->lacking(demand))
        return 0;
    pthread_mutex_lock(&lock);
    for (const struct disk_reclaimer *each = reclaimers; each; each = each->next)
        each->reclaim(each->arg, demand);
    pthread_mutex_unlock(&lock);
    return demand->lacking(demand);
}

uint64_t disk_reclaimable(const char *path)
{
    uint64_t bytes = 0;
    pthread_mutex_lock(&lock);
    for (const struct disk_reclaimer *each = reclaimers; each; each = each->next)
        bytes += each->measure(each->arg, path);
    pthread_mutex_unlock(&lock);
    return bytes;
}

void disk_reclaimer_add(struct disk_reclaimer *reclaimer)
{
    pthread_mutex_lock(&lock);
    reclaimer->next = reclaimers;
    reclaimers = reclaimer;
    pthread_mutex_unlock(&lock);
}

void disk_reclaimer_remove(struct disk_reclaimer *reclaimer)
{
    pthread_mutex_lock(&lock);
    struct disk_reclaimer **place = &reclaimers;
    while (*place != reclaimer)
        place = &(*place)->next;
    *place = reclaimer->next;
    pthread_mutex_unlock(&lock);
}
