/*
 * Discovery beacons: the identity and address that a node multicasts on its links while peers are missing
 * (docs/internals/peers.md). The signature covers the chain's id, which is not sent. Pure.
 */
#ifndef KATENA_PEER_BEACON_H
#define KATENA_PEER_BEACON_H

#include "peer/peer.h"

struct beacon {
    uint8_t key[PEER_KEY_SIZE];
    int64_t wall_us;
    const char *address; /* HOST:PORT; borrowed from the bytes */
};

void beacon_encode(struct buf *out, const struct beacon *beacon, const uint8_t chain_id[32],
                   const uint8_t secret_key[64]);
/* False: it is none, or not from about now. What it says counts only once beacon_holds. */
bool beacon_decode(struct beacon *out, const uint8_t *bytes, size_t len, int64_t now_us);
bool beacon_holds(const struct beacon *beacon, const uint8_t *bytes, size_t len, const uint8_t chain_id[32]);

#endif
