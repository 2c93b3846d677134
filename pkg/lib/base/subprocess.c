/* See subprocess.h. Its output goes to in-memory files, so nothing has to be read while it runs. */
#include "base/subprocess.h"

#include "base/child.h"
#include "base/mem.h"
#include "base/oom_score.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define GRACE_MS 2000
#define COMPLAINT_MAX 900 /* an Event has room for 1024 */
#define NOT_RUN 127

char *subprocess_find(const char *name)
{
    mem_auto char *self = mem_strdup(child_installed());
    mem_auto char *dirs =
        mem_printf("%s/../libexec/katena:%s:/usr/sbin", dirname(self), getenv("PATH") ?: "/usr/bin");
    char *rest = NULL;
    for (const char *dir = strtok_r(dirs, ":", &rest); dir; dir = strtok_r(NULL, ":", &rest)) {
        char *path = mem_printf("%s/%s", dir, name);
        if (*dir == '/' && access(path, X_OK) == 0)
            return path;
        free(path);
    }
    return NULL;
}

char *subprocess_find_data(const char *name)
{
    mem_auto char *self = mem_strdup(child_installed());
    /* Links are not resolved: an upgrade of the portable installation changes where they lead. */
    mem_auto char *path = mem_printf("%s/share/katena/%s", dirname(dirname(self)), name);
    return access(path, F_OK) == 0 ? mem_strdup(path) : NULL;
}

/* In the child: nothing but system calls. */
static void become(const struct subprocess_call *call, int output, int errors)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    oom_score_unprotect_self();
    dup2(call->input_fd ?: open("/dev/null", O_RDONLY), STDIN_FILENO);
    dup2(output, STDOUT_FILENO);
    dup2(errors, STDERR_FILENO);
    closefrom(STDERR_FILENO + 1);
    if (!call->dir || chdir(call->dir) == 0)
        execve(call->argv[0], (char *const *)(uintptr_t)call->argv,
               call->env ? (char *const *)(uintptr_t)call->env : environ);
    _exit(NOT_RUN);
}

/* False: it had to be ended. */
static bool await_end(const struct subprocess_call *call, pid_t pid, int *status)
{
    struct pollfd fds[] = {{(int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0},
                           {call->cancel_fd ?: -1, POLLIN, 0}};
    const struct timespec timeout = {call->timeout_us / 1000000, call->timeout_us % 1000000 * 1000};
    while (fds[0].fd >= 0 && ppoll(fds, 2, &timeout, NULL) < 0 && errno == EINTR)
        ;
    bool by_itself = fds[0].fd < 0 || fds[0].revents;
    if (!by_itself && kill(pid, SIGTERM) == 0 && poll(fds, 1, GRACE_MS) <= 0)
        kill(pid, SIGKILL);
    while (waitpid(pid, status, 0) < 0 && errno == EINTR)
        ;
    if (fds[0].fd >= 0)
        close(fds[0].fd);
    return by_itself;
}

/* One line of ASCII, whatever was printed. */
static int complaint(const struct subprocess_call *call, int errors, int status, struct err *err)
{
    char text[COMPLAINT_MAX];
    off_t size = lseek(errors, 0, SEEK_END);
    ssize_t n = pread(errors, text, sizeof(text), size > COMPLAINT_MAX ? size - COMPLAINT_MAX : 0);
    for (ssize_t i = 0; i < n; i++)
        if (!isascii(text[i]) || !isgraph(text[i]))
            text[i] = ' ';
    while (n > 0 && text[n - 1] == ' ')
        n--;
    if (n > 0)
        return err_set(err, ERR_INVALID, "%.*s", (int)n, text);
    return WIFEXITED(status)
               ? err_set(err, ERR_INVALID, "%s exited with status %d", call->argv[0], WEXITSTATUS(status))
               : err_set(err, ERR_INVALID, "%s was killed by signal %d", call->argv[0], WTERMSIG(status));
}

static int run(const struct subprocess_call *call, int output, int errors, struct err *err)
{
    int status = 0;
    pid_t pid = output >= 0 && errors >= 0 ? fork() : -1;
    if (pid < 0)
        return err_set_errno(err, "cannot run %s", call->argv[0]);
    if (pid == 0)
        become(call, output, errors);
    if (!await_end(call, pid, &status))
        return err_set(err, ERR_TIMEOUT, "%s did not finish in time", call->argv[0]);
    return status ? complaint(call, errors, status, err) : 0;
}

int subprocess_run(const struct subprocess_call *call, struct buf *out, struct err *err)
{
    int output = memfd_create("output", MFD_CLOEXEC), errors = memfd_create("errors", MFD_CLOEXEC);
    int rc = run(call, output, errors, err);
    char block[4096];
    for (ssize_t n, at = 0; out && (n = pread(output, block, sizeof(block), at)) > 0; at += n)
        buf_append(out, block, (size_t)n);
    if (output >= 0)
        close(output);
    if (errors >= 0)
        close(errors);
    return rc;
}

pid_t subprocess_start(const struct subprocess_call *call, int output)
{
    pid_t pid = fork();
    if (pid == 0)
        become(call, output, output);
    return pid;
}
