/* See disk_reserve.h. */
#include "pack/disk_reserve.h"

#include "base/disk_space.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t reserved; /* changed under lock */

uint64_t room_lacking_urgently(const char *path, uint64_t bytes, unsigned spare_percent)
{
    struct statvfs disk;
    if (statvfs(path, &disk) != 0 || !disk.f_blocks)
        return 0;
    uint64_t needed = bytes + space_share(&disk, spare_percent);
    return needed > space_free(&disk) ? needed - space_free(&disk) : 0;
}

uint64_t room_lacking(const char *path, uint64_t bytes)
{
    return room_lacking_urgently(path, bytes + reserved, ROOM_SPARE_PERCENT);
}

uint64_t room_reserve(struct room *room, const char *path, uint64_t bytes)
{
    pthread_mutex_lock(&lock);
    uint64_t lacking = bytes ? room_lacking(path, bytes) : 0;
    if (!lacking) {
        room->bytes += bytes;
        reserved += bytes;
    }
    pthread_mutex_unlock(&lock);
    return lacking;
}

void room_give_back(struct room *room, uint64_t bytes)
{
    pthread_mutex_lock(&lock);
    bytes = bytes < room->bytes ? bytes : room->bytes;
    room->bytes -= bytes;
    reserved -= bytes;
    pthread_mutex_unlock(&lock);
}
