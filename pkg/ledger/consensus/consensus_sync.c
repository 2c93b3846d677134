/* Fetches what this node lacks from peers, and serves their requests. See consensus_internal.h. */
#include "consensus/consensus_internal.h"

#include "base/mem.h"
#include "consensus/backlog.h"

#include <string.h>

#define BODIES_QUEUED_MAX 256 /* while more blocks wait to be written, none are asked for */
#define LOCATOR_DENSE 32
#define LOCATOR_TIPS 6
#define ASK_METERED_US 30000000 /* instead of ASK_US: asking again would send the same blocks twice */
#define SEND_METERED_BYTES_MAX (128u << 10) /* votes and sync frames wait behind an answer */

/* ---- who has what ---- */

static bool have_update(struct consensus *c, struct node *n)
{
    const struct fork_node *node = c->tree ? fork_choice_find(c->tree, n->have) : NULL;
    if (node) {
        clock_heard(c, fork_node_block(node)->time_us);
        tree_release(c, n->have); /* the peer has applied it */
    }
    if (node)
        n->common_height = fork_node_block(fork_node_common(node, tree_head(c)))->height;
    else if (chain_has(c, n->have_height, n->have))
        n->common_height = n->have_height;
    else
        return n->have_known = false;
    n->caught_up |= n->common_height + READY_BLOCKS >= c->head.height;
    return n->have_known = true;
}

void sync_note_have(struct consensus *c, uint32_t node, uint64_t height, const uint8_t hash[HASH_SIZE],
                    bool ask_now)
{
    struct node *n = &c->nodes[node];
    bool was_known = n->have_known || n->have_height == 0;
    n->have_height = height;
    memcpy(n->have, hash, HASH_SIZE);
    if (have_update(c, n))
        return;
    if (node_votes(c, node))
        c->spread.block_us = c->now_us;
    if (was_known)
        n->unknown_since_us = c->now_us;
    if (ask_now)
        sync_ask_chain(c, node);
}

void sync_head_changed(struct consensus *c)
{
    for (uint32_t i = 0; i < c->node_count; i++)
        if (c->nodes[i].up && c->nodes[i].have_height)
            have_update(c, &c->nodes[i]);
}

/* What peers were told and given was of another branch. */
void sync_rewound(struct consensus *c)
{
    for (uint32_t i = 0; i < c->node_count; i++) {
        c->nodes[i].told_height = UINT64_MAX;
        c->nodes[i].answered_height = c->nodes[i].overdue_height = 0;
    }
    sync_head_changed(c);
}

static void have_send(struct consensus *c, uint32_t to)
{
    struct message message = {.type = MESSAGE_HAVE, .height = c->head.height};
    memcpy(message.hash, c->head.hash, HASH_SIZE);
    c->nodes[to].told_height = c->head.height;
    out_send(c, to, &message);
}

static bool has_signed(const struct block *block, const uint8_t key[TX_KEY_SIZE])
{
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        if (memcmp(key, block->txs[i]->node_key, TX_KEY_SIZE) == 0)
            return true;
    return false;
}

/* Whether answers, or the next block, wait to hear from this node that the head is durable. Its producer
 * hears of it from those who accepted the transactions: if their disks are slow, it goes on after BATCH_US.
 */
static bool is_concerned(const struct consensus *c, uint32_t node, const struct block *block)
{
    const uint8_t *key = c->nodes[node].key;
    if (block->header.flags & BLOCK_STAGED) /* it is final, so no round follows in which to tell the rest */
        return true;
    if (has_signed(block, key))
        return true;
    if (memcmp(key, block->header.producer, TX_KEY_SIZE) == 0)
        return has_signed(block, c->nodes[c->self].key);
    return node == c->producer;
}

