/*
 * Forwards transactions to the producer, and returns its rejections. See consensus_internal.h;
 * docs/internals/consensus.md gives the reasons.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "validator/program.h"

#include <string.h>
#include <sys/param.h>

#define NOT_REGISTERED "this node is no longer a validator of the chain"

/* ---- what was for another producer ---- */

/* Whom transactions were passed on to may have gone down before it had them, or have yielded its slot; others
 * were passed on to nobody. Their nodes believed in this one first, and would wait. They are asked for, and
 * not kept, so that nothing comes back that its submitter was told to be refused. */
void passed_recall(struct consensus *c)
{
    for (uint32_t node = 0; c->passed_count && node < c->node_count; node++) {
        uint8_t ids[PASSED_MAX][TX_ID_SIZE];
        struct message message = {.type = MESSAGE_AGAIN, .hashes = ids};
        for (size_t i = 0; i < c->passed_count; i++)
            if (c->passed[i].origin == node)
                memcpy(ids[message.hash_count++], c->passed[i].tx_id, TX_ID_SIZE);
        if (message.hash_count)
            out_send(c, node, &message);
    }
    c->passed_count = c->passed_next = 0;
}

static void passed_note(struct consensus *c, uint32_t origin, uint32_t to, const uint8_t tx_id[TX_ID_SIZE])
{
    struct passed *passed = &c->passed[c->passed_next];
    passed->origin = origin;
    passed->to = to;
    memcpy(passed->tx_id, tx_id, TX_ID_SIZE);
    c->passed_next = (c->passed_next + 1) % PASSED_MAX;
    if (c->passed_count < PASSED_MAX)
        c->passed_count++;
}

/* The newest entry of a transaction; NULL: there is none. */
static struct passed *passed_find(struct consensus *c, const uint8_t tx_id[TX_ID_SIZE])
{
    for (size_t age = 1; age <= c->passed_count; age++) {
        struct passed *passed = &c->passed[(c->passed_next + PASSED_MAX - age) % PASSED_MAX];
        if (!memcmp(passed->tx_id, tx_id, TX_ID_SIZE))
            return passed;
    }
    return NULL;
}

/* The origin accepts a rejection only from the node to which it has sent the transaction. If its clock is a
 * slot off, that is never the producer. */
static void passed_return(struct consensus *c, uint32_t from, const struct message *reject)
{
    struct passed *passed = passed_find(c, reject->tx_id);
    if (!passed || passed->to != from)
        return;
    passed->to = NO_NODE;
    out_send(c, passed->origin, reject);
}

/* ---- late copies ---- */

struct unblocking *forward_unblocking(struct consensus *c)
{
    if (!c->unblocking && !c->alone)
        c->unblocking = unblocking_new(c->head.height);
    return c->unblocking;
}

/* The final block is on the producer's chain too, and this node reports no rejection that an earlier state
 * has caused. A replay gets no height, since its batch has to stay in one block. */
static uint64_t sent_height_of(const struct consensus *c, const struct tx *tx)
{
    if (!tx->staged || tx->is_replay || c->level < PROGRAM_LEVEL_SENT_HEIGHT)
        return 0;
    return stage_is_waived(c) ? c->head.height : c->final_height;
}

static void send_again(struct consensus *c, struct pending_item *item)
{
    item->sent_to = 0;
    c->forward_due = true;
}

/* ---- handing over ---- */

static bool is_forwarded(const struct consensus *c)
{
    return c->producer != c->self && c->producer != NO_NODE;
}

static void send_txs(struct consensus *c, uint32_t to, struct tx **txs, size_t count)
{
    struct message message = {.type = MESSAGE_TXS, .txs = txs, .tx_count = count};
    if (count)
        out_send(c, to, &message);
}

/* Marks it as sent; false: the producer has it. */
static bool forward_item(struct consensus *c, struct pending_item *item)
{
    if (item->sent_to == c->producer + 1 || item->from == c->producer + 1)
        return false;
    item->sent_to = c->producer + 1;
    if (!item->from)
        item->tx->sent_height = sent_height_of(c, item->tx);
    return true;
}

/* What came just now goes at once; all that waits, when the producer is another one. */
static void forward_new(struct consensus *c, const uint8_t tx_id[TX_ID_SIZE])
{
    producer_update(c);
    struct pending_item *item = is_forwarded(c) ? pending_find(c->pending, tx_id) : NULL;
    if (item && forward_item(c, item))
        send_txs(c, c->producer, &item->tx, 1);
}

/* What came from others only the producer keeps: their nodes hand it over again when the producer changes.
 * Kept elsewhere, it could come back after its submitter was told that it was refused. */
static bool is_handed_on(void *arg, const struct pending_item *item)
{
    const struct consensus *c = arg;
    return item->from && item->from != c->self + 1;
}

