/* A mutex for each string. */
#include "unit.h"

#include "base/keyed_mutex.h"
#include "base/thread.h"

#include <sched.h>

enum { THREADS = 6, KEYS = 2, ROUNDS = 100 };

static struct keyed_mutex mutex;
static int counts[KEYS];

static void test_keys_are_independent_and_copied(void **state)
{
    (void)state;
    char key[] = "a";
    keyed_mutex_init(&mutex);
    keyed_mutex_lock(&mutex, key);
    key[0] = 'b';
    assert_false(keyed_mutex_try_lock(&mutex, "a", 0));
    assert_false(keyed_mutex_try_lock(&mutex, "a", 1000));
    assert_true(keyed_mutex_try_lock(&mutex, "b", 0));
    keyed_mutex_lock(&mutex, "");
    keyed_mutex_unlock(&mutex, "a");
    assert_false(keyed_mutex_try_lock(&mutex, "b", 0));
    assert_true(keyed_mutex_try_lock(&mutex, "a", 0));
    keyed_mutex_unlock(&mutex, "b");
    keyed_mutex_unlock(&mutex, "");
    keyed_mutex_unlock(&mutex, "a");
    keyed_mutex_destroy(&mutex);
}

/* Each key has threads that wait with a timeout, and threads that wait without. */
static void increment(void *arg, size_t thread)
{
    (void)arg;
    const char key[] = {(char)('a' + thread % KEYS), 0};
    for (int i = 0; i < ROUNDS; i++) {
        if (thread >= KEYS)
            keyed_mutex_lock(&mutex, key);
        else if (!keyed_mutex_try_lock(&mutex, key, INT64_C(3600000000)))
            return;
        int seen = counts[thread % KEYS];
        sched_yield();
        counts[thread % KEYS] = seen + 1;
        keyed_mutex_unlock(&mutex, key);
    }
}

static void test_one_thread_at_a_time_has_a_key(void **state)
{
    (void)state;
    keyed_mutex_init(&mutex);
    thread_parallel_for(THREAD("test"), THREADS, THREADS, increment, NULL);
    keyed_mutex_destroy(&mutex);
    for (int i = 0; i < KEYS; i++)
        assert_int_equal(counts[i], THREADS / KEYS * ROUNDS);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_keys_are_independent_and_copied),
    cmocka_unit_test(test_one_thread_at_a_time_has_a_key),
};
UNIT_MAIN(tests)
