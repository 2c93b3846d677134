/*
 * Deadlines of periodic tasks. A task declares when its next run must be finished, and the clock decides
 * whether it is late, so a task that hangs or is never woken is still detected.
 *
 * The registry is process-wide, like the log, and does no I/O. A monitor, which has a thread of its own, logs
 * missed deadlines and runs the callbacks. Times are those of clock_mono_us. Threads: any; the registry's
 * lock is the innermost.
 */
#ifndef KATENA_BASE_DEADLINE_H
#define KATENA_BASE_DEADLINE_H

#include <stdbool.h>
#include <stdint.h>

#define DEADLINE_NONE INT64_MAX

/* Publishes the present state, on a monitor's thread and without a lock. It may call the API, but must not
 * wait for the task or touch what the task may hang on. After an error it is called again in some seconds. */
typedef int (*deadline_fn)(void *arg);

struct deadline;

/* Starts with DEADLINE_NONE. task is a literal in CamelCase, such as "ImageGC"; subject (copied; may be NULL)
 * tells instances apart in the log. on_change is called when the deadline is missed, and when it is met
 * again. NULL: the task has no condition of its own, and gets the Node condition TASK + "OnTime". */
struct deadline *deadline_new(const char *task, const char *subject, deadline_fn on_change, void *arg);
/* Waits for a running on_change, so the caller holds no lock that this takes. NULL is fine. */
void deadline_free(struct deadline *deadline);

/* A run has finished: the next has to be finished by due_us. DEADLINE_NONE: no run is owed. */
void deadline_set(struct deadline *deadline, int64_t due_us);
/* A run is owed by due_us. An earlier deadline stays. */
void deadline_tighten(struct deadline *deadline, int64_t due_us);
bool deadline_missed(const struct deadline *deadline);

struct deadline_state {
    const char *task;
    bool own_condition; /* it has an on_change */
    int64_t overdue_us; /* 0: it is on time */
};
/* Calls fn for each deadline, with the registry locked. */
void deadlines_each(void (*fn)(void *arg, const struct deadline_state *state), void *arg);

struct deadline_monitor;

/* on_change (may be NULL) is called at the start, and whenever any deadline is missed or met again. */
struct deadline_monitor *deadline_monitor_start(deadline_fn on_change, void *arg);
void deadline_monitor_stop(struct deadline_monitor *monitor); /* NULL is fine */

#endif
