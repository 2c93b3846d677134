/*
 * Size limits by an ext4 image for each volume; see size_limit.h. Beside the volume's path are NAME.img and
 * its mount point NAME. The path itself is a link to NAME/data. So pods see no lost+found, and while the
 * image is not mounted the link dangles, so that nothing starts on an empty directory, not even under an
 * older release.
 */
#include "volume/local/size_limit.h"

#include "base/disk_space.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/disk_reclaim.h"
#include "pack/disk_reserve.h"
#include "volume/block/ext4.h"
#include "volume/cow/cow.h"
#include "volume/drivers/host_program.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define IMAGE_MIN (16 << 20) /* with room for a journal */
#define SPARE_PERCENT 10     /* of the disk: at half of it pods are evicted */

static char *beside(const struct size_limit_place *place, const char *ending)
{
    return mem_printf("%s/%s%s", place->parent, place->name, ending);
}

enum space { FREE_SPACE_ONLY, MAY_PURGE_TRASH };

static bool fits(const char *dir, uint64_t bytes, enum space space)
{
    struct statvfs fs;
    if (space == MAY_PURGE_TRASH)
        return !disk_reserve_lacking_urgently(dir, bytes, SPARE_PERCENT);
    return statvfs(dir, &fs) != 0 || !fs.f_blocks ||
           bytes + disk_space_share(&fs, SPARE_PERCENT) <= disk_space_free(&fs);
}

int size_limit_check_image(const json_t *volume, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    uint64_t bytes = (uint64_t)MAX(storage_size(json_at(volume, "spec", "capacity")), IMAGE_MIN);
    if (!fits(parent, bytes - MIN(bytes, disk_reclaimable(parent)), FREE_SPACE_ONLY))
        return err_set(err, ERR_TOO_LARGE, "the disk of %s has no space for %ju bytes", parent,
                       (uintmax_t)bytes);
    return host_program_check("mkfs.ext4", err);
}

/* In an image with holes, a full disk would show as I/O errors. */
static int allocate(const struct size_limit_place *place, const char *image, int64_t bytes, enum space space,
                    struct err *err)
{
    struct stat st;
    int rc = 0, fd = open(image, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "open %s", image);
    bytes = bytes < IMAGE_MIN ? IMAGE_MIN : bytes;
    if (fstat(fd, &st) != 0)
        rc = err_set_errno(err, "stat %s", image);
    else if (bytes > st.st_blocks * S_BLKSIZE &&
             !fits(place->parent, (uint64_t)(bytes - st.st_blocks * S_BLKSIZE), space))
        rc = err_set(err, ERR_TOO_LARGE, "the disk of %s has no space for %lld bytes", image,
                     (long long)bytes);
    else if (fallocate(fd, 0, 0, bytes) != 0 || fsync(fd) != 0)
        rc = err_set_errno(err, "allocate %s", image);
    close(fd);
    return rc;
}

static int image_open(const struct size_limit_place *place, struct err *err)
{
    mem_auto char *image = beside(place, ".img"), *point = beside(place, "");
    return ext4_mount_image(image, point, false, err);
}

/* An image that has its name is whole, and is never formatted again. */
static int format(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    mem_auto char *image = beside(place, ".img"), *fresh = beside(place, ".new");
    const char *argv[] = {
        "mkfs.ext4", "-q", "-b4096", "-m0", "-Enodiscard,lazy_itable_init,lazy_journal_init", fresh, NULL};
    if (access(image, F_OK) == 0)
        return 0;
    unlink(fresh);
    int rc = cow_create_file(fresh, err) ?: allocate(place, fresh, bytes, MAY_PURGE_TRASH, err);
    if (!rc)
        rc = host_program_run(argv, 0, err);
    if (!rc && rename(fresh, image) != 0)
        rc = err_set_errno(err, "rename %s", fresh);
    unlink(fresh);
    return rc;
}

static int sync_dir(const char *dir, struct err *err)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || fsync(fd) != 0 ? err_set_errno(err, "sync %s", dir) : 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

static int image_make(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    mem_auto char *data = beside(place, "/data"), *relative = mem_printf("%s/data", place->name);
    int rc = format(place, bytes, err);
    if (!rc)
        rc = image_open(place, err);
    if (!rc)
        rc = volume_make_dirs(data, 0777, err);
    if (!rc && symlink(relative, place->path) != 0 && errno != EEXIST)
        rc = err_set_errno(err, "link %s", place->path);
    if (!rc)
        rc = sync_dir(data, err);
    return rc ? rc : sync_dir(place->parent, err);
}

static int image_grow(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    mem_auto char *image = beside(place, ".img"), *point = beside(place, "");
    struct stat st;
    if (image_open(place, err) || allocate(place, image, bytes, MAY_PURGE_TRASH, err))
        return err->code;
    loop_image_refresh_all(image);
    if (ext4_check_growable(err))
        return err->code;
    return stat(image, &st) == 0 ? ext4_grow(point, (uint64_t)st.st_size, err)
                                 : err_set_errno(err, "stat %s", image);
}

static int image_shrink(const struct size_limit_place *place, struct err *err)
{
    mem_auto char *point = beside(place, "");
    if (!image_open(place, err))
        loop_image_trim(point);
    return loop_image_unmount(point, 0, err);
}

/* The trash may hold other volumes that the same undo is about to restore. */
static int image_reallocate(const struct size_limit_place *place, struct err *err)
{
    mem_auto char *image = beside(place, ".img");
    struct stat st;
    return stat(image, &st) == 0 ? allocate(place, image, st.st_size, FREE_SPACE_ONLY, err)
                                 : err_set_errno(err, "stat %s", image);
}

static int image_end(const struct size_limit_place *place, struct err *err)
{
    mem_auto char *image = beside(place, ".img"), *point = beside(place, "");
    if (loop_image_unmount(point, 0, err))
        return ERR_IO;
    return unlink(image) == 0 || errno == ENOENT ? 0 : err_set_errno(err, "remove %s", image);
}

const struct size_limit_way size_limit__image = {.name = "image",
                                                 .make = image_make,
                                                 .open = image_open,
                                                 .grow = image_grow,
                                                 .end = image_end,
                                                 .shrink = image_shrink,
                                                 .reallocate = image_reallocate};
