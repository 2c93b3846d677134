/* Mounts, maintains and removes images. See cow.h. */
#include "volume/cow/cow_internal.h"

#include "base/disk_space.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/tree_remove.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/block/ext4.h"
#include "volume/cow/cow_space.h"
#include "volume/cow/subvolume.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/loop_image.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#define BTRFS_MAGIC_TEXT "_BHRfS_M"
#define BTRFS_MAGIC_AT 0x10040

/* COW_IMAGES goes with its last image, and must not while another is created. */
static pthread_mutex_t images_lock = PTHREAD_MUTEX_INITIALIZER;

char *cow_data_in(const char *point)
{
    return mem_printf("%s/data-%s", point, strrchr(point, '/') + 1);
}

char *cow__mount_point_of(const char *path)
{
    char target[PATH_MAX] = "";
    if (readlink(path, target, sizeof(target) - 1) <= 0 || *target != '/')
        return NULL;
    mem_auto char *point = mem_strndup(target, (size_t)(strrchr(target, '/') - target));
    const char *images = strlen(point) > COW_ID_LEN + strlen("/" COW_IMAGES "/")
                             ? point + strlen(point) - COW_ID_LEN - strlen("/" COW_IMAGES "/")
                             : "";
    if (strncmp(images, "/" COW_IMAGES "/", strlen("/" COW_IMAGES "/")) != 0)
        return NULL;
    mem_auto char *expected = cow_data_in(point);
    return strcmp(expected, target) != 0 ? NULL : mem_strdup(point);
}

char *cow_image_of(const char *path)
{
    mem_auto char *point = cow__mount_point_of(path);
    return point ? mem_printf("%s" COW_IMAGE, point) : NULL;
}

static bool has_replica(const char *point)
{
    mem_auto char *replica = mem_printf("%s" COW_REPLICA, point);
    return access(replica, F_OK) == 0;
}

bool cow_is_replica(const char *path)
{
    mem_auto char *point = cow__mount_point_of(path);
    return point && has_replica(point);
}

bool cow_is_ext4(const char *path)
{
    mem_auto char *image = cow_image_of(path);
    return image && ext4_is_in(image);
}

bool cow_is_smaller(const char *path, int64_t capacity)
{
    mem_auto char *image = cow_image_of(path);
    struct stat st;
    return cow_is_ext4(path) && stat(image, &st) == 0 && (uint64_t)st.st_size < ext4_image_size(capacity);
}

const char *cow_why_no_snapshots(const char *path)
{
    mem_auto char *point = cow__mount_point_of(path);
    if (subvolume_is(path) || volume_can_snapshot(path))
        return NULL;
    return point ? "Its image is mounted without the kernel's module dm-snapshot"
                 : "It is a plain directory: the node could not make it copy-on-write, and its log says why";
}

/* ---- mounting ---- */

static bool has_btrfs(const char *image)
{
    char magic[sizeof(BTRFS_MAGIC_TEXT)] = "";
    flow_auto_fd int fd = open(image, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && pread(fd, magic, sizeof(magic) - 1, BTRFS_MAGIC_AT) > 0 &&
           !strcmp(magic, BTRFS_MAGIC_TEXT);
}

/* An image with neither superblock is reported as a damaged ext4. */
int cow__mount_at(const char *point, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, point);
    if (mounts_has(point))
        return 0;
    if (has_replica(point))
        return err_set(err, ERR_UNAVAILABLE, "the mirrored volume is not active on this node yet");
    if (ext4_is_in(image) || !has_btrfs(image))
        return ext4_mount_image(image, point, true, err);
    int rc = loop_image_mount(image, point, "btrfs", "loop," COW_MOUNT_OPTIONS, err);
    if (rc)
        return err_wrap(
            err, "the volume's btrfs cannot be mounted, and dmesg on its node says why. If it is damaged, "
                 "delete the claim, and restore it from a backup");
    cow_space_set_step(point);
    return 0;
}

int cow_open(const char *path, struct err *err)
{
    mem_auto char *point = cow__mount_point_of(path);
    return point ? cow__mount_at(point, err) : 0;
}

/* So that cow_maintain does not preallocate what cow_close has just freed. Mounting takes this lock, too. */
static int lock_image(const char *image)
{
    int fd = open(image, O_RDONLY | O_CLOEXEC);
    if (fd >= 0)
        flock(fd, LOCK_EX);
    return fd;
}

void cow_close(const char *path)
{
    mem_auto char *point = cow__mount_point_of(path), *image = cow_image_of(path);
    if (!point || cow__mount_at(point, &(struct err){0}))
        return;
    flow_auto_fd int lock = lock_image(image);
    if (lock >= 0)
        loop_image_trim(point);
    loop_image_unmount(point, MNT_DETACH, NULL);
}

/* The trash is not purged for it: that may hold the volume itself. */
static int fill_holes(const char *image, unsigned spare_percent, struct err *err)
{
    struct statvfs fs;
    struct stat st;
    flow_auto_fd int fd = open(image, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || fstatvfs(fd, &fs) != 0)
        return err_set_errno(err, "open %s", image);
    int64_t holes = st.st_size - st.st_blocks * S_BLKSIZE;
    if (holes > 0 && (uint64_t)holes + disk_space_share(&fs, spare_percent) > disk_space_free(&fs))
        return err_set(err, ERR_TOO_LARGE, "the disk has no space for the %jd MiB that %s lacks",
                       (intmax_t)(holes >> 20) + 1, image);
    return fallocate(fd, 0, 0, st.st_size) == 0 && fsync(fd) == 0 ? 0
                                                                  : err_set_errno(err, "allocate %s", image);
}

