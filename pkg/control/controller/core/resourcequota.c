/*
 * The ResourceQuota controller: maintains the usage in the status of quotas. Keys: "ns/name".
 *
 * A request that creates an object charges the quota in the same transaction (admission/quotas.c). This
 * controller handles objects that are deleted or finish, and those that were not charged: created during the
 * first count of a new quota, by a node of an older release, or by a merge. The version that was read first
 * is a precondition of the new status, so no concurrent charge is lost.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/quota.h"

#include <stdio.h>
#include <string.h>

/* Nearly all that is made was counted: to look whether it was has time, and is done for many at once. */
#define LOOK_LATER_US 2000000
/* What was made while a quota was counted for the first time is found soon. */
#define LOOK_SOON_US 50000

static const struct client_resource quotas = {"", "v1", "resourcequotas"};

struct quota_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *names; /* of the quotas of each namespace, as a set */
};

static void quota_start(struct controller *self)
{
    struct quota_controller *c = (struct quota_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->names = json_object();
}

static void quota_stop(struct controller *self)
{
    struct quota_controller *c = (struct quota_controller *)self;
    json_decref(c->names);
    pthread_mutex_destroy(&c->lock);
}

/* ---- changes ---- */

static void learn(struct quota_controller *c, enum client_event event, const json_t *quota)
{
    const char *namespace = kube_namespace(quota);
    pthread_mutex_lock(&c->lock);
    json_t *names = json_object_ensure(c->names, namespace);
    if (event == CLIENT_DELETED)
        json_object_del(names, kube_name(quota));
    else
        json_object_set_new(names, kube_name(quota), json_true());
    if (!json_object_size(names))
        json_object_del(c->names, namespace);
    pthread_mutex_unlock(&c->lock);
}

static void look_at_all(struct quota_controller *c, const char *namespace, int64_t delay_us)
{
    const char *name;
    json_t *known;
    pthread_mutex_lock(&c->lock);
    json_object_foreach(json_object_get(c->names, namespace), name, known)
    {
        mem_auto char *key = mem_printf("%s/%s", namespace, name);
        controller_add_after(&c->base, key, delay_us);
    }
    pthread_mutex_unlock(&c->lock);
}

/* Whether a change may have given something back. */
static bool gives_back(const struct watched *kind, enum client_event event, const json_t *object)
{
    return event == CLIENT_DELETED ||
           (event == CLIENT_MODIFIED && kind->id == KIND_POD && kube_pod_terminal(object));
}

/* Whether it may have come in without being counted, or will give something back in time, as a pod may that
 * was resized. */
static bool may_differ(const struct controller *self, const struct watched *kind, enum client_event event,
                       const json_t *object)
{
    return event == CLIENT_ADDED || kind == self->own || kind->id == KIND_SERVICE ||
           (kind->id == KIND_POD &&
            (kube_deleting(object) || json_int_or(1, object, "metadata", "generation") > 1));
}

/* Most changes of a quota are made by those who take something of it. */
static bool is_counted(const json_t *quota)
{
    return kube_equal(json_at(quota, "spec", "hard"), json_at(quota, "status", "hard"));
}

static void quota_event(struct controller *self, const struct watched *kind, enum client_event event,
                        const json_t *object)
{
    struct quota_controller *c = (struct quota_controller *)self;
    if (kind == self->own)
        learn(c, event, object);
    if (kind == self->own && event != CLIENT_DELETED && !is_counted(object))
        controller_add_object(self, object);
    if (kind->id == KIND_EVENT || !*kube_namespace(object))
        return;
    if (gives_back(kind, event, object))
        look_at_all(c, kube_namespace(object), 0);
    else if (may_differ(self, kind, event, object))
        look_at_all(c, kube_namespace(object), LOOK_LATER_US);
}

static void quota_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
}

/* ---- counting ---- */