/* The nodes that accepted the transactions may be waiting for a quorum of the voters to have them. */
static void have_send_indirect(struct consensus *c, const struct block *block)
{
    if (c->direct_count == c->peers_up || !node_votes(c, c->self))
        return;
    for (uint32_t i = 0; i < block->header.tx_count; i++) {
        uint32_t signer = node_find(c, block->txs[i]->node_key);
        if (signer != NO_NODE && c->nodes[signer].indirect && c->nodes[signer].told_height != c->head.height)
            have_send(c, signer);
    }
}

void sync_have(struct consensus *c, const struct block *block)
{
    for (uint32_t i = 0; i < c->direct_count; i++) {
        uint32_t node = c->direct[i];
        uint64_t told = c->nodes[node].told_height;
        if (is_concerned(c, node, block) || told > c->head.height || c->head.height - told >= HAVE_BLOCKS)
            have_send(c, node);
    }
    have_send_indirect(c, block);
}

void sync_have_rest(struct consensus *c)
{
    for (uint32_t i = 0; i < c->direct_count; i++)
        if (c->nodes[c->direct[i]].told_height != c->head.height)
            have_send(c, c->direct[i]);
}

/* Whoever makes blocks may be gone in the middle of sending one: nobody else sends it unasked. */
void sync_peer_down(struct consensus *c, uint32_t node)
{
    c->spread.resends = 0; /* this, and not overload, may be why transactions wait */
    if (node != c->producer && node != node_find(c, c->head.producer))
        return;
    c->lost_us = c->now_us;
    sync_have_rest(c);
}

/* How long what was announced has to come by itself. */
static int64_t patience(const struct consensus *c)
{
    return c->lost_us && c->now_us - c->lost_us < LOST_US ? 0 : ASK_LATER_US;
}

void sync_status(struct consensus *c, uint32_t to)
{
    tree_ensure(c);
    struct message message = {.type = MESSAGE_STATUS,
                              .height = c->head.height,
                              .finalized = *finality_finalized(c->finality),
                              .justified = *finality_justified(c->finality),
                              .finalized_height = c->final_height};
    memcpy(message.hash, c->head.hash, HASH_SIZE);
    c->nodes[to].told_height = c->head.height;
    out_send(c, to, &message);
}

void sync_peer_up(struct consensus *c, uint32_t node)
{
    struct node *n = &c->nodes[node];
    n->have_height = n->final_height = 0;
    n->have_known = false;
    n->silent_until_us = n->lags_since_us = 0;
    n->asked_until_us = n->avoid_until_us = 0;
    n->answered_height = n->overdue_height = 0;
    memset(n->newest, 0, HASH_SIZE);
    memset(n->cast, 0, sizeof(n->cast));
    stage_peer_up(c);
    distance_peer_up(c, node);
    if (n->indirect)
        return;
    c->recovery.since_us = c->now_us;
    sync_status(c, node);
    votes_send(c, node, true);
    proofs_send(c, node);
}

void receive_have(struct consensus *c, uint32_t from, const struct message *message)
{
    sync_note_have(c, from, message->height, message->hash, false);
    answers_release(c);
}

/* If the answer was of use, the next question follows. */
void receive_end(struct consensus *c, uint32_t from, const struct message *message)
{
    struct node *n = &c->nodes[from];
    bool asked = n->asked_until_us > 0;
    n->lacked = false;
    n->asked_until_us = 0;
    if (asked && !n->progress)
        n->avoid_until_us = c->now_us + ASK_US;
    else if (n->brought) /* late, since this node is slow to read */
        n->avoid_until_us = 0;
    n->brought = 0;
    sync_note_have(c, from, message->height, message->hash, asked && n->progress);
    if (n->have_known && c->asked_of == from)
        c->asked_of = NO_NODE;
    answers_release(c);
}

/* Less than 0: what that peer knows to be final or justified is older than what this node does. */
static int status_compare(const struct consensus *c, const struct message *message)
{
    const struct checkpoint *finalized = finality_finalized(c->finality);
    const struct checkpoint *justified = finality_justified(c->finality);
    if (message->justified.round != justified->round)
        return message->justified.round < justified->round ? -1 : 1;
    if (message->finalized.round != finalized->round)
        return message->finalized.round < finalized->round ? -1 : 1;
    return 0;
}

