/* The versions of objects: what a change wrote, and what it replaced. See history.h. */
#include "history/history_internal.h"

#include "codec/json.h"
#include "context/object_bytes.h"
#include "state/entry.h"
#include "state/record.h"

const struct tx_input *history_input_of(const struct tx *tx, size_t output)
{
    for (size_t i = 0; i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_DIRECT &&
            !key_compare(&tx->inputs[i].key, &tx->outputs[output].key))
            return &tx->inputs[i];
    return NULL;
}

static bool find_output(const struct tx *tx, const struct resource_key *key, size_t *output)
{
    for (*output = 0; *output < tx->output_count; ++*output)
        if (!key_compare(&tx->outputs[*output].key, key))
            return true;
    return false;
}

int history_versions(struct history *history, const struct resource_key *key, const uint8_t id[TX_ID_SIZE],
                     history_version_fn visit, void *arg, struct err *err)
{
    uint8_t next[TX_ID_SIZE];
    memcpy(next, id, TX_ID_SIZE);
    for (;;) {
        history_entry_auto struct history_entry *entry = NULL;
        size_t output;
        int rc = history_get(history, next, &entry, err);
        if (rc)
            return rc;
        if (!find_output(entry->tx, key, &output))
            return err_set(err, ERR_NOT_FOUND, "the transaction did not change this object");
        const struct tx_input *input = history_input_of(entry->tx, output);
        if (!visit(arg, entry, output) || !input)
            return 0;
        memcpy(next, input->tx_id, TX_ID_SIZE);
    }
}

/* ---- replaced versions ---- */

static int from_block(struct history *history, const struct tx_input *input, bool ask_peers,
                      struct state_object *out, struct err *err)
{
    struct history_entry entry;
    size_t output;
    int rc = history_peek(history, input->tx_id, ask_peers, &entry, err);
    if (rc || !find_output(entry.tx, &input->key, &output))
        return rc ?: ERR_GONE;
    state_object_of_output(out, entry.tx, output, entry.rv + output);
    return 0;
}

/* After a reorg, the record at a position may be that of another change. */
static int from_record(const struct buf *record, const struct tx_input *input, struct state_object *out)
{
    uint8_t hash[HASH_SIZE];
    if (!state_record_decode(out, record->data, record->len) || key_compare(&out->key, &input->key) ||
        memcmp(out->tx_id, input->tx_id, TX_ID_SIZE) != 0)
        return ERR_GONE;
    hash_content(hash, out->content, out->content_len);
    return memcmp(hash, out->content_hash, HASH_SIZE) != 0 ? ERR_GONE : 0;
}

/* What the node has itself comes first. A peer's copy comes last, since no block is left to verify it. */
int history_replaced(struct history *history, const struct tx_input *input, uint64_t height, uint64_t rv,
                     struct state_object *out, struct err *err)
{
    struct buf *record = &history->record;
    int rc = from_block(history, input, false, out, err);
    if (rc == ERR_GONE && !blockstore_undo_at(history->source.store, rv, record, err))
        rc = from_record(record, input, out);
    if (rc == ERR_GONE)
        rc = from_block(history, input, true, out, err);
    if (rc == ERR_GONE && history->older)
        rc = older_undo_at(history->older, height, rv, record, err) ?: from_record(record, input, out);
    return rc == ERR_GONE ? history_fail_too_old(history, "the version that a change replaced", err) : rc;
}

int history_recent(struct history *history, const struct tx_input *version, struct state_object *out,
                   struct err *err)
{
    if (history_store_object(history->source.store, &version->key, &history->record, out) &&
        !memcmp(out->tx_id, version->tx_id, TX_ID_SIZE))
        return 0;
    int rc = from_block(history, version, true, out, err);
    return rc == ERR_GONE ? history_fail_too_old(history, "a version", err) : rc;
}

/* ---- as JSON ---- */

int history_parse(struct history *history, const struct state_object *state, json_t **out, struct err *err)
{
    if (history->server)
        *out = object_parse(history->server, state, err);
    else if (state->encoding != TX_CONTENT_SEALED)
        *out = json_parse_stored(state->content, state->content_len, err);
    else
        return err_set(err, ERR_FORBIDDEN, "only the API server can decrypt a Secret");
    return *out ? 0 : ERR_CORRUPT;
}

int history_after(struct history *history, const struct history_entry *entry, size_t output, json_t **out,
                  struct err *err)
{
    struct state_object state;
    *out = NULL;
    if (entry->tx->outputs[output].op == TX_OUTPUT_DELETE)
        return 0;
    state_object_of_output(&state, entry->tx, output, entry->rv + output);
    return history_parse(history, &state, out, err);
}

int history_before(struct history *history, const struct history_entry *entry, size_t output, json_t **out,
                   struct err *err)
{
    const struct tx_input *input = history_input_of(entry->tx, output);
    struct state_object state = {0};
    *out = NULL;
    if (!input)
        return 0;
    if (entry->replaced && entry->replaced[output].content)
        return history_parse(history, &entry->replaced[output], out, err);
    return history_replaced(history, input, entry->height, entry->rv + output, &state, err)
               ?: history_parse(history, &state, out, err);
}

/* ---- at a moment ---- */

struct first_change {
    const struct resource_key *key;
    struct history_entry *entry;
    size_t output;
};

static bool note_change(void *arg, const struct history_entry *entry)
{
    struct first_change *first = arg;
    size_t output;
    if (find_output(entry->tx, first->key, &output)) {
        history_entry_free(first->entry);
        first->entry = history_entry_copy(entry);
        first->output = output;
    }
    return true;
}

int history_object_at(struct history *history, const struct resource_key *key, int64_t time_us, json_t **out,
                      struct err *err)
{
    buf_auto struct buf record = BUF_INIT;
    struct state_object present;
    struct first_change first = {.key = key};
    *out = NULL;
    if (history_store_object(history->source.store, key, &record, &present) &&
        present.rv <= history_rv_at(history, time_us))
        return history_parse(history, &present, out, err);
    int rc = history_walk(history, time_us, note_change, &first, err);
    if (!rc && first.entry)
        rc = history_before(history, first.entry, first.output, out, err);
    history_entry_free(first.entry);
    return rc;
}
