/*
 * Ends a process that is deadlocked, so that its service manager starts it again
 * (docs/operations/troubleshooting.md#crashes-and-deadlocks).
 *
 * A thread looks at the registered probes at a fixed interval, without waking what they watch. It also arms
 * and feeds systemd's watchdog, which covers the case that this thread is stuck too.
 *
 * Threads: watchdog_start and watchdog_stop on the main thread, the rest on any.
 */
#ifndef KATENA_BASE_WATCHDOG_H
#define KATENA_BASE_WATCHDOG_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define WATCHDOG_INTERVAL_US (20 * INT64_C(1000000))

/* Embedded in a component that must never wait long: not for a quorum, a peer or a client. It is stalled
 * while its lock is held, or while it has work and `progress` stays the same. */
struct watchdog_probe {
    const char *name; /* a literal, for the log */
    pthread_mutex_t *lock;
    bool (*has_work)(void *arg); /* called with the lock held; NULL: only the lock is watched */
    void *arg;
    uint64_t progress; /* the component raises it, with the lock held */

    /* The watchdog's own. */
    uint64_t seen;
    unsigned waiting_checks, running_checks;
    struct watchdog_probe *next;
};

/* The probe is borrowed until watchdog_remove. Both do nothing in a process without a watchdog, and may be
 * called with the probe's lock held. */
void watchdog_add(struct watchdog_probe *probe);
void watchdog_remove(struct watchdog_probe *probe);

/* Around a callback that must never wait long, on a thread that has no probe, such as one of a library. The
 * thread is stalled while it stays between the two. They nest; name is a literal, the same for a thread. */
void watchdog_enter(const char *name);
void watchdog_leave(void);

/* Before other threads are started: it takes NOTIFY_SOCKET out of the environment, so that no child process
 * gets it. */
void watchdog_start(int64_t interval_us);
/* Disarms systemd's watchdog and restores the environment. A binary that replaces this one may not know how
 * to feed it. */
void watchdog_stop(void);

/* The same three things without a thread, for a process that supervises others: it takes NOTIFY_SOCKET, feeds
 * systemd's watchdog at least at this interval, and disarms it. Its children feed nothing. */
void watchdog_claim(int64_t interval_us);
void watchdog_feed(void);
void watchdog_release(void);
/* Whether a thread of that process waits for a disk. */
bool watchdog_waits_for_io(pid_t process);

#endif
