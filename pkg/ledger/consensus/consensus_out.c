/* Builds the update that a step returns, and tracks who waits for an answer. See consensus_internal.h. */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "consensus/holders.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

void out_begin(struct consensus *c)
{
    for (size_t i = 0; i < c->garbage_count; i++)
        free(c->garbage[i]);
    c->garbage_count = 0;
    c->answer_count = 0;
    c->send_count = 0;
    c->blame_count = 0;
}

void out_free(struct consensus *c)
{
    out_begin(c);
    for (size_t i = 0; i < c->held_count; i++)
        free(c->held[i].text);
    free(c->held);
    for (size_t i = 0; i < c->waiting_count; i++) {
        free(c->waiting[i].text);
        tx_free(c->waiting[i].rejected);
    }
    free(c->garbage);
    free(c->answers);
    free(c->sends);
    free(c->blames);
    free(c->waiting);
    free(c->aliases);
}

const void *out_keep(struct consensus *c, void *memory)
{
    if (c->garbage_count == c->garbage_cap) {
        c->garbage_cap = c->garbage_cap ? 2 * c->garbage_cap : 16;
        c->garbage = mem_reallocarray(c->garbage, c->garbage_cap, sizeof(*c->garbage));
    }
    c->garbage[c->garbage_count++] = memory;
    return memory;
}

/* bytes stay valid until the next step. */
static void send_add(struct consensus *c, uint32_t to, const void *bytes, size_t len)
{
    if (c->send_count == c->send_cap) {
        c->send_cap = c->send_cap ? 2 * c->send_cap : 16;
        c->sends = mem_reallocarray(c->sends, c->send_cap, sizeof(*c->sends));
    }
    struct consensus_send *send = &c->sends[c->send_count++];
    *send = (struct consensus_send){.bytes = bytes, .len = len};
    if (to != NO_NODE)
        send->to = out_keep(c, mem_dup(c->nodes[to].key, TX_KEY_SIZE));
}

static bool is_heard_by(const struct consensus *c, uint32_t to)
{
    return c->peers_up && (to == NO_NODE || c->nodes[to].up);
}

void out_send(struct consensus *c, uint32_t to, const struct message *message)
{
    if (!is_heard_by(c, to))
        return;
    struct buf bytes = BUF_INIT;
    message_encode(&bytes, message);
    size_t len = bytes.len;
    send_add(c, to, out_keep(c, buf_steal(&bytes)), len);
}

void out_send_encoded(struct consensus *c, uint32_t to, const struct buf *message)
{
    if (is_heard_by(c, to))
        send_add(c, to, out_keep(c, mem_dup(message->data, message->len)), message->len);
}

void out_blame(struct consensus *c, uint32_t node, bool proof, const char *reason)
{
    if (node == NO_NODE || node == c->self)
        return;
    c->blames = mem_reallocarray(c->blames, c->blame_count + 1, sizeof(*c->blames));
    c->blames[c->blame_count++] =
        (struct consensus_blame){.peer = out_keep(c, mem_dup(c->nodes[node].key, TX_KEY_SIZE)),
                                 .proof = proof,
                                 .reason = out_keep(c, mem_strdup(reason))};
}

static struct consensus_answer *answer_add(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE])
{
    if (c->answer_count == c->answer_cap) {
        c->answer_cap = c->answer_cap ? 2 * c->answer_cap : 64;
        c->answers = mem_reallocarray(c->answers, c->answer_cap, sizeof(*c->answers));
    }
    struct consensus_answer *answer = &c->answers[c->answer_count++];
    *answer = (struct consensus_answer){.token = token, .message = ""};
    memcpy(answer->tx_id, tx_id, TX_ID_SIZE);
    return answer;
}

