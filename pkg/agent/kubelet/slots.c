/* See slots.h. */
#include "kubelet/slots.h"

#include "base/clock.h"
#include "base/mem.h"

#include <pthread.h>
#include <stdbool.h>

#define IDLE_SHARE 4 /* the host is busy while less than a quarter of one processor is idle */

/* Times are monotonic, and all 0 while the slot is free. */
struct holder {
    int64_t taken_us;
    int64_t checked_us, idle_us; /* when its timeout last began, and the idle time then */
};

struct slots {
    pthread_mutex_t lock;
    pthread_cond_t freed;
    struct slots_options options;
    struct holder holders[];
};

struct slots *slots_new(const struct slots_options *options)
{
    struct slots *slots = mem_zalloc(sizeof(*slots) + options->count * sizeof(struct holder));
    pthread_mutex_init(&slots->lock, NULL);
    pthread_cond_init(&slots->freed, NULL);
    slots->options = *options;
    return slots;
}

void slots_free(struct slots *slots)
{
    pthread_cond_destroy(&slots->freed);
    pthread_mutex_destroy(&slots->lock);
    free(slots);
}

static struct holder *first_due(struct slots *slots)
{
    struct holder *first = slots->holders;
    for (struct holder *h = first + 1; h < slots->holders + slots->options.count; h++)
        first = h->checked_us < first->checked_us ? h : first;
    return first;
}

/* False: the caller has to look again. The lock is held. */
static bool try_take(struct slots *slots, struct holder *h)
{
    const struct slots_options *options = &slots->options;
    int64_t now_us = clock_mono_us(), due_us = h->checked_us + options->timeout_us;
    if (h->taken_us && now_us < due_us) {
        struct timespec at = {.tv_sec = due_us / 1000000, .tv_nsec = due_us % 1000000 * 1000};
        pthread_cond_clockwait(&slots->freed, &slots->lock, CLOCK_MONOTONIC, &at);
        return false;
    }
    int64_t idle_us = options->idle_us();
    bool is_kept = h->taken_us && now_us - h->taken_us < options->busy_timeout_us &&
                   (idle_us - h->idle_us) * IDLE_SHARE < now_us - h->checked_us;
    *h = (struct holder){is_kept ? h->taken_us : now_us, now_us, idle_us};
    return !is_kept;
}

struct slot slots_take(struct slots *slots)
{
    struct holder *h;
    pthread_mutex_lock(&slots->lock);
    while (!try_take(slots, h = first_due(slots)))
        ;
    struct slot slot = {(size_t)(h - slots->holders), h->taken_us};
    pthread_mutex_unlock(&slots->lock);
    return slot;
}

void slots_give_back(struct slots *slots, struct slot slot)
{
    pthread_mutex_lock(&slots->lock);
    if (slots->holders[slot.index].taken_us == slot.taken_us) { /* else another has it by now */
        slots->holders[slot.index] = (struct holder){0};
        pthread_cond_signal(&slots->freed);
    }
    pthread_mutex_unlock(&slots->lock);
}
