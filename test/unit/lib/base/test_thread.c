/* Starting threads, parallel-for, and the owning thread. */
#include "unit.h"

#include "base/thread.h"

#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <unistd.h>

/* No address space has room for it, so no thread can be started. */
#define IMPOSSIBLE_STACK (SIZE_MAX / 4)

struct observed {
    char name[16];
    size_t stack_size;
    sigset_t blocked;
    int nice;
};

static void *observe(void *arg)
{
    struct observed *seen = arg;
    pthread_attr_t attributes;
    pthread_getname_np(pthread_self(), seen->name, sizeof(seen->name));
    pthread_getattr_np(pthread_self(), &attributes);
    pthread_attr_getstacksize(&attributes, &seen->stack_size);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_BLOCK, NULL, &seen->blocked);
    seen->nice = getpriority(PRIO_PROCESS, (id_t)gettid());
    return seen;
}

static struct observed start_and_observe(const struct thread_options *options)
{
    struct observed seen;
    pthread_t thread;
    void *result;
    assert_int_equal(thread_start(&thread, options, observe, &seen, NULL), 0);
    assert_int_equal(pthread_join(thread, &result), 0);
    assert_ptr_equal(result, &seen);
    return seen;
}

static void test_a_thread_has_its_name_stack_and_priority(void **state)
{
    (void)state;
    const size_t size = (size_t)64 << 20;
    int nice = getpriority(PRIO_PROCESS, 0);
    struct observed seen = start_and_observe(THREAD("plain"));
    assert_string_equal(seen.name, "plain");
    assert_int_equal(seen.nice, nice);
    seen = start_and_observe(THREAD("a-name-that-is-too-long", .stack_size = size, .nice = 1));
    assert_string_equal(seen.name, "a-name-that-is-");
    assert_in_range(seen.stack_size, size, 2 * size);
    assert_int_equal(seen.nice, nice < 19 ? nice + 1 : 19);
    assert_int_equal(getpriority(PRIO_PROCESS, 0), nice);
}

static void test_signals_are_blocked_in_the_new_thread_only(void **state)
{
    (void)state;
    sigset_t own;
    sigemptyset(&own);
    sigaddset(&own, SIGUSR2);
    pthread_sigmask(SIG_SETMASK, &own, NULL);
    for (enum thread_signals which = THREAD_BLOCK_NONE; which <= THREAD_BLOCK_ALL; which++) {
        struct observed seen = start_and_observe(THREAD("masked", .signals = which));
        assert_true(sigismember(&seen.blocked, SIGUSR2));
        assert_int_equal(sigismember(&seen.blocked, SIGPIPE), which != THREAD_BLOCK_NONE);
        assert_int_equal(sigismember(&seen.blocked, SIGTERM), which == THREAD_BLOCK_ALL);
        pthread_sigmask(SIG_BLOCK, NULL, &own);
        assert_false(sigismember(&own, SIGPIPE));
    }
}

static void *post(void *semaphore)
{
    sem_post(semaphore);
    return NULL;
}

static void test_a_start_runs_the_function_or_fails(void **state)
{
    (void)state;
    static sem_t ran;
    struct err err;
    sem_init(&ran, 0, 0);
    assert_int_equal(thread_start(NULL, THREAD("huge", .stack_size = IMPOSSIBLE_STACK), post, &ran, &err),
                     ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, "cannot start thread \"huge\": "));
    assert_int_equal(sem_trywait(&ran), -1);
    assert_int_equal(thread_start(NULL, THREAD("detached"), post, &ran, &err), 0);
    sem_wait(&ran);
}

enum { ITEMS = 60, WIDTH = 4 };

struct loop {
    pthread_barrier_t *together; /* NULL: the calls do not wait for each other */
    atomic_int calls[ITEMS], inside;
    atomic_bool too_wide;
};

static void visit(void *arg, size_t i)
{
    struct loop *loop = arg;
    if (++loop->inside > WIDTH)
        loop->too_wide = true;
    if (loop->together)
        pthread_barrier_wait(loop->together);
    loop->inside--;
    loop->calls[i]++;
}

static void assert_each_once(const struct loop *loop, size_t count)
{
    assert_false(loop->too_wide);
    for (size_t i = 0; i < ITEMS; i++)
        assert_int_equal(loop->calls[i], i < count);
}

static void test_parallel_for_is_as_wide_as_asked(void **state)
{
    (void)state;
    pthread_barrier_t together;
    struct loop loop = {.together = &together};
    pthread_barrier_init(&together, NULL, WIDTH);
    thread_parallel_for(THREAD("loop"), ITEMS, WIDTH, visit, &loop);
    assert_each_once(&loop, ITEMS);
    pthread_barrier_destroy(&together);
}

static void test_parallel_for_makes_each_call_once(void **state)
{
    (void)state;
    for (size_t count = 0; count <= WIDTH + 1; count++) {
        for (size_t width = 0; width <= WIDTH; width++) {
            struct loop loop = {0}, without_threads = {0};
            thread_parallel_for(THREAD("loop"), count, width, visit, &loop);
            assert_each_once(&loop, count);
            thread_parallel_for(THREAD("huge", .stack_size = IMPOSSIBLE_STACK), count, width, visit,
                                &without_threads);
            assert_each_once(&without_threads, count);
        }
    }
}

static void *claim(void *owner)
{
    return thread_owner_claim(owner) ? owner : NULL;
}

static bool another_thread_claims(struct thread_owner *owner)
{
    pthread_t thread;
    void *result;
    thread_start_or_abort(&thread, THREAD("other"), claim, owner);
    pthread_join(thread, &result);
    return result;
}

static void test_the_first_user_owns_until_it_releases(void **state)
{
    (void)state;
    struct thread_owner owner = {0};
    assert_true(thread_owner_claim(&owner));
    assert_false(another_thread_claims(&owner));
    THREAD_ASSERT_OWNER(&owner);
    thread_owner_release(&owner);
    assert_true(another_thread_claims(&owner));
    assert_false(thread_owner_claim(&owner));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_thread_has_its_name_stack_and_priority),
    cmocka_unit_test(test_signals_are_blocked_in_the_new_thread_only),
    cmocka_unit_test(test_a_start_runs_the_function_or_fails),
    cmocka_unit_test(test_parallel_for_is_as_wide_as_asked),
    cmocka_unit_test(test_parallel_for_makes_each_call_once),
    cmocka_unit_test(test_the_first_user_owns_until_it_releases),
};
UNIT_MAIN(tests)
