/* See tunnel_frame.h. */
#include "peer/tunnel_frame.h"

#include "chain/wire.h"

void tunnel_frame_encode(struct buf *out, const struct tunnel_frame *frame)
{
    wire_put_u8(out, (uint8_t)frame->type);
    wire_put_u8(out, (uint8_t)frame->hop);
    if (frame->hop != TUNNEL_HERE)
        buf_append(out, frame->key, PEER_KEY_SIZE);
    wire_put_u64(out, frame->stream);
    if (frame->len)
        buf_append(out, frame->bytes, frame->len);
}

static bool payload_fits(enum tunnel_type type, size_t len)
{
    switch (type) {
    case TUNNEL_PLACE:
    case TUNNEL_DATA:
        return len > 0 && len <= TUNNEL_PAYLOAD_MAX;
    case TUNNEL_VERDICT:
        return len == 1;
    case TUNNEL_REACHES:
    case TUNNEL_LOST:
        return len == PEER_KEY_SIZE;
    case TUNNEL_OPEN:
    case TUNNEL_CREDIT:
    case TUNNEL_END:
    case TUNNEL_CLOSE:
        return len == 0;
    }
    return false;
}

bool tunnel_frame_decode(struct tunnel_frame *out, const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    out->type = wire_get_u8(&in);
    out->hop = wire_get_u8(&in);
    out->key = out->hop == TUNNEL_HERE ? NULL : wire_get_raw(&in, PEER_KEY_SIZE);
    out->stream = wire_get_u64(&in);
    out->len = wire_left(&in);
    out->bytes = wire_get_raw(&in, out->len);
    return wire_done(&in) && payload_fits(out->type, out->len) &&
           out->hop <= (out->type < TUNNEL_OPEN ? TUNNEL_HERE : TUNNEL_FROM);
}
