/*
 * The part of a branch's index (replayer_branch.h) that leads from a component's write to a cause which that
 * write does not name: the pod that a new pod replaces, the pod for which another was preempted, the
 * autoscaler of a workload.
 *
 * For the thread of replayer.c. Arguments are borrowed; results are borrowed from the index. A NULL index is
 * empty.
 */
#ifndef KATENA_MERGE_REPLAYER_TRIGGERS_H
#define KATENA_MERGE_REPLAYER_TRIGGERS_H

#include "merge/replayer_internal.h"

struct triggers;

/* False if triggers_note would ignore this write of a pod. It spares opening most of them. */
bool triggers_may_include(const struct tx *tx, const struct resource_key *key);
/* In the order of the branch. Creates the index if need be. */
void triggers_note(struct triggers **triggers, const struct orphan_part *part, int64_t time_us);
void triggers_free(struct triggers *triggers);

/* For a pod that a workload's controller creates, the write by which the workload had last lost one; for a
 * pod that it deletes, the write by which it had gained one from elsewhere. Each answers only one. False:
 * none. */
bool triggers_find_pod(const struct triggers *triggers, const struct orphan_part *part,
                       uint8_t id[TX_ID_SIZE], struct resource_key *key);

/* The UID of the pod that was last nominated for a node before time_us. NULL: none, or the branch deleted it.
 */
const char *triggers_find_preemptor(const struct triggers *triggers, const char *node, int64_t time_us,
                                    struct resource_key *key);

/* The names of the autoscalers of the part's object, and of the DeviceTaintRules, that the branch wrote: the
 * members of an object, or NULL. */
json_t *triggers_autoscalers(const struct triggers *triggers, const struct orphan_part *part);
json_t *triggers_device_rules(const struct triggers *triggers);

#endif
