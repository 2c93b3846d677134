/*
 * Descriptors are the kernel's, but nobody blocks in it: a fiber that polls is woken by the call that may
 * have made its descriptor ready. That covers eventfds and socket pairs. See system.h.
 */
#include "system.h"

#include <assert.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/socket.h>

#define DESCRIPTORS_MAX 1024
#define POLLED_MAX 8

/* On the stack of a fiber in poll. That of a killed fiber stays valid. */
struct poller {
    struct wait_queue *wake;
    struct poller *next;
};

static struct descriptor {
    struct poller *pollers;
    int other_end; /* of a socket pair; 0: it is none */
    bool blocks;   /* the other end is in a child process */
    const struct host *locked_by;
} descriptors[DESCRIPTORS_MAX];

static struct descriptor *descriptor(int fd)
{
    static struct descriptor ignored;
    assert(fd < DESCRIPTORS_MAX);
    return fd < 0 ? &ignored : &descriptors[fd];
}

static void wake_pollers(int fd)
{
    for (const struct poller *poller = descriptor(fd)->pollers; poller; poller = poller->next)
        fiber_wake_all(poller->wake);
}

static bool await_change(const struct pollfd *fds, nfds_t count, int64_t until_us)
{
    struct wait_queue wake = {0};
    struct poller pollers[POLLED_MAX];
    assert(count <= POLLED_MAX);
    for (nfds_t i = 0; i < count; i++) {
        pollers[i] = (struct poller){&wake, descriptor(fds[i].fd)->pollers};
        descriptor(fds[i].fd)->pollers = &pollers[i];
    }
    bool woken = fiber_wait(&wake, until_us);
    for (nfds_t i = 0; i < count; i++) {
        struct poller **at = &descriptor(fds[i].fd)->pollers;
        while (*at != &pollers[i])
            at = &(*at)->next;
        *at = pollers[i].next;
    }
    return woken;
}

int __real_poll(struct pollfd *fds, nfds_t count, int timeout_ms);

static int poll_until(struct pollfd *fds, nfds_t count, int64_t until_us)
{
    int ready;
    do
        ready = count ? __real_poll(fds, count, 0) : 0;
    while (!ready && await_change(fds, count, until_us));
    return ready;
}

WRAP(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms)
{
    return poll_until(fds, count, timeout_ms < 0 ? NEVER : now_us() + timeout_ms * MS);
}

WRAP(int, ppoll, struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask)
{
    (void)mask;
    bool limited = timeout && timeout->tv_sec < INT32_MAX;
    return poll_until(fds, count,
                      limited ? now_us() + timeout->tv_sec * SECOND + timeout->tv_nsec / 1000 : NEVER);
}

/* The kubelet waits so for plug-ins and static pods, which never come. */
WRAP(int, epoll_wait, int fd, struct epoll_event *events, int count, int timeout_ms)
{
    (void)fd, (void)events, (void)count;
    fiber_sleep_until(timeout_ms < 0 ? NEVER : now_us() + timeout_ms * MS);
    return 0;
}

/* A user has few inotify instances, and other tests need them. */
WRAP(int, inotify_init1, int flags)
{
    (void)flags;
    return eventfd(0, EFD_NONBLOCK);
}

WRAP(int, inotify_add_watch, int fd, const char *path, uint32_t mask)
{
    (void)fd, (void)path, (void)mask;
    return 1;
}

WRAP(int, eventfd_write, int fd, eventfd_t value)
{
    wake_pollers(fd);
    return __real_eventfd_write(fd, value);
}

/* ---- socket pairs ---- */

WRAP(int, socketpair, int domain, int type, int protocol, int ends[2])
{
    int rc = __real_socketpair(domain, type, protocol, ends);
    for (int i = 0; !rc && i < 2; i++)
        descriptor(ends[i])->other_end = ends[!i];
    return rc;
}

void system_block_on_other_end(int fd)
{
    descriptor(descriptor(fd)->other_end)->blocks = true;
}

static int flags_for(int fd, int flags)
{
    return descriptor(fd)->blocks ? flags & ~MSG_DONTWAIT : flags;
}

WRAP(ssize_t, recvmsg, int fd, struct msghdr *header, int flags)
{
    return __real_recvmsg(fd, header, flags_for(fd, flags));
}

WRAP(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
    wake_pollers(descriptor(fd)->other_end);
    return __real_send(fd, data, len, flags_for(fd, flags));
}

WRAP(ssize_t, recv, int fd, void *out, size_t len, int flags)
{
    wake_pollers(descriptor(fd)->other_end);
    return __real_recv(fd, out, len, flags);
}

WRAP(int, shutdown, int fd, int how)
{
    wake_pollers(descriptor(fd)->other_end);
    return __real_shutdown(fd, how);
}

WRAP(int, close, int fd)
{
    struct descriptor *closed = descriptor(fd);
    wake_pollers(closed->other_end);
    descriptor(closed->other_end)->other_end = 0;
    closed->other_end = 0;
    closed->blocks = false;
    closed->locked_by = NULL;
    return __real_close(fd);
}

/* ---- locks on files ---- */

WRAP(int, flock, int fd, int operation)
{
    descriptor(fd)->locked_by = fiber_host();
    return __real_flock(fd, operation);
}

void system_release_file_locks(const struct host *host)
{
    for (int fd = 0; fd < DESCRIPTORS_MAX; fd++)
        if (descriptors[fd].locked_by == host)
            __real_flock(fd, LOCK_UN);
}
