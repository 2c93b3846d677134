/* See snapshotter.h. */
#include "volume_snapshot/snapshotter.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/kind_set.h"
#include "object/storage.h"
#include "object/volume_snapshot.h"
#include "reconcile/reconciler.h"
#include "volume_snapshot/plan.h"

#include <string.h>

#define LOOK_US INT64_C(3000000) /* for a claim that is not bound yet, or the end of a merge */

static const struct client_resource snapshots = {VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOTS};
static const struct client_resource contents = {VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOT_CONTENTS};
static const struct client_resource classes = {VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOT_CLASSES};
static const struct client_resource claim_snapshots = {STORAGE_SNAPSHOT_GROUP, "v1alpha1", "claimsnapshots"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

struct snapshotter {
    struct client *client;
    struct reconciler *reconciler;
};

struct pass {
    struct client *client;
    json_t *classes;              /* an array */
    json_t *snapshots, *contents; /* by their keys */
    bool waits;                   /* for something that is not watched */
};

static int get(struct pass *p, const struct client_resource *resource, const char *namespace,
               const char *name, json_t **out, struct err *err)
{
    int rc = name && *name ? client_get(p->client, resource, namespace, name, out, err) : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Takes the status. */
static int write_status(struct pass *p, const struct client_resource *resource, json_t *object,
                        json_t *status, struct err *err)
{
    bool same = json_equal(status, json_at(object, "status"));
    json_object_set_new(object, "status", status);
    return same ? 0 : client_update(p->client, resource, "status", object, NULL, err);
}

/* ---- contents ---- */

static bool deletes_data(const json_t *content)
{
    return !strcmp(json_str_or_empty(content, "spec", "deletionPolicy"), "Delete");
}

/* As its name says, for one that katena has created: the status may not have the handle yet. */
static char *claim_snapshot_name(const json_t *content)
{
    return json_at(content, "spec", "source", "volumeHandle") && !json_at(content, "status", "snapshotHandle")
               ? mem_printf("snapshot-%s", json_str_or_empty(content, "spec", "volumeSnapshotRef", "uid"))
               : mem_strdup(volume_snapshot_claim_snapshot(content));
}

/* Its VolumeSnapshot is gone or going, or it has never had one. */
static int release(struct pass *p, json_t *content, struct err *err)
{
    const json_t *ref = json_at(content, "spec", "volumeSnapshotRef");
    json_t *finalizers = json_at(content, "metadata", "finalizers");
    mem_auto char *name = claim_snapshot_name(content);
    if (kube_deleting(content) ? !kube_has_finalizer(content, SNAPSHOT_CONTENT_FINALIZER)
                               : !deletes_data(content))
        return 0;
    if (!merge_gate_is_open(p->client, GATE_DESTROY, GATE_ALL)) {
        p->waits = true;
        return 0;
    }
    if (!kube_deleting(content))
        return client_delete(p->client, &contents, NULL, kube_name(content), NULL, err);
    int rc = name && deletes_data(content)
                 ? client_delete(p->client, &claim_snapshots, json_str(ref, "namespace"), name, NULL, err)
                 : 0;
    for (size_t i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), SNAPSHOT_CONTENT_FINALIZER))
            json_array_remove(finalizers, i);
    return rc && rc != ERR_NOT_FOUND ? rc : client_update(p->client, &contents, NULL, content, NULL, err);
}

/* Only before the status has its handle: a second one would have the data of another time. */
static int create_claim_snapshot(struct pass *p, const json_t *snapshot, const char *name, json_t **out,
                                 struct err *err)
{
    json_auto_t *wanted =
        json_pack("{s{ss} s{ss}}", "metadata", "name", name, "spec", "claim",
                  json_str_or_empty(snapshot, "spec", "source", "persistentVolumeClaimName"));
    return client_create(p->client, &claim_snapshots, kube_namespace(snapshot), wanted, out, err);
}

