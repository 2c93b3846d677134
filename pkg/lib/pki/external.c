/* See external.h. */
#include "pki/external.h"

#include "base/file.h"
#include "base/mem.h"
#include "pki/pki_internal.h"

#include <errno.h>
#include <sys/stat.h>

#define PEM_BEGIN "-----BEGIN "

static int store_token_key(const char *data_dir, const char *file, struct err *err)
{
    buf_auto struct buf pem = BUF_INIT;
    gnutls_x509_privkey_t key;
    unsigned bits = 0;
    if (file_read(&pem, file, err) || pki_key_import(&key, &pem, err))
        return err_wrap(err, "cannot use the service account signing key %s", file);
    bool fits = gnutls_x509_privkey_get_pk_algorithm2(key, &bits) == GNUTLS_PK_ECDSA && bits == 256;
    gnutls_x509_privkey_deinit(key);
    if (!fits)
        return err_set(err, ERR_INVALID,
                       "cannot use the service account signing key %s: katena signs tokens only with ES256, "
                       "which needs an ECDSA key on the curve P-256",
                       file);
    mem_auto char *dir = mem_printf("%s/pki", data_dir);
    if (mkdir(dir, 0700) != 0 && errno != EEXIST)
        return err_set_errno(err, "cannot create %s", dir);
    return pki_file_write(dir, "service-account.key", pem.data, pem.len, err);
}

/* Of a certificate, a public key or a private key. Returns a code of GnuTLS. */
static int import_public_key(gnutls_pubkey_t out, const char *text)
{
    const gnutls_datum_t pem = pki_datum(text);
    gnutls_privkey_t secret;
    if (strstr(text, PEM_BEGIN "CERTIFICATE"))
        return gnutls_pubkey_import_x509_raw(out, &pem, GNUTLS_X509_FMT_PEM, 0);
    if (!strstr(text, "PRIVATE KEY-----"))
        return gnutls_pubkey_import(out, &pem, GNUTLS_X509_FMT_PEM);
    int rc = gnutls_privkey_init(&secret);
    if (rc < 0)
        return rc;
    rc = gnutls_privkey_import_x509_raw(secret, &pem, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN);
    if (rc >= 0)
        rc = gnutls_pubkey_import_privkey(out, secret, 0, 0);
    gnutls_privkey_deinit(secret);
    return rc;
}

static bool is_token_key(const struct pki *pki, const char *text)
{
    unsigned char given[32], own[32];
    gnutls_pubkey_t key;
    if (gnutls_pubkey_init(&key) < 0)
        return false;
    bool same =
        import_public_key(key, text) >= 0 &&
        gnutls_pubkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, given, &(size_t){sizeof(given)}) >= 0 &&
        gnutls_pubkey_get_key_id(pki->verifiers->key, GNUTLS_KEYID_USE_SHA256, own, &(size_t){sizeof(own)}) >=
            0 &&
        !memcmp(given, own, sizeof(own));
    gnutls_pubkey_deinit(key);
    return same;
}

static int check_public_keys(const struct pki *pki, const char *file, struct err *err)
{
    static const char parameters[] = PEM_BEGIN "EC PARAMETERS";
    buf_auto struct buf pem = BUF_INIT;
    if (file_read(&pem, file, err))
        return err->code;
    const char *begin = strstr(buf_str(&pem), PEM_BEGIN);
    bool fits = begin;
    while (begin && fits) {
        const char *next = strstr(begin + 1, PEM_BEGIN);
        mem_auto char *block = mem_strndup(begin, next ? (size_t)(next - begin) : strlen(begin));
        fits = !strncmp(block, parameters, strlen(parameters)) || is_token_key(pki, block);
        begin = next;
    }
    return fits ? 0
                : err_set(err, ERR_INVALID,
                          "cannot use the service account key %s: katena verifies tokens only with the key "
                          "that signs them",
                          file);
}

static void replace(char **text, char *by)
{
    free(*text);
    *text = by;
}

static int take_serving_pair(struct pki *pki, const struct pki_external *files, struct err *err)
{
    buf_auto struct buf cert_pem = BUF_INIT, key_pem = BUF_INIT;
    gnutls_x509_crt_t cert = NULL;
    gnutls_x509_privkey_t key = NULL;
    int rc = file_read(&cert_pem, files->cert, err) ?: file_read(&key_pem, files->key, err);
    if (!rc)
        rc = pki_cert_import(&cert, &cert_pem, err) ?: pki_key_import(&key, &key_pem, err);
    if (!rc && !pki_cert_matches_key(cert, key))
        rc = err_set(err, ERR_INVALID, "they do not belong together");
    if (cert)
        gnutls_x509_crt_deinit(cert);
    if (key)
        gnutls_x509_privkey_deinit(key);
    if (rc)
        return err_wrap(err, "cannot use the certificate %s with the key %s", files->cert, files->key);
    replace(&pki->serving_pem, mem_strdup(buf_str(&cert_pem)));
    replace(&pki->serving_key_pem, mem_strdup(buf_str(&key_pem)));
    return 0;
}

static int trust_client_ca(struct pki *pki, const char *file, struct err *err)
{
    buf_auto struct buf pem = BUF_INIT;
    gnutls_x509_crt_t first;
    if (file_read(&pem, file, err) || pki_cert_import(&first, &pem, err))
        return err_wrap(err, "cannot use the client CA %s", file);
    gnutls_x509_crt_deinit(first);
    replace(&pki->trusted_pem, mem_printf("%s%s", pki->trusted_pem, buf_str(&pem)));
    return 0;
}

int pki_open_external(struct pki **out, const struct pki_options *options, const struct pki_external *files,
                      struct err *err)
{
    struct pki *pki;
    if ((files->token_key && store_token_key(options->data_dir, files->token_key, err)) ||
        pki_open(&pki, options, err))
        return err->code;
    int rc = take_serving_pair(pki, files, err);
    if (!rc && files->client_ca)
        rc = trust_client_ca(pki, files->client_ca, err);
    for (const char *const *file = files->token_public_keys; !rc && *file; file++)
        rc = check_public_keys(pki, *file, err);
    if (rc)
        pki_close(pki);
    else
        *out = pki;
    return rc;
}
