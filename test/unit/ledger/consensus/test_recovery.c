/* A validator that has lost its votes takes part again only when no quorum of its past can be missed. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/recovery.h"
#include "consensus/seats.h"

#define SECOND_US INT64_C(1000000)

static struct cluster cluster;

static void write_at(struct cluster *c, uint32_t node, const char *name)
{
    cluster_submit(c, node, cluster_create(c, node, "namespaces", "", name));
    cluster_run(c, 20 * SECOND_US);
}

static bool all_is_final(const struct cluster *c, uint32_t node)
{
    return consensus_final_height(c->nodes[node].core) == consensus_head(c->nodes[node].core)->height;
}

static void restart_as_replaced(struct cluster *c, uint32_t node)
{
    cluster_kill(c, node);
    cluster_start(c, node);
    consensus_begin_recovery(c->nodes[node].core);
}

static void one_of_three_needs_both_others(void **state)
{
    (void)state;
    struct cluster *c = &cluster;
    cluster_begin(c, 3);
    cluster_join_all(c);
    cluster_kill(c, 1);
    restart_as_replaced(c, 2);
    cluster_link(c, 0, 2, true);
    write_at(c, 0, "with-one");
    assert_true(consensus_is_recovering(c->nodes[2].core));
    assert_false(all_is_final(c, 0));

    cluster_start(c, 1);
    cluster_connect(c, 1);
    cluster_run(c, 20 * SECOND_US);
    assert_false(consensus_is_recovering(c->nodes[2].core));
    cluster_kill(c, 1);
    write_at(c, 0, "recovered");
    assert_true(all_is_final(c, 0));
    cluster_end(c);
}

static void one_of_two_needs_the_other(void **state)
{
    (void)state;
    struct cluster *c = &cluster;
    cluster_begin(c, 2);
    cluster_join_all(c);
    restart_as_replaced(c, 1);
    write_at(c, 0, "alone");
    assert_true(consensus_is_recovering(c->nodes[1].core));
    cluster_connect(c, 1);
    cluster_run(c, 20 * SECOND_US);
    assert_false(consensus_is_recovering(c->nodes[1].core));
    assert_true(all_is_final(c, 1));
    cluster_end(c);
}

/* Node 1 dies so long after two writes, of which the second is staged, and loses its votes. It knows of the
 * loss if its store was replaced, but not if it starts from an older disk image. */
static void lose_votes_amid_writes(uint32_t writer, int64_t after_us, bool knows)
{
    struct cluster *c = &cluster;
    struct cluster_node *lost = &c->nodes[1];
    cluster_begin_current(c, 2);
    cluster_producer(c);
    for (int staged = 0; staged < 2; staged++) {
        struct tx *tx = cluster_create(c, writer, "namespaces", "", staged ? "staged" : "unstaged");
        tx->staged = staged ? TX_STAGED : TX_UNSTAGED;
        cluster_submit(c, writer, tx);
        cluster_run(c, staged ? after_us : 2 * SECOND_US);
    }
    cluster_kill(c, 1);
    buf_clear(&lost->mem.record);
    buf_clear(&lost->mem.staged);
    write_at(c, 0, "meanwhile");

    cluster_start(c, 1);
    if (knows)
        consensus_begin_recovery(lost->core);
    cluster_connect(c, 1);
    consensus_set_stuck(c->nodes[0].core, lost->public_key, knows);
    cluster_run(c, 20 * SECOND_US);
    if (consensus_is_recovering(lost->core))
        fail_msg("no recovery after a death %lld us into a write at node %u", (long long)after_us, writer);
    consensus_set_stuck(c->nodes[0].core, lost->public_key, false);
    write_at(c, 0, "recovered");
    assert_true(cluster_agrees(c) && all_is_final(c, 0));
    cluster_end(c);
}

/* The other may have justified a staged block with the lost vote. That block is on no chain. */
static void one_of_two_gets_a_staged_block_again(void **state)
{
    (void)state;
    for (uint32_t writer = 0; writer < 2; writer++)
        for (int64_t after_us = 0; after_us <= 8 * CLUSTER_DELAY_US; after_us += CLUSTER_DISK_US) {
            lose_votes_amid_writes(writer, after_us, true);
            lose_votes_amid_writes(writer, after_us, false);
        }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(one_of_three_needs_both_others),
    cmocka_unit_test(one_of_two_needs_the_other),
    cmocka_unit_test(one_of_two_gets_a_staged_block_again),
};

UNIT_MAIN(tests)
