/* See deadline.h. Moving a deadline to a later time, which is the common case, wakes nobody. */
#include "base/deadline.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"

#include <sys/param.h>

#define RETRY_US INT64_C(5000000)

struct callback {
    deadline_fn fn;
    void *arg;
    int64_t due_us; /* of the next call */
    bool running;
};

struct deadline {
    struct deadline *next;
    const char *task;
    char *label;
    int64_t due_us;
    bool reported; /* as missed */
    struct callback callback;
};

struct deadline_monitor {
    struct deadline_monitor *next;
    struct worker worker;
    int64_t wakes_us;
    struct callback callback;
};

/* The lock guards all that changes in deadlines and monitors, too. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t returned; /* a callback has */
    struct deadline *deadlines;
    struct deadline_monitor *monitors;
} registry = {.lock = PTHREAD_MUTEX_INITIALIZER, .returned = PTHREAD_COND_INITIALIZER};

/* ---- with the lock held ---- */

static void wake_monitors_by(int64_t due_us)
{
    for (struct deadline_monitor *m = registry.monitors; m; m = m->next) {
        if (due_us < m->wakes_us) {
            m->wakes_us = due_us;
            worker_wake(&m->worker);
        }
    }
}

static void announce_change(void)
{
    for (struct deadline_monitor *m = registry.monitors; m; m = m->next)
        m->callback.due_us = 0;
    wake_monitors_by(0);
}

static void move(struct deadline *d, int64_t due_us)
{
    d->due_us = due_us;
    wake_monitors_by(d->reported ? 0 : due_us);
}

/* When a monitor has to attend to it. */
static int64_t next_event_us(const struct deadline *d, int64_t now_us)
{
    if (d->callback.running)
        return DEADLINE_NONE;
    int64_t change_us = !d->reported ? d->due_us : d->due_us > now_us ? 0 : DEADLINE_NONE;
    return MIN(change_us, d->callback.due_us);
}

/* The lock is released during the call. label is logged first, unless it is NULL. */
static void call(struct callback *callback, const char *label, bool missed)
{
    callback->due_us = DEADLINE_NONE;
    callback->running = true;
    pthread_mutex_unlock(&registry.lock);
    if (label && missed)
        log_warn("deadline", "%s is overdue: no run has finished in time", label);
    else if (label)
        log_info("deadline", "%s is on time again", label);
    int rc = callback->fn ? callback->fn(callback->arg) : 0;
    pthread_mutex_lock(&registry.lock);
    callback->running = false;
    if (rc)
        callback->due_us = MIN(callback->due_us, clock_mono_us() + RETRY_US);
    pthread_cond_broadcast(&registry.returned);
}

static void attend(struct deadline *d, int64_t now_us)
{
    bool missed = d->due_us <= now_us, changed = missed != d->reported;
    d->reported = missed;
    if (changed)
        announce_change();
    call(&d->callback, changed ? d->label : NULL, missed);
}

/* ---- monitors ---- */

/* Handles the earliest event. */
static int64_t monitor_pass(void *arg)
{
    struct deadline_monitor *m = arg;
    struct deadline *first = NULL;
    pthread_mutex_lock(&registry.lock);
    int64_t now_us = clock_mono_us(), next_us = m->callback.due_us;
    for (struct deadline *d = registry.deadlines; d; d = d->next) {
        if (next_event_us(d, now_us) < next_us) {
            first = d;
            next_us = next_event_us(d, now_us);
        }
    }
    m->wakes_us = next_us;
    if (next_us <= now_us && first)
        attend(first, now_us);
    else if (next_us <= now_us)
        call(&m->callback, NULL, false);
    pthread_mutex_unlock(&registry.lock);
    return next_us == DEADLINE_NONE ? WORKER_NEVER : MAX(next_us - now_us, 0);
}

struct deadline_monitor *deadline_monitor_start(deadline_fn on_change, void *arg)
{
    struct deadline_monitor *m = mem_alloc(sizeof(*m));
    *m = (struct deadline_monitor){.callback = {.fn = on_change, .arg = arg}};
    worker_init(&m->worker, monitor_pass, m);
    pthread_mutex_lock(&registry.lock);
    m->next = registry.monitors;
    registry.monitors = m;
    pthread_mutex_unlock(&registry.lock);
    worker_start(&m->worker, "deadlines");
    return m;
}

void deadline_monitor_stop(struct deadline_monitor *monitor)
{
    if (!monitor)
        return;
    worker_stop(&monitor->worker);
    pthread_mutex_lock(&registry.lock);
    struct deadline_monitor **at = &registry.monitors;
    while (*at != monitor)
        at = &(*at)->next;
    *at = monitor->next;
    wake_monitors_by(0); /* others have left out the deadlines that this one was busy with */
    pthread_mutex_unlock(&registry.lock);
    worker_free(&monitor->worker);
    free(monitor);
}

/* ---- deadlines ---- */

struct deadline *deadline_new(const char *task, const char *subject, deadline_fn on_change, void *arg)
{
    struct deadline *d = mem_alloc(sizeof(*d));
    *d = (struct deadline){.task = task,
                           .label = subject ? mem_printf("%s of %s", task, subject) : mem_strdup(task),
                           .due_us = DEADLINE_NONE,
                           .callback = {.fn = on_change, .arg = arg, .due_us = DEADLINE_NONE}};
    pthread_mutex_lock(&registry.lock);
    d->next = registry.deadlines;
    registry.deadlines = d;
    pthread_mutex_unlock(&registry.lock);
    return d;
}

void deadline_free(struct deadline *deadline)
{
    if (!deadline)
        return;
    pthread_mutex_lock(&registry.lock);
    struct deadline **at = &registry.deadlines;
    while (*at != deadline)
        at = &(*at)->next;
    *at = deadline->next;
    while (deadline->callback.running)
        pthread_cond_wait(&registry.returned, &registry.lock);
    if (deadline->reported)
        announce_change();
    pthread_mutex_unlock(&registry.lock);
    free(deadline->label);
    free(deadline);
}

void deadline_set(struct deadline *deadline, int64_t due_us)
{
    pthread_mutex_lock(&registry.lock);
    move(deadline, due_us);
    pthread_mutex_unlock(&registry.lock);
}

void deadline_tighten(struct deadline *deadline, int64_t due_us)
{
    pthread_mutex_lock(&registry.lock);
    if (due_us < deadline->due_us)
        move(deadline, due_us);
    pthread_mutex_unlock(&registry.lock);
}

bool deadline_missed(const struct deadline *deadline)
{
    pthread_mutex_lock(&registry.lock);
    bool missed = deadline->due_us <= clock_mono_us();
    pthread_mutex_unlock(&registry.lock);
    return missed;
}

void deadlines_each(void (*fn)(void *arg, const struct deadline_state *state), void *arg)
{
    pthread_mutex_lock(&registry.lock);
    int64_t now_us = clock_mono_us();
    for (const struct deadline *d = registry.deadlines; d; d = d->next) {
        int64_t overdue_us = d->due_us <= now_us ? MAX(now_us - d->due_us, 1) : 0;
        fn(arg, &(struct deadline_state){d->task, d->callback.fn != NULL, overdue_us});
    }
    pthread_mutex_unlock(&registry.lock);
}
