/*
 * Orphans from before a compromise. Whoever had the stolen keys could act as any user or component, and could
 * admit nodes. So none of them is replayed: a user's write becomes a Conflict, and components reconcile
 * again.
 */
#ifndef KATENA_MERGE_REPLAYER_KEYS_H
#define KATENA_MERGE_REPLAYER_KEYS_H

#include "merge/replayer_thread.h"

/* Ends them, before anything else looks at the orphans. False: try again later. */
bool replayer_refuse_unstamped(struct api_orphans *o);

#endif
