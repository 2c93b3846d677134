/*
 * The event loop of the DNS thread: readable or writable sockets, and timers. Everything but loop_end is for
 * one thread, the loop's owner: the thread that sets it up releases ownership, and so does loop_run when it
 * returns. A callback may remove any source, including its own.
 */
#ifndef KATENA_DNS_LOOP_H
#define KATENA_DNS_LOOP_H

#include "base/err.h"
#include "base/thread.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#define LOOP_NEVER INT64_MAX

/* Embedded in what waits for a socket. The owner sets the callbacks and due_us, which it may change at any
 * time. */
struct loop_source {
    void (*ready)(struct loop_source *source);
    void (*expired)(struct loop_source *source); /* due_us has come: it is LOOP_NEVER again */
    int64_t due_us;                              /* of the monotonic clock */
    int fd;
    TAILQ_ENTRY(loop_source) link;
};

struct loop {
    int epoll_fd, wake_fd;
    atomic_bool ending;
    struct thread_owner owner;
    TAILQ_HEAD(, loop_source) sources;
};

int loop_open(struct loop *loop, struct err *err);
void loop_close(struct loop *loop); /* all sources are removed before */

/* events: EPOLLIN, EPOLLOUT. The descriptor becomes the source's; loop_remove closes it. -1: it is
 * only a timer. */
void loop_add(struct loop *loop, struct loop_source *source, int fd, uint32_t events);
void loop_expect(struct loop *loop, struct loop_source *source, uint32_t events);
void loop_remove(struct loop *loop, struct loop_source *source);

/* Serves until loop_end is called, on any thread. */
void loop_run(struct loop *loop);
void loop_end(struct loop *loop);

#endif
