/* The semaphore whose holders time out. */
#include "unit.h"

#include "base/clock.h"
#include "kubelet/slots.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define TASKS 12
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
    struct slots *slots = slots_new(3, 60 * MINUTE_US);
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
    struct slots *slots = slots_new(1, 20000);
    struct slot hung = slots_take(slots), next = slots_take(slots);
    assert_true(clock_mono_us() >= hung.until_us);
    slots_give_back(slots, hung); /* which frees nothing */
    slots_take(slots);
    assert_true(clock_mono_us() >= next.until_us);
    slots_free(slots);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_so_many_have_a_slot),
    cmocka_unit_test(test_who_hangs_loses_the_slot),
};
UNIT_MAIN(tests)
