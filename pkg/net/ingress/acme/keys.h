/* The keys, signatures and certificate requests of ACME, all on the curve P-256. Results are the caller's.
 * Any thread. */
#ifndef KATENA_INGRESS_ACME_KEYS_H
#define KATENA_INGRESS_ACME_KEYS_H

#include <jansson.h>

/* Keys are PEM texts. Each function returns NULL if the text is no such key, or OpenSSL has failed. */
char *acme_key_new(void);
json_t *acme_key_public(const char *key);   /* as a JSON Web Key */
char *acme_key_thumbprint(const char *key); /* RFC 7638 */

/* A JSON Web Signature with ES256, in its flattened form. Without a payload, that is empty. */
json_t *acme_key_sign(const char *key, const json_t *header, const json_t *payload);

/* A certificate request for an array of hosts, as DER in base64url. */
char *acme_key_request(const char *key, const json_t *hosts);

#endif
