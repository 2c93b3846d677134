/* Blocks and transactions as JSON, for katena chain -o json. See chain.h. */
#include "chain.h"
#include "chain_locks.h"
#include "output.h"

#include "codec/json.h"

#include <string.h>

json_t *chain_json_key(const struct resource_key *key)
{
    return json_pack("{so so so so}", "group", output_string(key->group), "resource",
                     output_string(key->resource), "namespace", output_string(key->namespace), "name",
                     output_string(key->name));
}

json_t *chain_json_version(uint64_t resource_version)
{
    return json_sprintf("%llu", (unsigned long long)resource_version);
}

static json_t *changes_of(struct history *history, const struct history_entry *entry, bool summaries)
{
    const struct tx *tx = entry->tx;
    json_t *changes = json_array();
    for (size_t i = 0; i < tx->output_count; i++) {
        json_t *change = chain_json_key(&tx->outputs[i].key);
        json_set_str(change, "operation", tx->outputs[i].op == TX_OUTPUT_DELETE ? "delete" : "put");
        json_object_set_new(change, "resourceVersion", chain_json_version(entry->rv + i));
        buf_auto struct buf summary = BUF_INIT;
        if (summaries)
            chain_summarize(&summary, history, entry, i);
        if (summary.len)
            json_set_str(change, "summary", summary.data);
        json_array_append_new(changes, change);
    }
    return changes;
}

json_t *chain_json_tx(struct history *history, const struct history_entry *entry, bool summaries)
{
    const struct tx *tx = entry->tx;
    json_t *groups = json_array();
    for (size_t i = 0; i < tx->group_count; i++)
        json_array_append_new(groups, output_string(tx->groups[i]));
    return json_pack("{so sI so so so so ss* so so so}", "transaction", output_hex(tx->id, TX_ID_SIZE),
                     "height", (json_int_t)entry->height, "time", output_time(entry->time_us), "user",
                     output_string(tx->user), "groups", groups, "nodeKey",
                     output_hex(tx->node_key, TX_KEY_SIZE), "node", history_node_name(history, tx->node_key),
                     "verb", output_string(tx->verb), "subresource", output_string(tx->subresource),
                     "changes", changes_of(history, entry, summaries));
}

static json_t *inputs_of(const struct tx *tx)
{
    json_t *inputs = json_array();
    for (size_t i = 0; i < tx->input_count; i++) {
        json_t *input = chain_json_key(&tx->inputs[i].key);
        json_set_str(input, "access", tx->inputs[i].kind == TX_INPUT_DIRECT ? "change" : "read");
        json_object_set_new(input, "transaction", output_hex(tx->inputs[i].tx_id, TX_ID_SIZE));
        json_array_append_new(inputs, input);
    }
    return inputs;
}

json_t *chain_json_tx_details(struct history *history, const struct history_entry *entry)
{
    const struct tx *tx = entry->tx;
    static const uint8_t none[TX_ID_SIZE];
    json_t *value = chain_json_tx(history, entry, true);
    for (size_t i = 0; i < tx->output_count; i++) {
        const struct tx_output *output = &tx->outputs[i];
        json_t *change = json_array_get(json_at(value, "changes"), i);
        if (output->encoding == TX_CONTENT_SEALED)
            json_object_set_new(change, "encrypted", json_true());
        else if (output->content_len)
            json_object_set_new(change, "object",
                                json_parse_stored(output->content, output->content_len, NULL));
    }
    json_object_set_new(value, "accepted", output_time(chain_accepted_us(entry)));
    json_object_set_new(value, "signature", output_hex(tx->node_signature, TX_SIGNATURE_SIZE));
    json_object_set_new(value, "locks", chain_locks_json(tx));
    json_object_set_new(value, "inputs", inputs_of(tx));
    if (memcmp(tx->original, none, TX_ID_SIZE) != 0)
        json_object_set_new(value, "replays", output_hex(tx->original, TX_ID_SIZE));
    if (tx->has_user_signature)
        json_object_set_new(value, "userKey", output_hex(tx->user_key, TX_KEY_SIZE));
    if (tx->intent_len)
        json_object_set_new(value, "intent", json_parse_stored(tx->intent, tx->intent_len, NULL));
    return value;
}

json_t *chain_json_block(struct history *history, const struct block *block)
{
    const struct block_header *header = &block->header;
    json_t *transactions = json_array();
    for (uint32_t i = 0; i < header->tx_count; i++) {
        const struct history_entry entry = history_entry_in(history, block, i);
        json_array_append_new(transactions, chain_json_tx(history, &entry, true));
    }
    return json_pack(
        "{so sI so so so so so so sI so}", "block", output_hex(header->hash, HASH_SIZE), "height",
        (json_int_t)header->height, "parent", output_hex(header->parent, HASH_SIZE), "time",
        output_time(header->time_us), "producer", output_hex(header->producer, TX_KEY_SIZE), "merkleRoot",
        output_hex(header->tx_root, HASH_SIZE), "stateHash", output_hex(header->state_digest, HASH_SIZE),
        "signature", output_hex(header->signature, TX_SIGNATURE_SIZE), "bytes",
        (json_int_t)block->encoded_len, "transactions", transactions);
}
