/*
 * POSIX threads on fibers. These definitions take the place of the C library's for the whole process, so that
 * LMDB's locks block a fiber, too, and not the one kernel thread.
 */
#include "system.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>

/* They lie in the memory of the POSIX types, whose static initializers are zeros. */
struct __attribute__((may_alias)) lock {
    struct fiber *owner;
    struct wait_queue waiters;
    int readers;
};

struct __attribute__((may_alias)) condition {
    struct wait_queue waiters;
    clockid_t clock;
};

struct __attribute__((may_alias)) semaphore {
    struct wait_queue waiters;
    unsigned value;
};

static_assert(sizeof(struct lock) <= sizeof(pthread_mutex_t), "a mutex has room");
static_assert(sizeof(struct condition) <= sizeof(pthread_cond_t) && CLOCK_REALTIME == 0, "zeros are valid");
static_assert(sizeof(struct semaphore) <= sizeof(sem_t), "a semaphore has room");

/* ---- threads ---- */

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*fn)(void *), void *arg)
{
    (void)attributes;
    *thread = (pthread_t)fiber_spawn(fiber_host(), fn, arg);
    return 0;
}

int pthread_join(pthread_t thread, void **out)
{
    void *result = fiber_join((struct fiber *)thread, NEVER);
    if (out)
        *out = result;
    return 0;
}

pthread_t pthread_self(void)
{
    return (pthread_t)fiber_self();
}

int pthread_detach(pthread_t thread)
{
    (void)thread;
    return 0;
}

int pthread_setname_np(pthread_t thread, const char *name)
{
    (void)thread, (void)name;
    return 0;
}

int pthread_setschedparam(pthread_t thread, int policy, const struct sched_param *parameters)
{
    (void)thread, (void)policy, (void)parameters;
    return 0;
}

int pthread_once(pthread_once_t *once, void (*fn)(void))
{
    enum { NOT_YET, RUNNING, DONE };
    if (*once == NOT_YET) {
        *once = RUNNING;
        fn();
        *once = DONE;
    }
    while (*once != DONE)
        fiber_sleep(1);
    return 0;
}

/* ---- locks ---- */

/* A static lock is shared by all nodes, and its owner may have lost power. */
static bool is_owned(const struct lock *lock)
{
    return lock->owner && !fiber_is_over(lock->owner);
}

static int lock_exclusively(struct lock *lock)
{
    assert(lock->owner != fiber_self());
    fiber_preempt();
    while (is_owned(lock) || lock->readers)
        fiber_wait(&lock->waiters, NEVER);
    lock->owner = fiber_self();
    return 0;
}

static int unlock(struct lock *lock)
{
    if (lock->readers)
        lock->readers--;
    lock->owner = NULL;
    fiber_wake_all(&lock->waiters);
    return 0;
}

int pthread_mutex_init(pthread_mutex_t *mutex, const pthread_mutexattr_t *attributes)
{
    (void)attributes;
    *(struct lock *)mutex = (struct lock){0};
    return 0;
}

int pthread_mutex_destroy(pthread_mutex_t *mutex)
{
    return is_owned((struct lock *)mutex) ? EBUSY : 0;
}

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    return lock_exclusively((struct lock *)mutex);
}

int pthread_mutex_trylock(pthread_mutex_t *mutex)
{
    struct lock *lock = (struct lock *)mutex;
    if (is_owned(lock))
        return EBUSY;
    lock->owner = fiber_self();
    return 0;
}

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    return unlock((struct lock *)mutex);
}

int pthread_rwlock_init(pthread_rwlock_t *lock, const pthread_rwlockattr_t *attributes)
{
    (void)attributes;
    *(struct lock *)lock = (struct lock){0};
    return 0;
}

int pthread_rwlock_destroy(pthread_rwlock_t *lock)
{
    return is_owned((struct lock *)lock) ? EBUSY : 0;
}

int pthread_rwlock_rdlock(pthread_rwlock_t *rwlock)
{
    struct lock *lock = (struct lock *)rwlock;
    while (is_owned(lock))
        fiber_wait(&lock->waiters, NEVER);
    lock->readers++;
    return 0;
}

int pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
    return lock_exclusively((struct lock *)lock);
}

int pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    return unlock((struct lock *)lock);
}

/* ---- conditions ---- */

int pthread_cond_init(pthread_cond_t *cond, const pthread_condattr_t *attributes)
{
    clockid_t clock = CLOCK_REALTIME;
    if (attributes)
        pthread_condattr_getclock(attributes, &clock);
    *(struct condition *)cond = (struct condition){.clock = clock};
    return 0;
}

int pthread_cond_destroy(pthread_cond_t *cond)
{
    return ((struct condition *)cond)->waiters.first ? EBUSY : 0;
}

static int await(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_us)
{
    unlock((struct lock *)mutex);
    bool woken = fiber_wait(&((struct condition *)cond)->waiters, until_us);
    lock_exclusively((struct lock *)mutex);
    return woken ? 0 : ETIMEDOUT;
}

int pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    return await(cond, mutex, NEVER);
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
    return await(cond, mutex, system_deadline_us(((struct condition *)cond)->clock, until));
}

int pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *until)
{
    return await(cond, mutex, system_deadline_us(clock, until));
}

int pthread_cond_signal(pthread_cond_t *cond)
{
    fiber_wake_one(&((struct condition *)cond)->waiters);
    return 0;
}

int pthread_cond_broadcast(pthread_cond_t *cond)
{
    fiber_wake_all(&((struct condition *)cond)->waiters);
    return 0;
}

/* ---- semaphores ---- */

int sem_init(sem_t *sem, int shared, unsigned value)
{
    (void)shared;
    *(struct semaphore *)sem = (struct semaphore){.value = value};
    return 0;
}

int sem_post(sem_t *sem)
{
    struct semaphore *semaphore = (struct semaphore *)sem;
    semaphore->value++;
    fiber_wake_one(&semaphore->waiters);
    return 0;
}

static int take(struct semaphore *semaphore, int64_t until_us)
{
    while (!semaphore->value && fiber_wait(&semaphore->waiters, until_us))
        ;
    if (!semaphore->value) {
        errno = ETIMEDOUT;
        return -1;
    }
    semaphore->value--;
    return 0;
}

int sem_wait(sem_t *sem)
{
    return take((struct semaphore *)sem, NEVER);
}

int sem_clockwait(sem_t *sem, clockid_t clock, const struct timespec *until)
{
    return take((struct semaphore *)sem, system_deadline_us(clock, until));
}
