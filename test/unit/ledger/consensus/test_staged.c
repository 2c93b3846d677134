/* Real cores: a staged write is shown and acknowledged only when it is final. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/seats.h"

#define SECOND_US INT64_C(1000000)
#define STEP_US 100
#define UNANSWERED 1

static struct cluster cluster, *const c = &cluster;

static int teardown(void **state)
{
    (void)state;
    cluster_end(c);
    return 0;
}

static uint64_t height_of(uint32_t index)
{
    return consensus_head(c->nodes[index].core)->height;
}

static size_t submit(uint32_t index, const char *name, bool staged)
{
    struct tx *tx = cluster_create(c, index, "namespaces", "", name);
    tx->staged = staged ? TX_STAGED : TX_UNSTAGED;
    return cluster_submit(c, index, tx);
}

static bool shows(uint32_t index, const char *name)
{
    const struct resource_key key = tx_fixture_key_of("namespaces", "", name);
    const struct chain_store *store = &c->nodes[index].mem;
    for (size_t height = 1; height < store->count; height++) {
        const struct block *block = store->chain[height].block;
        for (size_t i = 0; i < block->header.tx_count; i++)
            if (!key_compare(&block->txs[i]->outputs[0].key, &key))
                return true;
    }
    return false;
}

static void isolate(uint32_t index)
{
    for (uint32_t i = 0; i < c->count; i++)
        if (i != index)
            cluster_link(c, index, i, false);
}

/* Messages take 1 ms, so a round of the clock would show. */
static void test_finality_takes_round_trips(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 30; i++) {
        mem_auto char *name = mem_printf("n%u", i);
        int64_t begun_us = c->now_us;
        size_t token = submit(i % 3, name, true);
        while (c->codes[token] == UNANSWERED && c->now_us < begun_us + SECOND_US)
            cluster_run(c, STEP_US);
        assert_int_equal(c->codes[token], 0);
        assert_in_range(c->now_us - begun_us, 3 * CLUSTER_DELAY_US, 12 * CLUSTER_DELAY_US);
        assert_true(consensus_final_height(c->nodes[i % 3].core) >= c->answers[token].height);
        cluster_run(c, SECOND_US / 7);
    }
}

/* Two links are then under way. If each that is justified caused another vote, none would ever be
 * consecutive. */
static void test_a_staged_block_amid_the_votes_for_its_parent(void **state)
{
    (void)state;
    const int64_t vote_us = SECOND_US / 4;
    cluster_begin_current(c, 4);
    for (uint32_t i = 0; i < 60; i++) {
        mem_auto char *person = mem_printf("person%u", i), *program = mem_printf("program%u", i);
        uint32_t producer = cluster_producer(c);
        submit(producer, person, false);
        cluster_run(c, vote_us - c->now_us % vote_us + ((int64_t)i - 30) * STEP_US);
        size_t token = submit(producer, program, true);
        cluster_run(c, 20 * CLUSTER_DELAY_US);
        assert_int_equal(c->codes[token], 0);
    }
}

/* Producers that stand in make rival blocks, of which two are justified in turn. */
static void test_rivals_are_decided_on_slow_disks(void **state)
{
    (void)state;
    cluster_begin_current(c, 5);
    for (uint32_t i = 0; i < c->count; i++)
        c->nodes[i].slow_us = SECOND_US / 2;
    size_t first = c->token_count;
    for (uint32_t i = 0; i < 40; i++) {
        mem_auto char *name = mem_printf("n%u", i);
        submit(i % c->count, name, true);
        cluster_run(c, 213000);
    }
    cluster_run(c, 20 * SECOND_US);
    for (size_t token = first; token < c->token_count; token++)
        assert_int_equal(c->codes[token], 0);
}

static void test_one_of_two_rivals_succeeds(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    size_t first = submit(0, "lock", true), second = submit(1, "lock", true);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[first] + c->codes[second], ERR_EXISTS);
}

typedef void (*fault_fn)(uint32_t index);

/* The fault strikes each node in turn, at each step of a write through node 0. */
static void strike_everywhere(fault_fn fault, fault_fn repair)
{
    size_t acknowledged = 0, lost = 0;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 3 * 20; i++) {
        mem_auto char *name = mem_printf("n%u", i);
        bool shown = false;
        size_t token = submit(0, name, true);
        cluster_run(c, (int64_t)(i / 3) * CLUSTER_DISK_US);
        fault(i % 3);
        cluster_run(c, 10 * SECOND_US);
        for (uint32_t k = 0; k < c->count; k++)
            shown |= shows(k, name);
        repair(i % 3);
        cluster_run(c, 20 * SECOND_US);
        assert_true(cluster_agrees(c));
        if (shown || c->codes[token] == 0)
            assert_true(shows(0, name));
        acknowledged += c->codes[token] == 0;
        lost += !shows(0, name);
    }
    assert_true(acknowledged >= 2 * 20 && lost > 0);
}

