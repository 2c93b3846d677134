/* Starts external DNS, and connects it to the members and the peer manager. Only the node's main thread. */
#ifndef KATENA_NODE_NODE_EXTDNS_H
#define KATENA_NODE_NODE_EXTDNS_H

struct node;

/* After the control loops, whose client it uses, and before them. */
void node_extdns_start(struct node *node);
void node_extdns_stop(struct node *node);

#endif
