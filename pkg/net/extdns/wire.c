/* See wire.h. */
#include "extdns/wire.h"

#include "base/mem.h"
#include "base/rand.h"

#define FUDGE_S 300
#define SIGNED_MAX 60000 /* libldns puts a message and the TSIG variables into one buffer of 64 KiB */
#define BADTIME 18

enum tsig_field { TSIG_MAC = 3, TSIG_ERROR = 5, TSIG_FIELDS = 7 };

ldns_pkt *wire_query(const char *name, const char *type)
{
    ldns_rdf *owner = ldns_dname_new_frm_str(name);
    return owner ? ldns_pkt_query_new(owner, ldns_get_rr_type_by_name(type), LDNS_RR_CLASS_IN, 0) : NULL;
}

static ldns_rr *record_of(const struct dns_step *step)
{
    ldns_rr *record = NULL;
    if (step->data) {
        mem_auto char *text = mem_printf("%s. 0 IN %s %s", step->name, step->type, step->data);
        return ldns_rr_new_frm_str(&record, text, 0, NULL, NULL) == LDNS_STATUS_OK ? record : NULL;
    }
    ldns_rdf *owner = ldns_dname_new_frm_str(step->name);
    if (!owner)
        return NULL;
    record = ldns_rr_new();
    ldns_rr_set_owner(record, owner);
    ldns_rr_set_type(record, ldns_get_rr_type_by_name(step->type));
    return record;
}

ldns_pkt *wire_update(const char *zone, const struct dns_update *update)
{
    /* RFC 2136, sections 2.4 and 2.5. */
    static const struct {
        ldns_pkt_section section;
        ldns_rr_class class;
    } forms[] = {
        [DNS_REQUIRE] = {LDNS_SECTION_ANSWER, LDNS_RR_CLASS_IN},
        [DNS_REQUIRE_NONE] = {LDNS_SECTION_ANSWER, LDNS_RR_CLASS_NONE},
        [DNS_ADD] = {LDNS_SECTION_AUTHORITY, LDNS_RR_CLASS_IN},
        [DNS_DELETE] = {LDNS_SECTION_AUTHORITY, LDNS_RR_CLASS_NONE},
    };
    ldns_pkt *request = wire_query(zone, "SOA");
    if (!request)
        return NULL;
    ldns_pkt_set_opcode(request, LDNS_PACKET_UPDATE);
    for (size_t i = 0; i < update->count; i++) {
        const struct dns_step *step = &update->steps[i];
        ldns_rr *record = record_of(step);
        if (!record) {
            ldns_pkt_free(request);
            return NULL;
        }
        ldns_rr_set_class(record, forms[step->operation].class);
        ldns_rr_set_ttl(record, step->ttl);
        ldns_pkt_push_rr(request, forms[step->operation].section, record);
    }
    return request;
}

static bool append_framed(struct buf *out, const ldns_pkt *message)
{
    mem_auto uint8_t *bytes = NULL;
    size_t len;
    if (ldns_pkt2wire(&bytes, message, &len) != LDNS_STATUS_OK || len > SIGNED_MAX)
        return false;
    buf_putc(out, (char)(len >> 8));
    buf_putc(out, (char)len);
    buf_append(out, bytes, len);
    return true;
}

bool wire_sign(struct buf *out, ldns_pkt *request, const struct tsig_key *key)
{
    buf_auto struct buf size_check = BUF_INIT;
    ldns_pkt_set_id(request, (uint16_t)rand_below(1 << 16));
    return append_framed(&size_check, request) &&
           ldns_pkt_tsig_sign(request, key->name, key->secret, FUDGE_S, key->algorithm, NULL) ==
               LDNS_STATUS_OK &&
           append_framed(out, request);
}

/* The response's MAC covers that of the request, with its time, so an old response cannot be replayed. */
static enum wire_verdict check_signature(ldns_pkt *response, const void *bytes, size_t len,
                                         const ldns_rr *request_tsig, const struct tsig_key *key)
{
    ldns_rr *tsig = ldns_pkt_tsig(response);
    if (!tsig || ldns_rr_rd_count(tsig) != TSIG_FIELDS)
        return WIRE_UNVERIFIED;
    uint16_t error = ldns_rdf2native_int16(ldns_rr_rdf(tsig, TSIG_ERROR));
    if (error)
        return error == BADTIME ? WIRE_CLOCK_SKEW : WIRE_KEY_REJECTED;
    /* libldns would use whichever algorithm the response names. */
    if (ldns_dname_compare(ldns_rr_rdf(tsig, 0), ldns_rr_rdf(request_tsig, 0)) != 0)
        return WIRE_UNVERIFIED;
    bool verified = ldns_pkt_tsig_verify(response, bytes, len, key->name, key->secret,
                                         ldns_rr_rdf(request_tsig, TSIG_MAC));
    ldns_pkt_set_tsig(response, tsig); /* some failures leave it detached */
    return verified ? WIRE_VERIFIED : WIRE_UNVERIFIED;
}

enum wire_verdict wire_verify(ldns_pkt **out, const void *bytes, size_t len, const ldns_pkt *request,
                              const struct tsig_key *key)
{
    ldns_pkt *response = len <= SIGNED_MAX ? message_parse(bytes, len) : NULL;
    enum wire_verdict verdict = WIRE_MALFORMED;
    if (response && ldns_pkt_qr(response) && !ldns_pkt_tc(response) &&
        ldns_pkt_id(response) == ldns_pkt_id(request))
        verdict = check_signature(response, bytes, len, ldns_pkt_tsig(request), key);
    if (verdict == WIRE_VERIFIED)
        *out = response;
    else
        ldns_pkt_free(response);
    return verdict;
}

struct rrset wire_rrset(const ldns_pkt *response, const char *name, const char *type)
{
    struct rrset set = {.records = json_object()};
    const ldns_rr_list *answer = ldns_pkt_answer(response);
    ldns_rdf *owner = ldns_dname_new_frm_str(name);
    for (size_t i = 0; i < ldns_rr_list_rr_count(answer); i++) {
        const ldns_rr *record = ldns_rr_list_rr(answer, i);
        buf_auto struct buf data = BUF_INIT;
        if (ldns_rr_get_type(record) != ldns_get_rr_type_by_name(type) ||
            ldns_dname_compare(ldns_rr_owner(record), owner) != 0)
            continue;
        for (size_t k = 0; k < ldns_rr_rd_count(record); k++) {
            mem_auto char *field = ldns_rdf2str(ldns_rr_rdf(record, k));
            buf_printf(&data, "%s%s", k ? " " : "", field ?: "");
        }
        set_add(set.records, buf_str(&data));
        set.ttl = ldns_rr_ttl(record);
    }
    ldns_rdf_deep_free(owner);
    return set;
}
