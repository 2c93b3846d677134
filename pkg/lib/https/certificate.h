/* The contents of one X.509 certificate, as Go parses them. Any thread. */
#ifndef KATENA_HTTPS_CERTIFICATE_H
#define KATENA_HTTPS_CERTIFICATE_H

#include "base/buf.h"
#include "base/err.h"

#include <gnutls/x509.h>

struct certificate {
    gnutls_x509_crt_t x509;
    struct buf der;
};

/* Begins as zeros. Items move when one is added. */
struct certificates {
    struct certificate *items;
    size_t count;
};

bool certificates_add_der(struct certificates *list, const gnutls_datum_t *der); /* false: it is none */
void certificates_add_pem(struct certificates *list, const char *text);          /* those that are whole */
bool certificates_have(const struct certificates *list, const struct certificate *cert);
void certificates_free(struct certificates *list);

/* False when its serial number is negative, or an extension that verification reads can't be decoded. */
bool certificate_is_well_formed(const struct certificate *cert);
/* Whether it has a critical extension that is not known. */
bool certificate_demands_more(const struct certificate *cert);
bool certificate_constrains_policies(const struct certificate *cert);
bool certificate_is_for_servers(const struct certificate *cert);
bool certificate_has_usual_key(const struct certificate *cert);
bool certificate_has_safe_signature(const struct certificate *cert);

bool certificate_names_issuer(const struct certificate *cert, const struct certificate *issuer);
/* Whether both have the same subject, key and alternative names: a path does not come to one twice. */
bool certificate_is_twin(const struct certificate *a, const struct certificate *b);
bool certificate_is_signed_by(const struct certificate *cert, const struct certificate *issuer);

/* By its alternative names, which ERR_UNAVAILABLE tells. Unlike in Go, the common name counts where there
 * are none, or only addresses: clusters have webhooks with such certificates. */
int certificate_check_host(const struct certificate *cert, const char *host, struct err *err);
/* Whether the name constraints of an issuer allow the names of one below it, and the host. */
bool certificate_permits(const struct certificate *issuer, const struct certificate *below, const char *host);

#endif
