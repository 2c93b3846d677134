/*
 * Programs: clients whose writes are staged, and whose reads pass a strict read index. Their history has to
 * be linearizable, and no node may show a write of theirs that does not stay. People's writes are part of
 * that history, unless their node was cut off and has warned them.
 */
#include "cluster.h"

#include "chain/wire.h"
#include "consensus/contact.h"
#include "consensus/holders.h"
#include "validator/upgrade.h"

#define GET_HEAD 0xf0 /* no message of the core begins so */
#define HEAD 0xf1

#define TRYING_US 5000000 /* after a start */

struct cluster_read {
    struct read_waiter waiter;
    struct cluster_place newest; /* that a program had been told of when the read began */
};

static bool has_place(const struct cluster_node *node, const struct cluster_place *place)
{
    return place->height < node->store.count &&
           !memcmp(node->store.chain[place->height].block->header.hash, place->hash, HASH_SIZE);
}

static struct cluster_place place_at(const struct cluster_node *node, uint64_t height)
{
    struct cluster_place place = {.height = height};
    memcpy(place.hash, node->store.chain[height].block->header.hash, HASH_SIZE);
    return place;
}

/* A Byzantine node can make others apply a block early, and a forced removal ends the single history. */
static bool is_guaranteed(const struct cluster_world *w)
{
    return w->o.programs && !w->o.liars && !w->o.lost && !w->had_majority;
}

/* ---- writes ---- */

bool cluster_may_stage(const struct cluster_world *w, struct cluster_node *node)
{
    if (!w->o.programs)
        return false;
    const struct state_store_ops *ops = state_mem_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(node->store.state);
    bool may = upgrade_level(ops, snapshot, NULL) >= PROGRAM_LEVEL_STAGED;
    ops->snapshot_end(snapshot);
    return may;
}

/* As ledger_confirm. */
static bool quorum_holds(const struct cluster_node *node, uint64_t height)
{
    struct consensus_validator validators[CLUSTER_NODES_MAX];
    size_t count = consensus_validators(node->core, validators, CLUSTER_NODES_MAX);
    uint32_t holders = 0;
    for (size_t i = 0; i < count; i++)
        holders += validators[i].acting && consensus_holds(node->core, validators[i].key, height);
    return holders >= consensus_quorum(node->core) || height <= consensus_quorum_final_height(node->core);
}

static void check_acknowledged(struct cluster_world *w, const struct cluster_node *node,
                               const struct cluster_submission *s)
{
    uint64_t height = s->height;
    w->stats.staged++;
    if (node->liar || node->majority)
        return;
    if (height > consensus_final_height(node->core))
        cluster_fail(w, "%s's write is acknowledged before it is final: block %ju of node %u",
                     s->staged == TX_STAGED ? "a program" : "a person", (uintmax_t)height, node->id);
    if (height > w->acknowledged.height && (s->staged != TX_STAGED || quorum_holds(node, height)))
        w->acknowledged = place_at(node, height);
    for (uint32_t i = 0; i < w->o.nodes; i++) /* a pause would hide a lag */
        if (i != node->id)
            cluster_read(w, &w->nodes[i]);
}

void cluster_programs_stepped(const struct cluster_world *w, struct cluster_node *node, int64_t steady_us)
{
    enum contact contact =
        w->o.programs ? contact_at(consensus_contact_deadline_us(node->core), steady_us) : CONTACT_QUORUM;
    if (contact == CONTACT_CUT_OFF || contact == CONTACT_WAIVED)
        node->alone = w->now;
}

void cluster_programs_answered(struct cluster_world *w, const struct cluster_node *node,
                               const struct cluster_submission *s)
{
    bool is_persons = s->staged == TX_STAGED_OR_ALONE, warns = is_persons && node->alone >= s->submitted;
    w->stats.warned += warns;
    if (warns && !w->had_majority && node->alone < node->started + TRYING_US)
        cluster_fail(w, "a node goes on alone before it has tried to reach the others: node %u", node->id);
    if (!warns && s->staged && !s->code)
        check_acknowledged(w, node, s);
}

void cluster_programs_applied(struct cluster_world *w, const struct cluster_node *node)
{
    const struct block *block = chain_store_head(&node->store);
    for (uint32_t i = 0; is_guaranteed(w) && i < block->header.tx_count; i++) {
        uint32_t index = cluster_submission_find(w, block->txs[i]->id);
        if (index != CLUSTER_NONE && w->submissions[index].staged == TX_STAGED) {
            const struct cluster_place place = place_at(node, block->header.height);
            buf_append(&w->shown, &place, sizeof(place));
            return;
        }
    }
}

void cluster_programs_settled(struct cluster_world *w)
{
    const struct cluster_place *shown = (const struct cluster_place *)w->shown.data;
    for (size_t i = 0; i < w->shown.len / sizeof(*shown); i++)
        if (!has_place(&w->nodes[0], &shown[i]))
            cluster_fail(w, "a program's write was shown and then rolled back: block %ju %s",
                         (uintmax_t)shown[i].height, cluster_short(shown[i].hash));
    for (uint32_t i = 0; is_guaranteed(w) && i < w->submission_count; i++) {
        const struct cluster_submission *s = &w->submissions[i];
        /* Only a removed node answers with ERR_FORBIDDEN here, and its API turns that into 503 too. */
        bool was_rejected = s->code && s->code != ERR_UNAVAILABLE && s->code != ERR_FORBIDDEN;
        if (s->staged == TX_STAGED && was_rejected && cluster_has_tx(&w->nodes[0], s->tx_id))
            cluster_fail(w, "a program's write was rejected, and is in the chain: %u", i);
    }
}

