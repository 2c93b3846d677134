/* Decides when the responses of a witness make half of the nodes the majority. Pure; times are monotonic. */
#ifndef KATENA_CLUSTER_WITNESS_PLAN_H
#define KATENA_CLUSTER_WITNESS_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#define WITNESS_LOST_US (5 * 1000 * 1000) /* without an answer */
/* When a switch comes back, both halves reach the witness before they have connected to each other. */
#define WITNESS_RECONNECT_US (10 * 1000 * 1000)
/* A node that loses all its peers notices that one by one, and looks like a half in between. One that was
 * itself paused or unplugged has this time to connect again. */
#define WITNESS_SETTLE_US (2 * 1000 * 1000)

struct witness_plan {
    int64_t wait_us;           /* how long the witness has to answer before it counts */
    int64_t first_us, last_us; /* of the answers since the last gap; 0: none */
};

/* For a side that has become a half. from_majority: it was the majority until now. silence_us: since it
 * last heard one. */
struct witness_plan witness_plan_begin(bool from_majority, uint32_t size, int64_t silence_us);

/* After each probe. answered_us: the newest answer that any node of the half has got; 0: none. Returns
 * whether the witness counts. */
bool witness_plan_step(struct witness_plan *plan, int64_t answered_us, int64_t now_us);

#endif
