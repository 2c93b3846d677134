/*
 * The metrics of the cluster DNS under CoreDNS' names and labels, for the whole process. Only queries and
 * scrapes cause work.
 *
 * Threads: any.
 */
#ifndef KATENA_DNS_METRICS_H
#define KATENA_DNS_METRICS_H

#include "dns/message.h"

/* Appends all of them in Prometheus' text format. */
void dns_metrics_put(struct buf *out);

/* A client's query. query NULL: it is refused before it is looked up, and counts as of the type "other". */
void dns_metrics_request(const ldns_pkt *query, bool tcp, bool ipv6, size_t size);
void dns_metrics_response(const ldns_pkt *reply, bool tcp, size_t size, int64_t duration_us);

/* A lookup in a cache. found NULL: a miss. */
void dns_metrics_cache_lookup(const ldns_pkt *found);
/* A cache has that many more entries with and without data, or fewer. */
void dns_metrics_cache_grew(int successes, int denials);

/* An upstream server has answered. server: "192.0.2.1", or with its port "192.0.2.1#5353". */
void dns_metrics_forwarded(const char *server, const ldns_pkt *answer, int64_t duration_us);
/* A query was not forwarded, because too many are waiting. */
void dns_metrics_rejected(void);

#endif
