/* The watchdog ends a process whose component is stuck, and no other. Each case runs in a child process. */
#include "watchdog_fixture.h"

#include <stdatomic.h>

#define INTERVAL_US 2000
#define ARMED "WATCHDOG_USEC=18000\nWATCHDOG=1"
#define CHECKS_TO_SURVIVE 200 /* more than it takes to abort */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watchdog_probe probe;

static bool never(void *arg)
{
    (void)arg;
    return false;
}

static bool always(void *arg)
{
    (void)arg;
    return true;
}

static void watch(bool (*has_work)(void *))
{
    probe = (struct watchdog_probe){.name = "the component", .lock = &lock, .has_work = has_work};
    watchdog_start(INTERVAL_US);
    watchdog_add(&probe);
}

static void leave_work_undone(void)
{
    watch(always);
    pause();
}

static void keep_the_lock(void)
{
    watch(never);
    pthread_mutex_lock(&lock);
    pause();
}

static void loop_without_end(void)
{
    static atomic_uint rounds;
    watch(always);
    for (;;)
        rounds++;
}

static void stay_in_a_callback(void)
{
    watchdog_start(INTERVAL_US);
    watchdog_enter("the callback");
    watchdog_enter("the callback");
    watchdog_leave();
    pause();
}

static void test_a_stuck_component_ends_the_process(void **state)
{
    (void)state;
    expect_abort(leave_work_undone, "the component");
    expect_abort(keep_the_lock, "the component");
    expect_abort(loop_without_end, "the component");
    expect_abort(stay_in_a_callback, "the callback");
}

static void stay_idle(void)
{
    watch(never);
    await_checks(CHECKS_TO_SURVIVE);
}

/* It always has more to do, and finishes something whenever the watchdog has seen it stalled. */
static bool work_slowly(void *arg)
{
    (void)arg;
    return probe.waiting_checks + probe.running_checks < 3;
}

static void be_slow(void)
{
    watch(work_slowly);
    await_checks(CHECKS_TO_SURVIVE);
}

static void be_removed(void)
{
    watch(never);
    watchdog_remove(&probe);
    pthread_mutex_lock(&lock);
    await_checks(CHECKS_TO_SURVIVE);
}

static void *call_back_once(void *arg)
{
    watchdog_enter("the callback");
    watchdog_leave();
    return arg;
}

static void leave_callbacks(void)
{
    pthread_t thread;
    watchdog_start(INTERVAL_US);
    for (int i = 0; i < 2; i++) /* the second has the memory of the first */
        if (pthread_create(&thread, NULL, call_back_once, NULL) || pthread_join(thread, NULL))
            _exit(1);
    call_back_once(NULL);
    await_checks(CHECKS_TO_SURVIVE);
}

static void test_a_working_process_goes_on(void **state)
{
    (void)state;
    expect_survival(stay_idle);
    expect_survival(be_slow);
    expect_survival(be_removed);
    expect_survival(leave_callbacks);
}

static void read_first_message(void)
{
    char message[TEXT_MAX] = "";
    watch(never);
    if (getenv("NOTIFY_SOCKET") || recv(manager_fd, message, sizeof(message) - 1, 0) < 0 ||
        strcmp(message, ARMED) != 0)
        _exit(1);
}

static void test_it_arms_systemd_and_hides_the_socket(void **state)
{
    (void)state;
    expect_survival(read_first_message);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_stuck_component_ends_the_process),
    cmocka_unit_test(test_a_working_process_goes_on),
    cmocka_unit_test(test_it_arms_systemd_and_hides_the_socket),
};
UNIT_MAIN(tests)
