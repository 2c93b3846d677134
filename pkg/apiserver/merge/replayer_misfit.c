/*
 * Reports custom objects that their CustomResourceDefinition would reject after a merge; either side may have
 * written the object or the definition. They stay, since their writes were acknowledged. Only the final state
 * counts, so this reads the store once all rolled-back transactions are replayed; the served kinds may still
 * be the earlier ones.
 */
#include "merge/replayer_refused.h"

#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "kind/custom/custom.h"

#include <string.h>

#define ANY "*" /* noted for all orphans, beside the names of definitions */

static void note_fork(json_t **noted, const char *name, uint64_t fork_rv)
{
    if (!*noted)
        *noted = json_object();
    if ((int64_t)fork_rv < json_int_or(INT64_MAX, *noted, name))
        json_set_int(*noted, name, (int64_t)fork_rv);
}

void orphan_misfits_note(json_t **noted, const struct orphan_part *part, uint64_t fork_rv)
{
    const struct resource_key *key = &part->output->key;
    bool defines = custom_is_definition(key), custom = false;
    for (size_t i = 0; i < part->output->term_count; i++)
        custom |= !strcmp(part->output->terms[i].name, CRD_TERM);
    note_fork(noted, ANY, fork_rv);
    if (!defines && !custom)
        return;
    mem_auto char *name = defines ? mem_strdup(key->name) : mem_printf("%s.%s", key->resource, key->group);
    note_fork(noted, name, fork_rv);
}

/* What is to be said of the object, which is changed; NULL: nothing. The caller frees it. */
static char *misfit(const struct crd *crd, json_t *object)
{
    if (!crd)
        return mem_strdup(
            "its definition was deleted; it is kept, and is served when the definition is created again");
    if (atomic_load(&crd->terminating))
        return mem_strdup("its definition is being deleted, and it is deleted with it");
    if (crd->storage->kind.namespaced == !*json_str_or_empty(object, "metadata", "namespace"))
        return mem_strdup(
            "its definition has a different scope; it is kept until there is a definition with its scope");
    struct crd_version *version = crd_version_of(crd, object);
    if (!version)
        return mem_strdup("it is kept, but in a version that its definition no longer has");
    json_auto_t *unknown = json_array();
    struct field_errors errors = {0};
    char *text = NULL;
    structural_prune(crd_schema(version), object, STRUCTURAL_STORED, unknown, NULL);
    structural_default(crd_schema(version), object);
    custom_validate(&errors, &version->kind, object, NULL);
    if (errors.count)
        text = mem_printf("it is kept, but its schema would refuse it now: %s: %s", errors.items[0].field,
                          errors.items[0].message);
    else if (json_array_size(unknown))
        text = mem_printf("it is kept, but its schema now prunes a field: %s",
                          json_string_value(json_array_get(unknown, 0)));
    field_errors_free(&errors);
    return text;
}

/* As of the transaction that wrote it last. */
static void look_at(struct api_server *server, struct orphan_conflicts *conflicts, const struct crd *crd,
                    const struct state_object *state)
{
    json_auto_t *object = object_parse(server, state, NULL);
    mem_auto char *note =
        object && !json_at(object, "metadata", "deletionTimestamp") ? misfit(crd, object) : NULL;
    struct tx *tx;
    if (!note || blockstore_tx(ledger_store(server->ledger), state->tx_id, &tx, NULL))
        return;
    for (size_t i = 0; i < tx->output_count; i++) {
        struct orphan_part part;
        if (key_compare(&tx->outputs[i].key, &state->key) != 0)
            continue;
        orphan_part_open(server, &part, tx, i);
        if (part.kind && part.kind->custom)
            orphan_conflict_tell(conflicts, &part, &(struct replay_decision){0}, object, NULL, note);
        orphan_part_close(&part);
    }
    tx_free(tx);
}

static void look_through(struct api_server *server, struct orphan_conflicts *conflicts, const char *name,
                         uint64_t fork_rv)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct resource_key key = {CRD_GROUP, CRD_RESOURCE, "", name};
    struct state_object state;
    json_auto_t *definition =
        ops->get(snapshot, &key, &state, NULL) ? NULL : object_parse(server, &state, NULL);
    struct crd *crd = definition ? crd_new(definition, false) : NULL;
    if (crd)
        atomic_store(&crd->terminating, json_at(definition, "metadata", "deletionTimestamp") != NULL);
    mem_auto char *plural = mem_strndup(name, strcspn(name, "."));
    const char *group = strchr(name, '.');
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &(struct resource_key){group ? group + 1 : "", plural, NULL, ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &state))
        if (state.rv > fork_rv)
            look_at(server, conflicts, crd, &state);
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    crd_release(crd);
}

void orphan_misfits_tell(struct api_server *server, struct orphan_conflicts *conflicts, json_t **noted)
{
    const char *name;
    json_t *fork_rv;
    orphan_refused_tell(server, conflicts, (uint64_t)json_int_or(INT64_MAX, *noted, ANY));
    json_object_del(*noted, ANY);
    json_object_foreach(*noted, name, fork_rv)
        look_through(server, conflicts, name, (uint64_t)json_integer_value(fork_rv));
    json_decref(*noted);
    *noted = NULL;
}
