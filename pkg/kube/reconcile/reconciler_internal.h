/* What reconciler.c and group.c share. The group's lock is the innermost but for those of pool and deadline.
 */
#ifndef KATENA_RECONCILE_RECONCILER_INTERNAL_H
#define KATENA_RECONCILE_RECONCILER_INTERNAL_H

#include "reconcile/group.h"
#include "reconcile/workqueue.h"

#include <pthread.h>

/* A key that a thread is syncing; on that thread's stack. */
struct sync_run {
    struct sync_run *next;
    struct reconcile_group *group;
    int64_t begun_us;
    bool waits; /* for a webhook */
};

struct reconcile_group {
    struct reconcile_group_options o;
    struct pool *pool;
    struct deadline *deadline;
    atomic_bool stopping;

    pthread_mutex_t lock; /* the rest */
    pthread_cond_t wake, idle;
    struct reconciler *members;
    struct sync_run *runs;
    int threads;  /* but for those that wait for webhooks */
    int sleeping; /* of these, with those that are starting */
    int fd;       /* reconciler_set_fd */
    int wake_fd;  /* instead of the signal while fd is polled; -1 until it is needed, as is the next */
    int stop_fd;
    bool polling;
    bool postponed; /* the last key was, so fd may still be readable */
};

struct reconciler {
    struct reconciler_options o;
    struct reconcile_group *group;
    struct reconciler *next_in_process;
    atomic_bool follows_members, follows_kinds;
    struct kinds_follower follower;

    /* Guarded by the group's lock. */
    struct reconciler *next;
    struct workqueue *queue;
    int working;
    bool paused;
    struct watched_sources *watched;
};

enum sync_outcome { SYNC_DONE, SYNC_FAILED, SYNC_POSTPONED };

/* reconciler.c: syncs a key, without the lock. *again_us: when it is due again, or RECONCILE_NEVER. */
enum sync_outcome reconciler__run(struct reconciler *r, const char *key, int64_t *again_us);

#endif
