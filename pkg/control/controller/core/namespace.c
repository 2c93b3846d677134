/*
 * The namespace controller: empties a namespace that is being deleted, pods first, and removes its finalizer.
 * Keys: names.
 *
 * Objects that were written through another node just as a namespace was removed, or left in one that was
 * finalized manually, would reappear in the next namespace of that name, so they are deleted too.
 *
 * Release 0.1.0 finalizes a namespace once it has no objects of the kinds that 0.1.0 knows. It removes only
 * its own finalizer, so while the cluster has such nodes, a second finalizer holds the namespaces that have
 * objects of newer kinds.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/core/namespace_plan.h"
#include "helpers/namespace_deletion.h"
#include "helpers/partition/eviction.h"

#include <string.h>

#define FINALIZER "kubernetes"
#define FINALIZER_KINDS "katena.io/kinds" /* of nodes that know all kinds; see above */
#define GONE_DELAY_US 10000               /* many objects vanish at once: look once */
#define AGAIN_US 15000000LL               /* while something remains; changes bring the key back earlier */

struct namespace_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *terminating; /* set of names */
    json_t *there;       /* the same, of all */
};

/* What is left after a round of deleting. */
struct content {
    json_t *remaining;
    json_t *finalizers;
    json_t *failures;
};

static void namespace_start(struct controller *self)
{
    struct namespace_controller *c = (struct namespace_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->terminating = json_object();
    c->there = json_object();
}

static void namespace_stop(struct controller *self)
{
    struct namespace_controller *c = (struct namespace_controller *)self;
    json_decref(c->terminating);
    json_decref(c->there);
    pthread_mutex_destroy(&c->lock);
}

static void set_member(json_t *set, const char *name, bool member)
{
    if (member)
        json_object_set_new(set, name, json_true());
    else
        json_object_del(set, name);
}

/* Whether an object's namespace is missing, as far as was told. The lock is held. */
static bool is_left_over(const struct namespace_controller *c, const struct watched *kind,
                         const json_t *object)
{
    return kind->kind->namespaced && !json_object_get(c->there, kube_namespace(object));
}

static bool has_finalizer(const json_t *namespace, const char *name)
{
    size_t i;
    json_t *finalizer;
    json_array_foreach(json_at(namespace, "spec", "finalizers"), i, finalizer)
    {
        if (!strcmp(json_or_empty_(finalizer), name))
            return true;
    }
    return false;
}

/* Whether an object that came may have to hold its namespace. */
static bool is_overlooked(struct controller *self, const struct watched *kind, enum client_event event)
{
    return event == CLIENT_ADDED && kind->kind->namespaced && client_overlooks(self->client, &kind->resource);
}

static void namespace_event(struct controller *self, const struct watched *kind, enum client_event event,
                            const json_t *object)
{
    struct namespace_controller *c = (struct namespace_controller *)self;
    pthread_mutex_lock(&c->lock);
    bool look = false, gone = false;
    if (kind->id == KIND_NAMESPACE) {
        look = event == CLIENT_DELETED || kube_deleting(object);
        set_member(c->terminating, kube_name(object), event != CLIENT_DELETED && look);
        look |= has_finalizer(object, FINALIZER_KINDS);
        set_member(c->there, kube_name(object), event != CLIENT_DELETED);
    } else if (event == CLIENT_DELETED) {
        gone = json_object_get(c->terminating, kube_namespace(object));
    } else {
        gone = is_left_over(c, kind, object) || is_overlooked(self, kind, event);
    }
    pthread_mutex_unlock(&c->lock);
    if (look)
        controller_add(self, kube_name(object));
    if (gone)
        controller_add_after(self, kube_namespace(object), GONE_DELAY_US);
}

static void namespace_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    struct namespace_controller *c = (struct namespace_controller *)self;
    if (kind->id == KIND_NAMESPACE && (kube_deleting(object) || has_finalizer(object, FINALIZER_KINDS)))
        controller_add_object(self, object);
    pthread_mutex_lock(&c->lock);
    bool left = is_left_over(c, kind, object) || is_overlooked(self, kind, CLIENT_ADDED);
    pthread_mutex_unlock(&c->lock);
    if (left)
        controller_add(self, kube_namespace(object));
}

