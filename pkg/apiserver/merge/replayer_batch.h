/*
 * Replays the rolled-back transactions (orphans) of the Job and CronJob controllers. For the thread of
 * replayer.c; all arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_BATCH_H
#define KATENA_MERGE_REPLAYER_BATCH_H

#include "merge/replayer_internal.h"

/* Whether it is the status of a Job or a CronJob, by its controller. */
bool orphan_is_batch_status(const struct orphan_part *part);
/* Whether it takes a Job's finalizer from a pod, which would be counted again with it. */
bool orphan_ends_tracking(const struct orphan_part *part);

/* For every part of every orphan, in their order, also those that are dropped. It may set part->policy to
 * ORPHAN_DROP. True: it must not come back as it is. */
bool orphan_batch_sort(struct api_server *server, struct orphan_aliases *known, struct orphan_part *part,
                       uint64_t fork_rv);

/* After a draft, whose versions may not have come into the chain. */
void orphan_batch_forget_versions(struct orphan_aliases *known);

/* replay_decide for such a status. newest: the transaction that made current, which may be NULL. */
void orphan_batch_decide(struct replay_decision *out, struct api_server *server, struct orphan_aliases *known,
                         const struct orphan_part *part, const json_t *current,
                         const uint8_t newest[TX_ID_SIZE], uint64_t fork_rv);

#endif
