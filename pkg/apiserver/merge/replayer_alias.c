/* Name collisions in a merge: two objects that were created with one name, and which of them stays. */
#include "merge/replayer_internal.h"

#include "base/mem.h"
#include "merge/replayer_kinds.h"
#include "object/registry.h"

const char *orphan_alias_of(const struct orphan_aliases *aliases, const char *uid)
{
    for (size_t i = aliases->count; i-- > 0;)
        if (!strcmp(aliases->items[i].from, uid))
            return aliases->items[i].to;
    return NULL;
}

void orphan_alias_add(struct orphan_aliases *aliases, const struct resource_key *key, const char *from,
                      const char *to)
{
    const struct schema_kind *kind = registry_by_resource(key->group, NULL, key->resource);
    bool apart = kind && kind_rules(kind)->stay_apart;
    if (!*from || !*to || !strcmp(from, to) || apart || orphan_alias_of(aliases, from))
        return;
    aliases->items = mem_reallocarray(aliases->items, aliases->count + 1, sizeof(*aliases->items));
    aliases->items[aliases->count++] = (struct orphan_alias){mem_strdup(from), mem_strdup(to)};
}

void orphan_aliases_clear(struct orphan_aliases *aliases)
{
    for (size_t i = 0; i < aliases->count; i++) {
        free(aliases->items[i].from);
        free(aliases->items[i].to);
    }
    free(aliases->items);
    json_decref(aliases->created);
    json_decref(aliases->batch);
    orphan_kind_cache_free(&aliases->kinds);
    *aliases = (struct orphan_aliases){.branch = aliases->branch};
}
