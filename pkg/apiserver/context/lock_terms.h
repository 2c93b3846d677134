/* The index terms of an output that has a key lock (validator/voiding.h). The request's thread. */
#ifndef KATENA_CONTEXT_LOCK_TERMS_H
#define KATENA_CONTEXT_LOCK_TERMS_H

#include "context/call.h"
#include "kind/kind.h"
#include "validator/voiding.h"

/* Adds them to terms, which borrow *origin. replaced is the object that the output consumes; if that has no
 * lock, the lock is new. False: there are too many terms. */
bool lock_terms_add(struct api_call *call, const struct state_object *replaced, struct kind_terms *terms,
                    struct lock_origin_text *origin);

#endif
