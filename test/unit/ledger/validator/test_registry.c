/* Validators as objects of the chain: their form, and each rule of their changes broken once. */
#include "unit.h"

#include "validator_fixture.h"

#include "chain/vote_aggregate.h"
#include "validator/committee.h"
#include "validator/upgrade.h"

#define NODES 5

static struct validator_fixture f;
static struct err err;
static uint8_t public_keys[NODES][TX_KEY_SIZE], secret_keys[NODES][64];
static struct registry_validator *registry;

/* One block is known beside the parent: when it was made. */
static struct {
    uint8_t hash[HASH_SIZE];
    uint64_t height;
    int64_t time_us;
} known;

static bool find_block(void *arg, const uint8_t hash[HASH_SIZE], uint64_t *height, int64_t *time_us)
{
    (void)arg;
    *height = known.height;
    *time_us = known.time_us;
    return memcmp(hash, known.hash, HASH_SIZE) == 0;
}

static int setup(void **state)
{
    (void)state;
    validator_fixture_begin(&f);
    for (uint8_t i = 0; i < NODES; i++)
        tx_fixture_key(public_keys[i], secret_keys[i], (uint8_t)(7 + i)); /* 7: the genesis' producer */
    f.chain.find_block = find_block;
    memset(known.hash, 0xab, HASH_SIZE);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    validator_fixture_end(&f);
    free(registry);
    registry = NULL;
    return 0;
}

static struct registry_validator validator_of(unsigned i, enum registry_phase phase)
{
    struct registry_validator v = {.phase = phase, .address_count = 1, .addresses = {"10.0.0.1:6444"}};
    snprintf(v.name, sizeof(v.name), "node-%u", i);
    memcpy(v.key, public_keys[i], TX_KEY_SIZE);
    return v;
}

static const struct registry_validator *current(unsigned i)
{
    return registry_find(registry, f.chain.registry_count, public_keys[i]);
}

static void sign(struct tx *tx)
{
    memcpy(tx->chain_id, f.tx.genesis->header.hash, TX_ID_SIZE);
    tx->time_us = f.tx.now_us;
    f.tx.nonce++;
    memcpy(tx->nonce, &f.tx.nonce, sizeof(f.tx.nonce));
    tx_fixture_sign(&f.tx, tx);
}

static int run(struct tx *tx)
{
    sign(tx);
    return validator_fixture_run(&f, tx, &err);
}

static int put(unsigned i, enum registry_phase phase)
{
    struct registry_validator v = validator_of(i, phase);
    return run(registry_put_tx(&v, current(i)));
}

/* Ends the block; what it changed counts from now on. */
static void commit(void)
{
    validator_fixture_commit(&f);
    free(registry);
    f.chain.registry_count = registry_load(&registry, state_mem_ops(), f.snapshot);
    f.chain.registry = registry;
    f.chain.height = f.head.height;
    known.height = f.head.height;
    known.time_us = f.head.time_us;
}

static void certify_by(struct tx *tx, const unsigned *signers, size_t count, uint64_t source_round)
{
    struct vote votes[NODES];
    const struct vote *list[NODES];
    for (size_t i = 0; i < count; i++) {
        votes[i] = (struct vote){.kind = VOTE_CHECKPOINT, .number = source_round, .round = 11};
        memcpy(votes[i].chain, f.chain.id, HASH_SIZE);
        memcpy(votes[i].source, known.hash, HASH_SIZE);
        memset(votes[i].target, 0xcd, HASH_SIZE);
        vote_sign(&votes[i], secret_keys[signers[i]]);
        list[i] = &votes[i];
    }
    buf_auto struct buf certificate = BUF_INIT;
    vote_certificate_encode(&certificate, list, count);
    registry_add_certificate(tx, certificate.data, certificate.len);
}

static struct tx *acting_tx(unsigned i)
{
    struct registry_validator v = validator_of(i, REGISTRY_ACTING);
    return registry_put_tx(&v, current(i));
}

