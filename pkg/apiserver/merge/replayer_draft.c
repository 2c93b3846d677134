/* See replayer_draft.h. */
#include "merge/replayer_draft.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/arena.h"
#include "chain/predecessor.h"
#include "ledger/merging.h"
#include "merge/replayer_internal.h"
#include "state/entry.h"
#include "validator/rbac_policy.h"
#include "validator/rbac_tx.h"

#include <assert.h>
#include <sodium.h>

#define BLOCKS_KEPT 4
#define SMALL_BLOCK_TXS 16
#define TICK_US (500 * 1000)
#define IN_FLIGHT_US (60 * 1000 * 1000) /* a batch that is on its way counts as progress for so long */

struct entry {
    struct draft *draft;
    struct tx *tx;     /* NULL once it is submitted */
    uint32_t previous; /* of its first output's object */
    uint32_t previous_in_sequence;
    uint32_t cause;
    bool forbidden; /* see draft_is_forbidden */
    struct draft_result result;
};

struct draft {
    struct api_server *server;
    struct entry *entries;
    uint32_t count, cap;
    uint32_t sequence_end;
    uint32_t cause;             /* see draft_set_cause */
    struct rbac_policy *policy; /* after the first policy_count entries; NULL: it was not needed yet */
    uint32_t policy_count;
    size_t outputs, bytes;
    struct arena arena;
    struct bytemap by_key, by_id;
    struct block *blocks[BLOCKS_KEPT]; /* see orphan_tx_at */
    size_t block_turn;
    uint64_t block_switches;

    pthread_mutex_t lock;
    pthread_cond_t answered;
    size_t unanswered;
};

static _Thread_local struct draft *open_draft;

struct draft *draft_open(struct api_server *server)
{
    struct draft *draft = mem_zalloc(sizeof(*draft));
    assert(!open_draft);
    draft->server = server;
    draft->sequence_end = draft->cause = DRAFT_NONE;
    pthread_mutex_init(&draft->lock, NULL);
    pthread_cond_init(&draft->answered, NULL);
    return open_draft = draft;
}

static void forget_state(struct draft *draft)
{
    bytemap_free(&draft->by_key);
    bytemap_free(&draft->by_id);
    arena_free(&draft->arena);
    draft->by_key = draft->by_id = (struct bytemap)BYTEMAP_INIT;
    rbac_policy_release(draft->policy);
    draft->policy = NULL;
    draft->policy_count = 0;
}

void draft_reset(struct draft *draft)
{
    forget_state(draft);
    for (uint32_t i = 0; i < draft->count; i++) {
        tx_free(draft->entries[i].tx);
        free(draft->entries[i].result.message);
    }
    draft->count = 0;
    draft->outputs = draft->bytes = 0;
    draft->sequence_end = draft->cause = DRAFT_NONE;
}

static void forget_blocks(struct draft *draft)
{
    for (size_t i = 0; i < BLOCKS_KEPT; i++) {
        block_free(draft->blocks[i]);
        draft->blocks[i] = NULL;
    }
}

void draft_close(struct draft *draft)
{
    draft_reset(draft);
    forget_blocks(draft);
    free(draft->entries);
    pthread_mutex_destroy(&draft->lock);
    pthread_cond_destroy(&draft->answered);
    free(draft);
    open_draft = NULL;
}

uint32_t draft_count(const struct draft *draft)
{
    return draft->count;
}

uint32_t draft_last(const struct draft *draft, const struct resource_key *key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    return bytemap_get(&draft->by_key, bytes.data, bytes.len);
}

bool draft_has(const struct draft *draft, const uint8_t id[TX_ID_SIZE])
{
    return bytemap_get(&draft->by_id, id, TX_ID_SIZE) != BYTEMAP_NONE;
}

bool draft_has_room(const struct draft *draft, size_t outputs, size_t bytes)
{
    /* Rebased forms are a little larger than what was planned with. */
    return !draft->count || (draft->outputs + outputs <= DRAFT_OUTPUTS_MAX + 32 &&
                             draft->bytes + bytes <= DRAFT_BYTES_MAX + DRAFT_BYTES_MAX / 8);
}

bool draft_writes_in(const struct draft *draft, const char *namespace)
{
    for (uint32_t i = 0; i < draft->count; i++)
        if (!strcmp(draft->entries[i].tx->outputs[0].key.namespace, namespace))
            return true;
    return false;
}

/* ---- permissions ---- */

