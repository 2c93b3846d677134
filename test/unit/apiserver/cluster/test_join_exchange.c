/* The server token: its forms, its Secret, its exchange for a join token, and the limit on guesses. */
#include "cluster/guess_limit.h"
#include "cluster/join_exchange.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "pki/join_secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define HASH "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define TEXT(text) ((struct cpace_input){text, sizeof(text) - 1})

static const uint8_t seal_key[PKI_SEAL_KEY_SIZE] = {1}, node_key[SERVER_TOKEN_KEY_SIZE] = {2},
                     other[32] = {3};

static void assert_hex(const uint8_t *bytes, size_t len, const char *expected)
{
    char digits[2 * CPACE_KEY_SIZE + 1];
    hex_encode(digits, bytes, len);
    assert_string_equal(digits, expected);
}

/* The test vector of draft-irtf-cfrg-cpace for ristretto255. */
static void test_cpace_vector(void **state)
{
    (void)state;
    static const char *const scalars[] = {"da3d23700a9e5699258aef94dc060dfda5ebb61f02a5ea77fad53f4ff0976d08",
                                          "d2316b454718c35362d83d69df6320f38578ed5984651435e2949762d900b80d"};
    const struct cpace_input associated[] = {TEXT("ADa"), TEXT("ADb")};
    uint8_t id[16], scalar[CPACE_SCALAR_SIZE], key[CPACE_KEY_SIZE];
    const struct cpace_input session = {id, sizeof(id)};
    struct cpace parties[2];
    assert_true(hex_decode(id, sizeof(id), "7e4b4791d6a8ef019b936c79fb7f2c57"));
    for (size_t i = 0; i < 2; i++) {
        assert_true(hex_decode(scalar, sizeof(scalar), scalars[i]));
        cpace_begin(&parties[i], scalar, TEXT("Password"), TEXT("oc\vB_responder\vA_initiator"), session);
    }
    assert_hex(parties[0].share, CPACE_SHARE_SIZE,
               "d40fb265a7abeaee7939d91a585fe59f7053f982c296ec413c624c669308f87a");
    for (size_t i = 0; i < 2; i++) {
        assert_true(cpace_finish(key, &parties[i], i ? CPACE_RESPONDER : CPACE_INITIATOR, parties[!i].share,
                                 session, associated));
        assert_hex(key, sizeof(key),
                   "4c5469a16b2364c4b944ebc1a79e51d1674ad47db26e8718154f59faebfaa52d"
                   "8346f30aa58377117eb20d527f2cbc5c76381f7fd372e89df8239f87f2e02ed1");
    }
    const uint8_t identity[CPACE_SHARE_SIZE] = {0}, no_point[CPACE_SHARE_SIZE] = {1};
    assert_false(cpace_finish(key, &parties[0], CPACE_INITIATOR, identity, session, associated));
    assert_false(cpace_finish(key, &parties[0], CPACE_INITIATOR, no_point, session, associated));
}

