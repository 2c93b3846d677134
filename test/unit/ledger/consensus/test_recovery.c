/* A validator that has lost its votes takes part again only when no quorum of its past can be missed. */
#include "unit.h"

#include "cluster_fixture.h"
#include "consensus/recovery.h"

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

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(one_of_three_needs_both_others),
    cmocka_unit_test(one_of_two_needs_the_other),
};

UNIT_MAIN(tests)
