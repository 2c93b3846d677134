/* See triggers.h. */
#include "backup/triggers.h"

#include "backup/restore_internal.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"

#include <pthread.h>

#define SWAP_REQUEST "katena.io/swap" /* replication/retained_plan.h */

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

struct backup_triggers {
    const char *node;
    void (*fn)(void *arg);
    void *arg;
    struct reconciler *reconciler;
    struct reconcile_source sources[4];

    pthread_mutex_t lock; /* for what follows */
    bool cordoned;
    json_t *users;     /* the UIDs of this node's pods with claims, as members */
    json_t *elsewhere; /* the replicated volumes of other nodes, as members */
    json_t *swapping;  /* the retained volumes of this node that are being swapped, as members */
    json_t *claims;    /* by volume of this node: the UID of its claim */
    bool has_volumes;  /* the first list of them is complete */
};

/* Returns whether it was a member, and is none now. */
static bool set_member(json_t *set, const char *name, bool member)
{
    if (member)
        json_object_set_new(set, name, json_true());
    return !member && json_object_del(set, name) == 0;
}

/* Also if pods still run: a volume that none of them uses gets no other event. */
static void on_node(void *arg, enum client_event event, const json_t *node)
{
    struct backup_triggers *t = arg;
    if (event == CLIENT_SYNCED)
        return;
    pthread_mutex_lock(&t->lock);
    bool before = t->cordoned;
    t->cordoned = json_bool_at(node, "spec", "unschedulable");
    bool fires = event == CLIENT_MODIFIED && t->cordoned && !before;
    pthread_mutex_unlock(&t->lock);
    if (fires)
        t->fn(t->arg);
}

static bool has_claim(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (json_object_get(volume, "persistentVolumeClaim"))
            return true;
    }
    return false;
}

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct backup_triggers *t = arg;
    if (event == CLIENT_SYNCED || !has_claim(pod))
        return;
    pthread_mutex_lock(&t->lock);
    bool fires = set_member(t->users, kube_uid(pod), event != CLIENT_DELETED && !kube_pod_terminal(pod)) &&
                 t->cordoned;
    pthread_mutex_unlock(&t->lock);
    if (fires)
        t->fn(t->arg);
}

/* Under the lock. Returns whether a volume of this node is new, or has gone to another claim. */
static bool note_claim(struct backup_triggers *t, const json_t *volume, bool is_here)
{
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    bool differs = strcmp(uid, json_str_or_empty(t->claims, kube_name(volume))) != 0;
    if (is_here)
        json_set_str(t->claims, kube_name(volume), uid);
    else
        json_object_del(t->claims, kube_name(volume));
    return t->has_volumes && is_here && differs && *uid;
}

/* Reading a replica may block. */
static bool has_data(const json_t *volume)
{
    return cow_is_replica(local_volume_path(volume)) || !restore_is_free(local_volume_path(volume));
}

static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct backup_triggers *t = arg;
    const char *name = kube_name(volume);
    bool exists = event != CLIENT_DELETED, is_here = exists && local_volume_is_here(volume, t->node);
    pthread_mutex_lock(&t->lock);
    t->has_volumes |= event == CLIENT_SYNCED;
    bool has_moved = set_member(t->elsewhere, name, exists && !is_here && storage_is_replicated(volume));
    bool is_swapped = set_member(t->swapping, name, is_here && kube_annotation(volume, SWAP_REQUEST));
    bool is_claimed = note_claim(t, volume, is_here);
    pthread_mutex_unlock(&t->lock);
    if (is_here && (has_moved || is_swapped || (is_claimed && has_data(volume))))
        t->fn(t->arg);
}

struct backup_triggers *backup_triggers_start(struct reconciler *reconciler, const char *node,
                                              void (*fn)(void *arg), void *arg)
{
    struct backup_triggers *t = mem_alloc(sizeof(*t));
    *t = (struct backup_triggers){.node = node,
                                  .fn = fn,
                                  .arg = arg,
                                  .reconciler = reconciler,
                                  .sources = {{&kube_nodes, on_node, .node_field = "metadata.name", .arg = t},
                                              {&kube_pods, on_pod, .node_field = "spec.nodeName", .arg = t},
                                              {&volumes, on_volume, .arg = t}},
                                  .lock = PTHREAD_MUTEX_INITIALIZER,
                                  .users = json_object(),
                                  .elsewhere = json_object(),
                                  .swapping = json_object(),
                                  .claims = json_object()};
    reconciler_watch(reconciler, t->sources);
    return t;
}

void backup_triggers_stop(struct backup_triggers *t)
{
    if (!t)
        return;
    reconciler_unwatch(t->reconciler, t->sources);
    json_decref(t->users);
    json_decref(t->elsewhere);
    json_decref(t->swapping);
    json_decref(t->claims);
    free(t);
}
