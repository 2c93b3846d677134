/* See replayer_kinds.h. */
#include "merge/replayer_kinds.h"

#include "base/mem.h"
#include "merge/replayer_draft.h"
#include "object/custom/crd.h"

/* One version of a definition. A transaction may have written several. */
struct entry {
    uint8_t version[TX_ID_SIZE];
    const struct kind_set *kinds; /* NULL: it is gone, or defines nothing */
};

static const struct kind_set *stored_kinds(struct api_server *server, struct buf *cache,
                                           const struct schema_kind *served)
{
    const struct resource_key key = {CRD_GROUP, CRD_RESOURCE, "", served->custom->crd->name};
    const struct entry *entries = (const struct entry *)cache->data;
    struct entry entry = {0};
    orphan_version(server, &key, entry.version);
    for (size_t i = 0; i < cache->len / sizeof(entry); i++)
        if (!memcmp(entries[i].version, entry.version, TX_ID_SIZE) &&
            (!entries[i].kinds ||
             kind_set_by_resource(entries[i].kinds, served->group, NULL, served->plural)))
            return entries[i].kinds;
    json_auto_t *definition = orphan_read_object(server, &key);
    struct crd *crd = definition ? crd_new(definition, true) : NULL;
    entry.kinds = crd ? kind_set_new(&crd, 1) : NULL;
    crd_release(crd);
    buf_append(cache, &entry, sizeof(entry));
    return entry.kinds;
}

void orphan_kind_refresh(struct api_server *server, struct buf *cache, const struct kind_set **kinds,
                         const struct schema_kind **kind)
{
    const struct kind_set *stored = *kind && (*kind)->custom ? stored_kinds(server, cache, *kind) : NULL;
    if (!stored)
        return;
    const struct schema_kind *found = kind_set_by_resource(stored, (*kind)->group, NULL, (*kind)->plural);
    if (!found || found->namespaced != (*kind)->namespaced)
        return;
    kind_set_release(*kinds);
    *kinds = kind_set_hold(stored);
    *kind = found;
}

void orphan_kind_cache_free(struct buf *cache)
{
    const struct entry *entries = (const struct entry *)cache->data;
    for (size_t i = 0; i < cache->len / sizeof(*entries); i++)
        kind_set_release(entries[i].kinds);
    buf_free(cache);
}
