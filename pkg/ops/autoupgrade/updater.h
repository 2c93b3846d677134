/*
 * Carries out the order to update (order.h) on one node: checks the release, fetches its program, waits for
 * the window and its turn, and has it tried (binaries.h). In the new program, it ends that trial.
 *
 * Only a node with a release key has one. It has a thread, which sleeps while there is no order.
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
};

struct updater;

/* Last of all: that it runs says that the node is up. */
struct updater *updater_start(const struct updater_options *options);
void updater_stop(struct updater *updater); /* NULL is fine */

#endif
