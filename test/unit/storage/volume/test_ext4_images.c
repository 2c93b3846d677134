/*
 * Images of ext4 hold their claim's size, whatever the host's disk does. vm/block-snapshots runs this again
 * with the device mapper.
 *
 * Tier: full
 */
#include "image_host.h"
#include "json_text.h"

#include "object/storage.h"
#include "volume/block/ext4.h"
#include "volume/cow/subvolume.h"
#include "volume/local/image_demand.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"
#include "volume/local/volume_fit.h"

#include <linux/fs.h>
#include <sys/ioctl.h>

#define CAPACITY_MIB 200
#define CAPACITY ((uint64_t)CAPACITY_MIB * MIB)
#define PAGE 8192

static struct host h;
static struct err error;

static int set_up(void **state)
{
    (void)state;
    h = (struct host){0};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (h.volume)
        host_remove(&h);
    return 0;
}

static void make(void)
{
    host_make(&h, (off_t)1 << 30, COW_EXT4, CAPACITY);
}

static void test_a_table_takes_updates_on_a_full_host(void **state)
{
    (void)state;
    static const char page[PAGE] = {1};
    const int table_mib = CAPACITY_MIB * 9 / 10, pages = table_mib * (MIB / PAGE);
    make();
    fill(h.disk, MIB / 4);
    assert_int_equal(append(&h, table_mib), 0);
    mem_auto char *table = mem_printf("%s/rows", h.volume);
    flow_auto_fd int fd = open(table, O_WRONLY | O_CLOEXEC);
    for (int i = 0; i < pages / 4; i++) {
        assert_int_equal(pwrite(fd, page, PAGE, (off_t)(i * 7919 % pages) * PAGE), PAGE);
        assert_true(i % 1000 || fsync(fd) == 0);
    }
    assert_int_equal(append(&h, CAPACITY_MIB / 4), ENOSPC);
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(access(h.volume, W_OK), 0);
}

/* Returns the mount point of a second disk, which that program has formatted. */
static char *add_disk(const char *mkfs, const char *option, const char *type)
{
    mem_auto char *file = mem_printf("%s/second.img", h.dir.path);
    char *point = mem_printf("%s/second", h.dir.path);
    flow_auto_fd int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, 256 * MIB), 0);
    assert_int_equal(host_program_run((const char *[]){mkfs, "-q", option, file, NULL}, 0, &error), 0);
    assert_int_equal(loop_image_mount(file, point, type, "loop", &error), 0);
    return point;
}

static json_t *small_volume_in(const char *dir)
{
    return jq("{'metadata':{'name':'l','annotations':{'" STORAGE_IMAGE_FORMAT "':'ext4'}},"
              "'spec':{'local':{'path':'%s/l_0'},'capacity':{'storage':'32Mi'}}}",
              dir);
}

static void test_a_size_limit_takes_updates_on_a_full_btrfs(void **state)
{
    (void)state;
    static const char data[MIB] = {1};
    make();
    mem_auto char *disk = add_disk("mkfs.btrfs", "--nodiscard", "btrfs");
    json_auto_t *volume = small_volume_in(disk);
    mem_auto char *table = mem_printf("%s/rows", local_volume_path(volume));
    assert_int_equal(size_limit_make(volume, LOCAL_LIMIT_ALWAYS, &error), 0);
    int fd = open(table, O_WRONLY | O_CREAT | O_CLOEXEC, 0600), failures = 0;
    for (int round = 0; round < 2; round++) {
        for (off_t mib = 0; mib < 16; mib++)
            failures += pwrite(fd, data, MIB, mib * MIB) != MIB || fsync(fd) != 0;
        flow_auto_fd int filler = open_in(disk, "filler");
        while (write(filler, data, MIB) > 0 && syncfs(filler) == 0)
            ;
    }
    close(fd);
    assert_int_equal(size_limit_end(volume, &error) || loop_image_unmount(disk, MNT_DETACH, &error), 0);
    assert_int_equal(failures, 0);
}

