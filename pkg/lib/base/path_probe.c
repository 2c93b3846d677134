/* See path_probe.h. */
#include "base/path_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#define TIMEOUT_S 5

/* It keeps no descriptor but the pipe, so that it holds no lock or socket if it hangs. */
static _Noreturn void probe(const char *path, int pipe_end)
{
    struct statfs fs;
    sigset_t none;
    dup2(pipe_end, STDIN_FILENO);
    closefrom(STDIN_FILENO + 1);
    signal(SIGALRM, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    alarm(2 * TIMEOUT_S);
    _exit(statfs(path, &fs) != 0);
}

/* The probe is a grandchild, so nobody here has to wait for its end. The pipe closes when it exits. */
bool path_responds(const char *path)
{
    int ends[2], ready;
    if (pipe2(ends, O_CLOEXEC))
        return true;
    pid_t child = fork();
    if (child == 0) {
        if (fork() == 0)
            probe(path, ends[1]);
        _exit(0);
    }
    close(ends[1]);
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
        ;
    do
        ready = poll(&(struct pollfd){ends[0], POLLIN, 0}, 1, TIMEOUT_S * 1000);
    while (ready < 0 && errno == EINTR);
    close(ends[0]);
    return ready != 0;
}
