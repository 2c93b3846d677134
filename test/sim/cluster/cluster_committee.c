/* Worlds with a committee: its settings, the loss of its voters, and where it has to come to rest. */
#include "cluster.h"

#include "consensus/committee_plan.h"
#include "validator/upgrade.h"

#include <sodium.h>

#define ABSENT_S 2
#define LONGER_BLOCKS 5
#define NOTICE_US 4000000 /* a silent peer is noticed */
#define REPLACE_US 20000000

static struct committee settings_of(const struct cluster_world *w)
{
    struct committee committee = {.size = w->o.committee, .absent_s = ABSENT_S};
    hash_content(committee.seed, &w->o.seed, sizeof(w->o.seed));
    return committee;
}

void cluster_committee_setup(const struct cluster_world *w, struct tx *setup)
{
    const struct committee none = {0}, committee = settings_of(w);
    struct tx *parts[] = {upgrade_tx(w->o.programs ? PROGRAM_LEVEL : PROGRAM_LEVEL_COMMITTEE, 0, NULL),
                          committee_tx(&committee, &none)};
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        tx_add_output(setup, &parts[i]->outputs[0]);
        tx_free(parts[i]);
    }
}

static size_t load(const struct cluster_node *node, struct registry_validator **out)
{
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(node->store.state);
    size_t count = registry_load(out, state_mem_ops(), snapshot);
    state_mem_ops()->snapshot_end(snapshot);
    return count;
}

/* Liars may be refused by some nodes and not by others, so with them no particular draw is expected. */
bool cluster_committee_rests(const struct cluster_world *w, const struct cluster_node *node)
{
    mem_auto struct registry_validator *all = NULL;
    size_t count = load(node, &all);
    mem_auto struct candidate *candidates = mem_calloc(count + 1, sizeof(*candidates));
    for (size_t i = 0; i < count; i++) {
        uint32_t id = cluster_node_of_key(w, all[i].key);
        if (registry_changes_voters(&all[i]))
            return false;
        candidates[i] = (struct candidate){.name = all[i].name,
                                           .votes = registry_votes(&all[i]),
                                           .reachable = id != CLUSTER_NONE && w->nodes[id].up};
    }
    const struct committee committee = settings_of(w);
    size_t drawn = committee_draw(candidates, count, &committee);
    for (size_t i = 0; i < count && !w->o.liars; i++)
        if (candidates[i].votes != (i < drawn))
            return false;
    return true;
}

static bool votes(const struct cluster_node *seen_by, const struct cluster_node *node)
{
    mem_auto struct registry_validator *all = NULL;
    size_t count = load(seen_by, &all);
    const struct registry_validator *v = registry_find(all, count, node->key);
    return v && registry_votes(v);
}

static void await_rest(struct cluster_world *w, const struct cluster_node *node)
{
    int64_t until = w->now + w->o.slowness * REPLACE_US;
    while (!w->failed && w->now < until && !cluster_committee_rests(w, node))
        cluster_run(w, 100000);
    if (!w->failed && !cluster_committee_rests(w, node))
        cluster_fail(w, "an absent voter is not replaced");
}

static void separate_groups(struct cluster_world *w)
{
    for (uint32_t a = 0; a < w->o.nodes; a++)
        for (uint32_t b = 0; b < w->o.nodes; b++)
            if (a != b)
                cluster_block(w, a, b, w->group[a] != w->group[b]);
}

/* Every node writes, and only the writes of one group become final. */
static void check_sides(struct cluster_world *w, uint32_t final_group)
{
    mem_auto uint32_t *probes = mem_calloc(w->o.nodes, sizeof(*probes));
    cluster_run(w, NOTICE_US);
    for (uint32_t i = 0; i < w->o.nodes && !w->failed; i++)
        probes[i] = cluster_submit_create(w, &w->nodes[i]);
    cluster_run(w, w->o.slowness * NOTICE_US);
    for (uint32_t i = 0; i < w->o.nodes && !w->failed; i++) {
        const struct cluster_submission *probe = &w->submissions[probes[i]];
        if (probe->fate != FATE_INCLUDED)
            cluster_fail(w, "a live node does not answer: node %u in group %u", i, w->group[i]);
        else if (cluster_is_final_at(&w->nodes[i], probe->tx_id) != (w->group[i] == final_group))
            cluster_fail(w, "finality does not follow the committee: node %u in group %u", i, w->group[i]);
    }
}

