/* See cow_space.h. */
#include "volume/cow/cow_space.h"

#include "base/disk_space.h"
#include "base/fnv.h"
#include "base/hex.h"
#include "base/mem.h"
#include "pack/flow.h"
#include "volume/cow/btrfs_search.h"
#include "volume/local/loop_image.h"

#include <endian.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)
#define SIZE_MIN (256 * MIB) /* btrfs refuses to shrink below that */
#define SPARE_PERCENT 2      /* of the host's disk. Pods are evicted below 5 */
#define DEVICE 1

struct range {
    uint64_t offset, len;
};

struct image {
    const char *path, *point;
    int file, mounted;
    struct buf ranges; /* that btrfs has allocated: an array */
    uint64_t allocated, end;
};

void cow_space_set_step(const char *point)
{
    struct btrfs_ioctl_fs_info_args fs = {0};
    char id[2 * BTRFS_FSID_SIZE + 1];
    flow_auto_fd int mounted = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (mounted < 0 || ioctl(mounted, BTRFS_IOC_FS_INFO, &fs) != 0)
        return;
    hex_encode(id, fs.fsid, BTRFS_FSID_SIZE);
    mem_auto char *path = mem_printf("/sys/fs/btrfs/%.8s-%.4s-%.4s-%.4s-%s/allocation/mixed/chunk_size", id,
                                     id + 8, id + 12, id + 16, id + 20);
    flow_auto_fd int setting = open(path, O_WRONLY | O_CLOEXEC);
    if (setting >= 0)
        dprintf(setting, "%" PRIu64, COW_SPACE_STEP);
}

/* The host's free space changes all the time, and each resize is a write. */
uint64_t cow_space_plan(uint64_t size, uint64_t allocated, uint64_t end, uint64_t available)
{
    uint64_t promised = size > allocated ? size - allocated : 0;
    if (promised <= available && promised + MIB >= available / 8 * 7)
        return size;
    uint64_t wanted = MAX((allocated + available / 16 * 15) / MIB * MIB, end);
    return MAX(wanted, SIZE_MIN);
}

static void add_range(void *arg, uint64_t offset, const void *bytes, size_t len)
{
    struct image *image = arg;
    struct btrfs_dev_extent item = {0};
    memcpy(&item, bytes, MIN(len, sizeof(item)));
    const struct range range = {offset, le64toh(item.length)};
    buf_append(&image->ranges, &range, sizeof(range));
    image->allocated += range.len;
    image->end = offset + range.len;
}

static uint64_t backed_bytes(const struct image *image)
{
    struct stat st;
    return fstat(image->file, &st) == 0 ? (uint64_t)st.st_blocks * S_BLKSIZE : 0;
}

/* It could be negative by what is allocated and not backed yet. */
static int64_t available_bytes(const struct image *image)
{
    struct statvfs fs;
    uint64_t backed = backed_bytes(image);
    if (fstatvfs(image->file, &fs) != 0)
        return 0;
    return (int64_t)disk_space_free(&fs) - (int64_t)disk_space_share(&fs, SPARE_PERCENT) -
           (int64_t)(image->allocated > backed ? image->allocated - backed : 0);
}

/* Whatever its range, FITRIM discards what btrfs has not allocated. This range has nothing else. */
static void free_unallocated(const struct image *image)
{
    if (backed_bytes(image) > image->allocated + COW_SPACE_STEP / 8)
        ioctl(image->mounted, FITRIM, &(struct fstrim_range){.len = MIB / 2});
}

static int preallocate(const struct image *image, struct err *err)
{
    const struct range *ranges = (const void *)image->ranges.data;
    struct statvfs fs;
    if (fstatvfs(image->file, &fs) == 0 &&
        available_bytes(image) + (int64_t)disk_space_share(&fs, SPARE_PERCENT) < 0)
        return err_set(err, ERR_TOO_LARGE, "the disk has no space to preallocate %s", image->path);
    for (size_t i = 0; i < image->ranges.len / sizeof(*ranges); i++)
        if (fallocate(image->file, 0, (off_t)ranges[i].offset, (off_t)ranges[i].len) != 0)
            return err_set_errno(err, "preallocate %s", image->path);
    return 0;
}

/* The file never shrinks: its end is a hole anyway. */
static int extend_file(const struct image *image, uint64_t size, struct err *err)
{
    mem_auto char *device = NULL;
    struct stat st;
    if (fstat(image->file, &st) != 0 ||
        ((uint64_t)st.st_size < size &&
         (ftruncate(image->file, (off_t)size) != 0 || fsync(image->file) != 0)))
        return err_set_errno(err, "extend %s", image->path);
    return loop_image_refresh_size(image->point, &device, err);
}

static int resize(const struct image *image, struct err *err)
{
    struct btrfs_ioctl_dev_info_args device = {.devid = DEVICE};
    struct btrfs_ioctl_vol_args args = {0};
    if (ioctl(image->mounted, BTRFS_IOC_DEV_INFO, &device) != 0)
        return err_set_errno(err, "examine %s", image->point);
    int64_t available = available_bytes(image);
    uint64_t size =
        cow_space_plan(device.total_bytes, image->allocated, image->end, (uint64_t)MAX(available, 0));
    if (size == device.total_bytes)
        return 0;
    if (size > device.total_bytes && extend_file(image, size, err))
        return err->code;
    snprintf(args.name, sizeof(args.name), "%d:%" PRIu64, DEVICE, size);
    return ioctl(image->mounted, BTRFS_IOC_RESIZE, &args) == 0
               ? 0
               : err_set_errno(err, "resize %s", image->point);
}

int cow_space_adjust(const char *path, const char *point, uint64_t *allocation, struct err *err)
{
    flow_auto_fd int file = open(path, O_WRONLY | O_CLOEXEC);
    flow_auto_fd int mounted = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct image image = {path, point, file, mounted, .ranges = BUF_INIT};
    int rc = file < 0 || mounted < 0 ? err_set_errno(err, "open %s", path)
                                     : btrfs_search(mounted, BTRFS_DEV_TREE_OBJECTID, DEVICE,
                                                    BTRFS_DEV_EXTENT_KEY, add_range, &image, err);
    uint64_t now = fnv64(FNV64_START, buf_str(&image.ranges), image.ranges.len);
    int of_allocation = 0;
    if (!rc && now != *allocation) {
        free_unallocated(&image);
        of_allocation = preallocate(&image, err);
        *allocation = of_allocation ? 0 : now;
    }
    rc = rc ?: resize(&image, err);
    buf_free(&image.ranges);
    return rc ?: of_allocation;
}
