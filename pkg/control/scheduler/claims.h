/*
 * Volume binding in the scheduler: which nodes can reach the volumes of a pod's bound claims, and what to
 * request for a claim that gets its volume with its first pod (WaitForFirstConsumer).
 *
 * claims.c and, for CSI drivers, claims_csi.c decide, and are pure; claims_api.c reads and writes.
 */
#ifndef KATENA_SCHEDULER_CLAIMS_H
#define KATENA_SCHEDULER_CLAIMS_H

#include "client/client.h"
#include "scheduler/model.h"

struct sched_claim {
    json_t *claim;
    const json_t *volume; /* that it has; NULL: none, or one that is not there */
    const json_t *class;  /* where it has none yet */
    json_t *capacities;   /* all CSIStorageCapacities, where the driver of its class tells them; else NULL */
    json_t *nodes; /* as members, those that have its driver, if that keeps pods off the others; else NULL */
    char *snapshot_node; /* that has the snapshot from which it is to be filled; NULL: none */
    bool follows;        /* the pod moves, and takes this replicated volume along */
};

struct sched_claims {
    struct sched_claim *items;
    size_t count, open; /* open: of claims that get their volume with this pod */
    json_t *volumes, *classes;
    json_t
        *limits; /* by node and driver: how many volumes it takes; NULL: the pod's drivers have no limits */
    json_t *mounted; /* by node and driver: the names of the volumes that pods there have, as members */
    json_t *holders; /* of claims that only one pod may have: by its uid, whether it counts; NULL: none */
    char *refusal;   /* why no node will do; NULL: one may */
};

/* claims: those that the pod names, as far as they are there; volumes: theirs, and all where one is open. All
 * lists are taken over. */
struct sched_claims *sched_claims_new(const json_t *pod, json_t *claims, json_t *volumes, json_t *classes);
/* Whether only one pod at a time may have one of the claims; then the others of its namespace matter. NULL:
 * it has none. */
bool sched_claims_for_one(const struct sched_claims *claims);
void sched_claims_note_pods(struct sched_claims *claims, const json_t *pod, const json_t *pods);
/* Whether another pod has such a claim. Takes NULL. */
bool sched_claims_taken(const struct sched_claims *claims);
/* As if a pod had gone (-1), or were back (1). Takes NULL. */
void sched_claims_account(const struct sched_claims *claims, const struct sched_pod *pod, int sign);
void sched_claims_free(struct sched_claims *claims); /* NULL is fine */

/* Why the pod cannot have its volumes on the node; NULL: it can. */
const char *sched_claims_refuse(const struct sched_claims *claims, const struct sched_model *model,
                                const json_t *pod, const struct sched_node *node);

/* The volume that an open claim gets on the node, and which is to be kept for it; NULL: one has to be made.
 * Borrowed. */
const json_t *sched_claims_choice(const struct sched_claims *claims, size_t index,
                                  const struct sched_node *node);

/* The CSI driver of a claim's volume, or the provisioner of one that has none yet; NULL: it is no driver's.
 */
const char *sched_claim_driver(const struct sched_claim *item);
/* Fill limits from all CSINodes, and mounted from all pods and PersistentVolumes. */
void sched_claims_note_limits(struct sched_claims *claims, const json_t *nodes);
void sched_claims_note_mounted(struct sched_claims *claims, const json_t *pods, const json_t *volumes);
/* For a driver with preventPodSchedulingIfMissing: fills item->nodes from all CSINodes. */
void sched_claim_note_nodes(struct sched_claim *item, const json_t *nodes);
/* Whether the node would have more volumes of a driver than it takes. */
bool sched_claims_exceed(const struct sched_claims *claims, const struct sched_node *node);
/* Whether the driver has room to make the volume of an open claim for the node. */
bool sched_claim_has_room(const struct sched_claim *item, const struct sched_node *node);

/* *out NULL: the pod claims nothing. It is the caller's, also after a failure. */
int sched_claims_read(struct sched_claims **out, struct client *client, const json_t *pod, struct err *err);
/* For claims with limits. */
int sched_claims_read_mounted(struct sched_claims *claims, struct client *client, struct err *err);
/* Asks for what the open claims need on the node. */
int sched_claims_ask(const struct sched_claims *claims, struct client *client, const struct sched_node *node,
                     struct err *err);

#endif