/* A quorum of the voters fails one by one, and then returns together on a side of its own. */
static void lose_gradually(struct cluster_world *w)
{
    const struct cluster_node *survivor = w->nodes;
    while (votes(&w->nodes[0], survivor))
        survivor++;
    uint32_t left = finality_quorum(w->o.committee, false);
    for (uint32_t i = 0; i < w->o.nodes; i++) {
        w->group[i] = left && votes(survivor, &w->nodes[i]);
        left -= w->group[i];
    }
    for (uint32_t i = 0; i < w->o.nodes && !w->failed; i++)
        if (w->group[i]) {
            cluster_crash(w, &w->nodes[i], -1);
            await_rest(w, survivor);
        }
    separate_groups(w);
    for (uint32_t i = 0; i < w->o.nodes && !w->failed; i++)
        if (w->group[i])
            cluster_node_start(w, &w->nodes[i]);
    check_sides(w, 0);
}

/* All standby nodes are on one side, and each voter is alone. The branch of a single voter wins. */
static void lose_at_once(struct cluster_world *w)
{
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->group[i] = votes(&w->nodes[0], &w->nodes[i]) ? i + 1 : 0;
    separate_groups(w);
    check_sides(w, CLUSTER_NONE);
    struct cluster_node *standby = w->nodes;
    while (w->group[standby->id])
        standby++;
    for (int i = 0; i < LONGER_BLOCKS && !w->failed; i++) {
        cluster_submit_create(w, standby);
        cluster_run(w, 500000);
    }
    const struct block_header head = chain_store_head(&standby->store)->header;
    cluster_heal(w);
    cluster_run(w, w->o.slowness * REPLACE_US);
    if (head.height < w->final_count && !memcmp(w->finals[head.height], head.hash, HASH_SIZE))
        cluster_fail(w, "the branch of a side without voters wins");
}

void cluster_committee_phase(struct cluster_world *w)
{
    cluster_trace(w, "phase: the committee loses its voters");
    w->o.write_fails = 0;
    if (cluster_draw(w, 3))
        lose_gradually(w);
    else
        lose_at_once(w);
}

/* ---- a liar that invents voters, also in worlds without a committee ---- */

struct forgery {
    struct cluster_world *w;
    struct cluster_node *liar, *victim;
    struct block_header tip; /* of the invalid branch */
    struct vote statement;   /* that the block below that branch is final */
    size_t voters;
};

static void forgery_send(const struct forgery *f, const struct message *message)
{
    buf_auto struct buf bytes = BUF_INIT;
    message_encode(&bytes, message);
    struct cluster_packet *packet = cluster_packet(f->liar->id, bytes.data, bytes.len);
    cluster_send(f->w, f->liar->id, f->victim->id, packet);
    cluster_packet_drop(packet);
}

/* Only the liar has signed it. An aggregate claims that all have. */
static void forge_certificate(const struct forgery *f, struct tx *tx)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct vote vote = f->statement;
    if (f->w->o.aggregates && f->voters > VOTE_LIST_MAX) {
        struct vote_aggregate aggregate = {.statement = vote, .set_size = f->voters};
        for (size_t i = 0; i < f->voters; i++)
            aggregate.signers[i / 8] |= (uint8_t)(1 << i % 8);
        vote_share_sign(aggregate.signature, &vote, f->liar->secret_key);
        vote_aggregate_encode(&bytes, &aggregate);
    } else {
        vote_sign(&vote, f->liar->secret_key);
        vote_certificate_encode(&bytes, (const struct vote *[]){&vote}, 1);
    }
    registry_add_certificate(tx, bytes.data, bytes.len);
}

