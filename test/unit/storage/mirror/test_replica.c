/* Creating, expanding and deleting a replica's files. DRBD is replaced, and a file stands in for its device.
 */
#include "scratch.h"
#include "unit.h"

#include "base/mem.h"
#include "mirror/replica.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define MIB (UINT64_C(1) << 20)
#define ok(call) assert_int_equal(call, 0)

static struct scratch dir;
static struct replica replica;
static struct err error;
static bool resize_fails;
static int unmounts_refused;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(drbd_create_metadata) __wrap_drbd_create_metadata;
typeof(drbd_resize) __wrap_drbd_resize;
typeof(umount2) __wrap_umount2, __real_umount2;

int __wrap_umount2(const char *point, int flags)
{
    if (!unmounts_refused || flags & MNT_DETACH)
        return __real_umount2(point, flags);
    unmounts_refused--;
    errno = EBUSY;
    return -1;
}

int __wrap_drbd_create_metadata(const struct drbd_resource *r, const char *metadata, struct err *err)
{
    (void)r, (void)metadata, (void)err;
    return 0;
}

/* The device keeps its size, as when the peer's image has not grown yet. */
int __wrap_drbd_resize(const struct drbd_resource *r, bool is_alone, struct err *err)
{
    (void)r, (void)is_alone;
    return resize_fails ? err_set(err, ERR_IO, "drbdsetup has failed") : 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int set_up(void **state)
{
    (void)state;
    resize_fails = false;
    scratch_make_in_memory(&dir);
    return chdir(dir.path) || replica_open(&replica, dir.path, "v", &error);
}

static int tear_down(void **state)
{
    (void)state;
    replica_close(&replica);
    scratch_remove(&dir);
    return chdir("/");
}

static int create(uint64_t bytes, const char *source)
{
    atomic_bool stop = false;
    const struct replica_source filling = {source, COW_EXT4, &stop};
    return replica_create(&replica, "0123456789ab", bytes, source ? &filling : NULL, &error);
}

/* Whether a node that starts now would find it. */
static bool is_known(void)
{
    json_auto_t *notes = replica_notes(dir.path);
    return json_object_get(notes, "v");
}

/* An empty replica would take the place of the volume's data. */
static void test_no_replica_is_made_of_a_source_that_cannot_be_read(void **state)
{
    (void)state;
    mem_auto char *lost = cow_data_in(scratch_file(&dir, COW_IMAGES "/withoutimage"));
    ok(symlink(lost, "source"));
    assert_int_not_equal(create(MIB, "source"), 0);
    assert_non_null(strstr(error.message, "withoutimage"));
    assert_false(is_known());
    assert_int_equal(create(UINT64_C(1) << 60, "source"), ERR_TOO_LARGE); /* the first failure is reported */
}

/* Without its note, nothing would delete what is left. */
static void test_a_replica_is_known_until_its_files_are_deleted(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        ok(create(MIB, NULL));
        mem_auto char *stuck = mem_strdup(i ? replica.metadata : replica.image);
        ok(unlink(stuck) || mkdir(stuck, 0700));
        assert_int_not_equal(replica_delete(&replica, &error), 0);
        assert_true(is_known());
        ok(rmdir(stuck));
        ok(replica_delete(&replica, &error));
        assert_false(is_known());
        ok(rmdir(COW_IMAGES)); /* it is empty */
    }
}

static int expand(uint64_t device_bytes, uint64_t bytes)
{
    bool done;
    flow_auto_fd int fd = open("device", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ok(ftruncate(fd, (off_t)device_bytes));
    snprintf(replica.resource.device, sizeof(replica.resource.device), "device");
    int rc = replica_expand(&replica, bytes, false, &done, &error);
    assert_false(done); /* no file system is mounted */
    return rc;
}

static uint64_t image_size(void)
{
    struct stat st;
    ok(stat(replica.image, &st));
    return (uint64_t)st.st_size;
}

static void test_an_image_is_trimmed_but_never_below_its_device(void **state)
{
    (void)state;
    ok(create(4 * MIB, NULL));
    ok(expand(2 * MIB, 3 * MIB));
    assert_int_equal(image_size(), 3 * MIB);
    expand(3 * MIB, 2 * MIB);
    assert_int_equal(image_size(), 3 * MIB);
}

static void test_a_failed_expansion_is_not_taken_for_one_that_waits_for_the_peer(void **state)
{
    (void)state;
    ok(create(2 * MIB, NULL));
    resize_fails = true;
    assert_int_equal(expand(MIB, 2 * MIB), ERR_IO);
    resize_fails = false;
    ok(expand(MIB, 2 * MIB));
    ok(unlink(replica.image));
    assert_int_not_equal(expand(MIB, 2 * MIB), 0);
}

static void test_a_fill_outlasts_a_mount_that_is_busy_for_a_moment(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip();
    ok(mkdir("source", 0700));
    unmounts_refused = 2;
    if (create(32 * MIB, "source"))
        fail_msg("%s", error.message);
    assert_int_equal(unmounts_refused, 0);
    assert_true(replica_is_whole(&replica));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_no_replica_is_made_of_a_source_that_cannot_be_read),
    TEST(test_a_replica_is_known_until_its_files_are_deleted),
    TEST(test_an_image_is_trimmed_but_never_below_its_device),
    TEST(test_a_failed_expansion_is_not_taken_for_one_that_waits_for_the_peer),
    TEST(test_a_fill_outlasts_a_mount_that_is_busy_for_a_moment),
};
UNIT_MAIN(tests)
