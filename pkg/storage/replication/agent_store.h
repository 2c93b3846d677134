/*
 * The replicas of an agent whose cluster is below feature level 8, where it can read no replicated volume
 * (docs/internals/agents.md#replicas). It stores the copies that primaries send, and deletes those that no
 * volume lists any more. It does nothing while it holds none.
 */
#ifndef KATENA_REPLICATION_AGENT_STORE_H
#define KATENA_REPLICATION_AGENT_STORE_H

#include "blob/blob.h"
#include "client/client.h"

struct agent_store;

/* All of these outlive the store. */
struct agent_store_options {
    struct client *client; /* the store takes its client_on_members */
    struct peer_rpc *rpc;
    struct blobs *blobs;
    const char *data_dir;
    bool allowed;     /* the agent has the permission, so volumes may list copies that it has lost */
    int64_t check_us; /* the interval of the cleanup; 0: an hour */
};

struct agent_store *agent_store_start(const struct agent_store_options *options);
void agent_store_stop(struct agent_store *store); /* after peer_rpc_interrupt; NULL is fine */

#endif
