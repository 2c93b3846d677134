/* See slots.h. */
#include "kubelet/slots.h"

#include "base/clock.h"
#include "base/mem.h"

#include <pthread.h>

struct slots {
    pthread_mutex_t lock;
    pthread_cond_t freed;
    int64_t patience_us;
    size_t count;
    int64_t until_us[]; /* each is free from then on; monotonic */
};

struct slots *slots_new(size_t count, int64_t patience_us)
{
    struct slots *slots = mem_zalloc(sizeof(*slots) + count * sizeof(int64_t));
    pthread_mutex_init(&slots->lock, NULL);
    pthread_cond_init(&slots->freed, NULL);
    slots->patience_us = patience_us;
    slots->count = count;
    return slots;
}

void slots_free(struct slots *slots)
{
    pthread_cond_destroy(&slots->freed);
    pthread_mutex_destroy(&slots->lock);
    free(slots);
}

static size_t first_free(const struct slots *slots)
{
    size_t first = 0;
    for (size_t i = 1; i < slots->count; i++)
        first = slots->until_us[i] < slots->until_us[first] ? i : first;
    return first;
}

struct slot slots_take(struct slots *slots)
{
    size_t index;
    pthread_mutex_lock(&slots->lock);
    for (int64_t us; (us = slots->until_us[index = first_free(slots)]) > clock_mono_us();) {
        struct timespec at = {.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
        pthread_cond_clockwait(&slots->freed, &slots->lock, CLOCK_MONOTONIC, &at);
    }
    struct slot slot = {index, clock_mono_us() + slots->patience_us};
    slots->until_us[index] = slot.until_us;
    pthread_mutex_unlock(&slots->lock);
    return slot;
}

void slots_give_back(struct slots *slots, struct slot slot)
{
    pthread_mutex_lock(&slots->lock);
    if (slots->until_us[slot.index] == slot.until_us) { /* else another has it by now */
        slots->until_us[slot.index] = 0;
        pthread_cond_signal(&slots->freed);
    }
    pthread_mutex_unlock(&slots->lock);
}
