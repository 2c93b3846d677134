/* Names that are sent to a DNS server, in lower case and without the final dot. Pure. */
#ifndef KATENA_OBJECT_DNS_NAMES_H
#define KATENA_OBJECT_DNS_NAMES_H

#include <stdbool.h>

/* Whether it has at most 253 characters, and each label 1 to 63. Kubernetes' subdomains may have longer
 * labels. */
bool dns_name_fits(const char *name);

/* Whether it fits, and is an RFC 1123 subdomain. */
bool dns_name_is_host(const char *name);

/* Whether it is the domain or below it. Nothing is within the empty domain. */
bool dns_name_is_within(const char *name, const char *domain);

#endif
