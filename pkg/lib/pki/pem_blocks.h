/* Reads texts that may have only certificates as their PEM blocks. Any thread. */
#ifndef KATENA_PKI_PEM_BLOCKS_H
#define KATENA_PKI_PEM_BLOCKS_H

#include "base/buf.h"
#include "base/err.h"

#include <gnutls/x509.h>

/* Both are borrowed for the call. An error ends the reading. */
typedef int (*pem_certificate_fn)(void *arg, size_t index, gnutls_x509_crt_t cert, const struct buf *der,
                                  struct err *err);

/* Text between the blocks is skipped. ERR_INVALID: there is no block, or one that is no certificate. */
int pem_each_certificate(const char *text, pem_certificate_fn fn, void *arg, struct err *err);

#endif