static void test_an_image_does_not_fit_a_disk_without_inodes(void **state)
{
    (void)state;
    make();
    mem_auto char *disk = add_disk("mkfs.ext4", "-N128", "ext4");
    json_auto_t *volume = small_volume_in(disk),
                *classes =
                    jq("[{'parameters':{'copyOnWrite':'true'}},{'parameters':{'sizeLimit':'Always'}}]");
    struct volume_fit *fit = volume_fit_new(NULL);
    for (size_t i = 0; i < json_array_size(classes); i++)
        assert_int_equal(volume_fit_check(fit, volume, json_array_get(classes, i), &error), 0);
    for (int i = 0, rc = 0; !rc; i++) {
        mem_auto char *path = mem_printf("%s/%d", disk, i);
        rc = mkfifo(path, 0600);
    }
    for (size_t i = 0; i < json_array_size(classes); i++)
        assert_int_equal(volume_fit_check(fit, volume, json_array_get(classes, i), &error), ERR_TOO_LARGE);
    volume_fit_free(fit);
    assert_int_equal(loop_image_unmount(disk, MNT_DETACH, &error), 0);
}

/* Of a new file system in a sparse file: that of katena, or of mkfs' defaults. */
static struct statvfs measure(uint64_t bytes, bool is_own)
{
    mem_auto char *file = mem_printf("%s/measured.img", h.dir.path),
                  *point = mem_printf("%s/measured", h.dir.path);
    struct statvfs fs;
    flow_auto_fd int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, (off_t)bytes), 0);
    const char *defaults[] = {"mkfs.ext4", "-q", "-Elazy_itable_init,lazy_journal_init", file, NULL};
    assert_int_equal(is_own ? ext4_format(file, &error) : host_program_run(defaults, 0, &error), 0);
    assert_int_equal(ext4_mount_image(file, point, true, &error), 0);
    assert_int_equal(statvfs(point, &fs) || loop_image_unmount(point, 0, &error) || unlink(file), 0);
    return fs;
}

static void test_it_holds_what_an_ext4_of_the_claims_size_holds(void **state)
{
    (void)state;
    static const int64_t sizes_mib[] = {8, 100, 500, 1024, 8192};
    make();
    for (size_t i = 0; i < sizeof(sizes_mib) / sizeof(*sizes_mib); i++) {
        struct statvfs own = measure(ext4_image_size(sizes_mib[i] * MIB), true),
                       plain = measure((uint64_t)sizes_mib[i] * MIB, false);
        assert_in_range(disk_space_free(&own), disk_space_free(&plain), UINT64_MAX);
        assert_in_range(own.f_ffree, plain.f_ffree, UINT64_MAX);
    }
}

static void assert_limit(enum image_kind kind, int64_t capacity, const struct statvfs *real)
{
    struct image_demand limit = image_demand_limit(kind, capacity);
    assert_in_range((uint64_t)limit.bytes, disk_space_free(real) / 100 * 92, disk_space_free(real));
    assert_in_range((uint64_t)limit.inodes, real->f_ffree / 100 * 92, real->f_ffree);
}

static void test_what_fits_is_known_in_advance(void **state)
{
    (void)state;
    static const int64_t sizes_mib[] = {16, 100, 128, 511, 512, 1024, 8192};
    make();
    for (size_t i = 0; i < sizeof(sizes_mib) / sizeof(*sizes_mib); i++) {
        int64_t capacity = sizes_mib[i] * MIB;
        struct statvfs real = measure(ext4_image_size(capacity), true);
        assert_limit(IMAGE_COPY_ON_WRITE, capacity, &real);
        json_auto_t *volume =
            jq("{'metadata':{'name':'l','annotations':{}},'spec':{'local':{'path':'%s/l_0'},"
               "'capacity':{'storage':'%jd'}}}",
               h.disk, (intmax_t)capacity);
        if (sizes_mib[i] > 512)
            continue; /* it would be allocated */
        assert_int_equal(size_limit_make(volume, LOCAL_LIMIT_ALWAYS, &error), 0);
        assert_int_equal(statvfs(local_volume_path(volume), &real), 0);
        assert_limit(IMAGE_SIZE_LIMIT, capacity, &real);
        assert_int_equal(size_limit_end(volume, &error) || unlink(local_volume_path(volume)), 0);
    }
}

