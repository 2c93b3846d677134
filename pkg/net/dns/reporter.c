/* See reporter.h. */
#include "dns/reporter.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "client/event_once.h"
#include "client/kube.h"
#include "client/stack.h"
#include "codec/json.h"
#include "dns/custom.h"

#include <pthread.h>

/* One node goes first. The others look later, since that one may have no DNS server. */
#define OTHERS_WAIT_US 5000000
#define RETRY_US 60000000
#define DUE_MAX ((size_t)2 * CUSTOM_PROBLEMS_MAX)

struct reporter {
    struct client *client;
    struct pool *pool;
    struct task task;
    pthread_mutex_t lock;
    json_t *configmap; /* its name and uid; NULL: there is none */
    json_t *due;       /* message: reason */
};

static int64_t record(struct task *task)
{
    struct reporter *r = (struct reporter *)(void *)((char *)task - offsetof(struct reporter, task));
    pthread_mutex_lock(&r->lock);
    json_auto_t *configmap = json_deep_copy(r->configmap), *due = json_deep_copy(r->due);
    pthread_mutex_unlock(&r->lock);
    const char *message;
    const json_t *reason;
    struct err err;
    json_object_foreach(due, message, reason)
    {
        struct event_once about = {"katena-dns", json_string_value(reason), "v1", "ConfigMap", configmap};
        if (event_once_record(r->client, &about, message, &err)) {
            log_warn("dns", "cannot record an Event for " CUSTOM_CONFIGMAP ": %s", err.message);
            return clock_mono_us() + RETRY_US;
        }
        pthread_mutex_lock(&r->lock);
        if (json_equal(r->configmap, configmap))
            json_object_del(r->due, message);
        pthread_mutex_unlock(&r->lock);
    }
    return POOL_NEVER;
}

void reporter_set(struct reporter *r, const json_t *configmap, const json_t *problems)
{
    pthread_mutex_lock(&r->lock);
    json_decref(r->configmap);
    r->configmap = configmap ? json_pack("{s{ss ss ss}}", "metadata", "namespace", CUSTOM_NAMESPACE, "name",
                                         CUSTOM_CONFIGMAP, "uid", kube_uid(configmap))
                             : NULL;
    json_object_clear(r->due);
    for (size_t i = 0; i < json_array_size(problems); i++)
        json_set_str(r->due, json_string_value(json_array_get(problems, i)), CUSTOM_REASON);
    pthread_mutex_unlock(&r->lock);
    for (size_t i = 0; i < json_array_size(problems); i++)
        log_warn("dns", CUSTOM_CONFIGMAP ": %s", json_string_value(json_array_get(problems, i)));
    if (!json_array_size(problems))
        return;
    bool first = client_owns(r->client, &kube_configmaps, CUSTOM_CONFIGMAP, strlen(CUSTOM_CONFIGMAP));
    pool_schedule(r->pool, &r->task, first ? 0 : clock_mono_us() + OTHERS_WAIT_US);
}

void reporter_add_loop(struct reporter *r, const char *servers)
{
    mem_auto char *message = mem_printf(
        "forwarding loop: queries that are forwarded to %s come back to the cluster DNS, and fail", servers);
    pthread_mutex_lock(&r->lock);
    bool added = r->configmap && json_object_size(r->due) < DUE_MAX && !json_object_get(r->due, message);
    if (added)
        json_set_str(r->due, message, "DNSForwardingLoop");
    pthread_mutex_unlock(&r->lock);
    if (!added)
        return;
    log_warn("dns", CUSTOM_CONFIGMAP ": %s", message);
    pool_schedule(r->pool, &r->task, 0);
}

struct reporter *reporter_new(struct client *client)
{
    struct reporter *r = mem_zalloc(sizeof(*r));
    r->client = client;
    r->due = json_object();
    r->pool =
        pool_new(&(struct pool_options){.thread = {.name = "dns-events", .stack_size = CLIENT_STACK_SIZE},
                                        .threads_max = 1,
                                        .idle_us = 1000000});
    task_init(&r->task, record, NULL);
    pthread_mutex_init(&r->lock, NULL);
    return r;
}

void reporter_free(struct reporter *r)
{
    pool_free(r->pool);
    pthread_mutex_destroy(&r->lock);
    json_decref(r->configmap);
    json_decref(r->due);
    free(r);
}
