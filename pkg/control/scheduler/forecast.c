/* See forecast.h. */
#include "scheduler/forecast.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "helpers/partition/unreachable.h"
#include "helpers/reputation.h"
#include "scheduler/decide.h"

#include <string.h>

#define UNREACHABLE "node.kubernetes.io/unreachable"

const struct client_resource *const forecast_resources[] = {
    &kube_nodes,
    &kube_pods,
    &kube_namespaces,
    &(const struct client_resource){"policy", "v1", "poddisruptionbudgets"},
    &(const struct client_resource){"", "v1", "persistentvolumeclaims"},
    &(const struct client_resource){"", "v1", "persistentvolumes"},
    &(const struct client_resource){"storage.k8s.io", "v1", "storageclasses"},
    &kube_csidrivers,
    &kube_csinodes,
    &kube_csistoragecapacities,
    &kube_deviceclasses,
    &kube_devicetaintrules,
    &kube_resourceclaims,
    &kube_resourceclaimtemplates,
    &kube_resourceslices,
    NULL,
};

struct trial {
    struct snapshot *world;
    struct sched_model model;
    json_t *waiting; /* pairs of a pod and its outcome, by priority */
    json_t *outcomes;
    forecast_step_fn *on_step; /* may be NULL */
    void *arg;
};

static void trial_begin(struct trial *t, struct snapshot *world, json_t *outcomes)
{
    const json_t *all = world->objects;
    const char *key;
    json_t *object;
    *t = (struct trial){.world = world, .waiting = json_array(), .outcomes = outcomes};
    sched_model_init(&t->model);
    t->model.preference =
        reputation_preference(snapshot_get(world, kube_reputations.resource, NULL, REPUTATION_NAME));
    json_object_foreach(json_at(all, "nodes"), key, object) sched_model_set_node(&t->model, object);
    json_object_foreach(json_at(all, "poddisruptionbudgets"), key, object)
        sched_model_set_budget(&t->model, object);
    json_object_foreach(json_at(all, "namespaces"), key, object)
        sched_model_set_namespace(&t->model, kube_name(object), json_at(object, "metadata", "labels"));
    json_object_foreach(json_at(all, "pods"), key, object)
    {
        if (!kube_pod_terminal(object))
            sched_model_set_pod(&t->model, object);
    }
}

static json_t *add_outcome(struct trial *t, const json_t *pod, const char *reason, const char *note)
{
    json_t *outcome = json_pack("{ss++ ss* ss*}", "pod", kube_namespace(pod), "/", kube_name(pod), "reason",
                                reason, "note", note);
    json_array_append_new(t->outcomes, outcome);
    return outcome;
}

static int64_t priority_of(const json_t *pod)
{
    return json_int_or(0, pod, "spec", "priority");
}

/* Takes the pod over. */
static void enqueue(struct trial *t, json_t *pod, json_t *outcome)
{
    size_t at = json_array_size(t->waiting);
    while (at && priority_of(json_array_get(json_array_get(t->waiting, at - 1), 0)) < priority_of(pod))
        at--;
    json_array_insert_new(t->waiting, at, json_pack("[oO]", pod, outcome));
}

/* ---- pods that go ---- */

void forecast_remove(struct snapshot *world, const json_t *pod)
{
    for (size_t i = 0; i < json_array_size(dra_entries(pod)); i++) {
        json_auto_t *claim = NULL;
        struct err err;
        dra_read_claim(&world->client, pod, json_array_get(dra_entries(pod), i), &claim, &err);
        json_t *consumers = json_at(claim, "status", "reservedFor");
        for (size_t j = json_array_size(consumers); j-- > 0;)
            if (!strcmp(json_str_or_empty(json_array_get(consumers, j), "uid"), kube_uid(pod)))
                json_array_remove(consumers, j);
        if (!json_array_size(consumers) && kube_has_finalizer(claim, DRA_FINALIZER))
            json_object_del(claim, "status");
        if (claim)
            snapshot_put(world, "resourceclaims", claim);
    }
    snapshot_remove(world, "pods", pod);
}

static void remove_pod(struct trial *t, const json_t *pod)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    sched_model_remove_pod(&t->model, key);
    forecast_remove(t->world, pod);
}

