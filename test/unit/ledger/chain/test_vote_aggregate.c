/* vote_aggregate: the encoding of certificates whose signatures are added up, and, where the program is built
 * with the library for it, the adding: wrong shares, keys that are not their owner's, keys that are none. */
#include "unit.h"

#include "chain/vote_aggregate.h"

#include "base/hex.h"

#include <sodium.h>

#define MEMBERS 11

static struct vote statement_make(uint8_t target)
{
    struct vote vote = {.kind = VOTE_CHECKPOINT, .chain = {7}, .number = 5, .round = 6};
    vote.source[0] = 1;
    vote.target[0] = target;
    return vote;
}

static void a_certificate_survives_its_encoding(void **state)
{
    (void)state;
    struct vote_aggregate aggregate = {.statement = statement_make(3), .set_size = MEMBERS}, back;
    aggregate.signers[0] = 0x85;
    aggregate.signers[1] = 0x04;
    memset(aggregate.signature, 9, sizeof(aggregate.signature));
    buf_auto struct buf bytes = BUF_INIT, again = BUF_INIT;
    vote_aggregate_encode(&bytes, &aggregate);
    assert_int_equal(bytes.len, 1 + VOTE_STATEMENT_SIZE + 2 + 2 + BLS_SIGNATURE_SIZE);
    struct err err = {0};
    assert_int_equal(vote_aggregate_decode(&back, (uint8_t *)bytes.data, bytes.len, &err), 0);
    assert_int_equal(vote_aggregate_count(&back), 4);
    assert_true(vote_aggregate_has(&back, 0) && vote_aggregate_has(&back, 10));
    assert_false(vote_aggregate_has(&back, 1) || vote_aggregate_has(&back, 11));
    vote_aggregate_encode(&again, &back);
    assert_int_equal(again.len, bytes.len);
    assert_memory_equal(again.data, bytes.data, bytes.len);
}

static void what_is_no_certificate(void **state)
{
    (void)state;
    struct vote_aggregate aggregate = {.statement = statement_make(3), .set_size = MEMBERS}, back;
    buf_auto struct buf out = BUF_INIT;
    vote_aggregate_encode(&out, &aggregate);
    uint8_t *bytes = (uint8_t *)out.data, *size = bytes + 1 + VOTE_STATEMENT_SIZE;
    struct err err;
    for (size_t len = 0; len < out.len; len++)
        assert_int_equal(vote_aggregate_decode(&back, bytes, len, &err), ERR_CORRUPT);
    /* A set of 16 or of 9 has as many bytes; what the bits beyond it say is said in one way only. */
    static const struct {
        uint8_t size, bits;
        int code;
    } sets[] = {{16, 0x80, 0},       {9, 0x01, 0},        {9, 0x02, ERR_CORRUPT}, {11, 0x08, ERR_CORRUPT},
                {0, 0, ERR_CORRUPT}, {8, 0, ERR_CORRUPT}, {17, 0, ERR_CORRUPT}};
    for (size_t i = 0; i < sizeof(sets) / sizeof(sets[0]); i++) {
        size[0] = sets[i].size;
        size[3] = sets[i].bits;
        assert_int_equal(vote_aggregate_decode(&back, bytes, out.len, &err), sets[i].code);
    }
    size[0] = MEMBERS;
    size[3] = 0;
    bytes[0] = VOTE_CERTIFICATE_LIST;
    assert_int_equal(vote_aggregate_decode(&back, bytes, out.len, &err), ERR_CORRUPT);
    bytes[0] = VOTE_CERTIFICATE_AGGREGATE;
    bytes[1] = 9; /* the statement's version */
    assert_int_equal(vote_aggregate_decode(&back, bytes, out.len, &err), ERR_CORRUPT);
}

#ifdef KATENA_BLS

#include <blst.h>

static uint8_t node_keys[MEMBERS][32], secret_keys[MEMBERS][64];
static struct bls_identity identities[MEMBERS];
static const uint8_t *keys[MEMBERS];
static uint8_t shares[MEMBERS][BLS_SIGNATURE_SIZE];

static int setup(void **state)
{
    (void)state;
    struct vote statement = statement_make(3);
    for (uint8_t i = 0; i < MEMBERS; i++) {
        uint8_t seed[32] = {i};
        crypto_sign_seed_keypair(node_keys[i], secret_keys[i], seed);
        bls_identity_make(&identities[i], secret_keys[i]);
        keys[i] = identities[i].key;
        vote_share_sign(shares[i], &statement, secret_keys[i]);
    }
    return 0;
}

