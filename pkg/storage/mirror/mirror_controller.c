/* Carries out the decisions of pairing_plan.h; see mirror.h. Its keys are the names of volumes. */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "mirror/pairing_plan.h"
#include "object/condition.h"
#include "object/storage.h"
#include "replication/kept_placement_plan.h"
#include "volume/claim_volume.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define COMMIT_POLL_US (MIRROR_SECOND / 10)

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

struct mirror_controller {
    struct client *watcher, *client;
    struct event_recorder *events;
    struct reconciler *reconciler;
    json_t *resyncs; /* of pairing_view; the passes own it, which run one at a time */
    pthread_mutex_t lock;
    json_t *volumes; /* under lock: {NAME: {"namespace", "claim", and those of time_of}} */
};

struct pass {
    struct mirror_controller *controller;
    json_t *volume, *record, *claim, *nodes, *pods, *placement, *leader;
    struct partition_view partition;
};

/* ---- the watches ---- */

static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct mirror_controller *c = arg;
    const json_t *ref = json_at(volume, "spec", "claimRef");
    if (!storage_is_mirrored(volume))
        return;
    pthread_mutex_lock(&c->lock);
    json_t *known = json_object_ensure(c->volumes, kube_name(volume));
    json_set_str(known, "namespace", json_str_or_empty(ref, "namespace"));
    json_set_str(known, "claim", json_str_or_empty(ref, "name"));
    const char *name;
    json_object_foreach(c->volumes, name, known) /* the volumes of one pod follow each other */
    {
        if (!strcmp(json_str(known, "namespace"), json_str_or_empty(ref, "namespace")))
            reconciler_add(c->reconciler, name);
    }
    if (event == CLIENT_DELETED) /* its last pass ends its resync */
        json_object_del(c->volumes, kube_name(volume));
    pthread_mutex_unlock(&c->lock);
}

/* A Node concerns all volumes. */
static void on_other(void *arg, enum client_event event, const json_t *object)
{
    struct mirror_controller *c = arg;
    const char *name, *namespace = kube_namespace(object);
    json_t *known;
    (void)event;
    pthread_mutex_lock(&c->lock);
    json_object_foreach(c->volumes, name, known)
    {
        const char *claim = json_str(known, "claim");
        if (!*namespace || (!strcmp(namespace, json_str(known, "namespace")) &&
                            (!strcmp(kube_name(object), claim) || storage_pod_uses(object, claim))))
            reconciler_add(c->reconciler, name);
    }
    pthread_mutex_unlock(&c->lock);
}

static void on_members(void *c)
{
    on_other(c, CLIENT_SYNCED, NULL);
}

/* ---- reading ---- */

static int get(struct pass *p, const struct client_resource *resource, const char *namespace,
               const char *name, json_t **out, struct err *err)
{
    int rc = *name ? client_get(p->controller->client, resource, namespace, name, out, err) : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Whether a pod keeps it on its node. */
static bool is_pinned(struct pass *p, const json_t *volume)
{
    json_auto_t *pods = NULL;
    claim_volume_pods(p->controller->client, volume, local_volume_node(volume), &pods, &(struct err){0});
    return kept_pod_stays_on(pods, local_volume_node(volume));
}

/* The volumes of a pod that waits for a node follow one that cannot move, and otherwise the first by name. */
static bool leads(struct pass *p, const json_t *pod, const json_t *volume, const json_t *leader)
{
    int order = strcmp(kube_name(volume), kube_name(leader));
    int pinned = order && !json_at(pod, "spec", "nodeName") ? is_pinned(p, volume) - is_pinned(p, leader) : 0;
    return pinned ? pinned > 0 : order < 0;
}

/* *leader: the mirrored volume that the others follow, so far. */
static int read_siblings(struct pass *p, const json_t *pod, json_t **leader, struct err *err)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, entry)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, entry, &own);
        json_auto_t *claim = NULL, *volume = NULL;
        if (get(p, &claims, kube_namespace(pod), name ?: "", &claim, err) ||
            get(p, &mirror_volumes, NULL, json_str_or_empty(claim, "spec", "volumeName"), &volume, err))
            return err->code;
        kept_placement_add_volume(p->placement, volume);
        if (storage_is_mirrored(volume) && !storage_is_shared(volume) && leads(p, pod, volume, *leader)) {
            json_decref(*leader);
            *leader = json_incref(volume);
        }
    }
    return 0;
}

