/*
 * The directories and images of copy-on-write volumes, on a real btrfs.
 *
 * Tier: full
 */
#include "image_host.h"
#include "json_text.h"
#include "random_edits.h"

#include "object/storage.h"
#include "volume/cow/cow_space.h"
#include "volume/local/local_volume_plan.h"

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

/* ---- an image of btrfs ---- */

/* btrfs accepts the step only in a file system that is ten times as large. */
static void test_a_new_image_grows_by_one_step(void **state)
{
    (void)state;
    struct host h;
    struct stat st;
    host_make(&h, (off_t)16 << 30, COW_BTRFS, 0);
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
    host_make(&h, (off_t)1 << 30, COW_BTRFS, 0);
    fill(h.disk, MIB);
    maintain(&h);
    assert_int_equal(append(&h, 20), 0);
    fill(h.volume, (uint64_t)50 * MIB);
    assert_health(&h, IMAGE_WELL, "");
    fill(h.volume, (uint64_t)30 * MIB);
    assert_health(&h, IMAGE_ALMOST_FULL, "MiB are free");
    assert_int_equal(append(&h, 20), 0);
    assert_int_equal(append(&h, 100), ENOSPC);
    assert_int_equal(access(h.volume, W_OK), 0);
    host_remove(&h);
}

static void test_what_fstrim_has_freed_is_allocated_again(void **state)
{
    (void)state;
    struct host h;
    host_make(&h, (off_t)1 << 30, COW_BTRFS, 0);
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
    host_make(&h, (off_t)1 << 30, COW_BTRFS, 0);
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
