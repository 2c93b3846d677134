/* Real ledgers: what a node has when a barrier passes. */
#include "ledger_barriers.h"

#include "ledger/metered.h"

static struct cluster *cluster_of_this_release(size_t count)
{
    struct cluster *cluster = cluster_new(count);
    cluster_enable_barriers(cluster);
    return cluster;
}

static bool has(struct ledger *ledger, const char *name)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct resource_key key = fixture_key("configmaps", name);
    struct state_object object;
    int rc = ops->get(snapshot, &key, &object, NULL);
    ops->snapshot_end(snapshot);
    return rc == 0;
}

static void test_a_write_is_seen_at_once_on_any_of_five_nodes(void **state)
{
    (void)state;
    struct err err;
    struct cluster *cluster = cluster_of_this_release(5);
    for (size_t i = 0; i < 100; i++) {
        mem_auto char *name = mem_printf("c%zu", i);
        struct ledger *other = cluster->nodes[(i + 1 + i / 5 % 4) % 5].ledger;
        assert_int_equal(fixture_put(cluster->nodes[i % 5].ledger, "configmaps", name, "x", NULL, &err), 0);
        pass(other);
        assert_true(has(other, name));
    }
    cluster_free(cluster);
}

static void test_a_node_that_lags_waits_for_the_write(void **state)
{
    (void)state;
    struct err err;
    struct reader reader;
    struct cluster *cluster = cluster_of_this_release(3);
    struct cluster_node *late = &cluster->nodes[2];
    set_delivery(late, false);
    assert_int_equal(fixture_put(cluster->nodes[0].ledger, "configmaps", "new", "x", NULL, &err), 0);
    pass(cluster->nodes[1].ledger); /* a quorum does without it */
    begin(&reader, late->ledger);
    assert_int_not_equal(sem_trywait(&reader.passed), 0);
    set_delivery(late, true);
    finish(&reader);
    assert_true(has(late->ledger, "new"));
    cluster_free(cluster);
}

static void test_a_partition_that_is_not_noticed_delays_once(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_of_this_release(2);
    cluster_silence(cluster, 0, 1);
    pass(cluster->nodes[0].ledger);
    assert_false(is_in_sync(cluster, &cluster->nodes[0]));
    cluster_free(cluster);
}

static bool asks_nobody(struct cluster *cluster, void *arg)
{
    (void)arg;
    return !ledger_needs_barrier(cluster->nodes[0].ledger);
}

static void test_nobody_is_asked_over_a_metered_link(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_of_this_release(2);
    ledger_peer_metered(cluster->nodes[0].ledger, cluster->nodes[1].key, true);
    assert_true(cluster_wait(asks_nobody, cluster, NULL));
    ledger_peer_metered(cluster->nodes[0].ledger, cluster->nodes[1].key, false);
    assert_true(cluster_wait(is_in_sync, cluster, &cluster->nodes[0]));
    cluster_free(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_write_is_seen_at_once_on_any_of_five_nodes),
    cmocka_unit_test(test_a_node_that_lags_waits_for_the_write),
    cmocka_unit_test(test_a_partition_that_is_not_noticed_delays_once),
    cmocka_unit_test(test_nobody_is_asked_over_a_metered_link),
};
UNIT_MAIN(tests)
