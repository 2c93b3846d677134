/* The frames of PEER_CHANNEL_SYNC, as specified in ledger/sync.h. */
#ifndef KATENA_LEDGER_SYNC_FRAME_H
#define KATENA_LEDGER_SYNC_FRAME_H

#include "base/buf.h"
#include "chain/hash.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum sync_frame_type {
    SYNC_GET_MANIFEST = 1,
    SYNC_MANIFEST = 2,
    SYNC_GET_CHUNK = 3,
    SYNC_CHUNK = 4,
    SYNC_LACK = 5,
    SYNC_STUCK = 6,
    SYNC_FOLLOWS = 7,
    SYNC_MERGING = 8,
    SYNC_HOLD = 9,
};

#define SYNC_HOLD_US INT64_C(30000000) /* how long a HOLD lasts */

struct sync_frame {
    enum sync_frame_type type;
    uint8_t id[HASH_SIZE]; /* of the snapshot */
    uint32_t index;
    const uint8_t *bytes; /* of a manifest, a chunk or an announcement; borrowed */
    size_t len;
};

void sync_frame_encode(struct buf *out, const struct sync_frame *frame);

/* False: it is no such frame. */
bool sync_frame_decode(struct sync_frame *out, const void *bytes, size_t len);

/* What names a snapshot: a hash of its manifest. */
void sync_manifest_id(uint8_t out[HASH_SIZE], const void *manifest, size_t len);

#endif
