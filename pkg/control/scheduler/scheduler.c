/*
 * See scheduler.h. The watch callbacks update the model and the pending pods under one lock. The thread takes
 * a pod, reads it, and decides under the lock; when no further pod is due, it binds those that got a node,
 * without the lock. A pod counts against its node from the decision on, no matter when the watch reports it.
 *
 * A thread whose write waits for a webhook is replaced (client/worker_group.h); its pods are held in the
 * queue meanwhile.
 */
#include "scheduler/scheduler.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/event.h"
#include "client/kube.h"
#include "client/partition.h"
#include "client/worker_group.h"
#include "codec/json.h"
#include "helpers/partition/minority.h"
#include "helpers/partition/start_gate.h"
#include "helpers/partition/unreachable.h"
#include "object/condition.h"
#include "quarantine/quarantine.h"
#include "scheduler/decide.h"
#include "scheduler/queue.h"
#include "scheduler/scheduler_metrics.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SCHEDULER_NAME "default-scheduler"
#define BATCH_MAX 32 /* pods that are bound at once */

#define RETURNED_AGE_US 2000000 /* beyond the whole seconds of a timestamp, and clocks that differ */
#define RETURNED_WAIT_US 2000000

static const struct client_resource budgets = {"policy", "v1", "poddisruptionbudgets"};

#define STORAGE_KINDS 6
static const struct client_resource storage_kinds[STORAGE_KINDS] = {
    {"", "v1", "persistentvolumeclaims"},       {"", "v1", "persistentvolumes"},
    {"storage.k8s.io", "v1", "storageclasses"}, {"storage.k8s.io", "v1", "csidrivers"},
    {"storage.k8s.io", "v1", "csinodes"},       {"storage.k8s.io", "v1", "csistoragecapacities"},
};

#define DEVICE_KINDS 4
static const struct client_resource *const device_kinds[DEVICE_KINDS] = {
    &kube_resourceclaims, &kube_deviceclasses, &kube_resourceslices, &kube_devicetaintrules};

/* Pods that have a node in the model and are about to have it for good. */
struct binding {
    char *key;
    json_t *pod; /* what names it, no more: a batch of whole pods would push all else out of the processor's
                    cache */
    char *node;
    struct queue_tries tries; /* the watch may take the pod from the queue before the binding returns */
};

struct batch {
    struct binding bindings[BATCH_MAX];
    size_t count;
};

struct scheduler {
    struct client *client;
    bool (*is_enabled)(void *arg); /* NULL: always */
    void *is_enabled_arg;
    struct event_recorder *events;
    struct client_watch *pod_watch, *node_watch, *namespace_watch, *budget_watch;
    struct client_watch *storage_watches[STORAGE_KINDS];
    struct client_watch *device_watches[DEVICE_KINDS]; /* from the first pod on that claims devices */
    atomic_bool watches_devices;
    atomic_uint consuming; /* allocations of counters or capacity that are being written */
    struct worker_group *workers;
    struct start_gate gate;
    pthread_mutex_t lock; /* everything below */
    pthread_cond_t wake;
    struct sched_model model;
    struct queue pending;
    struct batch placed;
    struct sched_metrics metrics;
    size_t binding; /* pods whose bindings are under way */
    bool pods_synced, nodes_synced, namespaces_synced, budgets_synced;
    bool liveness_stale; /* a node's may be other than the model says */
    json_t *agents;      /* from the name of each connected one to that of its server; may be NULL */
    atomic_bool stopping;
};

static void wake(struct scheduler *s)
{
    pthread_cond_signal(&s->wake);
}

/* The lock is held. */
static void count_failure(struct scheduler *s, const char *key, enum sched_result result)
{
    struct queue_tries tries = queue_tries(&s->pending, key);
    sched_metrics_attempt(&s->metrics, &tries, result, clock_mono_us());
}

/* Returns whether an agent's connection has changed, which only its Node shows. The lock is held. */
static bool note_agent(struct scheduler *s, enum client_event event, const json_t *node)
{
    const char *server = event == CLIENT_DELETED ? NULL : kube_annotation(node, AGENT_SERVER);
    if (!strcmp(server ?: "", json_str_or_empty(s->agents, kube_name(node))))
        return false;
    s->agents = s->agents ?: json_object();
    if (server)
        json_set_str(s->agents, kube_name(node), server);
    else
        json_object_del(s->agents, kube_name(node));
    return true;
}

