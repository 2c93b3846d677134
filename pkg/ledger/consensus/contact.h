/*
 * Whether a node has a quorum, still seeks one, or has established that it is cut off
 * (docs/internals/consensus.md#contact-with-a-quorum). Pure, like consensus.h.
 */
#ifndef KATENA_CONSENSUS_CONTACT_H
#define KATENA_CONSENSUS_CONTACT_H

#include "consensus/consensus.h"

enum contact {
    CONTACT_QUORUM,
    CONTACT_SEEKING, /* it has no quorum, but may still reach one: requests wait */
    CONTACT_CUT_OFF, /* it has tried for long enough, and goes on with its own state */
    CONTACT_WAIVED,  /* it waits for none: its quorum is behind metered links, or its side is the majority */
};

/* The contact changes with time, also between steps. So the core returns a deadline, on the steady clock, or
 * one of these two. */
#define CONTACT_HAS_QUORUM INT64_MAX
#define CONTACT_IS_WAIVED INT64_MIN
int64_t consensus_contact_deadline_us(const struct consensus *c);

/* The deadline for a node that has started, or has resumed after a pause, at resumed_us. */
int64_t contact_deadline_after(int64_t deadline_us, int64_t resumed_us);
enum contact contact_at(int64_t deadline_us, int64_t steady_us);

/* The round trip to the quorum that this node has, or had last. */
int64_t consensus_contact_distance_us(const struct consensus *c);

#endif
