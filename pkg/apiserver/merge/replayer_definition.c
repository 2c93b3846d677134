/*
 * Detects custom objects that the losing branch created while the prevailing one deleted and recreated their
 * CustomResourceDefinition. They count as deleted with the old one. No transaction names its definition, so
 * the chain's history is read.
 */
#include "merge/replayer_internal.h"

#include "base/mem.h"
#include "chain/block.h"
#include "client/kube.h"
#include "merge/replayer_draft.h"
#include "object/custom/crd.h"

#define TIMESTAMP_US 1000000 /* a creationTimestamp is in seconds */

struct search {
    struct api_server *server;
    const struct resource_key *key;
    bool deleted, replaced; /* on the prevailing branch */
};

static bool note_change(void *arg, const struct state_change *change)
{
    struct search *search = arg;
    struct tx *tx;
    if (change->type == STATE_MODIFIED || key_compare(&change->object.key, search->key) != 0 ||
        orphan_tx_read(search->server, change->object.tx_id, &tx))
        return true;
    bool prevailing = !orphan_came_back(search->server, tx);
    tx_free(tx);
    if (change->type == STATE_DELETED)
        search->deleted |= prevailing;
    else
        search->replaced = search->deleted && prevailing;
    return true;
}

static bool was_replaced(struct api_server *server, json_t *cache, const struct resource_key *key,
                         const char *uid, uint64_t fork_rv)
{
    mem_auto char *name = mem_printf("definition %s since %llu", uid, (unsigned long long)fork_rv);
    struct search search = {.server = server, .key = key};
    struct err err;
    if (json_at(cache, name))
        return json_bool_at(cache, name);
    if (ledger_history(server->ledger, fork_rv, UINT64_MAX, note_change, &search, &err))
        return false;
    json_object_set_new(cache, name, json_boolean(search.replaced));
    return search.replaced;
}

/* The losing branch has created it again, too. */
static bool has_alias(const struct orphan_aliases *aliases, const char *uid)
{
    for (size_t i = 0; i < aliases->count; i++)
        if (!strcmp(aliases->items[i].to, uid))
            return true;
    return false;
}

const char *orphan_lost_definition(struct api_server *server, const struct orphan_aliases *aliases,
                                   struct orphan_conflicts *conflicts, const struct orphan_part *part,
                                   uint64_t fork_rv)
{
    if (!part->kind || !part->kind->custom || part->verb != REPLAY_CREATE || !fork_rv)
        return NULL;
    mem_auto char *name = mem_printf("%s.%s", part->output->key.resource, part->output->key.group);
    const struct resource_key key = {CRD_GROUP, CRD_RESOURCE, "", name};
    json_t *cache = orphan_conflicts_steps(conflicts);
    mem_auto char *known = mem_printf("definition %s", name);
    /* Definitions are large, and many orphans have one. */
    if (!json_at(cache, known) || !orphan_exists(server, &key, kube_uid(json_at(cache, known)))) {
        json_auto_t *whole = orphan_read_object(server, &key);
        json_object_set_new(cache, known, json_pack("{s:O?}", "metadata", json_at(whole, "metadata")));
    }
    const json_t *definition = json_at(cache, known);
    bool lost = kube_created(definition) + TIMESTAMP_US > block_time_of_rv(fork_rv) &&
                was_replaced(server, cache, &key, kube_uid(definition), fork_rv) &&
                !has_alias(aliases, kube_uid(definition));
    return lost ? ORPHAN_LOST_DEFINITION : NULL;
}
