/*
 * Runs tasks of a pool when something happens on the host. One thread waits for all of it, and sleeps
 * otherwise.
 *
 * Threads: that of the owner, who keeps the tasks until wakeups_stop has returned.
 */
#ifndef KATENA_BASE_WAKEUPS_H
#define KATENA_BASE_WAKEUPS_H

#include "base/err.h"
#include "base/thread_pool.h"

struct wakeups;

int wakeups_new(struct wakeups **out, struct pool *pool, const char *thread_name, struct err *err);
/* Both, in this order; NULL is fine. */
void wakeups_stop(struct wakeups *w);
void wakeups_free(struct wakeups *w);
/* Can be read from wakeups_stop on: for tasks that wait for something themselves. Any thread. */
int wakeups_stop_fd(const struct wakeups *w);

/* When a file of the directory, which must exist, comes, goes, or has been written; and once now. */
int wakeups_on_directory(struct wakeups *w, const char *dir, struct task *task, struct err *err);

/* When a listening socket, which stays the caller's, has new connections. The task takes all. Any
 * other descriptor that becomes readable works the same way. */
int wakeups_on_connection(struct wakeups *w, int fd, struct task *task, struct err *err);

#endif