/* All but the members 2 and 9. */
static void shares_of_most(const uint8_t *out[MEMBERS])
{
    for (size_t i = 0; i < MEMBERS; i++)
        out[i] = i == 2 || i == 9 ? NULL : shares[i];
}

static void shares_add_up(void **state)
{
    (void)state;
    const uint8_t *most[MEMBERS];
    struct vote statement = statement_make(3);
    struct vote_aggregate aggregate;
    shares_of_most(most);
    assert_int_equal(vote_aggregate_make(&aggregate, &statement, keys, most, MEMBERS), MEMBERS - 2);
    assert_true(vote_aggregate_verify(&aggregate, keys));
    assert_false(vote_aggregate_has(&aggregate, 2) || vote_aggregate_has(&aggregate, 9));
    struct vote_aggregate other = aggregate; /* another statement */
    other.statement.target[0] ^= 1;
    assert_false(vote_aggregate_verify(&other, keys));
    for (size_t i = 0; i < MEMBERS; i++) { /* one signer more, or less */
        other = aggregate;
        other.signers[i / 8] ^= (uint8_t)(1 << i % 8);
        assert_false(vote_aggregate_verify(&other, keys));
    }
    memset(aggregate.signers, 0, sizeof(aggregate.signers)); /* nobody, with the sum of nothing */
    memset(aggregate.signature, 0, sizeof(aggregate.signature));
    aggregate.signature[0] = 0xc0;
    assert_false(vote_aggregate_verify(&aggregate, keys));
}

/* The format must not drift: the same keys and statement give the same bytes for ever. */
static void the_bytes_are_known(void **state)
{
    (void)state;
    const uint8_t *most[MEMBERS];
    struct vote statement = statement_make(3);
    struct vote_aggregate aggregate;
    shares_of_most(most);
    vote_aggregate_make(&aggregate, &statement, keys, most, MEMBERS);
    buf_auto struct buf bytes = BUF_INIT;
    vote_aggregate_encode(&bytes, &aggregate);
    buf_append(&bytes, &identities[0], sizeof(identities[0]));
    uint8_t hash[HASH_SIZE];
    char digits[2 * HASH_SIZE + 1];
    hash_sha256(hash, bytes.data, bytes.len);
    hex_encode(digits, hash, HASH_SIZE);
    assert_string_equal(digits, "55b505fea0564a96b996b4dd6bcc39ba7c8f48065ac132f3eac33f3ef93ef591");
}

static void wrong_shares_are_found(void **state)
{
    (void)state;
    const uint8_t *most[MEMBERS];
    uint8_t no_point[BLS_SIGNATURE_SIZE] = {0x12}, of_another[BLS_SIGNATURE_SIZE];
    struct vote statement = statement_make(3), another = statement_make(4);
    struct vote_aggregate aggregate;
    vote_share_sign(of_another, &another, secret_keys[4]);
    shares_of_most(most);
    most[4] = of_another;
    most[7] = shares[8]; /* what somebody else has signed */
    assert_int_equal(vote_aggregate_make(&aggregate, &statement, keys, most, MEMBERS), MEMBERS - 4);
    assert_null(most[4]);
    assert_null(most[7]);
    assert_non_null(most[8]);
    assert_true(vote_aggregate_verify(&aggregate, keys));
    most[0] = no_point;
    assert_int_equal(vote_aggregate_make(&aggregate, &statement, keys, most, MEMBERS), MEMBERS - 5);
    assert_null(most[0]);
    assert_true(vote_aggregate_verify(&aggregate, keys));
    for (size_t i = 0; i < MEMBERS; i++)
        most[i] = i ? NULL : no_point;
    assert_int_equal(vote_aggregate_make(&aggregate, &statement, keys, most, MEMBERS), 0);
}

static void identities_are_their_owners(void **state)
{
    (void)state;
    for (size_t i = 0; i < MEMBERS; i++)
        assert_true(bls_identity_check(&identities[i], node_keys[i]));
    assert_false(bls_identity_check(&identities[0], node_keys[1])); /* copied with its proof */
    struct bls_identity mixed = identities[1];
    memcpy(mixed.key, identities[0].key, sizeof(mixed.key));
    assert_false(bls_identity_check(&mixed, node_keys[1]));
}

/* Member 0 registers, as its key, the difference between one of its own and that of member 1. It could then
 * sign for both alone; but it does not know the secret of that difference, and so has no proof. */
