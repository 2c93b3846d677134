/*
 * What it means when another server refuses this one as no member. That server may have removed this one, or
 * may never have seen it join: it lags, or has started from an old image of its disk. Only a removal ends a
 * member (docs/internals/peers.md#refused-as-no-member). Pure; times are those of blocks.
 */
#ifndef KATENA_NODE_DENIAL_PLAN_H
#define KATENA_NODE_DENIAL_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What this node's chain says. */
struct node_standing {
    uint64_t final_height;
    bool knows_other; /* as a member */
    bool admitted;    /* its own admission is final */
    int64_t final_us;
    bool other_dates_removals; /* the feature level rules out a release that does not */
};

/* The text of a refusal. removal_us: no member was removed after that; 0: this node has recorded none. */
void node_denial_format(char *out, size_t size, uint64_t final_height, int64_t removal_us);

enum denial_verdict {
    DENIAL_SAYS_NOTHING,
    DENIAL_SHOWS_REMOVAL,
    DENIAL_IS_OUTDATED,         /* the other is a member whose chain lacks this node's admission */
    DENIAL_IS_OF_OTHER_CLUSTER, /* each has removed the other, as two halves can by force */
};
enum denial_verdict node_denial_judge(const struct node_standing *standing, const char *reason);

#endif
