/* Answers DNS queries from the cluster's own names. Pure. */
#ifndef KATENA_DNS_ANSWER_H
#define KATENA_DNS_ANSWER_H

#include "dns/message.h"
#include "dns/zone.h"

#define ANSWER_TTL 5 /* seconds; endpoints come and go */

struct answer_options {
    size_t records_max; /* more would not fit */
    unsigned turn;      /* with another one, other addresses come first: the load spreads */
};

/* Adds to a reply what the zone knows of its question, and follows aliases. Returns the name which has to be
 * asked for elsewhere, for the rest or for all of the answer: the caller's; NULL: the answer is whole. */
ldns_rdf *answer_from_zone(ldns_pkt *reply, const struct zone *zone, const struct answer_options *options);

#endif