/* Its node was there before any binding. */
static bool is_pinned(const json_t *pod)
{
    const json_t *managers = json_at(pod, "metadata", "managedFields");
    for (size_t i = 0; i < json_array_size(managers); i++)
        if (json_at(json_array_get(managers, i), "fieldsV1", "f:spec", "f:nodeName") &&
            !json_at(json_array_get(managers, i), "subresource"))
            return true;
    return kube_annotation(pod, FORECAST__PINNED);
}

/* What its controller would make; the outcome goes by the name that the user knows. */
static void replace(struct trial *t, const json_t *old, const char *note)
{
    const char *reason = !kube_controller(old) ? "it has no controller to recreate it"
                         : is_pinned(old)      ? "its template sets nodeName"
                                               : NULL;
    json_t *outcome = add_outcome(t, old, reason, note);
    if (reason)
        return;
    json_t *pod = json_deep_copy(old), *metadata = json_at(pod, "metadata");
    json_object_set_new(metadata, "name", json_sprintf("%s+", kube_name(old)));
    json_object_set_new(metadata, "uid", json_sprintf("%s+", kube_uid(old)));
    json_object_del(json_at(pod, "spec"), "nodeName");
    json_object_del(pod, "status");
    forecast__make_claims(t->world, pod);
    enqueue(t, pod, outcome);
}

static void preempt(struct trial *t, const struct sched_decision *decision)
{
    for (size_t i = 0; i < decision->victim_count; i++) {
        json_auto_t *victim = json_incref(json_at(t->world->objects, "pods", decision->victims[i]->key));
        remove_pod(t, victim);
        if (!kube_deleting(victim))
            replace(t, victim, "preempted");
    }
}

/* ---- pods that come ---- */

/* A snapshot's reads and writes do not fail. */
static struct sched_claims *read_volumes(struct snapshot *world, const json_t *pod)
{
    struct sched_claims *claims;
    struct err err;
    sched_claims_read(&claims, &world->client, pod, &err);
    if (sched_claims_for_one(claims)) {
        json_auto_t *pods = snapshot_list(world, "pods", kube_namespace(pod));
        sched_claims_note_pods(claims, pod, pods);
    }
    if (claims && claims->limits)
        sched_claims_read_mounted(claims, &world->client, &err);
    return claims;
}

static void bind_pod(struct trial *t, json_t *pod, const struct sched_node *node,
                     const struct sched_claims *claims, struct sched_devices *devices)
{
    struct err err;
    json_auto_t *assigned = sched_devices_assign(devices, pod, node);
    sched_devices_write(devices, &t->world->client, assigned, &err);
    for (size_t i = 0; claims && i < claims->count; i++)
        if (claims->items[i].class)
            forecast__give_volume(t->world, &claims->items[i], sched_claims_choice(claims, i, node),
                                  node->name);
    json_set_str(json_at(pod, "spec"), "nodeName", node->name);
    snapshot_put(t->world, "pods", pod);
    sched_model_set_pod(&t->model, pod);
}

/* Returns whether it has a node. Its victims are put behind it, since their priorities are lower. */
static bool try_pod(struct trial *t, json_t *pod, json_t *outcome)
{
    struct sched_claims *claims = read_volumes(t->world, pod);
    struct sched_devices *devices;
    struct sched_decision decision;
    struct err err;
    sched_devices_read(&devices, &t->world->client, pod, &err);
    sched_decide_with(&decision, &t->model, pod, claims, devices);
    const struct sched_node *node =
        decision.victim_count ? sched_model_node(&t->model, decision.nominated) : decision.node;
    preempt(t, &decision);
    if (node && t->on_step && !json_at(outcome, "note")) /* the replacement of a victim has a note */
        t->on_step(t->arg, &(struct forecast_step){pod, node, &t->model, claims, devices});
    if (node) {
        bind_pod(t, pod, node, claims, devices);
        json_object_del(outcome, "reason");
        json_set_str(outcome, "node", node->name);
    } else {
        const char *end = strstr(decision.message, " no new claims") ?: strchr(decision.message, '\0');
        json_object_set_new(outcome, "reason", json_stringn(decision.message, end - decision.message));
    }
    free(decision.message);
    free(decision.victims);
    sched_devices_free(devices);
    sched_claims_free(claims);
    return node;
}

