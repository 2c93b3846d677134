/* Threads for what costs much: users take turns, and nothing is lost. */
#include "unit.h"

#include "context/fair_queue.h"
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
    struct fair_job job;
    struct gate *gate;
};

static void gate_init(struct gate *gate)
{
    sem_init(&gate->arrived, 0, 0);
    sem_init(&gate->open, 0, 0);
    atomic_init(&gate->done, 0);
}

static void pass(struct fair_job *job)
{
    struct gate *gate = ((struct work *)job)->gate;
    free(job); /* the queue does not touch it any more */
    sem_post(&gate->arrived);
    sem_wait(&gate->open);
    atomic_fetch_add(&gate->done, 1);
}

static bool put(struct fair_queue *queue, struct gate *gate, const char *user, bool is_rest)
{
    struct work *work = mem_zalloc(sizeof(*work));
    work->job.fn = pass;
    work->gate = gate;
    if (fair_queue_put(queue, &work->job, user, is_rest))
        return true;
    free(work);
    return false;
}

static void open_for(struct gate *gate, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        sem_post(&gate->open);
}

/* Someone with many jobs holds up nobody else. */
static void test_users_do_not_wait_for_each_other(void **state)
{
    (void)state;
    enum { MANY = 50 };
    struct fair_queue *queue = fair_queue_new();
    struct gate greedy, modest;
    gate_init(&greedy);
    gate_init(&modest);
    for (int i = 0; i < MANY; i++)
        assert_true(put(queue, &greedy, "greedy", false));
    for (int i = 0; i < FAIR_QUEUE_THREADS_PER_USER; i++)
        sem_wait(&greedy.arrived);
    assert_true(put(queue, &modest, "modest", false));
    sem_wait(&modest.arrived); /* though all of greedy's are held */
    assert_int_equal(atomic_load(&greedy.done), 0);
    open_for(&modest, 1);
    open_for(&greedy, MANY);
    fair_queue_free(queue);
    assert_int_equal(atomic_load(&greedy.done), MANY);
    assert_int_equal(atomic_load(&modest.done), 1);
}

static void test_too_much_is_refused(void **state)
{
    (void)state;
    struct fair_queue *queue = fair_queue_new();
    struct gate gate;
    gate_init(&gate);
    unsigned count = 0;
    while (put(queue, &gate, "greedy", false))
        count++;
    assert_in_range(count, FAIR_QUEUE_WAITING_PER_USER,
                    FAIR_QUEUE_WAITING_PER_USER + FAIR_QUEUE_THREADS_PER_USER);
    assert_true(put(queue, &gate, "greedy", true)); /* the rest of what has begun finds room */
    assert_true(put(queue, &gate, "modest", false));
    open_for(&gate, count + 2);
    fair_queue_free(queue);
    assert_int_equal(atomic_load(&gate.done), count + 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_users_do_not_wait_for_each_other),
    cmocka_unit_test(test_too_much_is_refused),
};

UNIT_MAIN(tests)
