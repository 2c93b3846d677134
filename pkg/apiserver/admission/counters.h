/*
 * Resource accounting: what a written object consumes of other objects (kind_rules.takes), as claims on their
 * counters (state/counter.h).
 *
 * A new or larger claim carries a limit, which the chain enforces: of two writes that both saw the last unit
 * free, on whichever nodes, one is stale and is retried. Objects that an earlier release wrote consume
 * without a claim. The limit is reduced by that amount, so an upgrade has to rewrite nothing.
 */
#ifndef KATENA_ADMISSION_COUNTERS_H
#define KATENA_ADMISSION_COUNTERS_H

#include "kind/kind.h"

struct api_call;

/* What the terms point to, by their place. */
struct counter_texts {
    char values[TX_INDEX_TERMS_MAX][TX_TERM_VALUE_MAX + 1];
};

/* Adds the claims of the object that a call writes to its terms, as far as there is room. ERR_CONFLICT in
 * call->err: there is not enough; but what is replayed was answered already, and has no limits. */
int counters_claim(struct api_call *call, const json_t *object, bool replayed, struct kind_terms *terms,
                   struct counter_texts *texts);

/* The part of it for kind_rules.has_alone, which refuses what is replayed, too. */
int counters_claim_alone(struct api_call *call, const json_t *object, struct kind_terms *terms,
                         struct counter_texts *texts);

/* Claims those of the terms that are kind_rules.exclusive, as far as there is room. The chain then refuses a
 * value that this call has allocated (allocate.h) if another server was faster. */
void counters_claim_exclusive(struct api_call *call, bool replayed, struct kind_terms *terms,
                              struct counter_texts *texts);

/* The name of something that objects of a resource have not enough of for it, borrowed from it; or NULL. */
const char *counters_lacking(struct api_call *call, const json_t *object, const char *resource);

#endif
