/*
 * Verifies the certificate chain of a TLS peer by the rules of Go's crypto/x509. The certificates that charts
 * and operators create are made for those rules, and GnuTLS is stricter in some cases and more lenient in
 * others. docs/reference/admission.md lists the rules. Any thread.
 */
#ifndef KATENA_HTTPS_X509_VERIFY_H
#define KATENA_HTTPS_X509_VERIFY_H

#include "base/err.h"

#include <gnutls/gnutls.h>
#include <stdint.h>
#include <stdbool.h>

/* What Go's client agrees to. */
#define X509_PRIORITY "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1:-RSA:-DHE-RSA"

/* Go takes the signature of a handshake whatever the keyUsage of the other side's certificate says. So does
 * this session, whose hook of handshakes it takes. */
void x509_ignore_key_usage(gnutls_session_t session);

struct x509_terms {
    const char *bundle; /* PEM, in which all but certificates is skipped; NULL: the CAs of the host */
    const char *host;   /* a name or an address, which may be in brackets */
    int64_t now_s;
    bool any_time; /* validity periods are not checked */
};

/* shown is DER, the server's own certificate first. ERR_UNAVAILABLE in the words of Go's client. */
int x509_check_server(const gnutls_datum_t *shown, unsigned count, const struct x509_terms *terms,
                      struct err *err);
/* For certificates that GnuTLS has verified by its own rules: fails likewise when name constraints forbid
 * each path from them to the bundle. */
int x509_check_name_constraints(const gnutls_datum_t *shown, unsigned count, const struct x509_terms *terms,
                                struct err *err);

#endif
