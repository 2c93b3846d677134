/*
 * Replaces a DNS server that ends while the process that supervises it (dns.h) is dead. That process holds
 * the sockets, so the standby acts only if it can take the port. It gives a new server the stored records and
 * leaves it alone, like one that has outlived its node: the next dns_start ends it.
 *
 * Threads: it has one, which sleeps while a server runs.
 */
#ifndef KATENA_DNS_STANDBY_H
#define KATENA_DNS_STANDBY_H

#include "dns/dns.h"

/* Gets or lists objects without the API, as client_do does. */
typedef int dns_standby_read_fn(void *arg, const struct client_request *request, json_t **out,
                                struct err *err);

/* Of the options, the texts count, and are borrowed until the stop. port: that of dns_port. */
struct dns_standby *dns_standby_start(const struct dns_options *options, int port, dns_standby_read_fn *read,
                                      void *arg);
void dns_standby_stop(struct dns_standby *standby); /* NULL is fine */

#endif
