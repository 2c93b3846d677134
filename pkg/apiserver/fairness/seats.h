/*
 * API Priority and Fairness, PriorityLevelConfigurations: which requests execute, which are queued, and which
 * are rejected.
 *
 * The seats are divided among the levels by their shares. A level always gets its own, and borrows what
 * others lend and are not using. Within a level each flow has its own queue, and flows are served
 * round-robin: a flow with one request waits for one of each other flow, however many those have queued.
 *
 * Pure, and for one thread at a time.
 */
#ifndef KATENA_FAIRNESS_SEATS_H
#define KATENA_FAIRNESS_SEATS_H

#include "fairness/flows.h"

#include <sys/queue.h>

enum seat_state {
    SEAT_NONE, /* it needs none, or has left */
    SEAT_TAKEN,
    SEAT_AWAITED,
    SEAT_BUSY, /* it could wait, but has no wake */
    SEAT_REFUSED,
};

/* Of one request; zeroed at first. */
struct seat {
    enum seat_state state;
    void (*wake)(struct seat *seat); /* it was awaited, and is taken now; must not call back */
    struct seats_level *_level;
    struct seats_flow *_flow;
    TAILQ_ENTRY(seat) _link;
};

struct seats;

struct seats *seats_new(int count);
void seats_free(struct seats *seats); /* when all have left */
/* Those who sit and wait go on under the new limits; who waits at a level that is gone is let in. */
void seats_configure(struct seats *seats, const json_t *levels);

/* Sets the state, and returns it. */
enum seat_state seats_enter(struct seats *seats, const struct flow_class *class, struct seat *seat);
/* In whichever state. */
void seats_leave(struct seats *seats, struct seat *seat);

/* Appends the figures of each level in the text format of Prometheus. */
void seats_metrics(const struct seats *seats, struct buf *out);

#endif