static void test_forms(void **state)
{
    (void)state;
    static const struct {
        const char *text, *secret, *error;
    } cases[] = {
        {"12345", "12345", NULL},
        {"K1ng of: the hill", "K1ng of: the hill", NULL},
        {"K10" HASH "::server:a:b", "a:b", NULL},
        {"K10::server:a", "a", NULL},
        {"K1" HASH "::abc123.0123456789abcdef0123456789abcdef", NULL, NULL},
        {"K1" HASH "::abc123.0123", NULL, "too few"},
        {"K10" HASH "::node:a", NULL, "agents"},
        {"K10" HASH "::abcdef.0123456789abcdef", NULL, "agents"},
        {"K10" HASH "::server:", NULL, "empty"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *secret;
        struct err err = {0};
        assert_int_equal(server_token_parse(&secret, cases[i].text, &err), cases[i].error ? ERR_INVALID : 0);
        assert_non_null(strstr(err.message, cases[i].error ?: ""));
        assert_string_equal(secret ?: "(none)", cases[i].secret ?: "(none)");
    }
}

/* As the API server stores it. */
static json_t *stored_secret(const char *secret)
{
    uint8_t public_key[SERVER_TOKEN_KEY_SIZE];
    json_t *object, *value;
    const char *name;
    server_token_public_key(public_key, seal_key);
    assert_int_equal(server_token_make(&object, secret, public_key, NULL), 0);
    json_object_foreach(json_at(object, "stringData"), name, value)
        join_secret_set_field(object, name, json_string_value(value));
    return object;
}

static void test_secret(void **state)
{
    (void)state;
    json_auto_t *first = stored_secret("12345"), *second = stored_secret("12345");
    struct server_token_verifier a, b;
    assert_true(server_token_open(&a, first, seal_key));
    assert_true(server_token_open(&b, second, seal_key));
    assert_memory_not_equal(a.hash, b.hash, sizeof(a.hash));
    memcpy(b.salt, a.salt, sizeof(a.salt));
    assert_int_equal(server_token_hash(&b, "12345", NULL), 0);
    assert_memory_equal(a.hash, b.hash, sizeof(a.hash));
    assert_false(server_token_open(&a, first, other));
    assert_false(server_token_open(&a, NULL, seal_key));

    struct join_token token;
    server_token_grant(&token, first, node_key, seal_key);
    assert_true(server_token_granted(&token, first, node_key, seal_key));
    assert_false(server_token_granted(&token, first, other, seal_key));
    assert_false(server_token_granted(&token, second, node_key, seal_key));

    /* What a user may change who can write Secrets, and cannot create tokens. */
    mem_auto char *verifier = join_secret_field(second, "verifier");
    join_secret_set_field(first, "verifier", verifier);
    assert_false(server_token_open(&a, first, seal_key));
}

/* The server has the hash {1} and the CA {1}, and receives the node key as seen_key. */
static bool exchanges(uint8_t hash, uint8_t ca, const uint8_t *seen_key)
{
    const struct server_token_verifier server = {.hash = {1}}, client = {.hash = {hash}};
    const struct join_token granted = {{1}, SERVER_TOKEN_ID, "0123456789abcdef0123456789abcdef"};
    struct join_token token = {.ca_hash = {ca}};
    struct join_exchange exchange;
    struct join_exchange_request request;
    buf_auto struct buf sent = BUF_INIT, response = BUF_INIT;
    join_exchange_begin(&exchange, &sent, &client, token.ca_hash, node_key);
    assert_false(join_exchange_finish(&exchange, &response, &token));
    assert_int_equal(join_exchange_request_decode(&request, &response, NULL), ERR_BAD_REQUEST);
    assert_int_equal(join_exchange_request_decode(&request, &sent, NULL), 0);
    memcpy(request.key, seen_key, sizeof(request.key));
    assert_int_equal(join_exchange_respond(&response, &request, &server, &granted, NULL), 0);
    assert_null(strstr(buf_str(&response), granted.secret));
    bool finished = join_exchange_finish(&exchange, &response, &token);
    assert_int_equal(finished, !memcmp(&token, &granted, sizeof(token)));
    return finished;
}

static void test_exchange(void **state)
{
    (void)state;
    assert_true(exchanges(1, 1, node_key));
    assert_false(exchanges(2, 1, node_key));
    assert_false(exchanges(1, 2, node_key));
    assert_false(exchanges(1, 1, other));
}

static void test_one_address_backs_off(void **state)
{
    (void)state;
    struct guess_limit limit = {0};
    const struct guesser wrong = {1, 1};
    for (int i = 0; i < GUESS_FREE; i++)
        assert_int_equal(guess_limit_take(&limit, wrong, 100), 0);
    assert_int_equal(guess_limit_take(&limit, (struct guesser){1, 2}, 100), 5);
    assert_int_equal(guess_limit_take(&limit, wrong, 105), 0);
    assert_int_equal(guess_limit_take(&limit, wrong, 105), 10);
    for (int64_t now_s = 106; now_s < 2LL * GUESS_WINDOW_S; now_s += 7)
        assert_in_range(guess_limit_take(&limit, wrong, now_s), 0, GUESS_DELAY_MAX_S);
    assert_in_range(limit.count, 90, 100);
    assert_int_equal(guess_limit_take(&limit, (struct guesser){2, 1}, 2LL * GUESS_WINDOW_S), 0);
    guess_limit_forget(&limit, (struct guesser){1, 2});
    assert_true(limit.count > 90);
    guess_limit_forget(&limit, wrong);
    assert_int_equal(limit.count, 1);
}

static void test_all_addresses_are_bounded(void **state)
{
    (void)state;
    struct guess_limit limit = {0};
    for (uint64_t i = 1; i <= GUESS_MAX; i++)
        assert_int_equal(guess_limit_take(&limit, (struct guesser){i, i}, (int64_t)i), 0);
    assert_int_equal(guess_limit_take(&limit, (struct guesser){0, 0}, GUESS_WINDOW_S), 1);
    assert_int_equal(guess_limit_take(&limit, (struct guesser){0, 0}, GUESS_WINDOW_S + 1), 0);
    assert_int_equal(guess_limit_take(&limit, (struct guesser){0, 0}, GUESS_WINDOW_S + 1), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cpace_vector),
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_secret),
        cmocka_unit_test(test_exchange),
        cmocka_unit_test(test_one_address_backs_off),
        cmocka_unit_test(test_all_addresses_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
