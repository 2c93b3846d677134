/*
 * Certificate signing requests (PKCS #10), and the certificates issued for them. Both are base64 of PEM, as
 * in the API. Any thread.
 */
#ifndef KATENA_PKI_CSR_H
#define KATENA_PKI_CSR_H

#include "pki/pki.h"

#include <jansson.h>

/* Whom a request is for, the caller's: {"user", "groups": […], "alternativeNames": whether it has any}. NULL
 * with ERR_INVALID when it is none, or not signed by its own key. */
json_t *csr_subject(const char *request, struct err *err);

/* Appends a certificate for TLS clients. Of the request it has the key, the user and the groups, and nothing
 * else. Who may have one is the caller's to judge. */
int csr_issue(const struct pki *pki, const char *request, int64_t now_s, int64_t lifetime_s, struct buf *out,
              struct err *err);

/* ERR_INVALID unless a text has certificates, and no other PEM blocks. */
int csr_check_issued(const char *certificates, struct err *err);

#endif
