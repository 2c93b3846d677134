/* Runs a function that starts the watchdog in a child process, and checks whether that is aborted. */
#ifndef KATENA_TEST_WATCHDOG_FIXTURE_H
#define KATENA_TEST_WATCHDOG_FIXTURE_H

#include "unit.h"

#include "base/fatal_signal.h"
#include "base/mem.h"
#include "base/watchdog.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define TEXT_MAX 512
#define CHILD_LIMIT_S 60

static int manager_fd; /* in the place of systemd's socket */

static inline void await_checks(int count)
{
    char message[TEXT_MAX];
    while (count--)
        if (recv(manager_fd, message, sizeof(message), 0) < 0)
            _exit(1);
}

/* Returns the child's status. errors: what it has printed. */
static inline int run_watched(void (*component)(void), char errors[TEXT_MAX])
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
        alarm(CHILD_LIMIT_S);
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

static inline void expect_abort(void (*component)(void), const char *name)
{
    char errors[TEXT_MAX];
    int status = run_watched(component, errors);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    mem_auto char *expected = mem_printf("%s has made no progress", name);
    assert_non_null(strstr(errors, expected));
    assert_non_null(strstr(errors, "fatal signal SIGABRT in thread watchdog\n"));
}

static inline void expect_survival(void (*component)(void))
{
    char errors[TEXT_MAX];
    assert_int_equal(run_watched(component, errors), 0);
    assert_string_equal(errors, "");
}

#endif
