/* Which votes from a peer have their signatures verified. */
#include "ledger_cluster.h"

#include "consensus/message.h"

static const uint8_t voter[TX_KEY_SIZE] = {1}, relay[TX_KEY_SIZE] = {2};

static void on_send(void *arg, const uint8_t *key, const void *bytes, size_t len)
{
    (void)arg, (void)key, (void)bytes, (void)len;
}

static void on_blame(void *blamed, const uint8_t *key, bool proof, const char *reason)
{
    (void)key, (void)proof, (void)reason;
    *(bool *)blamed = true;
}

static bool notices_wrong_signature(bool byzantine, const uint8_t sender[TX_KEY_SIZE])
{
    struct scratch dir;
    struct ledger *ledger;
    bool blamed = false;
    scratch_make_in_memory(&dir);
    const struct ledger_options options = {.data_dir = dir.path, .byzantine = byzantine};
    assert_int_equal(ledger_open(&ledger, &options, NULL), 0);
    ledger_attach_peers(ledger,
                        &(struct ledger_peer_ops){.arg = &blamed, .send = on_send, .blame = on_blame});

    struct vote vote = {.kind = VOTE_ATTESTATION, .round = 1, .target = {1}, .signature = {1}};
    buf_auto struct buf bytes = BUF_INIT;
    memcpy(vote.validator, voter, TX_KEY_SIZE);
    message_encode(&bytes, &(struct message){.type = MESSAGE_VOTES, .votes = &vote, .vote_count = 1});
    ledger_peer_message(ledger, sender, bytes.data, bytes.len);

    ledger_attach_peers(ledger, NULL);
    ledger_close(ledger);
    scratch_remove(&dir);
    return blamed;
}

static void test_a_relayed_vote_is_verified(void **state)
{
    (void)state;
    assert_true(notices_wrong_signature(false, relay));
    assert_true(notices_wrong_signature(true, relay));
}

static void test_a_voters_own_is_verified_only_if_it_may_be_byzantine(void **state)
{
    (void)state;
    assert_false(notices_wrong_signature(false, voter));
    assert_true(notices_wrong_signature(true, voter));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_relayed_vote_is_verified),
    cmocka_unit_test(test_a_voters_own_is_verified_only_if_it_may_be_byzantine),
};
UNIT_MAIN(tests)