/* ---- reads, as ledger/read_barrier.c connects them ---- */

static bool chain_has(void *arg, uint64_t height, const uint8_t hash[HASH_SIZE])
{
    struct cluster_place place = {.height = height};
    memcpy(place.hash, hash, HASH_SIZE);
    return has_place(arg, &place);
}

static struct read_head head_of(const struct cluster_node *node)
{
    struct read_head head = {.height = node->store.count - 1, .merging = consensus_is_switching(node->core)};
    memcpy(head.hash, chain_store_head(&node->store)->header.hash, HASH_SIZE);
    return head;
}

static void send_frame(struct cluster_world *w, const struct cluster_node *node, uint32_t to, uint8_t type,
                       int64_t question)
{
    const struct read_head head = head_of(node);
    buf_auto struct buf bytes = BUF_INIT;
    wire_put_u8(&bytes, type);
    wire_put_u64(&bytes, (uint64_t)question);
    buf_append(&bytes, &head, sizeof(head));
    struct cluster_packet *packet = cluster_packet(node->id, bytes.data, bytes.len);
    cluster_send(w, node->id, to, packet);
    cluster_packet_drop(packet);
}

static void follow_voters(const struct cluster_world *w, struct cluster_node *node)
{
    struct consensus_validator all[CLUSTER_NODES_MAX];
    uint8_t keys[CLUSTER_NODES_MAX][TX_KEY_SIZE];
    size_t count = consensus_validators(node->core, all, CLUSTER_NODES_MAX), asked = 0;
    uint32_t needed = consensus_quorum(node->core);
    for (size_t i = 0; i < count; i++)
        if (all[i].acting && !memcmp(all[i].key, node->key, TX_KEY_SIZE))
            needed--;
        else if (all[i].acting && all[i].live)
            memcpy(keys[asked++], all[i].key, TX_KEY_SIZE);
    read_index_set_voters(&node->reads, (const void *)keys, asked, asked,
                          w->o.mutation == MUTATE_LOCAL_READ ? 0 : needed);
}

static void read_end(struct cluster_world *w, struct cluster_node *node, struct cluster_read *read)
{
    w->stats.reads += read->waiter.confirmed;
    if (read->waiter.confirmed && is_guaranteed(w) && read->newest.height && !has_place(node, &read->newest))
        cluster_fail(w, "a program's read misses an acknowledged write: block %ju at node %u",
                     (uintmax_t)read->newest.height, node->id);
    node->read_count--;
    free(read);
}

void cluster_reads_step(struct cluster_world *w, struct cluster_node *node)
{
    if (!node->read_count)
        return;
    follow_voters(w, node);
    node->reads.head = head_of(node);
    struct read_update update = read_index_step(&node->reads, w->now);
    for (size_t i = 0; update.question && i < node->reads.voter_count; i++) {
        uint32_t voter = cluster_node_of_key(w, node->reads.voters[i].key);
        if (voter != CLUSTER_NONE)
            send_frame(w, node, voter, GET_HEAD, update.question);
    }
    for (struct read_waiter *waiter = update.passed, *next; waiter; waiter = next) {
        next = waiter->next;
        read_end(w, node, (struct cluster_read *)waiter);
    }
    if (!node->read_count || (node->reads_wake_us > w->now && node->reads_wake_us <= update.wake_us))
        return;
    node->reads_wake_us = update.wake_us;
    cluster_at(w, update.wake_us - w->now,
               (struct cluster_event){.type = EVENT_READS, .node = node->id, .stamp = node->incarnation});
}

void cluster_read(struct cluster_world *w, struct cluster_node *node)
{
    if (!node->up || node->liar || !cluster_node_acts(node))
        return;
    struct cluster_read *read = mem_zalloc(sizeof(*read));
    read->newest = w->acknowledged;
    node->reads.has = chain_has;
    node->reads.arg = node;
    node->read_count++;
    read_index_begin(&node->reads, &read->waiter, (struct read_demand){.mode = READ_STRICT}, w->now);
    cluster_reads_step(w, node);
}

bool cluster_reads_receive(struct cluster_world *w, struct cluster_node *node,
                           const struct cluster_packet *packet)
{
    struct read_head head;
    if (!w->o.programs || packet->len != 1 + sizeof(uint64_t) + sizeof(head) || packet->bytes[0] < GET_HEAD)
        return false;
    int64_t question = (int64_t)wire_load_u64(packet->bytes + 1);
    memcpy(&head, packet->bytes + 1 + sizeof(uint64_t), sizeof(head));
    if (packet->bytes[0] == GET_HEAD) {
        send_frame(w, node, packet->from, HEAD, question);
    } else {
        read_index_hear(&node->reads, w->nodes[packet->from].key, question, &head);
        cluster_reads_step(w, node);
    }
    return true;
}

void cluster_reads_end(struct cluster_node *node)
{
    for (struct read_waiter *waiter = node->reads.queues[2 * READ_STRICT].first, *next; waiter;
         waiter = next) {
        next = waiter->next;
        free(waiter);
    }
    read_index_free(&node->reads);
    node->reads = (struct read_index){0};
    node->read_count = 0;
    node->reads_wake_us = 0;
}
