/*
 * Keys and certificates: ECDSA on P-256 with SHA-256, which every TLS client accepts and which makes for
 * the cheapest handshake.
 */
#include "pki/pki_internal.h"

#include "base/mem.h"
#include "base/rand.h"

#include <arpa/inet.h>
#include <assert.h>
#include <gnutls/crypto.h>
#include <string.h>
#include <sys/param.h>

/* Certificates begin a little in the past, for clients whose clock is behind. */
#define BACKDATE_S 3600
/* All generations have this name, and differ in their key identifiers (RFC 4210, 4.4). With different names,
 * GnuTLS finds its trusted CA only at the end of a chain of cross-signed ones. */
#define CA_NAME "katena-ca"
#define SERIAL_SIZE 16
#define NUMBER_SIZE 32 /* of P-256 */

int pki_gnutls_error(struct err *err, const char *what, int code)
{
    return err_set(err, ERR_INTERNAL, "%s: %s", what, gnutls_strerror(code));
}

int pki_key_make(gnutls_x509_privkey_t *out, struct err *err)
{
    int rc = gnutls_x509_privkey_init(out);
    if (rc < 0)
        return pki_gnutls_error(err, "generate a key", rc);
    rc = gnutls_x509_privkey_generate(*out, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
                                      0);
    if (rc < 0) {
        gnutls_x509_privkey_deinit(*out);
        *out = NULL;
        return pki_gnutls_error(err, "generate a key", rc);
    }
    return 0;
}

static char *datum_steal_text(gnutls_datum_t *datum)
{
    char *text = mem_strndup((const char *)datum->data, datum->size);
    gnutls_memset(datum->data, 0, datum->size);
    gnutls_free(datum->data);
    return text;
}

/* Takes the number. */
static uint8_t *put_number(uint8_t out[NUMBER_SIZE], gnutls_datum_t number)
{
    unsigned len = MIN(number.size, NUMBER_SIZE); /* what is more is a zero, for the sign */
    memcpy(out + NUMBER_SIZE - len, number.data + number.size - len, len);
    gnutls_memset(number.data, 0, number.size);
    gnutls_free(number.data);
    return out + NUMBER_SIZE;
}

static uint8_t *put_point(uint8_t *out, gnutls_datum_t x, gnutls_datum_t y)
{
    static const uint8_t head[] = {0xa1, 0x44, 3, 0x42, 0, 4}; /* not compressed */
    return put_number(put_number(mempcpy(out, head, sizeof(head)), x), y);
}

/* The shape of a key is fixed for one curve. GnuTLS 3.7 would write the secret as a signed number, in 33
 * bytes for every other key, which RFC 5915 forbids and strict readers refuse. */
static int export_key(gnutls_x509_privkey_t key, bool sec1, char **pem, struct err *err)
{
    static const uint8_t pkcs8_head[] = {
        0x30, 0x81, 0x87, 2,    1,    0,    0x30, 0x13,                /* version 0 */
        6,    7,    0x2a, 0x86, 0x48, 0xce, 0x3d, 2,    1,             /* id-ecPublicKey */
        6,    8,    0x2a, 0x86, 0x48, 0xce, 0x3d, 3,    1,          7, /* prime256v1 */
        4,    0x6d, 0x30, 0x6b, 2,    1,    1,    4,    NUMBER_SIZE};  /* ECPrivateKey, version 1 */
    static const uint8_t sec1_head[] = {0x30, 0x77, 2, 1, 1, 4, NUMBER_SIZE};
    static const uint8_t sec1_curve[] = {0xa0, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7};
    uint8_t der[3 + 0x87] = {0}; /* the longer one, PKCS #8 */
    gnutls_datum_t datum, x, y, secret;
    gnutls_ecc_curve_t curve;
    int rc = gnutls_x509_privkey_export_ecc_raw(key, &curve, &x, &y, &secret);
    if (rc < 0)
        return pki_gnutls_error(err, "export a key", rc);
    assert(curve == GNUTLS_ECC_CURVE_SECP256R1);
    uint8_t *end =
        sec1 ? mempcpy(der, sec1_head, sizeof(sec1_head)) : mempcpy(der, pkcs8_head, sizeof(pkcs8_head));
    end = put_number(end, secret);
    end = put_point(sec1 ? mempcpy(end, sec1_curve, sizeof(sec1_curve)) : end, x, y);
    rc = gnutls_pem_base64_encode2(sec1 ? PKI_SEC1_LABEL : "PRIVATE KEY",
                                   &(gnutls_datum_t){der, (unsigned)(end - der)}, &datum);
    gnutls_memset(der, 0, sizeof(der));
    if (rc < 0)
        return pki_gnutls_error(err, "export a key", rc);
    *pem = datum_steal_text(&datum);
    return 0;
}

