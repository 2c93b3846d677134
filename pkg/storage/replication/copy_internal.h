/*
 * The format of a copy. Each blob is a zstd frame with at most PACK_PIECE bytes. A large file's note in the
 * pack lists its chunks. The index holds the number of the pack's chunks (flow.h), those chunks, and the
 * chunks of all files.
 */
#ifndef KATENA_REPLICATION_COPY_INTERNAL_H
#define KATENA_REPLICATION_COPY_INTERNAL_H

#include "pack/isolated.h"
#include "replication/copy.h"

struct __attribute__((packed, may_alias)) copy_piece {
    uint64_t offset; /* in its file; both numbers with the lowest byte first */
    uint32_t size;   /* of the blob */
    uint8_t digest[32];
    uint8_t plain[32]; /* the digest before compression, which that of an unchanged piece is spared */
};

struct blob copy_piece_blob(const struct copy_piece *piece);
/* Appends the blobs of the pieces in an index to an array of them. */
void copy_list_blobs(struct buf *blobs, const struct buf *index);

static inline const struct blob *copy_blobs(const struct buf *array)
{
    return (const void *)array->data;
}

static inline size_t copy_blob_count(const struct buf *array)
{
    return array->len / sizeof(struct blob);
}

#endif