static void count_remaining(struct content *content, const char *name, const json_t *items)
{
    if (json_array_size(items) == 0)
        return;
    json_set_int(content->remaining, name, (int64_t)json_array_size(items));
    size_t i, j;
    json_t *item, *finalizer;
    json_array_foreach(items, i, item)
    {
        json_array_foreach(json_at(item, "metadata", "finalizers"), j, finalizer)
        {
            const char *f = json_or_empty_(finalizer);
            json_set_int(content->finalizers, f, json_int_or(0, content->finalizers, f) + 1);
        }
    }
}

static int delete_listed(struct controller *self, const struct watched *kind, const json_t *items,
                         struct err *err)
{
    size_t i;
    json_t *item;
    json_array_foreach(items, i, item)
    {
        json_auto_t *options = json_pack("{s:{s:s}}", "preconditions", "uid", kube_uid(item));
        int rc = deletion_is_irrevocable(item)
                     ? 0
                     : client_delete(self->client, &kind->resource, kube_namespace(item), kube_name(item),
                                     options, err);
        if (rc && rc != ERR_NOT_FOUND && rc != ERR_CONFLICT)
            return rc;
    }
    return 0;
}

/* Asks after the list: a merge may have created the namespace again. */
static int delete_singly(struct controller *self, const struct watched *kind, const char *name,
                         const json_t *items, struct err *err)
{
    json_auto_t *namespace = NULL;
    int rc = client_get(self->client, &kube_namespaces, NULL, name, &namespace, err);
    return rc || !kube_deleting(namespace) ? rc : delete_listed(self, kind, items, err);
}

static int delete_kind(struct controller *self, const struct watched *kind, const char *namespace,
                       struct content *content, struct err *err)
{
    json_auto_t *items = NULL;
    int rc = client_list(self->client, &kind->resource, namespace, NULL, NULL, &items, err);
    if (rc || json_array_size(items) == 0)
        return rc;
    struct client_request request = {.verb = CLIENT_DELETE_COLLECTION,
                                     .resource = kind->resource,
                                     .namespace = namespace,
                                     .field_manager = CLEARING_MANAGER};
    bool collection = false;
    for (const char *const *v = kind->kind->verbs; v && *v; v++)
        collection |= !strcmp(*v, "deletecollection");
    rc = collection ? client_do(self->client, &request, NULL, err)
                    : delete_singly(self, kind, namespace, items, err);
    if (rc)
        return rc;
    json_auto_t *left = NULL;
    rc = client_list(self->client, &kind->resource, namespace, NULL, NULL, &left, err);
    mem_auto char *name = mem_printf("%s.%s", kind->kind->plural, kind->kind->group);
    count_remaining(content, name, left);
    return rc;
}

static bool is_left(const struct content *content)
{
    return json_object_size(content->remaining) || json_array_size(content->failures);
}

/* Pods, or all but these. */
static void delete_known(struct controller *self, const char *namespace, bool pods, struct content *content)
{
    watched_auto struct watched_copy watched = manager_watched(self->manager);
    for (size_t i = 0; i < watched.count; i++) {
        const struct watched *kind = &watched.items[i];
        if (!kind->kind->namespaced || (kind->id == KIND_POD) != pods)
            continue;
        struct err err = {0};
        if (delete_kind(self, kind, namespace, content, &err))
            json_array_append_new(content->failures, json_string(err.message));
    }
}

static void delete_elsewhere(struct controller *self, const char *namespace, struct content *content)
{
    struct other_servers *servers = self->options->other_servers;
    json_auto_t *left = servers ? servers->empty(servers, namespace, content->failures) : NULL;
    const char *name;
    json_t *items;
    json_object_foreach(left, name, items) count_remaining(content, name, items);
}

/* What is there of kinds that this program does not know goes by the nodes that do. */
static void delete_content(struct controller *self, const char *namespace, struct content *content)
{
    delete_known(self, namespace, true, content);
    /* What pods still use, such as their Secrets and network policies, stays as long as they do. */
    if (is_left(content))
        return;
    delete_elsewhere(self, namespace, content);
    delete_known(self, namespace, false, content);
    if (is_left(content))
        return;
    json_auto_t *stored = client_contents(self->client, namespace);
    json_object_update(content->remaining, stored);
}

static void remove_finalizer(json_t *namespace, const char *name)
{
    json_t *finalizers = json_at(namespace, "spec", "finalizers");
    for (size_t i = json_array_size(finalizers); i-- > 0;) {
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), name))
            json_array_remove(finalizers, i);
    }
}

static int finalize(struct controller *self, json_t *namespace, struct err *err)
{
    remove_finalizer(namespace, FINALIZER);
    remove_finalizer(namespace, FINALIZER_KINDS);
    return client_update(self->client, &kube_namespaces, "finalize", namespace, NULL, err);
}

