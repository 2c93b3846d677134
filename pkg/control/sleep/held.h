/*
 * The accounts of the packets that wait in the kernel's queue: which are admitted, and when each leaves.
 * Pure. rules is the result of proxy_on_demand. Times are microseconds of one clock.
 */
#ifndef KATENA_SLEEP_HELD_H
#define KATENA_SLEEP_HELD_H

#include "proxy/conntrack.h"

#include <jansson.h>

/* A packet takes one slot for every HELD_SLOT_BYTES that it has begun. */
#define HELD_SLOT_BYTES 2048
#define HELD_SERVICE_SLOTS 1024
#define HELD_SLOTS 8192
/* The kernel may have newer rules than the caller, and would queue a packet again without a pause. */
#define HELD_MIN_US 10000

/* Begins as zeros. */
struct held_packets {
    struct held_packet *packets; /* oldest first */
    size_t count, capacity, slots;
    json_t *services; /* the key of each that has packets, or was refused one, to its slots */
};

/* False: the caller drops it, because it is a retransmission, or beyond the limits. */
bool held_packets_add(struct held_packets *held, uint32_t id, const struct conntrack_flow *flow, size_t size,
                      const json_t *rules, int64_t now_us);

/* Removes the packets that the rules hold no longer (pass) or that have expired, in their order. Returns in
 * how long the next is due, or INT64_MAX. */
typedef void held_verdict_fn(void *arg, uint32_t id, bool pass);
int64_t held_packets_release(struct held_packets *held, const json_t *rules, int64_t now_us,
                             held_verdict_fn *verdict, void *arg);

void held_packets_free(struct held_packets *held);

#endif
