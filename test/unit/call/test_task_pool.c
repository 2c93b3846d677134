/* Threads for what costs much: users take turns, and nothing is lost. */
#include "unit.h"

#include "call/task_pool.h"
#include "base/mem.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

/* Tasks wait in it until it is opened. */
struct gate {
    sem_t arrived, open;
    atomic_uint done;
};

struct work {
    struct task task;
    struct gate *gate;
};

static void gate_init(struct gate *gate)
{
    sem_init(&gate->arrived, 0, 0);
    sem_init(&gate->open, 0, 0);
    atomic_init(&gate->done, 0);
}

static void pass(struct task *task)
{
    struct gate *gate = ((struct work *)task)->gate;
    free(task); /* the pool does not touch it any more */
    sem_post(&gate->arrived);
    sem_wait(&gate->open);
    atomic_fetch_add(&gate->done, 1);
}

static bool put(struct task_pool *pool, struct gate *gate, const char *user, bool is_rest)
{
    struct work *work = mem_zalloc(sizeof(*work));
    work->task.fn = pass;
    work->gate = gate;
    if (task_pool_put(pool, &work->task, user, is_rest))
        return true;
    free(work);
    return false;
}

static void open_for(struct gate *gate, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        sem_post(&gate->open);
}

/* Someone with many tasks holds up nobody else. */
static void test_users_do_not_wait_for_each_other(void **state)
{
    (void)state;
    enum { MANY = 50 };
    struct task_pool *pool = task_pool_new();
    struct gate greedy, modest;
    gate_init(&greedy);
    gate_init(&modest);
    for (int i = 0; i < MANY; i++)
        assert_true(put(pool, &greedy, "greedy", false));
    for (int i = 0; i < TASK_POOL_OF_ONE; i++)
        sem_wait(&greedy.arrived);
    assert_true(put(pool, &modest, "modest", false));
    sem_wait(&modest.arrived); /* though all of greedy's are held */
    assert_int_equal(atomic_load(&greedy.done), 0);
    open_for(&modest, 1);
    open_for(&greedy, MANY);
    task_pool_free(pool);
    assert_int_equal(atomic_load(&greedy.done), MANY);
    assert_int_equal(atomic_load(&modest.done), 1);
}

static void test_too_much_is_refused(void **state)
{
    (void)state;
    struct task_pool *pool = task_pool_new();
    struct gate gate;
    gate_init(&gate);
    unsigned count = 0;
    while (put(pool, &gate, "greedy", false))
        count++;
    assert_in_range(count, TASK_POOL_WAITING_OF_ONE_MAX, TASK_POOL_WAITING_OF_ONE_MAX + TASK_POOL_OF_ONE);
    assert_true(put(pool, &gate, "greedy", true)); /* the rest of what has begun finds room */
    assert_true(put(pool, &gate, "modest", false));
    open_for(&gate, count + 2);
    task_pool_free(pool);
    assert_int_equal(atomic_load(&gate.done), count + 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_users_do_not_wait_for_each_other),
    cmocka_unit_test(test_too_much_is_refused),
};

UNIT_MAIN(tests)
