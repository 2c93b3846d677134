/*
 * Field ownership (managedFields) of a merged object. The current managers keep their fields. Fields from the
 * rolled-back transaction (orphan) belong to the managers that owned them there, with the same operation, so
 * that their next apply finds its own fields. Fields that they gave up there, they give up here.
 */
#include "replay/replay_internal.h"

#include "codec/json.h"
#include "object/apply/apply_managers.h"
#include "object/apply/field_walk.h"

struct owners {
    struct field_arena arena;
    struct managed base, orphan, current;
    struct field_set *changed;        /* from current to merged */
    struct field_set *foreign;        /* what merged does not have as the orphan had it */
    struct field_set *lost_to_others; /* of those, what a manager took there with a change that is lost */
    bool appliers_changed;
};

static struct field_set *changes(struct field_arena *arena, const struct schema_kind *kind, const json_t *a,
                                 const json_t *b, bool with_added)
{
    struct field_comparison change;
    field_walk_compare(arena, kind->message, a, b, &change);
    struct field_set *set = field_set_union(arena, change.modified, change.removed);
    return with_added ? field_set_union(arena, set, change.added) : set;
}

static struct field_set *set_of(struct managed *managed, const struct apply_manager *who, bool applied)
{
    struct managed_entry *entry = managed_find(managed, who, applied);
    return entry ? managed_entry_set(managed, entry) : field_set_new(managed->arena);
}

static void take_changed(struct owners *o)
{
    for (size_t i = 0; i < o->current.count; i++) {
        struct managed_entry *entry = &o->current.entries[i];
        struct field_set *set = managed_entry_set(&o->current, entry);
        if (!field_set_empty(field_set_intersection(&o->arena, set, o->changed)))
            managed_entry_put(entry, field_set_difference(&o->arena, set, o->changed, false));
    }
}

static struct apply_manager manager_of(const struct managed_entry *entry)
{
    return (struct apply_manager){entry->name, entry->api_version, entry->subresource, .time = entry->time};
}

/* Gives an owner of the orphan's side its part. */
static void add_owner(struct owners *o, const struct managed_entry *theirs)
{
    const struct apply_manager who = manager_of(theirs);
    struct field_set *set = set_of(&o->orphan, &who, theirs->applied);
    struct field_set *before = set_of(&o->base, &who, theirs->applied);
    struct field_set *now = set_of(&o->current, &who, theirs->applied);
    struct field_set *given_up = field_set_difference(&o->arena, before, set, false);
    struct field_set *gained = field_set_union(&o->arena, field_set_difference(&o->arena, set, before, false),
                                               field_set_intersection(&o->arena, set, o->changed));
    gained = field_set_difference(&o->arena, gained, o->foreign, false);
    given_up = field_set_difference(&o->arena, given_up, o->lost_to_others, false);
    if (field_set_empty(field_set_difference(&o->arena, gained, now, false)) &&
        field_set_empty(field_set_intersection(&o->arena, given_up, now)))
        return;
    struct managed_entry *entry = managed_find(&o->current, &who, theirs->applied);
    if (!entry)
        entry = managed_add(&o->current, &who, theirs->applied);
    set = field_set_difference(&o->arena, now, given_up, false);
    managed_entry_put(entry, field_set_union(&o->arena, set, gained));
    entry->api_version = theirs->api_version;
    entry->time = theirs->time;
    o->appliers_changed |= theirs->applied;
}

static void owners_open(struct owners *o, struct replay_three v)
{
    *o = (struct owners){.arena = {.chunks = NULL}};
    managed_read(&o->base, &o->arena, json_at(v.base, "metadata", "managedFields"));
    managed_read(&o->orphan, &o->arena, json_at(v.orphan, "metadata", "managedFields"));
    managed_read(&o->current, &o->arena, json_at(v.current, "metadata", "managedFields"));
}

static void owners_close(struct owners *o)
{
    managed_free(&o->base);
    managed_free(&o->orphan);
    managed_free(&o->current);
    field_arena_free(&o->arena);
}

static struct field_set *all_fields(struct managed *managed)
{
    struct field_set *all = field_set_new(managed->arena);
    for (size_t i = 0; i < managed->count; i++)
        all = field_set_union(managed->arena, all, managed_entry_set(managed, &managed->entries[i]));
    return all;
}

bool replay_owners(const struct schema_kind *kind, struct replay_three v, json_t *merged)
{
    if (!kind || !json_is_object(json_object_get(merged, "metadata")))
        return false;
    struct owners o;
    owners_open(&o, v);
    o.changed = changes(&o.arena, kind, v.current, merged, true);
    o.foreign = changes(&o.arena, kind, v.orphan, merged, false);
    o.lost_to_others = field_set_intersection(&o.arena, o.foreign, all_fields(&o.orphan));
    take_changed(&o);
    for (size_t i = 0; i < o.orphan.count; i++)
        add_owner(&o, &o.orphan.entries[i]);
    for (size_t i = 0; i < o.base.count; i++) {
        const struct apply_manager who = manager_of(&o.base.entries[i]);
        if (o.base.entries[i].applied && !managed_find(&o.orphan, &who, true))
            add_owner(&o, &o.base.entries[i]);
    }
    managed_drop_empty(&o.current);
    managed_cap(&o.current);
    managed_write(&o.current, merged);
    owners_close(&o);
    return o.appliers_changed;
}

static void add_path(void *paths, const char *path)
{
    json_array_append_new(paths, json_string_nocheck(path));
}

json_t *replay_adopted_paths(struct replay_three v)
{
    struct owners o;
    json_t *paths = json_array();
    owners_open(&o, v);
    struct field_set *released =
        field_set_difference(&o.arena, all_fields(&o.base), all_fields(&o.orphan), false);
    for (size_t i = 0; i < o.current.count; i++) {
        struct managed_entry *entry = &o.current.entries[i];
        const struct apply_manager who = manager_of(entry);
        struct field_set *gained = field_set_difference(&o.arena, managed_entry_set(&o.current, entry),
                                                        set_of(&o.base, &who, entry->applied), false);
        if (entry->applied)
            field_set_each_path(field_set_intersection(&o.arena, gained, released), add_path, paths);
    }
    owners_close(&o);
    return paths;
}
