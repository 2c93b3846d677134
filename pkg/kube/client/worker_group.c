/* See worker_group.h. */
#include "client/worker_group.h"

#include "base/mem.h"
#include "base/thread_pool.h"
#include "client/stack.h"

struct worker_group {
    struct pool *pool;
    void (*loop)(void *arg);
    void *arg;
};

static _Thread_local struct {
    void (*on_wait)(void *arg);
    void *arg;
    bool replaced;
} self;

bool worker_group_replaced(void)
{
    return self.replaced;
}

void worker_group_on_wait(void (*fn)(void *arg), void *arg)
{
    self.on_wait = fn;
    self.arg = arg;
}

void worker_group_begin_wait(void)
{
    if (self.on_wait)
        self.on_wait(self.arg);
}

static void run_worker(void *arg);

static void replace_self(void *arg)
{
    struct worker_group *group = arg;
    self.replaced = self.replaced || !pool_spawn(group->pool, run_worker, group, NULL);
}

static void run_worker(void *arg)
{
    struct worker_group *group = arg;
    worker_group_on_wait(replace_self, group);
    group->loop(group->arg);
}

struct worker_group *worker_group_start(const char *name, int size, void (*loop)(void *arg), void *arg,
                                        struct err *err)
{
    assert(size > 0);
    const struct pool_options options = {.thread = {.name = name, .stack_size = CLIENT_STACK_SIZE},
                                         .threads_max = WORKER_GROUP_THREADS_MAX};
    struct worker_group *group = mem_alloc(sizeof(*group));
    *group = (struct worker_group){.pool = pool_new(&options), .loop = loop, .arg = arg};
    int started = 0;
    while (started < size && !pool_spawn(group->pool, run_worker, group, started ? NULL : err))
        started++;
    if (started)
        return group;
    worker_group_join(group);
    return NULL;
}

void worker_group_join(struct worker_group *group)
{
    if (!group)
        return;
    pool_free(group->pool);
    free(group);
}
