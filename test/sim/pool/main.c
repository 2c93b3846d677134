/*
 * poolsim [FIRST [COUNT]]: runs pkg/lib/base/thread_pool.c on fibers, in virtual time. A seed chooses the
 * pool's options, what its callers and tasks do, which starts of threads fail, and which thread runs next.
 *
 * Everything happens at whole ticks, so many things happen at once. Between two ticks all threads wait, and
 * the pool is compared with a model: a lost wake-up is a task that is due and waits for no reason. A fiber is
 * not preempted between an unlock and its next lock, so the model changes atomically with the pool.
 */
#include "system.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread_pool.h"

#include <stdio.h>

#define TICK INT64_C(10)
#define TASKS_MAX 6
#define CALLERS_MAX 3
#define CALLS_MAX 12
#define SETTLE_US (150 * TICK) /* more than a timer and the idle time, or all runs of all tasks in a row */
#define CALLER_LIMIT_US (5000 * TICK)

enum habit { HABIT_ORDINARY, HABIT_ALWAYS_DUE, HABIT_RELEASES };

struct modelled {
    struct task task;
    enum habit habit;
    int64_t due_us;
    int cancels; /* in progress */
    bool running, released;
};

static struct world {
    uint64_t seed;
    struct pool_options options;
    struct pool *pool;
    struct modelled tasks[TASKS_MAX];
    int task_count;
    int threads, busy; /* busy: in a task, a release or a spawned function */
    int spawns_owed;
    bool starts_fail, start_has_failed, empty_reported;
    bool winding_down, stopping, stopped, over;
} world;

static long runs;

static void require(bool holds, const char *otherwise)
{
    if (holds)
        return;
    printf("seed %ju violated: %s\n", (uintmax_t)world.seed, otherwise);
    exit(1);
}

/* Mostly short, but also around and beyond the idle time of threads. */
static int64_t some_ticks(void)
{
    return dice_between(&chance, 0, dice_one_in(&chance, 3) ? 12 : 2) * TICK;
}

/* ---- the system ---- */

int64_t system_deadline_us(clockid_t clock, const struct timespec *until)
{
    require(clock == CLOCK_MONOTONIC, "a timer depends on the wall clock");
    return until->tv_sec * SECOND + until->tv_nsec / 1000;
}

WRAP(int64_t, clock_mono_us, void)
{
    return now_us();
}

WRAP(void, log_write, enum log_level level, const char *component, const char *format, ...)
{
    (void)level, (void)component, (void)format;
}

struct counted {
    void *(*fn)(void *);
    void *arg;
};

static _Thread_local bool on_pool_thread;

static void *counted_main(void *arg)
{
    mem_auto struct counted *counted = arg;
    on_pool_thread = true;
    counted->fn(counted->arg);
    world.threads--;
    return NULL;
}

WRAP(int, thread_start, pthread_t *thread, const struct thread_options *options, void *(*fn)(void *),
     void *arg, struct err *err)
{
    if (world.starts_fail && dice_one_in(&chance, 2)) {
        world.start_has_failed = true;
        return err_set(err, ERR_UNAVAILABLE, "injected");
    }
    world.threads++;
    world.empty_reported = false;
    struct counted counted = {fn, arg};
    return __real_thread_start(thread, options, counted_main, mem_dup(&counted, sizeof(counted)), err);
}

/* ---- what runs on the pool ---- */

static void block(int64_t us)
{
    require(on_pool_thread && !world.stopped, "work runs outside the pool");
    world.busy++;
    fiber_sleep(us);
    world.busy--;
}

static void expect_at(struct modelled *m, int64_t due_us)
{
    if (due_us < m->due_us && !m->released)
        m->due_us = due_us;
}

static void schedule_one(void)
{
    struct modelled *m = &world.tasks[dice_between(&chance, 0, world.task_count - 1)];
    int64_t due_us = dice_one_in(&chance, 2) ? 0 : now_us() + some_ticks();
    pool_schedule(world.pool, &m->task, due_us);
    expect_at(m, due_us);
}

static int64_t choose_next_run(const struct modelled *m)
{
    if (world.winding_down)
        return POOL_NEVER;
    if (m->habit == HABIT_ALWAYS_DUE)
        return now_us();
    if (m->habit == HABIT_RELEASES && dice_one_in(&chance, 3))
        return POOL_RELEASE;
    return dice_one_in(&chance, 2) ? POOL_NEVER : now_us() + some_ticks();
}

static int64_t run(struct task *task)
{
    struct modelled *m = (struct modelled *)task;
    require(!m->running, "a task runs on two threads");
    require(!m->released && m->due_us <= now_us(), "a task runs that is not due");
    m->running = true;
    m->due_us = POOL_NEVER;
    runs++;
    block(some_ticks() + (m->habit == HABIT_ALWAYS_DUE ? TICK : 0));
    if (!world.winding_down && dice_one_in(&chance, 6))
        schedule_one();
    int64_t next_us = choose_next_run(m);
    m->running = false;
    m->released = next_us == POOL_RELEASE;
    if (m->released)
        m->due_us = POOL_NEVER;
    expect_at(m, next_us);
    return next_us;
}