static void a_rogue_key_has_no_proof(void **state)
{
    (void)state;
    static const char message[] = "all that we have belongs to member 0";
    blst_p1 sum;
    blst_p1_affine own, victim;
    assert_int_equal(blst_p1_deserialize(&own, keys[0]), BLST_SUCCESS);
    assert_int_equal(blst_p1_deserialize(&victim, keys[1]), BLST_SUCCESS);
    blst_p1_from_affine(&sum, &victim);
    blst_p1_cneg(&sum, true);
    blst_p1_add_or_double_affine(&sum, &sum, &own);
    struct bls_identity rogue = identities[0];
    blst_p1_serialize(rogue.key, &sum);
    const uint8_t *both[] = {rogue.key, keys[1]};
    uint8_t signature[BLS_SIGNATURE_SIZE];
    bls_sign(signature, secret_keys[0], message, sizeof(message));
    assert_true(bls_verify(signature, both, 2, message, sizeof(message))); /* this is why there are proofs */
    assert_false(bls_identity_check(&rogue, node_keys[0]));
}

/* A point of the curve outside of the group in which signatures are safe: the group's order times any point.
 */
static void point_outside(blst_p1 *out)
{
    static const uint8_t order[32] = {1,    0,    0,    0,    0xff, 0xff, 0xff, 0xff, 0xfe, 0x5b, 0xfe,
                                      0xff, 0x02, 0xa4, 0xbd, 0x53, 0x05, 0xd8, 0xa1, 0x09, 0x08, 0xd8,
                                      0x39, 0x33, 0x48, 0x7d, 0x9d, 0x29, 0x53, 0xa7, 0xed, 0x73};
    blst_p1_affine point;
    uint8_t x[BLS_KEY_SIZE / 2] = {0x80};
    do
        x[sizeof(x) - 1]++;
    while (blst_p1_uncompress(&point, x) != BLST_SUCCESS || blst_p1_affine_in_g1(&point));
    blst_p1_from_affine(out, &point);
    blst_p1_mult(out, out, order, 255);
    assert_false(blst_p1_is_inf(out));
}

/* An identity whose key has this point added to it, with the proof that belongs to that: pairings do not see
 * what is outside of the group. */
static struct bls_identity identity_beside(const blst_p1 *point)
{
    static const char suite[] = "BLS_POP_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_";
    uint8_t message[BLS_KEY_SIZE / 2 + 32], seed[32] = {1};
    struct bls_identity out;
    blst_scalar secret;
    blst_p1 key;
    blst_p2 proof;
    blst_keygen(&secret, seed, sizeof(seed), NULL, 0);
    blst_sk_to_pk_in_g1(&key, &secret);
    if (point)
        blst_p1_add_or_double(&key, &key, point);
    blst_p1_serialize(out.key, &key);
    blst_p1_compress(message, &key);
    memcpy(message + BLS_KEY_SIZE / 2, node_keys[0], 32);
    blst_hash_to_g2(&proof, message, sizeof(message), (const byte *)suite, strlen(suite), NULL, 0);
    blst_sign_pk_in_g1(&proof, &proof, &secret);
    blst_p2_compress(out.proof, &proof);
    return out;
}

static void what_is_no_key(void **state)
{
    (void)state;
    blst_p1 outside;
    point_outside(&outside);
    struct bls_identity identity = identity_beside(NULL);
    assert_true(bls_identity_check(&identity, node_keys[0]));
    identity = identity_beside(&outside);
    assert_false(bls_identity_check(&identity, node_keys[0]));
    memset(&identity, 0, sizeof(identity)); /* infinity, with which any signature of nothing would do */
    identity.key[0] = 0x40;
    identity.proof[0] = 0xc0;
    assert_false(bls_identity_check(&identity, node_keys[0]));
    identity = identities[0]; /* the same key in another encoding */
    blst_p1_affine key;
    blst_p1_deserialize(&key, identity.key);
    blst_p1_affine_compress(identity.key, &key);
    assert_false(bls_identity_check(&identity, node_keys[0]));
}

#else

static int setup(void **state)
{
    (void)state;
    return 0;
}

static void adding_up(void **state)
{
    (void)state;
    struct err err = {0};
    assert_int_equal(bls_require(&err), ERR_INVALID);
    assert_non_null(strstr(err.message, "./hack/build bls"));
    print_message("built without blst: the test bls/unit_chain_vote_aggregate adds up signatures\n");
}

#endif

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_certificate_survives_its_encoding),
    cmocka_unit_test(what_is_no_certificate),
#ifdef KATENA_BLS
    cmocka_unit_test(shares_add_up),
    cmocka_unit_test(the_bytes_are_known),
    cmocka_unit_test(wrong_shares_are_found),
    cmocka_unit_test(identities_are_their_owners),
    cmocka_unit_test(a_rogue_key_has_no_proof),
    cmocka_unit_test(what_is_no_key),
#else
    cmocka_unit_test(adding_up),
#endif
};

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, setup, NULL);
}
