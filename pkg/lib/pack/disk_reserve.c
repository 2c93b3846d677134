/* See disk_reserve.h. */
#include "pack/disk_reserve.h"

#include "base/disk_space.h"
#include "pack/disk_reclaim.h"

#include <pthread.h>
#include <sys/mman.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t own, *reserved = &own; /* changed under lock */

void disk_reserve_share(void)
{
    void *shared = reserved != &own
                       ? (void *)reserved
                       : mmap(NULL, sizeof(own), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared != MAP_FAILED)
        reserved = shared;
    *reserved = 0;
}

struct need {
    uint64_t bytes;
    unsigned spare_percent;
};

static uint64_t measure(const struct disk_demand *demand)
{
    const struct need *need = demand->arg;
    struct statvfs disk;
    if (statvfs(demand->path, &disk) != 0 || !disk.f_blocks)
        return 0;
    uint64_t needed = need->bytes + disk_space_share(&disk, need->spare_percent);
    return needed > disk_space_free(&disk) ? needed - disk_space_free(&disk) : 0;
}

uint64_t disk_reserve_lacking_urgently(const char *path, uint64_t bytes, unsigned spare_percent)
{
    return disk_reclaim(&(struct disk_demand){path, measure, &(struct need){bytes, spare_percent}});
}

uint64_t disk_reserve_lacking(const char *path, uint64_t bytes)
{
    return disk_reserve_lacking_urgently(path, bytes + *reserved, DISK_RESERVE_SPARE_PERCENT);
}

uint64_t disk_reserve_available(const char *path)
{
    struct statvfs disk;
    if (statvfs(path, &disk) != 0 || !disk.f_blocks)
        return UINT64_MAX;
    uint64_t free_bytes = disk_space_free(&disk) + disk_reclaimable(path);
    uint64_t spare = disk_space_share(&disk, DISK_RESERVE_SPARE_PERCENT);
    return free_bytes > spare ? free_bytes - spare : 0;
}

static uint64_t lacks_any(const struct disk_demand *demand)
{
    return measure(demand) > 0;
}

void disk_reserve_reclaim(const char *path)
{
    disk_reclaim(&(struct disk_demand){path, lacks_any, &(struct need){0, DISK_RESERVE_SPARE_PERCENT}});
}

uint64_t disk_reserve_take(struct disk_reserve *room, const char *path, uint64_t bytes)
{
    pthread_mutex_lock(&lock);
    uint64_t lacking = bytes ? disk_reserve_lacking(path, bytes) : 0;
    if (!lacking) {
        room->bytes += bytes;
        *reserved += bytes;
    }
    pthread_mutex_unlock(&lock);
    return lacking;
}

void disk_reserve_give_back(struct disk_reserve *room, uint64_t bytes)
{
    pthread_mutex_lock(&lock);
    bytes = bytes < room->bytes ? bytes : room->bytes;
    room->bytes -= bytes;
    *reserved -= bytes;
    pthread_mutex_unlock(&lock);
}
