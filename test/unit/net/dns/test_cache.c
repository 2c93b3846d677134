/* For how long answers are kept, and what becomes of their TTLs. */
#include "dns_fixture.h"

#include "dns/cache.h"

#define SECOND 1000000

static ldns_pkt *make(const char *name, ldns_rr_type type)
{
    ldns_pkt *query = ldns_pkt_query_new(ldns_dname_new_frm_str(name), type, LDNS_RR_CLASS_IN, LDNS_RD);
    ldns_pkt_set_id(query, 4711);
    return query;
}

/* What is kept after `seconds` for this question, as a text; "" for nothing. */
static char *find(const struct cache *cache, const char *name, ldns_rr_type type, int64_t seconds)
{
    struct buf bytes buf_auto = BUF_INIT;
    ldns_pkt *query message_auto = make(name, type);
    ldns_pkt *answer message_auto = cache_find(cache, query, seconds * SECOND);
    if (!answer)
        return strdup("");
    message_write(&bytes, answer, MESSAGE_MAX);
    return dns_answer_text(bytes.data, bytes.len);
}

#define assert_kept(cache, name, type, seconds, wanted)                 \
    do {                                                                \
        char *kept = find(cache, name, LDNS_RR_TYPE_##type, (seconds)); \
        assert_string_equal(kept, (wanted));                            \
        free(kept);                                                     \
    } while (0)

/* Keeps an answer of one record at the moment 0. */
static void keep(struct cache *cache, const char *name, ldns_pkt_section section, uint32_t ttl,
                 const char *record, ldns_pkt_rcode rcode)
{
    ldns_pkt *query message_auto = make(name, LDNS_RR_TYPE_A);
    ldns_pkt *answer message_auto = ldns_pkt_clone(query);
    ldns_pkt_set_qr(answer, true);
    ldns_pkt_set_rcode(answer, (uint8_t)rcode);
    if (record)
        message_add(answer, section, ldns_rr_owner(message_question(answer)), ttl, record);
    cache_keep(cache, query, answer, 0);
}

static void test_time_passes(void **state)
{
    (void)state;
    struct cache *cache = cache_new();
    keep(cache, "short.", LDNS_SECTION_ANSWER, 10, "A 192.0.2.1", LDNS_RCODE_NOERROR);
    keep(cache, "long.", LDNS_SECTION_ANSWER, 3600, "A 192.0.2.2", LDNS_RCODE_NOERROR);
    keep(cache, "never.", LDNS_SECTION_ANSWER, 0, "A 192.0.2.3", LDNS_RCODE_NOERROR);
    assert_kept(cache, "SHORT.", A, 0, "NOERROR\nshort. 10 IN A 192.0.2.1\n");
    assert_kept(cache, "short.", A, 9, "NOERROR\nshort. 1 IN A 192.0.2.1\n");
    assert_kept(cache, "short.", A, 10, "");
    assert_kept(cache, "short.", AAAA, 0, "");
    assert_kept(cache, "other.", A, 0, "");
    assert_kept(cache, "long.", A, 29, "NOERROR\nlong. 3571 IN A 192.0.2.2\n");
    assert_kept(cache, "long.", A, 30, "");
    assert_kept(cache, "never.", A, 0, "");
    cache_clear(cache);
    assert_kept(cache, "long.", A, 0, "");
    cache_free(cache);
}

static void test_what_is_not_there(void **state)
{
    (void)state;
    static const char soa[] = "SOA ns. admin. 1 7200 1800 86400 8";
    struct cache *cache = cache_new();
    keep(cache, "a.", LDNS_SECTION_AUTHORITY, 20, soa, LDNS_RCODE_NXDOMAIN);
    keep(cache, "b.", LDNS_SECTION_AUTHORITY, 3, soa, LDNS_RCODE_NOERROR);
    keep(cache, "c.", LDNS_SECTION_ANSWER, 20, NULL, LDNS_RCODE_NXDOMAIN);
    keep(cache, "d.", LDNS_SECTION_ANSWER, 20, "CNAME nothing.", LDNS_RCODE_NOERROR);
    keep(cache, "e.", LDNS_SECTION_ANSWER, 20, NULL, LDNS_RCODE_SERVFAIL);
    assert_kept(cache, "a.", A, 7, "NXDOMAIN\nauthority a. 13 IN SOA ns. admin. 1 7200 1800 86400 8\n");
    assert_kept(cache, "a.", A, 8, "");
    assert_kept(cache, "b.", A, 3, "");
    assert_kept(cache, "c.", A, 0, "");
    assert_kept(cache, "d.", A, 0, "");
    assert_kept(cache, "e.", A, 4, "SERVFAIL\n");
    assert_kept(cache, "e.", A, 5, "");
    cache_free(cache);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_time_passes),
    cmocka_unit_test(test_what_is_not_there),
};
UNIT_MAIN(tests)
