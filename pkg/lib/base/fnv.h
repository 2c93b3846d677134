/*
 * FNV-1a: a fast hash for hash tables and for names. It is not collision-resistant. Stored names are derived
 * from it, so it must stay the same from release to release. Pure.
 */
#ifndef KATENA_BASE_FNV_H
#define KATENA_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define FNV64_START 14695981039346656037ULL

/* Each of these goes on from a hash: FNV64_START, or that of what came before. */
static inline uint64_t fnv64_step(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * 1099511628211ULL;
}

static inline uint64_t fnv64(uint64_t hash, const void *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++)
        hash = fnv64_step(hash, ((const uint8_t *)bytes)[i]);
    return hash;
}

static inline uint64_t fnv64_text(uint64_t hash, const char *text)
{
    return fnv64(hash, text, strlen(text));
}

static inline uint32_t fnv32(const void *bytes, size_t len)
{
    uint32_t hash = 2166136261U;
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((const uint8_t *)bytes)[i]) * 16777619U;
    return hash;
}

#endif
