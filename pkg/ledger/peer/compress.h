/*
 * The payload of a compressed frame. Pure.
 *
 *   u8 channel | varint length of the message | one Zstandard frame for each segment of the message
 *
 * Segments share nothing but a constant dictionary. So the size of a frame does not reveal whether text in
 * one segment also occurs in another, as it does in the CRIME attack.
 */
#ifndef KATENA_PEER_COMPRESS_H
#define KATENA_PEER_COMPRESS_H

#include "peer/frame.h"

/* Returns where the segment ends that begins at `offset` of a message, or 0 if the message must not be
 * compressed. */
typedef size_t (*compress_segment_fn)(const struct frame *message, size_t offset);

/* `out` is empty. False: the message is to be sent as it is. */
bool compress_frame(struct buf *out, const struct frame *message, compress_segment_fn segment_end);

/* Returns the bytes of *message, at most PEER_FRAME_MAX, which the caller frees; NULL: it is malformed. */
void *decompress_frame(struct frame *message, const uint8_t *bytes, size_t len);

#endif
