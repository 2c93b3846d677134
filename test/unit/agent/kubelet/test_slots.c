/* The semaphore whose holders time out. */
#include "unit.h"

#include "base/clock.h"
#include "kubelet/slots.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define TASKS 12
#define TIMEOUT_US INT64_C(20000)
#define MINUTE_US INT64_C(60000000)

static atomic_int inside, most;

static void *use_slot(void *slots)
{
    struct slot slot = slots_take(slots);
    int now = ++inside;
    for (int seen = most; seen < now && !atomic_compare_exchange_weak(&most, &seen, now);)
        ;
    usleep(2000);
    inside--;
    slots_give_back(slots, slot);
    return NULL;
}

static void test_only_so_many_have_a_slot(void **state)
{
    (void)state;
    struct slots *slots =
        slots_new(&(struct slots_options){3, 60 * MINUTE_US, 60 * MINUTE_US, clock_mono_us});
    pthread_t threads[TASKS];
    for (int i = 0; i < TASKS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, use_slot, slots), 0);
    for (int i = 0; i < TASKS; i++)
        pthread_join(threads[i], NULL);
    assert_in_range(most, 1, 3);
    slots_free(slots);
}

static void test_who_hangs_loses_the_slot(void **state)
{
    (void)state;
    struct slots *slots = slots_new(&(struct slots_options){1, TIMEOUT_US, 60 * MINUTE_US, clock_mono_us});
    struct slot hung = slots_take(slots), next = slots_take(slots);
    assert_true(next.taken_us >= hung.taken_us + TIMEOUT_US);
    slots_give_back(slots, hung); /* which frees nothing */
    assert_true(slots_take(slots).taken_us >= next.taken_us + TIMEOUT_US);
    slots_free(slots);
}

static int busy_readings;

static int64_t idle_after_busy_readings(void)
{
    return busy_readings-- > 0 ? 0 : clock_mono_us();
}

static void test_who_is_slow_on_a_busy_host_keeps_the_slot(void **state)
{
    (void)state;
    struct slots *slots =
        slots_new(&(struct slots_options){1, TIMEOUT_US, 60 * MINUTE_US, idle_after_busy_readings});
    busy_readings = 5;
    struct slot slow = slots_take(slots);
    assert_true(slots_take(slots).taken_us >= slow.taken_us + 5 * TIMEOUT_US);
    slots_free(slots);

    /* Not for ever. */
    slots = slots_new(&(struct slots_options){1, TIMEOUT_US, 3 * TIMEOUT_US, idle_after_busy_readings});
    busy_readings = INT_MAX;
    slow = slots_take(slots);
    assert_true(slots_take(slots).taken_us >= slow.taken_us + 3 * TIMEOUT_US);
    slots_free(slots);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_so_many_have_a_slot),
    cmocka_unit_test(test_who_hangs_loses_the_slot),
    cmocka_unit_test(test_who_is_slow_on_a_busy_host_keeps_the_slot),
};
UNIT_MAIN(tests)
