/* The keys of pod certificates. e2e/tests/pods/pod-certificates.sh has the certificates. */
#include "unit.h"

#include "pki/pod_key.h"

static void test_each_type_makes_a_valid_request(void **state)
{
    (void)state;
    static const char *const types[] = {"RSA3072", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519"};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        buf_auto struct buf key = BUF_INIT, request = BUF_INIT;
        struct err err;
        assert_int_equal(pod_key_make(types[i], &key, &request, &err), 0);
        assert_non_null(strstr(buf_str(&key), "-----BEGIN PRIVATE KEY-----"));
        assert_int_equal(pod_key_check_request(buf_str(&request), &err), 0);
        char *in_signature = request.data + request.len - 10;
        *in_signature = *in_signature == 'A' ? 'B' : 'A';
        assert_int_equal(pod_key_check_request(buf_str(&request), &err), ERR_INVALID);
        assert_string_equal(err.message, "invalid signature");
    }
}

static void test_what_is_no_request(void **state)
{
    (void)state;
    buf_auto struct buf key = BUF_INIT, request = BUF_INIT;
    assert_int_equal(pod_key_make("RSA1024", &key, &request, NULL), ERR_INVALID);
    assert_int_equal(pod_key_check_request("", NULL), ERR_INVALID);
    assert_int_equal(pod_key_check_request("AAAA", NULL), ERR_INVALID);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_type_makes_a_valid_request),
    cmocka_unit_test(test_what_is_no_request),
};

UNIT_MAIN(tests)