static void node_event(void *arg, enum client_event event, const json_t *node)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    bool helps = false;
    if (event == CLIENT_SYNCED)
        helps = s->nodes_synced = true;
    else if (event == CLIENT_DELETED)
        sched_model_remove_node(&s->model, kube_name(node));
    else
        helps = sched_model_set_node(&s->model, node);
    s->liveness_stale |= event == CLIENT_ADDED;
    if (note_agent(s, event, node))
        helps = s->liveness_stale = true;
    if (helps) {
        queue_wake(&s->pending, clock_mono_us());
        wake(s);
    }
    pthread_mutex_unlock(&s->lock);
}

/* Affinity among pods may select namespaces by their labels. */
static void namespace_event(void *arg, enum client_event event, const json_t *namespace)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    bool helps = false;
    if (event == CLIENT_SYNCED)
        helps = s->namespaces_synced = true;
    else if (event == CLIENT_DELETED)
        sched_model_remove_namespace(&s->model, kube_name(namespace));
    else
        helps = sched_model_set_namespace(&s->model, kube_name(namespace),
                                          json_at(namespace, "metadata", "labels"));
    if (helps) {
        queue_wake(&s->pending, clock_mono_us());
        wake(s);
    }
    pthread_mutex_unlock(&s->lock);
}

/* Only who is driven out depends on budgets, not whether a pod fits. */
static void budget_event(void *arg, enum client_event event, const json_t *budget)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    if (event == CLIENT_SYNCED)
        s->budgets_synced = true;
    else if (event == CLIENT_DELETED)
        sched_model_remove_budget(&s->model, budget);
    else
        sched_model_set_budget(&s->model, (json_t *)budget);
    wake(s);
    pthread_mutex_unlock(&s->lock);
}

/* Of claims, volumes, classes, drivers and devices: a pod may wait for any. */
static void storage_event(void *arg, enum client_event event, const json_t *object)
{
    struct scheduler *s = arg;
    (void)event;
    (void)object;
    pthread_mutex_lock(&s->lock);
    queue_wake(&s->pending, clock_mono_us());
    wake(s);
    pthread_mutex_unlock(&s->lock);
}

static bool waits_for_us(const json_t *pod)
{
    const char *name = json_str_or_empty(pod, "spec", "schedulerName");
    return (!*name || !strcmp(name, SCHEDULER_NAME)) && kube_pod_active(pod) &&
           json_array_size(json_at(pod, "spec", "schedulingGates")) == 0 && dra_claims_named(pod);
}

/* A pod that the model has on a node stays there, though an older state of it comes along. */
static bool already_bound(const struct scheduler *s, const char *key, const json_t *pod)
{
    const struct sched_pod *known = sched_model_pod(&s->model, key);
    return known && !strcmp(known->uid, kube_uid(pod));
}

/* A pod that appears without a node long after it was made comes back from a part of the network that had
 * been cut off, and so does its binding, if it had one: placing it anew would win against that and restart
 * it. */
static bool comes_back(const struct scheduler *s, enum client_event event, const json_t *pod)
{
    return s->pods_synced && event == CLIENT_ADDED && clock_wall_us() - kube_created(pod) > RETURNED_AGE_US;
}

static bool has_shrunk(const struct sched_pod *known, const json_t *pod)
{
    struct sched_resources now;
    int64_t score_cpu_milli, score_memory;
    if (json_int_or(1, pod, "metadata", "generation") == 1)
        return false;
    sched_requests(pod, &now, &score_cpu_milli, &score_memory);
    bool less = now.cpu_milli < known->requests.cpu_milli || now.memory < known->requests.memory;
    sched_resources_free(&now);
    return less;
}

/* Whether a pod on a node means something else to the others than before. */
static bool is_news(const struct scheduler *s, const char *key, const json_t *pod)
{
    const struct sched_pod *known = sched_model_pod(&s->model, key);
    if (!known || strcmp(known->uid, kube_uid(pod)) != 0 || has_shrunk(known, pod))
        return true;
    return !kube_equal(known->labels, json_at(pod, "metadata", "labels"));
}

