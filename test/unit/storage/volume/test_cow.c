/* The directories and images of copy-on-write volumes, on a real btrfs. */
#include "json_text.h"
#include "random_edits.h"

#include "object/storage.h"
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

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_replicated_volume_gets_an_image_only_if_its_class_asks),
};
UNIT_MAIN(tests)
