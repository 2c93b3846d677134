/* See client_cert.h. */
#include "pki/client_cert.h"

#include "base/hex.h"
#include "pki/dn.h"

#include <ctype.h>
#include <string.h>

#define ISSUED_DIGITS 32
#define CAS_MAX 16

bool client_cert_serial(char out[CLIENT_CERT_SERIAL_MAX], gnutls_x509_crt_t cert)
{
    uint8_t bytes[CLIENT_CERT_SERIAL_MAX / 2];
    size_t size = sizeof(bytes), first = 0;
    if (gnutls_x509_crt_get_serial(cert, bytes, &size) < 0 || !size)
        return false;
    while (first + 1 < size && !bytes[first])
        first++;
    hex_encode(out, bytes + first, size - first);
    return true;
}

bool client_cert_parse_serial(char out[CLIENT_CERT_SERIAL_MAX], const char *text)
{
    size_t count = 0;
    for (; *text; text++) {
        if (*text == ':')
            continue;
        if (count == ISSUED_DIGITS || !isxdigit((unsigned char)*text))
            return false;
        out[count++] = (char)tolower((unsigned char)*text);
    }
    out[count] = '\0';
    return count == ISSUED_DIGITS;
}

static gnutls_datum_t datum_of(const char *text)
{
    return (gnutls_datum_t){(unsigned char *)text, (unsigned)strlen(text)};
}

static bool is_signed_by(gnutls_x509_crt_t cert, const char *ca_pem)
{
    const unsigned flags = GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;
    const gnutls_datum_t text = datum_of(ca_pem);
    gnutls_x509_crt_t cas[CAS_MAX];
    unsigned max = CAS_MAX, status = 0;
    bool found = false;
    int count = gnutls_x509_crt_list_import(cas, &max, &text, GNUTLS_X509_FMT_PEM, 0);
    for (int i = 0; i < count; i++) {
        found |= gnutls_x509_crt_verify(cert, &cas[i], 1, flags, &status) >= 0 && !status;
        gnutls_x509_crt_deinit(cas[i]);
    }
    return found;
}

static int describe(struct client_cert *out, gnutls_x509_crt_t cert, const char *ca_pem, struct err *err)
{
    size_t size = sizeof(out->user);
    if (ca_pem && !is_signed_by(cert, ca_pem))
        return err_set(
            err, ERR_INVALID,
            "the certificate was not issued by a CA that this cluster trusts, so it gives no access here");
    if (gnutls_x509_crt_get_ca_status(cert, NULL) > 0)
        return err_set(err, ERR_INVALID,
                       "this is the certificate of a CA: replace that with `katena certificate rotate-ca`");
    if (!client_cert_serial(out->serial, cert) ||
        gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, 0, out->user, &size) < 0 ||
        !dn_unescape(out->user, size))
        return err_set(err, ERR_INVALID, "the certificate has no valid serial number or common name");
    size = sizeof(out->organization);
    if (gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_ORGANIZATION_NAME, 0, 0, out->organization,
                                      &size) < 0)
        *out->organization = '\0';
    out->expires_s = gnutls_x509_crt_get_expiration_time(cert);
    return 0;
}

int client_cert_read(struct client_cert *out, const char *pem, const char *ca_pem, struct err *err)
{
    const gnutls_datum_t text = datum_of(pem);
    gnutls_x509_crt_t cert;
    if (gnutls_x509_crt_init(&cert) < 0)
        return err_set(err, ERR_INTERNAL, "cannot allocate a certificate");
    int rc = gnutls_x509_crt_import(cert, &text, GNUTLS_X509_FMT_PEM) < 0
                 ? err_set(err, ERR_INVALID, "this is not a certificate in PEM format")
                 : describe(out, cert, ca_pem, err);
    gnutls_x509_crt_deinit(cert);
    return rc;
}