static int read_pods(struct pass *p, struct err *err)
{
    json_auto_t *leader = json_incref(p->volume);
    int rc = claim_volume_pods(p->controller->client, p->claim ? p->volume : NULL, NULL, &p->pods, err);
    /* The pods of a shared volume need not be on its node. */
    for (size_t i = 0; !rc && !storage_is_shared(p->volume) && i < json_array_size(p->pods); i++) {
        const json_t *pod = json_array_get(p->pods, i);
        kept_placement_add_pod(p->placement, pod);
        rc = read_siblings(p, pod, &leader, err);
    }
    if (!json_array_size(p->placement)) {
        json_decref(p->placement);
        p->placement = kept_placement_default();
    }
    p->leader = mirror_record_of(leader);
    return rc;
}

static int read_all(struct pass *p, struct err *err)
{
    const json_t *ref = json_at(p->volume, "spec", "claimRef");
    json_auto_t *claim = NULL, *nodes = NULL;
    if (get(p, &claims, json_str_or_empty(ref, "namespace"), json_str_or_empty(ref, "name"), &claim, err) ||
        client_list(p->controller->client, &kube_nodes, NULL, NULL, NULL, &nodes, err))
        return err->code;
    p->claim = claim && storage_is_for(p->volume, claim) ? json_incref(claim) : NULL;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_object_set(p->nodes, kube_name(json_array_get(nodes, i)), json_array_get(nodes, i));
    return read_pods(p, err);
}

/* For how long a state has held for the volume's pair, counted from when this server first saw it. */
static int64_t time_of(const struct pass *p, const char *state, bool holds)
{
    struct mirror_controller *c = p->controller;
    int64_t now_us = clock_mono_us(), pair = json_int_or(0, p->record, "pair");
    pthread_mutex_lock(&c->lock);
    json_t *known = json_at(c->volumes, kube_name(p->volume));
    if (!holds)
        json_object_del(known, state);
    else if (pair != json_int_or(-1, known, state, "pair"))
        json_object_set_new(known, state,
                            json_pack("{sI sI}", "pair", (json_int_t)pair, "since", (json_int_t)now_us));
    int64_t since_us = json_int_or(now_us, known, state, "since");
    pthread_mutex_unlock(&c->lock);
    return now_us - since_us;
}

/* ---- writing ---- */

