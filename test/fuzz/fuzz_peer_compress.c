/* Any bytes as a compressed frame: no crash, and a bounded result. As a message: they survive compression. */
#include "base/mem.h"
#include "peer/compress.h"
#include "peer/peer.h"

#include <stdlib.h>
#include <sys/param.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t segment_end(const struct frame *message, size_t offset)
{
    return MIN(offset + 100 + message->bytes[offset], message->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct frame frame;
    mem_auto void *plain = decompress_frame(&frame, data, size);
    if (plain && (frame.len > PEER_FRAME_MAX || frame.channel == PEER_CHANNEL_CONTROL))
        abort();
    buf_auto struct buf packed = BUF_INIT;
    if (!compress_frame(&packed, &(struct frame){PEER_CHANNEL_SYNC, data, size}, segment_end))
        return 0;
    mem_auto void *again = decompress_frame(&frame, (const uint8_t *)packed.data, packed.len);
    if (!again || frame.len != size || memcmp(again, data, size) != 0)
        abort();
    return 0;
}
