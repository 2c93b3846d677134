/*
 * StorageVersionMigrations: patches each object of a resource without changing it, which stores it in the
 * storage version. Then that is the only one in its CRD's status.storedVersions. Keys: their names.
 *
 * The progress is known only in memory. A node that takes a migration over begins again.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/custom/crd.h"

#include <sys/param.h>

#define BATCH 64
#define WAIT_US 5000000
#define DISCOVERY_US 60000000 /* for the resource to be served: its CRD may have been applied just after */

static const struct client_resource migrations = {"storagemigration.k8s.io", "v1",
                                                  "storageversionmigrations"};
static const struct client_resource definitions = {CRD_GROUP, "v1", CRD_RESOURCE};

struct migration_controller {
    struct controller base;
    pthread_mutex_t lock;
    /* By key: {uid, version, left: ["namespace/name", …], done: {"namespace/name": resourceVersion}}.
     * Without `left`, the objects have to be listed. */
    json_t *progress;
};

struct migration {
    struct controller *self;
    json_t *object, *progress;
    const struct schema_kind *kind; /* the storage version */
    int64_t now_us, *again_us;
};

static void start(struct controller *self)
{
    struct migration_controller *c = (struct migration_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->progress = json_object();
}

static void stop(struct controller *self)
{
    struct migration_controller *c = (struct migration_controller *)self;
    json_decref(c->progress);
    pthread_mutex_destroy(&c->lock);
}

static void on_event(struct controller *self, const struct watched *kind, enum client_event event,
                     const json_t *object)
{
    (void)event;
    if (kind == self->own)
        controller_add_object(self, object);
}

/* Stores progress, which may be NULL, and returns what was stored before. */
static json_t *swap_progress(struct controller *self, const char *key, json_t *progress)
{
    struct migration_controller *c = (struct migration_controller *)self;
    pthread_mutex_lock(&c->lock);
    json_t *before = json_incref(json_object_get(c->progress, key));
    json_object_del(c->progress, key);
    json_object_set(c->progress, key, progress);
    pthread_mutex_unlock(&c->lock);
    return before;
}

static void forget(struct controller *self, const char *key)
{
    json_decref(swap_progress(self, key, NULL));
}

/* outcome: "Succeeded", "Failed", or NULL while it runs. */
static int report(struct migration *m, const char *outcome, const char *message, struct err *err)
{
    json_t *status = json_object_ensure(m->object, "status");
    mem_auto char *reason = mem_printf("StorageVersionMigration%s", outcome ?: "InProgress");
    bool changed =
        condition_set(m->object, &(struct condition){"Running", !outcome, reason, message}, m->now_us);
    if (outcome)
        changed |= condition_set(m->object, &(struct condition){outcome, true, reason, message}, m->now_us);
    if (!json_str(status, "resourceVersion"))
        json_object_set(status, "resourceVersion", json_at(m->object, "metadata", "resourceVersion"));
    return changed ? client_update(m->self->client, &migrations, "status", m->object, NULL, err) : 0;
}

static json_t *pick_unless_done(void *done, json_t *object)
{
    json_auto_t *key = json_sprintf("%s/%s", kube_namespace(object), kube_name(object));
    bool is_done =
        json_equal(json_at(done, json_string_value(key)), json_at(object, "metadata", "resourceVersion"));
    return is_done ? NULL : json_incref(key);
}

static int list_left(struct migration *m, struct err *err)
{
    const struct client_resource resource = {m->kind->group, m->kind->version, m->kind->plural};
    json_t *left = NULL;
    int rc = client_list_picked(m->self->client, &resource, pick_unless_done, json_at(m->progress, "done"),
                                &left, err);
    if (rc)
        return rc;
    json_object_set_new(m->progress, "left", left);
    *m->again_us = 1;
    return report(m, NULL, "Rewriting the objects", err);
}

/* Other errors, such as those of a webhook that is down, may pass. */
static bool is_refusal(int code)
{
    return code == ERR_INVALID || code == ERR_FORBIDDEN || code == ERR_BAD_REQUEST || code == ERR_TOO_LARGE;
}

static int rewrite_batch(struct migration *m, json_t *left, struct err *err)
{
    size_t count = MIN(json_array_size(left), BATCH), first = json_array_size(left) - count;
    mem_auto struct client_call *calls = mem_calloc(count, sizeof(*calls));
    mem_auto char(*keys)[KUBE_KEY_MAX] = mem_calloc(count, sizeof(*keys));
    json_auto_t *nothing = json_object();
    for (size_t i = 0; i < count; i++) {
        calls[i] =
            (struct client_call){.request = {.verb = CLIENT_PATCH,
                                             .resource = {m->kind->group, m->kind->version, m->kind->plural},
                                             .patch = CLIENT_PATCH_MERGE,
                                             .body = nothing}};
        snprintf(keys[i], sizeof(*keys), "%s", json_or_empty_(json_array_get(left, first + i)));
        kube_key_split(keys[i], &calls[i].request.namespace, &calls[i].request.name);
    }
    client_do_all(m->self->client, calls, count);
    for (size_t i = 0; i < count; i++) {
        json_object_set(json_at(m->progress, "done"), json_or_empty_(json_array_get(left, first + i)),
                        json_at(calls[i].out, "metadata", "resourceVersion"));
        json_decref(calls[i].out);
    }
    for (size_t i = count; i-- > 0; json_array_remove(left, first + i)) {
        if (!calls[i].err.code || calls[i].err.code == ERR_NOT_FOUND)
            continue;
        *err = calls[i].err;
        const char *key = json_or_empty_(json_array_get(left, first + i));
        int rc = err_wrap(err, "cannot rewrite %s", key + (*key == '/'));
        mem_auto char *message = mem_strdup(err->message);
        return is_refusal(rc) ? report(m, "Failed", message, err) : report(m, NULL, message, err) ?: rc;
    }
    *m->again_us = 1;
    return 0;
}

/* The API refuses the list if the storage version has changed meanwhile. */
static int finish(struct migration *m, struct err *err)
{
    json_auto_t *definition = NULL;
    const char *name = m->kind->custom ? m->kind->custom->crd->name : NULL;
    int rc = name ? client_get(m->self->client, &definitions, NULL, name, &definition, err) : 0;
    if (!rc && json_array_size(json_at(definition, "status", "storedVersions")) > 1) {
        json_object_set_new(json_at(definition, "status"), "storedVersions",
                            json_pack("[s]", m->kind->version));
        rc = client_update(m->self->client, &definitions, "status", definition, NULL, err);
    }
    return rc ?: report(m, "Succeeded", "All objects are in the storage version", err);
}

static bool reaches_all(struct client *client)
{
    struct partition_view view;
    client_partition(client, NULL, &view);
    return view.reachable == view.members;
}

/* The gate asks only those that it reaches. */
static bool all_have_merged(struct client *client)
{
    return reaches_all(client) && merge_gate_is_open(client, GATE_DESTROY, GATE_ALL) && reaches_all(client);
}

static int advance(struct migration *m, struct err *err)
{
    /* The other side of a partition may store the earlier version until it hears of the new one. */
    if (m->kind->custom && !all_have_merged(m->self->client)) {
        json_object_del(m->progress, "left");
        *m->again_us = WAIT_US;
        return report(m, NULL, "Waiting until all servers are reachable and have merged their changes", err);
    }
    if (strcmp(json_str_or_empty(m->progress, "uid"), kube_uid(m->object)) != 0 ||
        strcmp(json_str_or_empty(m->progress, "version"), m->kind->version) != 0) {
        json_decref(m->progress);
        m->progress =
            json_pack("{ss ss s{}}", "uid", kube_uid(m->object), "version", m->kind->version, "done");
    }
    json_t *left = json_at(m->progress, "left");
    if (!left)
        return list_left(m, err);
    return json_array_size(left) ? rewrite_batch(m, left, err) : finish(m, err);
}

static const struct schema_kind *storage_kind(const struct kind_set *kinds, const json_t *resource)
{
    const struct schema_kind *kind = kind_set_by_resource(kinds, json_str_or_empty(resource, "group"), NULL,
                                                          json_str_or_empty(resource, "resource"));
    if (!kind || kind->virtual_ || !schema_has_text(kind->verbs, "patch"))
        return NULL;
    return kind->custom ? &kind->custom->crd->storage->kind : schema_stored(kind);
}

static int sync_migration(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    json_auto_t *object = NULL;
    int rc = client_get(self->client, &migrations, NULL, in->key, &object, err);
    if (rc || !strcmp(kube_condition_status(object, "Succeeded"), "True") ||
        !strcmp(kube_condition_status(object, "Failed"), "True")) {
        forget(self, in->key);
        return rc == ERR_NOT_FOUND ? 0 : rc;
    }
    struct migration m = {self,
                          object,
                          swap_progress(self, in->key, NULL),
                          storage_kind(kinds, json_at(object, "spec", "resource")),
                          in->now_us,
                          again_us};
    if (m.kind)
        rc = advance(&m, err);
    else if (in->now_us < kube_created(object) + DISCOVERY_US)
        *again_us = WAIT_US;
    else
        rc = report(&m, "Failed", "The cluster does not store this resource", err);
    json_decref(swap_progress(self, in->key, m.progress));
    json_decref(m.progress);
    return rc;
}

const struct controller_type storage_migration_controller = {
    .name = "storage-version-migrator",
    .account = "storage-version-migrator-controller",
    .size = sizeof(struct migration_controller),
    .kind = &migrations,
    .metadata_only = true,
    .start = start,
    .stop = stop,
    .event = on_event,
    .sync = sync_migration,
    .left_out = forget,
};
