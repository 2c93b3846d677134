/* Real cores: a person's write is final with a quorum, and goes on alone only once its node is cut off. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/contact.h"
#include "consensus/seats.h"

#define SECOND_US INT64_C(1000000)
#define UNANSWERED 1

static struct cluster cluster, *const c = &cluster;

static int teardown(void **state)
{
    (void)state;
    cluster_end(c);
    return 0;
}

static size_t submit(uint32_t index)
{
    mem_auto char *name = mem_printf("n%zu", c->token_count);
    struct tx *tx = cluster_create(c, index, "namespaces", "", name);
    tx->staged = TX_STAGED_OR_ALONE;
    return cluster_submit(c, index, tx);
}

/* Returns how long the answer takes, which has to be a success. */
static int64_t await(size_t token)
{
    int64_t begun_us = c->now_us;
    while (c->codes[token] == UNANSWERED && c->now_us < begun_us + 30 * SECOND_US)
        cluster_run(c, CLUSTER_DELAY_US);
    assert_int_equal(c->codes[token], 0);
    return c->now_us - begun_us;
}

static bool is_final(uint32_t index, size_t token)
{
    return consensus_final_height(c->nodes[index].core) >= c->answers[token].height;
}

static enum contact contact_of(uint32_t index)
{
    return contact_at(consensus_contact_deadline_us(c->nodes[index].core), c->now_us - CLUSTER_BOOT_US);
}

static void isolate(uint32_t index)
{
    for (uint32_t i = 0; i < c->count; i++)
        if (i != index)
            cluster_link(c, index, i, false);
}

static size_t count_copies(uint32_t index, size_t token)
{
    const struct chain_store *store = &c->nodes[index].mem;
    size_t count = 0;
    for (size_t height = 1; height < store->count; height++)
        for (size_t i = 0; i < store->chain[height].block->header.tx_count; i++)
            count += !memcmp(store->chain[height].block->txs[i]->id, c->answers[token].tx_id, TX_ID_SIZE);
    return count;
}

static void test_a_write_is_final_when_it_is_acknowledged(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 3; i++) {
        size_t token = submit(i);
        assert_in_range(await(token), 0, 12 * CLUSTER_DELAY_US);
        assert_true(is_final(i, token));
    }
}

static void test_a_node_that_starts_alone_tries_for_five_seconds(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    cluster_kill(c, 0);
    cluster_start(c, 0);
    size_t token = submit(0);
    assert_int_equal(contact_of(0), CONTACT_SEEKING);
    assert_in_range(await(token), 5 * SECOND_US, 5 * SECOND_US + SECOND_US / 10);
    assert_int_equal(contact_of(0), CONTACT_CUT_OFF);
    assert_false(is_final(0, token));
    assert_in_range(await(submit(0)), 0, 5 * CLUSTER_DELAY_US);
}

static void test_a_node_that_has_resumed_tries_again(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    isolate(0);
    cluster_run(c, 60 * SECOND_US);
    c->nodes[0].started_us = c->now_us;
    assert_in_range(await(submit(0)), 5 * SECOND_US, 5 * SECOND_US + SECOND_US / 10);
}

static void test_a_write_after_a_start_does_not_contradict_the_others(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    cluster_kill(c, 0);
    await(cluster_submit(c, 1, cluster_create(c, 1, "namespaces", "", "lock")));
    cluster_start(c, 0);
    struct tx *tx = cluster_create(c, 0, "namespaces", "", "lock");
    tx->staged = TX_STAGED_OR_ALONE;
    size_t token = cluster_submit(c, 0, tx);
    cluster_run(c, 4 * SECOND_US);
    cluster_connect(c, 0);
    cluster_run(c, 2 * SECOND_US);
    assert_int_equal(c->codes[token], ERR_EXISTS);
}

static void test_a_write_survives_the_death_of_another_node_at_each_step(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 2 * 20; i++) {
        uint32_t victim = 1 + i % 2;
        size_t token = submit(0);
        cluster_run(c, (int64_t)(i / 2) * CLUSTER_DISK_US);
        cluster_kill(c, victim);
        assert_in_range(await(token), 0, SECOND_US);
        assert_true(is_final(0, token));
        assert_int_equal(count_copies(0, token), 1);
        cluster_start(c, victim);
        cluster_connect(c, victim);
        cluster_run(c, 3 * SECOND_US + SECOND_US / 7);
    }
}

