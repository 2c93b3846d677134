/* A node counts as down, and refuses writes, also if the write that keeps failing is not that of a block. */
#include "ledger_cluster.h"

#include "ledger/ledger_internal.h"

#define NODES 3
#define FAILING 2

static struct blockstore *_Atomic fails_rewinds, *_Atomic fails_records;

typeof(blockstore_rewind) __real_blockstore_rewind, __wrap_blockstore_rewind;
typeof(blockstore_put_staged) __real_blockstore_put_staged, __wrap_blockstore_put_staged;

int __wrap_blockstore_rewind(struct blockstore *store, uint64_t height, struct err *err)
{
    return store == fails_rewinds ? err_set(err, ERR_UNAVAILABLE, "no space")
                                  : __real_blockstore_rewind(store, height, err);
}

int __wrap_blockstore_put_staged(struct blockstore *store, const void *record, size_t len,
                                 const struct buf *block, struct err *err)
{
    return store == fails_records ? err_set(err, ERR_UNAVAILABLE, "no space")
                                  : __real_blockstore_put_staged(store, record, len, block, err);
}

/* Whether the node itself and a peer both have this verdict. */
static bool counts_as_down(struct cluster *cluster, void *wanted)
{
    struct ledger_validator validators[NODES];
    struct ledger_state state;
    bool given_up = false;
    for (size_t i = ledger_validators(cluster->nodes[0].ledger, validators, NODES); i-- > 0;)
        given_up |= validators[i].given_up;
    ledger_state(cluster->nodes[FAILING].ledger, &state);
    return given_up == *(bool *)wanted && state.stuck == given_up;
}

static bool is_final(struct cluster *cluster, void *arg)
{
    (void)arg;
    struct ledger_state state;
    ledger_state(cluster->nodes[0].ledger, &state);
    return state.final_height == state.head_height;
}

static void expect_down_until_repaired(struct cluster *cluster)
{
    struct ledger *ledger = cluster->nodes[FAILING].ledger;
    struct ledger_result result;
    struct err err;
    assert_true(cluster_wait(counts_as_down, cluster, &(bool){true}));
    assert_int_equal(fixture_put(ledger, "configmaps", "refused", "x", &result, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, "the disk of this node is full or failing"));
    fails_rewinds = fails_records = NULL;
    assert_true(cluster_wait(counts_as_down, cluster, &(bool){false}));
    fixture_must_put(ledger, "configmaps", "accepted", "x");
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    cluster_free(cluster);
}

static void test_failing_rewind(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(NODES);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    cluster_link_all(cluster, FAILING, false);
    fixture_must_put(cluster->nodes[FAILING].ledger, "configmaps", "minority", "x");
    fixture_must_put(cluster->nodes[0].ledger, "configmaps", "majority", "x");
    assert_true(cluster_wait(is_final, cluster, NULL));
    fails_rewinds = cluster->nodes[FAILING].ledger->store;
    cluster_link_all(cluster, FAILING, true);
    expect_down_until_repaired(cluster);
}

static void test_failing_vote(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(NODES);
    cluster_link_all(cluster, 1, false); /* so that the vote is needed */
    fails_records = cluster->nodes[FAILING].ledger->store;
    fixture_must_put(cluster->nodes[0].ledger, "configmaps", "voted", "x");
    assert_true(cluster_wait(counts_as_down, cluster, &(bool){true}));
    cluster_link_all(cluster, 1, true);
    expect_down_until_repaired(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_failing_rewind),
    cmocka_unit_test(test_failing_vote),
};

UNIT_MAIN(tests)
