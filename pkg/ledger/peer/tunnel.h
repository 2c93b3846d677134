/*
 * The tunnel between nodes on different subnets: besides the chain, their peer connection carries pod packets
 * and connections to the other node's API. It makes no difference which of the two has dialed, or whether a
 * third node relays. Nodes are identified by their names in the chain. Any thread; nothing blocks.
 */
#ifndef KATENA_PEER_TUNNEL_H
#define KATENA_PEER_TUNNEL_H

#include "peer/peer.h"

/* Both come on the peer manager's thread. */
struct tunnel_listener {
    void *arg;
    void (*packet)(void *arg, const char *node, const void *bytes, size_t len);
    void (*ways_changed)(void *arg); /* see peer_info's way */
};

/* NULL: nobody listens, and no call is under way when this returns. */
void tunnel_listen(struct peers *peers, const struct tunnel_listener *listener);

/* Copies a packet. It is dropped when the node is not there, or when many wait for it. */
void tunnel_send_packet(struct peers *peers, const char *node, const void *bytes, size_t len);

/* A socket that does not block, the caller's, at whose other end is the node's API; what goes wrong later
 * ends it. -1: the node is a neighbour, or not connected. */
int tunnel_connect(struct peers *peers, const char *node);

#endif
