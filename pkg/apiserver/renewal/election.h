/*
 * Leader election in a partition: who may renew or take over a Lease while nodes are unreachable, under the
 * partition policies Safe and Strict (docs/internals/leases.md, "In a partition"). Pure.
 */
#ifndef KATENA_RENEWAL_ELECTION_H
#define KATENA_RENEWAL_ELECTION_H

#include <stdbool.h>
#include <stdint.h>

/* A Lease that is held through an autonomous node is pinned to that node. */
enum election_pin {
    ELECTION_UNPINNED,
    ELECTION_PIN_OURS,    /* to the node through which the write comes, and that is final */
    ELECTION_PIN_NEW,     /* the same, but the other nodes may not know */
    ELECTION_PIN_OTHER,   /* to another node, which is reachable */
    ELECTION_PIN_METERED, /* the same over a metered link, whose failure is noticed later */
    ELECTION_PIN_AWAY,    /* to an unreachable node */
};

/* A client's write that renews, takes over, releases or deletes a Lease. */
struct election_case {
    bool majority;
    bool local; /* the Lease was created on this side since the fork */
    bool deletes;
    enum election_pin pin;
    int64_t duration_us;
    int64_t age_us;      /* since the last renewal that this node knows of */
    int64_t informed_us; /* since another side could last renew it without this node; INT64_MAX: never */
};

enum election_verdict {
    ELECTION_EXEMPT,  /* no other side can elect a leader */
    ELECTION_CONFIRM, /* it succeeds once the majority has it */
    ELECTION_NO_MAJORITY,
    ELECTION_HOLDER_AWAY,
    ELECTION_TOO_EARLY, /* it looks expired, but may have been renewed */
};

enum election_verdict election_decide(const struct election_case *c);

#endif
