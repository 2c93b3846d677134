/* The thread pool on real threads. test/sim/pool explores its interleavings and timers. */
#include "unit.h"

#include "base/clock.h"
#include "base/thread_pool.h"

#include <semaphore.h>
#include <stdatomic.h>

enum { TASKS = 12 };
#define HOUR_US INT64_C(3600000000)

static sem_t done, proceed;
static pthread_barrier_t together;

static struct pool *make_pool(struct pool_options options)
{
    sem_init(&done, 0, 0);
    sem_init(&proceed, 0, 0);
    options.thread.name = "test";
    return pool_new(&options);
}

static void await_done(int count)
{
    while (count--)
        sem_wait(&done);
}

static int64_t meet_the_others(struct task *task)
{
    (void)task;
    pthread_barrier_wait(&together);
    sem_post(&done);
    return POOL_NEVER;
}

static void test_no_task_waits_for_one_that_blocks(void **state)
{
    (void)state;
    struct pool *pool = make_pool((struct pool_options){.threads_max = TASKS});
    struct task tasks[TASKS];
    pthread_barrier_init(&together, NULL, TASKS);
    for (int i = 0; i < TASKS; i++) {
        task_init(&tasks[i], meet_the_others, NULL);
        assert_true(pool_schedule(pool, &tasks[i], clock_mono_us() + INT64_C(2000) * i));
    }
    await_done(TASKS);
    pool_free(pool);
    pthread_barrier_destroy(&together);
}

struct counter {
    struct task task;
    int64_t due_us;
    int runs; /* not atomic: the pool orders the runs */
    bool early;
};

static int64_t count_to_ten(struct task *task)
{
    struct counter *counter = (struct counter *)task;
    counter->early |= clock_mono_us() < counter->due_us;
    counter->due_us = clock_mono_us() + 3000;
    return ++counter->runs < 10 ? counter->due_us : POOL_RELEASE;
}

static void report_release(struct task *task)
{
    (void)task;
    sem_post(&done);
}

static void test_a_period_may_exceed_the_idle_time_of_threads(void **state)
{
    (void)state;
    struct pool *pool = make_pool((struct pool_options){.threads_max = 4, .idle_us = 1000, .keep_one = true});
    struct counter counters[TASKS] = {0};
    for (int i = 0; i < TASKS; i++) {
        task_init(&counters[i].task, count_to_ten, report_release);
        pool_schedule(pool, &counters[i].task, 0);
    }
    await_done(TASKS);
    pool_free(pool);
    for (int i = 0; i < TASKS; i++) {
        assert_int_equal(counters[i].runs, 10);
        assert_false(counters[i].early);
    }
}

static int64_t run_for_ever(struct task *task)
{
    if (++((struct counter *)task)->runs == 100)
        sem_post(&done);
    return 0;
}

static void test_cancel_ends_a_task_that_is_always_due(void **state)
{
    (void)state;
    struct pool *pool = make_pool((struct pool_options){.threads_max = 2});
    struct counter busy = {0}, late = {0};
    task_init(&busy.task, run_for_ever, NULL);
    task_init(&late.task, run_for_ever, NULL);
    pool_schedule(pool, &busy.task, 0);
    pool_schedule(pool, &late.task, clock_mono_us() + HOUR_US);
    await_done(1);
    pool_cancel(pool, &busy.task);
    int runs = busy.runs;
    pool_free(pool);
    assert_int_equal(busy.runs, runs);
    assert_int_equal(late.runs, 0);
}

static void report_empty(void)
{
    sem_post(&done);
}

static int64_t count_once(struct task *task)
{
    ((struct counter *)task)->runs++;
    return POOL_NEVER;
}

static void test_an_idle_pool_ends_its_threads_and_begins_again(void **state)
{
    (void)state;
    struct pool *pool =
        make_pool((struct pool_options){.threads_max = 2, .idle_us = 1000, .on_empty = report_empty});
    struct counter counter = {0};
    task_init(&counter.task, count_once, NULL);
    for (int round = 1; round <= 3; round++) {
        pool_schedule(pool, &counter.task, 0);
        await_done(1);
        assert_int_equal(counter.runs, round);
    }
    pool_free(pool);
}

static void wait_and_count(void *count)
{
    sem_wait(&proceed);
    ++*(atomic_int *)count;
}

static void test_spawn_is_bounded_and_stop_waits_for_it(void **state)
{
    (void)state;
    struct pool *pool = make_pool((struct pool_options){.threads_max = 2});
    atomic_int count = 0;
    assert_int_equal(pool_spawn(pool, wait_and_count, &count, NULL), 0);
    assert_int_equal(pool_spawn(pool, wait_and_count, &count, NULL), 0);
    assert_int_equal(pool_spawn(pool, wait_and_count, &count, NULL), ERR_TOO_MANY);
    sem_post(&proceed);
    sem_post(&proceed);
    pool_stop(pool);
    assert_int_equal(count, 2);
    assert_int_equal(pool_spawn(pool, wait_and_count, &count, NULL), ERR_GONE);
    pool_free(pool);
}

static void test_a_pool_without_threads_says_so(void **state)
{
    (void)state;
    struct pool *pool = make_pool((struct pool_options){.thread.stack_size = SIZE_MAX / 4, .threads_max = 2});
    struct counter counter = {0};
    task_init(&counter.task, count_once, NULL);
    assert_false(pool_schedule(pool, &counter.task, 0));
    assert_int_equal(pool_spawn(pool, wait_and_count, NULL, NULL), ERR_UNAVAILABLE);
    pool_free(pool);
    assert_int_equal(counter.runs, 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_no_task_waits_for_one_that_blocks),
    cmocka_unit_test(test_a_period_may_exceed_the_idle_time_of_threads),
    cmocka_unit_test(test_cancel_ends_a_task_that_is_always_due),
    cmocka_unit_test(test_an_idle_pool_ends_its_threads_and_begins_again),
    cmocka_unit_test(test_spawn_is_bounded_and_stop_waits_for_it),
    cmocka_unit_test(test_a_pool_without_threads_says_so),
};
UNIT_MAIN(tests)