int pki_key_export(gnutls_x509_privkey_t key, char **pem, struct err *err)
{
    return export_key(key, false, pem, err);
}

int pki_key_export_for_client(gnutls_x509_privkey_t key, char **pem, struct err *err)
{
    return export_key(key, true, pem, err);
}

int pki_key_import(gnutls_x509_privkey_t *out, const struct buf *pem, struct err *err)
{
    int rc = gnutls_x509_privkey_init(out);
    if (rc < 0)
        return pki_gnutls_error(err, "read a key", rc);
    gnutls_datum_t datum = {(unsigned char *)pem->data, (unsigned)pem->len};
    rc = gnutls_x509_privkey_import2(*out, &datum, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN);
    if (rc < 0) {
        gnutls_x509_privkey_deinit(*out);
        *out = NULL;
        return pki_gnutls_error(err, "read a key", rc);
    }
    return 0;
}

static int set_serial(gnutls_x509_crt_t cert, uint8_t serial[SERIAL_SIZE])
{
    serial[0] = (serial[0] & 0x7f) | 0x40; /* positive, and of one length */
    return gnutls_x509_crt_set_serial(cert, serial, SERIAL_SIZE);
}

static int set_key_ids(gnutls_x509_crt_t cert, gnutls_x509_crt_t issuer)
{
    unsigned char id[64];
    size_t size = sizeof(id);
    int rc = gnutls_x509_crt_get_key_id(cert, 0, id, &size);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_subject_key_id(cert, id, size);
    if (rc < 0 || !issuer)
        return rc;
    size = sizeof(id);
    rc = gnutls_x509_crt_get_key_id(issuer, 0, id, &size);
    return rc < 0 ? rc : gnutls_x509_crt_set_authority_key_id(cert, id, size);
}

static int set_common(gnutls_x509_crt_t cert, const struct pki_period *valid)
{
    int rc = gnutls_x509_crt_set_version(cert, 3);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_activation_time(cert, (time_t)valid->begins_s);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_expiration_time(cert, (time_t)valid->expires_s);
    return rc;
}

struct pki_period pki_period_from(int64_t now_s, int64_t lifetime_s)
{
    return (struct pki_period){now_s - BACKDATE_S, now_s + lifetime_s};
}

static int sign(gnutls_x509_crt_t cert, gnutls_x509_crt_t issuer, gnutls_x509_privkey_t key, unsigned flags)
{
    gnutls_privkey_t signer;
    int rc = gnutls_privkey_init(&signer);
    if (rc < 0)
        return rc;
    rc = gnutls_privkey_import_x509(signer, key, 0);
    if (rc >= 0)
        rc = gnutls_x509_crt_privkey_sign(cert, issuer, signer, GNUTLS_DIG_SHA256, flags);
    gnutls_privkey_deinit(signer);
    return rc;
}

