/*
 * The nodes that have given a claim back to the scheduler, because they cannot provision its volume. The
 * scheduler avoids them. Each takes its name out again when it could. Pure.
 */
#ifndef KATENA_HELPERS_CLAIM_REFUSALS_H
#define KATENA_HELPERS_CLAIM_REFUSALS_H

#include <jansson.h>
#include <stdbool.h>

/* An annotation of a claim: their names, separated by commas. */
#define CLAIM_REFUSED_BY "katena.io/refused-by"

bool claim_is_refused_by(const json_t *claim, const char *node);

/* Merge patches for this version of the claim, the caller's. The first also removes the selected node. */
json_t *claim_refusal_patch(const json_t *claim, const char *node);
json_t *claim_withdrawal_patch(const json_t *claim, const char *node);

#endif