static void reconnect(uint32_t index)
{
    cluster_connect(c, index);
}

/* The others go on, so a block that only the isolated node had applied would be rolled back. */
static void isolate_and_write(uint32_t index)
{
    mem_auto char *name = mem_printf("other%zu", c->token_count);
    isolate(index);
    submit((index + 1) % 3, name, false);
}

static void test_what_is_shown_survives_a_partition(void **state)
{
    (void)state;
    strike_everywhere(isolate_and_write, reconnect);
}

static void crash(uint32_t index)
{
    cluster_kill(c, index);
}

static void restart(uint32_t index)
{
    cluster_start(c, index);
    cluster_connect(c, index);
}

static void test_what_is_shown_survives_a_crash(void **state)
{
    (void)state;
    strike_everywhere(crash, restart);
}

static bool is_vote_of(const struct cluster_message *m, uint32_t index)
{
    return m->from == index && cluster_message_type(m) == MESSAGE_VOTES;
}

static void run_without_votes_of(uint32_t index, int64_t duration_us)
{
    cluster_run_losing(c, duration_us, is_vote_of, index);
}

static bool is_block_for(const struct cluster_message *m, uint32_t index)
{
    return m->to == index && cluster_message_type(m) == MESSAGE_BLOCK;
}

/* Of four nodes, the pair are that one and the next. */
static bool is_vote_for_pair(const struct cluster_message *m, uint32_t first)
{
    return cluster_message_type(m) == MESSAGE_VOTES && (m->to - first) % 4 < 2 && (m->from - first) % 4 >= 2;
}

/* One voter gets the block after its vote for the parent, so it votes in a later round, and the producer
 * joins it. The other two have seen the block justified, and vote in the next round. Neither pair is a
 * quorum. */
static void test_two_pairs_of_voters_do_not_wait_for_each_other(void **state)
{
    (void)state;
    cluster_begin_current(c, 4);
    const uint32_t producer = cluster_producer(c);
    submit(producer, "person", false);
    cluster_run(c, SECOND_US / 5);
    size_t token = submit(producer, "program", true);
    cluster_run_losing(c, CLUSTER_DELAY_US, is_block_for, (producer + 1) % 4);
    cluster_run_losing(c, SECOND_US / 2, is_vote_for_pair, producer);
    assert_int_equal(c->codes[token], UNANSWERED);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[token], 0);
}

/* Nodes 0 to 2 finalize the block. Node 3 hears of it only from node 2, whose votes get lost, and has a
 * longer branch with node 4. */
static void test_a_block_that_a_peer_has_applied_is_not_left_for_more_attesters(void **state)
{
    (void)state;
    cluster_begin_current(c, 5);
    for (uint32_t i = 0; i < 6; i++)
        cluster_link(c, i / 2, 3 + i % 2, false);
    size_t token = submit(0, "staged", true);
    submit(4, "rival", false);
    cluster_run(c, 2 * SECOND_US);
    assert_int_equal(c->codes[token], 0);
    assert_true(shows(3, "rival"));

    cluster_link(c, 2, 3, true);
    run_without_votes_of(2, SECOND_US);
    for (int i = 0; i < 30; i++) {
        assert_true(shows(3, "staged") && shows(4, "staged"));
        run_without_votes_of(2, SECOND_US / 10);
    }
}

/* Only the producer knows that its block is justified. The other votes for a rival next, which replaces that
 * block on its disk. */
static void test_a_voter_gets_a_justified_block_again_that_it_has_lost(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    const uint32_t producer = cluster_producer(c), other = 1 - producer;
    submit(producer, "justified", true);
    run_without_votes_of(producer, 7 * SECOND_US);
    for (int i = 0; i < 8; i++) {
        mem_auto char *name = mem_printf("rival%d", i);
        submit(other, name, true);
        run_without_votes_of(producer, SECOND_US);
    }
    crash(other);
    restart(other);
    cluster_run(c, 20 * SECOND_US);
    size_t token = submit(other, "later", true);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[token], 0);
    assert_true(shows(other, "justified"));
}

