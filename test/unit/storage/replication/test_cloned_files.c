/* Copies of volumes whose files are far larger than their disk, on a real btrfs. */
#include "cloned_files.h"

#include "base/clock.h"
#include "replication/baseline.h"
#include "replication/copy.h"

static atomic_bool stopping;
static struct copy_place place;
static struct err err;
static int yields_left;

static int copy(bool of_snapshot)
{
    struct copy_memory memory = {0};
    struct blob index;
    int rc = of_snapshot ? copy_make_of_snapshot(&place, cloned_volume_snapshot(), &memory, &index, &err)
                         : copy_make(&place, "v", &memory, 0, &index, &err);
    copy_forget(&memory);
    return rc;
}

static void begin(void)
{
    stopping = false;
    place = (struct copy_place){.stopping = &stopping};
    cloned_volume_make();
}

static void a_volume_that_expands_too_much_is_refused(void **state)
{
    (void)state;
    begin();
    cloned_file_make("v/big", 32 * GIB, true);
    for (int of_snapshot = 0; of_snapshot < 2; of_snapshot++) {
        assert_int_equal(copy(of_snapshot), ERR_TOO_LARGE);
        assert_non_null(strstr(err.message, "/big: the volume's files share their extents"));
    }
    assert_int_equal(truncate("v/big", 0) ?: truncate("v/big", 8192 * GIB), 0); /* holes do not count */
    assert_int_equal(copy(true), 0);
}

static void the_memory_of_a_copy_is_limited(void **state)
{
    (void)state;
    begin();
    pack_limits.memory_bytes = 4 << 20;
    cloned_file_make("v/big", CLONED_BYTES, false);
    assert_int_equal(copy(true), 0);
    cloned_file_make("v/big", 16 * GIB, true);
    assert_int_equal(copy(true), ERR_TOO_LARGE);
    assert_non_null(strstr(err.message, "4 MiB of this node's memory"));

    assert_int_equal(unlink("v/big"), 0);
    for (int i = 0; i < 5000; i++) {
        mem_auto char *path = mem_printf("v/%d", i);
        flow_auto_fd int fd = creat(path, 0600);
        assert_int_equal(ftruncate(fd, GIB), 0);
    }
    assert_int_equal(copy(false), ERR_TOO_LARGE);
}

static void stop_later(void *arg)
{
    (void)arg;
    stopping = --yields_left <= 0;
}

static void expire_later(void *arg)
{
    (void)arg;
    if (--yields_left <= 0)
        place.deadline_us = clock_mono_us() - 1;
}

/* The few chunks of the pack would yield only twice. */
static void zeros_yield_the_turn_and_can_be_stopped(void **state)
{
    (void)state;
    begin();
    cloned_file_make("v/big", 16 * GIB, true);
    for (int of_snapshot = 0; of_snapshot < 2; of_snapshot++) {
        yields_left = 6;
        place = (struct copy_place){.stopping = &stopping, .yield = stop_later};
        assert_int_equal(copy(of_snapshot), ERR_UNAVAILABLE);
        stopping = false;
        yields_left = 6;
        place.yield = expire_later;
        assert_int_equal(copy(of_snapshot), ERR_TIMEOUT);
    }
}

static int fail_later(void *arg, const void *data, size_t len, struct err *why)
{
    (void)arg, (void)data, (void)len;
    return --yields_left > 0 ? 0 : err_set(why, ERR_GONE, "the caller has gone");
}

static void a_baseline_of_zeros_can_be_stopped(void **state)
{
    buf_auto struct buf baseline = BUF_INIT;
    (void)state;
    begin();
    cloned_file_make("v/big", 256 * GIB, true);
    yields_left = 2;
    struct progress progress = {.waiting = &(struct sink){fail_later, NULL}};
    assert_int_equal(baseline_make("v", &progress, &baseline, &err), ERR_GONE);
}

static const struct CMUnitTest tests[] = {
    CLONED_TEST(a_volume_that_expands_too_much_is_refused),
    CLONED_TEST(the_memory_of_a_copy_is_limited),
    CLONED_TEST(zeros_yield_the_turn_and_can_be_stopped),
    CLONED_TEST(a_baseline_of_zeros_can_be_stopped),
};
UNIT_MAIN(tests)
