/*
 * Which servers should vote, and the next step towards that (docs/internals/committee.md).
 *
 * This is not a validity rule, since it depends on whom a node can reach. But a seat changes only if more
 * than half of the voters come to the same result, so releases that share a cluster should draw alike.
 *
 * Pure; any thread.
 */
#ifndef KATENA_CONSENSUS_COMMITTEE_PLAN_H
#define KATENA_CONSENSUS_COMMITTEE_PLAN_H

#include "validator/committee.h"

/* A server, as one voter sees it. */
struct candidate {
    const char *name;
    uint64_t zone; /* equal for the servers of one zone */
    bool metered;
    bool votes;
    bool reachable;
    bool recent; /* it has become reachable or unreachable less than absent_s ago */
    void *arg;   /* the caller's */
    /* Set by the draw. */
    uint64_t ticket;
    uint32_t zone_size, zone_place;
    bool zone_full;
};

/* Sorts the candidates, best first. Returns how many of them should vote. */
size_t committee_draw(struct candidate *candidates, size_t count, const struct committee *committee);

/* Draws, and returns the voter to demote or the standby server to promote. NULL: the committee is as it
 * should be, or too few voters are reachable for the next change. */
const struct candidate *committee_plan(struct candidate *candidates, size_t count,
                                       const struct committee *committee, bool byzantine);

#endif