static void policy_apply(struct draft *draft, const struct tx *tx)
{
    if (!rbac_is_policy_key(&tx->outputs[0].key) || !rbac_allows_tx(draft->policy, tx))
        return;
    mem_auto struct rbac_change *changes = mem_calloc(tx->output_count, sizeof(*changes));
    size_t count = 0;
    for (const struct tx_output *output = tx->outputs; output < tx->outputs + tx->output_count; output++) {
        bool grants = output->op == TX_OUTPUT_PUT && output->encoding == TX_CONTENT_PLAIN;
        if (rbac_is_policy_key(&output->key))
            changes[count++] = (struct rbac_change){output->key, grants ? output->content : NULL,
                                                    grants ? output->content_len : 0};
    }
    struct rbac_policy *changed = rbac_policy_change(draft->policy, changes, count);
    rbac_policy_release(draft->policy);
    draft->policy = changed;
}

bool draft_permits(struct draft *draft, const struct tx *tx)
{
    if (!draft->policy) { /* ledger_policy may be a block behind the store, which the steps are decided by */
        const struct state_store_ops *ops = ledger_store_ops(draft->server->ledger);
        struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(draft->server->ledger));
        draft->policy = rbac_policy_load(ops, snapshot);
        ops->snapshot_end(snapshot);
    }
    while (draft->policy_count < draft->count)
        policy_apply(draft, draft->entries[draft->policy_count++].tx);
    return rbac_allows_tx(draft->policy, tx);
}

bool draft_is_forbidden(const struct draft *draft, uint32_t entry)
{
    return entry != DRAFT_NONE && draft->entries[entry].forbidden;
}

/* ---- reading ---- */

static const struct tx_output *output_for(const struct tx *tx, const struct resource_key *key)
{
    for (size_t i = 0; i < tx->output_count; i++)
        if (!key_compare(&tx->outputs[i].key, key))
            return &tx->outputs[i];
    return NULL;
}

bool orphan_is_drafted(const struct resource_key *key)
{
    return open_draft && draft_last(open_draft, key) != DRAFT_NONE;
}

bool orphan_state(struct api_server *server, struct state_snapshot *snapshot, const struct resource_key *key,
                  struct state_object *out)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    uint32_t entry = open_draft ? draft_last(open_draft, key) : DRAFT_NONE;
    if (entry == DRAFT_NONE)
        return !ops->get(snapshot, key, out, NULL);
    const struct tx *tx = open_draft->entries[entry].tx;
    const struct tx_output *output = output_for(tx, key);
    state_object_of_output(out, tx, (size_t)(output - tx->outputs), ops->snapshot_rv(snapshot) + 1);
    return output->op == TX_OUTPUT_PUT;
}

json_t *orphan_read_object(struct api_server *server, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    json_t *object = orphan_state(server, snapshot, key, &state) ? object_parse(server, &state, NULL) : NULL;
    ops->snapshot_end(snapshot);
    return object;
}

void orphan_version(struct api_server *server, const struct resource_key *key, uint8_t out[TX_ID_SIZE])
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    if (!orphan_state(server, snapshot, key, &state))
        memset(state.tx_id, 0, TX_ID_SIZE);
    memcpy(out, state.tx_id, TX_ID_SIZE);
    ops->snapshot_end(snapshot);
}

bool orphan_exists(struct api_server *server, const struct resource_key *key, const char *uid)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    bool exists = orphan_state(server, snapshot, key, &state) && (!uid || !strcmp(state.uid, uid));
    ops->snapshot_end(snapshot);
    return exists;
}

bool orphan_term_is_drafted(const struct tx_index_term *term, const char *uid)
{
    for (uint32_t i = 0; open_draft && i < open_draft->count && open_draft->entries[i].tx; i++) {
        const struct tx_output *output = open_draft->entries[i].tx->outputs;
        for (size_t k = 0; k < output->term_count; k++)
            if (!strcmp(output->terms[k].name, term->name) && !strcmp(output->terms[k].value, term->value) &&
                strcmp(output->uid, uid) != 0 && draft_last(open_draft, &output->key) == i)
                return true;
    }
    return false;
}

bool orphan_uid_is_drafted(const char *uid)
{
    for (uint32_t i = open_draft ? open_draft->count : 0; i-- > 0 && open_draft->entries[i].tx;) {
        const struct tx_output *output = open_draft->entries[i].tx->outputs;
        if (!strcmp(output->uid, uid))
            return output->op == TX_OUTPUT_PUT && draft_last(open_draft, &output->key) == i;
    }
    return false;
}

