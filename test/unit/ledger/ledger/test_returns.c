/* See ledger/returns.h. */
#include "ledger_cluster.h"

#include "base/file.h"
#include "blockstore/blockstore.h"
#include "ledger/ledger_internal.h"
#include "ledger/merging.h"
#include "ledger/returns.h"

#include <limits.h>

static bool first_reaches_one_peer(struct cluster *cluster, void *arg)
{
    struct ledger_validator validators[CLUSTER_MAX];
    size_t live = 0, count = ledger_validators(cluster->nodes[0].ledger, validators, CLUSTER_MAX);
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
    assert_true(cluster_wait(first_reaches_one_peer, cluster, NULL));
    int64_t before_us = clock_mono_us();
    assert_true(ledger_last_return_us(first) <= before_us);
    assert_int_equal(fixture_put(cluster->nodes[2].ledger, "configmaps", "relayed", "x", NULL, &err), 0);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    assert_true(ledger_last_return_us(first) > before_us);
    cluster_free(cluster);
}

static bool first_has(struct cluster *cluster, void *name)
{
    const struct resource_key key = fixture_key("configmaps", name);
    uint8_t id[TX_ID_SIZE];
    return fixture_find(cluster->nodes[0].ledger, &key, id, NULL);
}

static void put_rebased(struct ledger *ledger, const char *name)
{
    struct err err;
    struct tx *original = fixture_tx(ledger, "configmaps", name, "x"), *tx = tx_new();
    tx_set_user(tx, original->user, original->groups, original->group_count);
    tx_set_verb(tx, original->verb, "");
    tx_add_input(tx, original->inputs);
    tx_add_output(tx, original->outputs);
    memcpy(tx->original, original->id, TX_ID_SIZE);
    tx_free(original);
    assert_int_equal(ledger_encode(ledger, tx, &err), 0);
    assert_int_equal(ledger_submit_wait(ledger, tx, NULL, &err), 0);
}

static bool first_waits(struct cluster *cluster, void *arg)
{
    (void)arg;
    return ledger_merge_touches(cluster->nodes[0].ledger, fixture_key("configmaps", "any").namespace);
}

static bool first_goes_on(struct cluster *cluster, void *arg)
{
    return !first_waits(cluster, arg);
}

/* The third node's announcements do not reach the first. */
static void test_a_merge_is_noticed_when_its_transactions_come_through_another(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(3);
    cluster_link(cluster, 0, 2, false);
    assert_true(cluster_wait(first_reaches_one_peer, cluster, NULL));
    put_rebased(cluster->nodes[2].ledger, "rebased");
    assert_true(cluster_wait(first_waits, cluster, NULL));
    assert_false(ledger_merge_touches(cluster->nodes[0].ledger, "another"));
    cluster_link(cluster, 0, 2, true);
    assert_true(cluster_wait(first_goes_on, cluster, NULL));
    cluster_free(cluster);
}

/* The second node has merged with the third, and signs that one's transaction anew. */
static void test_a_member_returns_when_a_peer_rebases_its_transaction(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(3);
    struct ledger *first = cluster->nodes[0].ledger, *second = cluster->nodes[1].ledger;
    cluster_link_all(cluster, 2, false);
    assert_true(cluster_wait(first_reaches_one_peer, cluster, NULL));
    int64_t before_us = clock_mono_us();
    fixture_must_put(second, "configmaps", "plain", "x");
    assert_true(cluster_wait(first_has, cluster, (char[]){"plain"}));
    assert_true(ledger_last_return_us(first) <= before_us);
    put_rebased(second, "rebased");
    assert_true(cluster_wait(first_has, cluster, (char[]){"rebased"}));
    assert_true(ledger_last_return_us(first) > before_us);
    cluster_free(cluster);
}

static bool first_has_switched(struct cluster *cluster, void *before)
{
    uint64_t branch = ledger_branch(cluster->nodes[0].ledger);
    return branch > *(uint64_t *)before && branch % 2 == 0;
}

static bool third_is_final(struct cluster *cluster, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(cluster->nodes[2].ledger, &state);
    return state.final_height == state.head_height;
}