void forward_pending(struct consensus *c)
{
    if (!c->forward_due)
        return;
    c->forward_due = false;
    if (!is_forwarded(c))
        return;
    struct tx *txs[MESSAGE_TXS_MAX];
    size_t place = 0, bytes = 0, count = 0;
    struct pending_item *item;
    while ((item = pending_next(c->pending, &place))) {
        if (!forward_item(c, item))
            continue;
        txs[count++] = item->tx;
        bytes += item->tx->encoded_len;
        if (bytes > FORWARD_BYTES_MAX || count == MESSAGE_TXS_MAX) {
            send_txs(c, c->producer, txs, count);
            spread_detour(c, txs, count);
            c->forward_due = true;
            return;
        }
    }
    send_txs(c, c->producer, txs, count);
    spread_detour(c, txs, count);
    pending_drop(c->pending, is_handed_on, c);
}

/* ---- taking ---- */

void submit_own(struct consensus *c, struct tx *tx, void *token, bool more)
{
    struct err err;
    if (tx->staged == TX_STAGED_OR_ALONE && contact_is_alone(c))
        tx->staged = TX_UNSTAGED;
    if (!c->alone && answer_if_in_chain(c, &(struct submitter){token, tx->id, tx->staged, tx})) {
        tx_free(tx);
        return;
    }
    struct pending_item *same = pending_find(c->pending, tx->id);
    if (same && same->from == 0 && c->alias_count < PENDING_COUNT_MAX) {
        answer_alias(c, token, tx->id);
        tx_free(tx);
        return;
    }
    if (same) { /* another node had handed it over */
        same->from = 0;
        same->token = token;
        same->tx->staged = tx->staged;
        tx_free(tx);
        return;
    }
    struct pending_item item = {.tx = tx, .token = token, .since_us = c->now_us};
    int rc = c->waiting_count >= PENDING_COUNT_MAX
                 ? err_set(&err, ERR_TOO_MANY, "too many transactions are waiting for another node")
                 : pending_add_item(c->pending, &item, &err);
    if (rc) {
        answer_rejected(c, token, tx->id, rc, err.message);
        tx_free(tx);
    } else if (!c->alone) {
        c->forward_due |= more;
        if (!c->forward_due)
            forward_new(c, tx->id);
    }
}

void reject_send(struct consensus *c, uint32_t to, const uint8_t tx_id[TX_ID_SIZE], int code,
                 const char *text)
{
    struct message message = {
        .type = MESSAGE_REJECT, .height = c->head.height, .code = code, .text = (char *)text};
    memcpy(message.hash, c->head.hash, HASH_SIZE);
    memcpy(message.tx_id, tx_id, TX_ID_SIZE);
    out_send(c, to, &message);
}

/* A message with several signers comes from a merge, whose batch has to stay in one block. If its last
 * transaction was here before, it is going round in a circle. */
static bool is_new_batch(struct consensus *c, const struct message *message)
{
    for (size_t i = 1; i < message->tx_count; i++)
        if (memcmp(message->txs[i]->node_key, message->txs[0]->node_key, TX_KEY_SIZE) != 0)
            return !passed_find(c, message->txs[message->tx_count - 1]->id);
    return false;
}

/* Takes a transaction out of a message, or leaves it. True: it is for the producer, who is another one. */
static bool receive_tx(struct consensus *c, uint32_t from, struct tx **taken, bool in_batch)
{
    struct tx *tx = *taken;
    uint64_t height;
    uint32_t index;
    struct pending_item *same = pending_find(c->pending, tx->id);
    bool from_origin = memcmp(tx->node_key, c->nodes[from].key, TX_KEY_SIZE) == 0;
    if (same) {
        if (same->from && from_origin)
            same->from = from + 1;
        same->tx->sent_height = MAX(same->tx->sent_height, tx->sent_height);
        return false;
    }
    if (c->chain_ops->place_of_tx(c->store, tx->id, &height, &index, NULL) == 0)
        return false;
    uint32_t signer = node_find(c, tx->node_key);
    if (signer == NO_NODE || !node_is_registered(c, signer)) {
        reject_send(c, from, tx->id, ERR_FORBIDDEN,
                    "the transaction is not signed by a validator of this chain");
        return false;
    }
    /* Clocks differ, and so do views of who produces; but nothing goes round in circles. If this node is
     * about to, the sender was early, and is asked again. */
    if (c->producer != c->self) {
        bool passes = (from_origin || in_batch) && is_forwarded(c) && c->producer != from;
        passed_note(c, from, passes ? c->producer : NO_NODE, tx->id);
        return passes;
    }
    struct pending_item item = {.tx = tx, .from = from + 1, .since_us = c->now_us};
    if (pending_add_item(c->pending, &item, NULL) == 0)
        *taken = NULL;
    return false;
}

void receive_txs(struct consensus *c, uint32_t from, struct message *message)
{
    struct tx *passed_on[MESSAGE_TXS_MAX];
    size_t count = 0;
    producer_update(c); /* who it was in the step before, which may be long ago, says nothing */
    bool in_batch = is_new_batch(c, message);
    for (size_t i = 0; i < message->tx_count; i++)
        if (receive_tx(c, from, &message->txs[i], in_batch))
            passed_on[count++] = message->txs[i];
    send_txs(c, c->producer, passed_on, count);
}

