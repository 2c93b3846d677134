/* Deadlines are judged by the clock, and published by a monitor. */
#include "unit.h"

#include "base/clock.h"
#include "base/deadline.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>

#define HOUR_US INT64_C(3600000000)

struct observer {
    struct deadline *deadline;
    sem_t called;
    atomic_bool missed;
    atomic_int failures; /* that are still to come */
};

static int publish(void *arg)
{
    struct observer *o = arg;
    if (o->failures > 0 && o->failures--)
        return -1;
    o->missed = o->deadline && deadline_missed(o->deadline);
    sem_post(&o->called);
    return 0;
}

static void await_call(struct observer *o)
{
    assert_int_equal(sem_timedwait(&o->called, &(struct timespec){.tv_sec = time(NULL) + 60}), 0);
}

static void note_overdue(void *arg, const struct deadline_state *state)
{
    *(int64_t *)arg = state->overdue_us;
}

static void test_the_clock_decides_without_a_monitor(void **state)
{
    (void)state;
    struct deadline *d = deadline_new("Test", NULL, NULL, NULL);
    int64_t overdue_us = -1;
    assert_false(deadline_missed(d));
    deadline_tighten(d, clock_mono_us() + HOUR_US);
    deadlines_each(note_overdue, &overdue_us);
    assert_int_equal(overdue_us, 0);

    deadline_tighten(d, clock_mono_us() - 1000);
    deadline_tighten(d, clock_mono_us() + HOUR_US);
    assert_true(deadline_missed(d));
    deadlines_each(note_overdue, &overdue_us);
    assert_true(overdue_us >= 1000);

    deadline_set(d, clock_mono_us() + HOUR_US);
    assert_false(deadline_missed(d));
    deadline_free(d);
}

static void test_both_changes_are_published(void **state)
{
    (void)state;
    struct observer own = {0}, node = {0};
    sem_init(&own.called, 0, 0);
    sem_init(&node.called, 0, 0);
    own.deadline = node.deadline = deadline_new("Test", "one", publish, &own);
    deadline_set(own.deadline, clock_mono_us() + HOUR_US);
    struct deadline_monitor *monitor = deadline_monitor_start(publish, &node);
    await_call(&node);
    assert_false(node.missed);

    deadline_tighten(own.deadline, clock_mono_us() + 50000);
    await_call(&own);
    await_call(&node);
    assert_true(own.missed && node.missed);

    deadline_set(own.deadline, DEADLINE_NONE);
    await_call(&own);
    await_call(&node);
    assert_false(own.missed || node.missed);

    deadline_monitor_stop(monitor);
    assert_int_equal(sem_trywait(&own.called), -1);
    deadline_free(own.deadline);
}

static void test_a_callback_that_fails_is_repeated(void **state)
{
    (void)state;
    struct observer own = {.failures = 1};
    sem_init(&own.called, 0, 0);
    struct deadline_monitor *monitor = deadline_monitor_start(NULL, NULL);
    own.deadline = deadline_new("Test", NULL, publish, &own);
    deadline_set(own.deadline, clock_mono_us());
    await_call(&own);
    assert_true(own.missed);
    deadline_free(own.deadline);
    deadline_monitor_stop(monitor);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_clock_decides_without_a_monitor),
    cmocka_unit_test(test_both_changes_are_published),
    cmocka_unit_test(test_a_callback_that_fails_is_repeated),
};
UNIT_MAIN(tests)
