/* See scorer.h. */
#include "reputation/scorer.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/objective.h"
#include "helpers/reputation.h"
#include "reconcile/reconciler.h"
#include "reputation/failure_plan.h"
#include "reputation/score_plan.h"
#include "scheduler/component.h"
#include "scheduler/scheduler.h"

#include <pthread.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define WARM_UP_S 5 /* a node that has just reached the majority may still be connecting to the rest */

struct scorer {
    const struct node_env *env;
    struct client *client;
    struct reconciler *reconciler;

    /* The pass's. The namespaces change only while they are not watched. */
    json_t *namespaces;
    bool was_majority;

    pthread_mutex_t lock; /* what follows */
    json_t *reputation;   /* NULL: there is none */
    json_t *jobs, *breaches;
    json_t *outcomes; /* of finished pods (failure_plan.h) */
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
    scheduler_set_preference(scheduler_of(node_env_state(s->env, &scheduler_component)),
                             reputation_preference(current));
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
    if (event != CLIENT_SYNCED && reputation_lists(s->namespaces, pod))
        failures_note_pod(s->outcomes, pod, 0, wall_s());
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
        {&kube_pods, on_pod, .selector = "status.phase=Failed"},
        {&kube_service_objectives, .fn = on_objective},
        {0}};
    if (kube_equal(namespaces, s->namespaces))
        return;
    reconciler_unwatch(s->reconciler, sources);
    json_object_clear(s->jobs);
    json_object_clear(s->outcomes);
    json_object_clear(s->breaches);
    json_decref(s->namespaces);
    s->namespaces = json_array_size(namespaces) ? json_deep_copy(namespaces) : NULL;
    if (s->namespaces)
        reconciler_watch(s->reconciler, sources);
}

/* What a sample reads of Nodes and pods. */
struct survey {
    const struct scorer *scorer;
    json_t *members, *outcomes;
    json_t *ready_since; /* by the name of each node that is up */
    int64_t now_s;
};

static json_t *pick_node(void *arg, json_t *node)
{
    (void)arg;
    return json_pack("{sO s{s[O*]}}", "metadata", json_at(node, "metadata"), "status", "conditions",
                     kube_condition(node, "Ready"));
}

static void add_node(struct survey *survey, const json_t *node)
{
    const char *name = kube_name(node);
    const json_t *server = json_at(survey->members, name), *ready = kube_condition(node, "Ready");
    if (!server && !node_is_agent(node))
        return;
    bool up =
        (server ? json_is_true(server) : client_liveness(survey->scorer->env->reader, name) == CLIENT_LIVE) &&
        !strcmp(json_str_or_empty(ready, "status"), "True");
    json_object_set_new(survey->members, name, json_boolean(up));
    if (up)
        json_set_int(survey->ready_since, name, kube_time(json_str(ready, "lastTransitionTime")) / SECOND_US);
}

/* A node that is down loses points for that alone. */
static json_t *add_pod(void *arg, json_t *pod)
{
    struct survey *survey = arg;
    const json_t *since = json_at(survey->ready_since, json_str_or_empty(pod, "spec", "nodeName"));
    if (since && kube_pod_active(pod) && reputation_lists(survey->scorer->namespaces, pod))
        failures_note_pod(survey->outcomes, pod, json_integer_value(since), survey->now_s);
    return NULL;
}

static int survey_run(struct survey *survey, struct err *err)
{
    struct client *client = survey->scorer->env->reader;
    json_auto_t *nodes = NULL, *none = NULL;
    if (client_list_picked(client, &kube_nodes, pick_node, NULL, &nodes, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        add_node(survey, json_array_get(nodes, i));
    return survey->scorer->namespaces ? client_list_picked(client, &kube_pods, add_pod, survey, &none, err)
                                      : 0;
}

/* After a failure, the next sample counts the same time and events. */
static void write_scores(struct scorer *s, const json_t *reputation)
{
    struct err err;
    json_auto_t *members = node_env_servers(s->env), *ready_since = json_object();
    pthread_mutex_lock(&s->lock);
    json_auto_t *jobs = json_deep_copy(s->jobs), *breaches = json_deep_copy(s->breaches),
                *outcomes = json_deep_copy(s->outcomes);
    pthread_mutex_unlock(&s->lock);
    int64_t now_s = wall_s();
    if (survey_run(&(struct survey){s, members, outcomes, ready_since, now_s}, &err)) {
        log_warn("reputation", "cannot read the nodes and their pods: %s", err.message);
        return;
    }
    json_auto_t *failures = failures_by_node(outcomes, now_s);
    json_auto_t *next =
        reputation_next(reputation, &(struct reputation_facts){members, jobs, breaches, now_s, failures});
    int rc = next ? client_update(s->client, &kube_reputations, "status", next, NULL, &err) : 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("reputation", "cannot write the scores of the nodes: %s", err.message);
}

static int64_t sample(void *arg)
{
    static const char work[] = "reputation";
    struct scorer *s = arg;
    struct client *client = s->env->reader;
    pthread_mutex_lock(&s->lock);
    json_auto_t *reputation = json_deep_copy(s->reputation);
    failures_prune(s->outcomes, wall_s());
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

static void *start(const struct node_env *env)
{
    static const struct reconcile_source sources[] = {{&kube_reputations, .fn = on_reputation}, {0}};
    struct scorer *s = mem_alloc(sizeof(*s));
    *s = (struct scorer){.env = env,
                         .client = client_as(env->reader, "reputation-controller"),
                         .lock = PTHREAD_MUTEX_INITIALIZER,
                         .jobs = json_object(),
                         .outcomes = json_object(),
                         .breaches = json_object()};
    s->reconciler =
        reconciler_new(&(struct reconciler_options){"reputation", env->reader, .arg = s, .pass = sample});
    reconciler_watch(s->reconciler, sources);
    return s;
}

static void stop(void *state)
{
    struct scorer *scorer = state;
    reconciler_free(scorer->reconciler);
    json_decref(scorer->namespaces);
    json_decref(scorer->reputation);
    json_decref(scorer->jobs);
    json_decref(scorer->outcomes);
    json_decref(scorer->breaches);
    pthread_mutex_destroy(&scorer->lock);
    free(scorer);
}

const struct node_component reputation_component = {.start = start, .stop = stop};