static int sync_content(struct pass *p, json_t *content, struct err *err)
{
    const json_t *ref = json_at(content, "spec", "volumeSnapshotRef");
    const char *namespace = json_str_or_empty(ref, "namespace");
    mem_auto char *key = mem_printf("%s/%s", namespace, json_str_or_empty(ref, "name"));
    const json_t *snapshot = json_object_get(p->snapshots, key);
    bool is_used = volume_snapshot_is_bound(snapshot, content) && !kube_deleting(snapshot);
    if (!is_used && (kube_deleting(content) || *json_str_or_empty(ref, "uid")))
        return release(p, content, err);
    if (!kube_deleting(content) && !kube_has_finalizer(content, SNAPSHOT_CONTENT_FINALIZER)) {
        json_array_append_new(json_array_ensure(json_at(content, "metadata"), "finalizers"),
                              json_string(SNAPSHOT_CONTENT_FINALIZER));
        return client_update(p->client, &contents, NULL, content, NULL, err);
    }
    mem_auto char *name = claim_snapshot_name(content);
    json_auto_t *made = NULL;
    int64_t now_us = clock_wall_us();
    if (get(p, &claim_snapshots, namespace, name, &made, err))
        return err->code;
    bool is_new = is_used && !made && name && !volume_snapshot_claim_snapshot(content);
    int rc = is_new ? create_claim_snapshot(p, snapshot, name, &made, err) : 0;
    p->waits |= rc != 0;
    return write_status(p, &contents, content,
                        rc ? snapshot_failed_status(content, err->message, now_us)
                           : snapshot_content_status(content, made, now_us),
                        err);
}

/* ---- snapshots ---- */

/* An error that another controller has written stays, or the two would write in turns. */
static int refuse(struct pass *p, json_t *snapshot, const char *message, struct err *err)
{
    return json_at(snapshot, "status", "error")
               ? 0
               : write_status(p, &snapshots, snapshot,
                              snapshot_failed_status(snapshot, message, clock_wall_us()), err);
}

static int choose_class(struct pass *p, json_t *snapshot, struct err *err)
{
    const json_t *class = snapshot_default_class(p->classes);
    json_auto_t *created = class ? NULL : snapshot_class_new();
    int rc = created ? client_create(p->client, &classes, NULL, created, NULL, err) : 0;
    if (rc && rc != ERR_EXISTS)
        return rc;
    json_set_str(json_at(snapshot, "spec"), "volumeSnapshotClassName", kube_name(class ?: created));
    return client_update(p->client, &snapshots, NULL, snapshot, NULL, err);
}

static const json_t *find_class(const struct pass *p, const char *name)
{
    for (size_t i = 0; name && i < json_array_size(p->classes); i++)
        if (!strcmp(kube_name(json_array_get(p->classes, i)), name))
            return json_array_get(p->classes, i);
    return NULL;
}

static int create_content(struct pass *p, json_t *snapshot, const char *claim_name, struct err *err)
{
    const char *class_name = json_str(snapshot, "spec", "volumeSnapshotClassName");
    const json_t *class = find_class(p, class_name);
    json_auto_t *claim = NULL, *volume = NULL;
    if (get(p, &claims, kube_namespace(snapshot), claim_name, &claim, err) ||
        get(p, &volumes, NULL, json_str(claim, "spec", "volumeName"), &volume, err))
        return err->code;
    p->waits |= !volume;
    if (!storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)))
        return snapshot_class_is_ours(class)
                   ? refuse(p, snapshot, "its claim has no volume of a built-in class", err)
                   : 0;
    if (!class_name)
        return choose_class(p, snapshot, err);
    if (!snapshot_class_is_ours(class))
        return refuse(p, snapshot,
                      "its claim needs a VolumeSnapshotClass with the driver " VOLUME_SNAPSHOT_DRIVER, err);
    json_auto_t *content = snapshot_content_new(snapshot, class, kube_name(volume));
    return client_create(p->client, &contents, NULL, content, NULL, err);
}

static bool is_ours(const json_t *content)
{
    return !strcmp(json_str_or_empty(content, "spec", "driver"), VOLUME_SNAPSHOT_DRIVER);
}

