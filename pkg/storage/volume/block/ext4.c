/* See ext4.h. */
#include "volume/block/ext4.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "pack/flow.h"
#include "volume/block/block_snapshot.h"
#include "volume/block/device_mapper.h"
#include "volume/drivers/host_program.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <endian.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)
#define IMAGE_MIN (16 * MIB) /* with space for a journal */
#define METADATA_SHARE 16
#define JOURNAL_SHARE 64
#define JOURNAL_MIN_MIB 4
#define JOURNAL_MAX_MIB 128
#define BLOCK 4096
#define RESIZE_FS _IOW('f', 16, uint64_t)

/* Offsets in the superblock, which is little-endian. */
#define BLOCKS_LOW_AT 0x04
#define BLOCKS_HIGH_AT 0x150
#define MAGIC_AT 0x38
#define INCOMPATIBLE_FEATURES_AT 0x60
#define NEEDS_RECOVERY 0x04

uint64_t ext4_image_size(int64_t capacity)
{
    uint64_t bytes = (uint64_t)MAX(capacity, 0);
    return MAX(roundup(bytes + bytes / METADATA_SHARE, MIB), IMAGE_MIN);
}

static bool has_magic(const unsigned char *superblock)
{
    return superblock[MAGIC_AT] == 0x53 && superblock[MAGIC_AT + 1] == 0xef;
}

static uint64_t number_at(const unsigned char *bytes)
{
    uint32_t number;
    memcpy(&number, bytes, sizeof(number));
    return le32toh(number);
}

uint64_t ext4_size_in(const char *path)
{
    unsigned char superblock[EXT4_SUPERBLOCK_SIZE];
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || pread(fd, superblock, sizeof(superblock), EXT4_SUPERBLOCK_OFFSET) != sizeof(superblock) ||
        !has_magic(superblock))
        return 0;
    return (number_at(superblock + BLOCKS_HIGH_AT) << 32 | number_at(superblock + BLOCKS_LOW_AT)) * BLOCK;
}

bool ext4_is_in(const char *path)
{
    return ext4_size_in(path) > 0;
}

bool ext4_is_clean(const unsigned char superblock[EXT4_SUPERBLOCK_SIZE])
{
    return has_magic(superblock) && !(superblock[INCOMPATIBLE_FEATURES_AT] & NEEDS_RECOVERY);
}

/* The features are named, because the defaults of this host may be too new for the kernel of the other
 * replica. There is an inode for each block, whatever the size, so that the files of a volume that has grown
 * fit into a new image. mkfs' own journal would take up to an eighth of a small one. */
int ext4_format(const char *file, struct err *err)
{
    static const char features[] =
        "-Onone,has_journal,extent,huge_file,flex_bg,metadata_csum,64bit,dir_nlink,"
        "extra_isize,sparse_super,large_file,filetype,resize_inode,dir_index,ext_attr";
    struct stat st;
    if (stat(file, &st) != 0)
        return err_set_errno(err, "stat %s", file);
    int journal_mib =
        (int)MIN(MAX((uint64_t)st.st_size / JOURNAL_SHARE / MIB, JOURNAL_MIN_MIB), JOURNAL_MAX_MIB);
    mem_auto char *journal = mem_printf("-Jsize=%d", journal_mib);
    return host_program_run((const char *[]){"mkfs.ext4", "-q", "-b4096", "-i4096", "-I256", "-m0", features,
                                             journal, "-Enodiscard,lazy_itable_init,lazy_journal_init", file,
                                             NULL},
                            0, err);
}

/* ---- mounting ---- */

int ext4_open_device(const char *backing, char **device)
{
    struct err why;
    int fd = block_origin_open(backing, device, &why);
    if (fd < 0 && why.code != ERR_METHOD)
        log_warn("storage", "%s is mounted without snapshots: %s", backing, why.message);
    if (fd < 0)
        *device = mem_strdup(backing);
    return fd;
}

static int mount_through_origin(const char *image, const char *point, bool noatime, struct err *err)
{
    mem_auto char *loop = NULL, *device = NULL;
    flow_auto_fd int lock = open(image, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) != 0)
        return err_set_errno(err, "open %s", image);
    if (mounts_has(point))
        return 0;
    flow_auto_fd int held_loop = loop_image_open(image, &loop, err);
    if (held_loop < 0)
        return ERR_METHOD;
    flow_auto_fd int held_origin __attribute__((unused)) = ext4_open_device(loop, &device);
    if (volume_make_dirs(point, 0755, err))
        return err->code;
    return mount(device, point, "ext4", noatime ? MS_NOATIME : 0, EXT4_MOUNT_OPTION) == 0
               ? 0
               : err_set_errno(err, "mount %s", image);
}

/* mount(8) also sets up loop devices on kernels that are too old for loop_image_open. */
int ext4_mount_image(const char *image, const char *point, bool noatime, struct err *err)
{
    if (mounts_has(point))
        return 0;
    int rc = dm_is_available() ? mount_through_origin(image, point, noatime, err) : ERR_METHOD;
    const char *options = noatime ? "loop,noatime," EXT4_MOUNT_OPTION : "loop," EXT4_MOUNT_OPTION;
    return rc == ERR_METHOD ? loop_image_mount(image, point, "ext4", options, err) : rc;
}

/* ---- growing ---- */

int ext4_check_growable(struct err *err)
{
    return prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE) == 0
               ? err_set(err, ERR_FORBIDDEN, "katena needs CAP_SYS_RESOURCE to resize a mounted ext4")
               : 0;
}

int ext4_grow(const char *point, uint64_t bytes, struct err *err)
{
    struct stat st;
    flow_auto_fd int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0)
        return err_set_errno(err, "open %s", point);
    if (block_origin_refresh(st.st_dev, err))
        return err->code;
    return ioctl(fd, RESIZE_FS, &(uint64_t){bytes / BLOCK}) == 0 && syncfs(fd) == 0
               ? 0
               : err_set_errno(err, "resize %s", point);
}
