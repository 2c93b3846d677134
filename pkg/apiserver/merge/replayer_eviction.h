/* What replay does about evictions from unreachable nodes (helpers/partition/eviction.h). */
#ifndef KATENA_MERGE_REPLAYER_EVICTION_H
#define KATENA_MERGE_REPLAYER_EVICTION_H

#include "merge/replayer_internal.h"

/* Whether a part is such an eviction or its revocation, or only follows from one. It is not replayed. */
bool orphan_follows_from_eviction(const struct orphan_part *part);

/* Whether a part cleans up after a pod that its branch had removed, and that the merged state still has: the
 * deletion of what the pod owns, or the release of its devices. It is not replayed either. */
bool orphan_follows_from_removal(struct api_server *server, const struct orphan_part *part);

/* Decides the deletion of a pod that either side had evicted: it applies as if neither had. False: the part
 * is something else, and *out is untouched. */
bool orphan_decide_evicted(struct replay_decision *out, const struct orphan_part *part, const json_t *current,
                           int64_t now_us);

/* Whether a transaction may be a deletion of pods. */
bool orphan_deletes_pods(const struct tx *tx);
/* A pod that the chain has removed for being unreachable has no object to which a user's deletion could
 * apply. This deletes its record instead, for the orphans with numbers in (after, until], so that its node
 * does not restore it. Fails only if it has to be tried again. */
int replayer_delete_records(struct api_server *server, uint64_t after, uint64_t until, struct err *err);

#endif
