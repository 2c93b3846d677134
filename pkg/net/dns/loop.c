/* See loop.h. There are a few hundred sources at most, so a linear scan finds the next deadline. */
#include "dns/loop.h"

#include "base/clock.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

int loop_open(struct loop *l, struct err *err)
{
    TAILQ_INIT(&l->sources);
    l->ending = false;
    thread_owner_release(&l->owner);
    l->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    l->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = NULL};
    if (l->epoll_fd >= 0 && l->wake_fd >= 0 && !epoll_ctl(l->epoll_fd, EPOLL_CTL_ADD, l->wake_fd, &event))
        return 0;
    err_set_errno(err, "cannot wait for DNS queries");
    loop_close(l);
    return err->code;
}

void loop_close(struct loop *l)
{
    if (l->epoll_fd >= 0)
        close(l->epoll_fd);
    if (l->wake_fd >= 0)
        close(l->wake_fd);
}

void loop_add(struct loop *l, struct loop_source *source, int fd, uint32_t events)
{
    THREAD_ASSERT_OWNER(&l->owner);
    struct epoll_event event = {.events = events, .data.ptr = source};
    source->fd = fd;
    TAILQ_INSERT_TAIL(&l->sources, source, link);
    epoll_ctl(l->epoll_fd, EPOLL_CTL_ADD, fd, &event);
}

void loop_expect(struct loop *l, struct loop_source *source, uint32_t events)
{
    THREAD_ASSERT_OWNER(&l->owner);
    struct epoll_event event = {.events = events, .data.ptr = source};
    epoll_ctl(l->epoll_fd, EPOLL_CTL_MOD, source->fd, &event);
}

void loop_remove(struct loop *l, struct loop_source *source)
{
    THREAD_ASSERT_OWNER(&l->owner);
    TAILQ_REMOVE(&l->sources, source, link);
    close(source->fd);
    source->fd = -1;
}

/* The source whose moment comes first; NULL: none waits for one. */
static struct loop_source *find_next(const struct loop *l)
{
    struct loop_source *next = NULL, *source;
    TAILQ_FOREACH(source, &l->sources, link)
    {
        if (source->due_us != LOOP_NEVER && (!next || source->due_us < next->due_us))
            next = source;
    }
    return next;
}

void loop_run(struct loop *l)
{
    THREAD_ASSERT_OWNER(&l->owner);
    while (!atomic_load(&l->ending)) {
        struct loop_source *next = find_next(l);
        int64_t left_us = next ? next->due_us - clock_mono_us() : 0;
        if (next && left_us <= 0) {
            next->due_us = LOOP_NEVER;
            next->expired(next);
            continue;
        }
        /* One event at a time: a callback may remove the source of another. */
        struct epoll_event event;
        if (epoll_wait(l->epoll_fd, &event, 1, next ? (int)(left_us / 1000) + 1 : -1) == 1 &&
            event.data.ptr) {
            struct loop_source *source = event.data.ptr;
            source->ready(source);
        }
    }
    thread_owner_release(&l->owner);
}

void loop_end(struct loop *l)
{
    uint64_t one = 1;
    atomic_store(&l->ending, true);
    if (write(l->wake_fd, &one, sizeof(one)) < 0)
        return; /* it is awake already */
}
