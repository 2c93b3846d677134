/* See apply_scale.h. */
#include "object/apply/apply_scale.h"

#include "codec/json.h"
#include "object/apply/apply_managers.h"
#include "object/custom/crd.h"
#include "object/registry.h"

#include <stdio.h>
#include <string.h>

#define REPLICAS ".spec.replicas"

/* Inserts what the rest of a path like ".spec.replicas" leads to from parent. */
static void insert(struct field_arena *arena, struct field_set *set, const struct field_path *parent,
                   const char *rest)
{
    if (!*rest) {
        field_set_insert(arena, set, parent);
        return;
    }
    size_t len = strcspn(rest + 1, "."), size = len + sizeof("f:");
    char *element = field_arena_alloc(arena, size);
    snprintf(element, size, "f:%.*s", (int)len, rest + 1);
    insert(arena, set, &(struct field_path){parent, element, (uint32_t)size - 1}, rest + 1 + len);
}

/* Empty for NULL. */
static struct field_set *set_of(struct field_arena *arena, const char *path)
{
    struct field_set *set = field_set_new(arena);
    if (path && *path)
        insert(arena, set, NULL, path);
    return set;
}

/* NULL: that version has no scale. */
static const char *path_in(const struct schema_kind *kind, const char *api_version)
{
    if (!kind->custom)
        return REPLICAS;
    const struct crd *crd = kind->custom->crd;
    const char *slash = strchr(api_version, '/');
    for (size_t i = 0; slash && i < crd->version_count; i++)
        if (!strcmp(crd->versions[i].kind.version, slash + 1))
            return crd->versions[i].spec_replicas;
    return NULL;
}

static bool owns(struct managed *managed, struct managed_entry *entry, const struct field_set *field)
{
    return !field_set_empty(field_set_intersection(managed->arena, managed_entry_set(managed, entry), field));
}

static struct apply_manager manager_of(const struct managed_entry *entry, const char *api_version)
{
    return (struct apply_manager){
        .name = entry->name, .api_version = api_version, .subresource = entry->subresource};
}

/* Lets the manager of like own the field, in that version. */
static void give(struct managed *managed, const struct managed_entry *like, const char *api_version,
                 const struct field_set *field)
{
    struct apply_manager who = manager_of(like, api_version);
    struct managed_entry *entry =
        managed_find(managed, &who, like->applied) ?: managed_add(managed, &who, like->applied);
    entry->api_version = api_version;
    managed_entry_put(entry, field_set_union(managed->arena, managed_entry_set(managed, entry), field));
}

void apply_scale_lend(const struct schema_kind *kind, const json_t *object, json_t *scale)
{
    struct field_arena arena field_arena_auto = {.chunks = NULL};
    struct managed whole, lent;
    managed_read(&whole, &arena, json_at(object, "metadata", "managedFields"));
    managed_read(&lent, &arena, NULL);
    for (size_t i = 0; i < whole.count; i++) {
        struct managed_entry *entry = &whole.entries[i];
        if (owns(&whole, entry, set_of(&arena, path_in(kind, entry->api_version))))
            give(&lent, entry, SCALE_API_VERSION, set_of(&arena, REPLICAS));
    }
    managed_write(&lent, scale);
    managed_free(&lent);
    managed_free(&whole);
}

void apply_scale_return(const struct schema_kind *kind, json_t *object, const json_t *scale)
{
    struct field_arena arena field_arena_auto = {.chunks = NULL};
    struct managed whole, lent;
    char api_version[256];
    registry_api_version(api_version, sizeof(api_version), kind);
    managed_read(&whole, &arena, json_at(object, "metadata", "managedFields"));
    managed_read(&lent, &arena, json_at(scale, "metadata", "managedFields"));
    const struct field_set *replicas = set_of(&arena, REPLICAS);
    for (size_t i = 0; i < whole.count; i++) {
        struct managed_entry *entry = &whole.entries[i];
        const struct field_set *field = set_of(&arena, path_in(kind, entry->api_version));
        struct apply_manager who = manager_of(entry, SCALE_API_VERSION);
        struct managed_entry *still = managed_find(&lent, &who, entry->applied);
        /* Those who came by the subresource are entered anew, in this version. */
        bool stays = still && owns(&lent, still, replicas) && strcmp(entry->subresource, "scale") != 0;
        if (!stays && owns(&whole, entry, field))
            managed_entry_put(entry, field_set_difference(&arena, entry->set, field, false));
    }
    for (size_t i = 0; i < lent.count; i++) {
        struct managed_entry *entry = &lent.entries[i];
        if (!strcmp(entry->subresource, "scale") && owns(&lent, entry, replicas))
            give(&whole, entry, api_version, set_of(&arena, path_in(kind, api_version)));
    }
    managed_drop_empty(&whole);
    managed_write(&whole, object);
    managed_free(&lent);
    managed_free(&whole);
}
