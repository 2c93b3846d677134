/* Mounts below paths with every character that the kernel's list writes otherwise. */
#include "unit.h"

#include "base/mounts.h"

#include <mntent.h>
#include <sched.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_mount(const char *path)
{
    struct stat inner, outer;
    char above[256];
    snprintf(above, sizeof(above), "%s/..", path);
    return stat(path, &inner) == 0 && stat(above, &outer) == 0 && inner.st_dev != outer.st_dev;
}

static void test_detach_below_any_path(void **state)
{
    (void)state;
    char top[] = "/tmp/katena-mounts-XXXXXX", dir[64], inner[128];
    if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
    assert_non_null(mkdtemp(top));
    snprintf(dir, sizeof(dir), "%s/a b\tc\nd\\040#e", top);
    snprintf(inner, sizeof(inner), "%s/in it", dir);
    assert_int_equal(mkdir(dir, 0700), 0);
    assert_int_equal(mount("tmpfs", dir, "tmpfs", 0, NULL), 0);
    assert_int_equal(mkdir(inner, 0700), 0);
    assert_int_equal(mount("tmpfs", inner, "tmpfs", 0, NULL), 0);
    mounts_detach_below(dir);
    assert_false(is_mount(inner));
    assert_true(is_mount(dir));
    mounts_detach_below(top);
    assert_false(is_mount(dir));
    assert_int_equal(rmdir(dir), 0);
    assert_int_equal(rmdir(top), 0);
}

static bool is_not_spared(const char *point)
{
    return !strstr(point, "spared");
}

static void test_detach_the_binds_of_a_directory(void **state)
{
    (void)state;
    static const char *const binds[][2] = {
        {"data-1", "a b"}, {"data-1/inner", "part"}, {"data-1", "spared"}, {"other", "unrelated"}};
    char top[] = "/tmp/katena-mounts-XXXXXX", point[64];
    if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
    assert_non_null(mkdtemp(top));
    assert_int_equal(mount("tmpfs", top, "tmpfs", 0, NULL) || chdir(top), 0);
    for (size_t i = 0; i < 4; i++) {
        mkdir(binds[i][0], 0700);
        assert_int_equal(mkdir(binds[i][1], 0700) || mount(binds[i][0], binds[i][1], NULL, MS_BIND, NULL), 0);
    }
    mounts_detach_binds("/data-1", is_not_spared);
    for (size_t i = 0; i < 4; i++) {
        snprintf(point, sizeof(point), "%s/%s", top, binds[i][1]);
        assert_int_equal(mounts_has(point), i >= 2);
    }
    assert_int_equal(chdir("/") || umount2(top, MNT_DETACH) || rmdir(top), 0);
}

static void test_a_tmpfs_is_not_swapped(void **state)
{
    (void)state;
    char top[] = "/tmp/katena-mounts-XXXXXX";
    if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
    assert_non_null(mkdtemp(top));
    bool kernel_has_it = mount("tmpfs", top, "tmpfs", 0, "noswap") == 0 && umount(top) == 0, has_it = false;
    assert_true(mounts_tmpfs(top, 0, "size=1m"));
    FILE *table = setmntent("/proc/self/mounts", "re");
    for (const struct mntent *entry; (entry = getmntent(table));)
        has_it |= !strcmp(entry->mnt_dir, top) && hasmntopt(entry, "noswap");
    endmntent(table);
    assert_int_equal(umount(top) | rmdir(top), 0);
    assert_int_equal(has_it, kernel_has_it);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_detach_below_any_path),
    cmocka_unit_test(test_detach_the_binds_of_a_directory),
    cmocka_unit_test(test_a_tmpfs_is_not_swapped),
};
UNIT_MAIN(tests)
