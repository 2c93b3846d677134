/* See find.h. Tests sixteen positions at a time against two bytes of the substring. */
#include "base/find.h"

#include "base/bytes16.h"

#include <string.h>

#define PART_MAX 64 /* a longer one could be nearly there at each place */

const char *find_bytes(const char *text, size_t len, const char *part, size_t part_len)
{
    if (part_len < 2 || part_len > PART_MAX || len < part_len + sizeof(bytes16))
        return memmem(text, len, part, part_len);
    /* In JSON the ends of a part are quotes and colons, which are everywhere. */
    size_t one = 1, other = part_len / 2, last = len - part_len + 1 - sizeof(bytes16);
    bytes16 ones = (bytes16){0} + (signed char)part[one], others = (bytes16){0} + (signed char)part[other];
    for (size_t at = 0;; at += sizeof(bytes16)) {
        const char *first = text + (at < last ? at : last);
        bytes16 fits = (bytes16_load(first + one) == ones) & (bytes16_load(first + other) == others);
        for (unsigned places = bytes16_bits(fits); places; places &= places - 1)
            if (!memcmp(first + __builtin_ctz(places), part, part_len))
                return first + __builtin_ctz(places);
        if (at >= last)
            return NULL;
    }
}
