/*
 * DNS names as this component stores them: lowercase text without the trailing dot, "web.default.svc.…".
 * Pure.
 */
#ifndef KATENA_DNS_NAME_H
#define KATENA_DNS_NAME_H

#include "base/ip.h"

#include <ldns/rdata.h>

#include <stdbool.h>
#include <stdint.h>

#define NAME_MAX_SIZE 256 /* with the NUL */

/* A name of a message. What can be in no name of the cluster becomes '?', also a dot within a label. */
void name_from_wire(char out[NAME_MAX_SIZE], const ldns_rdf *name);

/* A name as users write it, in any case and with or without the final dot. "." gives "". */
bool name_parse(char out[NAME_MAX_SIZE], const char *text);
/* The same, or a network of whole labels, which stands for its reverse zone: "10.0.0.0/8". */
bool name_parse_zone(char out[NAME_MAX_SIZE], const char *text);

/* The rest of a name behind its first label; "" behind the last. */
const char *name_parent(const char *name);

/* Whether it is in in-addr.arpa or ip6.arpa. */
bool name_is_reverse(const char *name);

/* Whether name is domain, or below it. */
bool name_within(const char *name, const char *domain);

/* The name under which an address is asked for: "5.0.42.10.in-addr.arpa"; and back, false for any other. */
void name_of_address(char out[NAME_MAX_SIZE], const struct ip *address);
bool name_parse_reverse(struct ip *out, const char *name);

#endif
