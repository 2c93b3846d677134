/* See worker.h. */
#include "base/worker.h"

#include "base/thread.h"

#include <assert.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

void worker_init(struct worker *w, int64_t (*pass)(void *arg), void *arg)
{
    *w = (struct worker){.pass = pass, .arg = arg, .fd = -1};
    w->stop_fd = eventfd(0, EFD_CLOEXEC);
    w->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(w->stop_fd >= 0 && w->wake_fd >= 0);
}

static void *run(void *arg)
{
    struct worker *w = arg;
    while (!w->stopping) {
        eventfd_t count;
        eventfd_read(w->wake_fd, &count);
        int64_t us = w->pass(w->arg);
        struct pollfd fds[] = {{w->stop_fd, POLLIN, 0}, {w->wake_fd, POLLIN, 0}, {w->fd, POLLIN, 0}};
        const struct timespec pause = {us / 1000000, us % 1000000 * 1000};
        if (us > 0)
            ppoll(fds, sizeof(fds) / sizeof(*fds), us == WORKER_NEVER ? NULL : &pause, NULL);
    }
    return NULL;
}

void worker_start(struct worker *w, const char *name)
{
    thread_start_or_abort(&w->thread, THREAD(name), run, w);
}

void worker_wake(struct worker *w)
{
    eventfd_write(w->wake_fd, 1);
}

void worker_stop(struct worker *w)
{
    w->stopping = true;
    eventfd_write(w->stop_fd, 1);
    pthread_join(w->thread, NULL);
}

void worker_free(struct worker *w)
{
    close(w->stop_fd);
    close(w->wake_fd);
}

int64_t worker_backoff(int64_t before_us, int64_t min_us, int64_t max_us)
{
    return before_us < min_us ? min_us : before_us < max_us / 2 ? before_us * 2 : max_us;
}