static void test_fstrim_leaves_no_holes(void **state)
{
    (void)state;
    make();
    flow_auto_fd int fd = open(h.volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ioctl(fd, FITRIM, &(struct fstrim_range){.len = UINT64_MAX});
    maintain(&h);
    assert_true(allocated(&h) >= ext4_image_size(CAPACITY));
}

static void test_the_trash_frees_the_space_and_a_restore_needs_it_again(void **state)
{
    (void)state;
    make();
    assert_int_equal(append(&h, 10), 0);
    cow_close(h.volume);
    assert_in_range(allocated(&h), 10 * MIB, CAPACITY / 4);
    fill(h.disk, CAPACITY / 2);
    assert_int_equal(cow_reopen(h.volume, &error), ERR_TOO_LARGE);
    assert_int_not_equal(access(h.volume, F_OK), 0);
    mem_auto char *filler = mem_printf("%s/filler", h.disk);
    assert_int_equal(unlink(filler), 0);
    assert_int_equal(cow_reopen(h.volume, &error), 0);
    assert_true(allocated(&h) >= ext4_image_size(CAPACITY));
    flow_auto_fd int fd = open_in(h.volume, "rows");
    assert_int_equal(lseek(fd, 0, SEEK_END), 10 * MIB);
}

static void test_an_image_that_does_not_fit_leaves_nothing(void **state)
{
    (void)state;
    make();
    mem_auto char *other = mem_printf("%s/other", h.disk);
    assert_int_equal(cow_make(other, COW_EXT4, UINT64_C(1) << 30, &error), ERR_METHOD);
    assert_int_not_equal(lstat(other, &(struct stat){0}), 0);
}

/* A swap finds out by that whether it has exchanged two volumes. */
static void test_two_images_have_different_identities(void **state)
{
    (void)state;
    make();
    mem_auto char *other = mem_printf("%s/other", h.disk), *identity = subvolume_identity(h.volume);
    assert_int_equal(cow_make(other, COW_EXT4, CAPACITY, &error), 0);
    assert_true(subvolume_has_identity(h.volume, identity));
    assert_false(subvolume_has_identity(other, identity));
    assert_int_equal(cow_remove(other, &error), 0);
}

static void test_it_grows_or_stays_as_it_is(void **state)
{
    (void)state;
    make();
    bool may_grow = !ext4_check_growable(&error);
    assert_true(cow_is_smaller(h.volume, 2 * CAPACITY));
    assert_int_not_equal(cow_grow(h.volume, INT64_C(1) << 40, &error), 0);
    assert_int_equal(cow_grow(h.volume, 2 * CAPACITY, &error), may_grow ? 0 : ERR_FORBIDDEN);
    assert_int_equal(cow_is_smaller(h.volume, 2 * CAPACITY), !may_grow);
    flow_auto_fd int fd = open_in(h.volume, "large");
    assert_int_equal(fallocate(fd, 0, 0, 2 * CAPACITY * 9 / 10) == 0, may_grow);
}

static bool is_clean(void)
{
    unsigned char superblock[EXT4_SUPERBLOCK_SIZE];
    flow_auto_fd int fd = open(h.image, O_RDONLY | O_CLOEXEC);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    assert_int_equal(pread(fd, superblock, sizeof(superblock), EXT4_SUPERBLOCK_OFFSET), sizeof(superblock));
    return ext4_is_clean(superblock);
}

static void test_the_superblock_is_clean_only_while_it_is_not_mounted(void **state)
{
    (void)state;
    make();
    assert_false(is_clean());
    cow_close(h.volume);
    assert_true(is_clean());
    assert_int_equal(cow_open(h.volume, &error), 0);
    assert_false(is_clean());
}

static bool has_errors(void)
{
    unsigned char state = 0;
    flow_auto_fd int fd = open(h.image, O_RDONLY | O_CLOEXEC);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    assert_int_equal(pread(fd, &state, 1, EXT4_SUPERBLOCK_OFFSET + 0x3a), 1);
    return state & 2;
}

/* The kernel does not let a file system with errors grow. */
static void test_one_that_has_failed_is_repaired_at_its_next_mount(void **state)
{
    (void)state;
    make();
    mem_auto char *point = mem_strndup(h.image, strlen(h.image) - strlen(COW_IMAGE));
    assert_int_equal(append(&h, 1), 0);
    assert_false(ext4_has_failed(point));
    mount(NULL, point, NULL, MS_REMOUNT, "abort");
    assert_int_not_equal(append(&h, 1), 0);
    for (int tries = 0; tries < 3000 && !ext4_has_failed(point);
         tries++) /* a kernel thread counts the error */
        usleep(10000);
    assert_true(ext4_has_failed(point));
    assert_health(&h, IMAGE_DAMAGED, "volume convert");
    image_health_note_report(h.image);
    assert_false(image_health_take_repair(h.image));
    cow_close(h.volume);
    assert_true(has_errors());
    assert_false(image_health_take_repair(h.image));
    assert_int_equal(cow_open(h.volume, &error), 0);
    flow_auto_fd int fd = open_in(h.volume, "rows");
    assert_int_equal(lseek(fd, 0, SEEK_END), MIB);
    assert_false(has_errors() || ext4_has_failed(point));
    assert_true(image_health_take_repair(h.image));
    assert_false(image_health_take_repair(h.image));
    assert_health(&h, IMAGE_WELL, "");
}

static void test_one_that_cannot_be_mounted_names_its_repair(void **state)
{
    (void)state;
    static const char zeros[EXT4_SUPERBLOCK_SIZE];
    make();
    assert_int_equal(append(&h, 1), 0);
    cow_close(h.volume);
    flow_auto_fd int fd = open(h.image, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, zeros, sizeof(zeros), EXT4_SUPERBLOCK_OFFSET), sizeof(zeros));
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(cow_open(h.volume, &error), ERR_IO);
    mem_auto char *command = mem_printf("flock %s e2fsck -fy %s", h.image, h.image);
    assert_non_null(strstr(error.message, command));
    assert_health(&h, IMAGE_DAMAGED, command);
    host_program_run((const char *[]){"sh", "-c", command, NULL}, 0, &error); /* 1: it has made repairs */
    assert_int_equal(cow_open(h.volume, &error), 0);
    flow_auto_fd int rows = open_in(h.volume, "rows");
    assert_int_equal(lseek(rows, 0, SEEK_END), MIB);
    cow_close(h.volume);
    assert_health(&h, IMAGE_WELL, "");
}

