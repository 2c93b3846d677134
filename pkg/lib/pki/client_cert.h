/*
 * What identifies a client certificate: its serial number. A fingerprint would not do, since anybody can turn
 * an ECDSA signature into a second valid one. Any thread.
 */
#ifndef KATENA_PKI_CLIENT_CERT_H
#define KATENA_PKI_CLIENT_CERT_H

#include "base/err.h"

#include <gnutls/x509.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_CERT_SERIAL_MAX 65 /* lower-case hexadecimal digits without leading zero bytes, and a NUL */

bool client_cert_serial(char out[CLIENT_CERT_SERIAL_MAX], gnutls_x509_crt_t cert);
/* One that katena has issued, in either case, with or without colons. */
bool client_cert_parse_serial(char out[CLIENT_CERT_SERIAL_MAX], const char *text);

struct client_cert {
    char serial[CLIENT_CERT_SERIAL_MAX];
    char user[1024];
    char organization[64]; /* the first; "" if there is none, or it is longer */
    int64_t expires_s;
};

/* Reads the first certificate of a PEM text. ERR_INVALID: there is none, or none of the certificates in
 * ca_pem has signed it. ca_pem NULL: any issuer. Times are not checked. */
int client_cert_read(struct client_cert *out, const char *pem, const char *ca_pem, struct err *err);

#endif
