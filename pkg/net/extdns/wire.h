/* The DNS messages of external DNS, on top of libldns: queries, updates (RFC 2136) and their signatures
 * (TSIG, RFC 8945). Names are in lower case, without the final dot. No I/O; any thread. */
#ifndef KATENA_EXTDNS_WIRE_H
#define KATENA_EXTDNS_WIRE_H

#include "dns/message.h"
#include "extdns/rrset.h"

struct tsig_key {
    const char *name;
    const char *algorithm; /* "hmac-sha256" */
    const char *secret;    /* in base64 */
};

/* Both are the caller's. NULL: a name or a record cannot be encoded. */
ldns_pkt *wire_query(const char *name, const char *type);
ldns_pkt *wire_update(const char *zone, const struct dns_update *update);

/* Gives the request a random ID, signs it with the current time, and appends it as it is sent over TCP. */
bool wire_sign(struct buf *out, ldns_pkt *request, const struct tsig_key *key);

enum wire_verdict { WIRE_VERIFIED, WIRE_MALFORMED, WIRE_UNVERIFIED, WIRE_KEY_REJECTED, WIRE_CLOCK_SKEW };

/* Checks the response to a signed request. *out, the caller's, is set only if it is verified. */
enum wire_verdict wire_verify(ldns_pkt **out, const void *bytes, size_t len, const ldns_pkt *request,
                              const struct tsig_key *key);

/* The records of a name and a type in the answer section. The caller frees it with rrset_free. */
struct rrset wire_rrset(const ldns_pkt *response, const char *name, const char *type);

#endif
