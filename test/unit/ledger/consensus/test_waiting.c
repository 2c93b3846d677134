/* Real cores: the peers for whose copy a write waits. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/consensus_internal.h"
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

static size_t submit(void)
{
    mem_auto char *name = mem_printf("n%zu", c->token_count);
    return cluster_submit(c, 0, cluster_create(c, 0, "namespaces", "", name));
}

/* The code of a write at node 0 after a second. */
static int write_one(void)
{
    size_t token = submit();
    cluster_run(c, SECOND_US);
    return c->codes[token];
}

static void write_blocks(int count)
{
    for (int i = 0; i < count; i++)
        assert_int_equal(write_one(), 0);
}

static void begin(uint32_t count)
{
    cluster_begin(c, count);
    cluster_join_all(c);
    write_blocks(1);
}

static uint64_t height_of(uint32_t index)
{
    return consensus_head(c->nodes[index].core)->height;
}

static void report_stuck(bool stuck)
{
    consensus_set_stuck(c->nodes[0].core, c->nodes[1].public_key, stuck);
    cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_TICK});
}

/* Node 1 gets a fast disk and catches up. After that, even a write that it takes long to store waits. */
static void assert_waited_for_again(void)
{
    c->nodes[1].slow_us = 0;
    cluster_run(c, 60 * SECOND_US);
    assert_int_equal(height_of(1), height_of(0));
    c->nodes[1].slow_us = 100 * SECOND_US;
    for (int i = 0; i < 2 * READY_BLOCKS; i++)
        assert_int_equal(write_one(), UNANSWERED);
}

static void test_a_peer_that_cannot_store(void **state)
{
    (void)state;
    begin(2);
    c->nodes[1].full = true;
    size_t first = submit();
    cluster_run(c, 5 * SECOND_US);
    assert_int_equal(c->codes[first], UNANSWERED);
    report_stuck(true);
    assert_int_equal(c->codes[first], 0);
    write_blocks(4 * READY_BLOCKS);

    c->nodes[1].full = false;
    c->nodes[1].slow_us = SECOND_US;
    report_stuck(false);
    write_blocks(2);
    assert_true(height_of(1) + READY_BLOCKS < height_of(0));
    assert_waited_for_again();
}

static void test_a_peer_that_cannot_store_is_not_the_producer(void **state)
{
    (void)state;
    begin(2);
    report_stuck(true);
    for (int i = 0; i < 20; i++) {
        cluster_run(c, 3 * SECOND_US);
        cluster_step(c, 0, (struct consensus_event){.type = CONSENSUS_TICK});
        assert_int_equal(c->nodes[0].core->producer, c->nodes[0].core->self);
    }
}

static void return_after_absence(int own_blocks)
{
    begin(2);
    cluster_link(c, 0, 1, false);
    for (int i = 0; i < own_blocks; i++) {
        mem_auto char *name = mem_printf("own%d", i);
        cluster_submit(c, 1, cluster_create(c, 1, "namespaces", "", name));
        cluster_run(c, SECOND_US);
    }
    write_blocks(6 * READY_BLOCKS);
    c->nodes[1].slow_us = SECOND_US;
    cluster_link(c, 0, 1, true);
    write_blocks(3);
    assert_true(height_of(1) + READY_BLOCKS < height_of(0));
}

static void test_a_peer_that_returns(void **state)
{
    (void)state;
    return_after_absence(0);
    assert_waited_for_again();
}

static void test_a_peer_that_returns_with_a_branch_of_its_own(void **state)
{
    (void)state;
    return_after_absence(2);
}

static void test_a_slow_peer_that_is_the_last_one_left(void **state)
{
    (void)state;
    begin(3);
    c->nodes[1].slow_us = 1000 * SECOND_US;
    write_blocks(200);
    cluster_kill(c, 2);
    write_blocks(3);
}

static void slow_down_from(uint32_t first, int64_t slow_us)
{
    for (uint32_t i = first; i < c->count; i++)
        c->nodes[i].slow_us = slow_us;
}

/* The number of nodes that have the block of a write at the moment of its acknowledgement. */
static uint32_t copies_when_acknowledged(void)
{
    size_t token = submit();
    for (int64_t until_us = c->now_us + 10 * SECOND_US; c->codes[token] == UNANSWERED;) {
        assert_true(c->now_us < until_us);
        cluster_run(c, 1000);
    }
    assert_int_equal(c->codes[token], 0);
    uint32_t copies = 0;
    for (uint32_t i = 0; i < c->count; i++)
        copies += c->nodes[i].core && height_of(i) >= c->answers[token].height;
    cluster_run(c, 2 * SECOND_US);
    return copies;
}

