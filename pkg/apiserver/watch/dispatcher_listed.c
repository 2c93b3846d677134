/*
 * Tracks the versions that lists return while a reorg is held back from watches. Such lists have the position
 * that watches know, but may contain newer objects, and the reorg publishes only the difference between its
 * two ends. If that names each of these versions, as the old or the new one, it brings such a list to the new
 * state. A version that appeared and disappeared in between would stay with its client forever, so the
 * watches that continue from these lists expire then.
 */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"

#define LISTED_MAX 65536 /* more count as passed */

void dispatcher_listed_note(struct dispatcher *hub, uint64_t told_rv, uint64_t rv)
{
    pthread_mutex_lock(&hub->lock);
    if (told_rv == hub->head_rv && hub->listed.len <= LISTED_MAX * sizeof(rv))
        buf_append(&hub->listed, &rv, sizeof(rv));
    pthread_mutex_unlock(&hub->lock);
}

static int compare_versions(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static bool names_all(const struct state_change *changes, size_t count, const struct buf *listed)
{
    mem_auto uint64_t *named = mem_calloc(2 * count + 1, sizeof(*named));
    size_t named_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (changes[i].type != STATE_DELETED)
            named[named_count++] = changes[i].object.rv;
        if (changes[i].has_old)
            named[named_count++] = changes[i].old.rv;
    }
    qsort(named, named_count, sizeof(*named), compare_versions);
    for (size_t at = 0; at < listed->len; at += sizeof(uint64_t)) {
        uint64_t rv;
        memcpy(&rv, listed->data + at, sizeof(rv));
        if (!bsearch(&rv, named, named_count, sizeof(*named), compare_versions))
            return false;
    }
    return true;
}

void dispatcher_listed_compare(struct dispatcher *hub, const struct state_change *changes, size_t count)
{
    size_t listed = hub->listed.len / sizeof(uint64_t);
    if (listed > LISTED_MAX || (listed && !names_all(changes, count, &hub->listed)))
        hub->listed_stale = hub->branch + 1;
    buf_free(&hub->listed);
}
