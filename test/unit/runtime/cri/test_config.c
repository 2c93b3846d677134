/* The files of a node's containerd where the disk has no room for others. */
#include "unit.h"
#include "scratch.h"

#include "base/mem.h"
#include "cri/containerd_internal.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>

static void fill(const struct scratch *dir)
{
    static const char zeros[4096];
    int fd = open(scratch_file(dir, "ballast"), O_WRONLY | O_CREAT, 0600);
    while (write(fd, zeros, sizeof(zeros)) > 0) {
    }
    close(fd);
}

static void write_config(const struct scratch *dir, const char *pod_cidr, bool expect_change)
{
    struct err err;
    struct containerd__paths paths;
    struct containerd_options options = {
        .data_dir = dir->path, .pod_cidr = pod_cidr, .seal_key_file = "/seal.key", .bridge = "none"};
    bool changed;
    containerd__paths_init(&paths, dir->path);
    if (containerd__write_config(&paths, &options, &changed, &err))
        fail_msg("%s", err.message);
    assert_int_equal(changed, expect_change);
    containerd__paths_free(&paths);
}

/* Images are there as the snapshotter keeps them, so it has to stay the same one. */
static void test_a_full_disk(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make(&dir);
    if (mount("tmpfs", dir.path, "tmpfs", 0, "size=1m,nr_inodes=64") == 0) {
        write_config(&dir, "10.42.0.0/24", true);
        fill(&dir);
        for (int i = 0; i < 64; i++)
            mkdir(scratch_file(&dir, (char[]){'d', (char)('0' + i), 0}), 0700);
        write_config(&dir, "10.42.0.0/24", false);
        write_config(&dir, "10.42.1.0/24", false);
        mem_auto char *network = containerd__read_file(scratch_file(&dir, "cni/10-katena.conflist"));
        assert_non_null(strstr(network, "10.42.1.0/24"));
        umount2(dir.path, MNT_DETACH);
    } else {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
    }
    scratch_remove(&dir);
}

/* Another program may lie where this one did, which runs on: pods are started by that one. The test runs once
 * more from a file that it removes. */
static void test_a_program_that_was_replaced(void **state)
{
    (void)state;
    struct err err;
    struct scratch dir;
    const char *replaced = getenv("KATENA_TEST_REPLACED");
    scratch_make(&dir);
    if (replaced) {
        write_config(&dir, "10.42.0.0/24", true);
        assert_int_equal(unlink(replaced), 0);
        write_config(&dir, "10.42.0.0/24", false);
        mem_auto char *runtime = containerd__read_file(scratch_file(&dir, "containerd/katena-sealed"));
        mem_auto char *start = mem_printf("\nexec '%s' oci-runtime ", replaced);
        assert_non_null(strstr(runtime, start));
    } else {
        const char *program = scratch_file(&dir, "program");
        const char *const again[] = {program, "test_a_program_that_was_replaced", NULL};
        mem_auto char *own = realpath("/proc/self/exe", NULL);
        const char *const copy[] = {"cp", own, program, NULL};
        assert_int_equal(containerd__run(copy, &err), 0);
        setenv("KATENA_TEST_REPLACED", program, 1);
        assert_int_equal(containerd__run(again, &err), 0);
    }
    scratch_remove(&dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_full_disk),
    cmocka_unit_test(test_a_program_that_was_replaced),
};
UNIT_MAIN(tests)