/* Those who submitted the same transaction, too, are answered as the first one was. */
static void answer_finish(struct consensus *c, size_t index)
{
    for (size_t i = 0; i < c->alias_count;) {
        if (memcmp(c->aliases[i].tx_id, c->answers[index].tx_id, TX_ID_SIZE) != 0) {
            i++;
            continue;
        }
        struct consensus_answer *other = answer_add(c, c->aliases[i].token, c->aliases[i].tx_id);
        void *token = other->token;
        *other = c->answers[index];
        other->token = token;
        c->aliases[i] = c->aliases[--c->alias_count];
    }
}

void answer_alias(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE])
{
    if (c->alias_count == c->alias_cap) {
        c->alias_cap = c->alias_cap ? 2 * c->alias_cap : 8;
        c->aliases = mem_reallocarray(c->aliases, c->alias_cap, sizeof(*c->aliases));
    }
    struct alias *alias = &c->aliases[c->alias_count++];
    alias->token = token;
    memcpy(alias->tx_id, tx_id, TX_ID_SIZE);
}

void answer_rejected(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE], int code,
                     const char *message)
{
    struct consensus_answer *answer = answer_add(c, token, tx_id);
    answer->code = code;
    answer->message = out_keep(c, mem_strdup(message ? message : ""));
    answer_finish(c, c->answer_count - 1);
}

/* Whether the chain's block of that height is on the disk, and is not being reverted. */
static bool is_durable(const struct consensus *c, uint64_t height)
{
    return height <= c->head.height && !flight_reverts(c, height);
}

static void answer_give(struct consensus *c, void *token, const uint8_t tx_id[TX_ID_SIZE], uint64_t height,
                        uint64_t rv)
{
    assert(is_durable(c, height));
    struct consensus_answer *answer = answer_add(c, token, tx_id);
    answer->height = height;
    answer->rv = rv;
    answer_finish(c, c->answer_count - 1);
}

/* Whether a connected peer can be expected to store the next block soon. */
static bool is_waited_for(const struct consensus *c, const struct node *n)
{
    if (n->indirect || n->traits.stuck)
        return false;
    /* Over a metered link, even its first report may be far away. */
    return n->caught_up || !(n->metered || lag_is_catching_up(c, n));
}

/* Up to which block of the current chain nothing is lost when this node's disk is: the newest that another
 * live validator has, too; the head when there is none to wait for. */
uint64_t answers_safe_height(const struct consensus *c)
{
    if (c->alone)
        return c->head.height;
    uint64_t safe = c->final_height;
    bool others = false;
    for (size_t i = 0; i < c->registry_count; i++) {
        uint32_t node = node_find(c, c->registry[i].key);
        if (node == NO_NODE || node == c->self || !c->nodes[node].up)
            continue;
        others |= is_waited_for(c, &c->nodes[node]);
        if (c->nodes[node].have_known && c->nodes[node].common_height > safe)
            safe = c->nodes[node].common_height;
    }
    return others ? safe : c->head.height;
}

/* Whether a voter is one of those from whom a quorum of copies is expected. */
static bool is_in_sync(const struct consensus *c, uint32_t node)
{
    const struct node *n = &c->nodes[node];
    return node_is_live(c, node) && !n->traits.stuck && !node_is_metered(c, node) &&
           n->common_height >= n->overdue_height && (n->indirect || is_waited_for(c, n));
}

/* Up to where the chain has enough copies. */
struct copies {
    uint64_t quorum; /* a quorum of the voters has it, so that the read index finds it */
    /* The same, unless no quorum is in sync. Then all of a majority's voters have it, and on any other side
     * it is the head. */
    uint64_t expected;
};

static struct copies count_copies(const struct consensus *c)
{
    uint64_t lacking[REGISTRY_MAX], side_height = c->head.height;
    uint32_t count = 0, in_sync = 0;
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        const struct node *n = &c->nodes[m->place];
        if (!node_votes(c, m->place))
            continue;
        bool self = m->place == c->self;
        uint64_t height = self ? c->head.height : n->up && n->have_known ? n->common_height : 0;
        height = MAX(height, consensus_quorum_final_height(c));
        lacking[count++] = c->head.height - height;
        if (self || is_in_sync(c, m->place)) {
            in_sync++;
            side_height = MIN(side_height, height);
        }
    }
    struct copies copies = {.quorum = c->head.height - pace_least_of_quorum(c, lacking, count)};
    copies.expected = in_sync >= consensus_quorum(c) ? copies.quorum
                      : c->majority                  ? side_height
                                                     : c->head.height;
    return copies;
}

