/*
 * The pod garbage collector. It removes pods that are bound to a deleted node, pods that were deleted while
 * unscheduled or on an out-of-service node, and the oldest finished pods when there are too many. It also
 * removes the records of removed pods that their nodes did not restore (helpers/partition/eviction.h). Keys:
 * "node/name", "off/name", "pod/ns/name", "ended", "record/name", "void/name".
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "controller/pod_control.h"
#include "helpers/csi.h"
#include "helpers/partition/eviction.h"

#include <stdlib.h>
#include <string.h>

#define ENDED_MAX 12500
#define NODE_BACK_GRACES 4
#define RECORD_KEPT_US (2 * EVICTION_HOLD_US) /* after the return of its node */

struct pod_gc_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *nodes; /* by name: whether it is out of service */
    json_t *ended; /* set of keys of pods that have ended */
};

static size_t ended_max(const struct controller *self)
{
    return self->options->ended_pods_max ?: ENDED_MAX;
}

static void pod_gc_start(struct controller *self)
{
    struct pod_gc_controller *c = (struct pod_gc_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->nodes = json_object();
    c->ended = json_object();
}

static void pod_gc_stop(struct controller *self)
{
    struct pod_gc_controller *c = (struct pod_gc_controller *)self;
    json_decref(c->nodes);
    json_decref(c->ended);
    pthread_mutex_destroy(&c->lock);
}

static void add_node_key(struct controller *self, const char *node)
{
    mem_auto char *key = mem_printf("node/%s", node);
    /* A node that vanished may come back at once. */
    controller_add_after(self, key, self->options->node_grace_us * NODE_BACK_GRACES);
}

static void add_unbound_key(struct controller *self, const json_t *pod)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    mem_auto char *pod_key = mem_printf("pod/%s", key);
    controller_add(self, pod_key);
}

/* Somebody has said that it is off, and it does not say otherwise. */
static bool is_out_of_service(const json_t *node)
{
    return csi_node_given_up(node) && strcmp(kube_condition_status(node, "Ready"), "True") != 0;
}

static void add_off_key(struct controller *self, const char *node)
{
    mem_auto char *key = mem_printf("off/%s", node);
    controller_add(self, key);
}

static void node_event(struct pod_gc_controller *c, enum client_event event, const json_t *node)
{
    bool off = is_out_of_service(node);
    pthread_mutex_lock(&c->lock);
    if (event == CLIENT_DELETED)
        json_object_del(c->nodes, kube_name(node));
    else
        json_object_set_new(c->nodes, kube_name(node), json_boolean(off));
    pthread_mutex_unlock(&c->lock);
    if (event == CLIENT_DELETED)
        add_node_key(&c->base, kube_name(node));
    else if (off)
        add_off_key(&c->base, kube_name(node));
}

/* A removed pod that finalizers hold was deleted after all, and must not be restored once they let it go. */
static void add_if_void(struct controller *self, const json_t *pod)
{
    if (!kube_pod_terminal(pod) || !deletion_is_irrevocable(pod) || !kube_condition(pod, EVICTION_CONDITION))
        return;
    mem_auto char *key = mem_printf("void/" EVICTION_RECORD_PREFIX "%s", kube_uid(pod));
    controller_add(self, key);
}

static void pod_event(struct pod_gc_controller *c, enum client_event event, const json_t *pod)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    const char *node = json_str_or_empty(pod, "spec", "nodeName");
    bool deleted = event == CLIENT_DELETED;
    pthread_mutex_lock(&c->lock);
    if (!deleted && kube_pod_terminal(pod))
        json_object_set_new(c->ended, key, json_true());
    else
        json_object_del(c->ended, key);
    bool too_many = json_object_size(c->ended) > ended_max(&c->base);
    bool off = json_bool_at(c->nodes, node);
    bool lost = !deleted && *node && !json_object_get(c->nodes, node);
    pthread_mutex_unlock(&c->lock);
    if (lost)
        add_node_key(&c->base, node);
    if (off && !deleted && kube_deleting(pod))
        add_off_key(&c->base, node);
    if (too_many)
        controller_add_after(&c->base, "ended", 1000000);
    if (!deleted && !*node && kube_deleting(pod))
        add_unbound_key(&c->base, pod);
    add_if_void(&c->base, pod);
}