/* The key and the period make the number, since nothing else differs. */
static int set_ca_serial(gnutls_x509_crt_t cert, const struct pki_period *valid)
{
    uint8_t hashed[64 + sizeof(*valid)] = {0}, serial[32];
    size_t size = 64;
    int rc = gnutls_x509_crt_get_key_id(cert, 0, hashed, &size);
    memcpy(hashed + 64, valid, sizeof(*valid));
    if (rc >= 0)
        rc = gnutls_hash_fast(GNUTLS_DIG_SHA256, hashed, sizeof(hashed), serial);
    return rc < 0 ? rc : set_serial(cert, serial);
}

/* issuer NULL: it is self-signed. */
static int make_ca(gnutls_x509_crt_t *out, const char *name, gnutls_x509_privkey_t key,
                   const struct pki *issuer, const struct pki_period *valid, struct err *err)
{
    gnutls_x509_crt_t cert;
    int rc = gnutls_x509_crt_init(&cert);
    if (rc < 0)
        return pki_gnutls_error(err, "create the CA", rc);
    rc = set_common(cert, valid);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_key(cert, key);
    if (rc >= 0)
        rc = set_ca_serial(cert, valid);
    if (rc >= 0)
        rc =
            gnutls_x509_crt_set_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned)strlen(name));
    if (rc >= 0)
        rc = gnutls_x509_crt_set_basic_constraints(cert, 1, -1);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_key_usage(cert, GNUTLS_KEY_KEY_CERT_SIGN | GNUTLS_KEY_CRL_SIGN |
                                                     GNUTLS_KEY_DIGITAL_SIGNATURE);
    if (rc >= 0)
        rc = set_key_ids(cert, issuer ? issuer->ca : NULL);
    if (rc >= 0)
        rc = sign(cert, issuer ? issuer->ca : cert, issuer ? issuer->ca_key : key,
                  GNUTLS_PRIVKEY_FLAG_REPRODUCIBLE);
    if (rc < 0) {
        gnutls_x509_crt_deinit(cert);
        return pki_gnutls_error(err, "create the CA", rc);
    }
    /* Only a parsed certificate can be verified against: a made one has no encoded names yet. */
    mem_auto char *pem = NULL;
    int code = pki_cert_export(cert, &pem, err);
    gnutls_x509_crt_deinit(cert);
    if (code || !pem)
        return code;
    struct buf text = {pem, strlen(pem), 0};
    return pki_cert_import(out, &text, err);
}

int pki_ca_make(gnutls_x509_crt_t *out, gnutls_x509_privkey_t key, const struct pki_period *valid,
                struct err *err)
{
    return make_ca(out, CA_NAME, key, NULL, valid, err);
}

/* It begins with the old CA, so that it is valid by every clock by which that is. */
int pki_ca_make_next(const struct pki *pki, gnutls_x509_privkey_t key, int64_t now_s, char **ca_pem,
                     char **cross_pem, struct err *err)
{
    const struct pki_period valid = {gnutls_x509_crt_get_activation_time(pki->ca), now_s + PKI_CA_LIFETIME_S};
    gnutls_x509_crt_t ca = NULL, cross = NULL;
    int rc = make_ca(&ca, CA_NAME, key, NULL, &valid, err) ?: make_ca(&cross, CA_NAME, key, pki, &valid, err);
    if (!rc)
        rc = pki_cert_export(ca, ca_pem, err) ?: pki_cert_export(cross, cross_pem, err);
    gnutls_x509_crt_deinit(ca);
    gnutls_x509_crt_deinit(cross);
    return rc;
}

