/*
 * Metadata and status: what the server sets itself, what a client may not change, what counts as a change
 * (Kubernetes API conventions: "Metadata", "Spec and status").
 */
#include "request/verbs.h"

#include "base/rand.h"
#include "base/timefmt.h"
#include "context/custom.h"
#include "context/external_call.h"
#include "object/apply/apply.h"
#include "object/registry.h"

#include <stdio.h>

#define GENERATED_SUFFIX 5
#define GENERATED_BASE_MAX (63 - GENERATED_SUFFIX)

static void generate_name(json_t *metadata, char suffix[GENERATED_SUFFIX + 1])
{
    const char *base = json_str_or_empty(metadata, "generateName");
    if (*json_str_or_empty(metadata, "name") || !*base)
        return;
    if (!*suffix)
        rand_suffix(suffix, GENERATED_SUFFIX);
    char name[256];
    snprintf(name, sizeof(name), "%.*s%s", GENERATED_BASE_MAX, base, suffix);
    json_set_str(metadata, "name", name);
}

static void complete(const struct api_call *call, json_t *object)
{
    const struct kind_rules *rules = kind_rules(call->kind);
    bool restores_status = call->request->restores && json_at(call->request->body_value, "status");
    bool resets_status = !restores_status && schema_subresource_find(call->kind, "status");
    if (resets_status && call->kind->custom)
        json_object_del(object, "status");
    else if (resets_status && !rules->brings_status)
        json_object_set_new(object, "status", json_object());
    if (rules->create)
        rules->create(object, call->now_us);
    if (rules->hold)
        rules->hold(object);
}

void meta_prepare_create(struct api_call *call, json_t *object)
{
    json_t *metadata = json_object_ensure(object, "metadata");
    static const char *const cleared[] = {"resourceVersion", "selfLink", "deletionTimestamp",
                                          "deletionGracePeriodSeconds"};
    for (size_t i = 0; i < sizeof(cleared) / sizeof(*cleared); i++)
        json_object_del(metadata, cleared[i]);
    generate_name(metadata, call->request->drawn.name_suffix);
    char *uid = call->request->drawn.uid;
    if (!*uid)
        rand_uuid(uid);
    json_set_str(metadata, "uid", uid);
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, call->now_us / 1000000);
    json_set_str(metadata, "creationTimestamp", now);
    if (call->kind->has_generation)
        json_set_int(metadata, "generation", 1);
    if (!call->applied)
        json_object_del(metadata, "managedFields");
    complete(call, object);
}

/* Takes a member as it is in from, or away when it is not there. */
static void carry(json_t *to, const json_t *from, const char *name)
{
    json_t *value = json_object_get(from, name);
    if (value)
        json_object_set(to, name, value);
    else
        json_object_del(to, name);
}

/* A status update takes the status, and labels and annotations with it, as most of upstream's strategies do
 * (a Deployment's revision is set this way, which does not count as a new generation). */
static void keep_all_but_status(const struct schema_kind *kind, json_t *object, const json_t *live)
{
    json_t *metadata = json_object_ensure(object, "metadata");
    json_t *kept = json_copy(json_object_get(live, "metadata"));
    static const char *const taken[] = {"labels", "annotations"};
    for (size_t i = 0; i < sizeof(taken) / sizeof(*taken); i++)
        if (!schema_has_text(kind->status_keeps, taken[i]))
            carry(kept, metadata, taken[i]);
    if (json_object_get(metadata, "managedFields"))
        carry(kept, metadata, "managedFields");
    json_object_set_new(object, "metadata", kept);
    const char *key;
    void *next;
    json_t *value;
    json_object_foreach_safe(object, next, key, value)
    {
        if (strcmp(key, "status") != 0 && strcmp(key, "metadata") != 0)
            carry(object, live, key);
    }
    json_object_foreach((json_t *)live, key, value)
    {
        if (strcmp(key, "status") != 0 && strcmp(key, "metadata") != 0)
            json_object_set(object, key, value);
    }
}

/* An update of another part takes that alone. */
static void keep_all_but_part(const struct kind_part *part, json_t *object, const json_t *live)
{
    json_auto_t *sent = json_copy(object);
    json_t *metadata = json_copy(json_object_get(live, "metadata"));
    json_t *managed = json_at(sent, "metadata", "managedFields");
    if (managed)
        json_object_set(metadata, "managedFields", managed);
    else
        carry(metadata, json_object_get(live, "metadata"), "managedFields");
    json_object_clear(object);
    json_object_update(object, (json_t *)live);
    json_object_set_new(object, "metadata", metadata);
    if (json_object_get(live, "spec"))
        json_object_set_new(object, "spec", json_copy(json_object_get(live, "spec")));
    part->take(object, sent);
}

static void keep_status(const struct schema_kind *kind, json_t *object, const json_t *live)
{
    if (schema_subresource_find(kind, "status"))
        carry(object, live, "status");
    if (kind_rules(kind)->update)
        kind_rules(kind)->update(object, live);
}

int call_other_uid(struct api_call *call, const char *uid, const char *live_uid)
{
    char why[256];
    snprintf(why, sizeof(why), "Precondition failed: UID in precondition: %.64s, UID in object meta: %.64s",
             uid, live_uid);
    return call_conflict(call, call->request->name, why);
}