static int copy_tx(const struct tx *tx, struct tx **out, struct err *err)
{
    return tx_decode(out, tx->encoded, tx->encoded_len, err);
}

/* *out stays the draft's. */
static int kept_block(struct draft *draft, uint64_t height, struct block **out, struct err *err)
{
    uint64_t switches = ledger_switches(draft->server->ledger);
    if (!switches || switches != draft->block_switches)
        forget_blocks(draft);
    draft->block_switches = switches;
    for (size_t i = 0; i < BLOCKS_KEPT; i++)
        if ((*out = draft->blocks[i]) && (*out)->header.height == height)
            return 0;
    int rc = blockstore_block_at(ledger_store(draft->server->ledger), height, out, err);
    if (rc)
        return rc;
    /* Many small ones must not push out a large one. */
    size_t slot = draft->block_turn++ % BLOCKS_KEPT;
    for (size_t i = 0; (*out)->header.tx_count < SMALL_BLOCK_TXS && i < BLOCKS_KEPT; i++)
        if (!draft->blocks[i] || draft->blocks[i]->header.tx_count < SMALL_BLOCK_TXS)
            slot = i;
    block_free(draft->blocks[slot]);
    draft->blocks[slot] = *out;
    return 0;
}

int orphan_tx_at(struct api_server *server, uint64_t height, uint32_t index, struct tx **out, struct err *err)
{
    struct block *block;
    bool kept = open_draft != NULL;
    int rc = kept ? kept_block(open_draft, height, &block, err)
                  : blockstore_block_at(ledger_store(server->ledger), height, &block, err);
    if (rc)
        return rc;
    rc = index < block->header.tx_count
             ? copy_tx(block->txs[index], out, err)
             : err_set(err, ERR_UNAVAILABLE, "another reorg happened in the meantime");
    if (!kept)
        block_free(block);
    return rc;
}

/* One that is not signed yet cannot be decoded. */
static struct tx *copy_unsigned(const struct tx *from)
{
    struct tx *tx = tx_new();
    tx_set_user(tx, from->user, from->groups, from->group_count);
    tx_set_verb(tx, from->verb, from->subresource);
    tx_set_intent(tx, from->intent, from->intent_len);
    for (size_t i = 0; i < from->input_count; i++)
        tx_add_input(tx, &from->inputs[i]);
    for (size_t i = 0; i < from->output_count; i++)
        tx_add_output(tx, &from->outputs[i]);
    tx->time_us = from->time_us;
    tx->strict = from->strict;
    memcpy(tx->id, from->id, TX_ID_SIZE);
    memcpy(tx->original, from->original, TX_ID_SIZE);
    memcpy(tx->node_key, from->node_key, TX_KEY_SIZE);
    return tx;
}

int orphan_tx_read(struct api_server *server, const uint8_t id[TX_ID_SIZE], struct tx **out)
{
    struct blockstore *store = ledger_store(server->ledger);
    uint32_t index = open_draft ? bytemap_get(&open_draft->by_id, id, TX_ID_SIZE) : DRAFT_NONE;
    uint64_t height;
    if (index != DRAFT_NONE && !memcmp(open_draft->entries[index].tx->id, id, TX_ID_SIZE)) {
        *out = copy_unsigned(open_draft->entries[index].tx);
        return 0;
    }
    *out = NULL;
    if (open_draft && !blockstore_height_of_tx(store, id, &height, &index, NULL) &&
        !orphan_tx_at(server, height, index, out, NULL) && *out) {
        if (!memcmp((*out)->id, id, TX_ID_SIZE))
            return 0;
        tx_free(*out);
    }
    return blockstore_tx(store, id, out, NULL);
}

/* ---- the order in the block ---- */

void draft_set_cause(struct draft *draft, uint32_t entry)
{
    assert(entry == DRAFT_NONE || entry < draft->count);
    draft->cause = entry;
}

/* Whether the producer includes it only after the transaction with this id. */
static bool follows(const struct tx *tx, const uint8_t id[TX_ID_SIZE])
{
    for (const struct tx_input *input = tx->inputs; input < tx->inputs + tx->input_count; input++)
        if (!memcmp(input->tx_id, id, TX_ID_SIZE) &&
            (input->kind == TX_INPUT_DIRECT || predecessor_is_input(tx, input)))
            return true;
    return false;
}

/* A transaction that the chain is going to refuse must not take the rest of the sequence along. */
static bool joins_sequence(struct draft *draft, const struct tx *tx, bool in_sequence)
{
    return in_sequence && draft_permits(draft, tx);
}