/* A pod may fit only when another one has its place. */
static void trial_finish(struct trial *t)
{
    for (bool progress = true; progress;) {
        progress = false;
        for (size_t i = 0; i < json_array_size(t->waiting);) {
            const json_t *pair = json_array_get(t->waiting, i);
            bool placed = try_pod(t, json_array_get(pair, 0), json_array_get(pair, 1));
            if (placed)
                json_array_remove(t->waiting, i);
            else
                i++;
            progress |= placed;
        }
    }
    json_decref(t->waiting);
    sched_model_free(&t->model);
}

void forecast_place_observed(struct snapshot *world, const json_t *pods, json_t *outcomes,
                             forecast_step_fn *on_step, void *arg)
{
    struct trial t;
    size_t i;
    json_t *pod;
    trial_begin(&t, world, outcomes);
    t.on_step = on_step;
    t.arg = arg;
    json_array_foreach(pods, i, pod)
    {
        json_t *copy = json_deep_copy(pod);
        forecast__make_claims(world, copy);
        enqueue(&t, copy, add_outcome(&t, pod, NULL, NULL));
    }
    trial_finish(&t);
}

void forecast_place(struct snapshot *world, const json_t *pods, json_t *outcomes)
{
    forecast_place_observed(world, pods, outcomes, NULL, NULL);
}

/* ---- nodes that go ---- */

bool forecast_stays(const json_t *pod)
{
    json_auto_t *taint = json_pack("{ss ss}", "key", UNREACHABLE, "effect", "NoExecute");
    size_t i;
    json_t *toleration;
    json_array_foreach(json_at(pod, "spec", "tolerations"), i, toleration)
    {
        if (kube_tolerates(toleration, taint))
            return !json_at(toleration, "tolerationSeconds");
    }
    return false;
}

static bool has_claims(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (json_at(volume, "persistentVolumeClaim") || json_at(volume, "ephemeral"))
            return true;
    }
    return json_array_size(json_at(pod, "spec", "resourceClaims")) > 0;
}

/* No kubelet confirms the end of an evicted pod, so it keeps what it has. */
static void lose_pod(struct trial *t, const json_t *pod)
{
    const char *forced = kube_annotation(pod, FORECAST_FORCED);
    const char *maker = json_str_or_empty(kube_controller(pod), "kind");
    if (!strcmp(maker, "DaemonSet") || !strcmp(maker, "Node"))
        return;
    if (forecast_stays(pod)) {
        add_outcome(t, pod, "it tolerates an unreachable node indefinitely", NULL);
    } else if (forced || unreachable_matters(pod)) {
        remove_pod(t, pod);
        const char *waits = "once the node is removed or tainted out-of-service, or the pod deleted by force";
        replace(t, pod, forced ?: has_claims(pod) ? waits : NULL);
    } else {
        char key[KUBE_KEY_MAX];
        kube_key(key, pod);
        sched_model_pod(&t->model, key)->deleting = true;
        replace(t, pod, NULL);
    }
}

/* Its Node stays, and counts where pods are to be spread. No pod runs there, whatever it tolerates. */
static void lose_node(struct snapshot *world, const char *name)
{
    json_auto_t *node = json_deep_copy(snapshot_get(world, "nodes", NULL, name));
    json_array_append_new(json_array_ensure(json_object_ensure(node, "spec"), "taints"),
                          json_pack("{ss ss}", "key", UNREACHABLE, "effect", "NoSchedule"));
    json_object_del(json_at(node, "status"), "allocatable");
    snapshot_put(world, "nodes", node);
}

void forecast_lose(struct snapshot *world, const json_t *node_names, json_t *outcomes)
{
    json_auto_t *pods = snapshot_list(world, "pods", NULL);
    struct trial t;
    size_t i;
    json_t *item;
    json_array_foreach(node_names, i, item) lose_node(world, json_or_empty_(item));
    trial_begin(&t, world, outcomes);
    json_array_foreach(pods, i, item)
    {
        if (kube_pod_active(item) && csi_lists(node_names, json_str_or_empty(item, "spec", "nodeName")))
            lose_pod(&t, item);
    }
    trial_finish(&t);
}
