/* See scorer.h. */
#include "reputation/scorer.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "client/kube.h"
#include "client/partition.h"
#include "client/stack.h"
#include "codec/json.h"
#include "helpers/objective.h"
#include "helpers/reputation.h"
#include "reputation/score_plan.h"
#include "scheduler/scheduler.h"

#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define WARM_UP_S 5 /* a node that has just reached the majority may still be connecting to the rest */

struct scorer {
    struct task task; /* first */
    struct scorer_options options;
    struct client *client;
    struct pool *pool;
    struct client_watch *watch;

    /* The task's. The namespaces change only while neither watch runs. */
    struct client_watch *pod_watch, *objective_watch;
    json_t *namespaces;
    bool was_majority;

    pthread_mutex_t lock; /* what follows */
    json_t *reputation;   /* NULL: there is none */
    json_t *jobs, *breaches;
};

static int64_t wall_s(void)
{
    return clock_wall_us() / SECOND_US;
}

/* A new status does not wake the task, or two nodes that disagree would answer each other without end. */
static void on_reputation(void *arg, enum client_event event, const json_t *object)
{
    struct scorer *s = arg;
    if (event == CLIENT_SYNCED)
        return;
    const json_t *current = event == CLIENT_DELETED ? NULL : object;
    scheduler_set_preference(s->options.scheduler, reputation_preference(current));
    pthread_mutex_lock(&s->lock);
    bool same_spec = json_equal(json_at(current, "spec"), json_at(s->reputation, "spec"));
    json_decref(s->reputation);
    s->reputation = json_deep_copy(current);
    pthread_mutex_unlock(&s->lock);
    if (!same_spec)
        pool_schedule(s->pool, &s->task, 0);
}

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct scorer *s = arg;
    pthread_mutex_lock(&s->lock);
    if (event != CLIENT_SYNCED)
        reputation_note_pod(s->jobs, s->namespaces, pod, wall_s());
    pthread_mutex_unlock(&s->lock);
}

static void on_objective(void *arg, enum client_event event, const json_t *objective)
{
    struct scorer *s = arg;
    pthread_mutex_lock(&s->lock);
    if (event != CLIENT_SYNCED)
        reputation_note_objective(s->breaches, s->namespaces, objective, wall_s());
    pthread_mutex_unlock(&s->lock);
}

/* With watches, because a finished pod may be deleted at once. */
static void follow_namespaces(struct scorer *s, const json_t *namespaces)
{
    if (kube_equal(namespaces, s->namespaces))
        return;
    client_watch_stop(s->pod_watch);
    client_watch_stop(s->objective_watch);
    json_object_clear(s->jobs);
    json_object_clear(s->breaches);
    json_decref(s->namespaces);
    s->pod_watch = s->objective_watch = NULL;
    s->namespaces = json_array_size(namespaces) ? json_deep_copy(namespaces) : NULL;
    if (!s->namespaces)
        return;
    s->pod_watch =
        client_watch_start(s->options.client, &kube_pods, NULL, "status.phase=Succeeded", on_pod, s);
    s->objective_watch =
        client_watch_start(s->options.client, &kube_service_objectives, NULL, NULL, on_objective, s);
}

/* After a failure, the next sample counts the same time and events. */
static void write_scores(struct scorer *s, const json_t *reputation)
{
    struct err err;
    json_auto_t *members = s->options.members(s->options.arg);
    pthread_mutex_lock(&s->lock);
    json_auto_t *jobs = json_deep_copy(s->jobs), *breaches = json_deep_copy(s->breaches);
    pthread_mutex_unlock(&s->lock);
    json_auto_t *next =
        reputation_next(reputation, &(struct reputation_facts){members, jobs, breaches, wall_s()});
    int rc = next ? client_update(s->client, &kube_reputations, "status", next, NULL, &err) : 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("reputation", "cannot write the scores of the nodes: %s", err.message);
}

static int64_t sample(struct task *task)
{
    static const char work[] = "reputation";
    struct scorer *s = (struct scorer *)task;
    struct client *client = s->options.client;
    pthread_mutex_lock(&s->lock);
    json_auto_t *reputation = json_deep_copy(s->reputation);
    pthread_mutex_unlock(&s->lock);
    follow_namespaces(s, json_at(reputation, "spec", "namespaces"));

    struct partition_view side;
    client_partition(client, NULL, &side);
    bool warming_up = side.majority && !s->was_majority;
    s->was_majority = reputation && side.majority;
    if (!reputation)
        return POOL_NEVER;
    if (side.majority && !warming_up && merge_gate_is_open(client, GATE_ACT, REPUTATION_NAME) &&
        client_owns(client, &kube_reputations, work, strlen(work)))
        write_scores(s, reputation);
    int64_t pause_s = warming_up ? WARM_UP_S : REPUTATION_SAMPLE_S;
    return clock_mono_us() + MIN(pause_s, reputation_interval_s(reputation)) * SECOND_US;
}

struct scorer *scorer_start(const struct scorer_options *options)
{
    struct scorer *s = mem_alloc(sizeof(*s));
    *s = (struct scorer){.options = *options,
                         .client = client_as(options->client, "reputation-controller"),
                         .lock = PTHREAD_MUTEX_INITIALIZER,
                         .jobs = json_object(),
                         .breaches = json_object()};
    task_init(&s->task, sample, NULL);
    s->pool =
        pool_new(&(struct pool_options){.thread = {.name = "reputation", .stack_size = CLIENT_STACK_SIZE},
                                        .threads_max = 1,
                                        .idle_us = SECOND_US});
    s->watch = client_watch_start(options->client, &kube_reputations, NULL, NULL, on_reputation, s);
    return s;
}

void scorer_stop(struct scorer *scorer)
{
    if (!scorer)
        return;
    client_watch_stop(scorer->watch);
    pool_free(scorer->pool);
    follow_namespaces(scorer, NULL);
    json_decref(scorer->reputation);
    json_decref(scorer->jobs);
    json_decref(scorer->breaches);
    pthread_mutex_destroy(&scorer->lock);
    free(scorer);
}
