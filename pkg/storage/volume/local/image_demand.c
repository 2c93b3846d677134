/* See image_demand.h. */
#include "volume/local/image_demand.h"

#include "volume/block/ext4.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#define MIB (INT64_C(1) << 20)
#define CAPACITY_MAX (INT64_C(1) << 60)
#define BLOCK 4096
#define INODE_SIZE 256
#define INODES_TAKEN 16 /* by the file system, and the volume's own directory */
#define LINK_IN_INODE 60
#define ENTRY_HEAD 12

/* The blocks of a large directory are at least half full. */
void image_demand_add(struct image_demand *demand, const char *path, mode_t mode, uint64_t size,
                      nlink_t links)
{
    uint64_t bytes = S_ISREG(mode)                                               ? roundup(size, BLOCK)
                     : S_ISDIR(mode) || (S_ISLNK(mode) && size >= LINK_IN_INODE) ? BLOCK
                                                                                 : 0;
    double share = S_ISDIR(mode) ? 1 : links ? 1 / (double)links : 0;
    demand->bytes += share * (double)bytes + 2 * (double)(ENTRY_HEAD + strlen(strrchr(path, '/') ?: path));
    demand->inodes += share;
}

/* As ext4_format chooses it, or mkfs.ext4 by default. */
static int64_t journal_size(enum image_kind kind, int64_t image)
{
    if (kind == IMAGE_COPY_ON_WRITE)
        return MIN(MAX(image / 64, 4 * MIB), 128 * MIB);
    return image < 128 * MIB ? 4 * MIB : image < 1024 * MIB ? 16 * MIB : MAX(64 * MIB, image / 128);
}

/* The kernel keeps a fiftieth for itself, and 16 MiB at most. */
struct image_demand image_demand_limit(enum image_kind kind, int64_t capacity)
{
    capacity = MIN(capacity, CAPACITY_MAX);
    int64_t image = kind == IMAGE_SIZE_LIMIT ? MAX(capacity, 16 * MIB) : (int64_t)ext4_image_size(capacity);
    int64_t inodes = image / (kind == IMAGE_SIZE_LIMIT && image >= 512 * MIB ? 4 * BLOCK : BLOCK);
    int64_t overhead =
        inodes * INODE_SIZE + journal_size(kind, image) + MIN(image / 50, 16 * MIB) + image / 128 + MIB / 4;
    int64_t usable_inodes = inodes - inodes / 256 - INODES_TAKEN; /* mkfs rounds down for each block group */
    return (struct image_demand){(double)(image - overhead), (double)usable_inodes};
}

static bool fits(const struct image_demand *demand, enum image_kind kind, int64_t capacity)
{
    struct image_demand limit = image_demand_limit(kind, capacity);
    return demand->bytes <= limit.bytes && demand->inodes <= limit.inodes;
}

int64_t image_demand_capacity(const struct image_demand *demand, enum image_kind kind, int64_t capacity)
{
    if (fits(demand, kind, capacity))
        return capacity;
    int64_t mib = MAX(capacity, 0) / MIB + 1;
    while (mib < CAPACITY_MAX / MIB && !fits(demand, kind, mib * MIB))
        mib += mib / 64 + 1;
    return MIN(mib, CAPACITY_MAX / MIB) * MIB;
}

int image_demand_check(const struct image_demand *demand, enum image_kind kind, int64_t capacity,
                       struct err *err)
{
    if (fits(demand, kind, capacity))
        return 0;
    int64_t mib = image_demand_capacity(demand, kind, capacity) / MIB;
    return err_set(err, ERR_TOO_LARGE,
                   "its files take %.0f MiB and %.0f inodes, so for an image the claim has to request %jdMi: "
                   "raise that first",
                   demand->bytes / (double)MIB, demand->inodes, (intmax_t)mib);
}