/* Whoever is behind in what is final has missed votes; they are not said again by those for whom all is
 * final. Who is ahead learns from the answer what to send. */
void receive_status(struct consensus *c, uint32_t from, const struct message *message)
{
    if (c->nodes[from].indirect) { /* a voter asks whether this node could take a seat */
        have_send(c, from);
        return;
    }
    pace_note_status(c, message);
    c->nodes[from].has_reported = true;
    c->nodes[from].justified_round = message->justified.round;
    c->nodes[from].final = message->finalized;
    c->nodes[from].final_height = message->finalized_height;
    sync_note_have(c, from, message->height, message->hash, true);
    answers_release(c);
    if (c->alone || !c->tree)
        return;
    int order = status_compare(c, message);
    if (order < 0)
        votes_send(c, from, true);
    else if (order > 0 && c->nodes[from].status_round != c->round) {
        c->nodes[from].status_round = c->round;
        sync_status(c, from);
    }
}

/* ---- asking ---- */

static int64_t answer_deadline(const struct consensus *c, const struct node *n)
{
    return c->now_us + (n->metered ? ASK_METERED_US : ASK_US) + n->distance_us;
}

/* Whether a question to this peer has to wait for another. One over a metered link delays no faster one. */
static bool is_asking(const struct consensus *c, const struct node *next)
{
    for (uint32_t i = 0; i < c->direct_count; i++)
        if (c->nodes[c->direct[i]].asked_until_us > c->now_us &&
            (next->metered || !c->nodes[c->direct[i]].metered))
            return true;
    return false;
}

static bool has_unmetered_quorum(const struct consensus *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->node_count; i++)
        count +=
            node_is_live(c, i) && !node_is_metered(c, i) && membership_has(&c->sets[c->head_set]->acting, i);
    return count >= consensus_quorum(c);
}

/* A validator has more than so many blocks beyond our head that are not known here: who makes blocks now
 * makes them in vain. One that does not send what it announces does not count, nor does a metered one whose
 * branch the others outvote. */
bool sync_is_behind(const struct consensus *c, uint64_t blocks)
{
    for (uint32_t i = 0; i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        if (!n->have_known && n->have_height > c->head.height + blocks && n->avoid_until_us <= c->now_us &&
            node_is_registered(c, c->direct[i]) &&
            !(n->metered && n->final_height <= c->final_height && has_unmetered_quorum(c)))
            return true;
    }
    return false;
}

bool consensus_has_metered_backlog(const struct consensus *c, const uint8_t key[TX_KEY_SIZE])
{
    uint64_t final_height = 0, unmetered_height = 0;
    for (uint32_t i = 0; i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        if (n->have_known)
            continue;
        if (!n->metered && n->final_height > unmetered_height)
            unmetered_height = n->final_height;
        if (n->metered && !memcmp(n->key, key, TX_KEY_SIZE) && node_is_registered(c, c->direct[i]))
            final_height = n->final_height;
    }
    return final_height > c->final_height + READY_BLOCKS && final_height > unmetered_height + READY_BLOCKS;
}

/* An answer that is coming in is waited for: another peer would send the same again. */
void sync_brought(struct consensus *c, uint32_t node)
{
    struct node *n = &c->nodes[node];
    c->spread.block_us = c->now_us;
    if (n->brought == SEND_BLOCKS_MAX)
        return;
    n->brought++;
    if (n->asked_until_us)
        n->asked_until_us = answer_deadline(c, n);
}

/* Who does not answer is left alone for a while. */
static void question_expire(struct consensus *c, struct node *n)
{
    if (n->asked_until_us == 0 || n->asked_until_us > c->now_us)
        return;
    n->asked_until_us = 0;
    if (!n->progress)
        n->avoid_until_us = c->now_us + UNAVAILABLE_US;
}

