/* See apply_versions.h. */
#include "object/apply/apply_versions.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/apply/field_place.h"
#include "object/apply/field_walk.h"
#include "object/custom/crd.h"

#include <string.h>

/* NULL: the definition has that version no more. */
static const struct schema_kind *version_of(const struct apply_versions *v, const struct managed_entry *entry)
{
    const struct crd *crd = v->kind->custom->crd;
    const char *slash = strchr(entry->api_version, '/');
    for (size_t i = 0; slash && i < crd->version_count; i++)
        if (!strcmp(crd->versions[i].kind.version, slash + 1))
            return &crd->versions[i].kind;
    return NULL;
}

const struct schema_kind *apply_versions_kind(const struct apply_versions *v,
                                              const struct managed_entry *entry)
{
    const struct schema_kind *own = v->manager->convert ? version_of(v, entry) : NULL;
    return own && own->custom != v->kind->custom ? own : v->kind;
}

bool apply_versions_differ(const struct apply_versions *v)
{
    for (size_t i = 0; i < v->managed->count; i++)
        if (apply_versions_kind(v, &v->managed->entries[i]) != v->kind)
            return true;
    return false;
}

/* The set has just been read, and shares no node. Returns whether it has changed. */
static bool fold_atoms(struct field_set *set, struct field_place place)
{
    bool changed = place.shape == FIELD_LEAF && set->element;
    if (changed) {
        set->count = 0;
        set->member = true;
    }
    for (size_t i = 0; i < set->count; i++) {
        struct field_set *child = set->children[i];
        struct field_place below;
        if (!child->count)
            continue;
        mem_auto char *element = mem_strndup(child->element, child->element_len);
        if (field_place_is_list(place))
            changed |= fold_atoms(child, field_place_item(place));
        else if (field_place_is_map(place) && !strncmp(element, "f:", 2) &&
                 field_place_member(place, element + 2, &below))
            changed |= fold_atoms(child, below);
    }
    return changed;
}

void apply_versions_follow_schema(const struct apply_versions *v)
{
    for (size_t i = 0; v->kind->custom && i < v->managed->count; i++) {
        struct managed_entry *entry = &v->managed->entries[i];
        const struct schema_kind *kind = version_of(v, entry);
        if (kind && fold_atoms(managed_entry_set(v->managed, entry), field_place_of_message(kind->message)))
            managed_entry_put(entry, entry->set);
    }
}

int apply_versions_view(const struct apply_versions *v, const struct schema_kind *kind, const json_t *object,
                        json_t **out)
{
    *out = json_deep_copy(object);
    json_object_del(json_at(*out, "metadata"), "managedFields");
    return crd_version_of(kind->custom->crd, object) == kind->custom
               ? 0
               : v->manager->convert(v->manager->arg, kind, *out);
}

/* ---- pruning ---- */

/* Where the whole of metadata has gone, a webhook still has to know which object it is. */
static json_t *without(const struct schema_kind *kind, const json_t *whole, const struct field_set *set)
{
    json_t *rest = field_walk_remove(kind->message, whole, set);
    if (!json_at(rest, "metadata", "name"))
        json_object_set_new(rest, "metadata",
                            json_pack("{ss* ss* ss*}", "name", json_str(whole, "metadata", "name"),
                                      "namespace", json_str(whole, "metadata", "namespace"), "uid",
                                      json_str(whole, "metadata", "uid")));
    return rest;
}

/* Of what *pruned lacks in a version, it gets back what is in the set, or, unless keeps, what is not. A field
 * to which the conversion has given a default counts as lacking. */
static int give_back(const struct apply_versions *v, const struct schema_kind *kind, const json_t *merged,
                     json_t **pruned, const struct field_set *set, bool keeps)
{
    struct field_arena *arena = v->managed->arena;
    json_auto_t *whole = NULL, *rest = NULL;
    struct field_comparison change;
    int rc = apply_versions_view(v, kind, merged, &whole) ?: apply_versions_view(v, kind, *pruned, &rest);
    if (rc)
        return rc;
    field_walk_compare(arena, kind->message, whole, rest, &change);
    struct field_set *gone = field_set_union(arena, change.removed, change.modified);
    gone = keeps ? field_set_difference(arena, gone, set, false) : field_set_intersection(arena, gone, set);
    json_decref(*pruned);
    *pruned = without(kind, whole, gone);
    return 0;
}

static struct field_set *owned_in(const struct apply_versions *v, const struct schema_kind *kind)
{
    struct managed *managed = v->managed;
    struct field_set *owned = field_set_new(managed->arena);
    for (size_t i = 0; i < managed->count; i++)
        if (apply_versions_kind(v, &managed->entries[i])->custom == kind->custom)
            owned = field_set_union(managed->arena, owned, managed_entry_set(managed, &managed->entries[i]));
    return field_walk_with_parents(managed->arena, kind->message, owned);
}

int apply_versions_prune(const struct apply_versions *v, json_t **merged, const struct field_set *last,
                         const struct schema_kind *last_kind)
{
    const struct crd *crd = v->kind->custom->crd;
    json_auto_t *whole = NULL;
    int rc = apply_versions_view(v, last_kind, *merged, &whole);
    if (rc)
        return rc;
    last = field_walk_with_parents(v->managed->arena, last_kind->message, last);
    json_auto_t *pruned = without(last_kind, whole, last);
    /* Twice: a field cannot come back before the item that it is in, whose owner may have another version. */
    for (size_t i = 0; !rc && i < 2 * crd->version_count; i++) {
        const struct schema_kind *kind = &crd->versions[i % crd->version_count].kind;
        const struct field_set *owned = owned_in(v, kind);
        rc = field_set_empty(owned) ? 0 : give_back(v, kind, *merged, &pruned, owned, true);
    }
    if (!rc)
        rc = give_back(v, last_kind, *merged, &pruned, last, false);
    if (rc || json_equal(pruned, whole))
        return rc;
    json_decref(*merged);
    return apply_versions_view(v, v->kind, pruned, merged);
}
