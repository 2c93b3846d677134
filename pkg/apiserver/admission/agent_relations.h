/*
 * How an agent is related to the volumes, snapshots and migrating pods of other nodes. Authorization,
 * admission and the relay of node-to-node requests decide by these. Any thread; results are the caller's.
 */
#ifndef KATENA_ADMISSION_AGENT_RELATIONS_H
#define KATENA_ADMISSION_AGENT_RELATIONS_H

#include "context/shared.h"

/* The state that is read, and the agent's Node, of which the metadata is enough. All are borrowed. */
struct agent_view {
    struct api_server *server;
    struct state_snapshot *snapshot;
    const json_t *node;
};

/* NULL: there is none. */
json_t *agent_read(const struct agent_view *view, struct resource_key key);
/* The volume that a claim is bound to; NULL: none. */
json_t *agent_volume_of(const struct agent_view *view, const json_t *claim);

/* Whether a replicated volume may fail over or move to the agent now, or a retained one is needed there. */
bool agent_may_take_volume(const struct agent_view *view, const json_t *volume);

/* Whether the agent has the snapshot, or is to make it. */
bool agent_owns_snapshot(const struct agent_view *view, const json_t *snapshot);
/* Whether it may and has to fill a claim from that snapshot, or from one of that volume. */
bool agent_restores_snapshot(const struct agent_view *view, const json_t *snapshot);
bool agent_restores_from(const struct agent_view *view, const char *volume);

/* The latest Move of a pod that has got its nodes; NULL: none. namespace may be NULL. */
json_t *agent_latest_move(const struct agent_view *view, const char *namespace, const char *pod_uid);
/* Whether move_entitles the agent to the pod. */
bool agent_migrates_pod(const struct agent_view *view, const json_t *pod);
/* An array of the pods that are migrating to the agent. namespace NULL: in all. */
json_t *agent_arriving_pods(const struct agent_view *view, const char *namespace);

#endif
