/*
 * See x509_verify.h. GnuTLS decodes certificates and verifies signatures. This file builds the path from the
 * server's certificate to one in the CA bundle, depth first. Every certificate with the issuer's name is
 * tried, in whatever order they came, so an expired one does not hide another.
 */
#include "https/x509_verify.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/portable.h"
#include "https/certificate.h"

#include <glob.h>
#include <string.h>

#define SHOWN_MAX 32
#define SIGNATURES_MAX 100 /* that are tried for one server */
#define HOST_CAS "/etc/ssl/certs/*.{crt,pem}"
#define UNKNOWN "certificate signed by unknown authority"
#define MALFORMED "malformed certificate"
#define NOT_AUTHORIZED "a root or intermediate certificate is not authorized to sign for this name"
#define FAILED "tls: failed to verify certificate: x509: %s"

struct search {
    const struct x509_terms *terms;
    struct certificates shown, roots;
    const struct certificate *path[SHOWN_MAX]; /* of those shown, from the server's own on */
    unsigned signatures;
    const char *hint;           /* why the last issuer that was found did not do */
    bool only_name_constraints; /* all else about the issuers has been checked */
    bool outside_constraints;   /* an issuer was found whose name constraints forbid the path */
};

/* GnuTLS has that only together with other leniencies. Once the hellos are over, those no longer keep the
 * extended master secret and encrypt-then-MAC from being agreed. */
static int on_certificate(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                          const gnutls_datum_t *message)
{
    (void)type, (void)when, (void)message;
    if (incoming)
        gnutls_session_enable_compatibility_mode(session);
    return 0;
}

void x509_ignore_key_usage(gnutls_session_t session)
{
    gnutls_handshake_set_hook_function(session, GNUTLS_HANDSHAKE_CERTIFICATE_PKT, GNUTLS_HOOK_PRE,
                                       on_certificate);
}

static void read_host_cas(struct certificates *roots)
{
    glob_t files = {0};
    const char *bundle = portable_ca_file();
    if (glob(HOST_CAS, GLOB_BRACE, NULL, &files) == GLOB_NOMATCH && bundle)
        glob(bundle, 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        buf_auto struct buf text = BUF_INIT;
        if (!file_read(&text, files.gl_pathv[i], NULL))
            certificates_add_pem(roots, buf_str(&text));
    }
    globfree(&files);
}

/* What speaks against a certificate in any place of a path; NULL: nothing. */
static const char *own_fault(const struct certificate *cert, const struct x509_terms *terms)
{
    if (!certificate_is_well_formed(cert))
        return MALFORMED;
    if (certificate_demands_more(cert))
        return "unhandled critical extension";
    if (!terms->any_time && (terms->now_s < gnutls_x509_crt_get_activation_time(cert->x509) ||
                             terms->now_s > gnutls_x509_crt_get_expiration_time(cert->x509)))
        return "certificate has expired or is not yet valid";
    return certificate_is_for_servers(cert) ? NULL : "certificate specifies an incompatible key usage";
}

/* What speaks against the issuer of the last of a path; NULL: nothing. */
static const char *issuer_fault(const struct search *s, unsigned len, const struct certificate *issuer,
                                bool root)
{
    unsigned ca = 0, usage = 0;
    int below_max = -1;
    bool constrained = gnutls_x509_crt_get_basic_constraints(issuer->x509, NULL, &ca, &below_max) >= 0;
    gnutls_x509_crt_get_key_usage(issuer->x509, &usage, NULL);
    /* Version 1 has no extensions. */
    if (!(constrained ? ca : root && gnutls_x509_crt_get_version(issuer->x509) < 3) ||
        (usage && !(usage & GNUTLS_KEY_KEY_CERT_SIGN)))
        return UNKNOWN " (parent certificate cannot sign this kind of certificate)";
    if (below_max >= 0 && len - 1 > (unsigned)below_max)
        return "too many intermediates for path length constraint";
    return own_fault(issuer, s->terms);
}

static bool permits_path(struct search *s, unsigned len, const struct certificate *issuer)
{
    for (unsigned i = 0; i < len; i++) {
        if (!certificate_permits(issuer, s->path[i], s->terms->host)) {
            s->outside_constraints = true;
            s->hint = NOT_AUTHORIZED;
            return false;
        }
    }
    return true;
}

