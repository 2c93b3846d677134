/*
 * A counting semaphore that limits how many threads do something at once. A holder that hangs must not block
 * the others, so it stops counting after a timeout. But one that is slow because the host is busy goes on
 * counting: more work would only make all of it slower. Any thread.
 */
#ifndef KATENA_KUBELET_SLOTS_H
#define KATENA_KUBELET_SLOTS_H

#include <stddef.h>
#include <stdint.h>

struct slots;

struct slots_options {
    size_t count;
    int64_t timeout_us, busy_timeout_us;
    int64_t (*idle_us)(void); /* the idle time of all processors so far */
};

struct slot {
    size_t index;
    int64_t taken_us;
};

struct slots *slots_new(const struct slots_options *options);
void slots_free(struct slots *slots); /* when nobody has one or waits */

struct slot slots_take(struct slots *slots); /* waits for one */
void slots_give_back(struct slots *slots, struct slot slot);

#endif