static int64_t patience_us(const struct consensus *c)
{
    return QUORUM_PATIENCE_US + 2 * pace_distance_us(c);
}

static bool is_overdue(const struct consensus *c, const struct waiting *w)
{
    return llabs(c->now_us - w->since_us) >= patience_us(c);
}

/* A voter that is connected but stores nothing delays one write, and not all of them. */
static void note_overdue(struct consensus *c, const struct waiting *oldest)
{
    if (!is_overdue(c, oldest))
        return;
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        struct node *n = &c->nodes[m->place];
        if (!n->have_known || n->common_height < oldest->height)
            n->overdue_height = MAX(oldest->height, n->common_height + 1);
    }
}

bool consensus_holds(const struct consensus *c, const uint8_t key[TX_KEY_SIZE], uint64_t height)
{
    uint32_t node = node_find(c, key);
    if (node == NO_NODE)
        return false;
    const struct node *n = &c->nodes[node];
    return node == c->self || (n->up && n->have_known && n->common_height >= height);
}

uint64_t consensus_quorum_final_height(const struct consensus *c)
{
    return c->final_height - (c->tree && !c->alone && fork_node_block(fork_choice_root(c->tree))->staged);
}

bool consensus_claims_majority(const struct consensus *c, uint64_t height)
{
    const struct fork_node *head = tree_head(c);
    return head && fork_node_claim_height(head) >= (height ?: 1);
}

static struct waiting *waiting_add(struct consensus *c, const struct submitter *to, uint64_t height)
{
    if (c->waiting_count == c->waiting_cap) {
        c->waiting_cap = c->waiting_cap ? 2 * c->waiting_cap : 64;
        c->waiting = mem_reallocarray(c->waiting, c->waiting_cap, sizeof(*c->waiting));
    }
    struct waiting *waiting = &c->waiting[c->waiting_count++];
    *waiting =
        (struct waiting){.token = to->token, .height = height, .since_us = c->now_us, .staged = to->staged};
    memcpy(waiting->tx_id, to->tx_id, TX_ID_SIZE);
    return waiting;
}

void answer_included(struct consensus *c, const struct submitter *to, uint64_t height, uint64_t rv)
{
    if (c->alone)
        answer_give(c, to->token, to->tx_id, height, rv);
    else
        waiting_add(c, to, height)->rv = rv;
}

/* A staged block of another branch may have the transaction, and prevail over a head that is not final. */
void answer_verdict(struct consensus *c, const struct submitter *to, int code, const char *text)
{
    if (answer_if_in_chain(c, to))
        return;
    if (to->staged && code != ERR_UNAVAILABLE && stage_has_tx(c, to->tx_id)) {
        answer_rejected(c, to->token, to->tx_id, ERR_UNAVAILABLE, CONSENSUS_UNCONFIRMED);
        return;
    }
    if (!to->staged || code == ERR_UNAVAILABLE || c->final_height == c->head.height) {
        answer_rejected(c, to->token, to->tx_id, code, text);
        return;
    }
    struct waiting *waiting = waiting_add(c, to, c->head.height);
    waiting->code = code;
    waiting->text = mem_strdup(text);
    if (to->staged == TX_STAGED_OR_ALONE && to->tx)
        waiting->rejected = submission_copy(to->tx, to->staged);
}

void answer_block_drop(struct consensus *c)
{
    block_free(c->answered_block);
    c->answered_block = NULL;
}

