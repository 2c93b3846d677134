/*
 * Follows the changes in the chain for which a node restarts within its process: a further pod range, and the
 * revocation of the certificate in its kubeconfig. Main thread only.
 */
#ifndef KATENA_NODE_FOLLOW_H
#define KATENA_NODE_FOLLOW_H

#include "node/node_internal.h"

/* After the API has started. Sets node->pod_ranges, and node->follow_fd, which becomes readable when it is
 * time for node_follow_is_outdated. An agent sets node->pod_ranges itself, just before. */
void node_follow_start(struct node *node);
void node_follow_free(struct node *node); /* when the ledger's subscriptions have ended */

/* For an agent, when the state of its uplink has changed. Any thread. */
void node_follow_wake(void *node);

/* Whether the node has to restart. A revoked kubeconfig is replaced first. */
bool node_follow_is_outdated(struct node *node);

#endif
