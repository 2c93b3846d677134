/* See manifest_failures.h. */
#include "manifest/manifest_failures.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *current; /* under lock */

void manifest_failures_set(json_t *failures)
{
    pthread_mutex_lock(&lock);
    json_decref(current);
    current = failures;
    pthread_mutex_unlock(&lock);
}

json_t *manifest_failures(void)
{
    pthread_mutex_lock(&lock);
    json_t *copy = json_deep_copy(current);
    pthread_mutex_unlock(&lock);
    return copy;
}