/* Blocks that wait to be written come first. Those of a branch that is not chosen yet do not count: it may be
 * chosen only when all of it is known. */
static bool has_enough(const struct consensus *c)
{
    return c->advancing && c->body_count > BODIES_QUEUED_MAX;
}

static const struct fork_node *ancestor(const struct fork_node *node, uint64_t steps)
{
    uint64_t height = fork_node_block(node)->height;
    return fork_node_at_height(node, height > steps ? height - steps : 0);
}

/* The lowest block of this chain that stands on shared and that the peer was asked about in vain. */
static const struct fork_node *foreign_block(const struct consensus *c, const struct fork_node *shared)
{
    const struct fork_node *head = tree_head(c);
    for (size_t i = c->asked_count; i-- > 0;) {
        const struct fork_node *node = fork_choice_find(c->tree, c->asked[i]);
        if (node && node != shared && fork_node_leads_to(shared, node) && fork_node_leads_to(node, head))
            return node;
    }
    return head;
}

/* The peer's chain leaves this one somewhere above a block that both have: names blocks at equal distances
 * from there up to where it has left it for sure. */
static size_t locate_fork(const struct consensus *c, const struct fork_node *shared,
                          uint8_t (*hashes)[HASH_SIZE])
{
    const struct fork_node *node = foreign_block(c, shared);
    uint64_t low = fork_node_block(shared)->height, distance = fork_node_block(node)->height - low;
    uint64_t step = distance / LOCATOR_DENSE + 1;
    size_t count = 0;
    for (; fork_node_block(node)->height > low; node = ancestor(node, step))
        memcpy(hashes[count++], fork_node_block(node)->hash, HASH_SIZE);
    return count;
}

/* Names blocks from one back to the root: the first dense ones one by one, then in growing steps. */
static size_t locate_back(const struct consensus *c, const struct fork_node *node, size_t dense,
                          uint8_t (*hashes)[HASH_SIZE], size_t max)
{
    const struct fork_node *root = fork_choice_root(c->tree);
    size_t count = 0;
    for (uint64_t step = 1; node != root && count < max - 1; step *= count < dense ? 1 : 2) {
        memcpy(hashes[count++], fork_node_block(node)->hash, HASH_SIZE);
        node = ancestor(node, step);
    }
    memcpy(hashes[count++], fork_node_block(root)->hash, HASH_SIZE);
    return count;
}

/* Names the ends of the branches that grew last, but for the head and one other. If the peer has one of them,
 * it goes on where another one, or an earlier connection, has stopped. */
static size_t locate_tips(const struct consensus *c, const struct fork_node *but,
                          uint8_t (*hashes)[HASH_SIZE])
{
    const struct fork_node *head = tree_head(c);
    size_t count = 0;
    for (const struct fork_node *tip = NULL;
         count < LOCATOR_TIPS && (tip = fork_choice_next_tip(c->tree, tip));)
        if (tip != head && tip != but)
            memcpy(hashes[count++], fork_node_block(tip)->hash, HASH_SIZE);
    return count;
}

/*
 * What a question names, the newest first; the answer are the blocks behind the first one that the peer has.
 * After the tips it begins at the newest block that the peer is known to have, when that is on another
 * branch: one that is fetched piece by piece may well be shorter than this node's own for a while. Else at
 * the head.
 *
 * An answer may hold only what is known here already, when the branches part far above the block that it
 * begins at. The next question then asks where they part, from the answer's last block up. So each answer
 * brings a new block, or shows a later one to be shared, or says that there is nothing more.
 */
