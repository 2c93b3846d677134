/*
 * The replicated volumes of one pod are copied at one moment, and fail over to the copies of one moment
 * (docs/internals/replication.md). Pure; what is returned is the caller's.
 *
 * A *group* is an object with volumes by their names: one volume, its "siblings" (kept_plan.h), theirs, and
 * so on. A node is listed for a round only if it has all the copies of that round that it is meant to have.
 * So the copies that one node has of a group are of one moment, except between the updates of the volumes.
 * The first of these updates therefore has, in "round", what the others are about to get.
 */
#ifndef KATENA_REPLICATION_KEPT_GROUP_PLAN_H
#define KATENA_REPLICATION_KEPT_GROUP_PLAN_H

#include "replication/kept_plan.h"

#define KEPT_GROUP_MAX 16

/* A shared volume is written by the pods of several nodes, which cannot be frozen together. */
bool kept_can_be_sibling(const json_t *volume);
/* The value for "siblings", given the pods' other volumes by their names. */
json_t *kept_sibling_names(const json_t *volumes);

/* Lists the copies of a round whose update of this volume is missing. Returns whether the state has changed.
 */
bool kept_complete_round(struct kept_view *v, const json_t *group);
/* Has a member for each node whose copy goes with those that the rest of the group fails over to. */
json_t *kept_matching_sources(const struct kept_view *v, const json_t *group);
/* The node on which a group that is on several is to be: that of a volume that is pinned, or was moved ahead
 * of the others, or else of the first by name. Borrowed from the view. NULL: the group is on one node, none
 * suits, or a failover or a comparison decides. pinned: a member for each volume that a pod keeps on its
 * node. */
const char *kept_group_node(const struct kept_view *v, const json_t *group, const json_t *pinned);

#endif