/* The lock is held. */
static void pod_changed(struct scheduler *s, enum client_event event, const json_t *pod)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    bool bound = *json_str_or_empty(pod, "spec", "nodeName");
    bool gone = event == CLIENT_DELETED || kube_pod_terminal(pod);
    int64_t now = clock_mono_us();
    if (gone || bound)
        sched_model_denominate(&s->model, key);
    if (gone) {
        queue_remove(&s->pending, key, NULL);
        if (sched_model_remove_pod(&s->model, key))
            queue_wake(&s->pending, now);
    } else if (bound) {
        queue_remove(&s->pending, key, NULL);
        bool news = is_news(s, key, pod);
        sched_model_set_pod(&s->model, pod);
        if (news)
            queue_wake(&s->pending, now);
    } else if (!waits_for_us(pod)) {
        queue_remove(&s->pending, key, NULL);
    } else if (!already_bound(s, key, pod)) {
        sched_model_nominate(&s->model, pod, json_str(pod, "status", "nominatedNodeName"));
        queue_set(&s->pending, pod, comes_back(s, event, pod) ? now + RETURNED_WAIT_US : now);
    }
}

static void pod_event(void *arg, enum client_event event, const json_t *pod)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    if (event == CLIENT_SYNCED)
        s->pods_synced = true;
    else
        pod_changed(s, event, pod);
    wake(s);
    pthread_mutex_unlock(&s->lock);
}

/* Pods that were another node's may be ours now, and a node may be reachable again. */
static void members_changed(void *arg)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    s->liveness_stale = true;
    queue_wake(&s->pending, clock_mono_us());
    wake(s);
    pthread_mutex_unlock(&s->lock);
}

/* A node that is down gets no pod, even before it is tainted, and whatever the pod tolerates. The lock is
 * held, and is released while the client is asked. */
static void refresh_liveness(struct scheduler *s)
{
    while (s->liveness_stale) {
        json_auto_t *down = json_object();
        const char *name;
        json_t *value;
        s->liveness_stale = false;
        for (size_t i = 0; i < s->model.node_count; i++)
            json_object_set_new(down, s->model.nodes[i]->name, json_false());
        pthread_mutex_unlock(&s->lock);
        json_object_foreach(down, name, value)
            json_object_set_new(down, name, json_boolean(client_liveness(s->client, name) == CLIENT_DOWN));
        pthread_mutex_lock(&s->lock);
        for (size_t i = 0; i < s->model.node_count; i++)
            s->model.nodes[i]->unreachable = json_bool_at(down, s->model.nodes[i]->name);
    }
}

/* The pods of one controller are one node's to place: two that place them at the same time do not see each
 * other's choices, and would spread them unevenly. */
static bool is_ours(const struct scheduler *s, uint64_t group, bool claims)
{
    if (s->is_enabled && !s->is_enabled(s->is_enabled_arg))
        return false;
    if (!s->client->ops->owns)
        return true;
    mem_auto char *work = mem_printf("scheduler %016" PRIx64, group);
    const struct client_resource *kind = group == QUEUE_GROUP_DEVICES ? &kube_resourceclaims
                                         : claims                     ? &storage_kinds[0]
                                                                      : &kube_pods;
    return client_owns(s->client, kind, work, strlen(work));
}

/* A condition of a pod, as a strategic patch wants it. */
static json_t *condition_for(const json_t *pod, const char *type, bool holds, const char *reason,
                             const char *message)
{
    json_t *condition =
        condition_new_observed(pod, &(struct condition){type, holds, reason, message}, clock_wall_us());
    json_object_set_new(condition, "lastProbeTime", json_null());
    return condition;
}

/* version: of the pod that the patch was made for; NULL: whichever it is now. Takes status over. */
static int patch_status(struct scheduler *s, const json_t *pod, const char *version, json_t *status,
                        struct err *err)
{
    json_auto_t *patch = json_pack("{s{ss ss*} so}", "metadata", "uid", kube_uid(pod), "resourceVersion",
                                   version, "status", status);
    return client_patch(s->client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                        CLIENT_PATCH_STRATEGIC, patch, NULL, err);
}

/* Sets the condition PodScheduled to False and the node that is to have the pod (NULL: as it is), unless both
 * are so already. */
static int report_status(struct scheduler *s, const json_t *pod, const char *message, const char *nominated,
                         struct err *err)
{
    const json_t *old = kube_condition(pod, "PodScheduled");
    bool told = old && !strcmp(json_str_or_empty(old, "status"), "False") &&
                !strcmp(json_str_or_empty(old, "message"), message);
    bool moved = nominated && strcmp(json_str_or_empty(pod, "status", "nominatedNodeName"), nominated) != 0;
    if (told && !moved)
        return 0;
    json_t *status = json_pack("{s[o]}", "conditions",
                               condition_for(pod, "PodScheduled", false, "Unschedulable", message));
    if (moved)
        json_object_set_new(status, "nominatedNodeName", *nominated ? json_string(nominated) : json_null());
    return patch_status(s, pod, json_str(pod, "metadata", "resourceVersion"), status, err);
}

