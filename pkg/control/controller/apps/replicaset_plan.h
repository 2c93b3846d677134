/*
 * Decides the next actions for a ReplicaSet or a ReplicationController, from it and the pods that it
 * controls. Pure.
 */
#ifndef KATENA_CONTROLLER_REPLICASET_PLAN_H
#define KATENA_CONTROLLER_REPLICASET_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define REPLICASET_BURST 500 /* pods made or removed in one go */

struct replicaset_plan {
    int create;
    json_t *remove; /* pods, those first whose loss matters least; NULL: none. The caller's */
};

void replicaset_plan(struct replicaset_plan *out, const json_t *rs, const json_t *pods, int64_t now_us);

/* Takes running replacements out of remove whose originals are in unreachable (see pods_unreachable). A merge
 * drops an eviction even if the node has not returned, and the original is then evicted again. */
void replicaset_keep_replacements(json_t *remove, const json_t *unreachable);

/* The UIDs of the pods that were evicted from unreachable nodes and have no replacement yet: of those among
 * pods, then of those in records (helpers/partition/eviction.h), which may be NULL. A new array. */
json_t *replicaset_unreplaced(const json_t *pods, const json_t *records);

bool replicaset_runs_on_several_nodes(const json_t *pods);

/* The status that rs should have. failure_reason ("FailedCreate", "FailedDelete" or NULL) and message make
 * the condition ReplicaFailure. *due_us: when time alone makes a further pod available; 0: never. */
json_t *replicaset_status(const json_t *rs, const json_t *pods, const char *failure_reason,
                          const char *message, int64_t now_us, int64_t *due_us);

#endif
