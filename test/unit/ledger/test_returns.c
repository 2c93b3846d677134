/* See ledger/returns.h. */
#include "ledger_cluster.h"

#include "ledger/returns.h"

static bool first_misses_third(struct cluster *cluster, void *arg)
{
    struct ledger_validator validators[3];
    size_t live = 0, count = ledger_validators(cluster->nodes[0].ledger, validators, 3);
    (void)arg;
    for (size_t i = 0; i < count; i++)
        live += validators[i].live;
    return live == 2;
}

static void test_a_member_returns_when_its_transactions_come_through_another(void **state)
{
    (void)state;
    struct err err;
    struct cluster *cluster = cluster_new(3);
    struct ledger *first = cluster->nodes[0].ledger;
    cluster_link(cluster, 0, 2, false);
    assert_true(cluster_wait(first_misses_third, cluster, NULL));
    int64_t before_us = clock_mono_us();
    assert_true(ledger_last_return_us(first) <= before_us);
    assert_int_equal(fixture_put(cluster->nodes[2].ledger, "configmaps", "relayed", "x", NULL, &err), 0);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    assert_true(ledger_last_return_us(first) > before_us);
    cluster_free(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_member_returns_when_its_transactions_come_through_another),
};

UNIT_MAIN(tests)
