/*
 * A fixed number of worker threads that run one loop for many users, and that one slow webhook must not
 * exhaust.
 *
 * A client call returns within one block interval, unless admission calls an external server: then it may
 * take half a minute. A worker whose call begins such a wait is replaced: a new thread takes its place, and
 * the old one exits when it has finished its current work.
 */
#ifndef KATENA_CLIENT_WORKER_GROUP_H
#define KATENA_CLIENT_WORKER_GROUP_H

#include "base/err.h"

#include <stdbool.h>

#define WORKER_GROUP_THREADS_MAX 256 /* with those that were replaced; at the limit, none is */

struct worker_group;

/* Runs loop on up to size threads. It returns when its owner stops, or when worker_group_replaced says so.
 * NULL with err: not one thread can be started. The name outlives the group. */
struct worker_group *worker_group_start(const char *name, int size, void (*loop)(void *arg), void *arg,
                                        struct err *err);
/* Waits until all loops have returned, and frees. Takes NULL. */
void worker_group_join(struct worker_group *group);

/* Whether another thread has taken the place of this one. */
bool worker_group_replaced(void);

/* For the API, on any thread: its request begins to wait for an external server. */
void worker_group_begin_wait(void);
/* For a thread outside a group: what worker_group_begin_wait calls on it. */
void worker_group_on_wait(void (*fn)(void *arg), void *arg);

#endif
