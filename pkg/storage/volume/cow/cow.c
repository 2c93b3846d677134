/*
 * See cow.h. With the link PARENT/NAME go
 *
 *     PARENT/.images/ID.img       the image; ID.new while it is formatted
 *     PARENT/.images/ID           its mount point
 *     PARENT/.images/ID/data-ID   the subvolume, whose name tells its mounts from those of other volumes
 */
#include "volume/cow/cow.h"

#include "base/disk_space.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/rand.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/cow/cow_space.h"
#include "volume/cow/subvolume.h"
#include "volume/drivers/host_program.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"
#include "object/storage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FORMAT_BYTES (64 << 20)
#define METADATA_SHARE 32   /* checksums and extents, generously */
#define FREE_MIN_PERCENT 15 /* as for Kubernetes' alert KubePersistentVolumeFillingUp */

/* COW_IMAGES goes with its last image, and must not while another is created. */
static pthread_mutex_t images_lock = PTHREAD_MUTEX_INITIALIZER;

char *cow_subvolume_in(const char *point)
{
    return mem_printf("%s/data-%s", point, strrchr(point, '/') + 1);
}

/* The caller's; NULL: the path is not a link into an image. */
static char *mount_point_of(const char *path)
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
    mem_auto char *expected = cow_subvolume_in(point);
    return strcmp(expected, target) != 0 ? NULL : mem_strdup(point);
}

char *cow_image_of(const char *path)
{
    mem_auto char *point = mount_point_of(path);
    return point ? mem_printf("%s" COW_IMAGE, point) : NULL;
}

static bool has_replica(const char *point)
{
    mem_auto char *replica = mem_printf("%s" COW_REPLICA, point);
    return access(replica, F_OK) == 0;
}

bool cow_is_replica(const char *path)
{
    mem_auto char *point = mount_point_of(path);
    return point && has_replica(point);
}

bool cow_is_almost_full(const char *path, uint64_t *free_bytes)
{
    mem_auto char *point = mount_point_of(path);
    struct statvfs fs;
    if (!point || statvfs(point, &fs) != 0)
        return false;
    *free_bytes = disk_space_free(&fs);
    return *free_bytes < disk_space_share(&fs, FREE_MIN_PERCENT) && mounts_has(point);
}

/* ---- mounting ---- */

static int mount_at(const char *point, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, point);
    if (mounts_has(point))
        return 0;
    if (has_replica(point))
        return err_set(err, ERR_UNAVAILABLE, "the mirrored volume is not active on this node yet");
    int rc = loop_image_mount(image, point, "btrfs", "loop," COW_MOUNT_OPTIONS, err);
    if (!rc)
        cow_space_set_step(point);
    return rc;
}

int cow_open(const char *path, struct err *err)
{
    mem_auto char *point = mount_point_of(path);
    return point ? mount_at(point, err) : 0;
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
    mem_auto char *point = mount_point_of(path), *image = cow_image_of(path);
    if (!point || mount_at(point, &(struct err){0}))
        return;
    flow_auto_fd int lock = lock_image(image);
    if (lock >= 0)
        loop_image_trim(point);
    loop_image_unmount(point, MNT_DETACH, NULL);
}

void cow_open_all(const char *dir)
{
    DIR *entries = opendir(dir);
    if (!entries)
        return;
    subvolume_snapshots_delete_left(dir);
    for (const struct dirent *entry; (entry = readdir(entries));) {
        mem_auto char *path = mem_printf("%s/%s", dir, entry->d_name), *point = mount_point_of(path);
        struct err err;
        if (!point || has_replica(point))
            continue;
        if (mount_at(point, &err))
            log_error("storage", "cannot mount the image of %s: %s", path, err.message);
        else
            subvolume_snapshots_delete_left(point);
    }
    closedir(entries);
}

int cow_maintain(const char *image, uint64_t *allocation, struct err *err)
{
    mem_auto char *point = mem_strndup(image, strlen(image) - strlen(COW_IMAGE)),
                  *data = cow_subvolume_in(point);
    flow_auto_fd int lock = lock_image(image);
    struct statvfs fs;
    if (!subvolume_is(data) || statvfs(point, &fs) != 0) {
        *allocation = 0;
        return 0;
    }
    if (!(fs.f_flag & ST_RDONLY))
        return cow_space_adjust(image, point, allocation, err);
    flock(lock, LOCK_UN);
    if (kept_directory_is_mounted(data))
        return err_set(err, ERR_IO, "%s is read-only after an I/O error: restart its pods", image);
    return loop_image_unmount(point, 0, err) ?: mount_at(point, err);
}

/* ---- creating ---- */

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