static void add_if_record(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind->id != KIND_OTHER || strcmp(kind->resource.resource, eviction_records.resource) != 0 ||
        strcmp(kube_namespace(object), EVICTION_RECORD_NAMESPACE) != 0 ||
        !kube_label(object, EVICTION_RECORD_LABEL))
        return;
    mem_auto char *key = mem_printf("record/%s", kube_name(object));
    controller_add(self, key);
}

static void pod_gc_event(struct controller *self, const struct watched *kind, enum client_event event,
                         const json_t *object)
{
    struct pod_gc_controller *c = (struct pod_gc_controller *)self;
    if (kind->id == KIND_NODE)
        node_event(c, event, object);
    else if (kind->id == KIND_POD)
        pod_event(c, event, object);
    else if (event != CLIENT_DELETED)
        add_if_record(self, kind, object);
}

static void pod_gc_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    struct pod_gc_controller *c = (struct pod_gc_controller *)self;
    add_if_record(self, kind, object);
    if (kind->id != KIND_POD)
        return;
    const char *node = json_str_or_empty(object, "spec", "nodeName");
    pthread_mutex_lock(&c->lock);
    bool too_many = json_object_size(c->ended) > ended_max(&c->base);
    bool off = json_bool_at(c->nodes, node);
    bool lost = *node && !json_object_get(c->nodes, node);
    pthread_mutex_unlock(&c->lock);
    if (lost)
        add_node_key(self, node);
    if (off && kube_deleting(object))
        add_off_key(self, node);
    if (too_many)
        controller_add_after(self, "ended", 1000000);
    if (!*node && kube_deleting(object))
        add_unbound_key(self, object);
}

