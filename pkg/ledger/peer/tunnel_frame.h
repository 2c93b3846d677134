/*
 * The frames of the tunnel's channels, except for packets (docs/internals/peers.md). Pure.
 *
 *   u8 type | u8 hop | key, unless hop is 0 | u64 stream | payload
 */
#ifndef KATENA_PEER_TUNNEL_FRAME_H
#define KATENA_PEER_TUNNEL_FRAME_H

#include "peer/peer.h"

#define TUNNEL_PAYLOAD_MAX 8192
#define TUNNEL_CREDIT_SIZE 65536               /* what one CREDIT stands for */
#define TUNNEL_WINDOW (4 * TUNNEL_CREDIT_SIZE) /* of a stream: what may be on its way */

enum tunnel_type {
    TUNNEL_PLACE = 1, /* two texts: the sender's address as a node, and that of its socket */
    TUNNEL_VERDICT,   /* u8: whether the sender of PLACE is a neighbour */
    TUNNEL_REACHES,   /* a key: the sender can pass frames on to that node */
    TUNNEL_LOST,      /* a key: not any more */
    TUNNEL_OPEN,      /* this one and those below are about a stream */
    TUNNEL_DATA,
    TUNNEL_CREDIT,
    TUNNEL_END,   /* the sender has no more data */
    TUNNEL_CLOSE, /* and takes none */
};

enum tunnel_hop {
    TUNNEL_HERE, /* between the two ends of the connection */
    TUNNEL_TO,   /* to be passed on to the node with the key */
    TUNNEL_FROM, /* passed on from it */
};

/* Borrows what it points to. */
struct tunnel_frame {
    enum tunnel_type type;
    enum tunnel_hop hop;
    const uint8_t *key;
    uint64_t stream;
    const uint8_t *bytes;
    size_t len;
};

void tunnel_frame_encode(struct buf *out, const struct tunnel_frame *frame);
bool tunnel_frame_decode(struct tunnel_frame *out, const void *bytes, size_t len); /* false: it is none */

#endif
