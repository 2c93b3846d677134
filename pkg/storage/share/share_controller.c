/* Writes the exports of share_plan.h, and deletes the pods whose mounts are stale; see share.h. */
#include "share/share.h"

#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "object/storage.h"
#include "reconcile/reconciler.h"
#include "share/share_plan.h"
#include "volume/claim_volume.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

struct share_controller {
    struct client *watcher, *client;
    struct event_recorder *events;
    struct reconciler *reconciler;
    pthread_mutex_t lock;
    json_t *namespaces; /* under lock: those with shared volumes, as of the last pass */
};

static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct share_controller *c = arg;
    (void)event;
    if (storage_is_shared(volume))
        reconciler_add(c->reconciler, "");
}

/* A Node concerns all. */
static void on_other(void *arg, enum client_event event, const json_t *object)
{
    struct share_controller *c = arg;
    (void)event;
    pthread_mutex_lock(&c->lock);
    if (*kube_namespace(object) ? json_at(c->namespaces, kube_namespace(object)) != NULL
                                : json_object_size(c->namespaces) > 0)
        reconciler_add(c->reconciler, "");
    pthread_mutex_unlock(&c->lock);
}

static json_t *pick_shared(void *arg, json_t *volume)
{
    (void)arg;
    return storage_is_shared(volume) ? json_incref(volume) : NULL;
}

/* The file handles of another node or directory cannot be used again. Adds the others to fresh. */
static int delete_stale_pods(struct share_controller *c, const struct share_view *v, json_t *fresh,
                             struct err *err)
{
    json_auto_t *export = storage_share_of(v->volume);
    bool is_stale = !share_is_current(export, v->volume);
    for (size_t i = 0; i < json_array_size(v->pods); i++) {
        json_t *pod = json_array_get(v->pods, i);
        if (!is_stale || !json_at(export, "pods", kube_uid(pod))) {
            json_array_append(fresh, pod);
            continue;
        }
        json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
        int rc = client_delete(c->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        event_record_kind(c->events, "v1", "PersistentVolumeClaim", v->claim, EVENT_WARNING, "ShareMoved",
                          "The volume has moved to node %s, so the pod %s was deleted",
                          local_volume_node(v->volume), kube_name(pod));
    }
    return 0;
}

/* The volume gets the annotation also in memory, which reserves its port. */
static int update(struct share_controller *c, json_t *volume, struct share_view view, struct err *err)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    json_auto_t *claim = NULL, *pods = NULL, *fresh = json_array(), *before = storage_share_of(volume);
    int rc = ref ? client_get(c->client, &claims, json_str_or_empty(ref, "namespace"),
                              json_str_or_empty(ref, "name"), &claim, err)
                 : 0;
    if ((rc && rc != ERR_NOT_FOUND) ||
        (claim && storage_is_for(volume, claim) && claim_volume_pods(c->client, volume, NULL, &pods, err)))
        return err->code;
    view = (struct share_view){volume, claim, pods, view.nodes, view.volumes};
    if (delete_stale_pods(c, &view, fresh, err))
        return err->code;
    view.pods = fresh;
    bool lacks_port;
    json_auto_t *wanted = share_wanted(&view, &lacks_port);
    if (lacks_port)
        event_record_kind(c->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "ExportFailed",
                          "Node %s has no port left for another export", local_volume_node(volume));
    if (wanted ? json_equal(wanted, before) : !before)
        return 0;
    buf_auto struct buf text = BUF_INIT;
    json_t *annotations = json_at(volume, "metadata", "annotations");
    json_object_del(annotations, STORAGE_SHARE);
    if (wanted) {
        json_dump_buf(&text, wanted);
        json_set_str(annotations, STORAGE_SHARE, buf_str(&text));
    }
    return client_update(c->client, &volumes, NULL, volume, NULL, err);
}

static void follow(struct share_controller *c, const json_t *shared)
{
    static const struct reconcile_source others[] = {{&kube_nodes, .fn = on_other},
                                                     {&kube_pods, .fn = on_other, .metadata = true},
                                                     {&claims, .fn = on_other, .metadata = true},
                                                     {0}};
    pthread_mutex_lock(&c->lock);
    json_object_clear(c->namespaces);
    for (size_t i = 0; i < json_array_size(shared); i++)
        json_object_set_new(c->namespaces,
                            json_str_or_empty(json_array_get(shared, i), "spec", "claimRef", "namespace"),
                            json_true());
    pthread_mutex_unlock(&c->lock);
    (json_array_size(shared) ? reconciler_watch : reconciler_unwatch)(c->reconciler, others);
    reconciler_follow_members(c->reconciler, NULL);
}

/* One server does all, so that no port is given twice. A minority would displace a failover in the merge. */
static int sync_all(void *arg, const char *key, int64_t *again_us, struct err *err)
{
    struct share_controller *c = arg;
    json_auto_t *shared = NULL, *list = NULL, *nodes = json_object();
    struct partition_view side;
    (void)key;
    (void)again_us;
    if (client_list_picked(c->client, &volumes, pick_shared, NULL, &shared, err))
        return err->code;
    follow(c, shared);
    client_partition(c->watcher, NULL, &side);
    if (!side.majority || !client_owns(c->watcher, &volumes, STORAGE_SHARE, strlen(STORAGE_SHARE)))
        return 0;
    if (client_list(c->client, &kube_nodes, NULL, NULL, NULL, &list, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(list); i++)
        json_object_set(nodes, kube_name(json_array_get(list, i)), json_array_get(list, i));
    int rc = 0;
    for (size_t i = 0; i < json_array_size(shared); i++)
        rc = update(c, json_array_get(shared, i), (struct share_view){.nodes = nodes, .volumes = shared},
                    rc ? &(struct err){0} : err)
                 ? err->code
                 : rc;
    return rc;
}

struct share_controller *share_controller_start(struct client *client)
{
    static const struct reconcile_source sources[] = {{&volumes, .fn = on_volume}, {0}};
    struct share_controller *c = mem_zalloc(sizeof(*c));
    c->watcher = client;
    c->client = client_as(client, SHARE_ACCOUNT);
    c->events = event_recorder_new(c->client, SHARE_ACCOUNT, NULL);
    c->namespaces = json_object();
    pthread_mutex_init(&c->lock, NULL);
    c->reconciler = reconciler_new(&(struct reconciler_options){"share-lists", c->client, client, .arg = c,
                                                                .sync = sync_all, .gate = GATE_ALL});
    reconciler_watch(c->reconciler, sources);
    return c;
}

void share_controller_stop(struct share_controller *c)
{
    if (!c)
        return;
    reconciler_free(c->reconciler);
    event_recorder_free(c->events);
    json_decref(c->namespaces);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

static void *start(const struct node_env *env)
{
    return share_controller_start(env->reader);
}

static void stop(void *controller)
{
    share_controller_stop(controller);
}

const struct node_component share_controller_component = {.start = start, .stop = stop};
