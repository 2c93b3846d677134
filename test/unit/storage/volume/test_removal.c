/*
 * A volume is removed whatever its pods have put into it, on a real btrfs.
 *
 * Tier: full
 */
#include "random_edits.h"

#include "base/tree_remove.h"
#include "volume/drivers/host_program.h"

#include <errno.h>

static struct scratch dir;

static void run(const char *script)
{
    struct err err;
    if (host_program_run((const char *[]){"sh", "-ec", script, NULL}, 0, &err))
        fail_msg("%s", err.message);
}

/* The working directory has the subvolume "v/volume". */
static void begin(const char *script)
{
    edited_volume_make(&dir);
    run("btrfs subvolume create v/volume");
    run(script);
}

static void assert_removed(void)
{
    struct err err;
    if (cow_remove("v/volume", &err))
        fail_msg("%s", err.message);
    assert_int_equal(access("v/volume", F_OK), -1);
}

static void test_subvolumes_in_subvolumes(void **state)
{
    (void)state;
    begin("cd v/volume; for i in 1 2 3 4; do btrfs subvolume create near; touch near/file; mkdir -p a/b/c;"
          "btrfs subvolume create a/b/c/far; cd a/b/c/far; done; touch file");
    assert_removed();
    edited_volume_remove(&dir);
}

/* A snapshot has an empty directory of a special kind for each subvolume in its source. */
static void test_read_only_subvolumes(void **state)
{
    (void)state;
    begin("cd v/volume; mkdir -p a/b; touch a/b/file; btrfs subvolume create a/inner;"
          "btrfs subvolume snapshot -r . near; btrfs subvolume snapshot -r . a/inner/far;"
          "btrfs subvolume snapshot -r . a/b/far; btrfs property set a/inner ro true;"
          "btrfs property set . ro true");
    assert_removed();
    edited_volume_remove(&dir);
}

static void test_immutable_and_append_only_files(void **state)
{
    (void)state;
    begin("cd v/volume; mkdir -p i/i/i a/a/a; touch file i/i/file a/a/file ../outside; ln -s ../outside link;"
          "chattr -R +i i; chattr -R +a a; chattr +i file . ../outside;"
          "btrfs subvolume snapshot -r . ../copy");
    assert_removed();
    assert_int_equal(tree_remove("v/copy"), 0);
    assert_int_equal(unlink("v/outside"), -1);
    edited_volume_remove(&dir);
}

static void test_an_immutable_directory_is_renamed(void **state)
{
    (void)state;
    begin("mkdir v/other; touch v/volume/file; chattr +i v/volume; chattr +a v/other");
    assert_int_equal(tree_rename("v/volume", "v/other", RENAME_EXCHANGE), 0);
    run("chattr +i v/other");
    assert_int_equal(tree_rename("v/other", "v/trashed", 0), 0);
    assert_int_equal(unlink("v/trashed/file"), 0);
    edited_volume_remove(&dir);
}

static void test_what_is_mounted_in_it_stays(void **state)
{
    (void)state;
    begin("btrfs subvolume create v/other; touch v/other/file; btrfs property set v/other ro true;"
          "btrfs subvolume create v/volume/inner; mkdir v/volume/inner/point");
    assert_int_equal(mount("v/other", "v/volume/inner/point", NULL, MS_BIND, NULL), 0);
    assert_int_equal(tree_remove("v/volume"), -1);
    assert_int_equal(errno, EBUSY);
    assert_int_equal(unlink("v/other/file"), -1);
    assert_int_equal(errno, EROFS);
    assert_int_equal(umount("v/volume/inner/point"), 0);
    assert_removed();
    assert_int_equal(access("v/other/file", F_OK), 0);
    edited_volume_remove(&dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_subvolumes_in_subvolumes),
    cmocka_unit_test(test_read_only_subvolumes),
    cmocka_unit_test(test_immutable_and_append_only_files),
    cmocka_unit_test(test_an_immutable_directory_is_renamed),
    cmocka_unit_test(test_what_is_mounted_in_it_stays),
};
UNIT_MAIN(tests)
