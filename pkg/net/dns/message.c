/* See message.h. */
#include "dns/message.h"

#include "base/mem.h"

#include <string.h>

#define EDNS_BAD_VERSION 1 /* the upper bits of BADVERS, 16 (RFC 6891, section 9) */

/* A message has one OPT and one TSIG at most. Of several, libldns keeps the last and loses the others'
 * memory. */
static bool repeats_special(const uint8_t *bytes, size_t len)
{
    const size_t counts[] = {
        [LDNS_SECTION_QUESTION] = LDNS_QDCOUNT(bytes),
        [LDNS_SECTION_ANSWER] = LDNS_ANCOUNT(bytes),
        [LDNS_SECTION_AUTHORITY] = LDNS_NSCOUNT(bytes),
        [LDNS_SECTION_ADDITIONAL] = LDNS_ARCOUNT(bytes),
    };
    size_t at = MESSAGE_HEADER_SIZE, options = 0, signatures = 0;
    if (counts[LDNS_SECTION_ADDITIONAL] < 2)
        return false;
    for (ldns_pkt_section section = 0; section <= LDNS_SECTION_ADDITIONAL; section++) {
        ldns_rr *rr;
        for (size_t i = 0; i < counts[section]; i++) {
            if (ldns_wire2rr(&rr, bytes, len, &at, section) != LDNS_STATUS_OK)
                return options > 1 || signatures > 1;
            options += section == LDNS_SECTION_ADDITIONAL && ldns_rr_get_type(rr) == LDNS_RR_TYPE_OPT;
            signatures += section == LDNS_SECTION_ADDITIONAL && ldns_rr_get_type(rr) == LDNS_RR_TYPE_TSIG;
            ldns_rr_free(rr);
        }
    }
    return options > 1 || signatures > 1;
}

ldns_pkt *message_parse(const void *bytes, size_t len)
{
    ldns_pkt *message;
    if (len < MESSAGE_HEADER_SIZE || repeats_special(bytes, len))
        return NULL;
    return ldns_wire2pkt(&message, bytes, len) == LDNS_STATUS_OK ? message : NULL;
}

/* Of the `count` records that begin at *at, how many can be read. Moves *at behind those. */
static uint16_t count_complete(const uint8_t *bytes, size_t len, size_t *at, ldns_pkt_section section,
                               uint16_t count)
{
    uint16_t complete = 0;
    ldns_rr *rr;
    for (size_t next = *at;
         complete < count && ldns_wire2rr(&rr, bytes, len, &next, section) == LDNS_STATUS_OK; complete++) {
        ldns_rr_free(rr);
        *at = next;
    }
    return complete;
}

ldns_pkt *message_parse_datagram(const void *bytes, size_t len)
{
    ldns_pkt *whole = message_parse(bytes, len);
    if (whole || len < MESSAGE_HEADER_SIZE)
        return whole;
    buf_auto struct buf copy = BUF_INIT;
    buf_append(&copy, bytes, len);
    uint8_t *part = (uint8_t *)copy.data;
    size_t end = MESSAGE_HEADER_SIZE;
    uint16_t questions = count_complete(part, len, &end, LDNS_SECTION_QUESTION, LDNS_QDCOUNT(part));
    uint16_t answers = count_complete(part, len, &end, LDNS_SECTION_ANSWER,
                                      questions == LDNS_QDCOUNT(part) ? LDNS_ANCOUNT(part) : 0);
    ldns_write_uint16(part + LDNS_QDCOUNT_OFF, questions);
    ldns_write_uint16(part + LDNS_ANCOUNT_OFF, answers);
    ldns_write_uint16(part + LDNS_NSCOUNT_OFF, 0);
    ldns_write_uint16(part + LDNS_ARCOUNT_OFF, 0);
    LDNS_TC_SET(part);
    return message_parse(part, end);
}

static bool has_one_question(const ldns_pkt *query)
{
    return ldns_pkt_qdcount(query) == 1 && ldns_rr_list_rr_count(ldns_pkt_question(query)) == 1;
}

/* A reply to what may be no more than a header. */
static ldns_pkt *begin_reply(uint16_t id, bool recursion, ldns_pkt_rcode rcode)
{
    ldns_pkt *reply = ldns_pkt_new();
    ldns_pkt_set_id(reply, id);
    ldns_pkt_set_qr(reply, true);
    ldns_pkt_set_rd(reply, recursion);
    ldns_pkt_set_ra(reply, true);
    ldns_pkt_set_rcode(reply, (uint8_t)rcode);
    return reply;
}

/* Why a question gets no answer. */
static ldns_pkt_rcode find_fault(const ldns_pkt *query)
{
    if (ldns_pkt_get_opcode(query) != LDNS_PACKET_QUERY)
        return LDNS_RCODE_NOTIMPL;
    if (!has_one_question(query))
        return LDNS_RCODE_FORMERR;
    const ldns_rr *question = message_question(query);
    ldns_rr_type type = ldns_rr_get_type(question);
    bool transfer = type == LDNS_RR_TYPE_AXFR || type == LDNS_RR_TYPE_IXFR;
    return transfer || ldns_rr_get_class(question) != LDNS_RR_CLASS_IN ? LDNS_RCODE_REFUSED
                                                                       : LDNS_RCODE_NOERROR;
}

