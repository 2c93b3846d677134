/* See client_key.h. */
#include "pki/client_key.h"

#include "base/clock.h"
#include "base/mem.h"
#include "pki/pki_internal.h"

#include <string.h>

static int export_public(gnutls_x509_privkey_t key, char **pem, struct err *err)
{
    gnutls_privkey_t whole = NULL;
    gnutls_pubkey_t part = NULL;
    gnutls_datum_t text = {0};
    int rc = gnutls_privkey_init(&whole) ?: gnutls_privkey_import_x509(whole, key, 0);
    rc = rc ?: gnutls_pubkey_init(&part) ?: gnutls_pubkey_import_privkey(part, whole, 0, 0);
    rc = rc ?: gnutls_pubkey_export2(part, GNUTLS_X509_FMT_PEM, &text);
    if (rc >= 0)
        *pem = mem_strndup((const char *)text.data, text.size);
    gnutls_free(text.data);
    gnutls_pubkey_deinit(part);
    gnutls_privkey_deinit(whole);
    return rc < 0 ? pki_gnutls_error(err, "export a public key", rc) : 0;
}

int client_key_make(char **private_key, char **public_key, struct err *err)
{
    gnutls_x509_privkey_t key = NULL;
    *private_key = *public_key = NULL;
    int rc = pki_key_make(&key, err) ?: pki_key_export_for_client(key, private_key, err);
    rc = rc ?: export_public(key, public_key, err);
    gnutls_x509_privkey_deinit(key);
    return rc;
}

int client_key_certify(const struct pki *pki, const char *public_key, const char *user,
                       const char *const *groups, size_t group_count, char **cert, struct err *err)
{
    const gnutls_datum_t text = {(unsigned char *)public_key, (unsigned)strlen(public_key)};
    const struct pki_subject subject = {user, groups, group_count, NULL};
    const struct pki_period valid = pki_period_from(clock_wall_us() / 1000000, PKI_CERT_LIFETIME_S);
    gnutls_pubkey_t key = NULL;
    gnutls_x509_crt_t made = NULL;
    int rc = 0;
    if (gnutls_pubkey_init(&key) < 0 || gnutls_pubkey_import(key, &text, GNUTLS_X509_FMT_PEM) < 0 ||
        gnutls_pubkey_get_pk_algorithm(key, NULL) != GNUTLS_PK_ECDSA)
        rc = err_set(err, ERR_INVALID, "the key for the certificate is not a public ECDSA key");
    rc = rc ?: pki_cert_make_for(pki, &made, key, PKI_CLIENT, &subject, &valid, err);
    rc = rc ?: pki_cert_export(made, cert, err);
    gnutls_x509_crt_deinit(made);
    gnutls_pubkey_deinit(key);
    return rc;
}

int client_key_renewal(int64_t *renew_s, const char *cert, const char *private_key, struct err *err)
{
    gnutls_x509_crt_t parsed = NULL;
    gnutls_x509_privkey_t key = NULL;
    int rc = pki_cert_import(&parsed, &(struct buf){(char *)cert, strlen(cert), 0}, err);
    if (rc)
        return rc;
    rc = pki_key_import(&key, &(struct buf){(char *)private_key, strlen(private_key), 0}, err);
    if (!rc && !pki_cert_matches_key(parsed, key))
        rc = err_set(err, ERR_INVALID, "the certificate is for another key");
    int64_t begins_s = gnutls_x509_crt_get_activation_time(parsed);
    *renew_s = begins_s + (gnutls_x509_crt_get_expiration_time(parsed) - begins_s) / 3 * 2;
    gnutls_x509_privkey_deinit(key);
    gnutls_x509_crt_deinit(parsed);
    return rc;
}
