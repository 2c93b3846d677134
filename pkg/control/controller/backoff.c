/* See backoff.h. */
#include "controller/backoff.h"

#define FIRST_US 1000000LL
#define LONGEST_US (900 * 1000000LL)
#define FORGET_US (2 * LONGEST_US)

void backoffs_init(struct backoffs *d)
{
    pthread_mutex_init(&d->lock, NULL);
    d->items = json_object();
}

void backoffs_free(struct backoffs *d)
{
    json_decref(d->items);
    pthread_mutex_destroy(&d->lock);
}

static int64_t number_at(const json_t *item, size_t index)
{
    return json_integer_value(json_array_get(item, index));
}

static void forget_old(struct backoffs *d, int64_t now_us)
{
    const char *name;
    json_t *item;
    void *next;
    json_object_foreach_safe(d->items, next, name, item)
    {
        if (now_us - number_at(item, 0) > FORGET_US)
            json_object_del(d->items, name);
    }
}

int64_t backoffs_ask(struct backoffs *d, const char *name, int64_t now_us)
{
    pthread_mutex_lock(&d->lock);
    forget_old(d, now_us);
    const json_t *item = json_object_get(d->items, name);
    int64_t delay = number_at(item, 1), left = item ? number_at(item, 0) + delay - now_us : 0;
    if (left <= 0) {
        delay = !delay ? FIRST_US : delay * 2 < LONGEST_US ? delay * 2 : LONGEST_US;
        json_object_set_new(d->items, name, json_pack("[II]", (json_int_t)now_us, (json_int_t)delay));
    }
    pthread_mutex_unlock(&d->lock);
    return left > 0 ? left : 0;
}