int meta_prepare_update(struct api_call *call, json_t *object, const char *subresource)
{
    const json_t *live_metadata = json_object_get(call->live, "metadata");
    json_t *metadata = json_object_ensure(object, "metadata");
    const char *uid = json_str_or_empty(metadata, "uid");
    const char *live_uid = json_str_or_empty(live_metadata, "uid");
    if (*uid && strcmp(uid, live_uid) != 0) {
        /* An update names the UID as a precondition; a patch that has one would change it. */
        if (call->request->verb == API_PATCH)
            return call_invalid_field(call, call->request->name, "FieldValueInvalid", "metadata.uid",
                                      "Invalid value: \"%.64s\": field is immutable", uid);
        return call_other_uid(call, uid, live_uid);
    }
    const struct kind_part *part = *subresource ? kind_part(call->kind, subresource) : NULL;
    if (!strcmp(subresource, "status"))
        keep_all_but_status(call->kind, object, call->live);
    else if (part)
        keep_all_but_part(part, object, call->live);
    else
        keep_status(call->kind, object, call->live);
    metadata = json_object_get(object, "metadata");
    static const char *const kept[] = {"uid", "creationTimestamp", "deletionTimestamp",
                                       "deletionGracePeriodSeconds", "generation"};
    for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++)
        carry(metadata, live_metadata, kept[i]);
    json_object_del(metadata, "selfLink");
    json_object_del(metadata, "resourceVersion");
    /* Absent means "as they are"; what else a client may say is read by apply_track_update. */
    if (!call->applied && !json_object_get(metadata, "managedFields"))
        carry(metadata, live_metadata, "managedFields");
    return 0;
}

static bool same_member(const json_t *a, const json_t *b, const char *name)
{
    const json_t *x = json_object_get(a, name);
    const json_t *y = json_object_get(b, name);
    return x == y || (x && y && json_equal(x, y));
}

/* Whether all members but the named ones are equal. */
static bool same_except(const json_t *a, const json_t *b, const char *const *except)
{
    const json_t *sides[] = {a, b};
    for (size_t side = 0; side < 2; side++) {
        const char *key;
        json_t *value;
        json_object_foreach((json_t *)sides[side], key, value)
        {
            bool skip = false;
            for (size_t i = 0; except[i]; i++)
                skip |= !strcmp(key, except[i]);
            if (!skip && !same_member(a, b, key))
                return false;
        }
    }
    return true;
}

void meta_update_generation(const struct schema_kind *kind, const char *subresource, json_t *object,
                            const json_t *live)
{
    static const char *const uncounted[] = {"metadata", "status", "kind", "apiVersion", NULL};
    if (!kind->has_generation || !strcmp(subresource, "status"))
        return;
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *live_metadata = json_object_get(live, "metadata");
    bool changed = !same_except(object, live, uncounted);
    if (kind->custom && !schema_subresource_find(kind, "status"))
        changed |= !same_member(object, live, "status");
    if (kind_rules(kind)->counts_annotations)
        changed |= !same_member(metadata, live_metadata, "annotations");
    if (kind_rules(kind)->counts_labels)
        changed |= !same_member(metadata, live_metadata, "labels");
    /* A request has counted its mark already; this is for one that was merged. */
    changed |= json_object_get(metadata, "deletionTimestamp") &&
               !json_object_get(live_metadata, "deletionTimestamp");
    if (changed)
        json_set_int(json_object_get(object, "metadata"), "generation",
                     json_int_or(0, live, "metadata", "generation") + 1);
}

/* Entries of managedFields agree but for the times at which they were written. */
static bool same_managers(const json_t *a, const json_t *b)
{
    static const char *const time_only[] = {"time", NULL};
    if (json_array_size(a) != json_array_size(b))
        return false;
    for (size_t i = 0; i < json_array_size(a); i++)
        if (!same_except(json_array_get(a, i), json_array_get(b, i), time_only))
            return false;
    return true;
}

bool meta_same(const json_t *object, const json_t *live)
{
    static const char *const only_metadata[] = {"metadata", NULL};
    static const char *const own[] = {"resourceVersion", "managedFields", NULL};
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *live_metadata = json_object_get(live, "metadata");
    return same_except(object, live, only_metadata) && same_except(metadata, live_metadata, own) &&
           same_managers(json_object_get(metadata, "managedFields"),
                         json_object_get(live_metadata, "managedFields"));
}

int meta_track(struct api_call *call, json_t *object, const char *subresource)
{
    if (call->applied)
        return 0;
    char api_version[256], now[TIMEFMT_MAX];
    registry_api_version(api_version, sizeof(api_version), call->kind);
    timefmt_seconds(now, call->now_us / 1000000);
    struct apply_manager manager = {call->manager,          api_version, subresource, now,
                                    custom_converter(call), call};
    int rc = apply_track_update(call->kind, call->live, object, &manager);
    if (!rc || rc == ERR_WAITS)
        return rc;
    /* A write that needs no webhook otherwise does not fail for want of one. */
    err_clear(&call->err);
    manager.convert = NULL;
    return apply_track_update(call->kind, call->live, object, &manager);
}

static json_t *base_value(const json_t *live, const json_t *object)
{
    if (json_is_object(live) && json_is_object(object))
        return meta_base(live, object);
    return live ? json_incref((json_t *)live) : json_null();
}

json_t *meta_base(const json_t *live, const json_t *object)
{
    json_t *base = json_object();
    const json_t *sides[] = {live, object};
    for (size_t side = 0; side < 2; side++) {
        const char *key;
        json_t *value;
        json_object_foreach((json_t *)sides[side], key, value)
        {
            if (!strcmp(key, "managedFields") || !strcmp(key, "resourceVersion") ||
                json_object_get(base, key) || same_member(live, object, key))
                continue;
            json_object_set_new(base, key,
                                base_value(json_object_get(live, key), json_object_get(object, key)));
        }
    }
    return base;
}
