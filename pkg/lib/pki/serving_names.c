/* See serving_names.h. Sessions do not count their references to credentials, so all stay until pki_close. */
#include "pki/serving_names.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "pki/pki_internal.h"

#include <string.h>
#include <time.h>

#define REISSUES_MAX 256

struct pki_reissued {
    gnutls_x509_crt_t cert;
    gnutls_certificate_credentials_t credentials;
    struct pki_reissued *before;
    unsigned number;
};

void pki_reissued_free(struct pki_reissued *reissued)
{
    for (struct pki_reissued *before; reissued; reissued = before) {
        before = reissued->before;
        if (reissued->credentials)
            gnutls_certificate_free_credentials(reissued->credentials);
        if (reissued->cert)
            gnutls_x509_crt_deinit(reissued->cert);
        free(reissued);
    }
}

void pki_reissued_offer(const struct pki *pki, gnutls_session_t session)
{
    const struct pki_reissued *newest = pki->reissued;
    if (newest)
        gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, newest->credentials);
}

static bool is_covered(const struct pki *pki, const char *const *names)
{
    const struct pki_reissued *newest = pki->reissued;
    buf_auto struct buf pem = BUF_INIT;
    gnutls_x509_crt_t first;
    if (newest)
        return pki_cert_covers(newest->cert, names);
    buf_puts(&pem, pki->serving_pem);
    if (pki_cert_import(&first, &pem, NULL))
        return false;
    bool covered = pki_cert_covers(first, names);
    gnutls_x509_crt_deinit(first);
    return covered;
}

static int load(struct pki_reissued *out, struct pki *pki, struct err *err)
{
    mem_auto char *leaf = NULL;
    int rc = pki_cert_export(out->cert, &leaf, err);
    if (rc)
        return rc;
    mem_auto char *pem = mem_printf("%s%s", leaf, pki->issuers_pem);
    const gnutls_datum_t chain = pki_datum(pem), key = pki_datum(pki->serving_key_pem);
    rc = gnutls_certificate_allocate_credentials(&out->credentials);
    if (rc >= 0)
        rc = gnutls_certificate_set_x509_key_mem(out->credentials, &chain, &key, GNUTLS_X509_FMT_PEM);
    if (rc >= 0)
        rc = pki_trust_clients(pki, out->credentials);
    return rc < 0 ? pki_gnutls_error(err, "load the serving certificate", rc) : 0;
}

static int issue(struct pki_reissued *out, struct pki *pki, const char *const *names, struct err *err)
{
    buf_auto struct buf pem = BUF_INIT;
    gnutls_x509_privkey_t key;
    buf_puts(&pem, pki->serving_key_pem);
    int rc = pki_key_import(&key, &pem, err);
    explicit_bzero(pem.data, pem.len);
    if (rc)
        return rc;
    rc = pki_serving_make(pki, &out->cert, key, names, clock_wall_us() / 1000000, err) ?: load(out, pki, err);
    gnutls_x509_privkey_deinit(key);
    return rc;
}

/* A full disk does not keep this process from serving it. */
static void save(const struct pki *pki, gnutls_x509_crt_t cert)
{
    mem_auto char *pem = NULL;
    struct err err;
    if (pki_cert_export(cert, &pem, &err) || pki_file_write(pki->dir, "serving.crt", pem, strlen(pem), &err))
        log_warn("pki", "%s", err.message);
}

int serving_names_add(struct pki *pki, const char *const *names, struct err *err)
{
    struct pki_reissued *before = pki->reissued;
    if (!*names || is_covered(pki, names))
        return 0;
    if (before && before->number == REISSUES_MAX)
        return err_set(err, ERR_TOO_MANY, "its names have changed too often: reload the node");
    struct pki_reissued *next = mem_zalloc(sizeof(*next));
    int rc = issue(next, pki, names, err);
    if (rc) {
        pki_reissued_free(next);
        return rc;
    }
    next->before = before;
    next->number = before ? before->number + 1 : 1;
    pki->reissued = next;
    save(pki, next->cert);
    return 0;
}