/* Makes the first n nodes act. */
static void join(unsigned n)
{
    static const unsigned all[NODES] = {0, 1, 2, 3, 4};
    assert_int_equal(put(0, REGISTRY_ACTING), 0);
    commit();
    for (unsigned i = 1; i < n; i++) {
        assert_int_equal(put(i, REGISTRY_JOINING), 0);
        commit();
        struct tx *tx = acting_tx(i);
        certify_by(tx, all, i, 10);
        assert_int_equal(run(tx), 0);
        commit();
    }
}

static void test_form(void **state)
{
    (void)state;
    struct registry_validator v = validator_of(1, REGISTRY_LEAVING), again;
    struct tx *tx = registry_put_tx(&v, NULL);
    const struct tx_output *o = &tx->outputs[0];
    assert_int_equal(registry_parse(&again, v.name, o->content, o->content_len, &err), 0);
    assert_memory_equal(again.key, v.key, TX_KEY_SIZE);
    assert_int_equal(again.phase, REGISTRY_LEAVING);
    assert_string_equal(again.addresses[0], "10.0.0.1:6444");
    assert_string_equal(tx->user, REGISTRY_USER);
    tx_free(tx);
    static const char *const wrong[] = {
        "[]",
        "{}",
        "{\"key\":\"00\",\"phase\":\"Acting\",\"addresses\":[]}",
        "{\"key\":\"0101010101010101010101010101010101010101010101010101010101010101\",\"phase\":\"Acting\"}",
        "{\"key\":\"0101010101010101010101010101010101010101010101010101010101010101\",\"phase\":\"acting\","
        "\"addresses\":[]}",
        "{\"key\":\"0101010101010101010101010101010101010101010101010101010101010101\",\"phase\":\"Acting\","
        "\"addresses\":[\"nowhere\"]}"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_int_equal(registry_parse(&again, "a", wrong[i], strlen(wrong[i]), &err), ERR_INVALID);
    assert_int_equal(registry_parse(&again, "A b", "{}", 2, &err), ERR_INVALID);
}

static void test_the_first_is_the_producer_of_the_genesis(void **state)
{
    (void)state;
    assert_int_equal(put(1, REGISTRY_ACTING), ERR_INVALID);
    assert_int_equal(put(0, REGISTRY_JOINING), ERR_INVALID);
    assert_int_equal(put(0, REGISTRY_ACTING), 0);
    /* A block holds one change. */
    assert_int_equal(put(1, REGISTRY_JOINING), ERR_CONFLICT);
    commit();
    assert_int_equal(f.chain.registry_count, 1);
    assert_int_equal(put(1, REGISTRY_ACTING), ERR_INVALID);
    assert_int_equal(put(1, REGISTRY_JOINING), 0);
}

static void test_names_and_keys_are_unique(void **state)
{
    (void)state;
    join(2);
    struct registry_validator v = validator_of(2, REGISTRY_JOINING);
    memcpy(v.key, public_keys[1], TX_KEY_SIZE);
    assert_int_equal(run(registry_put_tx(&v, NULL)), ERR_CONFLICT);
    v = *current(1);
    memcpy(v.key, public_keys[2], TX_KEY_SIZE);
    assert_int_equal(run(registry_put_tx(&v, current(1))), ERR_INVALID);
    v = validator_of(1, REGISTRY_JOINING);
    assert_int_equal(run(registry_put_tx(&v, NULL)), ERR_EXISTS);
}

static void test_one_change_at_a_time(void **state)
{
    (void)state;
    join(3);
    assert_int_equal(put(3, REGISTRY_JOINING), 0);
    commit();
    assert_int_equal(put(4, REGISTRY_JOINING), ERR_CONFLICT);
    assert_int_equal(put(2, REGISTRY_LEAVING), ERR_CONFLICT);
    /* Addresses may change at any time. */
    struct registry_validator v = *current(1);
    snprintf(v.addresses[0], sizeof(v.addresses[0]), "10.9.9.9:6444");
    assert_int_equal(run(registry_put_tx(&v, current(1))), 0);
}

static void test_certificates(void **state)
{
    (void)state;
    static const unsigned signers[] = {0, 1, 2, 3};
    static const unsigned strangers[] = {3, 4};
    join(3);
    assert_int_equal(put(3, REGISTRY_JOINING), 0);
    int64_t before = f.head.time_us;
    commit();
    assert_int_equal(run(acting_tx(3)), ERR_INVALID); /* none */
    struct tx *tx = acting_tx(3);
    certify_by(tx, signers, 1, 10); /* 1 of 3 */
    assert_int_equal(run(tx), ERR_INVALID);
    tx = acting_tx(3);
    certify_by(tx, strangers, 2, 10); /* of those who do not act */
    assert_int_equal(run(tx), ERR_INVALID);
    tx = acting_tx(3);
    certify_by(tx, signers, 2, 9); /* not the very next round: justified, not final */
    assert_int_equal(run(tx), ERR_INVALID);
    known.time_us = before; /* final, but older than the change */
    tx = acting_tx(3);
    certify_by(tx, signers, 2, 10);
    assert_int_equal(run(tx), ERR_INVALID);
    known.time_us = f.head.time_us;
    known.hash[0] ^= 1;
    tx = acting_tx(3);
    certify_by(tx, signers, 2, 10);
    known.hash[0] ^= 1; /* a block that is not on this chain */
    assert_int_equal(run(tx), ERR_INVALID);
    f.chain.height += VALIDATOR_CERTIFICATE_DEPTH + 1;
    tx = acting_tx(3);
    certify_by(tx, signers, 2, 10);
    assert_int_equal(run(tx), ERR_INVALID); /* too old to be known to everybody */
    f.chain.height = f.head.height;
    tx = acting_tx(3);
    certify_by(tx, signers, 2, 10);
    assert_int_equal(run(tx), 0);
}

static void test_byzantine_quorum(void **state)
{
    (void)state;
    static const unsigned signers[] = {0, 1, 2};
    f.chain.byzantine = true;
    join(3);
    assert_int_equal(put(3, REGISTRY_JOINING), 0);
    commit();
    struct tx *tx = acting_tx(3);
    certify_by(tx, signers, 2, 10);
    assert_int_equal(run(tx), ERR_INVALID);
    tx = acting_tx(3);
    certify_by(tx, signers, 3, 10);
    assert_int_equal(run(tx), 0);
}

static void test_leaving(void **state)
{
    (void)state;
    static const unsigned signers[] = {0, 1};
    join(2);
    assert_int_equal(run(registry_delete_tx(current(1))), ERR_INVALID);
    assert_int_equal(put(1, REGISTRY_LEAVING), 0);
    commit();
    assert_int_equal(put(1, REGISTRY_ACTING), ERR_INVALID);
    assert_int_equal(put(0, REGISTRY_LEAVING), ERR_CONFLICT);
    struct tx *tx = registry_delete_tx(current(1));
    certify_by(tx, signers, 1, 10); /* who leaves votes until it is gone */
    assert_int_equal(run(tx), ERR_INVALID);
    tx = registry_delete_tx(current(1));
    certify_by(tx, signers, 2, 10);
    assert_int_equal(run(tx), 0);
    commit();
    assert_int_equal(put(0, REGISTRY_LEAVING), ERR_INVALID); /* the last one */
}

static void test_lost(void **state)
{
    (void)state;
    static const unsigned left[] = {0}, lost[] = {1};
    join(2);
    assert_int_equal(put(2, REGISTRY_JOINING), 0);
    commit();
    assert_int_equal(put(2, REGISTRY_LOST), ERR_INVALID);
    f.chain.byzantine = true;
    assert_int_equal(put(1, REGISTRY_LOST), ERR_INVALID);
    f.chain.byzantine = false;
    assert_int_equal(put(1, REGISTRY_LOST), 0);
    commit();
    assert_int_equal(put(1, REGISTRY_ACTING), ERR_INVALID);
    assert_int_equal(put(0, REGISTRY_LOST), ERR_INVALID); /* the last one */
    struct tx *tx = acting_tx(2);
    certify_by(tx, left, 1, 10);
    assert_int_equal(run(tx), ERR_CONFLICT);
    tx = registry_delete_tx(current(1));
    certify_by(tx, lost, 1, 10);
    assert_int_equal(run(tx), ERR_INVALID);
    tx = registry_delete_tx(current(1));
    certify_by(tx, left, 1, 10);
    assert_int_equal(run(tx), 0);
}

static void test_one_is_lost_at_a_time(void **state)
{
    (void)state;
    join(4);
    assert_int_equal(put(3, REGISTRY_LEAVING), 0);
    commit();
    assert_int_equal(put(2, REGISTRY_LOST), ERR_CONFLICT);
    assert_int_equal(put(3, REGISTRY_LOST), 0);
    commit();
    assert_int_equal(put(2, REGISTRY_LOST), ERR_CONFLICT);
}

static void test_only_for_the_user(void **state)
{
    (void)state;
    join(2);
    static const char *const groups[] = {"system:masters"};
    struct registry_validator v = validator_of(2, REGISTRY_JOINING);
    struct tx *tx = registry_put_tx(&v, NULL);
    tx_set_user(tx, "admin", groups, 1);
    assert_int_equal(run(tx), ERR_FORBIDDEN);
    tx = registry_put_tx(&v, NULL);
    tx_fixture_put(tx, tx_fixture_key_of("namespaces", "", "beside"), "{}");
    assert_int_equal(run(tx), ERR_INVALID);
}

/* Who is registered signs, in any phase; the genesis' producer only while nobody is. */
static void test_who_may_sign(void **state)
{
    (void)state;
    join(2);
    assert_int_equal(put(2, REGISTRY_JOINING), 0);
    commit();
    for (unsigned i = 0; i < 4; i++) {
        char name[8];
        snprintf(name, sizeof(name), "ns-%u", i);
        memcpy(f.tx.secret_key, secret_keys[i], 64);
        struct tx *tx = tx_fixture_create(&f.tx, tx_fixture_key_of("namespaces", "", name), "{}");
        assert_int_equal(validator_fixture_run(&f, tx, &err), i < 3 ? 0 : ERR_FORBIDDEN);
    }
}

static void test_at_most_once(void **state)
{
    (void)state;
    join(2);
    struct tx *tx = tx_fixture_create(&f.tx, tx_fixture_key_of("namespaces", "", "a"), "{}");
    uint8_t first[TX_ID_SIZE];
    memcpy(first, tx->id, TX_ID_SIZE);
    assert_int_equal(validator_fixture_run(&f, tx, &err), 0);
    for (int in_block = 1; in_block >= 0; in_block--) {
        tx = tx_fixture_new(&f.tx, "create"); /* a rebased form of the first, after it */
        memcpy(tx->original, first, TX_ID_SIZE);
        tx_fixture_put(tx, tx_fixture_key_of("namespaces", "", "b"), "{}");
        tx_fixture_sign(&f.tx, tx);
        assert_int_equal(validator_fixture_run(&f, tx, &err), ERR_INCLUDED);
        if (in_block)
            commit();
    }
}

/* ---- in clusters that add up votes ---- */

static struct registry_validator with_bls(unsigned i, enum registry_phase phase)
{
    struct registry_validator v = validator_of(i, phase);
    v.has_bls = true;
    bls_identity_make(&v.bls, secret_keys[i]);
    return v;
}

static int put_bls(const struct registry_validator *v)
{
    return run(registry_put_tx(v, current((unsigned)(v->name[5] - '0'))));
}

static void test_bls_keys(void **state)
{
    (void)state;
    if (bls_require(&err))
        skip();
    f.chain.aggregates = true;
    assert_int_equal(put(0, REGISTRY_ACTING), ERR_INVALID);
    struct registry_validator v = with_bls(0, REGISTRY_ACTING);
    assert_int_equal(put_bls(&v), 0);
    commit();
    assert_int_equal(put(1, REGISTRY_JOINING), ERR_INVALID);
    assert_non_null(strstr(err.message, "./hack/build bls"));
    struct registry_validator new = with_bls(1, REGISTRY_JOINING);
    new.bls = v.bls; /* another one's, with its proof */
    assert_int_equal(put_bls(&new), ERR_INVALID);
    new = with_bls(1, REGISTRY_JOINING);
    assert_int_equal(put_bls(&new), 0);
    commit();
    assert_memory_equal(&current(1)->bls, &new.bls, sizeof(new.bls));
    new.address_count = 0;
    new.bls.key[90] ^= 1;
    assert_int_equal(put_bls(&new), ERR_INVALID); /* it does not change */
    new.has_bls = false;
    assert_int_equal(put_bls(&new), ERR_INVALID);
}

#define CROWD (VOTE_LIST_MAX + 1)

static int compare_keys(const void *a, const void *b)
{
    return memcmp(((const struct registry_validator *)a)->key, ((const struct registry_validator *)b)->key,
                  TX_KEY_SIZE);
}

/* Node 0 and so many others act that certificates are aggregates; node 1 is joining. secrets are those of the
 * crowd in the order of the registry, without node 1. */
static void crowd_make(uint8_t (*secrets)[64])
{
    static uint8_t made[CROWD][64];
    registry = mem_reallocarray(registry, CROWD + 1, sizeof(*registry));
    for (uint8_t i = 1; i < CROWD; i++) {
        struct registry_validator *v = &registry[i + 1];
        *v = (struct registry_validator){.phase = REGISTRY_ACTING, .has_bls = true};
        snprintf(v->name, sizeof(v->name), "crowd-%u", i);
        tx_fixture_key(v->key, made[i], (uint8_t)(100 + i));
        bls_identity_make(&v->bls, made[i]);
    }
    memcpy(made[0], secret_keys[0], 64);
    qsort(registry, CROWD + 1, sizeof(*registry), compare_keys);
    f.chain.registry = registry;
    f.chain.registry_count = CROWD + 1;
    for (size_t i = 0, at = 0; i <= CROWD; i++)
        for (size_t k = 0; k < CROWD; k++)
            if (memcmp(made[k] + 32, registry[i].key, TX_KEY_SIZE) == 0)
                memcpy(secrets[at++], made[k], 64);
}

/* Signed by the first of the crowd. */
static struct vote_aggregate certificate_of(uint8_t (*secrets)[64], size_t signers, uint64_t source_round)
{
    uint8_t shares[CROWD][BLS_SIGNATURE_SIZE];
    const uint8_t *given[CROWD] = {NULL}, *keys[CROWD];
    struct vote statement = {.kind = VOTE_CHECKPOINT, .number = source_round, .round = 11};
    memcpy(statement.chain, f.chain.id, HASH_SIZE);
    memcpy(statement.source, known.hash, HASH_SIZE);
    for (size_t i = 0; i < signers; i++) {
        vote_share_sign(shares[i], &statement, secrets[i]);
        given[i] = shares[i];
    }
    for (size_t i = 0, at = 0; i <= CROWD; i++)
        if (registry[i].phase == REGISTRY_ACTING)
            keys[at++] = registry[i].bls.key;
    struct vote_aggregate aggregate;
    assert_int_equal(vote_aggregate_make(&aggregate, &statement, keys, given, CROWD), signers);
    return aggregate;
}

static int act_with(const struct vote_aggregate *aggregate)
{
    struct registry_validator v = with_bls(1, REGISTRY_ACTING);
    struct tx *tx = registry_put_tx(&v, current(1));
    buf_auto struct buf bytes = BUF_INIT;
    vote_aggregate_encode(&bytes, aggregate);
    registry_add_certificate(tx, bytes.data, bytes.len);
    return run(tx);
}

static void test_aggregates(void **state)
{
    (void)state;
    if (bls_require(&err))
        skip();
    static const unsigned signers[] = {0};
    uint8_t secrets[CROWD][64];
    f.chain.aggregates = true;
    struct registry_validator first = with_bls(0, REGISTRY_ACTING), second = with_bls(1, REGISTRY_JOINING);
    assert_int_equal(put_bls(&first), 0);
    commit();
    assert_int_equal(put_bls(&second), 0);
    commit();
    crowd_make(secrets);
    assert_true(validator_wants_aggregate(&f.chain));
    struct registry_validator acting = with_bls(1, REGISTRY_ACTING);
    struct tx *tx = registry_put_tx(&acting, current(1));
    certify_by(tx, signers, 1, 10); /* a list is of few only */
    assert_int_equal(run(tx), ERR_INVALID);
    struct vote_aggregate aggregate = certificate_of(secrets, CROWD / 2, 10);
    assert_int_equal(act_with(&aggregate), ERR_INVALID);
    assert_non_null(strstr(err.message, "too few"));
    aggregate = certificate_of(secrets, CROWD / 2 + 1, 9);
    assert_int_equal(act_with(&aggregate), ERR_INVALID); /* not the very next round */
    aggregate = certificate_of(secrets, CROWD / 2 + 1, 10);
    aggregate.set_size--;
    assert_int_equal(act_with(&aggregate), ERR_INVALID);
    aggregate.set_size++;
    aggregate.signers[CROWD / 8] |= 1 << (CROWD - 1) % 8; /* one who has not signed */
    assert_int_equal(act_with(&aggregate), ERR_INVALID);
    assert_non_null(strstr(err.message, "signature"));
    aggregate = certificate_of(secrets, CROWD / 2 + 1, 10);
    assert_int_equal(act_with(&aggregate), 0);
}

/* ---- the committee ---- */

static int configure(uint32_t size)
{
    const struct committee before = committee_load(state_mem_ops(), f.snapshot);
    return run(committee_tx(&(struct committee){.size = size, .absent_s = 60}, &before));
}

static void finish_upgrade(void)
{
    assert_int_equal(run(upgrade_tx(PROGRAM_LEVEL_COMMITTEE, 0, NULL)), 0);
    commit();
}

static struct tx *seat_tx(unsigned i, enum registry_phase phase, enum registry_seat seat)
{
    struct registry_validator v = validator_of(i, phase);
    v.seat = seat;
    return registry_put_tx(&v, current(i));
}

static int cast(unsigned signer, unsigned voter, unsigned subject)
{
    const struct motion motion = committee_motion(registry, f.chain.registry_count, current(subject));
    const struct resource_key key = ballot_key(current(voter)->name);
    struct state_object before;
    bool exists = !state_mem_ops()->get(f.snapshot, &key, &before, NULL);
    struct tx *tx = ballot_tx(key.name, &motion, exists ? before.tx_id : NULL);
    memcpy(tx->chain_id, f.chain.id, TX_ID_SIZE);
    tx->time_us = f.tx.now_us;
    assert_int_equal(tx_sign(tx, secret_keys[signer], &err), 0);
    return validator_fixture_run(&f, tx, &err);
}

static int complete(unsigned i, enum registry_seat seat, const unsigned *signers, size_t count)
{
    struct tx *tx = seat_tx(i, REGISTRY_ACTING, seat);
    certify_by(tx, signers, count, 10);
    return run(tx);
}

/* Nodes 0 to 2 vote, and node 3 does not. */
static void join_with_standby(void)
{
    join(3);
    finish_upgrade();
    assert_int_equal(run(seat_tx(3, REGISTRY_JOINING, SEAT_STANDBY)), ERR_CONFLICT);
    assert_int_equal(configure(3), 0);
    assert_int_equal(run(seat_tx(3, REGISTRY_JOINING, SEAT_STANDBY)), 0);
    commit();
    assert_int_equal(complete(3, SEAT_VOTER, (unsigned[]){0, 1}, 2), ERR_INVALID);
    assert_int_equal(complete(3, SEAT_STANDBY, (unsigned[]){0, 1}, 2), 0);
    commit();
}

static void test_committee_settings(void **state)
{
    (void)state;
    join(2);
    assert_int_equal(configure(15), ERR_INVALID);
    assert_int_equal(cast(0, 0, 1), ERR_INVALID);
    finish_upgrade();
    assert_int_equal(configure(2), ERR_INVALID);
    assert_int_equal(configure(256), ERR_INVALID);
    f.chain.byzantine = true;
    assert_int_equal(configure(14), ERR_INVALID);
    assert_int_equal(configure(31), 0);
    commit();
    assert_int_equal(configure(30), ERR_INVALID);
    f.chain.byzantine = false;
    assert_int_equal(configure(3), 0);
}

static void check_unexpected_seat(uint32_t size, enum registry_seat seat)
{
    join(3);
    finish_upgrade();
    assert_int_equal(configure(size), 0);
    f.chain.byzantine = true;
    assert_int_equal(run(seat_tx(3, REGISTRY_JOINING, seat)), ERR_CONFLICT);
    f.chain.byzantine = false;
    assert_int_equal(run(seat_tx(3, REGISTRY_JOINING, SEAT_PROMOTING)), ERR_CONFLICT);
    assert_int_equal(run(seat_tx(3, REGISTRY_JOINING, seat)), 0);
}

static void test_replayed_join_of_a_voter(void **state)
{
    (void)state;
    check_unexpected_seat(3, SEAT_VOTER);
}

static void test_replayed_join_of_a_standby(void **state)
{
    (void)state;
    check_unexpected_seat(5, SEAT_STANDBY);
}

/* Signed by node 0. */
static int delete_ballot(const char *name)
{
    const struct resource_key key = ballot_key(name);
    struct state_object before;
    assert_int_equal(state_mem_ops()->get(f.snapshot, &key, &before, NULL), 0);
    struct tx *tx = ballot_tx(name, &(struct motion){0}, before.tx_id);
    tx_set_verb(tx, "delete", "");
    tx->output_count = 0;
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_DELETE, .key = key, .uid = ""});
    return run(tx);
}

