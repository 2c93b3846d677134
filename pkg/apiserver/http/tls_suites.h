/* The cipher suites of the API's port, by the names that Kubernetes has for them. Pure. */
#ifndef KATENA_HTTP_TLS_SUITES_H
#define KATENA_HTTP_TLS_SUITES_H

#include "base/err.h"

#include <stdbool.h>

/* A set of the six suites of TLS 1.2 that katena has. */
#define TLS_SUITES_ALL 0x3fU

/* Those of them that a list with commas names. ERR_INVALID: an item is no cipher suite. */
int tls_suites_parse(unsigned *out, const char *names, struct err *err);

/* GnuTLS' priority string, the caller's. It has none of the suites in off, which are not all. GnuTLS chooses
 * ciphers and key exchanges separately and for both versions, so it may lack others too. */
char *tls_suites_priority(unsigned off, bool requires_1_3);

#endif
