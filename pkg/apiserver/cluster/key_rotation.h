/*
 * Online rotation of the key for encryption at rest: every node stores the new key, then every node encrypts
 * with it, then each Secret is rewritten. Wherever that is interrupted, every node can read everything.
 *
 * The key is sent from node to node and never through the chain, which the old key can decrypt.
 */
#ifndef KATENA_CLUSTER_KEY_ROTATION_H
#define KATENA_CLUSTER_KEY_ROTATION_H

#include "context/shared.h"

/* Reads the server's keys, and takes further ones from other nodes. */
int key_rotation_start(struct api_server *server, struct err *err);
void key_rotation_stop(struct api_server *server); /* also without a start */

/* Blocks until all is done. ERR_CONFLICT: a node is away, or an upgrade is not finished. */
int key_rotation_run(struct api_server *server, struct err *err);

/* As encryption_keys_on_missing. */
void key_rotation_on_missing(struct api_server *server, void (*fn)(void *arg), void *arg);
/* For a server that has missed a rotation, as one on an old disk image. Asks the live members for their keys,
 * and blocks until each has sent them or failed. *added: there were new ones, even if an error is returned.
 */
int key_rotation_fetch(struct api_server *server, bool *added, struct err *err);

/* {NAME: key} for the items of nodes_list, the caller's. */
json_t *key_rotation_members(const json_t *items);
/* Writes an unlocked Secret again, with the key in use. Repeating it with the same time changes nothing. */
int key_rotation_rewrite(struct client *client, const json_t *secret, const char *time, struct err *err);

#endif