/* False: the pod has changed or is gone, so its status was not written. */
static bool report_unschedulable(struct scheduler *s, const char *key, const json_t *pod, const char *message,
                                 const char *nominated)
{
    struct err err = {0};
    event_record_kind(s->events, "v1", "Pod", pod, EVENT_WARNING, "FailedScheduling", "%s", message);
    int rc = report_status(s, pod, message, nominated, &err);
    pthread_mutex_lock(&s->lock);
    count_failure(s, key, SCHED_UNSCHEDULABLE);
    queue_park(&s->pending, key, rc == ERR_CONFLICT, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
    return rc != ERR_CONFLICT && rc != ERR_NOT_FOUND;
}

/* Ends a pod so that another fits. One that has gone by itself is as good. */
static int evict(struct scheduler *s, const char *key, const json_t *preemptor, const char *node,
                 struct err *err)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    kube_key_split(parts, &namespace, &name);
    json_auto_t *pod = NULL;
    int rc = client_get_lean(s->client, &kube_pods, namespace, name, &pod, err);
    if (rc || kube_deleting(pod) || strcmp(json_str_or_empty(pod, "spec", "nodeName"), node) != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_t *condition = condition_for(pod, "DisruptionTarget", true, "PreemptionByScheduler",
                                      SCHEDULER_NAME ": preempting to accommodate a higher priority pod");
    rc = patch_status(s, pod, NULL, json_pack("{s[o]}", "conditions", condition), err);
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    if (!rc)
        rc = client_delete(s->client, &kube_pods, namespace, name, options, err);
    if (!rc)
        event_record_kind(s->events, "v1", "Pod", pod, EVENT_NORMAL, "Preempted",
                          "Preempted by pod %s on node %s", kube_uid(preemptor), node);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static json_t *binding_object(const struct binding *b)
{
    return json_pack("{ss ss s{ss ss ss} s{ss ss ss}}", "apiVersion", "v1", "kind", "Binding", "metadata",
                     "name", kube_name(b->pod), "namespace", kube_namespace(b->pod), "uid", kube_uid(b->pod),
                     "target", "apiVersion", "v1", "kind", "Node", "name", b->node);
}

static void finish_binding(struct scheduler *s, const struct binding *b, const struct err *err)
{
    if (!err->code)
        event_record_kind(s->events, "v1", "Pod", b->pod, EVENT_NORMAL, "Scheduled",
                          "Successfully assigned %s/%s to %s", kube_namespace(b->pod), kube_name(b->pod),
                          b->node);
    else if (err->code != ERR_NOT_FOUND && err->code != ERR_CONFLICT)
        event_record_kind(s->events, "v1", "Pod", b->pod, EVENT_WARNING, "FailedScheduling",
                          "running Bind plugin: %s", err->message);
    pthread_mutex_lock(&s->lock);
    s->binding--;
    sched_metrics_attempt(&s->metrics, &b->tries, err->code ? SCHED_ERROR : SCHED_SCHEDULED, clock_mono_us());
    queue_hold(&s->pending, b->key, false);
    if (!err->code) {
        queue_remove(&s->pending, b->key, kube_uid(b->pod));
    } else {
        sched_model_unassume(&s->model, b->key, kube_uid(b->pod));
        log_debug("scheduler", "binding %s to %s: %s", b->key, b->node, err->message);
        queue_park(&s->pending, b->key, true, clock_mono_us());
    }
    pthread_mutex_unlock(&s->lock);
}

/* Pods that were placed one after the other are bound at once: that is one wait for the disk. */
static void bind_all(struct scheduler *s)
{
    pthread_mutex_lock(&s->lock);
    struct batch batch = s->placed;
    s->placed.count = 0;
    s->binding += batch.count;
    pthread_mutex_unlock(&s->lock);
    if (!batch.count)
        return;
    mem_auto struct client_call *calls = mem_calloc(batch.count, sizeof(*calls));
    json_auto_t *bodies = json_array();
    for (size_t i = 0; i < batch.count; i++) {
        const struct binding *b = &batch.bindings[i];
        json_array_append_new(bodies, binding_object(b));
        calls[i] = (struct client_call){.no_out = true,
                                        .request = {.verb = CLIENT_CREATE,
                                                    .resource = kube_pods,
                                                    .subresource = "binding",
                                                    .namespace = kube_namespace(b->pod),
                                                    .name = kube_name(b->pod),
                                                    .body = json_array_get(bodies, i)}};
    }
    client_do_all(s->client, calls, batch.count);
    for (size_t i = 0; i < batch.count; i++) {
        struct binding *b = &batch.bindings[i];
        finish_binding(s, b, &calls[i].err);
        free(b->key);
        json_decref(b->pod);
        free(b->node);
    }
}

static void forget(struct scheduler *s, const char *key)
{
    pthread_mutex_lock(&s->lock);
    queue_remove(&s->pending, key, NULL);
    pthread_mutex_unlock(&s->lock);
}

/* What is left of a decision when the model may change again. */
struct outcome {
    char *node;                   /* NULL: none */
    struct sched_node *volume_at; /* the pod has to wait until its volumes are there; NULL: it has not */
    char *message;
    char *nominated;
    json_t *victims;  /* keys */
    json_t *assigned; /* its ResourceClaims, as they have to be before it is bound */
};

static void outcome_free(struct outcome *o)
{
    free(o->node);
    free(o->message);
    free(o->nominated);
    json_decref(o->victims);
    json_decref(o->assigned);
    if (o->volume_at)
        sched_node_free(o->volume_at);
}

/* Decides, and keeps the room for the pod, now or for later. The lock is held. */
static void decide(struct scheduler *s, const json_t *pod, const struct sched_claims *claims,
                   struct sched_devices *devices, struct outcome *out)
{
    struct sched_decision decision;
    int64_t began_us = clock_mono_us();
    sched_decide_with(&decision, &s->model, pod, claims, devices);
    metric_histogram_add(&s->metrics.algorithm, clock_mono_us() - began_us);
    s->metrics.preemptions += decision.victim_count > 0;
    *out = (struct outcome){.node = decision.node ? mem_strdup(decision.node->name) : NULL,
                            .message = decision.message,
                            .nominated = mem_strdup(decision.nominated),
                            .victims = json_array()};
    for (size_t i = 0; i < decision.victim_count; i++)
        json_array_append_new(out->victims, json_string(decision.victims[i]->key));
    free(decision.victims);
    if (out->node && claims && claims->open) {
        out->volume_at = sched_node_trial(decision.node);
        sched_model_nominate(&s->model, pod, out->node);
    } else if (out->node) {
        out->assigned = sched_devices_assign(devices, pod, decision.node);
        sched_model_assume(&s->model, pod, out->node);
    } else if (out->nominated) {
        sched_model_nominate(&s->model, pod, out->nominated);
    }
}

/* Tells others, such as an autoscaler of the cluster, that the node's room is spoken for. */
static int nominate(struct scheduler *s, const json_t *pod, const char *node)
{
    if (!strcmp(json_str_or_empty(pod, "status", "nominatedNodeName"), node))
        return 0;
    return patch_status(s, pod, json_str(pod, "metadata", "resourceVersion"),
                        json_pack("{ss}", "nominatedNodeName", node), NULL);
}

/* The pod comes again when a claim or a volume changes. */
static void ask_for_volumes(struct scheduler *s, const char *key, const json_t *pod,
                            const struct sched_claims *claims, const struct sched_node *node)
{
    struct err err = {0};
    pthread_mutex_lock(&s->lock);
    queue_leave(&s->pending, key);
    pthread_mutex_unlock(&s->lock);
    bool outdated = nominate(s, pod, node->name) == ERR_CONFLICT;
    if (sched_claims_ask(claims, s->client, node, &err))
        log_debug("scheduler", "volumes of %s: %s", key, err.message);
    else if (!outdated)
        return;
    pthread_mutex_lock(&s->lock);
    queue_park(&s->pending, key, true, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
}

static json_t *name_of(const json_t *pod)
{
    return json_pack("{s{ss ss ss ss*}}", "metadata", "name", kube_name(pod), "namespace",
                     kube_namespace(pod), "uid", kube_uid(pod), "resourceVersion",
                     json_str(pod, "metadata", "resourceVersion"));
}

static void carry_out(struct scheduler *s, const char *key, const json_t *pod, const struct outcome *o)
{
    if (o->node) {
        pthread_mutex_lock(&s->lock);
        s->placed.bindings[s->placed.count++] = (struct binding){
            mem_strdup(key), name_of(pod), mem_strdup(o->node), queue_tries(&s->pending, key)};
        pthread_mutex_unlock(&s->lock);
        return;
    }
    /* The nomination comes first, or another node's scheduler could give a victim's capacity to its
     * replacement. */
    if (!report_unschedulable(s, key, pod, o->message, o->nominated))
        return;
    bool stays = false;
    size_t i;
    json_t *victim;
    json_array_foreach(o->victims, i, victim)
    {
        struct err err = {0};
        if (!evict(s, json_string_value(victim), pod, o->nominated, &err))
            continue;
        stays = true;
        log_warn("scheduler", "cannot preempt %s for %s: %s", json_string_value(victim), key, err.message);
    }
    pthread_mutex_lock(&s->lock);
    queue_park(&s->pending, key, stays, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
}

/* Pods that are about to be bound may have the claim that only one can have, or the last volume that a node
 * takes. */
static int look_at_others(struct scheduler *s, const json_t *pod, struct sched_claims *claims,
                          struct err *err)
{
    json_auto_t *pods = NULL;
    bind_all(s);
    pthread_mutex_lock(&s->lock);
    bool open = s->binding || worker_group_replaced();
    pthread_mutex_unlock(&s->lock);
    if (open)
        return err_set(err, ERR_UNAVAILABLE, "a binding waits for a webhook");
    int rc = client_list(s->client, &kube_pods, kube_namespace(pod), NULL, NULL, &pods, err);
    sched_claims_note_pods(claims, pod, pods);
    return rc || !claims->limits ? rc : sched_claims_read_mounted(claims, s->client, err);
}

/* Behind a link that has just broken, a pod may have got a node that nobody here knows of. */
static int check_doubt(struct scheduler *s, const json_t *pod, struct err *err)
{
    json_auto_t *away = NULL;
    bool doubtful;
    if (!unreachable_matters(pod))
        return 0;
    int rc = unreachable_find(s->client, &away, &doubtful, err);
    return rc || !doubtful ? rc : err_set(err, ERR_UNAVAILABLE, "a node may be back in a moment");
}

/* Whether this side of a partition leaves the pod without a node; then it is parked. */
static bool waits_for_side(struct scheduler *s, const char *key, const json_t *pod)
{
    json_auto_t *owner = NULL;
    start_check_auto struct start_check check = {0};
    struct err err = {0};
    int rc = start_check_binding(&check, &s->gate, s->client, pod, &owner, &err);
    if (!rc && check.verdict == START_NOW)
        return false;
    const char *reason = start_reason(check.verdict);
    if (reason && strcmp(json_str_or_empty(kube_condition(pod, "PodScheduled"), "message"), reason) != 0) {
        report_unschedulable(s, key, pod, reason, NULL);
        return true;
    }
    pthread_mutex_lock(&s->lock);
    queue_park(&s->pending, key, !reason, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
    return true;
}

static int read_devices(struct scheduler *s, const json_t *pod, struct sched_devices **out, struct err *err)
{
    if (dra_entries(pod) && !atomic_exchange(&s->watches_devices, true))
        for (size_t i = 0; i < DEVICE_KINDS; i++)
            s->device_watches[i] = client_watch_start_metadata(s->client, device_kinds[i], storage_event, s);
    if (dra_entries(pod) && s->consuming)
        return err_set(err, ERR_UNAVAILABLE, "another allocation is still being written");
    return sched_devices_read(out, s->client, pod, err);
}

/* False: the pod has to be tried again. */
static bool write_devices(struct scheduler *s, const char *key, const json_t *pod,
                          const struct sched_devices *devices, const struct outcome *o)
{
    struct err err;
    bool consumes = o->node && sched_devices_consume(devices);
    s->consuming += consumes;
    int rc = o->node ? sched_devices_write(devices, s->client, o->assigned, &err)
                     : sched_devices_give_back(devices, s->client, pod, &err);
    s->consuming -= consumes;
    bool waiting = !rc && sched_devices_waiting(o->assigned);
    if (waiting)
        event_record_kind(s->events, "v1", "Pod", pod, EVENT_NORMAL, "BindingConditionsPending",
                          "Waiting for the binding conditions of its devices on node %s", o->node);
    if (!rc && !waiting && !(o->assigned && worker_group_replaced())) /* the batch is another thread's then */
        return true;
    if (rc && rc != ERR_CONFLICT)
        event_record_kind(s->events, "v1", "Pod", pod, EVENT_WARNING, "FailedScheduling",
                          "running PreBind plugin \"DynamicResources\": %s", err.message);
    pthread_mutex_lock(&s->lock);
    if (!waiting)
        count_failure(s, key, SCHED_ERROR);
    sched_model_unassume(&s->model, key, kube_uid(pod));
    queue_park(&s->pending, key, true, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
    return false;
}

static void schedule(struct scheduler *s, const char *key)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    kube_key_split(parts, &namespace, &name);
    json_auto_t *pod = NULL;
    struct sched_claims *claims = NULL;
    struct sched_devices *devices = NULL;
    struct err err = {0};
    int rc = client_get_lean(s->client, &kube_pods, namespace, name, &pod, &err);
    if (rc == ERR_NOT_FOUND || (!rc && (!waits_for_us(pod) || *json_str_or_empty(pod, "spec", "nodeName")))) {
        forget(s, key);
        return;
    }
    if (!rc && waits_for_side(s, key, pod))
        return;
    if (!rc)
        rc = check_doubt(s, pod, &err);
    if (!rc)
        rc = sched_claims_read(&claims, s->client, pod, &err);
    if (!rc && claims && (sched_claims_for_one(claims) || claims->limits))
        rc = look_at_others(s, pod, claims, &err);
    if (!rc)
        rc = read_devices(s, pod, &devices, &err);
    struct outcome outcome = {0};
    pthread_mutex_lock(&s->lock);
    refresh_liveness(s);
    if (rc) {
        count_failure(s, key, SCHED_ERROR);
        queue_park(&s->pending, key, true, clock_mono_us());
    } else {
        decide(s, pod, claims, devices, &outcome);
    }
    pthread_mutex_unlock(&s->lock);
    if (outcome.volume_at)
        ask_for_volumes(s, key, pod, claims, outcome.volume_at);
    else if (!rc && write_devices(s, key, pod, devices, &outcome))
        carry_out(s, key, pod, &outcome);
    outcome_free(&outcome);
    sched_claims_free(claims);
    sched_devices_free(devices);
}

static void schedule_unless_quarantined(struct scheduler *s, const char *key, uint64_t group)
{
    char family[24];
    snprintf(family, sizeof(family), "%016" PRIx64, group);
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){
        "scheduler", &kube_pods, .key = key, .family = group == QUEUE_GROUP_DEVICES ? NULL : family});
    if (!mark.refused) {
        schedule(s, key);
        return;
    }
    pthread_mutex_lock(&s->lock);
    queue_park(&s->pending, key, true, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
}

/* The next pod that is due; NULL: none is, or the end has come. The lock is held. */
static char *next_key(struct scheduler *s, int64_t *due_us)
{
    *due_us = INT64_MAX;
    bool synced = s->pods_synced && s->nodes_synced && s->namespaces_synced && s->budgets_synced;
    return synced && !s->stopping ? queue_take(&s->pending, clock_mono_us(), due_us) : NULL;
}

/* Waits for something to do. The lock is held. */
static void wait_until(struct scheduler *s, int64_t due_us)
{
    if (due_us == INT64_MAX) {
        pthread_cond_wait(&s->wake, &s->lock);
        return;
    }
    struct timespec until = {.tv_sec = due_us / 1000000, .tv_nsec = due_us % 1000000 * 1000};
    pthread_cond_timedwait(&s->wake, &s->lock, &until);
}

/* Tries one pod. The lock is held, and is released meanwhile. */
static void try_key(struct scheduler *s, const char *key)
{
    uint64_t group = queue_group(&s->pending, key);
    bool claims = queue_has_claims(&s->pending, key);
    queue_hold(&s->pending, key, true);
    pthread_mutex_unlock(&s->lock);
    mem_auto char *namespace = mem_strndup(key, strcspn(key, "/"));
    bool ours = is_ours(s, group, claims) && !minority_is_read_only(s->client, namespace);
    bool settled = merge_gate_is_open(s->client, GATE_ACT, namespace);
    if (ours && settled)
        schedule_unless_quarantined(s, key, group);
    pthread_mutex_lock(&s->lock);
    queue_hold(&s->pending, key,
               s->placed.count && !strcmp(s->placed.bindings[s->placed.count - 1].key, key));
    if (!ours)
        queue_leave(&s->pending, key);
    else if (!settled)
        queue_postpone(&s->pending, key, clock_mono_us() + GATE_POLL_US);
}

static void work(void *arg)
{
    struct scheduler *s = arg;
    pthread_mutex_lock(&s->lock);
    while (!worker_group_replaced() && (!s->stopping || s->placed.count)) {
        int64_t due_us;
        mem_auto char *key = next_key(s, &due_us);
        if (key)
            try_key(s, key);
        if (s->placed.count == BATCH_MAX || (!key && s->placed.count)) {
            pthread_mutex_unlock(&s->lock);
            bind_all(s);
            pthread_mutex_lock(&s->lock);
        } else if (!key) {
            wait_until(s, due_us);
        }
    }
    wake(s); /* for the pods that this one has held */
    pthread_mutex_unlock(&s->lock);
}

static void scheduler_free(struct scheduler *s)
{
    event_recorder_free(s->events);
    sched_model_free(&s->model);
    queue_free(&s->pending);
    start_gate_free(&s->gate);
    pthread_cond_destroy(&s->wake);
    pthread_mutex_destroy(&s->lock);
    json_decref(s->agents);
    free(s);
}

void scheduler_retry(struct scheduler *s)
{
    members_changed(s);
}

int scheduler_start(struct scheduler **out, struct client *client, struct err *err)
{
    return scheduler_start_conditional(out, client, NULL, NULL, err);
}

int scheduler_start_conditional(struct scheduler **out, struct client *client, bool (*is_enabled)(void *arg),
                                void *arg, struct err *err)
{
    struct scheduler *s = mem_zalloc(sizeof(*s));
    s->client = client;
    s->is_enabled = is_enabled;
    s->is_enabled_arg = arg;
    s->events = event_recorder_new(client, SCHEDULER_NAME, NULL);
    sched_model_init(&s->model);
    start_gate_init(&s->gate);
    pthread_mutex_init(&s->lock, NULL);
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&s->wake, &attr);
    pthread_condattr_destroy(&attr);
    s->workers = worker_group_start("scheduler", 1, work, s, err);
    if (!s->workers) {
        scheduler_free(s);
        return ERR_UNAVAILABLE;
    }
    s->namespace_watch = client_watch_start_metadata(client, &kube_namespaces, namespace_event, s);
    s->budget_watch = client_watch_start(client, &budgets, NULL, NULL, budget_event, s);
    s->node_watch = client_watch_start(client, &kube_nodes, NULL, NULL, node_event, s);
    s->pod_watch = client_watch_start(client, &kube_pods, NULL, NULL, pod_event, s);
    for (size_t i = 0; i < STORAGE_KINDS; i++)
        s->storage_watches[i] = client_watch_start_metadata(client, &storage_kinds[i], storage_event, s);
    client_on_members(client, members_changed, s);
    *out = s;
    return 0;
}

void scheduler_set_preference(struct scheduler *s, json_t *scores)
{
    pthread_mutex_lock(&s->lock);
    json_decref(s->model.preference);
    s->model.preference = scores;
    pthread_mutex_unlock(&s->lock);
}

void scheduler_metrics_put(struct scheduler *s, struct buf *out)
{
    pthread_mutex_lock(&s->lock);
    struct sched_metrics metrics = s->metrics;
    struct queue_counts pending = queue_counts(&s->pending, clock_mono_us());
    pthread_mutex_unlock(&s->lock);
    sched_metrics_put(out, &metrics, &pending, SCHEDULER_NAME);
}

void scheduler_stop(struct scheduler *s)
{
    if (!s)
        return;
    client_on_members(s->client, NULL, NULL);
    for (size_t i = 0; i < STORAGE_KINDS; i++)
        client_watch_stop(s->storage_watches[i]);
    client_watch_stop(s->pod_watch);
    client_watch_stop(s->node_watch);
    client_watch_stop(s->budget_watch);
    client_watch_stop(s->namespace_watch);
    pthread_mutex_lock(&s->lock);
    s->stopping = true;
    wake(s);
    pthread_mutex_unlock(&s->lock);
    worker_group_join(s->workers);
    for (size_t i = 0; i < DEVICE_KINDS; i++)
        client_watch_stop(s->device_watches[i]);
    scheduler_free(s);
}
