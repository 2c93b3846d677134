/* See triggers.h. */
#include "backup/triggers.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#include <pthread.h>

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

static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct backup_triggers *t = arg;
    if (event == CLIENT_SYNCED || !storage_is_replicated(volume))
        return;
    bool exists = event != CLIENT_DELETED;
    pthread_mutex_lock(&t->lock);
    bool fires =
        set_member(t->elsewhere, kube_name(volume), exists && !local_volume_is_here(volume, t->node)) &&
        exists;
    pthread_mutex_unlock(&t->lock);
    if (fires)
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
                                  .elsewhere = json_object()};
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
    free(t);
}
