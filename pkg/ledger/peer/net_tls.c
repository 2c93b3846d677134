/* Mutual TLS: version 1.3 only, with certificates of the cluster's CA on both sides. */
#include "peer/peer_internal.h"

#include "base/log.h"

#include <errno.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <unistd.h>

static void tls_configure(SSL_CTX *context)
{
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    SSL_CTX_set_num_tickets(context, 0); /* nobody resumes */
    /* What could not be written is written again from another place; an idle connection keeps no buffers. */
    SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
}

bool net_tls_export(const struct conn *conn, uint8_t out[32], const char **why)
{
    static const char label[] = "EXPORTER-katena-peer-v1";
    SSL *ssl = conn->relay ? conn->relay->tls : lws_get_ssl(conn->wsi);
    X509 *cert = ssl ? SSL_get1_peer_certificate(ssl) : NULL;
    /* Users have certificates of the same CA, but never one that is good for a server. */
    bool verified = cert && SSL_get_verify_result(ssl) == X509_V_OK &&
                    (X509_get_extended_key_usage(cert) & XKU_SSL_SERVER);
    X509_free(cert);
    *why = "its certificate does not belong to this cluster";
    if (!verified)
        return false;
    *why = "it does not support TLS 1.3";
    if (SSL_version(ssl) != TLS1_3_VERSION)
        return false;
    *why = "cannot get the channel binding of the TLS session";
    return SSL_export_keying_material(ssl, out, 32, label, sizeof(label) - 1, NULL, 0, 0) == 1;
}

bool net_tls_has_former_ca(const struct conn *conn)
{
    SSL *ssl = conn->relay ? conn->relay->tls : lws_get_ssl(conn->wsi);
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    X509 *root = sk_X509_value(chain, sk_X509_num(chain) - 1);
    X509 *own = SSL_CTX_get0_certificate(conn->peers->client_tls);
    return root && X509_check_issued(root, own) != X509_V_OK;
}

static int tls_error(struct err *err, const char *what, const char *file)
{
    char text[128];
    ERR_error_string_n(ERR_peek_last_error(), text, sizeof(text));
    ERR_clear_error();
    return err_set(err, ERR_INVALID, "%s %s: %s", what, file, text);
}

/* Told the type, OpenSSL need not set up the decoders of all others. */
static bool use_key(SSL_CTX *context, const char *file)
{
    EVP_PKEY *key = NULL;
    BIO *in = BIO_new_file(file, "r");
    OSSL_DECODER_CTX *decoder =
        OSSL_DECODER_CTX_new_for_pkey(&key, "PEM", NULL, "EC", EVP_PKEY_KEYPAIR, NULL, NULL);
    bool used =
        in && decoder && OSSL_DECODER_from_bio(decoder, in) && SSL_CTX_use_PrivateKey(context, key) == 1;
    OSSL_DECODER_CTX_free(decoder);
    EVP_PKEY_free(key);
    BIO_free(in);
    return used || SSL_CTX_use_PrivateKey_file(context, file, SSL_FILETYPE_PEM) == 1;
}

int net_tls_find(const struct peers *peers, struct err *err)
{
    const char *files[] = {peers->ca_file, peers->cert_file, peers->key_file};
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        if (access(files[i], R_OK))
            return err_set(err, ERR_INVALID, "read %s: %s", files[i], strerror(errno));
    return 0;
}

/* libwebsockets' own context for clients would be lost when a second manager runs in the process (it keeps
 * the place of its data in a global), and it only logs what is wrong with the files. */
int net_tls_open(struct peers *peers, struct err *err)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    peers->client_tls = context;
    ERR_clear_error();
    if (!context)
        return tls_error(err, "create a TLS context", "");
    if (SSL_CTX_load_verify_locations(context, peers->ca_file, NULL) != 1)
        return tls_error(err, "read the CA certificate", peers->ca_file);
    /* Servers learn the time from each other. A peer is identified by its node key, which has to be a
     * member's. */
    X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_NO_CHECK_TIME);
    if (SSL_CTX_use_certificate_chain_file(context, peers->cert_file) != 1)
        return tls_error(err, "read the peer certificate", peers->cert_file);
    if (!use_key(context, peers->key_file))
        return tls_error(err, "read the peer key", peers->key_file);
    if (SSL_CTX_check_private_key(context) != 1)
        return tls_error(err, "use the peer key", peers->key_file);
    tls_configure(context);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    return 0;
}

/* OpenSSL's verdict on a certificate stands; it is only noted. */
void net_tls_verdict(struct conn *conn, X509_STORE_CTX *store)
{
    const char *text = X509_verify_cert_error_string(X509_STORE_CTX_get_error(store));
    if (conn->state >= CONN_UP)
        return;
    if (!conn->dialed)
        peers_warn(conn->peers, "the certificate of a peer at %s is not valid: %s", conn->remote, text);
    conn_close(conn, "its certificate is not valid: %.100s", text);
}

/* On the server's side, too, without libwebsockets' global. */
static int verify(int ok, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct peers *peers = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    for (struct conn *conn = peers->conns; conn && !ok; conn = conn->next) {
        if (conn->dialed || conn->accepted_fd != SSL_get_fd(ssl) || conn->open)
            continue;
        net_tls_verdict(conn, store);
        break;
    }
    return ok;
}

/* With what the client's context has read: OpenSSL takes milliseconds for each file. */
void net_tls_serve(struct peers *peers, SSL_CTX *context)
{
    SSL_CTX *read = peers->client_tls;
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(read, &chain);
    SSL_CTX_set1_cert_store(context, SSL_CTX_get_cert_store(read));
    if (SSL_CTX_use_cert_and_key(context, SSL_CTX_get0_certificate(read), SSL_CTX_get0_privatekey(read),
                                 chain, 1) != 1)
        log_error("peer", "the peer certificate cannot be served: other nodes cannot connect to this one");
    tls_configure(context);
    SSL_CTX_set_app_data(context, peers);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify);
}