static void test_a_producer_that_fails_to_apply_its_block_tries_again(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    uint32_t producer = cluster_producer(c);
    struct cluster_node *node = &c->nodes[producer];
    submit(producer, "a", true);
    while (!node->writing || node->writing->type != CONSENSUS_PERSIST_BLOCK)
        cluster_run(c, STEP_US);
    node->full = true;
    cluster_run(c, CLUSTER_DISK_US);
    node->full = false;
    assert_false(shows(producer, "a"));
    isolate(producer);
    cluster_run(c, 2 * SECOND_US);
    assert_true(shows(producer, "a"));
}

static void test_a_minority_refuses_programs_and_serves_people(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    isolate(2);
    uint64_t height = height_of(2);
    size_t program = submit(2, "program", true);
    cluster_run(c, 5 * SECOND_US);
    assert_int_equal(c->codes[program], ERR_UNAVAILABLE);
    assert_int_equal(height_of(2), height);
    size_t person = submit(2, "person", false);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[person], 0);
    assert_false(shows(2, "program"));
}

static void set_majority(uint32_t index, bool majority)
{
    c->nodes[index].majority = majority;
    cluster_step(c, index, (struct consensus_event){.type = CONSENSUS_TICK});
}

/* The other half can justify the block with the vote of one node of this half, which the second has missed.
 */
static void test_a_majority_by_the_witness_adopts_what_it_has_voted_for(void **state)
{
    (void)state;
    cluster_begin_current(c, 4);
    for (uint32_t i = 0; i < 40; i++) {
        mem_auto char *name = mem_printf("staged%u", i), *later = mem_printf("later%u", i);
        uint32_t producer = cluster_producer(c), voter = (producer + 2) % 4, other = (producer + 3) % 4;
        c->linked[producer][other] = false;
        submit(producer, name, true);
        cluster_run(c, (int64_t)(i % 8) * CLUSTER_DISK_US);
        c->linked[producer][other] = true;
        for (uint32_t k = 0; k < 4; k++)
            cluster_link(c, (producer + k / 2) % 4, k % 2 ? voter : other, false);
        cluster_run(c, 2 * SECOND_US);

        set_majority(other, true);
        size_t token = submit(other, later, false);
        cluster_run(c, SECOND_US / 2);
        set_majority(voter, true);
        cluster_run(c, 2 * SECOND_US);
        assert_int_equal(c->codes[token], 0);

        for (uint32_t k = 0; k < 4; k++) {
            cluster_connect(c, k);
            set_majority(k, false);
        }
        cluster_run(c, 40 * SECOND_US);
        assert_true(cluster_agrees(c));
        assert_true(shows(0, later));
    }
}

static void declare_lost(uint32_t index)
{
    struct registry_validator before, after;
    if (!cluster_lookup(c, 0, index, &before) || before.phase != REGISTRY_ACTING)
        return;
    after = before;
    after.phase = REGISTRY_LOST;
    struct tx *tx = registry_put_tx(&after, &before);
    cluster_sign(c, 0, tx);
    cluster_submit(c, 0, tx);
}

/* The other of two dies at each step of a write. The second declaration stands for the replay of the first.
 */
static void test_a_forced_removal_completes_after_any_step(void **state)
{
    (void)state;
    for (int64_t step = 0; step < 12; step++) {
        struct registry_validator left;
        cluster_begin_current(c, 2);
        submit(0, "staged", true);
        cluster_run(c, step * CLUSTER_DISK_US);
        bool was_shown = shows(1, "staged");
        crash(1);
        cluster_run(c, 5 * SECOND_US);
        for (int i = 0; i < 2; i++) {
            declare_lost(1);
            cluster_run(c, 5 * SECOND_US);
        }
        assert_false(cluster_lookup(c, 0, 1, &left));
        assert_true(!was_shown || shows(0, "staged"));
        cluster_end(c);
    }
}

/* Starts one more node, and registers it as Joining. */
static uint32_t admit(void)
{
    const uint32_t index = c->count++;
    tx_fixture_key(c->nodes[index].public_key, c->nodes[index].secret_key, (uint8_t)(7 + index));
    chain_store_begin(&c->nodes[index].mem, c->tx.genesis);
    restart(index);
    const struct registry_validator joining = cluster_validator(c, index, REGISTRY_JOINING);
    struct tx *tx = registry_put_tx(&joining, NULL);
    cluster_sign(c, 0, tx);
    cluster_submit(c, 0, tx);
    return index;
}