static void test_a_write_survives_a_partition_at_each_step(void **state)
{
    (void)state;
    size_t alone = 0;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 3 * 20; i++) {
        size_t token = submit(0);
        cluster_run(c, (int64_t)(i / 3) * CLUSTER_DISK_US);
        isolate(0);
        assert_in_range(await(token), 0, 2 * SECOND_US + SECOND_US / 10);
        assert_true(contact_of(0) == CONTACT_CUT_OFF || is_final(0, token));
        alone += contact_of(0) == CONTACT_CUT_OFF;
        assert_int_equal(count_copies(0, token), 1);
        cluster_connect(c, 0);
        cluster_run(c, 10 * SECOND_US + SECOND_US / 7);
        assert_true(cluster_agrees(c));
        assert_int_equal(count_copies(1, token), 1);
    }
    assert_in_range(alone, 1, 3 * 20 - 1);
}

static void test_a_staged_block_is_passed_on_when_its_producer_has_died(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 8; i++) {
        uint32_t producer = cluster_producer(c), holder = (producer + 1 + i % 2) % 3;
        c->linked[producer][3 - producer - holder] = false;
        size_t token = submit(holder);
        while (!c->nodes[holder].writing)
            cluster_run(c, CLUSTER_DISK_US / 2);
        c->linked[producer][3 - producer - holder] = true;
        cluster_kill(c, producer);
        assert_in_range(await(token), 0, SECOND_US);
        cluster_start(c, producer);
        cluster_connect(c, producer);
        cluster_run(c, 5 * SECOND_US);
    }
}

static void test_a_majority_by_the_witness_does_not_wait(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    isolate(0);
    size_t token = submit(0);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[token], UNANSWERED);
    c->nodes[0].majority = true;
    cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_TICK});
    assert_in_range(await(token), 0, SECOND_US / 10);
    assert_int_equal(contact_of(0), CONTACT_WAIVED);
}

static void test_a_quorum_behind_metered_links_is_not_waited_for(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_METERED, .peer = c->nodes[1].public_key});
    assert_int_equal(contact_of(0), CONTACT_WAIVED);
    size_t token = submit(0);
    await(token);
    assert_false(is_final(0, token));
    isolate(0);
    assert_int_equal(contact_of(0), CONTACT_CUT_OFF);
}

static void test_a_peer_with_a_failed_disk_counts_as_absent(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    c->nodes[1].full = true;
    consensus_set_stuck(c->nodes[0].core, c->nodes[1].public_key, true);
    assert_in_range(await(submit(0)), 2 * SECOND_US, 4 * SECOND_US);
    assert_int_equal(contact_of(0), CONTACT_CUT_OFF);
}

static void test_a_connected_quorum_that_finalizes_nothing_is_given_up(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    c->nodes[1].slow_us = 1000 * SECOND_US;
    size_t token = submit(0);
    cluster_run(c, 14 * SECOND_US);
    assert_int_equal(c->codes[token], UNANSWERED);
    cluster_run(c, 14 * SECOND_US);
    assert_int_equal(c->codes[token], ERR_UNAVAILABLE);
    assert_int_equal(count_copies(0, token), 0);
}

/* Depending on the slot, the node's own branch or the others' judges it first. */
static void test_a_rejection_by_a_branch_that_is_abandoned_is_tried_again(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    for (uint32_t i = 0; i < 12; i++) {
        mem_auto char *name = mem_printf("lock%u", i);
        isolate(0);
        await(cluster_submit(c, 0, cluster_create(c, 0, "namespaces", "", name)));
        await(submit(1));
        cluster_run(c, SECOND_US);
        struct tx *tx = cluster_create(c, 0, "namespaces", "", name);
        tx->staged = TX_STAGED_OR_ALONE;
        cluster_connect(c, 0);
        size_t token = cluster_submit(c, 0, tx);
        await(token);
        assert_true(is_final(0, token));
        cluster_run(c, 3 * SECOND_US);
    }
}

