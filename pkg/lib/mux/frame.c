/* See frame.h. */
#include "mux/frame.h"

#include "base/mem.h"

#include <endian.h>
#include <string.h>
#include <zlib.h>

#define HEAD_SIZE 9
#define COMPRESSED 0x80
#define COMPRESS_MIN 200

static void put_u32(struct buf *out, size_t value)
{
    uint32_t bytes = htole32((uint32_t)value);
    buf_append(out, &bytes, sizeof(bytes));
}

static uint32_t get_u32(const uint8_t *at)
{
    uint32_t bytes;
    memcpy(&bytes, at, sizeof(bytes));
    return le32toh(bytes);
}

void mux_frame_encode(struct buf *out, const struct mux_frame *frame, bool compress)
{
    uLongf size = compress && frame->len >= COMPRESS_MIN ? frame->len - sizeof(uint32_t) : 0;
    mem_auto uint8_t *packed = size ? mem_alloc(size) : NULL;
    bool shorter = packed && compress2(packed, &size, frame->payload, frame->len, Z_BEST_SPEED) == Z_OK;
    buf_putc(out, (char)(frame->type | (shorter ? COMPRESSED : 0)));
    put_u32(out, frame->stream);
    if (shorter)
        put_u32(out, sizeof(uint32_t) + size);
    put_u32(out, frame->len);
    if (frame->len)
        buf_append(out, shorter ? packed : frame->payload, shorter ? size : frame->len);
}

static bool decompress(struct mux_frame *frame, struct buf *scratch)
{
    const uint8_t *packed = frame->payload;
    const uLongf declared = frame->len > sizeof(uint32_t) ? get_u32(packed) : 0;
    uLongf size = declared;
    if (!size || size > MUX_FRAME_MAX)
        return false;
    buf_reserve(scratch, size);
    int rc =
        uncompress((Bytef *)scratch->data, &size, packed + sizeof(uint32_t), frame->len - sizeof(uint32_t));
    frame->payload = scratch->data;
    frame->len = size;
    return rc == Z_OK && size == declared;
}

ssize_t mux_frame_decode(struct mux_frame *out, struct buf *scratch, const void *bytes, size_t len)
{
    const uint8_t *head = bytes;
    if (len < HEAD_SIZE)
        return 0;
    size_t size = get_u32(head + 5);
    if ((*head & ~COMPRESSED) > MUX_CLOSE || size > MUX_FRAME_MAX)
        return -1;
    if (len - HEAD_SIZE < size)
        return 0;
    *out = (struct mux_frame){*head & ~COMPRESSED, get_u32(head + 1), head + HEAD_SIZE, size};
    return *head & COMPRESSED && !decompress(out, scratch) ? -1 : (ssize_t)(HEAD_SIZE + size);
}

size_t mux_json_cost(const char *text, size_t len)
{
    enum { VALUE = 128, CONTAINER = 256 };
    size_t cost = len;
    bool quoted = false;
    for (size_t i = 0; i < len && cost <= MUX_COST_MAX; i++) {
        if (text[i] == '"')
            quoted = !quoted;
        else if (quoted)
            i += text[i] == '\\';
        else if (text[i] == ',')
            cost += VALUE;
        else if (text[i] == '{' || text[i] == '[')
            cost += CONTAINER;
    }
    return cost;
}