/* The former primary cannot write any more, so its pods need not be waited for. */
static int remove_stranded_pods(struct pass *p, int64_t *again_us, struct err *err)
{
    struct mirror_controller *c = p->controller;
    const json_t *pod;
    size_t i;
    json_array_foreach(p->pods, i, pod)
    {
        if (!pairing_pod_is_stranded(p->record, pod))
            continue;
        if (p->partition.quorum && !client_is_final(c->watcher, p->volume)) {
            *again_us = COMMIT_POLL_US;
            return 0;
        }
        json_auto_t *options =
            json_pack("{si s{ss}}", "gracePeriodSeconds", 0, "preconditions", "uid", kube_uid(pod));
        int rc = client_delete(c->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        event_record_kind(
            c->events, "v1", "PersistentVolumeClaim", p->claim, EVENT_WARNING, "VolumeFailedOver",
            "Node %s has taken the volume over from node %s, so the pod %s was deleted",
            json_str_or_empty(p->record, "primary"), json_str(p->record, "former"), kube_name(pod));
    }
    return 0;
}

static int write_condition(struct pass *p, const struct pairing_view *view, struct err *err)
{
    struct pairing_condition wanted = pairing_condition(view);
    mem_auto char *message = wanted.message;
    const struct condition condition = {STORAGE_MIRRORED_CONDITION, wanted.holds, wanted.reason, message};
    return p->claim && condition_set(p->claim, &condition, clock_wall_us())
               ? client_update(p->controller->client, &claims, "status", p->claim, NULL, err)
               : 0;
}

static int reconcile(struct pass *p, int64_t *again_us, struct err *err)
{
    if (read_all(p, err))
        return err->code;
    json_auto_t *before = json_deep_copy(p->record);
    struct pairing_view view = {.record = p->record,
                                .claim = p->claim,
                                .capacity = json_at(p->volume, "spec", "capacity"),
                                .nodes = p->nodes,
                                .pods = p->pods,
                                .placement = p->placement,
                                .leader = p->leader,
                                .resyncs = p->controller->resyncs,
                                .now_us = clock_wall_us(),
                                .servers = p->partition.members,
                                .is_ext4 = storage_has_ext4(p->volume),
                                .lacks_quorum = !p->partition.quorum};
    view.unpaired_us = time_of(
        p, "alone", mirror_has_state(p->record, json_str_or_empty(p->record, "primary"), MIRROR_ALONE));
    view.awaited_us = time_of(p, "awaited", pairing_awaits_connection(&view));
    *again_us = pairing_update(&view);
    if (remove_stranded_pods(p, again_us, err))
        return err->code;
    if (json_equal(before, p->record))
        return write_condition(p, &view, err);
    mirror_record_set(p->volume, p->record);
    return client_update(p->controller->client, &mirror_volumes, NULL, p->volume, NULL, err);
}

static int sync_volume(void *arg, const char *name, int64_t *again_us, struct err *err)
{
    static const struct reconcile_source others[] = {
        {&kube_nodes, .fn = on_other}, {&kube_pods, .fn = on_other}, {&claims, .fn = on_other}, {0}};
    struct mirror_controller *c = arg;
    struct pass p = {c, .nodes = json_object(), .placement = json_array()};
    reconciler_watch(c->reconciler, others);
    reconciler_follow_members(c->reconciler, on_members);
    int rc = get(&p, &mirror_volumes, NULL, name, &p.volume, err);
    const char *namespace = json_str_or_empty(p.volume, "spec", "claimRef", "namespace");
    p.record = mirror_record_of(p.volume);
    bool had_resync = !json_object_del(c->resyncs, name);
    client_partition(c->watcher, NULL, &p.partition);
    if (p.volume && p.partition.majority &&
        client_owns(c->watcher, &mirror_volumes, namespace, strlen(namespace)))
        rc = reconcile(&p, again_us, err);
    /* Every server sees every volume. A change that was not written counts until the next pass. */
    if (pairing_resyncs(p.record))
        json_object_set(c->resyncs, name, p.record);
    else if (had_resync)
        on_members(c);
    json_t *const held[] = {p.volume, p.record, p.claim, p.nodes, p.pods, p.placement, p.leader};
    for (size_t i = 0; i < sizeof(held) / sizeof(*held); i++)
        json_decref(held[i]);
    return rc == ERR_CONFLICT ? 0 : rc; /* the change brings the key back */
}

struct mirror_controller *mirror_controller_start(struct client *client)
{
    static const struct reconcile_source sources[] = {{&mirror_volumes, .fn = on_volume}, {0}};
    struct mirror_controller *c = mem_zalloc(sizeof(*c));
    c->watcher = client;
    c->client = client_as(client, MIRROR_ACCOUNT);
    c->events = event_recorder_new(c->client, STORAGE_MIRRORED, NULL);
    c->volumes = json_object();
    c->resyncs = json_object();
    pthread_mutex_init(&c->lock, NULL);
    c->reconciler = reconciler_new(&(struct reconciler_options){"mirror-pairs", c->client, client, .arg = c,
                                                                .sync = sync_volume, .gate = GATE_ALL});
    reconciler_watch(c->reconciler, sources);
    return c;
}

void mirror_controller_stop(struct mirror_controller *c)
{
    if (!c)
        return;
    reconciler_free(c->reconciler);
    event_recorder_free(c->events);
    json_decref(c->volumes);
    json_decref(c->resyncs);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

static void *start(const struct node_env *env)
{
    return mirror_controller_start(env->reader);
}

static void stop(void *controller)
{
    mirror_controller_stop(controller);
}

const struct node_component mirror_controller_component = {.start = start, .stop = stop};