/* Certificates are chained by the name of their issuer, so one key will do for two CAs. */
int pki_issue_front_proxy(struct pki *pki, const char *user, char **ca, char **cert, char **key,
                          struct err *err)
{
    struct pki front = {.ca_key = pki->ca_key};
    struct pki_period valid = {gnutls_x509_crt_get_activation_time(pki->ca),
                               gnutls_x509_crt_get_expiration_time(pki->ca)};
    mem_auto char *pem = NULL;
    int code = make_ca(&front.ca, "katena-front-proxy-ca", front.ca_key, NULL, &valid, err);
    if (code)
        return code;
    code = pki_cert_export(front.ca, &pem, err);
    if (!code)
        code = pki_issue_client(&front, user, NULL, 0, PKI_CERT_LIFETIME_S, cert, key, err);
    gnutls_x509_crt_deinit(front.ca);
    *ca = code ? NULL : mem_strdup(pem);
    return code;
}

static int set_subject(gnutls_x509_crt_t cert, const struct pki_subject *subject)
{
    int rc = 0;
    for (size_t i = 0; rc >= 0 && i < subject->organization_count; i++)
        rc = gnutls_x509_crt_set_dn_by_oid(cert, GNUTLS_OID_X520_ORGANIZATION_NAME, 0,
                                           subject->organizations[i],
                                           (unsigned)strlen(subject->organizations[i]));
    if (rc >= 0)
        rc = gnutls_x509_crt_set_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, subject->common_name,
                                           (unsigned)strlen(subject->common_name));
    for (size_t i = 0; rc >= 0 && subject->addresses && subject->addresses[i]; i++) {
        const char *address = subject->addresses[i];
        unsigned char ip[16];
        if (inet_pton(AF_INET, address, ip) == 1)
            rc = gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_IPADDRESS, ip, 4, GNUTLS_FSAN_APPEND);
        else if (inet_pton(AF_INET6, address, ip) == 1)
            rc = gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_IPADDRESS, ip, 16, GNUTLS_FSAN_APPEND);
        else
            rc = gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_DNSNAME, address,
                                                      (unsigned)strlen(address), GNUTLS_FSAN_APPEND);
    }
    return rc;
}

int pki_cert_make_for(const struct pki *pki, gnutls_x509_crt_t *out, gnutls_pubkey_t key,
                      enum pki_purpose purpose, const struct pki_subject *subject,
                      const struct pki_period *valid, struct err *err)
{
    gnutls_x509_crt_t cert;
    int rc = gnutls_x509_crt_init(&cert);
    if (rc < 0)
        return pki_gnutls_error(err, "create a certificate", rc);
    uint8_t serial[SERIAL_SIZE];
    rand_bytes(serial, sizeof(serial));
    rc = set_common(cert, valid);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_pubkey(cert, key);
    if (rc >= 0)
        rc = set_serial(cert, serial);
    if (rc >= 0)
        rc = set_subject(cert, subject);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_basic_constraints(cert, 0, -1);
    if (rc >= 0)
        rc = gnutls_x509_crt_set_key_usage(cert, GNUTLS_KEY_DIGITAL_SIGNATURE);
    if (rc >= 0 && purpose != PKI_CLIENT)
        rc = gnutls_x509_crt_set_key_purpose_oid(cert, GNUTLS_KP_TLS_WWW_SERVER, 0);
    if (rc >= 0 && purpose != PKI_SERVER)
        rc = gnutls_x509_crt_set_key_purpose_oid(cert, GNUTLS_KP_TLS_WWW_CLIENT, 0);
    if (rc >= 0)
        rc = set_key_ids(cert, pki->ca);
    if (rc >= 0)
        rc = sign(cert, pki->ca, pki->ca_key, 0);
    if (rc < 0) {
        gnutls_x509_crt_deinit(cert);
        return pki_gnutls_error(err, "create a certificate", rc);
    }
    *out = cert;
    return 0;
}