static void test_a_node_whose_only_peer_is_ahead_has_a_quorum(void **state)
{
    (void)state;
    cluster_begin_current(c, 2);
    isolate(0);
    cluster_run(c, 60 * SECOND_US);
    for (uint32_t i = 0; i < 100; i++)
        await(submit(1));
    cluster_connect(c, 0);
    cluster_run(c, CLUSTER_DELAY_US + CLUSTER_DISK_US);
    assert_int_equal(contact_of(0), CONTACT_QUORUM);
    assert_int_equal(contact_of(1), CONTACT_CUT_OFF);
    cluster_run(c, 10 * SECOND_US);
    assert_int_equal(contact_of(1), CONTACT_QUORUM);
}

static void test_a_metered_peer_does_not_end_the_search_after_a_start(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    cluster_kill(c, 0);
    cluster_start(c, 0);
    cluster_link(c, 0, 2, true);
    cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_METERED, .peer = c->nodes[2].public_key});
    assert_int_equal(contact_of(0), CONTACT_SEEKING);
    cluster_run(c, 5 * SECOND_US);
    cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_TICK});
    assert_int_equal(contact_of(0), CONTACT_WAIVED);
}

static void set_distance(uint32_t a, uint32_t b, int64_t round_trip_us)
{
    struct consensus_event event = {.type = CONSENSUS_DISTANCE, .round_trip_us = round_trip_us};
    event.peer = c->nodes[b].public_key;
    cluster_step(c, a, event);
    event.peer = c->nodes[a].public_key;
    cluster_step(c, b, event);
}

/* Of the blocks for 30 writes through the nodes 0 and 2, one in each slot. */
static size_t count_blocks_of(uint32_t producer)
{
    size_t count = 0;
    for (uint32_t i = 0; i < 30; i++) {
        cluster_run(c, SECOND_US);
        await(submit(i % 2 * 2));
        count += cluster_node_of(c, consensus_head(c->nodes[i % 2 * 2].core)->producer) == producer;
    }
    return count;
}

static void test_a_distant_voter_produces_only_while_the_quorum_needs_it(void **state)
{
    (void)state;
    cluster_begin_current(c, 3);
    assert_true(count_blocks_of(2) > 0);
    set_distance(2, 0, SECOND_US / 5);
    set_distance(2, 1, SECOND_US / 5);
    assert_int_equal(count_blocks_of(2), 0);
    cluster_kill(c, 1);
    assert_true(count_blocks_of(2) > 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_a_rejection_by_a_branch_that_is_abandoned_is_tried_again, teardown),
    cmocka_unit_test_teardown(test_a_node_whose_only_peer_is_ahead_has_a_quorum, teardown),
    cmocka_unit_test_teardown(test_a_metered_peer_does_not_end_the_search_after_a_start, teardown),
    cmocka_unit_test_teardown(test_a_write_is_final_when_it_is_acknowledged, teardown),
    cmocka_unit_test_teardown(test_a_node_that_starts_alone_tries_for_five_seconds, teardown),
    cmocka_unit_test_teardown(test_a_node_that_has_resumed_tries_again, teardown),
    cmocka_unit_test_teardown(test_a_write_after_a_start_does_not_contradict_the_others, teardown),
    cmocka_unit_test_teardown(test_a_write_survives_the_death_of_another_node_at_each_step, teardown),
    cmocka_unit_test_teardown(test_a_write_survives_a_partition_at_each_step, teardown),
    cmocka_unit_test_teardown(test_a_staged_block_is_passed_on_when_its_producer_has_died, teardown),
    cmocka_unit_test_teardown(test_a_majority_by_the_witness_does_not_wait, teardown),
    cmocka_unit_test_teardown(test_a_quorum_behind_metered_links_is_not_waited_for, teardown),
    cmocka_unit_test_teardown(test_a_peer_with_a_failed_disk_counts_as_absent, teardown),
    cmocka_unit_test_teardown(test_a_connected_quorum_that_finalizes_nothing_is_given_up, teardown),
    cmocka_unit_test_teardown(test_a_distant_voter_produces_only_while_the_quorum_needs_it, teardown),
};
UNIT_MAIN(tests)
