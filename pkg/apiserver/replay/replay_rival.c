/*
 * Decides whether a write with a resourceVersion precondition conflicts with another edit. During a partition
 * every version advances, because the other side's controllers report what they observe. That is not an edit
 * that the writer should have known of.
 */
#include "replay/replay_internal.h"

#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "helpers/claim_refusals.h"
#include "object/storage.h"

#include <string.h>

/* Members of metadata that the server maintains. */
static const char *const server_fields[] = {"resourceVersion", "generation", "managedFields", "selfLink",
                                            NULL};

/* What controllers maintain outside of status. A text that ends in '/' stands for all names below it. */
static const char *const controller_annotations[] = {"deployment.kubernetes.io/",
                                                     "pv.kubernetes.io/",
                                                     "volume.kubernetes.io/",
                                                     "volume.beta.kubernetes.io/storage-provisioner",
                                                     CLAIM_REFUSED_BY,
                                                     STORAGE_COPIES,
                                                     STORAGE_MIRROR,
                                                     STORAGE_SHARE,
                                                     NULL};
static const char *const controller_finalizers[] = {STORAGE_CLAIM_FINALIZER, STORAGE_VOLUME_FINALIZER,
                                                    STORAGE_ATTRIBUTES_FINALIZER,
                                                    "batch.kubernetes.io/job-tracking", NULL};
static const char *const controller_taints[] = {
    "node.kubernetes.io/unreachable",   "node.kubernetes.io/not-ready",
    "node.kubernetes.io/disk-pressure", "node.kubernetes.io/memory-pressure",
    "node.kubernetes.io/pid-pressure",  NULL};
/* In the spec of a built-in kind: the bindings of a pod and of a claim. */
static const char *const bindings[] = {"nodeName", "volumeName", NULL};
static const char *const deletion_fields[] = {"deletionTimestamp", "deletionGracePeriodSeconds", NULL};

static bool is_listed(const char *const *list, const char *name)
{
    for (; *list; list++) {
        size_t len = strlen(*list);
        if (!strncmp(*list, name, len) && (!name[len] || (*list)[len - 1] == '/'))
            return true;
    }
    return false;
}

static void remove_members(json_t *object, const char *const *names)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(object, next, name, value)
    {
        if (is_listed(names, name))
            json_object_del(object, name);
    }
}

/* An item is a name, or has it in its member "key". */
static void remove_items(json_t *list, const char *const *names)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        const json_t *item = json_array_get(list, i);
        if (is_listed(names, json_or_empty_(json_at(item, "key") ?: item)))
            json_array_remove(list, i);
    }
}

static void remove_if_empty(json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    if (!json_object_size(value) && !json_array_size(value))
        json_object_del(object, name);
}

/* What users have said of an object; the caller's. */
static json_t *edited_part(const struct schema_kind *kind, const json_t *object)
{
    json_t *out = json_deep_copy(object);
    json_t *metadata = json_object_get(out, "metadata"), *spec = json_object_get(out, "spec");
    json_object_del(out, "status");
    remove_members(metadata, server_fields);
    remove_members(json_object_get(metadata, "annotations"), controller_annotations);
    remove_items(json_object_get(metadata, "finalizers"), controller_finalizers);
    remove_if_empty(metadata, "annotations");
    remove_if_empty(metadata, "finalizers");
    if (kind && !kind->custom) {
        if (pod_evicted_as_unreachable(object))
            remove_members(metadata, deletion_fields);
        remove_members(spec, bindings);
        remove_items(json_object_get(spec, "taints"), controller_taints);
        remove_if_empty(spec, "taints");
    }
    return out;
}

static bool same_edits(const struct schema_kind *kind, const json_t *a, const json_t *b)
{
    json_auto_t *x = edited_part(kind, a), *y = edited_part(kind, b);
    return json_equal(x, y);
}

static bool same_status(const json_t *a, const json_t *b)
{
    return replay_same(json_object_get(a, "status"), json_object_get(b, "status"));
}

bool replay_has_rival(const struct replay_case *c)
{
    if (!c->base || !same_edits(c->kind, c->base, c->current))
        return true;
    /* For a write of the status alone, another status is a rival. */
    return c->verb == REPLAY_CHANGE && !same_status(c->base, c->current) &&
           !same_status(c->base, c->orphan) && same_edits(c->kind, c->base, c->orphan);
}

/* The taints that controllers maintain, or the others; the caller's. */
static json_t *taints_of(const json_t *object, bool of_controllers)
{
    json_t *out = json_array(), *taint;
    size_t i;
    json_array_foreach(json_at(object, "spec", "taints"), i, taint)
    {
        if (is_listed(controller_taints, json_str_or_empty(taint, "key")) == of_controllers)
            json_array_append(out, taint);
    }
    return out;
}

static bool same_taints(const json_t *a, const json_t *b, bool of_controllers)
{
    json_auto_t *x = taints_of(a, of_controllers), *y = taints_of(b, of_controllers);
    return json_equal(x, y);
}

/* Gives the object the controllers' taints of current. */
static void follow_taints(json_t *object, const json_t *current)
{
    json_auto_t *taints = taints_of(current, true), *of_users = taints_of(object, false);
    json_t *spec = json_object_ensure(object, "spec");
    json_array_extend(taints, of_users);
    if (same_taints(object, current, false))
        json_object_set_new(spec, "taints",
                            json_deep_copy(json_at(current, "spec", "taints")) ?: json_array());
    else
        json_object_set(spec, "taints", taints);
    remove_if_empty(spec, "taints");
}

json_t *replay_align_taints(const struct replay_case *c, const json_t *base, json_t *orphan)
{
    if (!c->kind || c->kind->custom || !base || same_taints(base, orphan, false) ||
        !same_taints(base, orphan, true))
        return NULL;
    json_t *aligned = json_deep_copy(base);
    follow_taints(aligned, c->current);
    follow_taints(orphan, c->current);
    return aligned;
}

static json_t *without_server_fields(const json_t *object)
{
    json_t *out = json_deep_copy(object);
    remove_members(json_object_get(out, "metadata"), server_fields);
    return out;
}

bool replay_has_changed(const struct replay_case *c)
{
    if (!c->base)
        return true;
    json_auto_t *base = without_server_fields(c->base), *current = without_server_fields(c->current);
    return !json_equal(base, current);
}
