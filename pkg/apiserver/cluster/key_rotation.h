/*
 * A new key for Secrets while requests go on: every node keeps it, then every node seals with it, then each
 * Secret is written again. Wherever that is broken off, every node can read everything.
 *
 * The key goes from node to node and never through the chain, which the old key opens.
 */
#ifndef KATENA_CLUSTER_KEY_ROTATION_H
#define KATENA_CLUSTER_KEY_ROTATION_H

#include "context/shared.h"

/* Reads the server's keys, and takes further ones from other nodes. */
int key_rotation_start(struct api_server *server, struct err *err);
void key_rotation_stop(struct api_server *server); /* also without a start */

/* Blocks until all is done. ERR_CONFLICT: a node is away, or an upgrade is not finished. */
int key_rotation_run(struct api_server *server, struct err *err);

#endif