static bool may_follow(struct search *s, unsigned len, const struct certificate *issuer, bool root)
{
    const struct certificate *last = s->path[len - 1];
    if (!certificate_names_issuer(last, issuer) || ++s->signatures > SIGNATURES_MAX)
        return false;
    for (unsigned i = 0; i < len; i++)
        if (s->path[i] == issuer || certificate_is_twin(s->path[i], issuer))
            return false;
    if (s->only_name_constraints)
        return certificate_is_signed_by(last, issuer) && permits_path(s, len, issuer);
    if (!certificate_has_safe_signature(last)) {
        s->hint = UNKNOWN " (insecure algorithm)";
        return false;
    }
    if (!certificate_is_signed_by(last, issuer))
        return false;
    const char *fault = issuer_fault(s, len, issuer, root);
    s->hint = fault ?: s->hint;
    return !fault && permits_path(s, len, issuer);
}

static bool leads_to_root(struct search *s, unsigned len)
{
    /* No graph of policies is made, so a path that may ask for one is not taken. */
    if (!s->only_name_constraints && certificate_constrains_policies(s->path[len - 1])) {
        s->hint = "policy constraints are not supported; put the certificate that has them into the bundle";
        return false;
    }
    for (size_t i = 0; i < s->roots.count; i++)
        if (may_follow(s, len, &s->roots.items[i], true))
            return true;
    for (size_t i = 1; i < s->shown.count; i++) {
        if (!may_follow(s, len, &s->shown.items[i], false))
            continue;
        s->path[len] = &s->shown.items[i];
        if (leads_to_root(s, len + 1))
            return true;
    }
    return false;
}

static bool has_path(struct search *s)
{
    if (s->terms->bundle)
        certificates_add_pem(&s->roots, s->terms->bundle);
    else
        read_host_cas(&s->roots);
    s->path[0] = &s->shown.items[0];
    return certificates_have(&s->roots, s->path[0]) || leads_to_root(s, 1);
}

static int judge(struct search *s, struct err *err)
{
    if (!s->shown.count || s->shown.count > SHOWN_MAX)
        return err_set(err, ERR_UNAVAILABLE, "the server presents %zu certificates", s->shown.count);
    const struct certificate *own = &s->shown.items[0];
    const char *fault = own_fault(own, s->terms);
    if (!certificate_has_usual_key(own))
        return err_set(err, ERR_UNAVAILABLE, "its key is of an unsupported type or size");
    if (fault)
        return err_set(err, ERR_UNAVAILABLE, "%s", fault);
    if (certificate_check_host(own, s->terms->host, err))
        return ERR_UNAVAILABLE;
    if (has_path(s))
        return 0;
    return err_set(err, ERR_UNAVAILABLE, "%s", s->roots.count ? s->hint : UNKNOWN " (no root certificates)");
}

int x509_check_server(const gnutls_datum_t *shown, unsigned count, const struct x509_terms *terms,
                      struct err *err)
{
    struct search s = {.terms = terms, .hint = UNKNOWN};
    struct err why;
    int rc = 0;
    for (unsigned i = 0; !rc && i < count; i++)
        if (!certificates_add_der(&s.shown, &shown[i]) || !certificate_is_well_formed(&s.shown.items[i]))
            rc = err_set(&why, ERR_UNAVAILABLE, MALFORMED);
    rc = rc ?: judge(&s, &why);
    certificates_free(&s.shown);
    certificates_free(&s.roots);
    return rc ? err_set(err, rc, FAILED, why.message) : 0;
}

int x509_check_name_constraints(const gnutls_datum_t *shown, unsigned count, const struct x509_terms *terms,
                                struct err *err)
{
    struct search s = {.terms = terms, .only_name_constraints = true};
    bool readable = count && count <= SHOWN_MAX;
    for (unsigned i = 0; readable && i < count; i++)
        readable = certificates_add_der(&s.shown, &shown[i]);
    /* A search that has run out of signatures may have missed the constraint. */
    bool forbidden = readable && !has_path(&s) && (s.outside_constraints || s.signatures > SIGNATURES_MAX);
    certificates_free(&s.shown);
    certificates_free(&s.roots);
    if (!readable || forbidden)
        return err_set(err, ERR_UNAVAILABLE, FAILED, readable ? NOT_AUTHORIZED : MALFORMED);
    return 0;
}
