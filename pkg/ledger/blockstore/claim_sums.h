/* The total resource claims of a state's objects on each node, recomputed from the objects. */
#ifndef KATENA_BLOCKSTORE_CLAIM_SUMS_H
#define KATENA_BLOCKSTORE_CLAIM_SUMS_H

#include "chain/bytemap.h"
#include "state/state.h"

struct claim_sums {
    struct state_claim_total *items; /* the names are owned */
    size_t count, cap;
    struct bytemap map;
};

/* Adds an object's claim, if it has one. A node's own claim says what it has, and does not count. */
void claim_sums_add(struct claim_sums *sums, const struct state_object *object);

/* The sum on a node; NULL: nothing claims anything there. */
const struct tx_claim *claim_sums_find(const struct claim_sums *sums, const void *node, size_t len);

void claim_sums_free(struct claim_sums *sums);

#endif
