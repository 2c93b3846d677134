/* What copying one volume may cost the node (docs/reference/object-limits.md#copies-of-volumes). Any thread.
 */
#ifndef KATENA_PACK_COPY_LIMITS_H
#define KATENA_PACK_COPY_LIMITS_H

#include "base/err.h"

#include <stdint.h>

/* The large files of a volume may have PACK_EXPANSION_FREE bytes of data, plus PACK_EXPANSION_MAX times what
 * their file system uses. Compression on btrfs saves at most that factor, so only shared extents exceed it.
 */
#define PACK_EXPANSION_MAX 32
#define PACK_EXPANSION_FREE (UINT64_C(16) << 30)

/* Only tests change them, while nothing is copied. */
struct pack_limits {
    uint64_t memory_bytes; /* of the child, and again of the node; 0: a share of the host's memory */
    int stall_ms;          /* without progress, after which the child is killed */
};
extern struct pack_limits pack_limits;

uint64_t pack_memory_max(void);

/* Adds to the memory that one copy is estimated to take in this process. ERR_TOO_LARGE: that is too much. */
int pack_charge(uint64_t *memory, uint64_t bytes, struct err *err);
#define PACK_FILE_COST 1024 /* of remembering a large file */

#endif
