/* Proofs of another cluster, its changing validators, identities and envelopes. A node is a letter. */
#include "unit.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "links/envelope.h"
#include "links/statement.h"

#include <sodium.h>

#define HASH "abababababababababababababababababababababababababababababababab"

static struct link_hex node_key(char node, uint8_t secret[64])
{
    uint8_t seed[32] = {(uint8_t)node}, key[32];
    crypto_sign_seed_keypair(key, secret, seed);
    return link_hex(key);
}

static json_t *signed_by(json_t *statement, const char *nodes)
{
    json_t *proof = json_pack("{sO}", "statement", statement);
    for (uint8_t secret[64]; *nodes; nodes++) {
        node_key(*nodes, secret);
        statement_sign(proof, secret);
    }
    return proof;
}

static json_t *set_of(const char *nodes, bool byzantine, const json_t *previous)
{
    json_auto_t *members = json_object(), *keys = json_array();
    for (uint8_t secret[64]; *nodes; nodes++)
        json_object_set_new(members, node_key(*nodes, secret).text, json_true());
    size_t count;
    mem_auto const char **sorted = json_sorted_keys(members, &count);
    for (size_t i = 0; i < count; i++)
        json_array_append_new(keys, json_string(sorted[i]));
    return json_pack("{ss ss ss sb sO}", "type", "validators", "chain", HASH, "previous",
                     statement_digest(previous).text, "byzantine", byzantine, "keys", keys);
}

static struct link_trust trust_in(const json_t *set)
{
    struct link_trust trust = {.number = 1};
    hex_decode(trust.digest, sizeof(trust.digest), statement_digest(set).text);
    return trust;
}

static json_t *anchor(void)
{
    return json_pack("{ss ss si ss ss}", "nonce", "1", "chain", HASH, "height", 7, "hash", HASH, "time",
                     "2026-01-01T00:00:00Z");
}

static bool proves(const char *members, bool byzantine, const char *signers)
{
    json_auto_t *set = set_of(members, byzantine, NULL), *statement = anchor(),
                *proof = signed_by(statement, signers);
    return statement_verify(proof, set, statement, NULL);
}

static void test_a_proof_needs_a_quorum(void **state)
{
    (void)state;
    assert_true(proves("a", false, "a"));
    assert_true(proves("abc", false, "ac"));
    assert_false(proves("abc", false, "aaxyz"));
    assert_false(proves("abcd", false, "ab"));
    assert_false(proves("abcdefg", true, "abcd"));
    assert_true(proves("abcdefg", true, "abcde"));
    assert_false(proves("", false, "a"));
}

static void test_a_proof_fits_one_request(void **state)
{
    (void)state;
    json_auto_t *set = set_of("a", false, NULL), *statement = anchor(), *proof = signed_by(statement, "a");
    json_auto_t *later = json_pack("{ss}", "nonce", "2");
    assert_null(statement_verify(proof, set, later, NULL));
    json_set_str(statement, "nonce", "2");
    assert_null(statement_verify(proof, set, later, NULL));
    json_auto_t *again = signed_by(statement, "a");
    assert_non_null(statement_verify(again, set, later, NULL));
    json_set_str(set, "chain", "another");
    assert_null(statement_verify(again, set, later, NULL));
}

static bool hands_over(const char *from, const char *to, bool byzantine, const char *signers)
{
    json_auto_t *first = set_of(from, byzantine, NULL), *second = set_of(to, byzantine, first);
    json_auto_t *log = json_pack("[oo]", signed_by(first, ""), signed_by(second, signers));
    struct link_trust trust = trust_in(first);
    bool followed = statement_follow(&trust, log, NULL);
    assert_int_equal(trust.number, followed ? 2 : 1);
    return followed;
}

static void test_old_members_sign_the_next_set(void **state)
{
    (void)state;
    assert_true(hands_over("a", "ab", false, "a"));
    assert_true(hands_over("ab", "b", false, "b"));
    assert_false(hands_over("a", "xyz", false, "xyz"));
    assert_false(hands_over("abc", "axy", false, "axy"));
    assert_false(hands_over("abcd", "axyz", true, "axyz"));
    assert_true(hands_over("abcd", "abc", true, "ab"));
    assert_false(hands_over("a", "", false, "a"));
}

static void test_the_log_has_no_gap_and_no_way_back(void **state)
{
    (void)state;
    json_auto_t *a = set_of("a", false, NULL), *ab = set_of("ab", false, a), *b = set_of("b", false, ab);
    json_auto_t *log = json_pack("[ooo]", signed_by(a, ""), signed_by(ab, "a"), signed_by(b, "ab"));
    struct link_trust trust = trust_in(a), early = trust;
    assert_ptr_equal(statement_follow(&trust, log, NULL), b);
    assert_ptr_equal(statement_follow(&trust, log, NULL), b);
    assert_int_equal(trust.number, 3);
    json_array_remove(log, 1);
    assert_null(statement_follow(&early, log, NULL));
    json_array_remove(log, 1);
    assert_null(statement_follow(&trust, log, NULL));
    json_array_append(json_at(ab, "keys"), json_array_get(json_at(ab, "keys"), 1));
    json_array_append_new(log, signed_by(ab, "a"));
    assert_null(statement_follow(&early, log, NULL));
}

static void test_a_mistyped_identity_is_refused(void **state)
{
    (void)state;
    struct link_identity identity = {{1}, {2}, {300, {4}}}, parsed;
    mem_auto char *text = link_identity_print(&identity);
    assert_true(link_identity_parse(&parsed, text));
    assert_memory_equal(&parsed, &identity, sizeof(parsed));
    for (size_t i = 0; text[i]; i++) {
        text[i] ^= 2;
        assert_false(link_identity_parse(&parsed, text));
        text[i] ^= 2;
    }
}

static void test_envelopes(void **state)
{
    (void)state;
    struct link_keys keys[3];
    for (uint8_t i = 0; i < 3; i++)
        link_keys_derive(&keys[i], (uint8_t[LINK_KEY_SIZE]){i});
    buf_auto struct buf request = BUF_INIT, response = BUF_INIT;
    struct envelope client, server;
    json_auto_t *message = json_pack("{ss}", "password", "opensesame");
    assert_true(envelope_write_request(&client, &keys[0], keys[1].public_key, message, &request));
    assert_null(memmem(request.data, request.len, "opensesame", 10));
    assert_null(envelope_open_request(&server, &keys[2], &request));
    for (size_t i = 0; i < request.len; i++) {
        request.data[i] ^= 1;
        assert_null(envelope_open_request(&server, &keys[1], &request));
        request.data[i] ^= 1;
    }
    json_auto_t *received = envelope_open_request(&server, &keys[1], &request);
    envelope_write_response(&server, received, &response);
    json_auto_t *echo = envelope_open_response(&client, &response);
    assert_true(json_equal(echo, message));

    /* Neither the request itself nor the response to an earlier one passes for a response. */
    buf_consume(&request, LINK_KEY_SIZE);
    assert_null(envelope_open_response(&client, &request));
    assert_true(envelope_write_request(&client, &keys[0], keys[1].public_key, message, &request));
    assert_null(envelope_open_response(&client, &response));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_proof_needs_a_quorum),
    cmocka_unit_test(test_a_proof_fits_one_request),
    cmocka_unit_test(test_old_members_sign_the_next_set),
    cmocka_unit_test(test_the_log_has_no_gap_and_no_way_back),
    cmocka_unit_test(test_a_mistyped_identity_is_refused),
    cmocka_unit_test(test_envelopes),
};

UNIT_MAIN(tests)
