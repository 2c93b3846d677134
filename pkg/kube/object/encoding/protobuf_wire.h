/*
 * The protobuf wire format as Kubernetes' API uses it: varints, fixed 64-bit values and length-delimited
 * bytes. The reader never looks past its end; every length is checked before it is used.
 */
#ifndef KATENA_OBJECT_PROTOBUF_WIRE_H
#define KATENA_OBJECT_PROTOBUF_WIRE_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum pbwire_type { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

struct pbwire_reader {
    const uint8_t *at;
    const uint8_t *end;
};

/* One field of a message: its number, and its value as the wire type says. */
struct pbwire_field {
    uint32_t number;
    enum pbwire_type type;
    uint64_t value;       /* WIRE_VARINT, WIRE_FIXED64, WIRE_FIXED32 */
    const uint8_t *bytes; /* WIRE_BYTES, borrowed */
    size_t len;
};

/* Takes the next field. Returns 1, 0 at the end, -1 when the bytes are no message. */
int protobuf_wire_next(struct pbwire_reader *reader, struct pbwire_field *field);

/* Takes a varint; false when there is none. */
bool protobuf_wire_varint(struct pbwire_reader *reader, uint64_t *value);

void protobuf_wire_put_varint(struct buf *out, uint64_t value);
void protobuf_wire_put_tag(struct buf *out, uint32_t number, enum pbwire_type type);
void protobuf_wire_put_double(struct buf *out, uint32_t number, double value);

/* ---- what an object needs some hundred times ---- */

#define PROTOBUF_WIRE__HEAD_MAX 16 /* bytes of a tag and a varint */

/* Where the next bytes go, with room for a tag, a varint and so many more. */
static inline char *protobuf_wire__room(struct buf *out, size_t more)
{
    if (out->cap - out->len <= PROTOBUF_WIRE__HEAD_MAX + more)
        buf_reserve(out, PROTOBUF_WIRE__HEAD_MAX + more);
    return out->data + out->len;
}

static inline void protobuf_wire__ends_at(struct buf *out, char *at)
{
    out->len = (size_t)(at - out->data);
    *at = '\0';
}

static inline char *protobuf_wire__varint_at(char *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *at++ = (char)(value | 0x80);
    *at = (char)value;
    return at + 1;
}

static inline char *protobuf_wire__tag_at(char *at, uint32_t number, enum pbwire_type type)
{
    return protobuf_wire__varint_at(at, (uint64_t)number << 3 | type);
}

void protobuf_wire__close_long(struct buf *out, size_t mark);

static inline void protobuf_wire_put_bytes(struct buf *out, uint32_t number, const void *bytes, size_t len)
{
    char *at = protobuf_wire__tag_at(protobuf_wire__room(out, len), number, WIRE_BYTES);
    at = protobuf_wire__varint_at(at, len);
    protobuf_wire__ends_at(out, at + len);
    if (len)
        memcpy(at, bytes, len);
}

static inline void protobuf_wire_put_int(struct buf *out, uint32_t number, int64_t value)
{
    char *at = protobuf_wire__tag_at(protobuf_wire__room(out, 0), number, WIRE_VARINT);
    protobuf_wire__ends_at(out, protobuf_wire__varint_at(at, (uint64_t)value));
}

/* A nested message whose length is not known before: open remembers the place, close puts the length there.
 */
static inline size_t protobuf_wire_open(struct buf *out, uint32_t number)
{
    protobuf_wire_put_bytes(out, number, NULL, 0);
    return out->len;
}

static inline void protobuf_wire_close(struct buf *out, size_t mark)
{
    if (out->len - mark < 0x80)
        out->data[mark - 1] = (char)(out->len - mark);
    else
        protobuf_wire__close_long(out, mark);
}

#endif
