/* A volume in an image, on a host whose disk is an ext4 of its own that a test can fill. It takes root. */
#ifndef KATENA_TEST_IMAGE_HOST_H
#define KATENA_TEST_IMAGE_HOST_H

#include "scratch.h"
#include "unit.h"

#include "base/disk_space.h"
#include "base/mem.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"
#include "volume/drivers/host_program.h"
#include "volume/local/image_health.h"
#include "volume/local/loop_image.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#define MIB (1 << 20)

struct host {
    struct scratch dir;
    char *disk, *volume, *image;
    uint64_t allocation;
};

static inline void host_make(struct host *h, off_t bytes, enum cow_format format, uint64_t capacity)
{
    struct err err = {0};
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip();
    *h = (struct host){0};
    scratch_make(&h->dir);
    mem_auto char *file = mem_printf("%s/disk.img", h->dir.path);
    h->disk = mem_printf("%s/disk", h->dir.path);
    h->volume = mem_printf("%s/v", h->disk);
    flow_auto_fd int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, bytes), 0);
    if (host_program_run((const char *[]){"mkfs.ext4", "-q", "-m0", "-b4096", file, NULL}, 0, &err) ||
        loop_image_mount(file, h->disk, "ext4", "loop,noinit_itable", &err) ||
        cow_make(h->volume, format, capacity, &err))
        fail_msg("%s", err.message);
    h->image = cow_image_of(h->volume);
}

static inline void host_remove(struct host *h)
{
    assert_int_equal(cow_remove(h->volume, &(struct err){0}), 0);
    assert_int_equal(loop_image_unmount(h->disk, MNT_DETACH, &(struct err){0}), 0);
    scratch_remove(&h->dir);
    free(h->disk);
    free(h->volume);
    free(h->image);
}

/* words: a part of the message. */
static inline void assert_health(const struct host *h, enum image_health health, const char *words)
{
    mem_auto char *message = NULL;
    assert_int_equal(image_health_of(NULL, h->image, &message), health);
    assert_non_null(strstr(message ?: "", words));
}

static inline void maintain(struct host *h)
{
    struct err err = {0};
    if (cow_maintain(h->image, &h->allocation, &err))
        fail_msg("%s", err.message);
}

static inline int open_in(const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

/* Allocates all that is free but so many bytes. */
static inline void fill(const char *dir, uint64_t left)
{
    struct statvfs fs;
    flow_auto_fd int fd = open_in(dir, "filler");
    assert_int_equal(syncfs(fd), 0); /* btrfs counts writes only when it commits them */
    assert_int_equal(statvfs(dir, &fs), 0);
    assert_int_equal(fallocate(fd, 0, lseek(fd, 0, SEEK_END), (off_t)(disk_space_free(&fs) - left)), 0);
    assert_int_equal(syncfs(fd), 0);
}

/* Syncs after each MiB. Returns errno, or 0. */
static inline int append(const struct host *h, int mib)
{
    static char data[MIB];
    flow_auto_fd int fd = open_in(h->volume, "rows");
    for (int i = 0; i < mib; i++)
        if (write(fd, data, sizeof(data)) < 0 || fsync(fd) != 0)
            return errno;
    return 0;
}

static inline uint64_t allocated(const struct host *h)
{
    struct stat st;
    assert_int_equal(stat(h->image, &st), 0);
    return (uint64_t)st.st_blocks * S_BLKSIZE;
}

#endif
