/* See sampler.h. */
#include "usage/sampler.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "usage/ring.h"
#include "usage/usage_internal.h"

#define STEP_US (USAGE_FINE_STEP_S * INT64_C(1000000))
#define MARGIN_US 50000         /* so that a timer that is a little early stays in its step */
#define INTERVAL_MIN_US 1000000 /* the kernel's counters are too coarse for less */
#define CRON_DIGITS 8

struct usage_sampler {
    struct task task; /* first */
    struct peer_rpc *rpc;
    const char *node;
    void (*take)(void *arg, struct readings *out);
    void *arg;
    struct pool *pool;
    pthread_mutex_t lock; /* of the ring */
    struct usage_ring *ring;
};

/* An agent may not read the controller. A Deployment appends the hash of the template to its own name, and a
 * CronJob the minutes since 1970. */
static char *workload_by_name(const json_t *pod, const char *name, bool job)
{
    const char *dash = strrchr(name, '-');
    if (!dash || (job ? strspn(dash + 1, "0123456789") != CRON_DIGITS || dash[CRON_DIGITS + 1]
                      : strcmp(dash + 1, kube_label(pod, "pod-template-hash") ?: "") != 0))
        return NULL;
    return mem_printf("%s/%.*s", job ? "CronJob" : "Deployment", (int)(dash - name), name);
}

/* Of the built-in controllers, only ReplicaSets and Jobs stand between a workload and its pods. */
static char *workload_of(void *client, const json_t *pod)
{
    const json_t *reference = kube_controller(pod);
    const char *kind = json_str_or_empty(reference, "kind");
    bool job = !strcmp(kind, "Job");
    if (!job && strcmp(kind, "ReplicaSet") != 0)
        return NULL;
    if (!client)
        return workload_by_name(pod, json_str_or_empty(reference, "name"), job);
    const struct client_resource owners = {job ? "batch" : "apps", "v1", job ? "jobs" : "replicasets"};
    const struct client_request request = {.verb = CLIENT_GET,
                                           .resource = owners,
                                           .namespace = kube_namespace(pod),
                                           .name = json_str_or_empty(reference, "name"),
                                           .extent = CLIENT_LEAN,
                                           .in_switch = CLIENT_GO_ON};
    json_auto_t *controller = NULL;
    client_do(client, &request, &controller, NULL);
    return usage_owner_of(controller);
}

static int64_t sample(struct task *task)
{
    struct usage_sampler *s = (struct usage_sampler *)task;
    struct readings readings;
    s->take(s->arg, &readings);
    int64_t wait_us = STEP_US - readings.wall_us % STEP_US + MARGIN_US;
    int64_t next_us = readings.mono_us + (wait_us > INTERVAL_MIN_US ? wait_us : INTERVAL_MIN_US);
    pthread_mutex_lock(&s->lock);
    usage_ring_record(s->ring, readings);
    pthread_mutex_unlock(&s->lock);
    return next_us;
}

static int serve(void *sampler, const json_t *question, struct sink answer, struct err *err)
{
    struct usage_sampler *s = sampler;
    struct usage_query query;
    if (!usage_query_from_json(&query, question))
        return err_set(err, ERR_METHOD, "node %s keeps no such series", s->node);
    pthread_mutex_lock(&s->lock);
    struct usage_result result = usage_ring_query(s->ring, &query);
    pthread_mutex_unlock(&s->lock);
    json_auto_t *head = usage_source_to_json(result.sources);
    json_set_int(head, "count", (int64_t)result.count);
    int rc = peer_rpc_write_json(answer, head, err);
    for (size_t i = 0; !rc && i < result.count; i++) {
        json_auto_t *series = usage_series_to_json(&result.series[i], query.window.points);
        rc = peer_rpc_write_json(answer, series, err);
    }
    usage_result_free(&result);
    return rc;
}

struct usage_sampler *usage_sampler_start(struct client *client, struct peer_rpc *rpc, const char *node,
                                          void (*take)(void *arg, struct readings *out), void *arg)
{
    struct usage_sampler *s = mem_zalloc(sizeof(*s));
    task_init(&s->task, sample, NULL);
    s->rpc = rpc;
    s->node = node;
    s->take = take;
    s->arg = arg;
    s->ring = usage_ring_new(node, workload_of, client);
    pthread_mutex_init(&s->lock, NULL);
    s->pool = pool_new(&(struct pool_options){.thread = {.name = "usage"}, .threads_max = 1});
    pool_schedule(s->pool, &s->task, 0);
    peer_rpc_serve(rpc, USAGE_SERVICE, serve, s);
    return s;
}

void usage_sampler_stop(struct usage_sampler *s)
{
    if (!s)
        return;
    peer_rpc_withdraw(s->rpc, USAGE_SERVICE);
    pool_free(s->pool);
    usage_ring_free(s->ring);
    pthread_mutex_destroy(&s->lock);
    free(s);
}
