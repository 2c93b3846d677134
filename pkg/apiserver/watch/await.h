/*
 * Suspends requests without holding a thread: until this node has the resourceVersion that they name, or
 * until a dependency that a reorg has rolled back is replayed (context/guards.h).
 */
#ifndef KATENA_WATCH_AWAIT_H
#define KATENA_WATCH_AWAIT_H

#include "context/call.h"

struct api_awaits *awaits_new(struct ledger *ledger);
void awaits_free(struct api_awaits *awaits); /* once it has stopped */
/* How long a call may wait (for tests). */
void awaits_set_patience(struct api_awaits *awaits, int64_t patience_us);
/* Takes a call that failed for one of these, to be handled again when that is there, or after three seconds.
 * False: it has waited that long, or failed for something else, and stays the caller's. Any thread. */
bool awaits_add(struct api_awaits *awaits, struct api_call *call);
void awaits_on_block(struct api_awaits *awaits); /* there is a new head */
void awaits_on_event(void *awaits, enum ledger_event event);
/* Lets all go, and takes no more. */
void awaits_stop(struct api_awaits *awaits);

#endif