static void forge_block(struct forgery *f, const struct registry_validator *validator)
{
    struct tx **txs = mem_calloc(1, sizeof(struct tx *));
    *txs = registry_put_tx(validator, NULL);
    forge_certificate(f, *txs);
    cluster_tx_sign(f->liar, *txs);
    struct block *block = block_new(txs, 1);
    block->header.slot = block->header.height = f->tip.height + 1;
    block->header.time_us = f->tip.time_us + 1;
    memcpy(block->header.parent, f->tip.hash, HASH_SIZE);
    block_seal(block, f->liar->secret_key);
    f->tip = block->header;
    forgery_send(f, &(struct message){.type = MESSAGE_BLOCK, .block = block});
    block_free(block);
}

/* Each block gives one voter a key that the liar has made. Those keys then vote. */
static void forge_branch(struct forgery *f)
{
    mem_auto struct registry_validator *all = NULL;
    size_t count = load(f->victim, &all), forged = 0;
    uint8_t secret_keys[CLUSTER_NODES_MAX][64];
    for (size_t i = 0; i < count; i++)
        f->voters += registry_votes(&all[i]);
    for (size_t i = 0; i < count; i++) {
        if (!registry_votes(&all[i]) || !memcmp(all[i].key, f->liar->key, TX_KEY_SIZE))
            continue;
        crypto_sign_seed_keypair(all[i].key, secret_keys[forged++], (uint8_t[32]){99, (uint8_t)i});
        forge_block(f, &all[i]);
    }
    memcpy(f->statement.target, f->tip.hash, HASH_SIZE);
    for (size_t i = 0; i < forged; i++) {
        vote_sign(&f->statement, secret_keys[i]);
        forgery_send(f, &(struct message){.type = MESSAGE_VOTES, .votes = &f->statement, .vote_count = 1});
    }
}

/* The victim has attested a later block, so the invalid branch is never applied. */
static void usurp(struct forgery *f)
{
    struct cluster_world *w = f->w;
    for (int i = 0; i < 2; i++) {
        f->tip = chain_store_head(&f->victim->store)->header;
        cluster_submit_create(w, f->victim);
        cluster_run(w, NOTICE_US);
    }
    uint64_t final = consensus_final_height(f->victim->core);
    uint64_t round = (uint64_t)(cluster_local_time(w, f->liar) / CONSENSUS_SETTINGS_DEFAULT.round_us);
    f->statement = (struct vote){.kind = VOTE_CHECKPOINT, .number = round, .round = round + 1};
    memcpy(f->statement.chain, w->genesis->header.hash, HASH_SIZE);
    memcpy(f->statement.source, f->tip.hash, HASH_SIZE);
    cluster_trace(w, "node %u lies: it invents voters", f->liar->id);
    forge_branch(f);
    cluster_run(w, NOTICE_US);
    if (!w->failed && consensus_final_height(f->victim->core) > final)
        cluster_fail(w, "invented voters finalize a block");
}

/* The liar and one voter are cut off, while the others go on writing. */
void cluster_committee_usurp(struct cluster_world *w, struct cluster_node *liar)
{
    if (!cluster_node_is_validator(liar))
        return;
    struct forgery f = {.w = w, .liar = liar, .victim = w->nodes};
    w->healed = true; /* no other lie has it refused before */
    cluster_run(w, NOTICE_US);
    while (!votes(liar, f.victim))
        f.victim++;
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->group[i] = i == liar->id || i == f.victim->id;
    separate_groups(w);
    cluster_run(w, NOTICE_US);
    cluster_submit_create(w, f.victim + 1);
    usurp(&f);
    cluster_heal(w);
    cluster_run(w, NOTICE_US);
    w->healed = false;
}
