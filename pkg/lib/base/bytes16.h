/* SIMD comparison of sixteen bytes of text at once, which the compiler turns into SSE2 or NEON. Pure. */
#ifndef KATENA_BASE_BYTES16_H
#define KATENA_BASE_BYTES16_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

typedef signed char bytes16 __attribute__((vector_size(16)));

static inline bytes16 bytes16_load(const char *at)
{
    bytes16 bytes;
    memcpy(&bytes, at, sizeof(bytes));
    return bytes;
}

/* Of a comparison: a bit for each byte of which it holds, the lowest for the first. */
static inline unsigned bytes16_bits(bytes16 holds)
{
#ifdef __SSE2__
    typedef char chars16 __attribute__((vector_size(16)));
    return (unsigned)__builtin_ia32_pmovmskb128((chars16)holds);
#else
    const uint64_t lowest = 0x0101010101010101, gather = 0x0102040810204080; /* them in the highest byte */
    uint64_t words[2];
    memcpy(words, &holds, sizeof(words));
    return (unsigned)((le64toh(words[0]) & lowest) * gather >> 56 |
                      (le64toh(words[1]) & lowest) * gather >> 56 << 8);
#endif
}

#endif
