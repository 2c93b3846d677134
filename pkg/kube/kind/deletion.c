/* See deletion.h; Kubernetes' API concepts: "Resource deletion" and "Cascading deletion". */
#include "kind/deletion.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/json_clone.h"
#include "kind/kind.h"
#include "object/custom/crd.h"

#include <string.h>

/* The garbage collector's finalizers. */
#define FOREGROUND "foregroundDeletion"
#define ORPHAN "orphan"

static bool is_marked(const json_t *object)
{
    return json_at(object, "metadata", "deletionTimestamp") != NULL;
}

static int64_t grace_left(const json_t *object)
{
    return json_int_or(0, object, "metadata", "deletionGracePeriodSeconds");
}

static bool is_held(const struct schema_kind *kind, const json_t *object)
{
    const struct kind_rules *rules = kind_rules(kind);
    if (kind->custom && kind->custom->crd->stands_in)
        return false; /* no client can see it, or take a finalizer away */
    return json_array_size(json_at(object, "metadata", "finalizers")) > 0 ||
           (rules->held && rules->held(object));
}

bool deletion_due(const struct schema_kind *kind, const json_t *object)
{
    return is_marked(object) && grace_left(object) <= 0 && !is_held(kind, object);
}

static void mark(const struct schema_kind *kind, json_t *object, int64_t at_s, int64_t grace_s)
{
    json_t *metadata = json_object_get(object, "metadata");
    char when[TIMEFMT_MAX];
    timefmt_seconds(when, at_s);
    int64_t generation = json_int_or(0, metadata, "generation");
    if (!is_marked(object) && generation > 0)
        json_set_int(metadata, "generation", generation + 1);
    json_set_str(metadata, "deletionTimestamp", when);
    json_set_int(metadata, "deletionGracePeriodSeconds", grace_s);
    if (kind_rules(kind)->marked)
        kind_rules(kind)->marked(object);
}

static void remove_finalizer(json_t *metadata, const char *name)
{
    json_t *list = json_object_get(metadata, "finalizers");
    for (size_t i = json_array_size(list); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(list, i)), name))
            json_array_remove(list, i);
    if (list && !json_array_size(list))
        json_object_del(metadata, "finalizers");
}

static bool has_finalizer(const json_t *metadata, const char *name)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(metadata, "finalizers"), i,
                       item) if (!strcmp(json_or_empty_(item), name)) return true;
    return false;
}

/* The collector's finalizers follow the policy; without one, those that are there stay. */
static void follow_policy(const struct kind_rules *rules, json_t *object, const char *policy)
{
    json_t *metadata = json_object_get(object, "metadata");
    if (!*policy && rules->leaves_dependents && !has_finalizer(metadata, FOREGROUND))
        policy = "Orphan";
    const char *wanted = !strcmp(policy, "Foreground") ? FOREGROUND
                         : !strcmp(policy, "Orphan")   ? ORPHAN
                                                       : NULL;
    if (!*policy)
        return;
    remove_finalizer(metadata, FOREGROUND);
    remove_finalizer(metadata, ORPHAN);
    if (wanted)
        json_array_append_new(json_array_ensure(metadata, "finalizers"), json_string(wanted));
}

/* A grace period may only get shorter. */
static bool shorten(const struct schema_kind *kind, json_t *object, int64_t grace_s, int64_t now_us)
{
    int64_t old = grace_left(object), when_us = now_us;
    if (grace_s < 0 || grace_s >= old)
        return false;
    timefmt_parse(json_str_or_empty(object, "metadata", "deletionTimestamp"), &when_us);
    mark(kind, object, when_us / 1000000 - old + grace_s, grace_s);
    return true;
}

static bool same_finalizers(const json_t *a, const json_t *b)
{
    const json_t *x = json_at(a, "metadata", "finalizers"), *y = json_at(b, "metadata", "finalizers");
    return x == y || (x && y && json_equal(x, y));
}

enum deletion deletion_decide(const struct schema_kind *kind, const json_t *live,
                              const struct deletion_wish *wish, int64_t now_us, json_t **marked)
{
    const struct kind_rules *rules = kind_rules(kind);
    json_t *object = *marked = json_clone(live);
    follow_policy(rules, object, rules->uncollected ? "Background" : wish->policy);
    if (is_marked(object)) {
        bool changed = shorten(kind, object, wish->grace_s, now_us) || !same_finalizers(object, live);
        return deletion_due(kind, object) ? DELETION_NOW : changed ? DELETION_MARK : DELETION_NOTHING;
    }
    json_t *metadata = json_object_get(object, "metadata");
    if (rules->finalizer && !has_finalizer(metadata, rules->finalizer))
        json_array_append_new(json_array_ensure(metadata, "finalizers"), json_string(rules->finalizer));
    int64_t grace_s = rules->grace_s ? rules->grace_s(object, wish->grace_s) : 0;
    if (!grace_s && !is_held(kind, object))
        return DELETION_NOW;
    mark(kind, object, now_us / 1000000 + grace_s, grace_s);
    return DELETION_MARK;
}
