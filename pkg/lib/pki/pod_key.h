/*
 * The keys of pod certificates, and the requests for them: base64 of a PKCS #10 request in DER, which only
 * proves that its sender has the key. Any thread.
 */
#ifndef KATENA_PKI_POD_KEY_H
#define KATENA_PKI_POD_KEY_H

#include "base/buf.h"
#include "base/err.h"

#include <stdint.h>

/* Appends a new key, as PKCS #8 in PEM, and its request. type is a projection's keyType, or ERR_INVALID. An
 * RSA key takes seconds. */
int pod_key_make(const char *type, struct buf *key, struct buf *request, struct err *err);

/* ERR_INVALID unless it is signed by its own key, which is of one of those types. */
int pod_key_check_request(const char *request, struct err *err);

struct pod_key_validity {
    int64_t not_before_s, not_after_s;
};

/* Reads the validity of the first certificate. ERR_INVALID: the PEM text is no chain of certificates, or that
 * one is not for the request's key. */
int pod_key_check_chain(const char *request, const char *chain, struct pod_key_validity *out,
                        struct err *err);

#endif
