/* See rate_limit.h. */
#include "context/rate_limit.h"

#include "base/mem.h"

#include <jansson.h>
#include <pthread.h>
#include <sys/param.h>

struct rate_limit {
    pthread_mutex_t lock;
    int64_t burst_us;
    json_t *full_at; /* when each bucket is full again, by name */
};

struct rate_limit *rate_limit_new(int64_t burst_us)
{
    struct rate_limit *limit = mem_alloc(sizeof(*limit));
    *limit = (struct rate_limit){PTHREAD_MUTEX_INITIALIZER, burst_us, json_object()};
    return limit;
}

void rate_limit_free(struct rate_limit *limit)
{
    json_decref(limit->full_at);
    free(limit);
}

static void forget_full(struct rate_limit *limit, int64_t now_us)
{
    const char *name;
    json_t *at;
    void *next;
    json_object_foreach_safe(limit->full_at, next, name, at)
    {
        if (json_integer_value(at) <= now_us)
            json_object_del(limit->full_at, name);
    }
}

int64_t rate_limit_charge(struct rate_limit *limit, const char *name, int64_t cost_us, int64_t wait_max_us,
                          int64_t now_us)
{
    pthread_mutex_lock(&limit->lock);
    const json_t *at = json_object_get(limit->full_at, name);
    if (!at)
        forget_full(limit, now_us);
    int64_t spent_us = MAX(json_integer_value(at) - now_us, 0), wait_us = MAX(spent_us - limit->burst_us, 0);
    if (wait_us <= wait_max_us)
        json_object_set_new(limit->full_at, name, json_integer(now_us + spent_us + cost_us));
    pthread_mutex_unlock(&limit->lock);
    return wait_us <= wait_max_us ? wait_us : -1;
}
