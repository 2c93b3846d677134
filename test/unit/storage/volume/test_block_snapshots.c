/*
 * Snapshots of ext4 images. They need the device mapper, so vm/block-snapshots runs this on Debian's kernel.
 *
 * Tier: manual
 */
#include "image_host.h"

#include "base/file.h"
#include "volume/block/block_snapshot.h"
#include "volume/block/device_mapper.h"
#include "volume/cow/volume_snapshot.h"

#include <glob.h>
#include <linux/fs.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define CAPACITY ((uint64_t)100 * MIB)
#define TABLE_BYTES (8 * MIB)
#define PAGE 4096

#define ok(call)                           \
    do {                                   \
        if (call)                          \
            fail_msg("%s", error.message); \
    } while (0)

static struct host h;
static struct err error;

static size_t count_devices(void)
{
    glob_t found = {0};
    glob("/sys/block/dm-*", 0, NULL, &found);
    size_t count = found.gl_pathc;
    globfree(&found);
    return count;
}

/* The kernel removes them in the background. */
static void await_devices(size_t count)
{
    for (int tries = 0; tries < 3000 && count_devices() != count; tries++)
        usleep(10000);
    assert_int_equal(count_devices(), count);
}

static void make(void)
{
    if (!dm_is_available())
        skip();
    host_make(&h, (off_t)400 * MIB, COW_EXT4, CAPACITY);
    assert_true(volume_can_snapshot(h.volume));
}

static void finish(void)
{
    host_remove(&h);
    await_devices(0);
}