/* Opens a PersistentVolume that was written by hand, whose path is a new link. */
static bool link_is_followed(const char *name, const char *target)
{
    mem_auto char *path = mem_printf("%s/%s", h.disk, name);
    json_auto_t *volume = jq("{'metadata':{'name':'mine'},'spec':{'hostPath':{'path':'%s'}}}", path);
    assert_int_equal(symlink(target, path) || size_limit_open(volume, &error), 0);
    return access(path, F_OK) == 0;
}

static void test_an_image_is_mounted_only_for_a_path_of_the_provisioner(void **state)
{
    (void)state;
    make();
    mem_auto char *data = realpath(h.volume, NULL);
    cow_close(h.volume);
    assert_false(link_is_followed("exports", data));
    assert_false(link_is_followed("mine_files", data));
    assert_true(link_is_followed("pvc-1_shop_data", data));

    json_auto_t *limited = jq("{'metadata':{'name':'pvc-2','annotations':{}},'spec':{'local':{'path':"
                              "'%s/pvc-2_shop_data'},'capacity':{'storage':'16Mi'}}}",
                              h.disk);
    assert_int_equal(
        size_limit_make(limited, LOCAL_LIMIT_ALWAYS, &error) || size_limit_shrink(limited, &error), 0);
    assert_false(link_is_followed("uploads", "pvc-2/data"));
    assert_true(link_is_followed("pvc-2_again", "pvc-2/data"));
    assert_int_equal(size_limit_end(limited, &error), 0);
}

static void test_it_warns_when_inodes_run_out(void **state)
{
    (void)state;
    host_make(&h, (off_t)1 << 30, COW_EXT4, MIB);
    assert_health(&h, IMAGE_WELL, "");
    for (int i = 0; i < 3600; i++) {
        mem_auto char *name = mem_printf("%d", i);
        close(open_in(h.volume, name));
    }
    assert_health(&h, IMAGE_ALMOST_FULL, "4096 inodes are free");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_a_table_takes_updates_on_a_full_host),
    TEST(test_a_size_limit_takes_updates_on_a_full_btrfs),
    TEST(test_an_image_does_not_fit_a_disk_without_inodes),
    TEST(test_it_holds_what_an_ext4_of_the_claims_size_holds),
    TEST(test_what_fits_is_known_in_advance),
    TEST(test_fstrim_leaves_no_holes),
    TEST(test_the_trash_frees_the_space_and_a_restore_needs_it_again),
    TEST(test_an_image_that_does_not_fit_leaves_nothing),
    TEST(test_two_images_have_different_identities),
    TEST(test_it_grows_or_stays_as_it_is),
    TEST(test_the_superblock_is_clean_only_while_it_is_not_mounted),
    TEST(test_one_that_has_failed_is_repaired_at_its_next_mount),
    TEST(test_one_that_cannot_be_mounted_names_its_repair),
    TEST(test_an_image_is_mounted_only_for_a_path_of_the_provisioner),
    TEST(test_it_warns_when_inodes_run_out),
};
UNIT_MAIN(tests)