/* Staged writes keep arriving while a node joins whose vote the next quorum needs. */
static void write_during_a_join(uint32_t voters, uint32_t dead)
{
    struct registry_validator joined;
    cluster_begin_current(c, voters);
    for (uint32_t i = 1; i <= dead; i++)
        crash(voters - i);
    const uint32_t index = admit();
    while (!cluster_lookup(c, 0, index, &joined))
        cluster_run(c, STEP_US);
    const size_t first = c->token_count;
    const int64_t begun_us = c->now_us, pause_us = CLUSTER_DISK_US;
    for (uint32_t i = 0; i < 2000; i++) {
        mem_auto char *name = mem_printf("n%u", i);
        submit(0, name, true);
        cluster_run(c, pause_us);
    }
    assert_true(cluster_lookup(c, 0, index, &joined));
    assert_int_equal(joined.phase, REGISTRY_ACTING);
    cluster_run(c, 10 * SECOND_US);
    for (size_t token = first; token < c->token_count; token++) {
        assert_int_equal(c->codes[token], 0);
        assert_in_range(c->answered_us[token] - begun_us - (int64_t)(token - first) * pause_us, 0, SECOND_US);
    }
}

static void test_writes_go_on_while_a_second_voter_joins(void **state)
{
    (void)state;
    write_during_a_join(1, 0);
}

static void test_writes_go_on_while_a_voter_joins_in_place_of_a_dead_one(void **state)
{
    (void)state;
    write_during_a_join(3, 1);
}

/* Nothing waits for its votes, as if it were dead. */
static void test_a_voter_whose_disk_is_full_counts_for_no_quorum(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    c->nodes[1].full = true;
    consensus_set_stuck(c->nodes[0].core, c->nodes[1].public_key, true);
    size_t refused = submit(0, "early", true);
    cluster_run(c, SECOND_US / 10);
    assert_int_equal(c->codes[refused], ERR_UNAVAILABLE);

    set_majority(0, true);
    size_t token = submit(0, "later", true);
    cluster_run(c, SECOND_US / 10);
    assert_int_equal(c->codes[token], 0);

    c->nodes[1].full = false;
    cluster_run(c, 5 * SECOND_US);
    consensus_set_stuck(c->nodes[0].core, c->nodes[1].public_key, false);
    set_majority(0, false);
    token = submit(1, "last", true);
    cluster_run(c, 5 * SECOND_US);
    assert_int_equal(c->codes[token], 0);
    assert_true(shows(1, "later"));
}

static void test_an_idle_cluster_is_silent_afterwards(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    size_t token = submit(0, "a", true);
    cluster_run(c, 5 * SECOND_US);
    assert_int_equal(c->codes[token], 0);
    for (uint32_t i = 0; i < c->count; i++)
        c->nodes[i].sent = c->nodes[i].records = 0;
    cluster_run(c, 60 * SECOND_US);
    for (uint32_t i = 0; i < c->count; i++)
        assert_int_equal(c->nodes[i].sent + c->nodes[i].records, 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_finality_takes_round_trips, teardown),
    cmocka_unit_test_teardown(test_a_staged_block_amid_the_votes_for_its_parent, teardown),
    cmocka_unit_test_teardown(test_rivals_are_decided_on_slow_disks, teardown),
    cmocka_unit_test_teardown(test_one_of_two_rivals_succeeds, teardown),
    cmocka_unit_test_teardown(test_what_is_shown_survives_a_partition, teardown),
    cmocka_unit_test_teardown(test_what_is_shown_survives_a_crash, teardown),
    cmocka_unit_test_teardown(test_two_pairs_of_voters_do_not_wait_for_each_other, teardown),
    cmocka_unit_test_teardown(test_a_block_that_a_peer_has_applied_is_not_left_for_more_attesters, teardown),
    cmocka_unit_test_teardown(test_a_voter_gets_a_justified_block_again_that_it_has_lost, teardown),
    cmocka_unit_test_teardown(test_a_producer_that_fails_to_apply_its_block_tries_again, teardown),
    cmocka_unit_test_teardown(test_a_minority_refuses_programs_and_serves_people, teardown),
    cmocka_unit_test_teardown(test_a_majority_by_the_witness_adopts_what_it_has_voted_for, teardown),
    cmocka_unit_test(test_a_forced_removal_completes_after_any_step),
    cmocka_unit_test_teardown(test_writes_go_on_while_a_second_voter_joins, teardown),
    cmocka_unit_test_teardown(test_writes_go_on_while_a_voter_joins_in_place_of_a_dead_one, teardown),
    cmocka_unit_test_teardown(test_a_voter_whose_disk_is_full_counts_for_no_quorum, teardown),
    cmocka_unit_test_teardown(test_an_idle_cluster_is_silent_afterwards, teardown),
};
UNIT_MAIN(tests)
