/*
 * Claims on counters: an object holds amounts of a limited resource that another object provides.
 *
 * A counter is named by the uid of the object that provides it. Claims are index terms of their holders, so
 * every release stores them, snapshots carry them, and a rewind rolls them back:
 *
 *   counter   COUNTER                      finds the holders
 *   amount    COUNTER NAME AMOUNT          one for each resource that is held of the counter
 *   amount    COUNTER NAME AMOUNT LIMIT    the same, provided that all holders together stay within LIMIT
 */
#ifndef KATENA_STATE_COUNTER_H
#define KATENA_STATE_COUNTER_H

#include "state/state.h"

#define COUNTER_TERM "counter"
#define COUNTER_AMOUNT_TERM "amount"
#define COUNTER_NO_LIMIT (-1)

struct counter_claim {
    char counter[TX_TERM_VALUE_MAX + 1], name[TX_TERM_VALUE_MAX + 1];
    int64_t amount, limit;
};

/* The value of its term. False: it has none, being too long, or having names that are no words. */
bool counter_claim_write(char out[TX_TERM_VALUE_MAX + 1], const struct counter_claim *claim);

/* False: the term is no claim, or not the one way to write it. */
bool counter_claim_read(struct counter_claim *out, const struct tx_index_term *term);

/* Adds to *sum what a term, or an object, holds of the same thing as a claim. Sums stop at INT64_MAX. */
void counter_add_term(int64_t *sum, const struct counter_claim *of, const struct tx_index_term *term);
void counter_add_object(int64_t *sum, const struct counter_claim *of, const struct state_object *object);

/* What all objects but one hold of it, at this point of a block. */
int64_t counter_held(struct state_view *view, const struct counter_claim *of, const struct resource_key *but);

#endif