bool message_read_query(ldns_pkt **query, ldns_pkt **reply, const void *bytes, size_t len)
{
    const uint8_t *b = bytes;
    *query = NULL;
    if (len < MESSAGE_HEADER_SIZE || b[2] & 0x80)
        return false;
    uint16_t id = (uint16_t)(b[0] << 8 | b[1]);
    *query = message_parse(bytes, len);
    if (!*query) {
        *reply = begin_reply(id, b[2] & 1, LDNS_RCODE_FORMERR);
        return true;
    }
    ldns_pkt_rcode fault = find_fault(*query);
    *reply = begin_reply(id, b[2] & 1, fault);
    ldns_pkt_set_opcode(*reply, ldns_pkt_get_opcode(*query));
    if (has_one_question(*query))
        ldns_pkt_push_rr(*reply, LDNS_SECTION_QUESTION, ldns_rr_clone(message_question(*query)));
    if (ldns_pkt_edns(*query))
        ldns_pkt_set_edns_udp_size(*reply, MESSAGE_UDP_MAX);
    if (ldns_pkt_edns(*query) && ldns_pkt_edns_version(*query) != 0) {
        ldns_pkt_set_edns_extended_rcode(*reply, EDNS_BAD_VERSION);
        fault = LDNS_RCODE_FORMERR;
    }
    if (fault != LDNS_RCODE_NOERROR) {
        ldns_pkt_free(*query);
        *query = NULL;
    }
    return true;
}

size_t message_udp_size(const ldns_pkt *query)
{
    size_t size = query && ldns_pkt_edns(query) ? ldns_pkt_edns_udp_size(query) : 0;
    return size < MESSAGE_UDP_PLAIN ? MESSAGE_UDP_PLAIN : size > MESSAGE_UDP_MAX ? MESSAGE_UDP_MAX : size;
}

bool message_has_data(const ldns_pkt *reply)
{
    return ldns_pkt_get_rcode(reply) == LDNS_RCODE_NOERROR && ldns_pkt_ancount(reply) > 0;
}

/* By code. ldns has such a table, but a reference to its data would load the library at every start. */
static const char *const rcode_names[] = {"NOERROR",  "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED",
                                          "YXDOMAIN", "YXRRSET", "NXRRSET",  "NOTAUTH",  "NOTZONE"};
#define RCODES (sizeof(rcode_names) / sizeof(*rcode_names))

const char *message_rcode_name(const ldns_pkt *reply)
{
    size_t rcode = ldns_pkt_get_rcode(reply);
    return rcode < RCODES ? rcode_names[rcode] : "other";
}

bool message_rcode_parse(ldns_pkt_rcode *out, const char *name)
{
    for (size_t rcode = 0; rcode < RCODES; rcode++) {
        if (!strcasecmp(name, rcode_names[rcode])) {
            *out = (ldns_pkt_rcode)rcode;
            return true;
        }
    }
    return false;
}

void message_add(ldns_pkt *message, ldns_pkt_section section, const ldns_rdf *owner, uint32_t ttl,
                 const char *record)
{
    ldns_rr *rr = NULL;
    mem_auto char *text = mem_printf(". %u IN %s", ttl, record);
    if (ldns_rr_new_frm_str(&rr, text, ttl, NULL, NULL) != LDNS_STATUS_OK)
        return;
    ldns_rdf_deep_free(ldns_rr_owner(rr));
    ldns_rr_set_owner(rr, ldns_rdf_clone(owner));
    ldns_pkt_push_rr(message, section, rr);
}

/* Leaves the first `count` records of a section. */
static void cut(ldns_pkt *message, ldns_pkt_section section, ldns_rr_list *list, size_t count)
{
    while (ldns_rr_list_rr_count(list) > count)
        ldns_rr_free(ldns_rr_list_pop_rr(list));
    ldns_pkt_set_section_count(message, section, (uint16_t)count);
}

static bool write_within(struct buf *out, const ldns_pkt *message, size_t max)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    bool ok = ldns_pkt2wire(&bytes, message, &size) == LDNS_STATUS_OK && size <= max;
    if (ok)
        buf_append(out, bytes, size);
    LDNS_FREE(bytes);
    return ok;
}

void message_write(struct buf *out, ldns_pkt *message, size_t max)
{
    if (write_within(out, message, max))
        return;
    /* What is only added for convenience goes first, and does not count as truncation (RFC 2181, section 9).
     */
    cut(message, LDNS_SECTION_ADDITIONAL, ldns_pkt_additional(message), 0);
    if (write_within(out, message, max))
        return;
    ldns_pkt_set_tc(message, true);
    cut(message, LDNS_SECTION_AUTHORITY, ldns_pkt_authority(message), 0);
    ldns_rr_list *answer = ldns_pkt_answer(message);
    /* Some clients never ask over TCP and take what is there, so as much as fits is sent. */
    for (size_t n = ldns_rr_list_rr_count(answer); !write_within(out, message, max) && n; n -= (n + 15) / 16)
        cut(message, LDNS_SECTION_ANSWER, answer, n - (n + 15) / 16);
}
