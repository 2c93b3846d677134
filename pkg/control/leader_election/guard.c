/* See guard.h. */
#include "leader_election/guard.h"

#include "base/child.h"
#include "base/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define MESSAGE_MAX 131072

int guard_start(struct guard *guard, int file, const char *final_text, int64_t until_us, struct err *err)
{
    const char *argv[] = {"katena", GUARD_COMMAND, final_text, NULL};
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
        return err_set_errno(err, "start a watchdog");
    *guard = (struct guard){.fd = pair[0]};
    int error =
        guard_extend(guard, until_us) ? child_start_detached(&guard->pid, argv, pair[1], file) : errno;
    close(pair[1]);
    if (!error)
        return 0;
    close(pair[0]);
    guard->pid = 0;
    return err_set(err, ERR_UNAVAILABLE, "start a watchdog: %s", strerror(error));
}

bool guard_extend(const struct guard *guard, int64_t until_us)
{
    return send(guard->fd, &until_us, sizeof(until_us), MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

void guard_set_release(const struct guard *guard, const struct buf *release)
{
    if (release->len > sizeof(int64_t) && release->len < MESSAGE_MAX)
        send(guard->fd, release->data, release->len, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void guard_abandon(const struct guard *guard)
{
    if (guard->pid)
        shutdown(guard->fd, SHUT_RDWR);
}

/* With one direction left open, the guard sees no POLLHUP. */
void guard_end(struct guard *guard)
{
    if (!guard->pid)
        return;
    shutdown(guard->fd, SHUT_WR);
    while (waitpid(guard->pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    close(guard->fd);
    guard->pid = 0;
}

/* Returns whether katena is gone. A message is a deadline, or, if it is longer, a lease release. */
static bool await_deadline(int deadlines, struct buf *release)
{
    static char message[MESSAGE_MAX];
    struct pollfd next = {.fd = deadlines, .events = POLLIN};
    int64_t until_us = 0;
    for (ssize_t len; (len = read(deadlines, message, sizeof(message))) > 0;) {
        if (len == sizeof(until_us)) {
            memcpy(&until_us, message, sizeof(until_us));
        } else {
            buf_clear(release);
            buf_append(release, message, (size_t)len);
        }
        int64_t left_ms = (until_us - clock_mono_us()) / 1000;
        if (poll(&next, 1, until_us == INT64_MAX ? -1 : left_ms > 0 ? (int)left_ms : 0) <= 0)
            return false;
    }
    return next.revents & POLLHUP;
}

int guard_run(int deadlines, int file, const char *final_text, struct buf *release)
{
    bool gone = await_deadline(deadlines, release);
    bool written = pwrite(file, final_text, strlen(final_text), 0) == (ssize_t)strlen(final_text);
    if (!gone || !written)
        buf_clear(release);
    return !written;
}
