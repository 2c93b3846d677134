/* The watchdog ends a process whose component is stuck, and no other. Each case runs in a child process. */
#include "unit.h"

#include "base/fatal_signal.h"
#include "base/watchdog.h"

#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define INTERVAL_US 2000
#define ARMED "WATCHDOG_USEC=18000\nWATCHDOG=1"
#define CHECKS_TO_SURVIVE 200 /* more than it takes to abort */
#define TEXT_MAX 512

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watchdog_probe probe;
static int manager_fd; /* in the place of systemd's socket */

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

static void await_checks(int count)
{
    char message[TEXT_MAX];
    while (count--)
        if (recv(manager_fd, message, sizeof(message), 0) < 0)
            _exit(1);
}

/* Returns the child's status. errors: what it has printed. */
static int run(void (*component)(void), char errors[TEXT_MAX])
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char *name = address.sun_path;
    int status, output[2];
    int len = snprintf(name, sizeof(address.sun_path), "@katena-test-watchdog-%d", (int)getpid());
    setenv("NOTIFY_SOCKET", name, 1);
    name[0] = '\0';
    manager_fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    assert_int_equal(bind(manager_fd, (struct sockaddr *)&address, sizeof(address.sun_family) + len), 0);
    assert_int_equal(pipe(output), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(output[1], STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        fatal_signal_log();
        component();
        watchdog_stop();
        _exit(0);
    }
    close(output[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    ssize_t got = read(output[0], errors, TEXT_MAX - 1);
    errors[got > 0 ? got : 0] = '\0';
    close(output[0]);
    close(manager_fd);
    return status;
}

static void expect_abort(void (*component)(void))
{
    char errors[TEXT_MAX];
    int status = run(component, errors);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_non_null(strstr(errors, "the component has made no progress"));
    assert_non_null(strstr(errors, "fatal signal SIGABRT in thread watchdog\n"));
}

static void expect_survival(void (*component)(void))
{
    char errors[TEXT_MAX];
    assert_int_equal(run(component, errors), 0);
    assert_string_equal(errors, "");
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

static void test_a_stuck_component_ends_the_process(void **state)
{
    (void)state;
    expect_abort(leave_work_undone);
    expect_abort(keep_the_lock);
    expect_abort(loop_without_end);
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

static void test_a_working_process_goes_on(void **state)
{
    (void)state;
    expect_survival(stay_idle);
    expect_survival(be_slow);
    expect_survival(be_removed);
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
