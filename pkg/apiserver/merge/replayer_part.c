/* One output of a rolled-back transaction (orphan), with the base version that it was built on. */
#include "merge/replayer_internal.h"

#include "admission/quotas.h"
#include "client/kube.h"
#include "context/custom_kinds.h"
#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_eviction.h"
#include "merge/replayer_lease.h"
#include "validator/rotation.h"

#include <string.h>

bool orphan_is_quota(const struct tx *tx, const struct tx_output *output)
{
    return output > tx->outputs && strcmp(tx->verb, "deletecollection") != 0 && quotas_is_key(&output->key);
}

bool orphan_takes_quota(const struct tx *tx)
{
    return tx->output_count > 1 && orphan_is_quota(tx, &tx->outputs[1]);
}

bool orphan_finalizes(const struct orphan_part *part)
{
    return kube_deleting(part->base) && json_array_size(json_at(part->orphan, "metadata", "finalizers")) <
                                            json_array_size(json_at(part->base, "metadata", "finalizers"));
}

bool orphan_is_pod(const struct resource_key *key)
{
    return merge_class_of(key) == MERGE_POD;
}

bool orphan_is_temporary(int code)
{
    return code == ERR_UNAVAILABLE || code == ERR_TIMEOUT || code == ERR_TOO_MANY;
}

const char *orphan_subresource(const struct tx *tx)
{
    return strcmp(tx->subresource, QUOTA_SUBRESOURCE) != 0 ? tx->subresource : "";
}

json_t *orphan_content(struct api_server *server, const struct tx_output *output)
{
    struct state_object state = {.key = output->key,
                                 .uid = output->uid,
                                 .encoding = output->encoding,
                                 .content = output->content,
                                 .content_len = output->content_len,
                                 .rv_offset = output->rv_offset};
    return output->content && output->content_len ? object_parse(server, &state, NULL) : NULL;
}

const struct tx_input *orphan_direct_input(const struct tx *tx, const struct resource_key *key)
{
    for (size_t i = 0; i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_DIRECT && key_compare(&tx->inputs[i].key, key) == 0)
            return &tx->inputs[i];
    return NULL;
}

int orphan_check_inputs(struct api_server *server, const struct tx *tx)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    int rc = 0;
    for (size_t i = 0; !rc && i < tx->output_count; i++) {
        struct state_object now;
        const struct tx_input *input = orphan_direct_input(tx, &tx->outputs[i].key);
        bool there = !ops->get(snapshot, &tx->outputs[i].key, &now, NULL);
        if (input && (!there || memcmp(input->tx_id, now.tx_id, TX_ID_SIZE) != 0))
            rc = ERR_STALE;
        else if (!input && there)
            rc = ERR_EXISTS;
    }
    ops->snapshot_end(snapshot);
    return rc;
}

/* The version that the input names: on the chain, on an abandoned branch, or among the orphans. */
static json_t *find_base(struct api_server *server, const struct tx_input *input)
{
    struct tx *tx;
    json_t *base = NULL;
    if (orphan_tx_read(server, input->tx_id, &tx))
        return NULL;
    for (size_t i = 0; i < tx->output_count && !tx->pruned; i++)
        if (key_compare(&tx->outputs[i].key, &input->key) == 0)
            base = orphan_content(server, &tx->outputs[i]);
    tx_free(tx);
    return base;
}

json_t *orphan_intent(const struct tx *tx)
{
    return json_loadb((const char *)tx->intent, tx->intent_len, JSON_ALLOW_NUL, NULL);
}

/* Its body may be pruned by now: then the intent knows what was changed. */
static json_t *base_of_intent(const struct tx *tx, const json_t *orphan)
{
    json_auto_t *intent = orphan_intent(tx);
    const json_t *old = json_object_get(intent, "base");
    bool alone = tx->output_count == 1 || orphan_takes_quota(tx);
    return orphan && alone && json_is_object(old) ? replay_base(orphan, old) : NULL;
}

static bool is_deletion(const struct orphan_part *part)
{
    const struct tx *tx = part->tx;
    return !strcmp(tx->verb, "delete") || !strcmp(tx->verb, "deletecollection") ||
           !strcmp(tx->subresource, "eviction") || (part->output->op == TX_OUTPUT_DELETE && !part->orphan);
}

void orphan_part_open(struct api_server *server, struct orphan_part *part, const struct tx *tx, size_t index)
{
    const struct tx_output *output = &tx->outputs[index];
    custom_kinds_await(server, output->key.group, output->key.resource);
    const struct kind_set *kinds = kinds_now(server->kinds);
    *part = (struct orphan_part){
        .tx = tx,
        .output = output,
        .kinds = kinds,
        .kind = kind_set_by_resource(kinds, output->key.group, NULL, output->key.resource),
    };
    if (!part->kind) {
        /* A late key rotation would remove the members that have joined since its request. */
        part->policy = rotation_is_key(&output->key) ? ORPHAN_DROP : ORPHAN_AS_IS;
        return;
    }
    const struct tx_input *input = orphan_direct_input(tx, &output->key);
    part->orphan = orphan_content(server, output);
    if (input)
        part->base = find_base(server, input);
    if (input && !part->base)
        part->base = base_of_intent(tx, part->orphan);
    part->verb = is_deletion(part) ? REPLAY_DELETE : input ? REPLAY_CHANGE : REPLAY_CREATE;
    /* Of a deletion the identity is enough. */
    if (part->verb == REPLAY_DELETE && !part->base && *output->uid)
        part->base = json_pack("{s:{s:s}}", "metadata", "uid", output->uid);
    if (part->verb == REPLAY_DELETE && output->op == TX_OUTPUT_DELETE) {
        json_decref(part->orphan);
        part->orphan = NULL;
    }
    part->policy = orphan_follows_from_removal(server, part) ? ORPHAN_DROP
                   : orphan_lease_counts(server, part)       ? ORPHAN_QUIET
                                                             : orphan_policy_of(part);
}

void orphan_part_close(struct orphan_part *part)
{
    json_decref(part->base);
    json_decref(part->orphan);
    kind_set_release(part->kinds);
}

struct tx *orphan_part_read(struct api_server *server, struct orphan_part *part, const uint8_t id[TX_ID_SIZE],
                            const struct resource_key *key)
{
    struct tx *tx;
    if (orphan_tx_read(server, id, &tx))
        return NULL;
    for (size_t i = 0; i < tx->output_count && !tx->pruned; i++) {
        if (!key_compare(&tx->outputs[i].key, key)) {
            orphan_part_open(server, part, tx, i);
            return tx;
        }
    }
    tx_free(tx);
    return NULL;
}