/* ---- nodes of the first release ---- */

static int has_overlooked(struct controller *self, const char *namespace, bool *has, struct err *err)
{
    watched_auto struct watched_copy watched = manager_watched(self->manager);
    int rc = 0;
    for (size_t i = 0; i < watched.count && !*has && !rc; i++) {
        const struct watched *kind = &watched.items[i];
        json_auto_t *items = NULL;
        if (!kind->kind->namespaced || !client_overlooks(self->client, &kind->resource))
            continue;
        rc = client_list(self->client, &kind->resource, namespace, NULL, NULL, &items, err);
        *has = json_array_size(items) > 0;
    }
    return rc;
}

/* Once it is there, it stays as long as such nodes do; of a namespace that is being deleted it is the last.
 */
static int hold_namespace(struct controller *self, json_t **namespace, struct err *err)
{
    bool held = has_finalizer(*namespace, FINALIZER_KINDS), hold = held;
    int rc = 0;
    if (!held)
        rc = has_overlooked(self, kube_name(*namespace), &hold, err);
    else if (!kube_deleting(*namespace))
        hold = client_overlooks(self->client, NULL);
    if (rc || hold == held)
        return rc;
    if (hold)
        json_array_append_new(json_array_ensure(json_object_ensure(*namespace, "spec"), "finalizers"),
                              json_string(FINALIZER_KINDS));
    else
        remove_finalizer(*namespace, FINALIZER_KINDS);
    json_t *updated = NULL;
    rc = client_update(self->client, &kube_namespaces, "finalize", *namespace, &updated, err);
    if (rc)
        return rc;
    json_decref(*namespace);
    *namespace = updated;
    return 0;
}

static int sync_content(struct controller *self, json_t **namespace, const struct content *content,
                        int64_t now_us, int64_t *again_us, struct err *err)
{
    json_auto_t *status =
        namespace_status(*namespace, content->remaining, content->finalizers, content->failures, now_us);
    bool left = is_left(content);
    if (left && !kube_equal(status, json_at(*namespace, "status"))) {
        json_object_set(*namespace, "status", status);
        int rc = client_update(self->client, &kube_namespaces, "status", *namespace, NULL, err);
        if (rc)
            return rc;
    }
    if (!left)
        return finalize(self, *namespace, err);
    *again_us = AGAIN_US;
    return 0;
}

static bool is_there(struct controller *self, const char *name, struct err *err)
{
    json_auto_t *namespace = NULL;
    return client_get(self->client, &kube_namespaces, NULL, name, &namespace, err) != ERR_NOT_FOUND;
}

static int delete_left_over(struct controller *self, const struct watched *kind, const char *namespace,
                            struct err *err)
{
    json_auto_t *items = NULL;
    int rc = client_list(self->client, &kind->resource, namespace, NULL, NULL, &items, err);
    /* Asked after the list: what is in it belongs to no new namespace of that name. */
    if (rc || json_array_size(items) == 0 || is_there(self, namespace, err))
        return rc;
    return delete_listed(self, kind, items, err);
}

/* The namespace is gone. */
static int sweep(struct controller *self, const char *namespace, struct err *err)
{
    watched_auto struct watched_copy watched = manager_watched(self->manager);
    int rc = 0;
    for (size_t i = 0; i < watched.count && !rc; i++) {
        const struct watched *kind = &watched.items[i];
        if (kind->kind->namespaced)
            rc = delete_left_over(self, kind, namespace, err);
    }
    return rc;
}

static int namespace_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    json_auto_t *namespace = NULL;
    int rc = client_get(self->client, &kube_namespaces, NULL, in->key, &namespace, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? sweep(self, in->key, err) : rc;
    rc = hold_namespace(self, &namespace, err);
    if (rc || !kube_deleting(namespace) ||
        !(has_finalizer(namespace, FINALIZER) || has_finalizer(namespace, FINALIZER_KINDS)))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    struct content content = {json_object(), json_object(), json_array()};
    delete_content(self, in->key, &content);
    rc = sync_content(self, &namespace, &content, in->now_us, again_us, err);
    json_decref(content.remaining);
    json_decref(content.finalizers);
    json_decref(content.failures);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type namespace_controller = {
    .name = "namespace",
    .account = "namespace-controller",
    .size = sizeof(struct namespace_controller),
    .start = namespace_start,
    .stop = namespace_stop,
    .event = namespace_event,
    .again = namespace_again,
    .sync = namespace_sync,
};
