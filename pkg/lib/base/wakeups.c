/* See wakeups.h. */
#include "base/wakeups.h"

#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#define SOURCES_MAX 12

struct source {
    struct task *task;
    int inotify; /* -1: the descriptor is the task's to read */
};

struct wakeups {
    struct pool *pool;
    int epoll, stop;
    pthread_t thread;
    struct source sources[SOURCES_MAX];
    size_t count;
};

static void *run(void *arg)
{
    struct wakeups *w = arg;
    struct epoll_event event;
    char changes[4096];
    for (;;) {
        if (epoll_wait(w->epoll, &event, 1, -1) != 1)
            continue;
        const struct source *source = event.data.ptr;
        if (!source)
            return NULL;
        while (source->inotify >= 0 && read(source->inotify, changes, sizeof(changes)) > 0)
            ; /* the task looks at the whole directory */
        pool_schedule(w->pool, source->task, 0);
    }
}

static bool wait_for(struct wakeups *w, int fd, struct source *source)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.ptr = source};
    return epoll_ctl(w->epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

void wakeups_free(struct wakeups *w)
{
    if (!w)
        return;
    for (size_t i = 0; i < w->count; i++)
        if (w->sources[i].inotify >= 0)
            close(w->sources[i].inotify);
    close(w->epoll);
    close(w->stop);
    free(w);
}

int wakeups_new(struct wakeups **out, struct pool *pool, const char *thread_name, struct err *err)
{
    struct wakeups *w = mem_alloc(sizeof(*w));
    *w = (struct wakeups){
        .pool = pool, .epoll = epoll_create1(EPOLL_CLOEXEC), .stop = eventfd(0, EFD_CLOEXEC)};
    int rc = wait_for(w, w->stop, NULL) ? thread_start(&w->thread, THREAD(thread_name), run, w, err)
                                        : err_set_errno(err, "cannot wait for events of the host");
    if (rc) {
        wakeups_free(w);
        return rc;
    }
    *out = w;
    return 0;
}

void wakeups_stop(struct wakeups *w)
{
    if (!w)
        return;
    eventfd_write(w->stop, 1);
    pthread_join(w->thread, NULL);
}

int wakeups_stop_fd(const struct wakeups *w)
{
    return w->stop;
}

static struct source *add_source(struct wakeups *w, struct task *task, int inotify)
{
    assert(w->count < SOURCES_MAX);
    w->sources[w->count] = (struct source){task, inotify};
    return &w->sources[w->count++];
}

int wakeups_on_directory(struct wakeups *w, const char *dir, struct task *task, struct err *err)
{
    int rc = 0;
    int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd < 0 || !wait_for(w, fd, add_source(w, task, fd)) ||
        inotify_add_watch(fd, dir, IN_CREATE | IN_DELETE | IN_MOVE | IN_CLOSE_WRITE) < 0)
        rc = err_set_errno(err, "watch %s", dir);
    pool_schedule(w->pool, task, 0);
    return rc;
}

int wakeups_on_connection(struct wakeups *w, int fd, struct task *task, struct err *err)
{
    return wait_for(w, fd, add_source(w, task, -1)) ? 0 : err_set_errno(err, "wait for connections");
}
