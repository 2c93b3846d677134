/* Real cores: who gets a seat, and what keys without one can do. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/consensus_internal.h"
#include "validator/upgrade.h"

#define SECOND_US INT64_C(1000000)

static struct cluster cluster, *const c = &cluster;

static int teardown(void **state)
{
    (void)state;
    cluster_end(c);
    return 0;
}

static void submit(uint32_t at, struct tx *tx)
{
    cluster_sign(c, at, tx);
    size_t token = cluster_submit(c, at, tx);
    cluster_run(c, 10 * SECOND_US);
    assert_int_equal(c->codes[token], 0);
}

static void write_blocks(uint32_t at, int count)
{
    for (int i = 0; i < count; i++) {
        mem_auto char *name = mem_printf("n%zu", c->token_count);
        cluster_submit(c, at, cluster_create(c, at, "namespaces", "", name));
        cluster_run(c, SECOND_US);
    }
}

static bool votes(uint32_t at, uint32_t index)
{
    struct registry_validator v;
    return cluster_lookup(c, at, index, &v) && registry_votes(&v);
}

static void set_indirect(uint32_t at, uint32_t peer)
{
    c->linked[at][peer] = true;
    cluster_step(
        c, at, (struct consensus_event){.type = CONSENSUS_PEER_INDIRECT, .peer = c->nodes[peer].public_key});
}

/* It returns without a direct peer to fetch blocks from. Then it gets one, and the others have to ask. */
static void test_a_seat_waits_until_its_server_has_caught_up(void **state)
{
    (void)state;
    cluster_begin(c, 4);
    cluster_join_all(c);
    submit(0, upgrade_tx(PROGRAM_LEVEL_COMMITTEE, 0, NULL));
    submit(0, committee_tx(&(struct committee){.size = 3, .absent_s = 1}, &(struct committee){0}));
    uint32_t late = votes(0, 1) ? 1 : 2;
    cluster_kill(c, late);
    write_blocks(0, 2 * READY_BLOCKS);
    assert_false(votes(0, late));
    cluster_start(c, late);
    for (uint32_t i = 0; i < c->count; i++)
        if (i != late) {
            set_indirect(i, late);
            set_indirect(late, i);
        }
    cluster_run(c, 30 * SECOND_US);
    assert_false(votes(0, late));
    cluster_link(c, 0, late, false);
    cluster_link(c, 0, late, true);
    cluster_run(c, 30 * SECOND_US);
    assert_true(votes(0, late));
}

/* From node 3 to node 0. */
static void deliver(const struct message *message)
{
    buf_auto struct buf bytes = BUF_INIT;
    message_encode(&bytes, message);
    cluster_deliver(c, &(struct cluster_message){.from = 3, .bytes = bytes.data, .len = bytes.len});
}

/* Extends a branch by a block with invented joining validators. secret_key: of the last. */
static void invent(struct block_header *tip, uint32_t count, uint8_t secret_key[64])
{
    struct tx **txs = mem_calloc(count, sizeof(struct tx *));
    for (uint32_t i = 0; i < count; i++) {
        struct registry_validator v = cluster_validator(c, 4 + i, REGISTRY_JOINING);
        crypto_sign_keypair(v.key, secret_key);
        txs[i] = registry_put_tx(&v, NULL);
        cluster_sign(c, 3, txs[i]);
    }
    struct block *block = block_new(txs, count);
    block->header.slot = block->header.height = tip->height + 1;
    block->header.time_us = tip->time_us + 1;
    memcpy(block->header.parent, tip->hash, HASH_SIZE);
    block_seal(block, c->nodes[3].secret_key);
    *tip = block->header;
    deliver(&(struct message){.type = MESSAGE_BLOCK, .block = block});
    block_free(block);
}

static void test_invented_keys_are_few_and_have_no_votes(void **state)
{
    (void)state;
    cluster_begin_with(c, 4, BLOCK_BYZANTINE);
    cluster_join_all(c);
    write_blocks(0, 2);
    cluster_kill(c, 1);
    cluster_kill(c, 2);
    const struct consensus *core = c->nodes[0].core;
    struct block_header tip = core->head;
    write_blocks(0, 3);
    uint8_t secret_key[64];
    invent(&tip, 1, secret_key);
    struct vote vote = {.kind = VOTE_ATTESTATION, .round = core->round};
    memcpy(vote.chain, core->chain.id, HASH_SIZE);
    memcpy(vote.target, tip.hash, HASH_SIZE);
    vote_sign(&vote, secret_key);
    deliver(&(struct message){.type = MESSAGE_VOTES, .votes = &vote, .vote_count = 1});
    assert_int_equal(node_find(core, vote.validator), 4);
    assert_int_equal(core->nodes[4].attestation.kind, 0);

    for (int i = 1; i < 256; i++)
        invent(&tip, 1, secret_key);
    struct block_header last = tip;
    invent(&tip, 1, secret_key);
    assert_int_equal(c->nodes[0].blamed, 0);
    invent(&last, 2, secret_key);
    assert_string_equal(c->nodes[0].blame, "a block with an invalid change of the validators");
    assert_int_equal(core->node_count, 4 + 256);
}

static void test_a_removed_key_signs_no_block(void **state)
{
    (void)state;
    cluster_begin(c, 4);
    cluster_join_all(c);
    struct registry_validator before, leaving;
    assert_true(cluster_lookup(c, 0, 3, &before));
    leaving = before;
    leaving.phase = REGISTRY_LEAVING;
    submit(0, registry_put_tx(&leaving, &before));
    assert_false(cluster_lookup(c, 0, 3, &before));

    struct block_header tip = c->nodes[0].core->head;
    uint8_t secret_key[64];
    invent(&tip, 1, secret_key);
    assert_string_equal(c->nodes[0].blame, "a block whose producer is not a validator");
    assert_true(block_is_rejected(c->nodes[0].core, tip.hash));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_a_removed_key_signs_no_block, teardown),
    cmocka_unit_test_teardown(test_a_seat_waits_until_its_server_has_caught_up, teardown),
    cmocka_unit_test_teardown(test_invented_keys_are_few_and_have_no_votes, teardown),
};

UNIT_MAIN(tests)