static void test_ballots_are_small_and_can_be_deleted(void **state)
{
    (void)state;
    join_with_standby();
    const struct resource_key key = ballot_key("node-0");
    json_auto_t *large = json_pack("{so}", "motion", json_sprintf("%128s", ""));
    assert_int_equal(run(registry_object_tx(&key, large, NULL)), ERR_INVALID);
    assert_int_equal(cast(0, 0, 3) ?: cast(1, 1, 3) ?: cast(2, 2, 3) ?: put(2, REGISTRY_LOST), 0);
    commit();
    assert_int_equal(delete_ballot("node-0"), 0);
    assert_int_equal(delete_ballot("node-1"), ERR_FORBIDDEN);
    assert_int_equal(delete_ballot("node-2"), 0);
}

static void test_a_minority_cannot_change_a_seat(void **state)
{
    (void)state;
    join_with_standby();
    assert_int_equal(cast(3, 3, 3), ERR_FORBIDDEN);
    assert_int_equal(cast(0, 1, 3), ERR_FORBIDDEN);
    assert_int_equal(cast(0, 0, 3), 0);
    assert_int_equal(cast(1, 1, 2), 0);
    assert_int_equal(run(seat_tx(3, REGISTRY_ACTING, SEAT_PROMOTING)), ERR_FORBIDDEN);
    assert_int_equal(run(seat_tx(2, REGISTRY_ACTING, SEAT_DEMOTING)), ERR_FORBIDDEN);
    assert_int_equal(complete(3, SEAT_VOTER, (unsigned[]){0, 1, 2}, 3), ERR_INVALID);
    assert_int_equal(complete(2, SEAT_STANDBY, (unsigned[]){0, 1, 2}, 3), ERR_INVALID);
    assert_int_equal(put(3, REGISTRY_LEAVING), ERR_INVALID); /* as a voter */
    assert_int_equal(cast(2, 2, 3), 0);
    assert_int_equal(run(seat_tx(3, REGISTRY_ACTING, SEAT_PROMOTING)), 0);
}

