/*
 * Finds how much of a text needs no escaping in a JSON string, sixteen bytes at a time: reading and writing
 * strings is most of a codec's work, and nearly all bytes are plain.
 */
#ifndef KATENA_CODEC_JSON_PLAIN_H
#define KATENA_CODEC_JSON_PLAIN_H

#include "base/bytes16.h"

#include <stddef.h>

/* The length of the plain beginning of text. With ascii, bytes above 0x7f end it. */
static inline size_t json_plain_len(const char *text, size_t len, int ascii)
{
    size_t i = 0;
    for (; len - i >= sizeof(bytes16); i += sizeof(bytes16)) {
        bytes16 bytes = bytes16_load(text + i);
        bytes16 odd = ascii ? bytes < 0x20 : (bytes & -0x20) == 0; /* what is above 0x7f is negative */
        unsigned stops = bytes16_bits(odd | (bytes == '"') | (bytes == '\\'));
        if (stops)
            return i + (size_t)__builtin_ctz(stops);
    }
    for (; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c < 0x20 || c == '"' || c == '\\' || (ascii && c > 0x7f))
            break;
    }
    return i;
}

#endif
