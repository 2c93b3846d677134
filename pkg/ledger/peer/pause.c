/* See pause.h. */
#include "peer/pause.h"

#include "base/clock.h"
#include "peer/peer_internal.h"

#include <time.h>

#define LEAST_US (3 * 1000 * 1000)  /* the others have not missed this node after less */
#define RETURN_US (8 * 1000 * 1000) /* to find connections silent, make new ones, and hear the news */

static int64_t since_boot_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000;
}

static int64_t going_on(struct pause *pause, int64_t now_us)
{
    int64_t due_us = atomic_load(&pause->due_us);
    return due_us && now_us - due_us >= LEAST_US ? now_us - due_us : 0;
}

static int64_t recent(struct pause *pause, int64_t now_us)
{
    return now_us - atomic_load(&pause->ended_us) < RETURN_US ? atomic_load(&pause->length_us) : 0;
}

void pause_expect(struct pause *pause, int64_t wait_us)
{
    int64_t now_us = since_boot_us();
    int64_t late_us = going_on(pause, now_us);
    if (late_us)
        atomic_store(&pause->resumed_us, clock_mono_us());
    if (late_us > recent(pause, now_us)) {
        atomic_store(&pause->length_us, late_us);
        atomic_store(&pause->ended_us, now_us);
    }
    atomic_store(&pause->due_us, wait_us < 0 ? 0 : now_us + wait_us);
}

int64_t peers_pause_us(struct peers *peers)
{
    int64_t now_us = since_boot_us();
    int64_t late_us =
        going_on(&peers->pause, now_us); /* first: that thread notes it before it is due no more */
    int64_t over_us = recent(&peers->pause, now_us);
    return late_us > over_us ? late_us : over_us;
}

int64_t peers_resumed_us(struct peers *peers)
{
    return going_on(&peers->pause, since_boot_us()) ? clock_mono_us() : atomic_load(&peers->pause.resumed_us);
}
