/*
 * If a lock refuses a deletion in a merge, the objects that were deleted along with it are spared too.
 * Dropping too much does no harm: where the deletion is replayed after all, the controllers repeat their
 * work. For the thread of replayer.c.
 */
#ifndef KATENA_MERGE_REPLAYER_SPARED_H
#define KATENA_MERGE_REPLAYER_SPARED_H

#include "merge/replayer_internal.h"

/* Whether a part cleans up after a namespace, a CRD or an owner that a lock keeps. It is not replayed. */
bool orphan_is_spared(struct api_server *server, const struct orphan_part *part);

#endif