/* The entry that a transaction has to follow, and that its inputs do not make it follow; DRAFT_NONE: none. A
 * creation has no input that would tie it to the removal which freed its name. */
static uint32_t missing_predecessor(const struct draft *draft, const struct tx *tx, bool in_sequence)
{
    const uint32_t entries[] = {draft_last(draft, &tx->outputs[0].key),
                                in_sequence ? draft->sequence_end : DRAFT_NONE, draft->cause};
    for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++)
        if (entries[i] != DRAFT_NONE && !follows(tx, draft->entries[entries[i]].tx->id))
            return entries[i];
    return DRAFT_NONE;
}

static void add_order(const struct draft *draft, struct tx *tx, bool in_sequence)
{
    for (size_t i = 0; i < PREDECESSOR_KEYS; i++) {
        uint32_t entry = missing_predecessor(draft, tx, in_sequence);
        struct tx_input input = {.kind = TX_INPUT_INDIRECT, .key = predecessor_keys[i]};
        if (entry == DRAFT_NONE)
            return;
        if (!predecessor_is_input(tx, &input) || !orphan_exists(draft->server, &input.key, NULL))
            continue;
        memcpy(input.tx_id, draft->entries[entry].tx->id, TX_ID_SIZE);
        tx_add_input(tx, &input);
    }
}

/* A rebased form that was abandoned in turn names its predecessors of the earlier merge. */
static bool has_lost_predecessor(const struct draft *draft, const struct tx *tx)
{
    struct blockstore *store = ledger_store(draft->server->ledger);
    for (const struct tx_input *input = tx->inputs; input < tx->inputs + tx->input_count; input++) {
        uint32_t entry = bytemap_get(&draft->by_id, input->tx_id, TX_ID_SIZE), index;
        uint64_t height;
        bool drafted = entry != DRAFT_NONE && !memcmp(draft->entries[entry].tx->id, input->tx_id, TX_ID_SIZE);
        if (predecessor_is_input(tx, input) && !drafted &&
            blockstore_height_of_tx(store, input->tx_id, &height, &index, NULL))
            return true;
    }
    return false;
}

/* ---- whether a transaction holds ---- */

static bool has_same_content(struct api_server *server, const struct tx_input *input,
                             const struct state_object *now)
{
    struct tx *maker;
    if (orphan_tx_read(server, input->tx_id, &maker))
        return false;
    const struct tx_output *base = output_for(maker, &input->key);
    bool same = base && base->content_len && !memcmp(base->content_hash, now->content_hash, HASH_SIZE) &&
                base->lock_len == now->lock_len &&
                (!now->lock_len || !memcmp(base->lock, now->lock, now->lock_len));
    tx_free(maker);
    return same;
}

static enum draft_fit fit_of_output(const struct draft *draft, struct state_snapshot *snapshot,
                                    const struct tx *tx, const struct tx_output *output)
{
    struct state_object now;
    const struct tx_input *input = orphan_direct_input(tx, &output->key);
    bool there = orphan_state(draft->server, snapshot, &output->key, &now);
    if (there != (input != NULL))
        return DRAFT_STALE;
    if (!there || !memcmp(input->tx_id, now.tx_id, TX_ID_SIZE))
        return DRAFT_HOLDS;
    return has_same_content(draft->server, input, &now) ? DRAFT_SAME : DRAFT_STALE;
}

enum draft_fit draft_fit(struct draft *draft, const struct tx *tx, bool in_sequence)
{
    bool in_order = missing_predecessor(draft, tx, joins_sequence(draft, tx, in_sequence)) == DRAFT_NONE &&
                    !has_lost_predecessor(draft, tx);
    const struct state_store_ops *ops = ledger_store_ops(draft->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(draft->server->ledger));
    struct state_object parent;
    enum draft_fit fit = in_order ? DRAFT_HOLDS : DRAFT_SAME;
    for (size_t i = 0; fit != DRAFT_STALE && i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_INDIRECT &&
            !orphan_state(draft->server, snapshot, &tx->inputs[i].key, &parent))
            fit = DRAFT_STALE;
    for (size_t i = 0; fit != DRAFT_STALE && i < tx->output_count; i++) {
        enum draft_fit own = fit_of_output(draft, snapshot, tx, &tx->outputs[i]);
        fit = own < fit ? own : fit;
    }
    ops->snapshot_end(snapshot);
    return fit;
}

/* ---- adding ---- */

