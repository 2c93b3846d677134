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
    char address[PEER_ADDRESS_MAX]; /* HOST:PORT */
    uint8_t signature[64];
};

/* Ignores beacon->signature. */
void beacon_encode(struct buf *out, const struct beacon *beacon, const uint8_t chain_id[32],
                   const uint8_t secret_key[64]);
/* False: it is none. What it says counts only once it is verified. */
bool beacon_decode(struct beacon *out, const uint8_t *bytes, size_t len);
/* Takes any bytes in the struct. */
bool beacon_verify(const struct beacon *beacon, const uint8_t chain_id[32]);

#endif
