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

struct image {
    const char *path, *point;
    int file, mounted;
    uint64_t least; /* SIZE_MIN, or the offset behind the last block group */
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
uint64_t cow_space_plan(uint64_t size, uint64_t least, uint64_t available)
{
    if (size >= least && size - least <= available && size - least + MIB >= available / 8 * 7)
        return size;
    return MAX((least + available / 16 * 15) / MIB * MIB, least);
}

static void note_block_group(void *arg, uint64_t offset, const void *bytes, size_t len)
{
    struct image *image = arg;
    struct btrfs_dev_extent item = {0};
    memcpy(&item, bytes, MIN(len, sizeof(item)));
    image->least = MAX(image->least, offset + le64toh(item.length));
}

static uint64_t backed_bytes(const struct image *image)
{
    struct stat st;
    return fstat(image->file, &st) == 0 ? (uint64_t)st.st_blocks * S_BLKSIZE : 0;
}

/* It could be negative by what is not preallocated yet. */
static int64_t available_bytes(const struct image *image)
{
    struct statvfs fs;
    uint64_t backed = backed_bytes(image);
    if (fstatvfs(image->file, &fs) != 0)
        return 0;
    return (int64_t)disk_space_free(&fs) - (int64_t)disk_space_share(&fs, SPARE_PERCENT) -
           (int64_t)(image->least > backed ? image->least - backed : 0);
}

/* Whatever its range, FITRIM discards what btrfs has not allocated. This range has nothing else. */
static void free_unallocated(const struct image *image)
{
    if (backed_bytes(image) > image->least + COW_SPACE_STEP / 8)
        ioctl(image->mounted, FITRIM, &(struct fstrim_range){.len = MIB / 2});
}

static int preallocate(const struct image *image, struct err *err)
{
    struct statvfs fs;
    if (fstatvfs(image->file, &fs) == 0 &&
        available_bytes(image) + (int64_t)disk_space_share(&fs, SPARE_PERCENT) < 0)
        return err_set(err, ERR_TOO_LARGE, "the disk has no space to preallocate %s", image->path);
    return fallocate(image->file, 0, 0, (off_t)image->least) == 0
               ? 0
               : err_set_errno(err, "preallocate %s", image->path);
}

/* It changes with a new block group, and when fstrim has made holes. */
static uint64_t allocation_of(const struct image *image)
{
    return fnv64_step(fnv64_step(FNV64_START, image->least), backed_bytes(image));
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
    uint64_t size = cow_space_plan(device.total_bytes, image->least, (uint64_t)MAX(available, 0));
    if (size == device.total_bytes)
        return 0;
    if (size > device.total_bytes && extend_file(image, size, err))
        return err->code;
    snprintf(args.name, sizeof(args.name), "%d:%" PRIu64, DEVICE, size);
    if (ioctl(image->mounted, BTRFS_IOC_RESIZE, &args) != 0)
        return err_set_errno(err, "resize %s", image->point);
    cow_space_set_step(image->point); /* it may have been too small for that */
    return 0;
}

int cow_space_adjust(const char *path, const char *point, uint64_t *allocation, struct err *err)
{
    flow_auto_fd int file = open(path, O_WRONLY | O_CLOEXEC);
    flow_auto_fd int mounted = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct image image = {path, point, file, mounted, SIZE_MIN};
    int rc = file < 0 || mounted < 0 ? err_set_errno(err, "open %s", path)
                                     : btrfs_search(mounted, BTRFS_DEV_TREE_OBJECTID, DEVICE,
                                                    BTRFS_DEV_EXTENT_KEY, note_block_group, &image, err);
    int of_allocation = 0;
    if (!rc && allocation_of(&image) != *allocation) {
        free_unallocated(&image);
        of_allocation = preallocate(&image, err);
        *allocation = of_allocation ? 0 : allocation_of(&image);
    }
    return rc ?: resize(&image, err) ?: of_allocation;
}