static int sync_snapshot(struct pass *p, json_t *snapshot, struct err *err)
{
    mem_auto char *name = snapshot_content_name(snapshot);
    const char *claim = json_str(snapshot, "spec", "source", "persistentVolumeClaimName");
    json_t *content = json_object_get(p->contents, name),
           *ref = json_at(content, "spec", "volumeSnapshotRef");
    if (kube_deleting(snapshot))
        return 0;
    if (!content && claim && !json_at(snapshot, "status", "boundVolumeSnapshotContentName"))
        return create_content(p, snapshot, claim, err);
    if (!is_ours(content))
        return 0;
    if (volume_snapshot_is_bound(snapshot, content))
        return write_status(p, &snapshots, snapshot, snapshot_status(content), err);
    if (!volume_snapshot_is_named(snapshot, content) || *json_str_or_empty(ref, "uid"))
        return refuse(p, snapshot, "its VolumeSnapshotContent is for another VolumeSnapshot", err);
    json_set_str(ref, "uid", kube_uid(snapshot));
    return client_update(p->client, &contents, NULL, content, NULL, err);
}

/* ---- the pass ---- */

static int list(struct client *client, const struct client_resource *resource, json_t *by_key,
                struct err *err)
{
    json_auto_t *items = NULL;
    char key[KUBE_KEY_MAX];
    int rc = client_list(client, resource, NULL, NULL, NULL, &items, err);
    for (size_t i = 0; i < json_array_size(items); i++) {
        kube_key(key, json_array_get(items, i));
        json_object_set(by_key, key, json_array_get(items, i));
    }
    return rc;
}

/* Whoever has won a conflict causes another pass. */
static bool has_failed(int rc, const char *key, const struct err *err)
{
    if (!rc || rc == ERR_CONFLICT || rc == ERR_EXISTS || rc == ERR_NOT_FOUND)
        return false;
    log_warn("snapshots", "%s: %s", key, err->message);
    return true;
}

/* Contents are listed first, so that the VolumeSnapshot of each is seen if it exists. */
static int64_t sync_all(struct client *client)
{
    json_auto_t *all_classes = NULL, *all_snapshots = json_object(), *all_contents = json_object();
    struct err err;
    const char *key;
    json_t *each;
    bool failed = false;
    if (list(client, &contents, all_contents, &err) || list(client, &snapshots, all_snapshots, &err) ||
        client_list(client, &classes, NULL, NULL, NULL, &all_classes, &err))
        return RECONCILE_FAILED;
    struct pass p = {client, all_classes, all_snapshots, all_contents, false};
    json_object_foreach(all_snapshots, key, each) failed |=
        has_failed(sync_snapshot(&p, each, &err), key, &err);
    json_object_foreach(all_contents, key, each)
    {
        if (is_ours(each))
            failed |= has_failed(sync_content(&p, each, &err), key, &err);
    }
    return failed ? RECONCILE_FAILED : p.waits ? LOOK_US : RECONCILE_NEVER;
}

static bool are_defined(struct client *client)
{
    const struct kind_set *kinds = client_kinds(client);
    bool all = kind_set_by_resource(kinds, VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOTS) &&
               kind_set_by_resource(kinds, VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOT_CONTENTS) &&
               kind_set_by_resource(kinds, VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOT_CLASSES);
    kind_set_release(kinds);
    return all;
}

static int64_t run_pass(void *arg)
{
    static const struct reconcile_source sources[] = {{.resource = &snapshots},
                                                      {.resource = &contents},
                                                      {.resource = &classes},
                                                      {.resource = &claim_snapshots},
                                                      {0}};
    struct snapshotter *s = arg;
    bool defined = are_defined(s->client);
    if (defined)
        reconciler_follow_members(s->reconciler, NULL);
    if (!defined || !client_owns(s->client, &claim_snapshots, VOLUME_SNAPSHOTS, strlen(VOLUME_SNAPSHOTS))) {
        reconciler_unwatch(s->reconciler, sources);
        return RECONCILE_NEVER;
    }
    reconciler_watch(s->reconciler, sources);
    return sync_all(s->client);
}

static void *start(const struct node_env *env)
{
    struct snapshotter *s = mem_alloc(sizeof(*s));
    s->client = client_as(env->reader, "volume-snapshot-controller");
    s->reconciler = reconciler_new(&(struct reconciler_options){
        "vol-snapshots", s->client, env->reader, .arg = s, .pass = run_pass, .gate = GATE_ALL});
    reconciler_follow_kinds(s->reconciler, NULL);
    reconciler_wake(s->reconciler);
    return s;
}

static void stop(void *state)
{
    struct snapshotter *s = state;
    reconciler_free(s->reconciler);
    free(s);
}

const struct node_component volume_snapshots_component = {.start = start, .stop = stop};
