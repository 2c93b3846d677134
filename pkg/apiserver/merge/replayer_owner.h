/*
 * Owners that both sides of a partition have created under one name. Only the winning side's stays, and the
 * garbage collector would delete the dependents of the other: running pods, or claims with data. So their
 * owner references are replayed with the UID of the one that stays. For the thread of replayer.c.
 */
#ifndef KATENA_MERGE_REPLAYER_OWNER_H
#define KATENA_MERGE_REPLAYER_OWNER_H

#include "merge/replayer_internal.h"

/* For every part of every orphan, in their order. True: it has changed the part's objects, and maybe its
 * policy, so the orphan must not come back as it is. */
bool orphan_redirect_owners(struct api_server *server, struct orphan_aliases *known,
                            struct orphan_part *part);

#endif
