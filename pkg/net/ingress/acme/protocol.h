/* The client's side of ACME (RFC 8555), for one order at a time. Does I/O, and blocks for up to five minutes.
 * Any thread. */
#ifndef KATENA_INGRESS_ACME_PROTOCOL_H
#define KATENA_INGRESS_ACME_PROTOCOL_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdatomic.h>

struct acme_account {
    const char *server; /* the URL of the CA's directory; NULL: Let's Encrypt */
    const char *email;
    const char *key; /* see keys.h */
};

/* Orders a certificate for a key and an array of hosts, whose HTTP-01 challenges the ingress answers by
 * itself. Creates the account if necessary, which accepts the CA's terms. Appends the chain as the CA has
 * sent it. Fails within a second after *stopping is set. */
int acme_issue(const struct acme_account *account, const json_t *hosts, const char *key,
               const atomic_bool *stopping, struct buf *chain, struct err *err);

#endif
