/*
 * The directories and images of copy-on-write volumes, on a real btrfs.
 *
 * Tier: full
 */
#include "json_text.h"
#include "random_edits.h"

#include "base/disk_space.h"
#include "object/storage.h"
#include "volume/cow/cow_space.h"
#include "volume/drivers/host_program.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/loop_image.h"

#include <errno.h>

#define MIB (1 << 20)

/* What a volume of a replicated class gets in a directory, at first and in a failover. */
static const char *kind_made_in(const char *dir, const char *annotations, const char *parameters)
{
    struct err err = {0};
    struct stat st;
    json_auto_t *claim = jq("{'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
    json_auto_t *class =
        jq("{'metadata':{'annotations':{%s}},'provisioner':'" STORAGE_KEPT "','parameters':{%s}}",
           annotations, parameters);
    json_auto_t *volume = local_volume_new(claim, class, dir, "node", &err);
    const char *path = local_volume_path(volume);
    assert_int_equal(cow_make_directory(volume, path, 0, &err), 0);
    assert_int_equal(lstat(path, &st), 0);
    const char *kind = S_ISLNK(st.st_mode) ? "image" : subvolume_is(path) ? "subvolume" : "directory";
    assert_int_equal(cow_remove(path, &err), 0);
    return kind;
}

static void test_a_replicated_volume_gets_an_image_only_if_its_class_asks(void **state)
{
    (void)state;
    struct scratch dir;
    edited_volume_make(&dir);
    const char *btrfs = scratch_file(&dir, "v"), *other = scratch_file(&dir, "other");
    assert_string_equal(kind_made_in(btrfs, "", ""), "subvolume");
    assert_string_equal(kind_made_in(btrfs, "", "'copyOnWrite':'false'"), "directory");
    assert_string_equal(kind_made_in(btrfs, "'" STORAGE_COW_DEFAULT "':'false'", ""), "directory");
    assert_int_equal(mkdir(other, 0700), 0);
    assert_int_equal(mount("tmpfs", other, "tmpfs", 0, "size=1g"), 0);
    assert_string_equal(kind_made_in(other, "", ""), "directory");
    assert_string_equal(kind_made_in(other, "", "'copyOnWrite':'true'"), "image");
    assert_string_equal(kind_made_in(other, "'" STORAGE_COW_DEFAULT "':'true'", ""), "image");
    assert_int_equal(umount2(other, MNT_DETACH), 0);
    edited_volume_remove(&dir);
}

/* ---- an image on an ext4 of its own ---- */

struct host {
    struct scratch dir;
    char *disk, *volume, *image;
    uint64_t allocation;
};

static void host_make(struct host *h, off_t bytes)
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
        loop_image_mount(file, h->disk, "ext4", "loop,noinit_itable", &err) || cow_make(h->volume, 0, &err))
        fail_msg("%s", err.message);
    h->image = cow_image_of(h->volume);
}

static void host_remove(struct host *h)
{
    assert_int_equal(cow_remove(h->volume, &(struct err){0}), 0);
    assert_int_equal(loop_image_unmount(h->disk, MNT_DETACH, &(struct err){0}), 0);
    scratch_remove(&h->dir);
    free(h->disk);
    free(h->volume);
    free(h->image);
}

static void maintain(struct host *h)
{
    struct err err = {0};
    if (cow_maintain(h->image, &h->allocation, &err))
        fail_msg("%s", err.message);
}

static int open_in(const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

/* Allocates all that is free but so many bytes. */
static void fill(const char *dir, uint64_t left)
{
    struct statvfs fs;
    flow_auto_fd int fd = open_in(dir, "filler");
    assert_int_equal(syncfs(fd), 0); /* btrfs counts writes only when it commits them */
    assert_int_equal(statvfs(dir, &fs), 0);
    assert_int_equal(fallocate(fd, 0, lseek(fd, 0, SEEK_END), (off_t)(disk_space_free(&fs) - left)), 0);
    assert_int_equal(syncfs(fd), 0);
}

/* Syncs after each MiB. Returns errno, or 0. */
static int append(const struct host *h, int mib)
{
    static char data[MIB];
    flow_auto_fd int fd = open_in(h->volume, "rows");
    for (int i = 0; i < mib; i++)
        if (write(fd, data, sizeof(data)) < 0 || fsync(fd) != 0)
            return errno;
    return 0;
}

/* btrfs accepts the step only in a file system that is ten times as large. */
static void test_a_new_image_grows_by_one_step(void **state)
{
    (void)state;
    struct host h;
    struct stat st;
    host_make(&h, (off_t)16 << 30);
    assert_int_equal(append(&h, 12), 0);
    maintain(&h);
    assert_int_equal(stat(h.image, &st), 0);
    assert_in_range(st.st_blocks * S_BLKSIZE, COW_SPACE_STEP, COW_SPACE_STEP + COW_SPACE_STEP / 4);
    host_remove(&h);
}

static void test_a_small_volume_on_a_full_host_warns_and_then_has_no_space(void **state)
{
    (void)state;
    struct host h;
    uint64_t free_bytes;
    host_make(&h, (off_t)1 << 30);
    fill(h.disk, MIB);
    maintain(&h);
    assert_int_equal(append(&h, 20), 0);
    fill(h.volume, (uint64_t)50 * MIB);
    assert_false(cow_is_almost_full(h.volume, &free_bytes));
    fill(h.volume, (uint64_t)30 * MIB);
    assert_true(cow_is_almost_full(h.volume, &free_bytes));
    assert_int_equal(append(&h, 20), 0);
    assert_int_equal(append(&h, 100), ENOSPC);
    assert_int_equal(access(h.volume, W_OK), 0);
    host_remove(&h);
}

static void test_what_fstrim_has_freed_is_allocated_again(void **state)
{
    (void)state;
    struct host h;
    host_make(&h, (off_t)1 << 30);
    assert_int_equal(append(&h, 20), 0);
    maintain(&h);
    loop_image_trim(h.volume);
    maintain(&h);
    fill(h.disk, MIB);
    maintain(&h);
    assert_int_equal(append(&h, 20), 0);
    host_remove(&h);
}

static void test_an_idle_image_is_not_written_to(void **state)
{
    (void)state;
    struct host h;
    struct stat st;
    host_make(&h, (off_t)1 << 30);
    assert_int_equal(append(&h, 1), 0);
    maintain(&h);
    assert_int_equal(utimensat(AT_FDCWD, h.image, (struct timespec[2]){0}, 0), 0);
    maintain(&h);
    assert_int_equal(stat(h.image, &st), 0);
    assert_int_equal(st.st_mtime, 0);
    host_remove(&h);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_new_image_grows_by_one_step),
    cmocka_unit_test(test_a_small_volume_on_a_full_host_warns_and_then_has_no_space),
    cmocka_unit_test(test_what_fstrim_has_freed_is_allocated_again),
    cmocka_unit_test(test_an_idle_image_is_not_written_to),
    cmocka_unit_test(test_a_replicated_volume_gets_an_image_only_if_its_class_asks),
};
UNIT_MAIN(tests)
