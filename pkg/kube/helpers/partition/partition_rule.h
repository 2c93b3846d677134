/* The rule that says whether a side of a partition is the majority (docs/concepts/partitions.md). Pure. */
#ifndef KATENA_HELPERS_PARTITION_RULE_H
#define KATENA_HELPERS_PARTITION_RULE_H

#include "client/partition.h"

/* A voting member, as this node sees it. Times are clock_mono_us. */
struct partition_voter {
    bool reachable;      /* connected, or this node */
    bool out_of_service; /* its Node has that taint */
    int64_t heard_us;    /* when the last byte came from it */
};

struct partition_facts {
    const struct partition_voter *voters;
    uint32_t count;
    uint32_t quorum; /* votes that make a block final */
    bool committee;  /* only its quorum is the majority, whatever taints and the witness say */
    uint32_t standby, standby_reachable; /* servers outside of it */
    bool withdrawn;                      /* this node has asked the others to count it as down */
    bool catching_up;   /* it has just reached others, and may still be on a branch that loses */
    bool witness;       /* this side reaches the witness, … */
    int64_t witness_us; /* … and when it last did; 0: not since it has been a half */
};

/* Whether exactly half of the members that count are reachable, so that a witness decides. */
bool partition_is_half(const struct partition_facts *facts);

/* since_us is minority_since_us of the view before: a minority that goes on keeps it. */
struct partition_view partition_decide(const struct partition_facts *facts, enum partition_policy policy,
                                       int64_t since_us);

const char *partition_policy_name(enum partition_policy policy);
bool partition_policy_parse(enum partition_policy *out, const char *name); /* takes NULL for no name */

#endif
