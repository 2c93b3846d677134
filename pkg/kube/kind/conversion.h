/*
 * ConversionReview: builds the request to the conversion webhook of a CustomResourceDefinition, and reads its
 * response. Pure.
 */
#ifndef KATENA_KIND_CONVERSION_H
#define KATENA_KIND_CONVERSION_H

#include "object/custom/crd.h"

/* The review that asks for objects, an array, in a version; without a uid. It shares nothing with them. */
json_t *conversion_review(const struct crd_version *to, const json_t *objects);

/* Makes each object what the response has for it, pruned. Of metadata only labels and
 * annotations are the webhook's to change. ERR_CORRUPT for a refusal or for other objects; some may be
 * changed by then. */
int conversion_take(struct crd_version *to, json_t *objects, const json_t *response, struct err *err);

#endif
