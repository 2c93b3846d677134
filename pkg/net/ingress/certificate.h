/* TLS certificates in haproxy's format: the key and the chain in one PEM text, which the caller frees. */
#ifndef KATENA_INGRESS_CERTIFICATE_H
#define KATENA_INGRESS_CERTIFICATE_H

#include "base/err.h"

#include <jansson.h>

#define INGRESS_CHAIN_MAX 16 /* certificates */

/* Of tls.crt and tls.key; NULL when they cannot be served. Appends to the array `names` the hosts and
 * wildcards that the certificate names, in lower case. */
char *ingress_certificate_of(const json_t *secret, json_t *names, struct err *err);

/* A new {"names", "from", "until"} with times in seconds; NULL for a Secret, or NULL, that cannot be served.
 */
json_t *ingress_certificate_summary(const json_t *secret);

/* A new {"pem": the CAs in tls.ca or ca.crt, "crl": the lists in ca.crl, if any}, for verifying clients. */
json_t *ingress_client_ca_of(const json_t *secret, struct err *err);

/* How many certificates such a text has. */
size_t ingress_certificate_count(const char *pem);

/* A new one that nobody vouches for, for hosts that have none. */
char *ingress_certificate_default(struct err *err);

#endif