static size_t locator(const struct consensus *c, uint32_t node, uint8_t (*hashes)[HASH_SIZE])
{
    const struct node *peer = &c->nodes[node];
    const struct fork_node *newest = fork_choice_find(c->tree, peer->newest), *head = tree_head(c);
    bool apart = newest && !fork_node_leads_to(newest, head);
    /* That a snapshot is needed shows only in what a peer says of this chain. */
    size_t count = peer->lacked ? 0 : locate_tips(c, newest, hashes);
    if (apart || !newest || c->asked_of != node || !peer->progress)
        return count + locate_back(c, apart ? newest : head, LOCATOR_DENSE - count, hashes + count,
                                   MESSAGE_LOCATOR_MAX - count);
    count += locate_fork(c, newest, hashes + count);
    return count + locate_back(c, newest, 1, hashes + count, MESSAGE_LOCATOR_MAX - count);
}

void sync_ask_chain(struct consensus *c, uint32_t node)
{
    struct node *n = &c->nodes[node];
    if (n->indirect || is_asking(c, n) || n->avoid_until_us > c->now_us || has_enough(c))
        return;
    tree_ensure(c);
    uint8_t hashes[MESSAGE_LOCATOR_MAX][HASH_SIZE];
    struct message message = {.type = MESSAGE_GET_CHAIN, .hashes = hashes};
    message.hash_count = locator(c, node, hashes);
    memcpy(c->asked, hashes, sizeof(hashes[0]) * message.hash_count);
    c->asked_count = message.hash_count;
    c->asked_of = node;
    n->asked_until_us = answer_deadline(c, n);
    n->progress = false;
    n->brought = 0;
    out_send(c, node, &message);
}

/* Of a peer that is known to have what stands on it; else of any. */
void sync_ask_blocks(struct consensus *c, const struct fork_node *last, uint8_t (*hashes)[HASH_SIZE],
                     size_t count)
{
    uint32_t chosen = NO_NODE;
    for (uint32_t i = 0; i < c->direct_count; i++) {
        if (c->nodes[c->direct[i]].lacks_until_us > c->now_us)
            continue;
        const struct fork_node *have = fork_choice_find(c->tree, c->nodes[c->direct[i]].have);
        if (chosen == NO_NODE || (have && fork_node_leads_to(last, have)))
            chosen = c->direct[i];
    }
    if (chosen == NO_NODE)
        return;
    struct message message = {.type = MESSAGE_GET_BLOCKS, .hashes = hashes, .hash_count = count};
    out_send(c, chosen, &message);
}

/* What was announced and has not come by itself is asked for. */
void sync_tick(struct consensus *c)
{
    for (uint32_t i = 0; i < c->direct_count; i++) {
        struct node *n = &c->nodes[c->direct[i]];
        question_expire(c, n);
        lag_note(c, n);
        if (n->have_known || n->have_height == 0 || have_update(c, n))
            continue;
        if (c->now_us - n->unknown_since_us >= patience(c))
            sync_ask_chain(c, c->direct[i]);
    }
}

/* When the question under way, to whatever peer, has been answered or given up. */
static int64_t answer_due(const struct consensus *c)
{
    int64_t due = INT64_MAX;
    for (uint32_t i = 0; i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        if (n->asked_until_us > c->now_us && n->asked_until_us < due)
            due = n->asked_until_us;
    }
    return due;
}

int64_t sync_wake(const struct consensus *c)
{
    int64_t wake = INT64_MAX, due = answer_due(c);
    for (uint32_t i = 0; i < c->direct_count; i++) {
        const struct node *n = &c->nodes[c->direct[i]];
        if (n->have_known || n->have_height == 0)
            continue;
        int64_t at = n->unknown_since_us + patience(c);
        if (n->avoid_until_us > at)
            at = n->avoid_until_us;
        if (due != INT64_MAX && at < c->now_us)
            at = due;
        if (has_enough(c))
            at = INT64_MAX;
        wake = at < wake ? at : wake;
    }
    return wake;
}

void receive_lack(struct consensus *c, uint32_t from, const struct message *message)
{
    struct node *n = &c->nodes[from];
    if (c->missing_since_us && memcmp(message->hash, c->missing, HASH_SIZE) == 0) {
        n->lacks_until_us = c->now_us + UNAVAILABLE_US; /* another may have it */
        missing_forget(c);
        c->head_stale = true;
        return;
    }
    n->lacked = true;
    n->asked_until_us = 0;
    n->avoid_until_us = c->now_us + UNAVAILABLE_US;
}

