/* See cluster_keys.h. */
#include "context/cluster_keys.h"

#include "base/hex.h"
#include "base/mem.h"
#include "chain/block.h"
#include "codec/json.h"
#include "context/encryption_keys.h"
#include "context/key_envelope.h"
#include "pki/rotation.h"
#include "validator/registry.h"
#include "validator/rotation.h"

#include <string.h>

static struct cluster_keys_object read_object(struct ledger *ledger, struct state_snapshot *snapshot,
                                              const struct resource_key *key, int64_t final_us)
{
    struct cluster_keys_object out = {.value = NULL};
    struct state_object object;
    if (ledger_store_ops(ledger)->get(snapshot, key, &object, NULL))
        return out;
    out.exists = true;
    out.value = rotation_parse(&object, ledger_chain_id(ledger));
    out.generation = (uint32_t)json_int_or(0, out.value, "generation");
    out.final = block_time_of_rv(object.rv) <= final_us;
    memcpy(out.tx_id, object.tx_id, TX_ID_SIZE);
    return out;
}

static void read_all(struct cluster_keys *out, struct ledger *ledger, int64_t final_us)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    out->current = read_object(ledger, snapshot, &rotation_current_key, final_us);
    out->keys = read_object(ledger, snapshot, &rotation_keys_key, final_us);
    out->enforced = read_object(ledger, snapshot, &rotation_enforced_key, final_us);
    ops->snapshot_end(snapshot);
    if (out->keys.generation > out->current.generation) { /* nobody has requested them */
        json_decref(out->keys.value);
        out->keys.value = NULL;
        out->keys.generation = 0;
    }
}

/* Finality is read first, so that the snapshot is of a branch which contains that block. */
void cluster_keys_load(struct cluster_keys *out, struct ledger *ledger)
{
    struct ledger_state chain;
    ledger_state(ledger, &chain);
    read_all(out, ledger, chain.final_time_us);
}

void cluster_keys_free(struct cluster_keys *state)
{
    json_decref(state->current.value);
    json_decref(state->keys.value);
    json_decref(state->enforced.value);
}

int cluster_keys_write(struct ledger *ledger, const struct resource_key *key,
                       const struct cluster_keys_object *before, json_t *value, struct err *err)
{
    char chain[2 * TX_ID_SIZE + 1];
    hex_encode(chain, ledger_chain_id(ledger), TX_ID_SIZE);
    json_set_str(value, "chain", chain);
    struct tx *tx = registry_object_tx(key, value, before->exists ? before->tx_id : NULL);
    int rc = ledger_encode(ledger, tx, err);
    if (rc)
        tx_free(tx);
    return rc ?: ledger_submit_wait(ledger, tx, NULL, err);
}

bool cluster_keys_in_progress(const struct cluster_keys *state)
{
    return state->current.value && !json_bool_at(state->current.value, "complete");
}

bool cluster_keys_is_compromise(const struct cluster_keys *state)
{
    return json_int_or(-1, state->current.value, "compromisedGeneration") == state->current.generation;
}

/* Only a node that has installed them enforces them, or completes their rotation. */
bool cluster_keys_due(const struct cluster_keys *state, uint32_t generation)
{
    return state->keys.generation > generation &&
           (state->keys.final || state->enforced.generation == state->keys.generation ||
            !cluster_keys_in_progress(state));
}

bool cluster_keys_retire(const struct cluster_keys *state, const struct pki *pki)
{
    return json_int_or(0, state->keys.value, "compromisedGeneration") > pki_generation(pki);
}

int cluster_keys_open(json_t **bundle, const struct cluster_keys *state, const char *data_dir,
                      struct err *err)
{
    mem_auto char *path = mem_printf("%s/chain/node.key", data_dir);
    uint8_t node_key[NODE_KEY_SIZE];
    int rc =
        node_key_load(node_key, path, err) ?: key_envelope_open(bundle, state->keys.value, node_key, err);
    explicit_bzero(node_key, sizeof(node_key));
    return rc;
}

static bool is_settled(const struct cluster_keys *state, const struct pki *pki)
{
    return !cluster_keys_in_progress(state) && state->keys.generation <= pki_generation(pki);
}

int cluster_keys_check_settled(struct api_server *server, struct err *err)
{
    cluster_keys_auto struct cluster_keys state;
    read_all(&state, server->ledger, 0);
    if (is_settled(&state, server->pki))
        return 0;
    return err_set(err, ERR_CONFLICT,
                   "the cluster's keys are being replaced: try again when that is complete");
}

bool cluster_keys_distrusted(struct api_server *server)
{
    cluster_keys_auto struct cluster_keys state;
    read_all(&state, server->ledger, 0);
    return cluster_keys_is_compromise(&state) && !is_settled(&state, server->pki);
}

bool cluster_keys_learn(struct api_server *server)
{
    cluster_keys_auto struct cluster_keys state;
    json_auto_t *bundle = NULL;
    struct err err;
    read_all(&state, server->ledger, 0);
    if (state.keys.generation <= pki_generation(server->pki) ||
        cluster_keys_open(&bundle, &state, server->data_dir, &err))
        return false;
    /* First: no response with what these keys decrypt is sent after that (http_check_keys). */
    if (cluster_keys_retire(&state, server->pki))
        pki_retire(server->pki);
    encryption_keys_remember(server->seal_keys, json_at(bundle, "laterSealKeys"));
    return true;
}
