/* See copy_limits.h. */
#include "pack/copy_limits.h"

#include <unistd.h>

#define MEMORY_SHARE 4
#define STALL_MS (300 * 1000) /* writing back one large file to a slow disk shows no progress */

struct pack_limits pack_limits = {.stall_ms = STALL_MS};

uint64_t pack_memory_max(void)
{
    static _Atomic uint64_t share;
    if (!share)
        share = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / MEMORY_SHARE;
    return pack_limits.memory_bytes ?: share;
}

int pack_charge(uint64_t *memory, uint64_t bytes, struct err *err)
{
    *memory += bytes;
    if (*memory <= pack_memory_max())
        return 0;
    return err_set(err, ERR_TOO_LARGE,
                   "copying the volume would take more than %ju MiB of this node's memory: it has too much "
                   "data or too many files",
                   (uintmax_t)(pack_memory_max() >> 20));
}
