/*
 * A node's part in a rotation of the cluster's keys (cluster/ca_rotation.h): it takes the steps that are its
 * own, stages new keys, and restarts to install them. It also fetches encryption keys that the node has
 * missed (cluster/key_rotation.h). No thread runs without such work.
 *
 * All for the node's main thread.
 */
#ifndef KATENA_NODE_KEYS_H
#define KATENA_NODE_KEYS_H

#include "base/err.h"

struct node;

enum node_keys_restart {
    NODE_KEYS_NO_RESTART,
    NODE_KEYS_GRACEFUL,
    NODE_KEYS_AT_ONCE, /* requests in progress may be those of a thief */
};

/* During the start. ERR_EXPIRED: new keys are staged, and the node is to start again. Else err is untouched.
 */
int node_keys_check(struct node *node, struct err *err);

void node_keys_start(struct node *node); /* after the API, and before the kubelet */
void node_keys_stop(struct node *node);  /* before it stops; also without a start */
void node_keys_free(struct node *node);  /* after the ledger's subscriptions have ended */

/* The node's watch_lost_fd becomes readable when this changes. */
enum node_keys_restart node_keys_restart(const struct node *node);

#endif
