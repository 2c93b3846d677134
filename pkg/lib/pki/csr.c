/* See csr.h. */
#include "pki/csr.h"

#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "pki/dn.h"
#include "pki/pki_internal.h"

#define REQUEST_MAX 65536
#define KEY_BITS_MAX 8192 /* a larger one takes long to verify */
#define NAME_MAX_BYTES 1024
#define BACKDATE_S 300 /* as in Kubernetes: clients tell by the whole period when to renew */
#define GROUPS_MAX 64

/* The caller's; "" when it is no base64. */
static char *decode(const char *base64)
{
    buf_auto struct buf text = BUF_INIT;
    return mem_strdup(base64_decode(&text, base64) ? buf_str(&text) : "");
}

/* One that signers written in Go can verify. */
static bool is_usual_signature(gnutls_sign_algorithm_t algorithm)
{
    gnutls_digest_algorithm_t hash = gnutls_sign_get_hash_algorithm(algorithm);
    return hash == GNUTLS_DIG_SHA1 || hash == GNUTLS_DIG_SHA256 || hash == GNUTLS_DIG_SHA384 ||
           hash == GNUTLS_DIG_SHA512;
}

/* *crq is the caller's, also after a failure. */
static int read_request(gnutls_x509_crq_t *crq, const char *request, struct err *err)
{
    mem_auto char *pem = decode(request);
    gnutls_datum_t datum = {(unsigned char *)pem, (unsigned)strlen(pem)};
    const char *block = strstr(pem, "-----BEGIN ");
    unsigned bits = 0;
    /* Of several blocks, who approves might be shown another one than is signed. */
    if (!block || (block > pem && block[-1] != '\n') ||
        block != strstr(pem, "-----BEGIN CERTIFICATE REQUEST-----") || strstr(block + 1, "-----BEGIN "))
        return err_set(err, ERR_INVALID, "PEM block type must be CERTIFICATE REQUEST");
    if (datum.size > REQUEST_MAX)
        return err_set(err, ERR_INVALID, "must have at most %d bytes", REQUEST_MAX);
    int rc = gnutls_x509_crq_init(crq);
    if (rc >= 0)
        rc = gnutls_x509_crq_import(*crq, &datum, GNUTLS_X509_FMT_PEM);
    if (rc >= 0)
        rc = gnutls_x509_crq_get_pk_algorithm(*crq, &bits);
    if (bits > KEY_BITS_MAX)
        return err_set(err, ERR_INVALID, "its key must have at most %d bits", KEY_BITS_MAX);
    if (rc >= 0 && !is_usual_signature(gnutls_x509_crq_get_signature_algorithm(*crq)))
        return err_set(err, ERR_INVALID, "x509: cannot verify signature: algorithm unimplemented");
    if (rc >= 0)
        rc = gnutls_x509_crq_verify(*crq, 0);
    return rc < 0 ? err_set(err, ERR_INVALID, "%s", gnutls_strerror(rc)) : 0;
}

/* The parts of the subject of one type; NULL when they are more than max, or no plain texts. */
static json_t *read_parts(gnutls_x509_crq_t crq, const char *oid, unsigned max)
{
    json_auto_t *parts = json_array();
    for (unsigned i = 0; i <= max; i++) {
        char text[NAME_MAX_BYTES];
        size_t size = sizeof(text);
        int rc = gnutls_x509_crq_get_dn_by_oid(crq, oid, i, 0, text, &size);
        if (rc == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE)
            return json_incref(parts);
        if (rc < 0 || !dn_unescape(text, size) || json_array_append_new(parts, json_string(text)))
            break;
    }
    return NULL;
}

static json_t *subject_of(gnutls_x509_crq_t crq, struct err *err)
{
    json_auto_t *users = read_parts(crq, GNUTLS_OID_X520_COMMON_NAME, 1);
    json_auto_t *groups = read_parts(crq, GNUTLS_OID_X520_ORGANIZATION_NAME, GROUPS_MAX);
    char name[NAME_MAX_BYTES];
    size_t size = sizeof(name);
    int rc = gnutls_x509_crq_get_subject_alt_name(crq, 0, name, &size, NULL, NULL);
    if (users && groups)
        return json_pack("{ss sO sb}", "user", json_or_empty_(json_array_get(users, 0)), "groups", groups,
                         "alternativeNames", rc >= 0 || rc == GNUTLS_E_SHORT_MEMORY_BUFFER);
    err_set(err, ERR_INVALID,
            "its subject must have at most one common name and %d organizations, all of them text",
            GROUPS_MAX);
    return NULL;
}

json_t *csr_subject(const char *request, struct err *err)
{
    gnutls_x509_crq_t crq = NULL;
    json_t *subject = read_request(&crq, request, err) ? NULL : subject_of(crq, err);
    gnutls_x509_crq_deinit(crq);
    return subject;
}

int csr_issue(const struct pki *pki, const char *request, int64_t now_s, int64_t lifetime_s, struct buf *out,
              struct err *err)
{
    gnutls_x509_crq_t crq = NULL;
    gnutls_x509_crt_t cert = NULL;
    gnutls_pubkey_t key = NULL;
    mem_auto char *pem = NULL;
    json_auto_t *who = read_request(&crq, request, err) ? NULL : subject_of(crq, err);
    const char *groups[GROUPS_MAX];
    struct pki_subject subject = {json_str(who, "user"), groups, json_array_size(json_at(who, "groups")),
                                  NULL};
    for (size_t i = 0; i < subject.organization_count; i++)
        groups[i] = json_string_value(json_array_get(json_at(who, "groups"), i));
    int rc = who ? 0 : ERR_INVALID;
    if (!rc && (gnutls_pubkey_init(&key) < 0 || gnutls_pubkey_import_x509_crq(key, crq, 0) < 0))
        rc = err_set(err, ERR_INVALID, "its key cannot be read");
    if (!rc)
        rc = pki_cert_make_for(pki, &cert, key, PKI_CLIENT, &subject,
                               &(struct pki_period){now_s - BACKDATE_S, now_s + lifetime_s}, err);
    if (!rc)
        rc = pki_cert_export(cert, &pem, err);
    if (pem)
        base64_encode(out, pem, strlen(pem));
    gnutls_x509_crt_deinit(cert);
    gnutls_pubkey_deinit(key);
    gnutls_x509_crq_deinit(crq);
    return rc;
}

int csr_check_issued(const char *certificates, struct err *err)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    mem_auto char *pem = decode(certificates);
    char *block = strstr(pem, "-----BEGIN ");
    if (!block)
        return err_set(err, ERR_INVALID, "must contain at least one CERTIFICATE PEM block");
    for (; block; block = strstr(block + 1, "-----BEGIN ")) {
        gnutls_x509_crt_t cert;
        if (strncmp(block, begin, sizeof(begin) - 1) != 0)
            return err_set(err, ERR_INVALID, "only CERTIFICATE PEM blocks are allowed");
        if (pki_cert_import(&cert, &(struct buf){block, strlen(block), 0}, err))
            return err->code = ERR_INVALID;
        gnutls_x509_crt_deinit(cert);
    }
    return 0;
}
