/* See watched.h. */
#include "controller/watched.h"

#include "base/mem.h"

#include <string.h>

static bool is_watched(const struct schema_kind *kind)
{
    return !kind->virtual_ && schema_is_storage(kind) && schema_has_text(kind->verbs, "watch");
}

static struct watched *watched_new(struct watched_list *list, struct manager *manager,
                                   const struct schema_kind *kind)
{
    struct watched *w = mem_zalloc(sizeof(*w));
    *w = (struct watched){
        .manager = manager,
        .kind = kind,
        .id = kind_id_of(kind),
        .number = list->ever++,
        .resource = {.group = kind->group, .version = kind->version, .resource = kind->plural},
    };
    registry_api_version(w->api_version, sizeof(w->api_version), kind);
    return w;
}

/* Takes the one for a kind out of a list; NULL: it is not there. */
static struct watched *take(struct watched **list, size_t count, const struct schema_kind *kind)
{
    for (size_t i = 0; i < count; i++) {
        struct watched *w = list[i];
        if (w && w->kind == kind) {
            list[i] = NULL;
            return w;
        }
    }
    return NULL;
}

/* Ends those that are left of a list; returns how many were not synced. None is freed before all are stopped,
 * because the callback of one watch reads the others. */
static long end_all(struct watched **list, size_t count)
{
    long unsynced = 0;
    for (size_t i = 0; i < count; i++)
        if (list[i])
            client_watch_stop(list[i]->watch);
    for (size_t i = 0; i < count; i++) {
        unsynced += list[i] && !list[i]->synced;
        free(list[i]);
    }
    free(list);
    return unsynced;
}

long watched_list_update(struct watched_list *list, struct manager *manager, const struct kind_set *kinds)
{
    struct watched **before = list->items;
    size_t before_count = list->count;
    long unsynced = 0;
    list->items = mem_calloc(kind_set_count(kinds), sizeof(struct watched *));
    list->count = 0;
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (!is_watched(kind))
            continue;
        struct watched *w = take(before, before_count, kind);
        unsynced += !w;
        list->items[list->count++] = w ? w : watched_new(list, manager, kind);
    }
    unsynced -= end_all(before, before_count);
    kind_set_release(list->kinds); /* now that nobody is told of its kinds any more */
    list->kinds = kinds;
    return unsynced;
}

void watched_list_free(struct watched_list *list)
{
    end_all(list->items, list->count);
    kind_set_release(list->kinds);
}

void watched_copy_free(struct watched_copy *copy)
{
    free(copy->items);
    kind_set_release(copy->kinds);
}
