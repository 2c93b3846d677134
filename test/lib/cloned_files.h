/* A volume "v" on a small btrfs in a scratch directory, and huge files of shared extents. It takes root. */
#ifndef KATENA_TEST_CLONED_FILES_H
#define KATENA_TEST_CLONED_FILES_H

#include "unit.h"

#include "base/mem.h"
#include "base/rand.h"
#include "pack/isolated.h"
#include "scratch.h"
#include "volume/cow/subvolume.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#define GIB (INT64_C(1) << 30)
#define CLONED_BYTES (32 << 20)

static struct scratch cloned_scratch;
static struct volume_snapshot cloned_snapshot;

/* Skips the test where there can be none. */
static inline void cloned_volume_make(void)
{
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip();
    scratch_make_in_memory(&cloned_scratch);
    assert_int_equal(chdir(cloned_scratch.path), 0);
    assert_int_equal(
        system("truncate -s 200M image && mkfs.btrfs -q --mixed image >/dev/null && mkdir disk && "
               "mount -o loop image disk && ln -s disk/v v"),
        0);
    assert_int_equal(subvolume_create(scratch_file(&cloned_scratch, "disk/v"), &(struct err){0}), 0);
}

/* A teardown. */
static inline int cloned_volume_remove(void **state)
{
    (void)state;
    pack_limits.memory_bytes = 0;
    volume_snapshot_delete(&cloned_snapshot);
    if (*cloned_scratch.path) {
        umount2(scratch_file(&cloned_scratch, "disk"), MNT_DETACH);
        scratch_remove(&cloned_scratch);
    }
    return chdir("/");
}

/* It has CLONED_BYTES on the disk. size is a power of two. */
static inline void cloned_file_make(const char *path, int64_t size, bool zeros)
{
    mem_auto char *data = mem_zalloc(CLONED_BYTES);
    flow_auto_fd int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    for (size_t at = 0; !zeros && at < CLONED_BYTES; at += PACK_PIECE)
        rand_bytes(data + at, 16);
    assert_int_equal(write(fd, data, CLONED_BYTES), CLONED_BYTES);
    for (uint64_t len = CLONED_BYTES; len < (uint64_t)size; len *= 2)
        assert_int_equal(ioctl(fd, FICLONERANGE, &(struct file_clone_range){fd, 0, len, len}), 0);
}

/* It takes the place of the one before. */
static inline const struct volume_snapshot *cloned_volume_snapshot(void)
{
    struct err err;
    volume_snapshot_delete(&cloned_snapshot);
    if (volume_snapshot_prepare(&cloned_snapshot, "v", "test", &err) ||
        volume_snapshot_take(&cloned_snapshot, &err) || volume_snapshot_open(&cloned_snapshot, &err))
        fail_msg("%s", err.message);
    return &cloned_snapshot;
}

#define CLONED_TEST(name) cmocka_unit_test_teardown(name, cloned_volume_remove)

#endif
