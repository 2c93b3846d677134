/*
 * Performs an automatic upgrade (order.h) on one node: verifies the release, fetches its binary, waits for
 * the maintenance window and for this node's turn, and starts a trial run (binaries.h). In the new binary, it
 * completes that trial.
 *
 * Only a node with a release key has an updater. It has a thread, which sleeps while no upgrade is requested.
 */
#ifndef KATENA_AUTOUPGRADE_UPDATER_H
#define KATENA_AUTOUPGRADE_UPDATER_H

#include "blob/blob.h"
#include "client/client.h"

/* All of it outlives the updater. */
struct updater_options {
    struct client *client;
    struct blobs *blobs;
    const char *data_dir, *node_name, *release_key;
    bool is_agent;
};

struct updater;

/* Last of all: that it runs says that the node is up. */
struct updater *updater_start(const struct updater_options *options);
void updater_stop(struct updater *updater); /* NULL is fine */

#endif
