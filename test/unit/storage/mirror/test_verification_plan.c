/* A replica counts as equal to its peer only after DRBD has compared each of its bytes. */
#include "unit.h"

#include "mirror/verification_plan.h"

#define SECOND INT64_C(1000000)
#define SIZE (VERIFICATION_SLICE_FIRST * 5 / 2)

static struct verification progress;
static struct verification_view v;

static int begin(void **state)
{
    (void)state;
    progress = (struct verification){0};
    v = (struct verification_view){
        .drbd = {.disk = DRBD_UP_TO_DATE, .replicated = true, .peer_primary = true, .size = SIZE},
        .in_sync = true,
        .is_due = true,
        .subject = 1,
        .now_us = SECOND};
    return 0;
}

static enum verification_step next(void)
{
    return verification_next(&progress, &v);
}

/* A slice begins there, runs for ten seconds, and leaves so many of its bytes unread. */
static void run_slice(uint64_t start, uint64_t unread)
{
    assert_int_equal(next(), VERIFICATION_START);
    assert_int_equal(progress.start, start);
    v.drbd.verifying = v.drbd.host_is_verifying = true;
    v.drbd.read = (v.drbd.read + progress.end - start - unread) % DRBD_READ_MODULUS;
    v.now_us += 10 * SECOND;
    assert_int_equal(next(), VERIFICATION_IDLE);
    v.drbd.verifying = v.drbd.host_is_verifying = false;
}

static void await_pause(void)
{
    assert_int_equal(next(), VERIFICATION_PAUSE);
    assert_int_equal(progress.pause_end_us, v.now_us + 10 * SECOND);
    v.now_us = progress.pause_end_us;
}

static void test_all_slices_are_compared_with_pauses(void **state)
{
    (void)state;
    v.drbd.read = DRBD_READ_MODULUS - 4096;
    run_slice(0, 0);
    await_pause();
    run_slice(VERIFICATION_SLICE_FIRST, 0);
    await_pause();
    run_slice(2 * VERIFICATION_SLICE_FIRST, 0);
    assert_int_equal(progress.end, SIZE);
    assert_int_equal(next(), VERIFICATION_EQUAL);
    v.now_us += 10 * SECOND;
    run_slice(0, 0);
}

/* Of the slice after a first one that has taken so long. */
static uint64_t size_after(int64_t took_us)
{
    begin(NULL);
    v.drbd.size = 4 * VERIFICATION_SLICE_MAX;
    run_slice(0, 0);
    v.now_us += took_us - 10 * SECOND;
    assert_int_equal(next(), VERIFICATION_PAUSE);
    v.now_us = progress.pause_end_us;
    assert_int_equal(next(), VERIFICATION_START);
    return progress.end - progress.start;
}

static void test_a_slice_lasts_about_ten_seconds(void **state)
{
    (void)state;
    assert_int_equal(size_after(0), VERIFICATION_SLICE_MAX);
    assert_int_equal(size_after(2 * SECOND), 320 << 20);
    assert_int_equal(size_after(19 * SECOND), 32 << 20);
    assert_int_equal(size_after(600 * SECOND), VERIFICATION_SLICE_MIN);
}

static void test_an_aborted_slice_is_repeated(void **state)
{
    (void)state;
    run_slice(0, 0);
    await_pause();
    run_slice(VERIFICATION_SLICE_FIRST, 4096);
    await_pause();
    run_slice(VERIFICATION_SLICE_FIRST, 0);
    v.epoch++; /* a resync has read those bytes */
    await_pause();
    run_slice(VERIFICATION_SLICE_FIRST, 0);
    v.drbd.replicated = false;
    assert_int_equal(next(), VERIFICATION_IDLE);
    v.drbd.replicated = true;
    await_pause();
    run_slice(VERIFICATION_SLICE_FIRST, 0);
}

static void test_it_starts_over_when_a_replica_is_attached_anew(void **state)
{
    (void)state;
    run_slice(0, 0);
    v.subject++;
    run_slice(0, 0);
}

static void test_a_difference_ends_it(void **state)
{
    (void)state;
    v.drbd.size = VERIFICATION_SLICE_FIRST;
    run_slice(0, 0);
    v.drbd.differs = true;
    assert_int_equal(next(), VERIFICATION_UNEQUAL);
    v.is_due = false;
    assert_int_equal(next(), VERIFICATION_UNEQUAL);
    v.is_due = true;
    v.drbd.differs = false;
    run_slice(0, 0);
}

static void test_it_needs_two_current_replicas_and_its_turn(void **state)
{
    (void)state;
    bool *const conditions[] = {&v.in_sync, &v.is_due, &v.drbd.replicated, &v.drbd.peer_primary,
                                &v.drbd.host_is_verifying};
    for (size_t i = 0; i < sizeof(conditions) / sizeof(*conditions); i++) {
        *conditions[i] = !*conditions[i];
        assert_int_equal(next(), VERIFICATION_IDLE);
        *conditions[i] = !*conditions[i];
    }
    v.drbd.size = 0;
    assert_int_equal(next(), VERIFICATION_IDLE);
    v.drbd.size = SIZE;
    v.drbd.disk = DRBD_INCONSISTENT;
    v.drbd.differs = true;
    assert_int_equal(next(), VERIFICATION_IDLE);
}

static void test_a_verification_is_no_resync(void **state)
{
    (void)state;
    const char *text = "exists connection name:r1 connection:Connected role:Primary congested:no\n"
                       "exists device name:r1 disk:UpToDate size:1024 read:512 written:4 al-writes:0\n"
                       "exists peer-device name:r1 replication:VerifyS peer-disk:UpToDate out-of-sync:8\n"
                       "exists connection name:r2 connection:Connected role:Primary\n"
                       "exists peer-device name:r2 replication:SyncTarget peer-disk:UpToDate out-of-sync:8\n";
    struct drbd_status one = drbd_status_parse(text, "r1"), other = drbd_status_parse(text, "r2");
    assert_true(one.replicated && one.verifying && one.differs);
    assert_true(one.size == 1 << 20 && one.read == 1 << 19);
    assert_true(other.host_is_verifying && !other.verifying && !other.differs);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(test_all_slices_are_compared_with_pauses, begin),
    cmocka_unit_test(test_a_slice_lasts_about_ten_seconds),
    cmocka_unit_test_setup(test_an_aborted_slice_is_repeated, begin),
    cmocka_unit_test_setup(test_it_starts_over_when_a_replica_is_attached_anew, begin),
    cmocka_unit_test_setup(test_a_difference_ends_it, begin),
    cmocka_unit_test_setup(test_it_needs_two_current_replicas_and_its_turn, begin),
    cmocka_unit_test(test_a_verification_is_no_resync),
};
UNIT_MAIN(tests)
