/*
 * The node-to-node requests with which agents hold replicas of volumes (docs/internals/agents.md#replicas).
 * In an agent's request, its server sets "agent" to its name.
 */
#ifndef KATENA_HELPERS_AGENT_REPLICAS_H
#define KATENA_HELPERS_AGENT_REPLICAS_H

/* The prefix of the blob directory of a replicated volume. */
#define KEPT_SHELF "volume-"

/* To an agent: {"volume", "holder", "id", "namespace", "claim", "time", "run", "last": the copy that the
 * volume lists for it}. It fetches that copy. */
#define AGENT_REPLICAS_STORE "volume-store"
/* To an agent: {"volume"}. */
#define AGENT_REPLICAS_DELETE "volume-delete"

/* To the primary, in place of "blobs". */
#define AGENT_REPLICAS_BLOBS "volume-agent-blobs"
/* To any server: {"stored": {VOLUME: true}} or {"lost": {VOLUME: ID}}. The response is {"allowed", "held":
 * {VOLUME: ID}, the copies that the volumes list for the agent, "needed": the stored ones that stay anyway}.
 */
#define AGENT_REPLICAS_CHECK "volume-agent-check"

#endif