int pki_cert_make(const struct pki *pki, gnutls_x509_crt_t *out, gnutls_x509_privkey_t key,
                  enum pki_purpose purpose, const struct pki_subject *subject, int64_t now_s,
                  int64_t lifetime_s, struct err *err)
{
    gnutls_privkey_t whole = NULL;
    gnutls_pubkey_t half = NULL;
    int rc = gnutls_privkey_init(&whole);
    if (rc >= 0)
        rc = gnutls_privkey_import_x509(whole, key, 0);
    if (rc >= 0)
        rc = gnutls_pubkey_init(&half);
    if (rc >= 0)
        rc = gnutls_pubkey_import_privkey(half, whole, 0, 0);
    const struct pki_period valid = pki_period_from(now_s, lifetime_s);
    rc = rc < 0 ? pki_gnutls_error(err, "create a certificate", rc)
                : pki_cert_make_for(pki, out, half, purpose, subject, &valid, err);
    gnutls_pubkey_deinit(half);
    gnutls_privkey_deinit(whole);
    return rc;
}

int pki_cert_export(gnutls_x509_crt_t cert, char **pem, struct err *err)
{
    gnutls_datum_t datum = {NULL, 0};
    int rc = gnutls_x509_crt_export2(cert, GNUTLS_X509_FMT_PEM, &datum);
    if (rc < 0)
        return pki_gnutls_error(err, "export a certificate", rc);
    *pem = datum_steal_text(&datum);
    return 0;
}

int pki_cert_import(gnutls_x509_crt_t *out, const struct buf *pem, struct err *err)
{
    int rc = gnutls_x509_crt_init(out);
    if (rc < 0)
        return pki_gnutls_error(err, "read a certificate", rc);
    gnutls_datum_t datum = {(unsigned char *)pem->data, (unsigned)pem->len};
    rc = gnutls_x509_crt_import(*out, &datum, GNUTLS_X509_FMT_PEM);
    if (rc < 0) {
        gnutls_x509_crt_deinit(*out);
        *out = NULL;
        return pki_gnutls_error(err, "read a certificate", rc);
    }
    return 0;
}

bool pki_cert_fresh(const struct pki *pki, gnutls_x509_crt_t cert, int64_t now_s)
{
    unsigned status = 0;
    int rc = gnutls_x509_crt_verify(cert, &pki->ca, 1, GNUTLS_VERIFY_DISABLE_TIME_CHECKS, &status);
    return rc >= 0 && status == 0 && (int64_t)gnutls_x509_crt_get_activation_time(cert) <= now_s &&
           (int64_t)gnutls_x509_crt_get_expiration_time(cert) - now_s > PKI_RENEW_BEFORE_S;
}

void pki_cert_keep(struct pki *pki, gnutls_x509_crt_t cert)
{
    int64_t expires_s = gnutls_x509_crt_get_expiration_time(cert);
    int64_t begins_s = gnutls_x509_crt_get_activation_time(cert);
    if (expires_s < pki->expires_s)
        pki->expires_s = expires_s;
    if (begins_s > pki->begins_s)
        pki->begins_s = begins_s;
}

bool pki_cert_matches_key(gnutls_x509_crt_t cert, gnutls_x509_privkey_t key)
{
    unsigned char a[64];
    unsigned char b[64];
    size_t a_size = sizeof(a);
    size_t b_size = sizeof(b);
    return gnutls_x509_crt_get_key_id(cert, 0, a, &a_size) >= 0 &&
           gnutls_x509_privkey_get_key_id(key, 0, b, &b_size) >= 0 && a_size == b_size &&
           memcmp(a, b, a_size) == 0;
}

bool pki_cert_covers(gnutls_x509_crt_t cert, const char *const *addresses)
{
    for (size_t i = 0; addresses && addresses[i]; i++) {
        unsigned char ip[16];
        bool named;
        if (inet_pton(AF_INET, addresses[i], ip) == 1)
            named = gnutls_x509_crt_check_ip(cert, ip, 4, 0);
        else if (inet_pton(AF_INET6, addresses[i], ip) == 1)
            named = gnutls_x509_crt_check_ip(cert, ip, 16, 0);
        else
            named = gnutls_x509_crt_check_hostname(cert, addresses[i]);
        if (!named)
            return false;
    }
    return true;
}
