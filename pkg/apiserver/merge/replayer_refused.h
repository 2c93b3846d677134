/*
 * What was written since a fork, on either side, and would be refused now that the sides are together: by a
 * ValidatingAdmissionPolicy, Pod Security, a LimitRange or a ResourceQuota. It stays, since it was answered,
 * and is told of. No webhook is asked. For the thread of replayer.c, once all orphans are back.
 */
#ifndef KATENA_MERGE_REPLAYER_REFUSED_H
#define KATENA_MERGE_REPLAYER_REFUSED_H

#include "merge/replayer_internal.h"

void orphan_refused_tell(struct api_server *server, struct orphan_conflicts *conflicts, uint64_t fork_rv);

#endif
