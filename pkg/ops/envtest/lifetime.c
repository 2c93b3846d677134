/* See lifetime.h. */
#include "envtest/lifetime.h"

#include "base/log.h"
#include "base/tree_remove.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#define TEMPORARY_PREFIX "k8s_test_framework_"

static sigset_t ending_signals(void)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGHUP);
    return signals;
}

/* Not PR_SET_PDEATHSIG: that fires when the parent's thread ends, which Go does at any time. */
int lifetime_begin(struct lifetime *out, struct err *err)
{
    const sigset_t signals = ending_signals();
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    out->signal_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (out->signal_fd < 0)
        return err_set_errno(err, "cannot wait for signals");
    out->parent_fd = (int)syscall(SYS_pidfd_open, getppid(), 0);
    return 0;
}

bool lifetime_await(struct lifetime *lifetime)
{
    struct pollfd sources[] = {{.fd = lifetime->signal_fd, .events = POLLIN},
                               {.fd = lifetime->parent_fd, .events = POLLIN}};
    struct signalfd_siginfo caught;
    const sigset_t signals = ending_signals();
    while (poll(sources, 2, -1) < 0 && errno == EINTR)
        continue;
    while (read(lifetime->signal_fd, &caught, sizeof(caught)) > 0)
        continue;
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    close(lifetime->signal_fd);
    if (lifetime->parent_fd >= 0)
        close(lifetime->parent_fd);
    return sources[1].revents;
}

void lifetime_remove_temporary(const char *path)
{
    const char *slash = path ? strrchr(path, '/') : NULL;
    if (slash && !strncmp(slash + 1, TEMPORARY_PREFIX, strlen(TEMPORARY_PREFIX)) && tree_remove(path))
        log_warn("envtest", "cannot remove %s: %s", path, strerror(errno));
}