/* With mixed block groups, a node of metadata is one sector instead of 16 KiB, and is not stored twice. That
 * divides the cost of an fsync by more than three. A sector is by default a page of this host, and a node
 * with smaller pages could not mount its replica. */
int cow_format(const char *path, struct err *err)
{
    return host_program_run(
        (const char *[]){"mkfs.btrfs", "--quiet", "--mixed", "--sectorsize=4096", "--nodiscard", path, NULL},
        0, err);
}

/* An image that has its name is whole. */
static int format(const char *point, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, point), *fresh = mem_printf("%s.new", point);
    mem_auto char *held = mem_strdup(point);
    char *images = dirname(held);
    if (access(image, F_OK) == 0)
        return 0;
    if (cow_create_file(fresh, err))
        return err->code;
    flow_auto_fd int fd = open(fresh, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || ftruncate(fd, FORMAT_BYTES) != 0)
        return err_set_errno(err, "create %s", fresh);
    if (cow_format(fresh, err))
        return err->code;
    return fsync(fd) == 0 && rename(fresh, image) == 0 && flow_sync(images) && flow_sync(dirname(images))
               ? 0
               : err_set_errno(err, "create %s", image);
}

static int make_link(const char *path, const char *parent, uint64_t bytes, struct err *err)
{
    char id[COW_ID_LEN + 1];
    uint64_t needed = bytes + bytes / METADATA_SHARE + COW_SPACE_STEP;
    if (disk_reserve_available(parent) < needed)
        return err_set(err, ERR_TOO_LARGE, "its image would need %ju MiB of free disk space",
                       (uintmax_t)(needed >> 20));
    rand_suffix(id, COW_ID_LEN);
    mem_auto char *point = mem_printf("%s/" COW_IMAGES "/%s", parent, id), *data = cow_subvolume_in(point);
    return symlink(data, path) == 0 && flow_sync(parent) ? 0 : err_set_errno(err, "link %s", path);
}

static int complete_image(const char *path, struct err *err)
{
    mem_auto char *point = mount_point_of(path), *image = cow_image_of(path);
    if (!point)
        return err_set(err, ERR_INVALID, "%s is not an absolute path", path);
    mem_auto char *data = cow_subvolume_in(point);
    int rc = format(point, err) ?: mount_at(point, err);
    if (!rc && access(data, F_OK) != 0)
        rc = subvolume_create(data, err);
    return rc ?: cow_space_adjust(image, point, &(uint64_t){0}, err);
}

static int make_subvolume(const char *path, struct err *err)
{
    mem_auto char *held = mem_strdup(path);
    if (access(path, F_OK) == 0)
        return 0;
    return volume_make_dirs(dirname(held), 0755, err) ?: subvolume_create(path, err);
}

static int make_image(const char *path, uint64_t bytes, struct err *err)
{
    mem_auto char *held = mem_strdup(path), *image = cow_image_of(path);
    const char *parent = dirname(held);
    if (image) /* it may have data, so a failure removes nothing */
        return complete_image(path, err);
    if (access(path, F_OK) == 0)
        return 0;
    if (volume_make_dirs(parent, 0755, err))
        return err->code;
    if (!make_link(path, parent, bytes, err) && !complete_image(path, err))
        return 0;
    struct err why = *err;
    return cow_remove(path, err) ?: err_set(err, ERR_METHOD, "%s", why.message);
}

int cow_make(const char *path, uint64_t bytes, struct err *err)
{
    mem_auto char *image = cow_image_of(path);
    int rc = image ? ERR_METHOD : make_subvolume(path, err);
    return rc == ERR_METHOD ? make_image(path, bytes, err) : rc;
}

int cow_make_directory(const json_t *volume, const char *path, uint64_t bytes, struct err *err)
{
    if (storage_is_shared(volume) && !storage_is_mirrored(volume))
        return make_image(path, bytes, err) ? err_wrap(err, "a shared volume needs a btrfs image") : 0;
    bool wanted = local_volume_wants_cow(volume);
    int rc = wanted                                 ? cow_make(path, bytes, err)
             : local_volume_wants_subvolume(volume) ? make_subvolume(path, err)
                                                    : ERR_METHOD;
    if (wanted && rc == ERR_METHOD)
        log_warn("storage", "volume %s is not copy-on-write: %s", kube_name(volume), err->message);
    return rc == ERR_METHOD ? volume_make_dirs(path, 0777, err) : rc;
}

/* ---- removing ---- */

/* A copy may still be reading a snapshot in it. */
int cow_delete_image(const char *path, struct err *err)
{
    mem_auto char *point = mount_point_of(path);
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
    mem_auto char *point = mount_point_of(path), *data = point ? cow_subvolume_in(point) : NULL;
    return point ? rmdir(data) == 0 && !cow_remove(path, &(struct err){0}) : rmdir(path) == 0;
}