static void test_seats_change_one_at_a_time(void **state)
{
    (void)state;
    join_with_standby();
    assert_int_equal(run(seat_tx(4, REGISTRY_JOINING, SEAT_STANDBY)), 0); /* it never comes */
    commit();
    assert_int_equal(cast(0, 0, 3) ?: cast(1, 1, 3), 0);
    assert_int_equal(run(seat_tx(3, REGISTRY_ACTING, SEAT_PROMOTING)), 0);
    commit();
    assert_false(registry_votes(current(3)));
    assert_int_equal(cast(0, 0, 2) ?: cast(1, 1, 2) ?: cast(2, 2, 2), 0);
    assert_int_equal(run(seat_tx(2, REGISTRY_ACTING, SEAT_DEMOTING)), ERR_CONFLICT);
    assert_int_equal(put(3, REGISTRY_ACTING), ERR_INVALID);
    assert_int_equal(complete(3, SEAT_VOTER, (unsigned[]){0, 3, 4}, 3), ERR_INVALID);
    assert_int_equal(complete(3, SEAT_VOTER, (unsigned[]){0, 1}, 2), 0);
    commit();
    assert_int_equal(run(seat_tx(2, REGISTRY_ACTING, SEAT_DEMOTING)), ERR_FORBIDDEN); /* old ballots */
    assert_int_equal(cast(0, 0, 2) ?: cast(1, 1, 2) ?: cast(3, 3, 2), 0);
    assert_int_equal(run(seat_tx(2, REGISTRY_ACTING, SEAT_DEMOTING)), 0);
    commit();
    assert_int_equal(put(1, REGISTRY_LOST), ERR_CONFLICT);
    assert_int_equal(complete(2, SEAT_STANDBY, (unsigned[]){0, 1}, 2), ERR_INVALID);
    assert_int_equal(complete(2, SEAT_STANDBY, (unsigned[]){0, 1, 2}, 3), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_replayed_join_of_a_voter, setup, teardown),
    cmocka_unit_test_setup_teardown(test_replayed_join_of_a_standby, setup, teardown),
    cmocka_unit_test_setup_teardown(test_ballots_are_small_and_can_be_deleted, setup, teardown),
    cmocka_unit_test_setup_teardown(test_committee_settings, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_minority_cannot_change_a_seat, setup, teardown),
    cmocka_unit_test_setup_teardown(test_seats_change_one_at_a_time, setup, teardown),
    cmocka_unit_test_setup_teardown(test_form, setup, teardown),
    cmocka_unit_test_setup_teardown(test_the_first_is_the_producer_of_the_genesis, setup, teardown),
    cmocka_unit_test_setup_teardown(test_names_and_keys_are_unique, setup, teardown),
    cmocka_unit_test_setup_teardown(test_one_change_at_a_time, setup, teardown),
    cmocka_unit_test_setup_teardown(test_certificates, setup, teardown),
    cmocka_unit_test_setup_teardown(test_byzantine_quorum, setup, teardown),
    cmocka_unit_test_setup_teardown(test_leaving, setup, teardown),
    cmocka_unit_test_setup_teardown(test_lost, setup, teardown),
    cmocka_unit_test_setup_teardown(test_one_is_lost_at_a_time, setup, teardown),
    cmocka_unit_test_setup_teardown(test_only_for_the_user, setup, teardown),
    cmocka_unit_test_setup_teardown(test_who_may_sign, setup, teardown),
    cmocka_unit_test_setup_teardown(test_at_most_once, setup, teardown),
    cmocka_unit_test_setup_teardown(test_bls_keys, setup, teardown),
    cmocka_unit_test_setup_teardown(test_aggregates, setup, teardown),
};

UNIT_MAIN(tests)
