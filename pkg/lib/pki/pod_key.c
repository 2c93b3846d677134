/* See pod_key.h. */
#include "pki/pod_key.h"

#include "codec/base64.h"
#include "pki/pem_blocks.h"
#include "pki/pki_internal.h"

#define REQUEST_MAX 10240
#define KEY_ID_SIZE 32 /* SHA-256 */
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static const struct key_type {
    const char *name;
    gnutls_pk_algorithm_t algorithm;
    unsigned bits;
    gnutls_digest_algorithm_t digest;
} types[] = {
    {"RSA3072", GNUTLS_PK_RSA, 3072, GNUTLS_DIG_SHA256},
    {"RSA4096", GNUTLS_PK_RSA, 4096, GNUTLS_DIG_SHA256},
    {"ECDSAP256", GNUTLS_PK_ECDSA, 256, GNUTLS_DIG_SHA256},
    {"ECDSAP384", GNUTLS_PK_ECDSA, 384, GNUTLS_DIG_SHA384},
    {"ECDSAP521", GNUTLS_PK_ECDSA, 521, GNUTLS_DIG_SHA512},
    {"ED25519", GNUTLS_PK_EDDSA_ED25519, 256, GNUTLS_DIG_SHA512},
};

/* Returns a code of GnuTLS, which cannot write a request without a subject. */
static int make_request(gnutls_x509_privkey_t key, const struct key_type *type, struct buf *out)
{
    gnutls_x509_crq_t crq = NULL;
    gnutls_datum_t der = {0};
    int rc = gnutls_x509_crq_init(&crq);
    if (rc >= 0)
        rc = gnutls_x509_crq_set_dn(crq, "CN=stub", NULL);
    if (rc >= 0)
        rc = gnutls_x509_crq_set_key(crq, key);
    if (rc >= 0)
        rc = gnutls_x509_crq_sign2(crq, key, type->digest, 0);
    if (rc >= 0)
        rc = gnutls_x509_crq_export2(crq, GNUTLS_X509_FMT_DER, &der);
    if (rc >= 0)
        base64_encode(out, der.data, der.size);
    gnutls_free(der.data);
    gnutls_x509_crq_deinit(crq);
    return rc;
}

int pod_key_make(const char *type_name, struct buf *key_pem, struct buf *request, struct err *err)
{
    const struct key_type *type = types;
    while (type < types + COUNT(types) && strcmp(type->name, type_name) != 0)
        type++;
    if (type == types + COUNT(types))
        return err_set(err, ERR_INVALID, "unknown key type \"%s\"", type_name);
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t pem = {0};
    int rc = gnutls_x509_privkey_init(&key);
    if (rc >= 0)
        rc = gnutls_x509_privkey_generate(key, type->algorithm, type->bits, 0);
    if (rc >= 0)
        rc = gnutls_x509_privkey_export2_pkcs8(key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &pem);
    if (rc >= 0) {
        buf_append(key_pem, pem.data, pem.size);
        rc = make_request(key, type, request);
    }
    gnutls_free(pem.data);
    gnutls_x509_privkey_deinit(key);
    return rc < 0 ? pki_gnutls_error(err, "making a key", rc) : 0;
}

/* *crq is the caller's, also after a failure. */
static int read_request(gnutls_x509_crq_t *crq, const char *request, struct err *err)
{
    buf_auto struct buf der = BUF_INIT;
    if (base64_decode(&der, request) && der.len > REQUEST_MAX)
        return err_set(err, ERR_INVALID, "may not be more than %d bytes", REQUEST_MAX);
    if (!der.len || gnutls_x509_crq_init(crq) < 0 ||
        gnutls_x509_crq_import(*crq, &(gnutls_datum_t){(unsigned char *)der.data, (unsigned)der.len},
                               GNUTLS_X509_FMT_DER) < 0)
        return err_set(err, ERR_INVALID, "must be a valid PKCS#10 CSR");
    return 0;
}

static bool has_known_type(gnutls_x509_crq_t crq)
{
    unsigned bits = 0;
    int algorithm = gnutls_x509_crq_get_pk_algorithm(crq, &bits);
    for (size_t i = 0; i < COUNT(types); i++) /* GnuTLS counts the whole bytes of a curve */
        if ((int)types[i].algorithm == algorithm && (types[i].bits + 7) / 8 == (bits + 7) / 8)
            return true;
    return false;
}

int pod_key_check_request(const char *request, struct err *err)
{
    gnutls_x509_crq_t crq = NULL;
    int rc = read_request(&crq, request, err);
    if (!rc && !has_known_type(crq))
        rc = err_set(err, ERR_INVALID,
                     "the key must be Ed25519, ECDSA with P256, P384 or P521, or RSA with 3072 or 4096 bits");
    if (!rc && gnutls_x509_crq_verify(crq, 0) < 0)
        rc = err_set(err, ERR_INVALID, "invalid signature");
    gnutls_x509_crq_deinit(crq);
    return rc;
}

struct chain_check {
    gnutls_x509_crq_t request;
    struct pod_key_validity *validity;
};

static bool has_same_key(gnutls_x509_crq_t request, gnutls_x509_crt_t cert)
{
    unsigned char wanted[KEY_ID_SIZE], given[sizeof(wanted)];
    size_t wanted_size = sizeof(wanted), given_size = sizeof(given);
    return gnutls_x509_crq_get_key_id(request, GNUTLS_KEYID_USE_SHA256, wanted, &wanted_size) >= 0 &&
           gnutls_x509_crt_get_key_id(cert, GNUTLS_KEYID_USE_SHA256, given, &given_size) >= 0 &&
           !memcmp(wanted, given, sizeof(wanted));
}

static int check_leaf(void *arg, size_t index, gnutls_x509_crt_t cert, const struct buf *der, struct err *err)
{
    (void)der;
    const struct chain_check *check = arg;
    if (index)
        return 0;
    if (!has_same_key(check->request, cert))
        return err_set(err, ERR_INVALID, "leaf certificate was not issued to the requested public key");
    *check->validity = (struct pod_key_validity){gnutls_x509_crt_get_activation_time(cert),
                                                 gnutls_x509_crt_get_expiration_time(cert)};
    return 0;
}

int pod_key_check_chain(const char *request, const char *chain, struct pod_key_validity *out, struct err *err)
{
    struct chain_check check = {.validity = out};
    int rc =
        read_request(&check.request, request, err) ?: pem_each_certificate(chain, check_leaf, &check, err);
    gnutls_x509_crq_deinit(check.request);
    return rc;
}
