/*
 * The hooks in which a transfer accesses libcurl's GnuTLS session: before the handshake, to set its
 * parameters, and before the request is sent, to verify the server with x509_verify.h.
 */
#include "https/https_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "https/x509_verify.h"

#include <string.h>

#define PRIVATE_EXTENSION 0xff4b

static gnutls_session_t session_of(CURL *curl)
{
    struct curl_tlssessioninfo *info = NULL;
    curl_easy_getinfo(curl, CURLINFO_TLS_SSL_PTR, &info);
    return info && info->backend == CURLSSLBACKEND_GNUTLS ? info->internals : NULL;
}

static bool has_said_hello(gnutls_session_t session)
{
    gnutls_datum_t random;
    gnutls_session_get_random(session, &random, NULL);
    for (unsigned i = 0; i < random.size; i++)
        if (random.data[i])
            return true;
    return false;
}

/* libcurl 8 takes the hook of handshakes after its last remark. This comes later: an extension of the hello,
 * which writes nothing and so is not sent. */
static int on_hello(gnutls_session_t session, gnutls_buffer_t extension)
{
    (void)extension;
    x509_ignore_key_usage(session);
    return 0;
}

/* libcurl 7.88 has no option for these, and no other callback between making a session
 * and using it than that for its remarks. Without a remark there, its own terms would hold. */
static int on_remark(CURL *curl, curl_infotype type, char *text, size_t len, void *priority)
{
    (void)text, (void)len;
    gnutls_session_t session = type == CURLINFO_TEXT ? session_of(curl) : NULL;
    if (!session || has_said_hello(session))
        return 0;
    gnutls_session_ext_register(session, "katena", PRIVATE_EXTENSION, GNUTLS_EXT_TLS, NULL, on_hello, NULL,
                                NULL, NULL, GNUTLS_EXT_FLAG_CLIENT_HELLO | GNUTLS_EXT_FLAG_TLS);
    if (priority)
        gnutls_priority_set_direct(session, priority, NULL);
    return 0;
}

static int check_server(struct transfer *transfer, const gnutls_datum_t *shown, unsigned count)
{
    const struct https_judge *judge = transfer->judge;
    struct x509_terms terms = {judge->bundle, transfer->host, clock_wall_us() / 1000000, false};
    buf_auto struct buf bundle = BUF_INIT;
    if (!judge->after_library)
        return x509_check_server(shown, count, &terms, &transfer->disbelief);
    if (judge->bundle_path) {
        if (file_read(&bundle, judge->bundle_path, &transfer->disbelief))
            return ERR_UNAVAILABLE;
        terms.bundle = buf_str(&bundle);
    }
    return x509_check_name_constraints(shown, count, &terms, &transfer->disbelief);
}

/* Before each request. One over a connection that was kept is not judged again for what was last believed. */
static int on_connected(void *arg, char *remote, char *local, int remote_port, int local_port)
{
    (void)remote, (void)local, (void)remote_port, (void)local_port;
    struct transfer *transfer = arg;
    struct https_judge *judge = transfer->judge;
    gnutls_session_t session = session_of(transfer->curl);
    unsigned count = 0;
    long new_connections = 1;
    const gnutls_datum_t *shown = session ? gnutls_certificate_get_peers(session, &count) : NULL;
    buf_auto struct buf seen = BUF_INIT;
    buf_append(&seen, transfer->host, strlen(transfer->host) + 1);
    for (unsigned i = 0; shown && i < count; i++)
        buf_append(&seen, shown[i].data, shown[i].size);
    curl_easy_getinfo(transfer->curl, CURLINFO_NUM_CONNECTS, &new_connections);
    if (!new_connections && seen.len == judge->believed.len &&
        !memcmp(seen.data, judge->believed.data, seen.len))
        return CURL_PREREQFUNC_OK;
    if (check_server(transfer, shown, shown ? count : 0))
        return CURL_PREREQFUNC_ABORT;
    buf_clear(&judge->believed);
    buf_append(&judge->believed, seen.data, seen.len);
    return CURL_PREREQFUNC_OK;
}

void https__set_terms(CURL *curl, const char *priority)
{
    curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, on_remark);
    curl_easy_setopt(curl, CURLOPT_DEBUGDATA, priority);
    curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
}

void https__set_judge(struct transfer *transfer, struct https_judge *judge, const char *url)
{
    transfer->judge = judge;
    transfer->host = https_url_host(url) ?: mem_strdup("");
    if (!judge->after_library) {
        https__set_terms(transfer->curl, X509_PRIORITY);
        curl_easy_setopt(transfer->curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    }
    curl_easy_setopt(transfer->curl, CURLOPT_SSL_SESSIONID_CACHE, 0L); /* each connection shows its own */
    curl_easy_setopt(transfer->curl, CURLOPT_PREREQFUNCTION, on_connected);
    curl_easy_setopt(transfer->curl, CURLOPT_PREREQDATA, transfer);
}