/* ---- answering ---- */

static bool send_block(struct consensus *c, uint32_t to, uint64_t height, size_t *bytes)
{
    struct message message = {.type = MESSAGE_BLOCK};
    if (c->chain_ops->block_at(c->store, height, &message.block, NULL) != 0)
        return false;
    *bytes += message.block->encoded_len;
    out_send(c, to, &message);
    message_free(&message);
    return true;
}

static void send_lack(struct consensus *c, uint32_t to, const uint8_t hash[HASH_SIZE])
{
    struct message message = {.type = MESSAGE_LACK, .height = c->final_height};
    memcpy(message.hash, hash, HASH_SIZE);
    out_send(c, to, &message);
}

/* Some ask from their head down each time, in steps that double after LOCATOR_DENSE blocks. What they have
 * may part from this chain further above the block that they and this node know than one answer reaches: then
 * they ask the same again, and are given what comes next. */
static uint64_t answer_from(const struct consensus *c, uint32_t to, size_t index, uint64_t height)
{
    uint64_t answered = c->nodes[to].answered_height;
    /* From the hash before, which is not known here. */
    uint64_t distance = index > LOCATOR_DENSE ? UINT64_C(1) << (index - LOCATOR_DENSE) : 1;
    bool again = answered > height && answered - height < distance && answered < c->head.height;
    return again ? answered : height;
}

/* The blocks behind the first of the hashes that is on this chain, and then the head: who has not come to it
 * yet asks again. Where they are pruned, that hash at least: what the asker has up to there is not lost. */
void answer_chain(struct consensus *c, uint32_t to, const struct message *message)
{
    uint64_t height = 0;
    size_t i = 0, bytes = 0;
    while (i < message->hash_count &&
           c->chain_ops->height_of(c->store, message->hashes[i], &height, NULL) != 0)
        i++;
    if (i == message->hash_count) {
        send_lack(c, to, message->hashes[i - 1]);
        return;
    }
    height = answer_from(c, to, i, height);
    size_t bytes_max = c->nodes[to].metered ? SEND_METERED_BYTES_MAX : SEND_BYTES_MAX;
    for (size_t n = 0; n < SEND_BLOCKS_MAX && bytes < bytes_max && height < c->head.height; n++)
        if (!send_block(c, to, ++height, &bytes)) {
            send_lack(c, to, message->hashes[i]);
            return;
        }
    c->nodes[to].answered_height = height;
    struct message end = {.type = MESSAGE_END, .height = c->head.height};
    memcpy(end.hash, c->head.hash, HASH_SIZE);
    out_send(c, to, &end);
}

static bool send_any_block(struct consensus *c, uint32_t to, const uint8_t hash[HASH_SIZE], size_t *bytes)
{
    uint64_t height;
    if (c->chain_ops->height_of(c->store, hash, &height, NULL) == 0)
        return send_block(c, to, height, bytes);
    const struct block *body = body_find(c, hash);
    struct block *side = NULL;
    if (!body && c->chain_ops->side_block(c->store, hash, &side, NULL) != 0)
        return false;
    struct message message = {.type = MESSAGE_BLOCK, .block = side};
    if (body)
        message.block = (struct block *)body;
    *bytes += message.block->encoded_len;
    out_send(c, to, &message);
    block_free(side);
    return true;
}

void answer_blocks(struct consensus *c, uint32_t to, const struct message *message)
{
    size_t bytes = 0;
    for (size_t i = 0; i < message->hash_count && i < SEND_BLOCKS_MAX && bytes < SEND_BYTES_MAX; i++)
        if (!send_any_block(c, to, message->hashes[i], &bytes))
            send_lack(c, to, message->hashes[i]);
}