const struct block *answer_block(struct consensus *c, uint64_t height, struct err *err)
{
    const struct block *kept = c->answered_block;
    struct block_header header;
    struct block *block;
    if (kept && kept->header.height == height && !c->chain_ops->header_at(c->store, height, &header, NULL) &&
        !memcmp(header.hash, kept->header.hash, HASH_SIZE))
        return kept;
    answer_block_drop(c);
    if (!c->chain_ops->block_at(c->store, height, &block, err))
        c->answered_block = block;
    return c->answered_block;
}

bool answer_if_in_chain(struct consensus *c, const struct submitter *to)
{
    uint64_t height;
    uint32_t index, outputs = 0;
    if (c->chain_ops->place_of_tx(c->store, to->tx_id, &height, &index, NULL) != 0 || !is_durable(c, height))
        return false;
    const struct block *block = answer_block(c, height, NULL);
    struct block_header header;
    uint64_t rv = 0;
    if (block) {
        for (uint32_t i = 0; i < index && i < block->header.tx_count; i++)
            outputs += (uint32_t)block->txs[i]->output_count;
        rv = block_rv(block->header.time_us, outputs);
    } else if (c->chain_ops->header_at(c->store, height, &header, NULL) == 0) {
        rv = block_head_rv(&header); /* the body was pruned */
    }
    answer_included(c, to, height, rv);
    answers_release(c);
    return true;
}

enum outcome { OUTCOME_OPEN, OUTCOME_CONFIRMED, OUTCOME_UNCONFIRMED };

static enum outcome outcome_of(const struct consensus *c, const struct waiting *w,
                               const struct copies *copies)
{
    bool is_final = w->height <= c->final_height;
    if (w->staged == TX_STAGED && !is_final && !stage_is_waived(c))
        return pace_quorum_is_live(c) && !is_overdue(c, w) ? OUTCOME_OPEN : OUTCOME_UNCONFIRMED;
    if (w->staged == TX_STAGED_OR_ALONE && !contact_is_alone(c) && !(is_final && w->height <= copies->quorum))
        return llabs(c->now_us - w->since_us) < contact_patience_us(c) ? OUTCOME_OPEN : OUTCOME_UNCONFIRMED;
    return w->height <= copies->expected ? OUTCOME_CONFIRMED : OUTCOME_OPEN;
}

/* Returns whether it is answered. */
static bool waiting_answer(struct consensus *c, const struct waiting *w, const struct copies *copies)
{
    enum outcome outcome = outcome_of(c, w, copies);
    if (outcome == OUTCOME_OPEN)
        return false;
    if (outcome == OUTCOME_UNCONFIRMED)
        answer_rejected(c, w->token, w->tx_id, ERR_UNAVAILABLE, CONSENSUS_UNCONFIRMED);
    else if (w->code)
        answer_rejected(c, w->token, w->tx_id, w->code, w->text);
    else
        answer_give(c, w->token, w->tx_id, w->height, w->rv);
    free(w->text);
    tx_free(w->rejected);
    return true;
}

void answers_release(struct consensus *c)
{
    if (c->waiting_count == 0)
        return;
    note_overdue(c, &c->waiting[0]);
    struct copies copies = count_copies(c);
    copies.expected = MIN(copies.expected, answers_safe_height(c));
    size_t kept = 0;
    for (size_t i = 0; i < c->waiting_count; i++)
        if (!waiting_answer(c, &c->waiting[i], &copies))
            c->waiting[kept++] = c->waiting[i];
    c->waiting_count = kept;
}

/* While the head is not final, the rounds wake the node. */
int64_t answers_wake(const struct consensus *c)
{
    if (!c->waiting_count)
        return INT64_MAX;
    int64_t overdue_us = c->waiting[0].since_us + patience_us(c);
    int64_t given_up_us = c->waiting[0].since_us + contact_patience_us(c);
    return overdue_us > c->now_us ? overdue_us : given_up_us > c->now_us ? given_up_us : INT64_MAX;
}