int cow_reopen(const char *path, struct err *err)
{
    mem_auto char *image = cow_image_of(path);
    return (cow_is_ext4(path) ? fill_holes(image, DISK_RESERVE_SPARE_PERCENT, err) : 0)
               ?: cow_open(path, err);
}

/* The image is never made smaller, and an attempt that has failed may have left it larger. */
int cow_grow(const char *path, int64_t capacity, struct err *err)
{
    mem_auto char *point = cow__mount_point_of(path), *image = cow_image_of(path);
    struct stat st;
    if (!cow_is_ext4(path) || ext4_size_in(image) >= ext4_image_size(capacity))
        return 0;
    if (cow__mount_at(point, err) || ext4_check_growable(err) ||
        loop_image_allocate(image, ext4_image_size(capacity), err))
        return err->code;
    loop_image_refresh_all(image); /* a crash may have come between that and the allocation */
    return stat(image, &st) == 0 ? ext4_grow(point, (uint64_t)st.st_size, err)
                                 : err_set_errno(err, "stat %s", image);
}

void cow_open_all(const char *dir)
{
    DIR *entries = opendir(dir);
    if (!entries)
        return;
    subvolume_snapshots_delete_left(dir);
    for (const struct dirent *entry; (entry = readdir(entries));) {
        mem_auto char *path = mem_printf("%s/%s", dir, entry->d_name), *point = cow__mount_point_of(path);
        struct err err;
        if (!point || has_replica(point))
            continue;
        if (cow__mount_at(point, &err))
            log_error("storage", "cannot mount the image of %s: %s", path, err.message);
        else
            subvolume_snapshots_delete_left(point);
    }
    closedir(entries);
}

/* A copy of the data directory can have holes. Without the device mapper, fstrim makes some too. */
static int keep_allocated(const char *image, uint64_t *allocation, struct err *err)
{
    struct stat st;
    if (stat(image, &st) == 0 && (uint64_t)st.st_blocks == *allocation)
        return 0;
    int rc = fill_holes(image, 0, err);
    *allocation = !rc && stat(image, &st) == 0 ? (uint64_t)st.st_blocks : 0;
    return rc;
}

int cow_maintain(const char *image, uint64_t *allocation, struct err *err)
{
    mem_auto char *point = mem_strndup(image, strlen(image) - strlen(COW_IMAGE)), *data = cow_data_in(point);
    flow_auto_fd int lock = lock_image(image);
    struct statfs fs;
    if (access(data, F_OK) != 0 || !mounts_has(point) || statfs(point, &fs) != 0) {
        *allocation = 0;
        return 0;
    }
    if (!ext4_has_failed(point))
        return fs.f_type == EXT4_SUPER_MAGIC ? keep_allocated(image, allocation, err)
                                             : cow_space_adjust(image, point, allocation, err);
    flock(lock, LOCK_UN);
    if (kept_directory_is_mounted(data))
        return err_set(err, ERR_IO, "%s refuses writes after an I/O error: restart its pods", image);
    return loop_image_unmount(point, 0, err) ?: cow__mount_at(point, err);
}

/* ---- the directory of images ---- */

int cow_create_file(const char *path, struct err *err)
{
    mem_auto char *images = mem_strdup(path);
    pthread_mutex_lock(&images_lock);
    mkdir(dirname(images), 0700);
    flow_auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int rc = fd < 0 ? err_set_errno(err, "create %s", path) : 0;
    pthread_mutex_unlock(&images_lock);
    int flags = 0; /* on a btrfs host, overwriting would otherwise take new space */
    if (!rc && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0)
        ioctl(fd, FS_IOC_SETFLAGS, &(int){flags | FS_NOCOW_FL});
    return rc ?: flow_sync(images) ? 0 : err_set_errno(err, "create %s", path);
}

/* ---- removing ---- */

/* A copy may still be reading a snapshot in it. */
int cow_delete_image(const char *path, struct err *err)
{
    mem_auto char *point = cow__mount_point_of(path);
    if (!point)
        return 0;
    mem_auto char *image = cow_image_of(path), *fresh = mem_printf("%s.new", point);
    if (loop_image_unmount(point, MNT_DETACH, err))
        return err->code;
    unlink(fresh);
    tree_remove(point); /* in a copy of the data directory that was made while it was mounted */
    if (unlink(image) != 0 && errno != ENOENT)
        return err_set_errno(err, "remove %s", image);
    const char *images = dirname(point);
    if (!flow_sync(images) && errno != ENOENT)
        return err_set_errno(err, "remove %s", image);
    pthread_mutex_lock(&images_lock);
    rmdir(images);
    pthread_mutex_unlock(&images_lock);
    return 0;
}

int cow_remove(const char *path, struct err *err)
{
    return cow_delete_image(path, err) ?: tree_remove(path) == 0 ? 0 : err_set_errno(err, "remove %s", path);
}

bool cow_remove_if_empty(const char *path)
{
    mem_auto char *point = cow__mount_point_of(path), *data = point ? cow_data_in(point) : NULL;
    return point ? rmdir(data) == 0 && !cow_remove(path, &(struct err){0}) : rmdir(path) == 0;
}
