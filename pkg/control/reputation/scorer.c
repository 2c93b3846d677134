/* See scorer.h. */
#include "reputation/scorer.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/objective.h"
#include "helpers/reputation.h"
#include "reconcile/reconciler.h"
#include "reputation/score_plan.h"
#include "scheduler/scheduler.h"

#include <pthread.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define WARM_UP_S 5 /* a node that has just reached the majority may still be connecting to the rest */

struct scorer {
    struct scorer_options options;
    struct client *client;
    struct reconciler *reconciler;

    /* The pass's. The namespaces change only while they are not watched. */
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

/* A new status does not cause a pass, or two nodes that disagree would answer each other without end. */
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
        reconciler_wake(s->reconciler);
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
    static const struct reconcile_source sources[] = {
        {&kube_pods, on_pod, .selector = "status.phase=Succeeded"},
        {&kube_service_objectives, .fn = on_objective},
        {0}};
    if (kube_equal(namespaces, s->namespaces))
        return;
    reconciler_unwatch(s->reconciler, sources);
    json_object_clear(s->jobs);
    json_object_clear(s->breaches);
    json_decref(s->namespaces);
    s->namespaces = json_array_size(namespaces) ? json_deep_copy(namespaces) : NULL;
    if (s->namespaces)
        reconciler_watch(s->reconciler, sources);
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

static int64_t sample(void *arg)
{
    static const char work[] = "reputation";
    struct scorer *s = arg;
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
        return RECONCILE_NEVER;
    if (side.majority && !warming_up && merge_gate_is_open(client, GATE_ACT, REPUTATION_NAME) &&
        client_owns(client, &kube_reputations, work, strlen(work)))
        write_scores(s, reputation);
    int64_t pause_s = warming_up ? WARM_UP_S : REPUTATION_SAMPLE_S;
    return MIN(pause_s, reputation_interval_s(reputation)) * SECOND_US;
}

struct scorer *scorer_start(const struct scorer_options *options)
{
    static const struct reconcile_source sources[] = {{&kube_reputations, .fn = on_reputation}, {0}};
    struct scorer *s = mem_alloc(sizeof(*s));
    *s = (struct scorer){.options = *options,
                         .client = client_as(options->client, "reputation-controller"),
                         .lock = PTHREAD_MUTEX_INITIALIZER,
                         .jobs = json_object(),
                         .breaches = json_object()};
    s->reconciler =
        reconciler_new(&(struct reconciler_options){"reputation", options->client, .arg = s, .pass = sample});
    reconciler_watch(s->reconciler, sources);
    return s;
}

void scorer_stop(struct scorer *scorer)
{
    if (!scorer)
        return;
    reconciler_free(scorer->reconciler);
    json_decref(scorer->namespaces);
    json_decref(scorer->reputation);
    json_decref(scorer->jobs);
    json_decref(scorer->breaches);
    pthread_mutex_destroy(&scorer->lock);
    free(scorer);
}