void receive_again(struct consensus *c, uint32_t from, const struct message *message)
{
    for (size_t i = 0; i < message->hash_count; i++) {
        struct pending_item *item = pending_find(c->pending, message->hashes[i]);
        if (item && item->sent_to == from + 1 && !is_handed_on(c, item))
            send_again(c, item);
    }
}

/* ---- this node is no validator any more ---- */

static bool is_refused(void *arg, const struct pending_item *item)
{
    struct consensus *c = arg;
    const struct submitter to = submitter_of(item);
    if (item->from == 0 && !answer_if_in_chain(c, &to))
        answer_rejected(c, item->token, item->tx->id, ERR_FORBIDDEN, NOT_REGISTERED);
    return true;
}

/* It was one, so it is not on the way to become one: nobody will ever take its transactions. */
static bool is_removed(struct consensus *c)
{
    bool registered = node_is_registered(c, c->self);
    c->was_registered |= registered;
    return c->was_registered && !registered && !c->switching;
}

void pending_refuse(struct consensus *c)
{
    if (is_removed(c) && pending_count(c->pending) && !flight_is_rewind(c))
        pending_drop(c->pending, is_refused, c);
}

/* ---- rejections by the producer ---- */

static void reject_now(struct consensus *c, const uint8_t tx_id[TX_ID_SIZE], int code, const char *text)
{
    struct pending_item item, *waiting = pending_find(c->pending, tx_id);
    if (waiting && !waiting->from && !strcmp(text, UNBLOCKING_SEND_AGAIN)) {
        send_again(c, waiting);
        return;
    }
    if (!pending_remove(c->pending, tx_id, &item))
        return;
    if (code == ERR_UNAVAILABLE && !strcmp(text, CONSENSUS_UNCONFIRMED) && contact_defer(c, &item))
        return;
    const struct submitter to = submitter_of(&item);
    if (item.from == 0)
        answer_verdict(c, &to, code, text);
    else if (item.from != c->self + 1)
        reject_send(c, item.from - 1, item.tx->id, code, text);
    tx_free(item.tx);
}

void pending_refuse_staged(struct consensus *c)
{
    buf_auto struct buf ids = BUF_INIT;
    size_t place = 0;
    for (const struct pending_item *item; (item = pending_next(c->pending, &place));)
        if (item->tx->staged)
            buf_append(&ids, item->tx->id, TX_ID_SIZE);
    for (size_t at = 0; at < ids.len; at += TX_ID_SIZE)
        reject_now(c, (const uint8_t *)ids.data + at, ERR_UNAVAILABLE, CONSENSUS_UNCONFIRMED);
}

/* Whether it is built on something that a chain of that height does not have yet. */
static bool is_built_above(const struct consensus *c, const struct tx *tx, uint64_t height)
{
    for (size_t i = 0; height < c->head.height && i < tx->input_count; i++) {
        uint64_t at;
        uint32_t index;
        if (!c->chain_ops->place_of_tx(c->store, tx->inputs[i].tx_id, &at, &index, NULL) && at > height)
            return true;
    }
    return false;
}

/* The submitter of a staged transaction relies on a rejection as much as on an acknowledgement. */
static bool is_outdated(const struct consensus *c, const struct tx *tx, const struct message *reject)
{
    return tx->staged && reject->height < c->head.height && chain_has(c, reject->height, reject->hash) &&
           pace_quorum_is_live(c);
}

/* The submitter of what "already exists" can see what exists once the block is here. */
void receive_reject(struct consensus *c, uint32_t from, struct message *message)
{
    struct pending_item *item = pending_find(c->pending, message->tx_id);
    if (!item)
        passed_return(c, from, message);
    if (!item || item->sent_to != from + 1)
        return;
    /* A producer that lags refuses what holds, and what the one before it may be including. */
    if (is_built_above(c, item->tx, message->height) || is_outdated(c, item->tx, message)) {
        send_again(c, item);
        return;
    }
    if (!flight_is_rewind(c) && chain_has(c, message->height, message->hash)) {
        reject_now(c, message->tx_id, message->code, message->text);
        return;
    }
    if (c->held_count == HELD_MAX)
        return;
    c->held = mem_reallocarray(c->held, c->held_count + 1, sizeof(*c->held));
    struct held *held = &c->held[c->held_count++];
    *held = (struct held){.code = message->code, .text = message->text, .height = message->height};
    memcpy(held->tx_id, message->tx_id, TX_ID_SIZE);
    memcpy(held->hash, message->hash, HASH_SIZE);
    message->text = NULL;
}

/* A rejection that belongs to a branch that was given up says nothing: the transaction waits on. */
void held_release(struct consensus *c)
{
    size_t kept = 0;
    for (size_t i = 0; i < c->held_count; i++) {
        struct held held = c->held[i];
        bool here = chain_has(c, held.height, held.hash);
        if (!here && c->head.height < held.height + 16) {
            c->held[kept++] = held;
            continue;
        }
        struct pending_item *item = pending_find(c->pending, held.tx_id);
        if (here)
            reject_now(c, held.tx_id, held.code, held.text);
        else if (item)
            item->sent_to = 0;
        c->forward_due = true;
        free(held.text);
    }
    c->held_count = kept;
}
