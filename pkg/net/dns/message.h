/* DNS messages, on top of libldns: builds replies to queries, and encodes them within a size limit. Pure. */
#ifndef KATENA_DNS_MESSAGE_H
#define KATENA_DNS_MESSAGE_H

#include "base/buf.h"

#include <ldns/ldns.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MESSAGE_HEADER_SIZE 12
#define MESSAGE_UDP_PLAIN 512 /* what everybody takes */
#define MESSAGE_UDP_MAX 1232  /* what passes every link in one piece */
#define MESSAGE_MAX 65535

#define message_auto __attribute__((cleanup(message_auto_free)))
static inline void message_auto_free(ldns_pkt **message)
{
    ldns_pkt_free(*message);
}

/* The caller's; NULL: the bytes are no message. */
ldns_pkt *message_parse(const void *bytes, size_t len);
/* The same for an answer over UDP, which may end anywhere after its header. The result then has the records
 * that are complete, and says that it is truncated. */
ldns_pkt *message_parse_datagram(const void *bytes, size_t len);

/* Reads a client's question and begins the reply to it, both the caller's. Where the reply says already why
 * there is no answer, *query is NULL. False: it is no question, and gets no reply. */
bool message_read_query(ldns_pkt **query, ldns_pkt **reply, const void *bytes, size_t len);

/* What a client takes over UDP. */
size_t message_udp_size(const ldns_pkt *query);

/* The one question of a message. */
static inline const ldns_rr *message_question(const ldns_pkt *message)
{
    return ldns_rr_list_rr(ldns_pkt_question(message), 0);
}

/* Whether a reply has the response code NOERROR, and records in its answer. */
bool message_has_data(const ldns_pkt *reply);
/* "NXDOMAIN"; a static string. */
const char *message_rcode_name(const ldns_pkt *reply);
/* False: there is no response code of that name. */
bool message_rcode_parse(ldns_pkt_rcode *out, const char *name);

/* Adds a record, "A 10.43.0.1", to a section; one that cannot be read is left out. */
void message_add(ldns_pkt *message, ldns_pkt_section section, const ldns_rdf *owner, uint32_t ttl,
                 const char *record);

/* Appends the bytes of a message, max at most: what does not fit is left out from the end, and the message
 * then says that it is truncated. */
void message_write(struct buf *out, ldns_pkt *message, size_t max);

#endif
