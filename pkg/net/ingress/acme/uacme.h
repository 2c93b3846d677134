/*
 * Runs the ACME client uacme, with its files in a directory that lasts for one call. Does I/O, and blocks for
 * up to minutes; one call at a time for a directory.
 */
#ifndef KATENA_INGRESS_ACME_UACME_H
#define KATENA_INGRESS_ACME_UACME_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

struct uacme {
    const char *dir;
    const char *server; /* NULL: uacme's default, Let's Encrypt */
    const char *email;
    const char *account_key; /* as PEM */
    int cancel_fd;           /* a call ends when this can be read */
};

/* A new key for an account as PEM, and the thumbprint of such a key (RFC 7638). The caller frees them. NULL:
 * OpenSSL has failed, or the text is no key on the curve P-256. */
char *uacme_new_key(void);
char *uacme_thumbprint(const char *pem);

/* Creates the account, and accepts the CA's terms; or updates the address of one that exists. */
int uacme_register(const struct uacme *u, struct err *err);

/* Orders a certificate with a new key for an array of hosts, whose HTTP-01 challenges the ingress answers by
 * itself. Appends both as PEM. */
int uacme_issue(const struct uacme *u, const json_t *hosts, struct buf *chain, struct buf *key,
                struct err *err);

#endif