/* The other branch has nothing but a transaction of the second node, which the first has always reached. */
static void test_a_member_returns_when_its_branch_comes_through_another(void **state)
{
    (void)state;
    struct err err;
    struct cluster *cluster = cluster_new(5);
    struct ledger *first = cluster->nodes[0].ledger;
    for (size_t i = 2; i < 5; i++) {
        cluster_link(cluster, 0, i, false);
        cluster_link(cluster, 1, i, false);
    }
    assert_true(cluster_wait(first_reaches_one_peer, cluster, NULL));
    struct tx *tx = fixture_tx(cluster->nodes[1].ledger, "configmaps", "prevails", "x");
    uint8_t id[TX_ID_SIZE];
    memcpy(id, tx->id, TX_ID_SIZE);
    assert_int_equal(ledger_submit_wait(cluster->nodes[1].ledger, tx, NULL, &err), 0);
    assert_int_equal(blockstore_tx(ledger_store(cluster->nodes[1].ledger), id, &tx, &err), 0);
    assert_int_equal(ledger_submit_wait(cluster->nodes[2].ledger, tx, NULL, &err), 0);
    assert_true(cluster_wait(third_is_final, cluster, NULL));
    fixture_must_put(first, "configmaps", "abandoned", "x");
    int64_t before_us = clock_mono_us();
    uint64_t branch = ledger_branch(first);
    cluster_link_all(cluster, 1, true);
    assert_true(cluster_wait(first_has_switched, cluster, &branch));
    assert_true(ledger_last_return_us(first) > before_us);
    cluster_free(cluster);
}

static bool first_is_final(struct cluster *cluster, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(cluster->nodes[0].ledger, &state);
    return state.final_height == state.head_height;
}

struct saved_file {
    char path[PATH_MAX];
    struct buf bytes; /* empty if there was none */
};

static void save_file(void *arg, const struct state_change *change)
{
    struct saved_file *file = arg;
    struct err err;
    (void)change;
    if (!file->bytes.len)
        file_read(&file->bytes, file->path, &err);
}

/* The winning branch has a block between the fork and the orphan's time. A crash leaves the file of forks as
 * it was during the rewind. */
static void check_fork_after_restart(bool crashes)
{
    struct err err;
    struct tx *tx;
    uint64_t number;
    struct cluster *cluster = cluster_new(3);
    struct cluster_node *third = &cluster->nodes[2];
    struct saved_file forks = {.bytes = BUF_INIT};
    snprintf(forks.path, sizeof(forks.path), "%s", third->ledger->forks_path);
    blockstore_on_undone(ledger_store(third->ledger), save_file, &forks);
    cluster_link_all(cluster, 2, false);
    fixture_must_put(cluster->nodes[0].ledger, "configmaps", "prevails", "x");
    assert_true(cluster_wait(first_is_final, cluster, NULL));
    fixture_must_put(third->ledger, "configmaps", "abandoned", "x");
    cluster_link_all(cluster, 2, true);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    assert_int_equal(ledger_orphan_next(third->ledger, 0, &number, &tx, &err), 0);
    uint64_t fork_rv = ledger_orphan_fork(third->ledger, number, tx->time_us);
    cluster_close(third);
    if (crashes)
        assert_int_equal(file_replace(forks.path, buf_str(&forks.bytes), forks.bytes.len, &err), 0);
    cluster_open(third);
    assert_int_equal(ledger_orphan_fork(third->ledger, number, tx->time_us), fork_rv);
    buf_free(&forks.bytes);
    tx_free(tx);
    cluster_free(cluster);
}

static void test_the_fork_of_an_orphan_is_known_after_a_restart(void **state)
{
    (void)state;
    check_fork_after_restart(false);
}

static void test_the_fork_of_an_orphan_is_known_after_a_crash_in_the_rewind(void **state)
{
    (void)state;
    check_fork_after_restart(true);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_merge_is_noticed_when_its_transactions_come_through_another),
    cmocka_unit_test(test_the_fork_of_an_orphan_is_known_after_a_restart),
    cmocka_unit_test(test_the_fork_of_an_orphan_is_known_after_a_crash_in_the_rewind),
    cmocka_unit_test(test_a_member_returns_when_a_peer_rebases_its_transaction),
    cmocka_unit_test(test_a_member_returns_when_its_branch_comes_through_another),
    cmocka_unit_test(test_a_member_returns_when_its_transactions_come_through_another),
};

UNIT_MAIN(tests)
