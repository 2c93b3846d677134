/*
 * See certificate.h. One certificate that haproxy refuses would block its Ingress. So each
 * is tested here with the library that haproxy uses, and re-encoded without any other content of the text.
 */
#include "ingress/certificate.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#define DAY_S (24L * 3600)
#define CHAIN_MAX_KIB 128 /* as PEM; clients take no longer chain */
#define TRUST_MAX_KIB 256
#define NAMES_MAX 1000
#define HOST_MAX 253

static char *text_of(BIO *bio)
{
    char *data = NULL;
    long len = BIO_get_mem_data(bio, &data);
    return mem_strndup(data, (size_t)len);
}

static bool refused(const char *what, struct err *err)
{
    err_set(err, ERR_INVALID, "%s: %s", what,
            ERR_reason_error_string(ERR_peek_error()) ?: "it cannot be used");
    ERR_clear_error();
    return false;
}

static BIO *open_member(const json_t *secret, const char *name)
{
    buf_auto struct buf bytes = BUF_INIT;
    BIO *bio = BIO_new(BIO_s_mem());
    base64_decode(&bytes, json_str_or_empty(secret, "data", name));
    BIO_write(bio, buf_str(&bytes), (int)bytes.len);
    BIO_set_mem_eof_return(bio, 0);
    return bio;
}

static bool copy_chain(SSL_CTX *trial, const json_t *secret, BIO *out, struct err *err)
{
    BIO *in = open_member(secret, "tls.crt");
    char no_password[] = "";
    size_t count = 0;
    bool good = true;
    for (X509 *one;
         good && count <= INGRESS_CHAIN_MAX && (one = PEM_read_bio_X509(in, NULL, NULL, no_password));
         X509_free(one))
        good = (count++ ? SSL_CTX_add1_chain_cert(trial, one) : SSL_CTX_use_certificate(trial, one)) &&
               PEM_write_bio_X509(out, one);
    BIO_free(in);
    if (good && count > INGRESS_CHAIN_MAX)
        return !err_set(err, ERR_TOO_LARGE,
                        "tls.crt has more than %d certificates: keep only the host's chain",
                        INGRESS_CHAIN_MAX);
    if (!good || !count || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return refused("tls.crt is not a usable certificate", err);
    ERR_clear_error();
    return true;
}

/* Only what a client can ask for: any other text would be syntax in haproxy's list of certificates. */
static void add_name(json_t *names, const ASN1_STRING *text)
{
    const size_t len = (size_t)ASN1_STRING_length(text);
    char name[HOST_MAX + 1] = "";
    if (!len || len > HOST_MAX)
        return;
    for (size_t i = 0; i < len; i++)
        name[i] = (char)tolower(ASN1_STRING_get0_data(text)[i]);
    const size_t start = len > 2 && !strncmp(name, "*.", 2) ? 2 : 0;
    if (*name != '.' && start + strspn(name + start, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == len)
        json_array_append_new(names, json_string(name));
}

/* As with clients, the common name counts only when there are no others. */
static void add_names(json_t *names, const X509 *leaf)
{
    GENERAL_NAMES *others = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);
    const X509_NAME *subject = X509_get_subject_name(leaf);
    const int common = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    for (int i = 0; i < sk_GENERAL_NAME_num(others); i++)
        if (sk_GENERAL_NAME_value(others, i)->type == GEN_DNS)
            add_name(names, sk_GENERAL_NAME_value(others, i)->d.dNSName);
    if (!json_array_size(names) && common >= 0)
        add_name(names, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, common)));
    GENERAL_NAMES_free(others);
}

static bool is_within_limits(BIO *chain, const json_t *names, struct err *err)
{
    if (BIO_ctrl_pending(chain) > CHAIN_MAX_KIB << 10)
        return !err_set(err, ERR_TOO_LARGE, "tls.crt has more than %d KiB of certificates", CHAIN_MAX_KIB);
    if (json_array_size(names) > NAMES_MAX)
        return !err_set(err, ERR_TOO_LARGE, "tls.crt names more than %d hosts", NAMES_MAX);
    return true;
}

static bool copy_key(SSL_CTX *trial, const json_t *secret, BIO *out, struct err *err)
{
    BIO *in = open_member(secret, "tls.key");
    char no_password[] = "";
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);
    bool good = key && SSL_CTX_use_PrivateKey(trial, key) && SSL_CTX_check_private_key(trial) &&
                PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);
    EVP_PKEY_free(key);
    BIO_free(in);
    return good || refused("tls.key is not the key of the certificate", err);
}

