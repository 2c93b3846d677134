/*
 * A mutex for each string, for work on a named thing that may take long: a volume, an image. A key takes
 * memory only while it is locked. Waiters are served in no particular order.
 *
 * Threads: any. The thread that locks a key unlocks it. Keys are copied.
 */
#ifndef KATENA_BASE_KEYED_MUTEX_H
#define KATENA_BASE_KEYED_MUTEX_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct keyed_mutex {
    pthread_mutex_t lock;
    pthread_cond_t unlocked;
    struct locked_key *keys;
};

void keyed_mutex_init(struct keyed_mutex *mutex);
void keyed_mutex_destroy(struct keyed_mutex *mutex); /* no key is locked */

void keyed_mutex_lock(struct keyed_mutex *mutex, const char *key); /* not recursive */
/* False: the key is still locked after timeout_us (which may be 0), possibly by the caller. */
bool keyed_mutex_try_lock(struct keyed_mutex *mutex, const char *key, int64_t timeout_us)
    __attribute__((warn_unused_result));
void keyed_mutex_unlock(struct keyed_mutex *mutex, const char *key);

#endif
