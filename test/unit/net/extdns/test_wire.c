/* Which responses are accepted. The end-to-end tests have real servers. */
#include "unit.h"

#include "base/mem.h"
#include "extdns/wire.h"

static const struct tsig_key key = {"katena", "hmac-sha256", "c2VjcmV0"};

static ldns_pkt *signed_query(const char *name)
{
    buf_auto struct buf sent = BUF_INIT;
    ldns_pkt *request = wire_query(name, "A");
    assert_true(wire_sign(&sent, request, &key));
    return request;
}

/* with NULL: it is not signed. */
static ldns_pkt *respond(const ldns_pkt *request, const struct tsig_key *with)
{
    ldns_pkt *response = wire_query("WWW.test", "A");
    ldns_pkt_set_qr(response, true);
    ldns_pkt_set_id(response, ldns_pkt_id(request));
    message_add(response, LDNS_SECTION_ANSWER, ldns_rr_owner(message_question(response)), 7, "A 192.0.2.1");
    if (with)
        assert_int_equal(ldns_pkt_tsig_sign(response, with->name, with->secret, 300, with->algorithm,
                                            ldns_rr_rdf(ldns_pkt_tsig(request), 3)),
                         LDNS_STATUS_OK);
    return response;
}

/* Frees the response. */
static enum wire_verdict verdict_of(ldns_pkt *response, const ldns_pkt *request)
{
    message_auto ldns_pkt *verified = NULL;
    mem_auto uint8_t *bytes = NULL;
    size_t len;
    assert_int_equal(ldns_pkt2wire(&bytes, response, &len), LDNS_STATUS_OK);
    ldns_pkt_free(response);
    return wire_verify(&verified, bytes, len, request, &key);
}

static void test_only_the_key_signs(void **state)
{
    (void)state;
    const struct tsig_key other = {key.name, key.algorithm, "b3RoZXI="},
                          weaker = {key.name, "hmac-sha1", key.secret};
    message_auto ldns_pkt *request = signed_query("www.test");
    assert_int_equal(verdict_of(respond(request, &key), request), WIRE_VERIFIED);
    assert_int_equal(verdict_of(respond(request, NULL), request), WIRE_UNVERIFIED);
    assert_int_equal(verdict_of(respond(request, &other), request), WIRE_UNVERIFIED);
    assert_int_equal(verdict_of(respond(request, &weaker), request), WIRE_UNVERIFIED);
    assert_int_equal(verdict_of(ldns_pkt_clone(request), request), WIRE_MALFORMED);
}

static void test_changed_and_replayed_responses_fail(void **state)
{
    (void)state;
    message_auto ldns_pkt *request = signed_query("www.test"), *earlier = signed_query("old.test");
    ldns_pkt *changed = respond(request, &key);
    ldns_pkt_set_rcode(changed, LDNS_RCODE_NXDOMAIN);
    assert_int_equal(verdict_of(changed, request), WIRE_UNVERIFIED);
    ldns_pkt_set_id(earlier, ldns_pkt_id(request));
    assert_int_equal(verdict_of(respond(earlier, &key), request), WIRE_UNVERIFIED);
}

static void test_only_the_queried_records_count(void **state)
{
    (void)state;
    message_auto ldns_pkt *request = signed_query("www.test"), *response = respond(request, &key);
    rrset_auto struct rrset own = wire_rrset(response, "www.test", "A"),
                            other = wire_rrset(response, "alias.test", "A");
    assert_true(set_has(own.records, "192.0.2.1"));
    assert_int_equal(own.ttl, 7);
    assert_int_equal(json_object_size(other.records), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_the_key_signs),
    cmocka_unit_test(test_changed_and_replayed_responses_fail),
    cmocka_unit_test(test_only_the_queried_records_count),
};
UNIT_MAIN(tests)
