/* The frames of PEER_CHANNEL_SYNC, as specified in ledger/sync.h. */
#ifndef KATENA_LEDGER_SYNC_FRAME_H
#define KATENA_LEDGER_SYNC_FRAME_H

#include "base/buf.h"
#include "chain/hash.h"
#include "consensus/read_index.h"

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
    SYNC_COMPARE = 10,
    SYNC_ADVICE = 11,
    SYNC_GET_HEAD = 12,
    SYNC_HEAD = 13,
    SYNC_FINAL = 15,
};

#define SYNC_HOLD_US INT64_C(30000000) /* how long a HOLD lasts */
#define SYNC_IDS_BYTES_MAX (8u << 20)  /* in a COMPARE or an ADVICE */

struct sync_final {
    uint64_t height;
    int64_t time_us;
    uint8_t hash[HASH_SIZE];
};

struct sync_frame {
    enum sync_frame_type type;
    uint8_t id[HASH_SIZE]; /* of the snapshot, or the COMPARE */
    uint32_t index;
    const uint8_t *bytes; /* of a manifest, a chunk, an announcement or ids; borrowed */
    size_t len;
    uint64_t shared_height, min_height; /* these and the next: of an ADVICE */
    int64_t max_time_us;
    int64_t question; /* of a GET_HEAD or a HEAD */
    struct read_head head;
    struct sync_final final;
};

void sync_frame_encode(struct buf *out, const struct sync_frame *frame);

/* False: it is no such frame. */
bool sync_frame_decode(struct sync_frame *out, const void *bytes, size_t len);

/* What names a snapshot: a hash of its manifest. */
void sync_manifest_id(uint8_t out[HASH_SIZE], const void *manifest, size_t len);

#endif