char *ingress_certificate_of(const json_t *secret, json_t *names, struct err *err)
{
    SSL_CTX *trial = SSL_CTX_new(TLS_server_method());
    BIO *out = BIO_new(BIO_s_mem());
    bool good = trial ? copy_chain(trial, secret, out, err) : refused("OpenSSL", err);
    if (good)
        add_names(names, SSL_CTX_get0_certificate(trial));
    good = good && is_within_limits(out, names, err) && copy_key(trial, secret, out, err);
    char *pem = good ? text_of(out) : NULL;
    BIO_free(out);
    SSL_CTX_free(trial);
    return pem;
}

/* Copies the certificates or the revocation lists in a member of a Secret. There has to be one. */
static char *copy_trust(const json_t *secret, const char *member, bool crls, struct err *err)
{
    BIO *in = open_member(secret, member), *out = BIO_new(BIO_s_mem());
    char no_password[] = "";
    STACK_OF(X509_INFO) *all = BIO_ctrl_pending(in) > TRUST_MAX_KIB << 10
                                   ? NULL
                                   : PEM_X509_INFO_read_bio(in, NULL, NULL, no_password);
    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509_INFO *one = sk_X509_INFO_value(all, i);
        if (crls && one->crl)
            PEM_write_bio_X509_CRL(out, one->crl);
        if (!crls && one->x509)
            PEM_write_bio_X509(out, one->x509);
    }
    char *text = BIO_ctrl_pending(out) ? text_of(out) : NULL;
    if (!text)
        err_set(err, ERR_INVALID, "%s must have %s as PEM, in at most %d KiB", member,
                crls ? "revocation lists" : "certificates", TRUST_MAX_KIB);
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(in);
    BIO_free(out);
    ERR_clear_error();
    return text;
}

json_t *ingress_client_ca_of(const json_t *secret, struct err *err)
{
    const bool has_crl = *json_str_or_empty(secret, "data", "ca.crl");
    mem_auto char *pem =
        copy_trust(secret, json_at(secret, "data", "tls.ca") ? "tls.ca" : "ca.crt", false, err);
    mem_auto char *crl = pem && has_crl ? copy_trust(secret, "ca.crl", true, err) : NULL;
    return pem && (crl || !has_crl) ? json_pack("{ss ss*}", "pem", pem, "crl", crl) : NULL;
}

static json_int_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) ? timegm(&parts) : 0;
}

json_t *ingress_certificate_summary(const json_t *secret)
{
    json_auto_t *names = json_array();
    struct err err;
    mem_auto char *pem = secret ? ingress_certificate_of(secret, names, &err) : NULL;
    if (!pem)
        return NULL;
    BIO *in = BIO_new_mem_buf(pem, -1);
    X509 *leaf = PEM_read_bio_X509(in, NULL, NULL, NULL);
    json_t *summary =
        leaf ? json_pack("{sO sI sI}", "names", names, "from", seconds_of(X509_get0_notBefore(leaf)), "until",
                         seconds_of(X509_get0_notAfter(leaf)))
             : NULL;
    X509_free(leaf);
    BIO_free(in);
    return summary;
}

size_t ingress_certificate_count(const char *pem)
{
    size_t count = 0;
    for (const char *at = pem; (at = strstr(at, "-----BEGIN CERTIFICATE")); at++)
        count++;
    return count;
}

char *ingress_certificate_default(struct err *err)
{
    static const unsigned char common_name[] = "katena ingress default certificate";
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *made = X509_new();
    X509_NAME *name = X509_get_subject_name(made);
    BIO *out = BIO_new(BIO_s_mem());
    X509_set_version(made, X509_VERSION_3);
    ASN1_INTEGER_set_int64(X509_get_serialNumber(made), clock_wall_us());
    X509_gmtime_adj(X509_getm_notBefore(made), -DAY_S);
    X509_gmtime_adj(X509_getm_notAfter(made), 3650 * DAY_S);
    X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, common_name, -1, -1, 0);
    bool good = key && X509_set_issuer_name(made, name) && X509_set_pubkey(made, key) &&
                X509_sign(made, key, EVP_sha256()) && PEM_write_bio_X509(out, made) &&
                PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);
    char *pem = good ? text_of(out) : NULL;
    if (!good)
        refused("cannot create a certificate", err);
    BIO_free(out);
    X509_free(made);
    EVP_PKEY_free(key);
    return pem;
}
