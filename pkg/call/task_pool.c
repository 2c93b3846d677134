/* See task_pool.h. */
#include "call/task_pool.h"

#include "base/log.h"
#include "base/mem.h"
#include "call/tenant.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define NICE 5 /* on a busy machine, small requests go first */
#define IDLE_S 5

/* A user with tasks. */
struct member {
    struct member *prev, *next;
    char *name;
    struct task *first, **last; /* waiting */
    unsigned waiting, running;
};

struct task_pool {
    pthread_mutex_t lock;
    pthread_cond_t work;    /* a task was put in, or the pool ends */
    pthread_cond_t ended;   /* a thread has */
    struct member *members; /* in the order of their turns */
    unsigned waiting;       /* tasks */
    unsigned threads;
    unsigned idle; /* of them */
    bool ending;
};

/* ---- users: the lock is held ---- */

static void unlink_member(struct task_pool *pool, struct member *member)
{
    if (member->prev)
        member->prev->next = member->next;
    else
        pool->members = member->next;
    if (member->next)
        member->next->prev = member->prev;
}

static void link_last(struct task_pool *pool, struct member *member)
{
    struct member *last = NULL;
    for (struct member *m = pool->members; m; m = m->next)
        last = m;
    member->prev = last;
    member->next = NULL;
    if (last)
        last->next = member;
    else
        pool->members = member;
}

static struct member *find_member(struct task_pool *pool, const char *name)
{
    for (struct member *m = pool->members; m; m = m->next)
        if (!strcmp(m->name, name))
            return m;
    struct member *member = mem_zalloc(sizeof(*member));
    member->name = mem_strdup(name);
    member->last = &member->first;
    link_last(pool, member);
    return member;
}

static void forget_when_done(struct task_pool *pool, struct member *member)
{
    if (member->waiting || member->running)
        return;
    unlink_member(pool, member);
    free(member->name);
    free(member);
}

/* Whose turn it is; NULL: nobody's. */
static struct member *choose(const struct task_pool *pool)
{
    struct member *best = NULL;
    for (struct member *m = pool->members; m; m = m->next)
        if (m->waiting && m->running < TASK_POOL_OF_ONE && (!best || m->running < best->running))
            best = m;
    return best;
}

static struct task *take(struct task_pool *pool, struct member *member)
{
    struct task *task = member->first;
    member->first = task->next;
    if (!member->first)
        member->last = &member->first;
    member->waiting--;
    member->running++;
    pool->waiting--;
    unlink_member(pool, member);
    link_last(pool, member);
    return task;
}

/* ---- threads ---- */

/* How many tasks could begin now. The lock is held. */
static unsigned count_ready(const struct task_pool *pool)
{
    unsigned ready = 0;
    for (struct member *m = pool->members; m; m = m->next) {
        unsigned room = TASK_POOL_OF_ONE - m->running;
        ready += m->waiting < room ? m->waiting : room;
    }
    return ready;
}

static void work(struct task_pool *pool, struct member *member)
{
    struct task *task = take(pool, member);
    pthread_mutex_unlock(&pool->lock);
    task->fn(task);
    pthread_mutex_lock(&pool->lock);
    member->running--;
    forget_when_done(pool, member);
}

/* False: there was nothing to do for a while. The lock is held. */
static bool wait_for_work(struct task_pool *pool)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += IDLE_S;
    pool->idle++;
    int rc = pthread_cond_timedwait(&pool->work, &pool->lock, &until);
    pool->idle--;
    return rc != ETIMEDOUT || count_ready(pool) > 0;
}

static void *thread_main(void *arg)
{
    struct task_pool *pool = arg;
    pthread_setname_np(pthread_self(), "api-tasks");
    setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, (id_t)getpid()) + NICE);
    pthread_mutex_lock(&pool->lock);
    bool idle = false;
    while (!idle) {
        struct member *member = choose(pool);
        if (member)
            work(pool, member);
        else
            idle = pool->ending || !wait_for_work(pool);
    }
    bool last = --pool->threads == 0 && !pool->ending;
    pthread_cond_signal(&pool->ended);
    pthread_mutex_unlock(&pool->lock);
    if (last)
        mem_trim(); /* what large bodies and answers took */
    return NULL;
}

/* The lock is held. */
static void add_thread(struct task_pool *pool)
{
    pthread_attr_t attributes;
    pthread_t thread;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    int rc = pthread_create(&thread, &attributes, thread_main, pool);
    pthread_attr_destroy(&attributes);
    if (rc)
        log_warn("api", "cannot start another thread for expensive requests: %s", strerror(rc));
    else
        pool->threads++;
}

/* ---- the pool ---- */

struct task_pool *task_pool_new(void)
{
    struct task_pool *pool = mem_zalloc(sizeof(*pool));
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->work, &attributes);
    pthread_cond_init(&pool->ended, NULL);
    pthread_condattr_destroy(&attributes);
    return pool;
}

void task_pool_free(struct task_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    pool->ending = true;
    pthread_cond_broadcast(&pool->work);
    while (pool->threads > 0)
        pthread_cond_wait(&pool->ended, &pool->lock);
    assert(!pool->members);
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_destroy(&pool->work);
    pthread_cond_destroy(&pool->ended);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

bool task_pool_put(struct task_pool *pool, struct task *task, const char *user, bool is_rest)
{
    mem_auto char *tenant = tenant_of(user);
    pthread_mutex_lock(&pool->lock);
    struct member *member = find_member(pool, tenant);
    bool full = pool->waiting >= TASK_POOL_WAITING_MAX || member->waiting >= TASK_POOL_WAITING_OF_ONE_MAX;
    if (full && !is_rest) {
        forget_when_done(pool, member);
        pthread_mutex_unlock(&pool->lock);
        return false;
    }
    task->next = NULL;
    *member->last = task;
    member->last = &task->next;
    member->waiting++;
    pool->waiting++;
    if (count_ready(pool) > pool->idle && pool->threads < TASK_POOL_THREADS_MAX)
        add_thread(pool);
    pthread_cond_signal(&pool->work);
    while (!pool->threads && (member = choose(pool)))
        work(pool, member); /* no thread can be had: better here than never */
    pthread_mutex_unlock(&pool->lock);
    return true;
}