static uint32_t append(struct draft *draft, struct tx *tx, bool in_sequence)
{
    uint32_t previous = draft_last(draft, &tx->outputs[0].key);
    bool forbidden = draft_is_forbidden(draft, previous) || draft_is_forbidden(draft, draft->cause) ||
                     (orphan_is_restricted(tx) && !draft_permits(draft, tx));
    uint32_t index = draft->count++;
    if (index == draft->cap) {
        draft->cap = draft->cap ? 2 * draft->cap : 16;
        draft->entries = mem_reallocarray(draft->entries, draft->cap, sizeof(*draft->entries));
    }
    draft->entries[index] =
        (struct entry){.draft = draft,
                       .tx = tx,
                       .previous = previous,
                       .cause = draft->cause,
                       .forbidden = forbidden,
                       .previous_in_sequence = in_sequence ? draft->sequence_end : DRAFT_NONE};
    for (size_t i = 0; i < tx->output_count; i++) {
        buf_auto struct buf key = BUF_INIT;
        key_encode(&key, &tx->outputs[i].key);
        bytemap_set(&draft->by_key, arena_dup(&draft->arena, key.data, key.len), key.len, index);
    }
    bytemap_set(&draft->by_id, tx->id, TX_ID_SIZE, index);
    if (!sodium_is_zero(tx->original, TX_ID_SIZE))
        bytemap_set(&draft->by_id, tx->original, TX_ID_SIZE, index);
    draft->outputs += tx->output_count;
    draft->bytes += tx->encoded_len;
    if (in_sequence)
        draft->sequence_end = index;
    return index;
}

uint32_t draft_add_as_is(struct draft *draft, const struct tx *tx, bool in_sequence)
{
    struct tx *copy;
    if (copy_tx(tx, &copy, NULL))
        return DRAFT_NONE;
    copy->trusted = true; /* it was checked with its block */
    return append(draft, copy, joins_sequence(draft, copy, in_sequence));
}

uint32_t draft_add(struct draft *draft, struct tx *tx, bool in_sequence, struct err *err)
{
    in_sequence = joins_sequence(draft, tx, in_sequence);
    add_order(draft, tx, in_sequence);
    if (!ledger_encode(draft->server->ledger, tx, err))
        return append(draft, tx, in_sequence);
    tx_free(tx);
    return DRAFT_NONE;
}

/* ---- submitting ---- */

static void on_done(void *arg, const struct ledger_result *result)
{
    struct entry *entry = arg;
    struct draft *draft = entry->draft;
    pthread_mutex_lock(&draft->lock);
    entry->result.code = result->code;
    entry->result.message = result->code ? mem_strdup(result->message ?: "") : NULL;
    if (--draft->unanswered == 0)
        pthread_cond_signal(&draft->answered);
    pthread_mutex_unlock(&draft->lock);
}

/* False: not yet. */
static bool await_answers(struct draft *draft, int64_t until_us)
{
    struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&draft->lock);
    while (draft->unanswered && !rc)
        rc = pthread_cond_clockwait(&draft->answered, &draft->lock, CLOCK_MONOTONIC, &at);
    bool all = !draft->unanswered;
    pthread_mutex_unlock(&draft->lock);
    return all;
}

static bool is_refused(const struct draft *draft, uint32_t entry)
{
    return entry != DRAFT_NONE && draft->entries[entry].result.code != 0;
}

void draft_commit(struct draft *draft)
{
    mem_auto struct ledger_again *list = mem_calloc(draft->count + 1, sizeof(*list));
    int64_t begun_us = clock_mono_us();
    forget_state(draft);
    for (uint32_t i = 0; i < draft->count; i++) {
        list[i] = (struct ledger_again){draft->entries[i].tx, &draft->entries[i]};
        draft->entries[i].tx = NULL;
    }
    draft->unanswered = draft->count;
    ledger_submit_again(draft->server->ledger, list, draft->count, on_done);
    while (!await_answers(draft, clock_mono_us() + TICK_US))
        if (clock_mono_us() - begun_us < IN_FLIGHT_US)
            ledger_merge_progress(draft->server->ledger);
    for (struct entry *entry = draft->entries; entry && entry < draft->entries + draft->count; entry++)
        entry->result.follows_refused = is_refused(draft, entry->previous) ||
                                        is_refused(draft, entry->previous_in_sequence) ||
                                        is_refused(draft, entry->cause);
}

const struct draft_result *draft_result(const struct draft *draft, uint32_t entry)
{
    assert(entry < draft->count);
    return &draft->entries[entry].result;
}
