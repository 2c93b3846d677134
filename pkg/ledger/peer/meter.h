/*
 * Metered connections (docs/internals/metered-links.md): rare heartbeats while idle, and compression. A
 * connection is metered if either end asks for that and both support it. Any thread.
 */
#ifndef KATENA_PEER_METER_H
#define KATENA_PEER_METER_H

#include "peer/compress.h"
#include "peer/peer.h"

/* Replaces the set of peers to which this node asks for metered connections. `keys` has them one after the
 * other, and is copied. */
void peers_set_metered(struct peers *peers, const struct buf *keys);

/* Without this function, nothing that this node sends is compressed. It is called on the sending threads. */
void peers_compress_by(struct peers *peers, compress_segment_fn segment_end);

/* Whether a peer is connected over a metered connection. */
bool peers_is_metered(struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);

/* Whether either end has marked the link to the member of this name. or_path: or the overlay reaches it
 * across a metered link. */
bool peers_is_marked(struct peers *peers, const char *name, bool or_path);

/* What has arrived on the sync channel of a metered connection, including an incomplete frame. */
uint64_t peers_sync_bytes(struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);

/* Probes the metered connections on which nothing has arrived for so long, and returns whether there are any.
 * Within seconds, each of them has answered or is closed. The same goes for the overlay's metered paths to
 * voters. */
bool peers_probe_idle(struct peers *peers, int64_t idle_us);

#endif
