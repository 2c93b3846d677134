/* Answers DNS queries from the cluster's own names and the custom configuration. Pure. */
#ifndef KATENA_DNS_ANSWER_H
#define KATENA_DNS_ANSWER_H

#include "dns/custom.h"
#include "dns/message.h"
#include "dns/zone.h"

#define ANSWER_TTL 5 /* seconds; endpoints come and go */

/* How to get the rest of an answer. The members are the caller's to free. */
struct answer_forward {
    char *servers;   /* as in struct custom_route */
    ldns_rdf *owner; /* the name before a rewrite, which the client expects in the records; NULL: the same */
};

struct answer_options {
    size_t records_max;             /* more would not fit */
    unsigned turn;                  /* with another one, other addresses come first: the load spreads */
    const struct custom *custom;    /* may be NULL */
    struct answer_forward *forward; /* is filled in; needed with custom */
};

/* Adds to a reply what the zone knows of its question, and follows aliases. Returns the name which has to be
 * asked for elsewhere, for the rest or for all of the answer: the caller's; NULL: the answer is whole. */
ldns_rdf *answer_from_zone(ldns_pkt *reply, const struct zone *zone, const struct answer_options *options);

#endif
