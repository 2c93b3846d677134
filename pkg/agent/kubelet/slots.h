/*
 * A counting semaphore that limits how many threads do something at once. A holder stops counting after a
 * timeout, so one that hangs does not block the others forever. Any thread.
 */
#ifndef KATENA_KUBELET_SLOTS_H
#define KATENA_KUBELET_SLOTS_H

#include <stddef.h>
#include <stdint.h>

struct slots;

struct slot {
    size_t index;
    int64_t until_us;
};

struct slots *slots_new(size_t count, int64_t patience_us);
void slots_free(struct slots *slots); /* when nobody has one or waits */

struct slot slots_take(struct slots *slots); /* waits for one */
void slots_give_back(struct slots *slots, struct slot slot);

#endif
