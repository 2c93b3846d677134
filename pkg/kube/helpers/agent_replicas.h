/*
 * The node-to-node requests about copies of volumes that agents make or get
 * (docs/internals/agents.md#replicas). In an agent's request, its server sets "agent" to its name.
 */
#ifndef KATENA_HELPERS_AGENT_REPLICAS_H
#define KATENA_HELPERS_AGENT_REPLICAS_H

/* The prefixes of the blob directories of a replicated volume, and of a volume's snapshots. */
#define KEPT_SHELF "volume-"
#define SNAPSHOT_SHELF "snapshots-"

/* Of replication/replication_internal.h. Each question names a "volume". */
#define KEPT_SERVICE "volume-copy"
#define REPLICATION_REPLICAS_SERVICE "volume-replicas"
#define REPLICATION_BASELINE_SERVICE "volume-baseline"
#define REPLICATION_CHANGES_SERVICE "volume-changes"
#define REPLICATION_PACK_SERVICE "volume-pack"
#define REPLICATION_LISTING_SERVICE "volume-listing"

/* To the primary, in place of "blobs". */
#define AGENT_REPLICAS_BLOBS "volume-agent-blobs"

/* ---- for agents that do not declare NEEDS_OWN_COPIES ---- */

/* To an agent: {"volume", "holder", "id", "namespace", "claim", "time", "run", "last": the copy that the
 * volume lists for it}. It fetches that copy. */
#define AGENT_REPLICAS_STORE "volume-store"
/* To an agent: {"volume"}. */
#define AGENT_REPLICAS_DELETE "volume-delete"
/* To any server: {"stored": {VOLUME: true}} or {"lost": {VOLUME: ID}}. The response is {"allowed", "held":
 * {VOLUME: ID}, the copies that the volumes list for the agent, "needed": the stored ones that stay anyway}.
 */
#define AGENT_REPLICAS_CHECK "volume-agent-check"

#endif
