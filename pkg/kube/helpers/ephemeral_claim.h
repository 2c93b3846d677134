/* The claims of generic ephemeral volumes, which are deleted with their pod. Pure. */
#ifndef KATENA_HELPERS_EPHEMERAL_CLAIM_H
#define KATENA_HELPERS_EPHEMERAL_CLAIM_H

#include "base/err.h"

#include <jansson.h>

/* For an operation that deletes pods to work on a claim's data. pods: an array, of the claim's namespace.
 * ERR_INVALID: the claim of that name would be deleted with one of them. */
int ephemeral_claim_refuse(const json_t *pods, const char *claim, struct err *err);

#endif
