/* Applies --agent-token to the cluster, and --token if it is a server token (pki/server_token.h). On the
 * thread that starts the node. Failures are logged, and do not stop it. */
#ifndef KATENA_NODE_TOKEN_H
#define KATENA_NODE_TOKEN_H

struct node;

/* Once the API runs. Sets the token of a cluster that has none, and warns if the cluster has another. */
void node_token_apply(struct node *node);

/* Records that the cluster has had a server token, so that the option does not bring back a deleted one. */
void node_token_note_applied(const struct node *node);

#endif
