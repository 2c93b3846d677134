/* The threads of reconcilers. See group.h. */
#include "reconcile/reconciler_internal.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "client/stack.h"
#include "client/worker_group.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#define IDLE_US INT64_C(5000000)
#define SYNC_LIMIT_US INT64_C(600000000) /* from when a key is due until it is done */
#define NEVER RECONCILE_NEVER

/* ---- with the lock held ---- */

static bool may_work(const struct reconciler *r)
{
    return !r->paused && r->working < (r->o.keys_max ?: 1);
}

/* Whose key is due first, and when; NULL and NEVER: nobody's. */
static struct reconciler *whose_turn(const struct reconcile_group *g, int64_t *due_us)
{
    struct reconciler *first = NULL;
    *due_us = NEVER;
    for (struct reconciler *r = g->members; r; r = r->next) {
        if (workqueue_due(r->queue) < *due_us && may_work(r)) {
            first = r;
            *due_us = workqueue_due(r->queue);
        }
    }
    return first;
}

static void work(void *arg);

/* Some thread has to look at the queues. After a failure the next key tries again. */
static void ensure_waiter(struct reconcile_group *g)
{
    struct err err;
    if (g->polling) {
        eventfd_write(g->wake_fd, 1);
    } else if (g->sleeping) {
        pthread_cond_signal(&g->wake);
    } else if (g->threads < g->o.workers && !g->stopping) {
        bool started = !pool_spawn(g->pool, work, g, &err);
        g->threads += started;
        g->sleeping += started;
        if (!g->threads)
            log_warn(g->o.name, "its work has to wait: %s", err.message);
    }
}

static void pass_on(struct reconcile_group *g)
{
    int64_t due_us;
    if (whose_turn(g, &due_us))
        ensure_waiter(g);
}

static void wait_until(struct reconcile_group *g, pthread_cond_t *cond, int64_t until_us)
{
    const struct timespec until = {until_us / 1000000, until_us % 1000000 * 1000};
    if (until_us == NEVER)
        pthread_cond_wait(cond, &g->lock);
    else
        pthread_cond_timedwait(cond, &g->lock, &until);
}

static void poll_until(struct reconcile_group *g, int64_t until_us)
{
    struct pollfd fds[] = {{g->postponed ? -1 : g->fd, POLLIN, 0}, {g->wake_fd, POLLIN, 0}};
    const int64_t left_us = MAX(until_us - clock_mono_us(), 0);
    const struct timespec left = {left_us / 1000000, left_us % 1000000 * 1000};
    eventfd_t count;
    g->polling = true;
    pthread_mutex_unlock(&g->lock);
    ppoll(fds, sizeof(fds) / sizeof(*fds), until_us == NEVER ? NULL : &left, NULL);
    pthread_mutex_lock(&g->lock);
    g->polling = false;
    if (fds[1].revents)
        eventfd_read(g->wake_fd, &count);
    if (fds[0].revents)
        workqueue_add(g->members->queue, "", clock_mono_us());
}

/* The reconciler of the next key that is due; NULL: the thread is to end. */
static struct reconciler *await_turn(struct reconcile_group *g)
{
    const int64_t idle_us = clock_mono_us() + IDLE_US;
    while (!g->stopping && g->threads <= g->o.workers) {
        int64_t due_us, now_us = clock_mono_us();
        struct reconciler *r = whose_turn(g, &due_us);
        if (due_us <= now_us)
            return r;
        bool spare = g->sleeping || (!g->o.resident && !r && g->fd < 0);
        if (spare && now_us >= idle_us)
            break;
        g->sleeping++;
        if (g->fd >= 0)
            poll_until(g, due_us);
        else
            wait_until(g, &g->wake, spare ? MIN(due_us, idle_us) : due_us);
        g->sleeping--;
    }
    return NULL;
}

static void end_run(struct reconcile_group *g, const struct sync_run *run)
{
    int64_t oldest_us = NEVER;
    struct sync_run **at = &g->runs;
    while (*at != run)
        at = &(*at)->next;
    *at = run->next;
    g->threads += run->waits;
    pthread_cond_broadcast(&g->idle);
    if (!g->deadline)
        return;
    for (const struct sync_run *other = g->runs; other; other = other->next)
        oldest_us = MIN(oldest_us, other->begun_us);
    for (const struct reconciler *r = g->members; r; r = r->next)
        oldest_us = MIN(oldest_us, workqueue_due(r->queue));
    deadline_set(g->deadline, oldest_us > NEVER - SYNC_LIMIT_US ? DEADLINE_NONE : oldest_us + SYNC_LIMIT_US);
}

/* Without the lock. */
static void on_wait(void *arg)
{
    struct sync_run *run = arg;
    pthread_mutex_lock(&run->group->lock);
    run->group->threads -= !run->waits;
    run->waits = true;
    pass_on(run->group);
    pthread_mutex_unlock(&run->group->lock);
}

