/* The dashboard's history views: the versions of one object, and the newest blocks. See views.h. */
#include "dashboard/views.h"

#include "base/hex.h"
#include "blockstore/blockstore.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "history/history.h"

#define STEPS_MAX 1000 /* each reads a block */
#define VERSIONS_MAX 100
#define VERSIONS_BYTES_MAX ((size_t)4 << 20)
#define BLOCKS_MAX 60
#define TXS_OF_BLOCK_MAX 6

/* Of an id or a key, which are of one size. */
static json_t *digits_of(const uint8_t bytes[TX_ID_SIZE])
{
    char digits[2 * TX_ID_SIZE + 1];
    hex_encode(digits, bytes, TX_ID_SIZE);
    return json_string(digits);
}

static json_t *describe(const struct tx *tx, const struct tx_output *output)
{
    json_t *value = json_pack("{s:o, s:I}", "id", digits_of(tx->id), "timeUs", (json_int_t)tx->time_us);
    json_set_str(value, "verb", output->op == TX_OUTPUT_DELETE ? "delete" : tx->verb);
    json_set_str(value, "subresource", tx->subresource);
    return value;
}

/* ---- one object ---- */

struct walk {
    const struct resource_key *key;
    bool names_users;
    uint8_t next[TX_ID_SIZE];
    bool whole;
    json_t *versions;
    size_t bytes, steps;
};

/* What somebody has said of the object. NULL: that is sealed, or nothing. */
static json_t *statement(const struct tx_output *output)
{
    if (output->encoding == TX_CONTENT_SEALED || output->op == TX_OUTPUT_DELETE)
        return NULL;
    json_t *object = json_parse_stored(output->content, output->content_len, NULL);
    json_t *metadata = json_object_get(object, "metadata");
    json_object_del(object, "status");
    json_object_del(metadata, "managedFields");
    json_object_del(metadata, "resourceVersion");
    json_object_del(metadata, "generation");
    return object;
}

static void add_version(struct walk *walk, const struct history_entry *entry, const struct tx_output *output)
{
    const struct tx *tx = entry->tx;
    json_t *version = describe(tx, output), *object = statement(output);
    size_t count = json_array_size(walk->versions);
    json_set_int(version, "timeUs", entry->time_us);
    if (walk->names_users)
        json_set_str(version, "user", tx->user);
    if (count && json_equal(object, json_at(json_array_get(walk->versions, count - 1), "object")))
        json_array_remove(walk->versions, count - 1); /* it changed nothing of this */
    else
        walk->bytes += output->content_len;
    json_object_set_new(version, "object", object);
    json_array_append_new(walk->versions, version);
}

static bool take_version(void *arg, const struct history_entry *entry, size_t output)
{
    struct walk *walk = arg;
    add_version(walk, entry, &entry->tx->outputs[output]);
    walk->whole = !history_input_of(entry->tx, output);
    return ++walk->steps < STEPS_MAX && json_array_size(walk->versions) < VERSIONS_MAX &&
           walk->bytes <= VERSIONS_BYTES_MAX;
}

static int find_start(struct walk *walk, const struct visible_objects *sight, const char *from,
                      struct err *err)
{
    /* A watch that begins in the past shows the same versions. */
    if (!visible_objects_may(sight, "get", walk->key) || !visible_objects_may(sight, "watch", walk->key))
        return err_set(err, ERR_FORBIDDEN,
                       "the history of an object requires permission to get and watch it");
    if (*from && !walk->names_users)
        return err_set(err, ERR_FORBIDDEN,
                       "the history of a deleted object requires permission to get " VIEW_CHAIN_RIGHT);
    if (*from)
        return hex_decode(walk->next, TX_ID_SIZE, from)
                   ? 0
                   : err_set(err, ERR_BAD_REQUEST, "from is not a transaction id");
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(sight->server));
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api_ledger(sight->server)));
    struct state_object object;
    int rc = ops->get(snapshot, walk->key, &object, err);
    if (!rc)
        memcpy(walk->next, object.tx_id, TX_ID_SIZE);
    ops->snapshot_end(snapshot);
    return rc == ERR_NOT_FOUND ? err_set(err, rc, "there is no such object") : rc;
}

json_t *view_history(const struct visible_objects *sight, const struct resource_key *key, const char *from,
                     struct err *err)
{
    struct walk walk = {.key = key, .names_users = visible_objects_may_get_path(sight, VIEW_CHAIN_RIGHT)};
    if (find_start(&walk, sight, from, err))
        return NULL;
    walk.versions = json_array();
    history_auto struct history *history = history_open(sight->server);
    struct err end;
    int rc = history_versions(history, key, walk.next, take_version, &walk, &end);
    return json_pack("{s:o, s:b, s:s*}", "versions", walk.versions, "whole", walk.whole, "incomplete",
                     rc ? end.message : NULL);
}

/* ---- the newest blocks ---- */

static json_t *describe_block(const struct block *block)
{
    const struct block_header *header = &block->header;
    json_t *changes = json_array();
    for (uint32_t i = header->tx_count; i-- > 0 && json_array_size(changes) < TXS_OF_BLOCK_MAX;) {
        const struct tx *tx = block->txs[i];
        if (!tx->output_count)
            continue;
        const struct resource_key *key = &tx->outputs[0].key;
        json_t *change = describe(tx, &tx->outputs[0]);
        json_set_str(change, "user", tx->user);
        json_set_str(change, "group", key->group);
        json_set_str(change, "resource", key->resource);
        json_set_str(change, "namespace", key->namespace);
        json_set_str(change, "name", key->name);
        json_object_set_new(change, "node", digits_of(tx->node_key));
        json_array_append_new(changes, change);
    }
    return json_pack("{s:I, s:I, s:o, s:I, s:o}", "height", (json_int_t)header->height, "timeUs",
                     (json_int_t)header->time_us, "producer", digits_of(header->producer), "all",
                     (json_int_t)header->tx_count, "changes", changes);
}

json_t *view_chain(const struct visible_objects *sight, struct err *err)
{
    if (!visible_objects_may_get_path(sight, VIEW_CHAIN_RIGHT) ||
        !visible_objects_may_get_path(sight, VIEW_NODES_RIGHT)) {
        err_set(err, ERR_FORBIDDEN,
                "viewing the chain requires permission to get " VIEW_CHAIN_RIGHT " and " VIEW_NODES_RIGHT);
        return NULL;
    }
    json_auto_t *nodes = nodes_list(sight->server);
    json_t *blocks = json_array();
    struct ledger_state state;
    struct block *block;
    struct err pruned;
    ledger_state(api_ledger(sight->server), &state);
    for (uint64_t height = state.head_height; height && state.head_height - height < BLOCKS_MAX; height--) {
        if (blockstore_block_at(ledger_store(api_ledger(sight->server)), height, &block, &pruned))
            continue;
        json_array_append_new(blocks, describe_block(block));
        block_free(block);
    }
    return json_pack("{s:I, s:I, s:O, s:o}", "head", (json_int_t)state.head_height, "final",
                     (json_int_t)state.final_height, "nodes", json_object_get(nodes, "items"), "blocks",
                     blocks);
}
