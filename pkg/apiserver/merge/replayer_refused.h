/*
 * Reports what was written since a fork, on either side, and would be rejected in the merged state: by a
 * ValidatingAdmissionPolicy, Pod Security, a LimitRange or a ResourceQuota. It stays, since the write was
 * acknowledged. No webhook is called. For the thread of replayer.c, once all rolled-back transactions are
 * replayed.
 */
#ifndef KATENA_MERGE_REPLAYER_REFUSED_H
#define KATENA_MERGE_REPLAYER_REFUSED_H

#include "merge/replayer_internal.h"

void orphan_refused_tell(struct api_server *server, struct orphan_conflicts *conflicts, uint64_t fork_rv);

#endif