static void release(struct task *task)
{
    require(((struct modelled *)task)->released, "a task is released that has not asked for it");
    block(some_ticks());
}

static void run_spawned(void *arg)
{
    (void)arg;
    block(some_ticks());
    world.spawns_owed--;
}

static void on_empty(void)
{
    world.empty_reported = true;
}

/* ---- callers ---- */

static void cancel_one(void)
{
    struct modelled *m = &world.tasks[dice_between(&chance, 0, world.task_count - 1)];
    if (m->habit == HABIT_RELEASES)
        return;
    m->cancels++;
    pool_cancel(world.pool, &m->task);
    require(!m->running, "a cancelled task still runs");
    m->cancels--;
    m->due_us = POOL_NEVER;
}

static void *caller_main(void *arg)
{
    for (int64_t calls = dice_between(&chance, 1, CALLS_MAX); calls > 0; calls--) {
        fiber_sleep(some_ticks());
        int64_t what = dice_between(&chance, 0, 9);
        if (what == 0)
            world.spawns_owed += !pool_spawn(world.pool, run_spawned, NULL, NULL);
        else if (what == 1)
            cancel_one();
        else
            schedule_one();
    }
    return arg;
}

/* ---- checks ---- */

static void check_at_rest(void)
{
    require(world.threads <= world.options.threads_max, "there are too many threads");
    int available = world.start_has_failed ? world.threads : world.options.threads_max;
    if (world.stopping || world.busy == available)
        return;
    for (const struct modelled *m = world.tasks; m < world.tasks + world.task_count; m++)
        require(m->running || m->cancels || m->due_us > now_us(), "a due task waits");
}

static void *checker_main(void *arg)
{
    for (fiber_sleep(TICK / 2); !world.over; fiber_sleep(TICK))
        check_at_rest();
    return arg;
}

static void wind_down(void)
{
    world.starts_fail = false;
    world.winding_down = true;
    for (struct modelled *m = world.tasks; m < world.tasks + world.task_count; m++) {
        if (m->due_us == POOL_NEVER || !world.start_has_failed)
            continue;
        int64_t due_us = m->due_us;
        bool has_thread = pool_schedule(world.pool, &m->task, due_us);
        expect_at(m, due_us);
        require(has_thread || m->released, "the pool does not recover from a failed start");
    }
    bool had_threads = world.threads > 0;
    fiber_sleep(2 * SETTLE_US);
    for (const struct modelled *m = world.tasks; m < world.tasks + world.task_count; m++)
        require(m->due_us == POOL_NEVER, "a due task waits for ever");
    require(world.threads == (had_threads && world.options.keep_one), "an idle pool has the wrong size");
    require(!had_threads || world.options.keep_one || world.empty_reported, "on_empty is not called");
}

static void stop(void)
{
    world.stopping = true;
    pool_stop(world.pool);
    world.stopped = true;
    require(!world.threads && !world.spawns_owed, "pool_stop returns too early");
}

/* ---- one seed ---- */

static void make_world(uint64_t seed)
{
    static const int limits[] = {1, 2, 3, 16};
    chance.state = seed;
    world = (struct world){.seed = seed, .options = {.thread.name = "pool", .on_empty = on_empty}};
    world.options.threads_max = limits[dice_between(&chance, 0, 3)];
    world.options.idle_us = dice_between(&chance, 0, 2) * 2 * TICK;
    world.options.keep_one = dice_one_in(&chance, 2);
    world.starts_fail = dice_one_in(&chance, 5);
    world.task_count = (int)dice_between(&chance, 1, TASKS_MAX);
    world.pool = pool_new(&world.options);
    for (struct modelled *m = world.tasks; m < world.tasks + world.task_count; m++) {
        task_init(&m->task, run, release);
        m->due_us = POOL_NEVER;
        if (dice_one_in(&chance, 4))
            m->habit = dice_one_in(&chance, 2) ? HABIT_ALWAYS_DUE : HABIT_RELEASES;
    }
}

static void run_seed(uint64_t seed)
{
    make_world(seed);
    struct fiber *checker = fiber_spawn(NULL, checker_main, NULL), *callers[CALLERS_MAX];
    int64_t caller_count = dice_between(&chance, 1, CALLERS_MAX);
    for (int i = 0; i < caller_count; i++)
        callers[i] = fiber_spawn(NULL, caller_main, &world);
    if (dice_one_in(&chance, 4)) {
        fiber_sleep(some_ticks() * 3);
        stop();
    }
    for (int i = 0; i < caller_count; i++)
        require(fiber_join(callers[i], now_us() + CALLER_LIMIT_US), "a call does not return");
    if (!world.stopped) {
        wind_down();
        stop();
    }
    pool_free(world.pool);
    world.over = true;
    fiber_join(checker, NEVER);
    fiber_sleep(TICK / 2);
}

int main(int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : 10000;
    fibers_begin(first);
    for (uint64_t seed = first; seed < first + count; seed++)
        run_seed(seed);
    printf("%ju seeds, %ld runs of tasks, no violation\n", (uintmax_t)count, runs);
    return 0;
}
