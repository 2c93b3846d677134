/* See own_cert.h. */
#include "pki/own_cert.h"

#include "base/file.h"
#include "base/mem.h"
#include "pki/pki_internal.h"

#include <string.h>
#include <strings.h>

#define NAME_SIZE 256

struct pki_own {
    gnutls_certificate_credentials_t credentials;
    gnutls_x509_crt_t cert;
    const char *node_name;
};

void pki_own_free(struct pki_own *own)
{
    if (!own)
        return;
    if (own->credentials)
        gnutls_certificate_free_credentials(own->credentials);
    if (own->cert)
        gnutls_x509_crt_deinit(own->cert);
    free(own);
}

static bool has_name(gnutls_x509_crt_t cert)
{
    int type = 0;
    for (unsigned i = 0; type >= 0 && type != GNUTLS_SAN_DNSNAME; i++) {
        char name[4096];
        type = gnutls_x509_crt_get_subject_alt_name(cert, i, name, &(size_t){sizeof(name)}, NULL);
    }
    return type == GNUTLS_SAN_DNSNAME;
}

static int take_pair(struct pki_own *own, const struct buf *cert, const struct buf *key, struct err *err)
{
    const gnutls_datum_t chain = {(unsigned char *)cert->data, (unsigned)cert->len};
    const gnutls_datum_t secret = {(unsigned char *)key->data, (unsigned)key->len};
    if (!cert->len || !key->len)
        return err_set(err, ERR_INVALID, "a file is empty");
    int rc = gnutls_certificate_allocate_credentials(&own->credentials);
    if (rc >= 0)
        rc = gnutls_certificate_set_x509_key_mem(own->credentials, &chain, &secret, GNUTLS_X509_FMT_PEM);
    if (rc < 0)
        return err_set(err, ERR_INVALID, "%s", gnutls_strerror(rc));
    rc = pki_cert_import(&own->cert, cert, err);
    if (!rc && !has_name(own->cert))
        return err_set(
            err, ERR_INVALID,
            "it has no DNS name in its subject alternative names, by which certificates are selected");
    return rc;
}

/* NULL on failure. */
static struct pki_own *read_pair(const char *cert_file, const char *key_file, struct err *err)
{
    buf_auto struct buf cert = BUF_INIT, key = BUF_INIT;
    struct pki_own *own = mem_zalloc(sizeof(*own));
    bool failed = file_read(&cert, cert_file, err) || file_read(&key, key_file, err) ||
                  take_pair(own, &cert, &key, err);
    if (key.len)
        explicit_bzero(key.data, key.len);
    if (!failed)
        return own;
    err_wrap(err, "cannot use the certificate %s with the key %s", cert_file, key_file);
    pki_own_free(own);
    return NULL;
}

int own_cert_check(const char *cert_file, const char *key_file, struct err *err)
{
    struct pki_own *own = read_pair(cert_file, key_file, err);
    int rc = own ? 0 : err->code;
    pki_own_free(own);
    return rc;
}

int own_cert_load(struct pki *pki, const char *cert_file, const char *key_file, const char *node_name,
                  struct err *err)
{
    struct pki_own *own = read_pair(cert_file, key_file, err);
    if (!own)
        return ERR_INVALID;
    int rc = pki_trust_clients(pki, own->credentials);
    if (rc < 0) {
        pki_own_free(own);
        return pki_gnutls_error(err, "trust the cluster's CA", rc);
    }
    own->node_name = node_name;
    pki->own = own;
    return 0;
}

bool own_cert_lifetime(const struct pki *pki, int64_t *from_s, int64_t *until_s)
{
    if (!pki->own)
        return false;
    *from_s = gnutls_x509_crt_get_activation_time(pki->own->cert);
    *until_s = gnutls_x509_crt_get_expiration_time(pki->own->cert);
    return true;
}

bool own_cert_replaced(const struct pki *pki, const char *cert_file, const char *key_file)
{
    struct err err;
    struct pki_own *now = read_pair(cert_file, key_file, &err);
    bool replaced = now && (!pki->own || !gnutls_x509_crt_equals(now->cert, pki->own->cert));
    pki_own_free(now);
    return replaced;
}

/* ---- who gets it ---- */

/* Other nodes ask for this one's name, which may be the certificate's, too. Unlike browsers, kubectl and curl
 * they name no protocol. */
static bool is_of_cluster(const struct pki_own *own, gnutls_session_t session, const char *name)
{
    static const char service[] = "kubernetes.default.svc.cluster.local";
    gnutls_datum_t protocol;
    size_t len = strlen(name);
    if (!strncasecmp(name, service, len) && (!service[len] || service[len] == '.'))
        return true;
    return !strcasecmp(name, own->node_name) && gnutls_alpn_get_selected_protocol(session, &protocol) < 0;
}

static int on_hello(gnutls_session_t session)
{
    const struct pki_own *own = gnutls_db_get_ptr(session);
    char name[NAME_SIZE];
    unsigned type;
    if (gnutls_server_name_get(session, name, &(size_t){sizeof(name)}, &type, 0) < 0 ||
        is_of_cluster(own, session, name) || !gnutls_x509_crt_check_hostname(own->cert, name))
        return 0;
    return gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, own->credentials);
}

void own_cert_offer(const struct pki *pki, gnutls_session_t session)
{
    pki_reissued_offer(pki, session);
    if (!pki->own)
        return;
    gnutls_db_set_ptr(session, pki->own); /* the session's own pointer is its server's */
    gnutls_handshake_set_post_client_hello_function(session, on_hello);
}
