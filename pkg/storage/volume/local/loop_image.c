/* See loop_image.h. */
#include "volume/local/loop_image.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/block/block_snapshot.h"
#include "volume/drivers/host_program.h"
#include "volume/volume.h"

#include <fcntl.h>
#include <glob.h>
#include <linux/btrfs.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ATTACH_TRIES 16
#define SECTOR 512

/* The device number of a btrfs is not that of its device. */
static char *device_of(const char *point)
{
    struct btrfs_ioctl_dev_info_args btrfs = {.devid = 1};
    struct stat st;
    flow_auto_fd int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0)
        return NULL;
    if (ioctl(fd, BTRFS_IOC_DEV_INFO, &btrfs) == 0)
        return mem_strndup((const char *)btrfs.path, strnlen((const char *)btrfs.path, sizeof(btrfs.path)));
    mem_auto char *number = mem_printf("/sys/dev/block/%u:%u", major(st.st_dev), minor(st.st_dev)),
                  *real = realpath(number, NULL);
    return real ? mem_printf("/dev%s", strrchr(real, '/')) : NULL;
}

static int control(const char *point, unsigned long request, char **device, struct err *err)
{
    *device = device_of(point);
    if (!*device)
        return err_set_errno(err, "find the device of %s", point);
    flow_auto_fd int fd = open(*device, O_RDONLY | O_CLOEXEC);
    return fd < 0 || ioctl(fd, request, 1UL) != 0 ? err_set_errno(err, "%s", *device) : 0;
}

/* mount takes the loop device that the image has already, if any, so that it is never in use twice. */
int loop_image_mount(const char *image, const char *point, const char *type, const char *options,
                     struct err *err)
{
    const char *argv[] = {"mount", "-t", type, "-o", options, image, point, NULL};
    mem_auto char *device = NULL;
    if (mounts_has(point))
        return 0;
    flow_auto_fd int lock = open(image, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) != 0)
        return err_set_errno(err, "open %s", image);
    if (mounts_has(point))
        return 0;
    int rc = volume_make_dirs(point, 0755, err) ?: host_program_run(argv, 0, err);
    if (!rc) /* where it cannot, pages are cached twice */
        control(point, LOOP_SET_DIRECT_IO, &device, NULL);
    return rc;
}

int loop_image_unmount(const char *point, int flags, struct err *err)
{
    if (mounts_has(point) && umount2(point, UMOUNT_NOFOLLOW | flags) != 0)
        return err_set_errno(err, "unmount %s", point);
    rmdir(point);
    return 0;
}

int loop_image_refresh_size(const char *point, char **device, struct err *err)
{
    return control(point, LOOP_SET_CAPACITY, device, err);
}

static glob_t all_devices(void)
{
    glob_t found = {0};
    glob("/dev/loop[0-9]*", GLOB_NOSORT, NULL, &found);
    return found;
}

/* -1: the device is not one of that image. */
static int open_if_of(const char *device, const char *image)
{
    struct loop_info64 info;
    struct stat st;
    int fd = open(device, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && ioctl(fd, LOOP_GET_STATUS64, &info) == 0 && stat(image, &st) == 0 &&
        info.lo_device == st.st_dev && info.lo_inode == st.st_ino)
        return fd;
    flow_close(&fd);
    return -1;
}

void loop_image_refresh_all(const char *image)
{
    struct stat st;
    glob_t found = all_devices();
    for (size_t i = 0; i < found.gl_pathc; i++) {
        flow_auto_fd int fd = open_if_of(found.gl_pathv[i], image);
        if (fd >= 0 && (stat(image, &st) != 0 || lseek(fd, 0, SEEK_END) != st.st_size))
            ioctl(fd, LOOP_SET_CAPACITY, 0UL);
    }
    globfree(&found);
}

int loop_image_open(const char *image, char **device, struct err *err)
{
    glob_t found = all_devices();
    int fd = -1;
    for (size_t i = 0; fd < 0 && i < found.gl_pathc; i++)
        if ((fd = open_if_of(found.gl_pathv[i], image)) >= 0)
            *device = mem_strdup(found.gl_pathv[i]);
    globfree(&found);
    return fd >= 0 ? fd : loop_image_attach(image, device, err);
}

/* A copy of the data directory, or a discard, leaves holes. */
int loop_image_allocate(const char *image, uint64_t bytes, struct err *err)
{
    struct stat st;
    flow_auto_fd int fd = open(image, O_RDWR | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0)
        return err_set_errno(err, "open %s", image);
    uint64_t backed = MIN((uint64_t)st.st_size, (uint64_t)st.st_blocks * S_BLKSIZE);
    if (backed >= bytes)
        return 0;
    uint64_t lacking = disk_reserve_lacking(image, bytes - backed);
    if (lacking)
        return err_set(err, ERR_TOO_LARGE, "the volume needs %ju MiB more free disk space",
                       (uintmax_t)(lacking >> 20) + 1);
    if (fallocate(fd, 0, 0, (off_t)bytes) != 0 || fsync(fd) != 0)
        return err_set_errno(err, "allocate %s", image);
    loop_image_refresh_all(image);
    return 0;
}

/* Another process may take the free device first. */
int loop_image_attach(const char *image, char **device, struct err *err)
{
    flow_auto_fd int file = open(image, O_RDWR | O_CLOEXEC);
    flow_auto_fd int loops = file < 0 ? -1 : open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    for (int tries = 0, number;
         loops >= 0 && tries < ATTACH_TRIES && (number = ioctl(loops, LOOP_CTL_GET_FREE)) >= 0; tries++) {
        mem_auto char *path = mem_printf("/dev/loop%d", number);
        flow_auto_fd int fd = open(path, O_RDWR | O_CLOEXEC);
        const struct loop_config config = {
            .fd = (uint32_t)file, .block_size = SECTOR, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
        if (ioctl(fd, LOOP_CONFIGURE, &config) != 0)
            continue;
        ioctl(fd, LOOP_SET_DIRECT_IO, 1UL); /* where it cannot, pages are cached twice */
        int held = fcntl(fd, F_DUPFD_CLOEXEC, 0);
        if (held < 0)
            break;
        *device = mem_strdup(path);
        return held;
    }
    err_set_errno(err, "attach %s to a loop device", image);
    return -1;
}

void loop_image_trim(const char *point)
{
    struct fstrim_range all = {.len = UINT64_MAX};
    flow_auto_fd int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;
    struct err err;
    if (fd < 0 || fstat(fd, &st) != 0 || syncfs(fd) != 0 || block_origin_allow_discards(st.st_dev, &err))
        return;
    ioctl(fd, FITRIM, &all);
    block_origin_refresh(st.st_dev, &err);
}
