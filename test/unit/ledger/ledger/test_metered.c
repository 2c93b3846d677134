/* Which writes wait for a peer on a metered link. */
#include "ledger_cluster.h"

#include "consensus/message.h"
#include "ledger/metered.h"

static atomic_bool acknowledged;

static void on_done(void *arg, const struct ledger_result *result)
{
    (void)arg;
    acknowledged = !result->code;
}

static void submit(struct ledger *ledger, const char *name)
{
    acknowledged = false;
    ledger_submit(ledger, fixture_tx(ledger, "configmaps", name, "x"), on_done, NULL);
}

static bool is_acknowledged(struct cluster *cluster, void *arg)
{
    (void)cluster, (void)arg;
    return acknowledged;
}

static void test_a_peer_is_waited_for_once_it_has_caught_up(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(2);
    struct ledger *ledger = cluster->nodes[0].ledger;
    const uint8_t *peer = cluster->nodes[1].key;
    ledger_peer_metered(ledger, peer, true);
    cluster_silence(cluster, 0, 1);
    submit(ledger, "first");
    usleep(600000);
    assert_false(acknowledged);
    cluster_notice_silence(cluster, 0, 1);
    assert_true(cluster_wait(is_acknowledged, cluster, NULL));

    ledger_peer_up(ledger, peer);
    ledger_peer_metered(ledger, peer, true);
    submit(ledger, "second");
    assert_true(cluster_wait(is_acknowledged, cluster, NULL));
    cluster_free(cluster);
}

static void test_a_quorum_does_not_wait_for_a_longer_branch(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new(3);
    buf_auto struct buf have = BUF_INIT;
    message_encode(&have, &(struct message){.type = MESSAGE_HAVE, .height = 1000, .hash = {1}});
    for (size_t i = 0; i < 2; i++) {
        cluster_silence(cluster, i, 2);
        ledger_peer_metered(cluster->nodes[i].ledger, cluster->nodes[2].key, true);
        ledger_peer_message(cluster->nodes[i].ledger, cluster->nodes[2].key, have.data, have.len);
    }
    int64_t begin_us = clock_mono_us();
    submit(cluster->nodes[0].ledger, "meanwhile");
    assert_true(cluster_wait(is_acknowledged, cluster, NULL));
    assert_true(clock_mono_us() - begin_us < 25000000); /* not because the request for it has timed out */
    cluster_free(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_peer_is_waited_for_once_it_has_caught_up),
    cmocka_unit_test(test_a_quorum_does_not_wait_for_a_longer_branch),
};
UNIT_MAIN(tests)
