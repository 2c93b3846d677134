/* The plugin EventRateLimit: token buckets for the Events that this server is sent. */
#include "admission/plugins.h"

#include "base/clock.h"
#include "base/mem.h"
#include "context/call.h"
#include "context/profile.h"

#include <math.h>
#include <pthread.h>

#define CACHE_SIZE 4096
#define KEY_MAX 1024

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* Under the lock: for each limit {KEY: {"tokens", "time"}}, the least recently used first. */
static json_t *buckets;

/* The caller's. */
static char *key_of(const char *type, const struct api_call *call, const json_t *event)
{
    if (!strcmp(type, "SourceAndObject")) {
        const json_t *object = json_at(event, "involvedObject");
        return mem_printf("%s/%s/%s/%s/%s/%s", json_str_or_empty(event, "source", "component"),
                          json_str_or_empty(event, "source", "host"), json_str_or_empty(object, "kind"),
                          json_str_or_empty(object, "namespace"), json_str_or_empty(object, "name"),
                          json_str_or_empty(object, "uid"));
    }
    return mem_strdup(!strcmp(type, "User")        ? call->request->user.name
                      : !strcmp(type, "Namespace") ? call->request->namespace
                                                   : "");
}

static bool take_token(json_t *cache, const json_t *limit, const char *key)
{
    size_t len = strnlen(key, KEY_MAX);
    const json_t *bucket = json_object_getn(cache, key, len);
    double burst = (double)json_int_or(0, limit, "burst"), tokens = burst,
           now_s = (double)clock_mono_us() / 1e6;
    if (bucket)
        tokens = fmin(burst, json_real_value(json_at(bucket, "tokens")) +
                                 (now_s - json_real_value(json_at(bucket, "time"))) *
                                     (double)json_int_or(0, limit, "qps"));
    json_object_deln(cache, key, len);
    if ((int64_t)json_object_size(cache) >= (json_int_or(0, limit, "cacheSize") ?: CACHE_SIZE))
        json_object_del(cache, json_object_iter_key(json_object_iter(cache)));
    json_object_setn_new_nocheck(cache, key, len,
                                 json_pack("{sf sf}", "tokens", tokens - (tokens >= 1), "time", now_s));
    return tokens >= 1;
}

/* Kubernetes does not start without limits, although k3s' hardening guide gives none. */
static json_t *limits_in_force(void)
{
    return json_incref(json_at(api_profile()->admission, "EventRateLimit", "limits"))
               ?: json_pack("[{ss si si}]", "type", "Namespace", "qps", 50, "burst", 100);
}

/* An Event takes from each bucket, also if another one refuses it. */
int admission_event_rate(struct api_call *call, json_t *event)
{
    if (!api_plugin_is_on(PLUGIN_EVENT_RATE) || call->dry_run)
        return 0;
    json_auto_t *limits = limits_in_force();
    int rc = 0;
    pthread_mutex_lock(&lock);
    buckets = buckets ?: json_array();
    for (size_t i = 0; i < json_array_size(limits); i++) {
        const char *type = json_str(json_array_get(limits, i), "type");
        mem_auto char *key = key_of(type, call, event);
        if (i == json_array_size(buckets))
            json_array_append_new(buckets, json_object());
        if (!take_token(json_array_get(buckets, i), json_array_get(limits, i), key) && !rc)
            rc = err_set(&call->err, ERR_TOO_MANY, "limit reached on type %s for key %.200s", type, key);
    }
    pthread_mutex_unlock(&lock);
    return rc;
}
