/*
 * Builds the rebased transactions that need no merge of fields, and records the merge in a rebased
 * transaction's intent.
 */
#include "merge/replayer_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/predecessor.h"
#include "merge/replayer_draft.h"

#include <sodium.h>

const uint8_t *orphan_root(const struct tx *tx)
{
    return sodium_is_zero(tx->original, TX_ID_SIZE) ? tx->id : tx->original;
}

static void add_to_intent(struct tx *tx, const char *member)
{
    buf_auto struct buf intent = BUF_INIT;
    if (tx->intent_len < 2)
        return;
    buf_append(&intent, tx->intent, tx->intent_len - 1); /* all but its closing brace */
    buf_printf(&intent, "%s%s}", tx->intent_len > 2 ? "," : "", member);
    tx_set_intent(tx, intent.data, intent.len);
}

bool orphan_is_in_order(const struct tx *tx)
{
    json_auto_t *intent = orphan_intent(tx);
    return json_bool_at(intent, "inOrder");
}

void orphan_set_in_order(struct tx *form)
{
    if (!orphan_is_in_order(form))
        add_to_intent(form, "\"inOrder\":true");
}

bool orphan_is_exact(const struct tx *tx)
{
    json_auto_t *intent = orphan_intent(tx);
    return json_bool_at(intent, "exact");
}

bool orphan_ends_transient(const struct tx *tx)
{
    json_auto_t *intent = orphan_intent(tx);
    return json_bool_at(intent, "transient");
}

void orphan_set_transient(struct tx *form)
{
    if (!orphan_ends_transient(form))
        add_to_intent(form, "\"transient\":true");
}

void orphan_set_cause(struct tx *tx, const uint8_t id[TX_ID_SIZE])
{
    char digits[2 * TX_ID_SIZE + 1];
    hex_encode(digits, id, TX_ID_SIZE);
    mem_auto char *member = mem_printf("\"replayOf\":\"%s\"", digits);
    add_to_intent(tx, member);
}

bool orphan_came_back(struct api_server *server, const struct tx *tx)
{
    struct blockstore *store = ledger_store(server->ledger);
    uint8_t cause[TX_ID_SIZE];
    if (blockstore_was_abandoned(store, tx->id) || blockstore_was_abandoned(store, tx->original))
        return true;
    json_auto_t *intent = orphan_intent(tx);
    return hex_decode(cause, TX_ID_SIZE, json_str_or_empty(intent, "replayOf")) &&
           blockstore_was_abandoned(store, cause);
}

bool orphan_can_be_copied(const struct tx *tx)
{
    bool plain = !tx->has_user_signature && !tx->pruned;
    for (size_t i = 0; i < tx->input_count; i++)
        plain &= !tx->inputs[i].unlock_len;
    return plain;
}

/* Who did what, without inputs and outputs. */
static struct tx *form_begin(const struct tx *from)
{
    struct tx *tx = tx_new();
    struct orphan_writer writer;
    tx_set_user(tx, from->user, from->groups, from->group_count);
    tx_set_verb(tx, from->verb, from->subresource);
    tx_set_intent(tx, from->intent, from->intent_len);
    orphan_writer_of(&writer, from);
    json_auto_t *intent = orphan_intent(from);
    if (orphan_root(from) == from->id && from->intent_len > 2 && !json_at(intent, "acceptedAt"))
        orphan_writer_pass_on(&writer, tx);
    return tx;
}

static void add_current_input(struct api_server *server, struct tx *tx, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = *key};
    struct state_object now;
    if (orphan_state(server, snapshot, key, &now))
        memcpy(input.tx_id, now.tx_id, TX_ID_SIZE);
    ops->snapshot_end(snapshot);
    tx_add_input(tx, &input);
}

struct tx *orphan_copy(struct api_server *server, const struct tx *from)
{
    struct tx *tx = form_begin(from);
    memcpy(tx->original, orphan_root(from), TX_ID_SIZE);
    tx->strict = from->strict;
    orphan_set_in_order(tx);
    for (size_t i = 0; i < from->output_count; i++) {
        if (orphan_is_quota(from, &from->outputs[i]))
            continue;
        if (orphan_direct_input(from, &from->outputs[i].key))
            add_current_input(server, tx, &from->outputs[i].key);
        tx_add_output(tx, &from->outputs[i]);
    }
    for (size_t i = 0; i < from->input_count; i++)
        if (from->inputs[i].kind == TX_INPUT_INDIRECT && !predecessor_is_input(from, &from->inputs[i]))
            tx_add_input(tx, &from->inputs[i]);
    return tx;
}

struct tx *orphan_removal(struct api_server *server, const struct resource_key *key, const char *uid,
                          const struct tx *by)
{
    static const char *const groups[] = {"system:masters"};
    static const char intent[] = "{\"verb\":\"delete\"}";
    struct tx *tx = by ? form_begin(by) : tx_new();
    if (!by) {
        tx_set_user(tx, ORPHAN_API_SERVER, groups, 1);
        tx_set_verb(tx, "delete", "");
        tx_set_intent(tx, intent, strlen(intent));
    }
    add_current_input(server, tx, key);
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_DELETE, .key = *key, .uid = uid});
    return tx;
}

struct tx *orphan_server_write(struct api_server *server, enum api_verb verb,
                               const struct state_object *state, json_t *live, json_t *object)
{
    static const char *const groups[] = {"system:masters"};
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    const struct schema_kind *kind = kind_set_by_resource(kinds, state->key.group, NULL, state->key.resource);
    if (!kind)
        return NULL;
    struct api_request request = {
        .user = {.name = ORPHAN_API_SERVER, .uid = "", .groups = groups, .group_count = 1},
        .verb = verb,
        .subresource = "",
        .namespace = "",
        .name = ""};
    struct api_call call = {.server = server,
                            .request = &request,
                            .kinds = kinds,
                            .kind = kind,
                            .now_us = clock_wall_us(),
                            .has_live = true,
                            .live_state = *state,
                            .live = json_incref(live)};
    const struct call_write write = {
        .verb = verb == API_DELETE ? "delete" : "update", .subresource = "", .object = object};
    struct tx *tx = commit_begin(&call, &write);
    if (commit_add(&call, &write, tx)) {
        tx_free(tx);
        tx = NULL;
    }
    call_clear(&call);
    return tx;
}

int orphan_submit(struct api_server *server, struct tx *tx, struct err *err)
{
    int rc = ledger_encode(server->ledger, tx, err);
    if (!rc)
        return ledger_submit_wait(server->ledger, tx, NULL, err);
    tx_free(tx);
    return rc;
}
