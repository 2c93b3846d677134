/* Libraries that are loaded late. Each call is made by a process of its own, for which it is the first. */
#include "unit.h"

#include "base/deferred.h"
#include "deferred_library.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LIBRARY "libdeferred_library.so"
#define THREADS 8

static bool is_loaded(void)
{
    return dlopen(LIBRARY, RTLD_LAZY | RTLD_NOLOAD) != NULL;
}

static int status_of(bool (*holds)(void))
{
    int status;
    if (!deferred_functions[0].name) /* this build has no stubs */
        skip();
    pid_t pid = fork();
    if (pid == 0)
        _exit(is_loaded() || !holds() || !is_loaded());
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static bool arguments_arrive(void)
{
    bool arrive = true;
    for (int call = 0; call < 2; call++) {
        struct late_text text = late_print("%d %d %d %d %d %d %d %d %s %g %g %g %g %g %g %g %g %g", 1, 2, 3,
                                           4, 5, 6, 7, 8, "and", .1, .2, .3, .4, .5, .6, .7, .8, .9);
        arrive &= !strcmp(text.bytes, "1 2 3 4 5 6 7 8 and 0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9");
    }
    return arrive;
}

static bool errno_stays(void)
{
    errno = ENOSPC;
    return late_errno() == ENOSPC;
}

static void *call_with_others(void *barrier)
{
    pthread_barrier_wait(barrier);
    return late_twice(21) == 42 ? barrier : NULL;
}

static bool all_are_answered(void)
{
    pthread_barrier_t barrier;
    pthread_t threads[THREADS];
    void *answered = &barrier;
    pthread_barrier_init(&barrier, NULL, THREADS);
    for (int i = 0; i < THREADS; i++)
        pthread_create(&threads[i], NULL, call_with_others, &barrier);
    for (int i = 0; i < THREADS && answered; i++)
        pthread_join(threads[i], &answered);
    return answered;
}

static void test_the_first_call_loads(void **state)
{
    (void)state;
    assert_int_equal(status_of(arguments_arrive), 0);
    assert_int_equal(status_of(errno_stays), 0);
    assert_int_equal(status_of(all_are_answered), 0);
}

static bool calls_what_is_gone(void)
{
    for (struct deferred_function *function = deferred_functions; function->name; function++)
        function->library = "libgone.so.1";
    return late_twice(1);
}

static void test_a_call_without_its_library_ends_the_process(void **state)
{
    (void)state;
    assert_int_equal(status_of(calls_what_is_gone), 127);
}

static void test_the_check_loads_nothing(void **state)
{
    (void)state;
    struct err err;
    bool before = is_loaded();
    assert_int_equal(deferred_check(deferred_functions, &err), 0);
    assert_int_equal(is_loaded(), before);
}

static void test_the_check_names_what_is_missing(void **state)
{
    (void)state;
    static const struct {
        const char *library, *name, *version, *told;
    } cases[] = {{"libgone.so.1", "late_twice", "", "libgone.so.1"},
                 {LIBRARY, "late_thrice", "", "late_thrice"},
                 {"libc.so.6", "puts", "GLIBC_99", "GLIBC_99"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct err err;
        struct deferred_function functions[] = {
            {.library = LIBRARY, .name = "late_twice", .version = ""},
            {.library = cases[i].library, .name = cases[i].name, .version = cases[i].version},
            {.name = NULL}};
        assert_int_equal(deferred_check(functions, &err), ERR_UNAVAILABLE);
        assert_non_null(strstr(err.message, cases[i].told));
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_first_call_loads),
    cmocka_unit_test(test_a_call_without_its_library_ends_the_process),
    cmocka_unit_test(test_the_check_loads_nothing),
    cmocka_unit_test(test_the_check_names_what_is_missing),
};
UNIT_MAIN(tests)
