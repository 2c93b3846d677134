/* Whether a quorum has a transaction, where one other node is not enough for that. */
#include "ledger_cluster.h"

enum outcome { SUBMITTED, INCLUDED, CONFIRMED, UNCONFIRMED };

struct write {
    struct ledger *ledger;
    uint32_t holders;
    bool head_lags; /* behind an acknowledged write */
    _Atomic enum outcome outcome;
};

static void on_confirmed(void *arg, bool confirmed)
{
    ((struct write *)arg)->outcome = confirmed ? CONFIRMED : UNCONFIRMED;
}

static void on_done(void *arg, const struct ledger_result *result)
{
    struct write *w = arg;
    struct ledger_state state;
    ledger_state(w->ledger, &state);
    w->head_lags |= state.head_height < result->height;
    w->outcome = result->code ? UNCONFIRMED : INCLUDED;
    if (!result->code)
        ledger_confirm(w->ledger, result->tx_id, w->holders, on_confirmed, w);
}

static void submit(struct write *w, const char *name)
{
    w->outcome = SUBMITTED;
    ledger_submit(w->ledger, fixture_tx(w->ledger, "configmaps", name, "x"), on_done, w);
}

static bool is_answered(struct cluster *cluster, void *arg)
{
    (void)cluster;
    return ((struct write *)arg)->outcome != SUBMITTED;
}

static bool is_decided(struct cluster *cluster, void *arg)
{
    (void)cluster;
    return ((struct write *)arg)->outcome > INCLUDED;
}

static bool has_quorum(struct cluster *cluster, void *arg)
{
    (void)arg;
    return ledger_reach(cluster->nodes[0].ledger).quorum;
}

static void test_half_of_four_nodes_confirm_nothing(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(4);
    struct write w = {.ledger = cluster->nodes[0].ledger};
    submit(&w, "whole");
    assert_true(cluster_wait(is_decided, cluster, &w));
    assert_int_equal(w.outcome, CONFIRMED);
    assert_int_equal(ledger_reach(cluster->nodes[3].ledger).regained_us, 0); /* a join is no heal */

    for (size_t i = 0; i < 4; i++)
        cluster_silence(cluster, i / 2, 2 + i % 2);
    submit(&w, "unnoticed");
    assert_true(cluster_wait(is_answered, cluster, &w));
    assert_int_equal(w.outcome, INCLUDED);
    for (size_t i = 0; i < 4; i++)
        cluster_notice_silence(cluster, i / 2, 2 + i % 2);
    assert_true(cluster_wait(is_decided, cluster, &w));
    assert_int_equal(w.outcome, UNCONFIRMED);
    assert_false(has_quorum(cluster, NULL));

    w.holders = 2; /* as with a witness */
    submit(&w, "half");
    assert_true(cluster_wait(is_decided, cluster, &w));
    assert_int_equal(w.outcome, CONFIRMED);

    cluster_link(cluster, 0, 2, true);
    assert_true(cluster_wait(has_quorum, cluster, NULL));
    assert_true(ledger_reach(w.ledger).regained_us > 0);
    cluster_free(cluster);
}

static void test_the_head_includes_an_acknowledged_write(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(1);
    struct write w = {.ledger = cluster->nodes[0].ledger};
    submit(&w, "first");
    assert_true(cluster_wait(is_decided, cluster, &w));
    assert_false(w.head_lags);
    cluster_free(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_head_includes_an_acknowledged_write),
    cmocka_unit_test(test_half_of_four_nodes_confirm_nothing),
};

UNIT_MAIN(tests)
