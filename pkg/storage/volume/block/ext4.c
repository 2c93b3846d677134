/* See ext4.h. */
#include "volume/block/ext4.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "pack/flow.h"
#include "volume/block/block_snapshot.h"
#include "volume/block/detached_mount.h"
#include "volume/drivers/host_program.h"
#include "volume/local/image_health.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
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
#define STATE_AT 0x3a
#define HAS_ERRORS 0x02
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

static bool read_superblock(const char *path, unsigned char out[EXT4_SUPERBLOCK_SIZE])
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && pread(fd, out, EXT4_SUPERBLOCK_SIZE, EXT4_SUPERBLOCK_OFFSET) == EXT4_SUPERBLOCK_SIZE &&
           has_magic(out);
}

uint64_t ext4_size_in(const char *path)
{
    unsigned char superblock[EXT4_SUPERBLOCK_SIZE];
    if (!read_superblock(path, superblock))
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

/* The kernel notes them in the superblock, at the latest when it is next mounted. */
static bool has_errors(const char *device)
{
    unsigned char superblock[EXT4_SUPERBLOCK_SIZE];
    return read_superblock(device, superblock) && superblock[STATE_AT] & HAS_ERRORS;
}

/* e2fsck also has a status other than 0 when it has repaired something. */
static void repair(const char *device)
{
    struct err why = {0};
    host_program_run((const char *[]){"e2fsck", "-p", device, NULL}, 0, &why);
    if (has_errors(device))
        log_warn("storage", "the file system on %s has errors that are not repaired: %s", device,
                 why.message);
}

/* It is mounted before it is repaired, so that e2fsck leaves one alone that is damaged beyond that. */
int ext4_open(const char *backing, bool noatime)
{
    struct err why;
    mem_auto char *origin = NULL;
    flow_auto_fd int held = block_origin_open(backing, &origin, &why);
    if (held < 0 && why.code != ERR_METHOD)
        log_warn("storage", "%s is mounted without snapshots: %s", backing, why.message);
    unsigned attributes = noatime ? MOUNT_ATTR_NOATIME : 0;
    const char *device = origin ?: backing;
    int root = detached_mount_open("ext4", device, EXT4_MOUNT_OPTION, attributes);
    if (root < 0 || !has_errors(device))
        return root;
    close(root);
    repair(device);
    return detached_mount_open("ext4", device, EXT4_MOUNT_OPTION, attributes);
}

/* ERR_METHOD: the kernel is too old for it. */
static int open_and_attach(const char *image, const char *point, bool noatime, struct err *err)
{
    mem_auto char *loop = NULL;
    flow_auto_fd int lock = open(image, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) != 0)
        return err_set_errno(err, "open %s", image);
    if (mounts_has(point))
        return 0;
    flow_auto_fd int held = loop_image_open(image, &loop, err);
    if (held < 0)
        return ERR_METHOD;
    if (volume_make_dirs(point, 0755, err))
        return err->code;
    flow_auto_fd int root = ext4_open(loop, noatime);
    if (root < 0 && errno == ENOSYS)
        return ERR_METHOD;
    if (root < 0)
        return image_health_mount_failed(image, err);
    image_health_mounted(image);
    return move_mount(root, "", AT_FDCWD, point, MOVE_MOUNT_F_EMPTY_PATH) == 0
               ? 0
               : err_set_errno(err, "mount %s", image);
}

int ext4_mount_image(const char *image, const char *point, bool noatime, struct err *err)
{
    int rc = mounts_has(point) ? 0 : open_and_attach(image, point, noatime, err);
    const char *options = noatime ? "loop,noatime," EXT4_MOUNT_OPTION : "loop," EXT4_MOUNT_OPTION;
    return rc == ERR_METHOD ? loop_image_mount(image, point, "ext4", options, err) : rc;
}

bool ext4_has_errors(const char *point)
{
    struct stat st;
    if (stat(point, &st) != 0)
        return false;
    mem_auto char *number = mem_printf("/sys/dev/block/%u:%u", major(st.st_dev), minor(st.st_dev)),
                  *device = realpath(number, NULL),
                  *path = mem_printf("/sys/fs/ext4%s/errors_count", device ? strrchr(device, '/') : "");
    buf_auto struct buf errors = BUF_INIT;
    return !file_read(&errors, path, NULL) && *buf_str(&errors) != '0';
}

/* Only older kernels show an ext4 with an aborted journal as read-only. */
bool ext4_has_failed(const char *point)
{
    struct statvfs fs;
    if (statvfs(point, &fs) != 0)
        return false;
    if (!ext4_has_errors(point))
        return fs.f_flag & ST_RDONLY;
    flow_auto_fd int fd = open(point, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    return fd < 0 && (errno == EROFS || errno == EIO);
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