static void test_a_quorum_has_an_acknowledged_write(void **state)
{
    (void)state;
    begin(5);
    slow_down_from(3, SECOND_US / 10);
    c->nodes[2].slow_us = SECOND_US / 50;
    for (int i = 0; i < 10; i++)
        assert_true(copies_when_acknowledged() >= 3);
}

static void test_two_copies_do_without_a_quorum(void **state)
{
    (void)state;
    begin(7);
    for (uint32_t i = 3; i < 7; i++)
        cluster_kill(c, i);
    c->nodes[2].slow_us = 1000 * SECOND_US;
    write_blocks(3);
}

static void test_no_quorum_is_awaited_over_metered_links(void **state)
{
    (void)state;
    begin(5);
    slow_down_from(2, 1000 * SECOND_US);
    for (uint32_t i = 2; i < 5; i++)
        cluster_step(c, 0,
                     (struct consensus_event){.type = CONSENSUS_METERED, .peer = c->nodes[i].public_key});
    write_blocks(3);
}

static void test_a_voter_whose_disk_hangs_delays_one_write(void **state)
{
    (void)state;
    begin(5);
    cluster_kill(c, 3);
    cluster_kill(c, 4);
    c->nodes[2].slow_us = 30 * SECOND_US;
    size_t first = submit();
    cluster_run(c, 2 * SECOND_US);
    assert_int_equal(c->codes[first], UNANSWERED);
    cluster_run(c, 2 * SECOND_US);
    assert_int_equal(c->codes[first], 0);
    write_blocks(3);

    c->nodes[2].slow_us = SECOND_US / 50;
    cluster_run(c, 60 * SECOND_US);
    for (int i = 0; i < 5; i++)
        assert_int_equal(copies_when_acknowledged(), 3);
}

static size_t submit_at(uint32_t index)
{
    mem_auto char *name = mem_printf("n%zu", c->token_count);
    return cluster_submit(c, index, cluster_create(c, index, "namespaces", "", name));
}

/* The producer's messages to one node are lost. That one takes over just when the producer makes a block. */
static void fork_briefly(size_t tokens[2])
{
    uint32_t first = cluster_producer(c), second = (first + 1) % 3;
    c->linked[first][second] = c->linked[second][first] = false;
    tokens[0] = submit_at(second);
    while (!c->nodes[second].writing || c->nodes[second].writing->type != CONSENSUS_PERSIST_BLOCK)
        cluster_run(c, 100);
    tokens[1] = submit_at(first);
    cluster_run(c, 100);
    c->linked[first][second] = c->linked[second][first] = true;
}

static void test_an_acknowledged_block_wins_a_short_fork(void **state)
{
    (void)state;
    size_t tokens[2], reorgs = 0;
    begin(3);
    for (int i = 0; i < 30; i++) {
        fork_briefly(tokens);
        cluster_run(c, 40 * SECOND_US);
        assert_true(cluster_agrees(c));
        for (size_t k = 0; k < 2; k++) {
            const struct consensus_answer *answer = &c->answers[tokens[k]];
            assert_int_equal(c->codes[tokens[k]], 0);
            assert_in_range(answer->height, 1, height_of(0));
            assert_int_equal(c->nodes[0].mem.chain[answer->height].block->header.time_us,
                             block_time_of_rv(answer->rv));
        }
    }
    for (uint32_t i = 0; i < c->count; i++)
        reorgs += c->nodes[i].switches;
    assert_true(reorgs >= 10);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_an_acknowledged_block_wins_a_short_fork, teardown),
    cmocka_unit_test_teardown(test_a_peer_that_cannot_store, teardown),
    cmocka_unit_test_teardown(test_a_peer_that_cannot_store_is_not_the_producer, teardown),
    cmocka_unit_test_teardown(test_a_peer_that_returns, teardown),
    cmocka_unit_test_teardown(test_a_peer_that_returns_with_a_branch_of_its_own, teardown),
    cmocka_unit_test_teardown(test_a_slow_peer_that_is_the_last_one_left, teardown),
    cmocka_unit_test_teardown(test_a_quorum_has_an_acknowledged_write, teardown),
    cmocka_unit_test_teardown(test_two_copies_do_without_a_quorum, teardown),
    cmocka_unit_test_teardown(test_no_quorum_is_awaited_over_metered_links, teardown),
    cmocka_unit_test_teardown(test_a_voter_whose_disk_hangs_delays_one_write, teardown),
};
UNIT_MAIN(tests)
