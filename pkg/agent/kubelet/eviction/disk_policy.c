/* See disk_policy.h. */
#include "kubelet/eviction/disk_policy.h"

#include "kubelet/settings.h"

#include <sys/param.h>

#define MEASURE_PAUSE_MAX_US (60 * INT64_C(1000000))

enum { STARVED_PERCENT = 5 };

static bool is_below(int64_t free, int64_t all, int percent)
{
    return all > 0 && free < all / 100 * percent;
}

/* Images are many files: removing them helps where inodes are scarce, too. */
bool disk_wants_collection(const struct disk_state *state)
{
    return is_below(state->bytes_free + state->bytes_reclaimable, state->bytes,
                    100 - (state->collect_from ?: KUBELET_IMAGE_GC_HIGH)) ||
           disk_is_starved(state);
}

bool disk_is_relieved(const struct disk_state *state)
{
    return !is_below(state->bytes_free + state->bytes_reclaimable, state->bytes,
                     100 - (state->collect_to ?: KUBELET_IMAGE_GC_LOW)) &&
           !disk_is_starved(state);
}

bool disk_is_starved(const struct disk_state *state)
{
    if (state->least)
        return state->bytes_free < disk_threshold(state) ||
               state->inodes_free < pressure_least(&state->least[1], state->inodes);
    return is_below(state->bytes_free, state->bytes, STARVED_PERCENT) ||
           is_below(state->inodes_free, state->inodes, STARVED_PERCENT);
}

int64_t disk_threshold(const struct disk_state *state)
{
    return state->least ? pressure_least(state->least, state->bytes) : state->bytes / 100 * STARVED_PERCENT;
}

bool disk_pressure(int64_t starved_us, int64_t now_us)
{
    return starved_us && now_us - starved_us < DISK_PRESSURE_US;
}

int64_t disk_measure_period(int64_t took_us)
{
    return MIN(100 * took_us, took_us + MEASURE_PAUSE_MAX_US);
}
