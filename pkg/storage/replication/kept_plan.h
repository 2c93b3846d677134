/*
 * The decisions about a replicated volume. Pure; what is returned is the caller's unless it is const.
 *
 * The volume points to one directory on one node, its primary (holder). A failover always uses a directory
 * with a new name, so that no data is ever overwritten. The volume's state, in the annotation STORAGE_COPIES,
 * is
 *
 *     "on"         {NODE: copy}, where a copy is {"id", "number", "time", "of": the path of the directory,
 *                  "bytes" and "storedBytes": its size when restored, and as blobs}
 *     "last"       the id of the final copy, with which a drained primary hands the volume over
 *     "from"       {"node", "path", "id", "lost"}: the previous primary, and the copy that the failover
 *                  restored ("": none). For a volume with siblings also "source", the node that had it.
 *                  "abandoned": the time of the failover, if that primary had given the volume up
 *     "had"        the ids of the copies that the most recent failovers before that restored
 *     "former"     {NODE: path}: nodes that were lost as the primary, until they have no such directory
 *     "stale"      {"node", "time", "path": until that is replaced}: the last directory that was found stale
 *     "displaced"  {PATH: {"node", "changedBytes", "volumeChangedBytes", "common": an id}}: replicas that
 *                  lost a comparison (split_brain_plan.h), until their nodes have set them aside
 *     "placement"  the constraints of the pods that used it last (kept_placement_plan.h)
 *     "siblings"   the names of the other replicated volumes of those pods (kept_group_plan.h)
 *     "gather"     the node to which it is to follow its siblings, for a pod that waits. Only servers set it
 *     "round"      {VOLUME: {"node", "on"}}: what that primary was about to write to the group's others
 *     "lacking"    {NODE: bytes}: the free disk space that a node lacks to restore the newest copy; 0: it
 *                  lacks space only for another volume of the same primary
 *     "failed"     {NODE: true}: nodes that have tried in vain to take the volume over from this primary.
 *                  The primary itself is among them when its storage disk is missing or has failed
 *     "number"     that of the newest copy that was dropped from "on"
 *
 * Beside each directory is a metadata file, its note: {"volume", "spec", "base": the id that it was restored
 * from, "held": the volume has pointed to it, "stale": it was replaced because it was stale}.
 * volume/local/kept_lineage.h and split_brain_plan.h describe further members of copies and notes.
 */
#ifndef KATENA_REPLICATION_KEPT_PLAN_H
#define KATENA_REPLICATION_KEPT_PLAN_H

#include "client/partition.h"
#include "volume/local/kept_lineage.h"

#include <jansson.h>
#include <stdbool.h>

struct kept_view {
    json_t *volume; /* NULL: there is none */
    json_t *state;
    json_t *pods;                    /* of its claim, that have not ended */
    json_t *placement;               /* of those pods, or else of the last ones; may be NULL */
    json_t *siblings;                /* likewise */
    json_t *matching;                /* in a failover: kept_matching_sources; may be NULL */
    json_t *nodes;                   /* by their names */
    json_t *live;                    /* a member for each node that can be reached, with a Node or without */
    struct partition_view partition; /* with the policy of the claim's namespace */
};

bool kept_lists(const json_t *texts, const char *text);
json_t *kept_ids(const json_t *state); /* of the copies */

bool kept_node_lost(const struct kept_view *v, const char *node);

/* Whether it is an agent without the permission to hold replicas. */
bool kept_is_barred(const struct kept_view *v, const char *node);
/* The nodes that may keep a copy, the best first. Agents come after all servers. */
json_t *kept_keepers(const struct kept_view *v);
/* Borrowed; NULL: there is none. */
json_t *kept_newest_copy(const struct kept_view *v);
/* Whether it is of a replica that has lost a comparison. It serves a failover, but has none of the volume's
 * own changes. */
bool kept_copy_is_displaced(const json_t *volume, const json_t *state, const json_t *copy);
int64_t kept_last_number(const struct kept_view *v); /* of a copy; 0: there has been none */
/* Replaces "on", which it takes. */
void kept_set_copies(struct kept_view *v, json_t *on);
/* Notes that these nodes have a copy. Older ones elsewhere count for as long as there are too few. */
void kept_note_copies(struct kept_view *v, const json_t *nodes, const json_t *copy, size_t wanted);

#define KEPT_NEVER INT64_C(-1)
/* How long the holder has to be lost before this side fails the volume over, or KEPT_NEVER. */
int64_t kept_failover_delay(const struct kept_view *v, int64_t failover_us);
/* Whether a pod has to be removed by force: it is being deleted on a lost node that the volume has left. */
bool kept_pod_is_stranded(const struct kept_view *v, const json_t *pod);
/* Whether some pod wants it, and none that is to stay is on its holder. */
bool kept_wanted_elsewhere(const struct kept_view *v);
/* Whether the volume and its pods may go to that Node. */
bool kept_suits(const struct kept_view *v, const json_t *node);
/* The node to which the volume is to follow a pod that has moved, or its siblings; NULL: there is none. */
const char *kept_follows_to(const struct kept_view *v);
/* Whether the holder is to hand it over: no pod is left there, and it is cordoned or the volume is to follow.
 */
bool kept_drained(const struct kept_view *v);
/* Whether the holder has given it up, because it cannot restore it. */
bool kept_is_abandoned(const json_t *volume, const json_t *state);
/* That, or the holder is lost. Its replica may come back with later writes, and is then compared. */
bool kept_replica_is_lost(const struct kept_view *v);
/* Whether a pod was left waiting on a node that has given the volume up, which has failed over since. */
bool kept_pod_is_left_behind(const struct kept_view *v, const json_t *pod, const char *node);
/* How many nodes come before this one in going on with it; -1: it is not to. */
int kept_rank(const struct kept_view *v, const char *node);
/* Whether another ready node could go on with a shared volume. nodes: by their names. */
bool kept_has_successor(const json_t *volume, const json_t *nodes);
/* The nodes in reach that have a copy to go on with: the matching ones first, and then the newest. */
json_t *kept_sources(const struct kept_view *v);
/* The time of the copy on the first of those nodes; 0: there is none. */
int64_t kept_source_time_us(const struct kept_view *v);
/* Notes that it goes on elsewhere with this copy, before the volume names the new directory. */
void kept_note_leaving(struct kept_view *v, const char *id);
/* Whether it has gone on with this copy, the last time or one of those before. */
bool kept_went_on_with(const json_t *state, const char *id);

/* Whether a directory that the volume does not name is a replica that no comparison has decided on. */
bool kept_is_undecided(const struct kept_view *v, const char *path, const json_t *note);
/* Whether a directory has all that the newest copy in reach has, or what became of that. With the holder lost
 * and no copy in reach, every undecided replica has. */
bool kept_is_ahead(const struct kept_view *v, const char *path, const json_t *note);
/* Whether a directory whose contents have this id holds nothing that the volume has not had. */
bool kept_is_spare(const struct kept_view *v, const char *path, const json_t *note, const char *id);

/* The note for a directory of the volume. base may be NULL. */
json_t *kept_note(const json_t *volume, const char *base, bool held);

/* Its reason when no other node is one on which the pods may run. */
#define KEPT_NO_ELIGIBLE_NODE "NoEligibleNode"
/* The claim's condition, without a time. problem may be NULL. */
json_t *kept_condition(const struct kept_view *v, const char *problem);

#endif