/* The lock is released meanwhile. */
static void sync_next(struct reconcile_group *g, struct reconciler *r)
{
    struct sync_run run = {g->runs, g, clock_mono_us(), false};
    int64_t again_us;
    struct work_item *item = workqueue_take(r->queue, run.begun_us, &again_us);
    g->runs = &run;
    r->working++;
    pass_on(g);
    pthread_mutex_unlock(&g->lock);
    worker_group_on_wait(on_wait, &run);
    enum sync_outcome outcome = reconciler__run(r, item->key, &again_us);
    worker_group_on_wait(NULL, NULL);
    pthread_mutex_lock(&g->lock);
    int64_t now_us = clock_mono_us();
    r->working--;
    g->postponed = outcome == SYNC_POSTPONED;
    workqueue_done(r->queue, item, outcome == SYNC_FAILED, again_us == NEVER ? 0 : now_us + again_us, now_us);
    end_run(g, &run);
}

/* ---- without it ---- */

static void work(void *arg)
{
    struct reconcile_group *g = arg;
    pthread_mutex_lock(&g->lock);
    g->sleeping--;
    for (struct reconciler *r; (r = await_turn(g));)
        sync_next(g, r);
    g->threads--;
    pass_on(g); /* it may have been the one that knew of the next key */
    pthread_mutex_unlock(&g->lock);
}

void reconciler_add_after(struct reconciler *r, const char *key, int64_t delay_us)
{
    struct reconcile_group *g = r->group;
    pthread_mutex_lock(&g->lock);
    int64_t due_us = clock_mono_us() + delay_us;
    bool first = due_us < workqueue_due(r->queue);
    if (first && g->deadline)
        deadline_tighten(g->deadline, due_us + SYNC_LIMIT_US);
    workqueue_add(r->queue, key, due_us);
    if (may_work(r) && (first || !g->threads))
        ensure_waiter(g);
    pthread_mutex_unlock(&g->lock);
}

void reconciler_set_paused(struct reconciler *r, bool paused)
{
    pthread_mutex_lock(&r->group->lock);
    bool resumes = r->paused && !paused;
    r->paused = paused;
    if (resumes)
        pass_on(r->group);
    pthread_mutex_unlock(&r->group->lock);
}

void reconciler_set_fd(struct reconciler *r, int fd)
{
    struct reconcile_group *g = r->group;
    pthread_mutex_lock(&g->lock);
    assert(!r->o.group && r->o.pass);
    g->fd = fd;
    if (fd >= 0 && g->wake_fd < 0)
        g->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(fd < 0 || g->wake_fd >= 0);
    pthread_mutex_unlock(&g->lock);
}

int reconciler_stop_fd(struct reconciler *r)
{
    struct reconcile_group *g = r->group;
    pthread_mutex_lock(&g->lock);
    if (g->stop_fd < 0)
        g->stop_fd = eventfd(g->stopping, EFD_CLOEXEC);
    int fd = g->stop_fd;
    pthread_mutex_unlock(&g->lock);
    assert(fd >= 0);
    return fd;
}

bool reconcile_group_await_idle(struct reconcile_group *g, int64_t until_us)
{
    bool idle;
    pthread_mutex_lock(&g->lock);
    for (;; wait_until(g, &g->idle, until_us)) {
        idle = true;
        for (const struct reconciler *r = g->members; r; r = r->next)
            idle &= workqueue_idle(r->queue, clock_mono_us());
        if (idle || clock_mono_us() >= until_us)
            break;
    }
    pthread_mutex_unlock(&g->lock);
    return idle;
}

struct reconcile_group *reconcile_group_new(const struct reconcile_group_options *options)
{
    const struct pool_options threads = {.thread = {.name = options->name, .stack_size = CLIENT_STACK_SIZE},
                                         .threads_max = WORKER_GROUP_THREADS_MAX};
    struct reconcile_group *g = mem_alloc(sizeof(*g));
    *g = (struct reconcile_group){.o = *options,
                                  .pool = pool_new(&threads),
                                  .lock = PTHREAD_MUTEX_INITIALIZER,
                                  .fd = -1,
                                  .wake_fd = -1,
                                  .stop_fd = -1};
    g->deadline = options->deadline ? deadline_new(options->deadline, NULL, NULL, NULL) : NULL;
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&g->wake, &attr);
    pthread_cond_init(&g->idle, &attr);
    pthread_condattr_destroy(&attr);
    return g;
}

static bool interrupt(struct reconcile_group *g, int64_t until_us)
{
    pthread_mutex_lock(&g->lock);
    g->stopping = true;
    if (g->stop_fd >= 0)
        eventfd_write(g->stop_fd, 1);
    if (g->polling)
        eventfd_write(g->wake_fd, 1);
    pthread_cond_broadcast(&g->wake);
    while (g->runs && clock_mono_us() < until_us)
        wait_until(g, &g->idle, until_us);
    bool idle = !g->runs;
    pthread_mutex_unlock(&g->lock);
    return idle;
}

bool reconciler_interrupt(struct reconciler *r, int64_t until_us)
{
    return interrupt(r->group, until_us);
}

void reconcile_group_stop(struct reconcile_group *g)
{
    interrupt(g, 0);
    pool_stop(g->pool);
}

void reconcile_group_free(struct reconcile_group *g)
{
    pool_free(g->pool);
    deadline_free(g->deadline);
    if (g->wake_fd >= 0)
        close(g->wake_fd);
    if (g->stop_fd >= 0)
        close(g->stop_fd);
    pthread_cond_destroy(&g->wake);
    pthread_cond_destroy(&g->idle);
    pthread_mutex_destroy(&g->lock);
    free(g);
}