/* Without grace: there is nobody who would end it gracefully. */
static int delete_pod(struct controller *self, const json_t *pod, struct err *err)
{
    json_auto_t *options =
        json_pack("{si s{ss}}", "gracePeriodSeconds", 0, "preconditions", "uid", kube_uid(pod));
    int rc = client_delete(self->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

/* One that a finalizer holds has to be seen to have ended: a Job may wait for that. */
static int fail_pod(struct controller *self, const json_t *pod, struct err *err)
{
    if (kube_pod_terminal(pod))
        return 0;
    json_auto_t *patch =
        json_pack("{s{ss} s{ss}}", "metadata", "uid", kube_uid(pod), "status", "phase", "Failed");
    int rc = client_patch(self->client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                          CLIENT_PATCH_MERGE, patch, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Who holds it by a finalizer learns that it was not the pod's fault. Others get no status: a merge takes the
 * deletion back only if they had not ended. */
static int end_orphan(struct controller *self, const json_t *pod, int64_t now_us, struct err *err)
{
    int rc = 0;
    if (json_array_size(json_at(pod, "metadata", "finalizers")) && !kube_pod_terminal(pod))
        rc = pod_mark_disrupted(self, pod, "DeletionByPodGC", "PodGC: node no longer exists", now_us, err)
                 ?: fail_pod(self, pod, err);
    return rc == ERR_NOT_FOUND ? 0 : rc ?: delete_pod(self, pod, err);
}

static int sync_node(struct controller *self, const char *name, int64_t now_us, struct err *err)
{
    json_auto_t *node = NULL;
    int rc = client_get(self->client, &kube_nodes, NULL, name, &node, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    mem_auto char *selector = mem_printf("spec.nodeName=%s", name);
    json_auto_t *pods = NULL;
    rc = client_list(self->client, &kube_pods, NULL, NULL, selector, &pods, err);
    for (size_t i = 0; !rc && i < json_array_size(pods); i++)
        rc = end_orphan(self, json_array_get(pods, i), now_us, err);
    return rc;
}

/* The taint evicts the pods that do not tolerate it; no kubelet is there to confirm their end. */
static int sync_off(struct controller *self, const char *name, struct err *err)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", name);
    json_auto_t *node = NULL, *pods = NULL;
    int rc = client_get(self->client, &kube_nodes, NULL, name, &node, err);
    if (rc || !is_out_of_service(node) || client_liveness(self->client, name) == CLIENT_LIVE)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    rc = client_list(self->client, &kube_pods, NULL, NULL, selector, &pods, err);
    for (size_t i = 0; !rc && i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        struct partition_view side;
        client_partition(self->client, kube_namespace(pod), &side);
        if (kube_deleting(pod) && (side.majority || side.policy != PARTITION_STRICT))
            rc = eviction_remove(self->client, pod, err);
    }
    return rc;
}

static int delete_record(struct controller *self, const char *name, struct err *err)
{
    int rc = client_delete(client_as(self->client, garbage_controller.account), &eviction_records,
                           EVICTION_RECORD_NAMESPACE, name, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The record of a node that is gone goes with its owner. */
static int sync_record(struct controller *self, const char *name, int64_t now_us, int64_t *again_us,
                       struct err *err)
{
    json_auto_t *record = NULL, *node = NULL;
    int rc = client_get_lean(self->client, &eviction_records, EVICTION_RECORD_NAMESPACE, name, &record, err);
    const char *node_name = json_str_or_empty(record, "data", "spec", "nodeName");
    if (!rc && *node_name)
        rc = client_get_lean(self->client, &kube_nodes, NULL, node_name, &node, err);
    if (!node)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    int64_t back_us = kube_time(json_str(kube_condition(node, "Ready"), "lastTransitionTime"));
    if (strcmp(kube_condition_status(node, "Ready"), "True") != 0 || now_us < back_us + RECORD_KEPT_US ||
        now_us < kube_created(record) + RECORD_KEPT_US) {
        *again_us = RECORD_KEPT_US;
        return 0;
    }
    return delete_record(self, name, err);
}

static int sync_unbound(struct controller *self, char *key, struct err *err)
{
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *pod = NULL;
    int rc = client_get(self->client, &kube_pods, namespace, name, &pod, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (!kube_deleting(pod) || *json_str_or_empty(pod, "spec", "nodeName"))
        return 0;
    return delete_pod(self, pod, err);
}

static int compare_created(const void *x, const void *y)
{
    int64_t a = kube_created(*(json_t *const *)x), b = kube_created(*(json_t *const *)y);
    return a < b ? -1 : a > b;
}

static json_t *pick_ended(void *arg, json_t *pod)
{
    (void)arg;
    return kube_pod_terminal(pod) ? json_pack("{sO}", "metadata", json_at(pod, "metadata")) : NULL;
}

static int sync_ended(struct controller *self, struct err *err)
{
    json_auto_t *pods = NULL;
    int rc = client_list_picked(self->client, &kube_pods, pick_ended, NULL, &pods, err);
    if (rc)
        return rc;
    mem_auto json_t **ended = mem_calloc(json_array_size(pods), sizeof(json_t *));
    size_t n = json_array_size(pods), i;
    json_t *pod;
    json_array_foreach(pods, i, pod) ended[i] = pod;
    qsort(ended, n, sizeof(json_t *), compare_created);
    for (i = 0; !rc && n - i > ended_max(self); i++)
        rc = delete_pod(self, ended[i], err);
    return rc;
}

static int pod_gc_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    if (!strncmp(key, "record/", 7))
        return sync_record(self, key + 7, in->now_us, again_us, err);
    if (!strncmp(key, "void/", 5))
        return delete_record(self, key + 5, err);
    if (!strncmp(key, "node/", 5))
        return sync_node(self, key + 5, in->now_us, err);
    if (!strncmp(key, "off/", 4))
        return sync_off(self, key + 4, err);
    if (!strncmp(key, "pod/", 4))
        return sync_unbound(self, key + 4, err);
    return sync_ended(self, err);
}

static const char *pod_gc_scope(const char *key)
{
    return strchr(key, '/') ? strchr(key, '/') + 1 : key;
}

const struct controller_type pod_gc_controller = {
    .name = "pod-gc",
    .account = "pod-garbage-collector",
    .needs = NEEDS(KIND_NODE),
    .size = sizeof(struct pod_gc_controller),
    .kind = &kube_pods,
    .start = pod_gc_start,
    .stop = pod_gc_stop,
    .event = pod_gc_event,
    .again = pod_gc_again,
    .scope = pod_gc_scope,
    .sync = pod_gc_sync,
};