static int open_table(const char *dir, int flags)
{
    mem_auto char *path = mem_printf("%s/table", dir);
    int fd = open(path, flags | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    return fd;
}

/* In place, and half of it through a mapping. It is not synced. */
static void write_table(char letter)
{
    static char half[TABLE_BYTES / 2];
    flow_auto_fd int fd = open_table(h.volume, O_RDWR | O_CREAT);
    memset(half, letter, sizeof(half));
    assert_int_equal(pwrite(fd, half, sizeof(half), sizeof(half)), sizeof(half));
    char *map = mmap(NULL, sizeof(half), PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(map != MAP_FAILED);
    memcpy(map, half, sizeof(half));
    munmap(map, sizeof(half));
}

static void sync_table(void)
{
    flow_auto_fd int fd = open_table(h.volume, O_RDONLY);
    assert_int_equal(fsync(fd), 0);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

static void check_table(const char *dir, char letter)
{
    static char table[TABLE_BYTES];
    flow_auto_fd int fd = open_table(dir, O_RDONLY);
    assert_int_equal(read(fd, table, sizeof(table)), sizeof(table));
    assert_int_equal(table[0], letter);
    assert_memory_equal(table, table + 1, sizeof(table) - 1);
}

static void take(struct volume_snapshot *snapshot, const char *purpose)
{
    ok(volume_snapshot_prepare(snapshot, h.volume, purpose, &error)
           ?: volume_snapshot_take(snapshot, &error));
}

static void check_snapshot(struct volume_snapshot *snapshot, char letter)
{
    ok(volume_snapshot_open(snapshot, &error));
    check_table(snapshot->path, letter);
    ok(volume_snapshot_check(snapshot, 0, &error));
    volume_snapshot_delete(snapshot);
}

static void test_each_snapshot_keeps_its_moment(void **state)
{
    (void)state;
    struct volume_snapshot first, second;
    make();
    write_table('a');
    take(&first, "first");
    write_table('b');
    take(&second, "second");
    write_table('c');
    sync_table();
    check_snapshot(&first, 'a');
    write_table('d');
    sync_table();
    check_snapshot(&second, 'b');
    check_table(h.volume, 'd');
    await_devices(1);
    finish();
}

/* The writer syncs each page before it begins the next, so a snapshot has the newer pages first. */
static void overwrite_in_order(int fd)
{
    static char page[PAGE];
    for (char letter = 'b';; letter = letter == 'z' ? 'b' : (char)(letter + 1)) {
        memset(page, letter, sizeof(page));
        for (off_t at = 0; at < TABLE_BYTES; at += TABLE_BYTES / 64)
            if (pwrite(fd, page, sizeof(page), at) != sizeof(page) || fdatasync(fd) != 0)
                _exit(1);
    }
}

static void test_a_writer_that_is_not_frozen_sees_a_power_cut(void **state)
{
    (void)state;
    make();
    write_table('a');
    int status, table = open_table(h.volume, O_WRONLY);
    pid_t writer = fork();
    if (!writer)
        overwrite_in_order(table);
    close(table);
    for (int round = 0; round < 10; round++) {
        struct volume_snapshot snapshot;
        char before = 0, letter;
        int changes = 0;
        take(&snapshot, "test");
        ok(volume_snapshot_open(&snapshot, &error));
        flow_auto_fd int fd = open_table(snapshot.path, O_RDONLY);
        for (off_t at = 0; at < TABLE_BYTES; at += TABLE_BYTES / 64, before = letter) {
            assert_int_equal(pread(fd, &letter, 1, at), 1);
            changes += at && letter != before;
        }
        assert_in_range(changes, 0, 1);
        ok(volume_snapshot_check(&snapshot, 0, &error));
        volume_snapshot_delete(&snapshot);
    }
    kill(writer, SIGKILL);
    assert_int_equal(waitpid(writer, &status, 0), writer);
    assert_true(WIFSIGNALED(status));
    finish();
}

static void test_without_space_the_snapshot_fails_and_the_writes_go_on(void **state)
{
    (void)state;
    struct volume_snapshot snapshot, refused;
    make();
    write_table('a');
    take(&snapshot, "test");
    ok(volume_snapshot_open(&snapshot, &error));
    fill(h.disk, MIB);
    write_table('b');
    sync_table();
    check_table(h.volume, 'b');
    assert_int_equal(volume_snapshot_check(&snapshot, 0, &error), ERR_TOO_LARGE);
    assert_int_equal(volume_snapshot_prepare(&refused, h.volume, "other", &error), ERR_TOO_LARGE);
    assert_int_equal(append(&h, 70), 0);
    volume_snapshot_delete(&refused);
    volume_snapshot_delete(&snapshot);
    mem_auto char *filler = mem_printf("%s/filler", h.disk);
    assert_int_equal(unlink(filler), 0);
    take(&snapshot, "test");
    check_snapshot(&snapshot, 'b');
    finish();
}

static void test_the_version_changes_only_with_a_write(void **state)
{
    (void)state;
    struct volume_snapshot snapshot;
    struct volume_version taken, now;
    make();
    write_table('a');
    take(&snapshot, "test");
    taken = snapshot.version;
    check_snapshot(&snapshot, 'a');
    check_table(h.volume, 'a');
    ok(volume_flush(h.volume, NULL, &now, &error));
    assert_string_equal(now.text, taken.text);
    write_table('b');
    ok(volume_flush(h.volume, NULL, &now, &error));
    assert_string_not_equal(now.text, taken.text);
    finish();
}

static void test_a_crash_at_any_step_leaves_nothing(void **state)
{
    (void)state;
    make();
    for (int steps = 1; steps <= 3; steps++) {
        struct volume_snapshot snapshot;
        int status;
        pid_t child = fork();
        if (!child && (volume_snapshot_prepare(&snapshot, h.volume, "test", &error) ||
                       (steps > 1 && volume_snapshot_take(&snapshot, &error)) ||
                       (steps > 2 && volume_snapshot_open(&snapshot, &error)) || raise(SIGKILL)))
            _exit(1);
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status));
        await_devices(1);
        write_table('a');
        sync_table();
    }
    finish();
}

static void test_discards_do_not_reach_the_image(void **state)
{
    (void)state;
    make();
    uint64_t before = allocated(&h);
    int fd = open(h.volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(ioctl(fd, FITRIM, &(struct fstrim_range){.len = UINT64_MAX}), -1);
    close(fd);
    assert_true(allocated(&h) >= before);
    finish();
}

static void test_the_volume_grows_while_a_snapshot_is_read(void **state)
{
    (void)state;
    struct volume_snapshot snapshot;
    make();
    write_table('a');
    take(&snapshot, "test");
    ok(cow_grow(h.volume, 2 * CAPACITY, &error));
    write_table('b');
    sync_table();
    check_snapshot(&snapshot, 'a');
    assert_int_equal(append(&h, 150), 0);
    finish();
}

/* Two superblocks on one image would destroy it. */
static void test_a_mount_that_is_still_in_use_is_shared_by_the_next(void **state)
{
    (void)state;
    struct stat old = {0}, new = {0};
    make();
    write_table('a');
    int held = open_table(h.volume, O_RDONLY);
    cow_close(h.volume);
    ok(cow_open(h.volume, &error));
    assert_int_equal(fstat(held, &old) || stat(h.volume, &new), 0);
    assert_int_equal(old.st_dev, new.st_dev);
    close(held);
    finish();
}

/* As when a mirrored volume moves. */
static void test_the_backing_device_is_released_whoever_has_files_open(void **state)
{
    (void)state;
    struct volume_snapshot snapshot;
    mem_auto char *loop = NULL;
    make();
    write_table('a');
    take(&snapshot, "test");
    ok(volume_snapshot_open(&snapshot, &error));
    int held = open_table(h.volume, O_WRONLY), backing = loop_image_open(h.image, &loop, &error);
    block_release(loop, false);
    assert_int_equal(volume_snapshot_check(&snapshot, 0, &error), ERR_UNAVAILABLE);
    assert_true(write(held, "b", 1) == 1 && fsync(held) == 0);
    assert_int_equal(open(loop, O_RDONLY | O_EXCL | O_CLOEXEC), -1);
    block_release(loop, true);
    assert_false(write(held, "c", 1) == 1 && fsync(held) == 0);
    assert_int_equal(close(open(loop, O_RDONLY | O_EXCL | O_CLOEXEC)), 0);
    close(held);
    close(backing);
    volume_snapshot_delete(&snapshot);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_snapshot_keeps_its_moment),
    cmocka_unit_test(test_a_writer_that_is_not_frozen_sees_a_power_cut),
    cmocka_unit_test(test_without_space_the_snapshot_fails_and_the_writes_go_on),
    cmocka_unit_test(test_the_version_changes_only_with_a_write),
    cmocka_unit_test(test_a_crash_at_any_step_leaves_nothing),
    cmocka_unit_test(test_discards_do_not_reach_the_image),
    cmocka_unit_test(test_the_volume_grows_while_a_snapshot_is_read),
    cmocka_unit_test(test_a_mount_that_is_still_in_use_is_shared_by_the_next),
    cmocka_unit_test(test_the_backing_device_is_released_whoever_has_files_open),
};
UNIT_MAIN(tests)
