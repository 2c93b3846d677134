/* See keyed_mutex.h. The locked keys are a list: a thread holds one or two. */
#include "base/keyed_mutex.h"

#include "base/clock.h"
#include "base/mem.h"

#include <assert.h>
#include <string.h>
#include <time.h>

struct locked_key {
    struct locked_key *next;
    pthread_t holder;
    char key[];
};

void keyed_mutex_init(struct keyed_mutex *mutex)
{
    pthread_mutex_init(&mutex->lock, NULL);
    pthread_cond_init(&mutex->unlocked, NULL);
    mutex->keys = NULL;
}

void keyed_mutex_destroy(struct keyed_mutex *mutex)
{
    assert(!mutex->keys);
    pthread_cond_destroy(&mutex->unlocked);
    pthread_mutex_destroy(&mutex->lock);
}

/* The link to the key's entry, or the NULL that ends the list. */
static struct locked_key **find(struct keyed_mutex *mutex, const char *key)
{
    struct locked_key **at = &mutex->keys;
    while (*at && strcmp((*at)->key, key) != 0)
        at = &(*at)->next;
    return at;
}

static void add(struct keyed_mutex *mutex, const char *key)
{
    size_t size = strlen(key) + 1;
    struct locked_key *entry = mem_alloc(sizeof(*entry) + size);
    entry->next = mutex->keys;
    entry->holder = pthread_self();
    memcpy(entry->key, key, size);
    mutex->keys = entry;
}

void keyed_mutex_lock(struct keyed_mutex *mutex, const char *key)
{
    pthread_mutex_lock(&mutex->lock);
    for (const struct locked_key *entry; (entry = *find(mutex, key));) {
        assert(!pthread_equal(entry->holder, pthread_self()));
        pthread_cond_wait(&mutex->unlocked, &mutex->lock);
    }
    add(mutex, key);
    pthread_mutex_unlock(&mutex->lock);
}

bool keyed_mutex_try_lock(struct keyed_mutex *mutex, const char *key, int64_t timeout_us)
{
    int64_t until_us = clock_mono_us() + timeout_us;
    const struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    pthread_mutex_lock(&mutex->lock);
    while (*find(mutex, key) && !pthread_cond_clockwait(&mutex->unlocked, &mutex->lock, CLOCK_MONOTONIC, &at))
        ;
    bool available = !*find(mutex, key);
    if (available)
        add(mutex, key);
    pthread_mutex_unlock(&mutex->lock);
    return available;
}

void keyed_mutex_unlock(struct keyed_mutex *mutex, const char *key)
{
    pthread_mutex_lock(&mutex->lock);
    struct locked_key **at = find(mutex, key), *entry = *at;
    assert(entry && pthread_equal(entry->holder, pthread_self()));
    *at = entry->next;
    pthread_cond_broadcast(&mutex->unlocked);
    pthread_mutex_unlock(&mutex->lock);
    free(entry);
}