/* Kinds whose objects say themselves how much they take. */
static const struct client_resource weighed[] = {{"", "v1", "pods"},
                                                 {"", "v1", "services"},
                                                 {"", "v1", "persistentvolumeclaims"},
                                                 {"resource.k8s.io", "v1", "resourceclaims"}};
#define WEIGHED (sizeof(weighed) / sizeof(*weighed))

static bool concerns(const json_t *quota, const struct client_resource *kind)
{
    const char *name;
    json_t *most;
    json_object_foreach(json_at(quota, "spec", "hard"), name,
                        most) if (quota_concerns(kind->group, kind->resource, name)) return true;
    return false;
}

/* *due_us: when a pod that is being deleted will be forgotten, if there is one. */
static int weigh(struct controller *self, const json_t *quota, const struct sync_in *in,
                 const struct client_resource *kind, json_t *amounts, int64_t *due_us, struct err *err)
{
    json_auto_t *items = NULL;
    int rc = client_list(self->client, kind, kube_namespace(quota), NULL, NULL, &items, err);
    size_t i;
    json_t *item;
    json_array_foreach(items, i, item)
    {
        struct quota_object object = {kind->group, kind->resource, item, in->now_us};
        int64_t forgotten_us = quota_forgets_pod_us(item);
        quota_add(amounts, quota, &object);
        if (forgotten_us > in->now_us && (!*due_us || forgotten_us < *due_us))
            *due_us = forgotten_us;
    }
    return rc;
}

/* The others are only counted, by the store: "jobs.batch", or "secrets." */
static void count_others(struct controller *self, const json_t *quota, json_t *amounts)
{
    const char *resource, *name;
    json_t *number, *most;
    json_auto_t *contents = client_contents(self->client, kube_namespace(quota));
    json_object_foreach(contents, resource, number)
    {
        const char *group = strchr(resource, '.');
        mem_auto char *plural = mem_strndup(resource, (size_t)(group - resource));
        bool is_weighed = false;
        for (size_t i = 0; i < WEIGHED; i++)
            is_weighed |= !strcmp(group + 1, weighed[i].group) && !strcmp(plural, weighed[i].resource);
        json_object_foreach(json_at(quota, "spec", "hard"), name,
                            most) if (!is_weighed && quota_concerns(group + 1, plural, name))
            json_set_int(amounts, name, json_integer_value(number) * 1000);
    }
}

static bool is_scoped(const json_t *quota)
{
    return json_array_size(json_at(quota, "spec", "scopes")) > 0 ||
           json_array_size(json_at(quota, "spec", "scopeSelector", "matchExpressions")) > 0;
}

static int count(struct controller *self, const json_t *quota, const struct sync_in *in, json_t *amounts,
                 int64_t *due_us, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < WEIGHED; i++)
        if (concerns(quota, &weighed[i]))
            rc = weigh(self, quota, in, &weighed[i], amounts, due_us, err);
    if (!rc && !is_scoped(quota))
        count_others(self, quota, amounts);
    return rc;
}

static int quota_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *quota = NULL, *amounts = json_object();
    int64_t due_us = 0;
    int rc = client_get(self->client, &quotas, namespace, name, &quota, err);
    if (!rc)
        rc = count(self, quota, in, amounts, &due_us, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (!is_counted(quota))
        *again_us = LOOK_SOON_US;
    else if (due_us)
        *again_us = due_us - in->now_us + 1000000; /* the time has no parts of a second */
    json_auto_t *status = quota_status(quota, amounts);
    if (kube_equal(json_object_get(quota, "status"), status))
        return 0;
    json_object_set(quota, "status", status);
    rc = client_update(self->client, &quotas, "status", quota, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type resourcequota_controller = {
    .name = "resourcequota",
    .account = "resourcequota-controller",
    .size = sizeof(struct quota_controller),
    .kind = &quotas,
    .start = quota_start,
    .stop = quota_stop,
    .event = quota_event,
    .again = quota_again,
    .sync = quota_sync,
};
