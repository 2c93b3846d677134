/*
 * The server side of evictions from unreachable nodes (helpers/partition/eviction.h). Only in-process
 * components can request them; a user's write can make an eviction irrevocable, but never revocable.
 */
#ifndef KATENA_REQUEST_VERBS_UNREACHABLE_H
#define KATENA_REQUEST_VERBS_UNREACHABLE_H

#include "request/verbs.h"

/* Whether the request is one of helpers/partition/eviction.h, and the verb that handles it then. */
bool unreachable_is_request(const struct api_call *call);
int verbs_unreachable(struct api_call *call);

/* Amends what any other deletion of call->live comes to: an evicted pod is deleted for good. */
void unreachable_confirm(const struct api_call *call, enum deletion *outcome, json_t *object);

/* No update of call->live changes whether its deletion is such an eviction: object is amended, or a user who
 * would set the marker gets 403. */
int unreachable_guard_update(struct api_call *call, json_t *object);

/* Whether a transaction was written by verbs_unreachable. */
bool unreachable_wrote(const struct tx *tx);

#endif
