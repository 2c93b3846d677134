/* See fair_queue.h. */
#include "context/fair_queue.h"

#include "base/mem.h"
#include "base/thread_pool.h"
#include "context/tenant.h"

#include <string.h>

#define NICE 5 /* on a busy machine, small requests go first */
#define IDLE_US (5 * INT64_C(1000000))

/* A user with jobs. */
struct member {
    struct member *prev, *next;
    char *name;
    struct fair_job *first, **last; /* waiting */
    unsigned waiting, running;
};

/* A task of the pool that runs jobs until none is ready. */
struct runner {
    struct task task;
    struct fair_queue *queue;
    bool busy; /* from being scheduled until it finds no job */
};

struct fair_queue {
    struct pool *pool;
    pthread_mutex_t lock;   /* taken before the pool's */
    pthread_cond_t drained; /* no member is left */
    struct member *members; /* in the order of their turns */
    unsigned waiting;       /* jobs */
    unsigned scheduled;     /* runners that have not looked for a job yet */
    struct runner runners[FAIR_QUEUE_THREADS_MAX];
};

/* ---- users: the lock is held ---- */

static void unlink_member(struct fair_queue *queue, struct member *member)
{
    if (member->prev)
        member->prev->next = member->next;
    else
        queue->members = member->next;
    if (member->next)
        member->next->prev = member->prev;
}

static void link_last(struct fair_queue *queue, struct member *member)
{
    struct member *last = NULL;
    for (struct member *m = queue->members; m; m = m->next)
        last = m;
    member->prev = last;
    member->next = NULL;
    if (last)
        last->next = member;
    else
        queue->members = member;
}

static struct member *find_member(struct fair_queue *queue, const char *name)
{
    for (struct member *m = queue->members; m; m = m->next)
        if (!strcmp(m->name, name))
            return m;
    struct member *member = mem_zalloc(sizeof(*member));
    member->name = mem_strdup(name);
    member->last = &member->first;
    link_last(queue, member);
    return member;
}

static void forget_when_done(struct fair_queue *queue, struct member *member)
{
    if (member->waiting || member->running)
        return;
    unlink_member(queue, member);
    free(member->name);
    free(member);
    if (!queue->members)
        pthread_cond_signal(&queue->drained);
}

/* Whose turn it is; NULL: nobody's. */
static struct member *choose(const struct fair_queue *queue)
{
    struct member *best = NULL;
    for (struct member *m = queue->members; m; m = m->next)
        if (m->waiting && m->running < FAIR_QUEUE_THREADS_PER_USER && (!best || m->running < best->running))
            best = m;
    return best;
}

static struct fair_job *take(struct fair_queue *queue, struct member *member)
{
    struct fair_job *job = member->first;
    member->first = job->next;
    if (!member->first)
        member->last = &member->first;
    member->waiting--;
    member->running++;
    queue->waiting--;
    unlink_member(queue, member);
    link_last(queue, member);
    return job;
}

/* ---- runners: the lock is held ---- */

/* How many jobs could begin now. */
static unsigned count_ready(const struct fair_queue *queue)
{
    unsigned ready = 0;
    for (struct member *m = queue->members; m; m = m->next) {
        unsigned room = FAIR_QUEUE_THREADS_PER_USER - m->running;
        ready += m->waiting < room ? m->waiting : room;
    }
    return ready;
}

static void work(struct fair_queue *queue, struct member *member)
{
    struct fair_job *job = take(queue, member);
    pthread_mutex_unlock(&queue->lock);
    job->fn(job);
    pthread_mutex_lock(&queue->lock);
    member->running--;
    forget_when_done(queue, member);
}

static void drain(struct runner *runner)
{
    struct fair_queue *queue = runner->queue;
    queue->scheduled--;
    for (struct member *member; (member = choose(queue));)
        work(queue, member);
    runner->busy = false;
}

/* If all are busy, the first that finishes its job takes the next. */
static void add_runner(struct fair_queue *queue)
{
    for (struct runner *runner = queue->runners; runner < queue->runners + FAIR_QUEUE_THREADS_MAX; runner++) {
        if (runner->busy)
            continue;
        runner->busy = true;
        queue->scheduled++;
        if (!pool_schedule(queue->pool, &runner->task, 0)) {
            pool_cancel(queue->pool, &runner->task);
            drain(runner); /* better on this thread than never */
        }
        return;
    }
}

/* ---- the queue ---- */

static int64_t run(struct task *task)
{
    struct runner *runner = (struct runner *)task; /* its first member */
    pthread_mutex_lock(&runner->queue->lock);
    drain(runner);
    pthread_mutex_unlock(&runner->queue->lock);
    return POOL_NEVER;
}

struct fair_queue *fair_queue_new(void)
{
    static const struct pool_options options = {
        .thread = {.name = "api-tasks", .nice = NICE},
        .threads_max = FAIR_QUEUE_THREADS_MAX,
        .idle_us = IDLE_US,
        .on_empty = mem_trim, /* what large bodies and responses took */
    };
    struct fair_queue *queue = mem_zalloc(sizeof(*queue));
    queue->pool = pool_new(&options);
    pthread_mutex_init(&queue->lock, NULL);
    pthread_cond_init(&queue->drained, NULL);
    for (size_t i = 0; i < FAIR_QUEUE_THREADS_MAX; i++) {
        task_init(&queue->runners[i].task, run, NULL);
        queue->runners[i].queue = queue;
    }
    return queue;
}

void fair_queue_free(struct fair_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    while (queue->members)
        pthread_cond_wait(&queue->drained, &queue->lock);
    pthread_mutex_unlock(&queue->lock);
    pool_free(queue->pool);
    pthread_cond_destroy(&queue->drained);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

bool fair_queue_put(struct fair_queue *queue, struct fair_job *job, const char *user, bool is_rest)
{
    mem_auto char *tenant = tenant_of(user);
    pthread_mutex_lock(&queue->lock);
    struct member *member = find_member(queue, tenant);
    bool full = queue->waiting >= FAIR_QUEUE_WAITING_MAX || member->waiting >= FAIR_QUEUE_WAITING_PER_USER;
    if (full && !is_rest) {
        forget_when_done(queue, member);
        pthread_mutex_unlock(&queue->lock);
        return false;
    }
    job->next = NULL;
    *member->last = job;
    member->last = &job->next;
    member->waiting++;
    queue->waiting++;
    if (count_ready(queue) > queue->scheduled)
        add_runner(queue);
    pthread_mutex_unlock(&queue->lock);
    return true;
}
