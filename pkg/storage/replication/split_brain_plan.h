/*
 * Split-brain resolution: decides which replica of a replicated volume survives a partition. Pure; what is
 * returned is borrowed from the arguments.
 *
 * A replica is {"node", "path", "note": the note beside its directory, "baseline": whether it has one
 * (baseline.h), "running": whether a pod uses it, "changed": bytes changed since the common copy, absent if
 * not measured, "beside": the same for the pod's other volumes on that node}. The note's "origin" is the copy
 * that the directory was restored from, and "restored" is the time of that restore. Its "takeover" is when
 * the volume last failed over to the directory, and "service" has its outages (outage_plan.h).
 */
#ifndef KATENA_REPLICATION_SPLIT_BRAIN_PLAN_H
#define KATENA_REPLICATION_SPLIT_BRAIN_PLAN_H

#include "replication/kept_plan.h"

/* The replica whose origin is the last copy that most have in common, the holder's among them; NULL: none.
 * baselines (may be NULL) are like replicas without a directory. One is taken if more have its origin. */
const json_t *split_brain_base(const json_t *replicas, const json_t *baselines, const json_t *holder);
/* Whether a replica has had the origin of base, so that its changes can be counted from there. */
bool split_brain_descends(const json_t *replica, const json_t *base);

/* Sets "superseded" on each replica that had no running pod when the volume failed over to one that has
 * served since. base may be NULL. */
void split_brain_mark_superseded(json_t *replicas, const json_t *base);

/* Of those that are not superseded, the one with most changed bytes. On a tie the original, unless that is
 * unchanged and unused. The holder's stays if it was not measured. node (may be NULL): where another volume
 * of the pod stays, and so this one.
 */
const json_t *split_brain_winner(const json_t *replicas, const json_t *holder, const char *node);

/* Lets the volume name the winner, and lists the others in its state as "displaced". base may be NULL. */
void split_brain_record(struct kept_view *v, const json_t *replicas, const json_t *winner,
                        const json_t *base);

#endif
