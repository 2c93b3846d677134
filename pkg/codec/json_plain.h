/*
 * How much of a text stands for itself in a JSON string, sixteen bytes at a time: reading and writing strings
 * is most of what a codec does, and nearly all bytes are plain.
 */
#ifndef KATENA_CODEC_JSON_PLAIN_H
#define KATENA_CODEC_JSON_PLAIN_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The compiler makes SSE2 or NEON of it. */
typedef unsigned char json_plain_bytes __attribute__((vector_size(16)));

/* The place of the first byte that is not 0 among eight, of which one is not. */
static inline size_t json_plain_first(uint64_t word)
{
    return (size_t)(__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? __builtin_clzll(word) : __builtin_ctzll(word)) /
           8;
}

/* The length of the plain beginning of text. With ascii, bytes above 0x7f end it. */
static inline size_t json_plain_len(const char *text, size_t len, int ascii)
{
    size_t i = 0;
    for (; len - i >= sizeof(json_plain_bytes); i += sizeof(json_plain_bytes)) {
        json_plain_bytes bytes;
        memcpy(&bytes, text + i, sizeof(bytes));
        __auto_type stops = (bytes < 0x20) | (bytes == '"') | (bytes == '\\');
        if (ascii)
            stops |= bytes > 0x7f;
        uint64_t words[2];
        memcpy(words, &stops, sizeof(words));
        if (words[0] | words[1])
            return words[0] ? i + json_plain_first(words[0]) : i + 8 + json_plain_first(words[1]);
    }
    for (; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c < 0x20 || c == '"' || c == '\\' || (ascii && c > 0x7f))
            break;
    }
    return i;
}

#endif
