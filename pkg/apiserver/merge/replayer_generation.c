/* See replayer_generation.h. */
#include "merge/replayer_generation.h"

#include "base/log.h"
#include "client/kube.h"
#include "merge/replayer_draft.h"

#define TRIES_MAX 12

static int64_t generation_of(const json_t *object)
{
    return json_int_or(0, object, "metadata", "generation");
}

static bool sets_generation(const struct orphan_part *part)
{
    return part->verb != REPLAY_CREATE && generation_of(part->orphan) > generation_of(part->base);
}

bool orphan_generation_raise(const struct orphan_part *part, json_t *object)
{
    const json_t *shown = part->orphan;
    int64_t before = generation_of(object);
    if (!sets_generation(part) || before > generation_of(shown) ||
        strcmp(kube_uid(object), kube_uid(shown)) != 0)
        return false;
    bool undeleted = kube_deleting(shown) && !kube_deleting(object);
    json_set_int(json_at(object, "metadata"), "generation", generation_of(shown) + undeleted);
    meta_update_generation(part->kind, "", object, shown);
    return generation_of(object) > before;
}

/* The write that the object of an output needs, not encoded yet; NULL: none. */
static struct tx *raising_write(struct api_server *server, const struct tx *tx, size_t index)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct orphan_part part;
    struct state_object state;
    struct tx *write = NULL;
    orphan_part_open(server, &part, tx, index);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    if (sets_generation(&part) && orphan_state(server, snapshot, &part.output->key, &state)) {
        json_auto_t *live = object_parse(server, &state, NULL), *raised = json_deep_copy(live);
        if (live && orphan_generation_raise(&part, raised))
            write = orphan_server_write(server, API_UPDATE, &state, live, raised);
    }
    ops->snapshot_end(snapshot);
    orphan_part_close(&part);
    return write;
}

void orphan_generations_draft(struct api_server *server, struct draft *draft, const struct tx *tx)
{
    for (size_t i = 0; i < tx->output_count; i++) {
        struct tx *write = raising_write(server, tx, i);
        if (write && draft_has_room(draft, 1, write->outputs[0].content_len))
            draft_add(draft, write, false, NULL);
        else
            tx_free(write);
    }
}

void orphan_generations_commit(struct api_server *server, const struct tx *tx)
{
    for (size_t i = 0; i < tx->output_count; i++) {
        const struct resource_key *key = &tx->outputs[i].key;
        struct err err = {0};
        int rc = ERR_STALE;
        for (int tries = 0; orphan_is_race(rc) && tries < TRIES_MAX; tries++) {
            struct tx *write = raising_write(server, tx, i);
            rc = write ? orphan_submit(server, write, &err) : 0;
        }
        if (rc)
            log_warn("replay", "cannot raise the generation of %s %s/%s, so clients may miss its change: %s",
                     key->resource, key->namespace, key->name, err.message);
    }
}
