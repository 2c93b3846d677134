/*
 * Live migration (docs/workloads/live-migration.md): what the API server, the Move controller and the kubelet
 * share about Move objects. Pure; objects are borrowed.
 */
#ifndef KATENA_HELPERS_MOVE_H
#define KATENA_HELPERS_MOVE_H

#include "client/client.h"

/* As whom nodes write about moves. Only it may give a pod another node, and only in process. */
#define MOVE_USER "system:katena:moves"
/* Of a pod that is to be moved instead of evicted: the mode. */
#define MOVE_ANNOTATION "katena.io/move"
/* The same for spec.connections. As a label of a Binding: the address stays. */
#define MOVE_CONNECTIONS "katena.io/move-connections"
/* A label of a Move that a drain has made: the uid of the pod. */
#define MOVE_EVICTED "katena.io/evicted"
/* Of a pod that has a Move under way. It is how its node hears of that, which watches no Moves. */
#define MOVE_CONDITION "katena.io/Moving"
/* The reason of the condition PodScheduled, where a move has bound the pod. */
#define MOVE_BOUND "Moved"
/* Of a pod, from its handover on: the directories of kept volumes that are to follow it, by their last names,
 * with commas. A volume that has followed has another one. */
#define MOVE_BRINGS "katena.io/brings"
/* In a Node's status.declaredFeatures. */
#define MOVE_FEATURE "Moves"
#define MOVE_FEATURE_MEMORY "MemoryMoves"

/* The node-to-node requests of migration/move_internal.h. Each question has the pod's "uid". */
#define MOVE_SERVICE_STATE "move"
#define MOVE_SERVICE_FOLDERS "move-folders"
#define MOVE_SERVICE_STREAM "move-stream"

#define MOVE_LATE "it took longer than spec.timeoutSeconds"

extern const struct client_resource kube_moves;

enum move_mode { MOVE_AUTO, MOVE_MEMORY, MOVE_FILES, MOVE_RESTART, MOVE_MODES };

const char *move_mode_name(enum move_mode mode);
enum move_mode move_mode_named(const char *name); /* in any case; MOVE_MODES: none is */

/* What stands in the way, as ERR_INVALID. The nodes are Node objects. */
int move_check_pod(const json_t *pod, enum move_mode mode, struct err *err);
int move_check_target(const json_t *pod, const json_t *from, const json_t *to, enum move_mode mode,
                      struct err *err);
/* Of the PersistentVolume that a claim of the pod has; NULL: it has none. The other checks let claims pass.
 */
int move_check_volume(const char *claim, const json_t *volume, struct err *err);
/* Pod and nodes together, and the mode that the Move comes to. to is NULL where it names none, or one that is
 * not there.
 */
int move_check(const json_t *move, const json_t *pod, const json_t *from, const json_t *to,
               enum move_mode *mode, struct err *err);

/* Whether MOVE_BRINGS names the directory at path. */
bool move_brings(const json_t *pod, const char *path);

/* The spec.timeoutSeconds of a Move that no user has written. */
int64_t move_fair_timeout_s(const json_t *move, const json_t *pod, const json_t *from);
int64_t move_timeout_us(const json_t *move);
bool move_keeps_address(const json_t *move);
bool move_ended(const json_t *move);
/* Whether it is under way for this pod, with the node as its "from" or "to". */
bool move_is_for(const json_t *move, const char *pod_uid, const char *side, const char *node);
/* Whether the node may read and bind the pod as a party to its latest Move: while that is under way, and
 * afterwards if it has the pod and a merge has bound that to the other party. */
bool move_entitles(const json_t *move, const json_t *pod, const char *node);
/* Ends a status. failure NULL: it has succeeded. */
void move_end(json_t *status, const char *failure, int64_t now_us);

/* The message of MOVE_CONDITION, and the name of the Move in a pod's (NULL: none). Both are the caller's. */
char *move_pointer(const json_t *move);
char *move_of_pod(const json_t *pod);

#endif
