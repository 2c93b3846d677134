/* Client certificate authentication. GnuTLS has the CA that it verifies against; see http_server.c. */
#include "request/authn.h"

#include "base/mem.h"
#include "codec/json.h"
#include "https/certificate.h"
#include "pki/client_cert.h"
#include "pki/dn.h"
#include "pki/pki_clock.h"
#include "request/revocations.h"

#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <string.h>

#define NAME_MAX_BYTES 1024
#define PARTS_MAX 256
#define OID_UID "1.3.6.1.4.1.57683.2" /* of Kubernetes */

/* Returns the faults of the chain for a TLS client. */
static unsigned verify_peer(gnutls_session_t session)
{
    char client[] = GNUTLS_KP_TLS_WWW_CLIENT;
    gnutls_typed_vdata_st data = {
        .type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (unsigned char *)client, .size = 0};
    unsigned status = 0;
    return gnutls_certificate_verify_peers(session, &data, 1, &status) < 0 ? GNUTLS_CERT_INVALID : status;
}

/* The host may have booted with an old date. */
static bool peer_verified(gnutls_session_t session)
{
    unsigned faults = verify_peer(session);
    if (faults != (GNUTLS_CERT_INVALID | GNUTLS_CERT_NOT_ACTIVATED))
        return !faults;
    pki_clock_use_chain(true);
    faults = verify_peer(session);
    pki_clock_use_chain(false);
    return !faults;
}

/* The parts of the subject of one type, the caller's; NULL when they are too many, or no plain texts. */
static json_t *subject_parts(gnutls_x509_crt_t cert, const char *oid)
{
    json_auto_t *parts = json_array();
    for (unsigned i = 0; i <= PARTS_MAX; i++) {
        char text[NAME_MAX_BYTES];
        size_t size = sizeof(text);
        /* GnuTLS makes no text of a type that it does not know. */
        bool raw = !gnutls_x509_dn_oid_known(oid);
        int rc = gnutls_x509_crt_get_dn_by_oid(cert, oid, i, raw, text, &size);
        if (rc == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE)
            return json_incref(parts);
        if (rc < 0 || !(raw ? dn_decode(text, size) : dn_unescape(text, size)) ||
            json_array_append_new(parts, json_string(text)))
            break;
    }
    return NULL;
}

static void add_credential_id(struct api_identity *out, const gnutls_datum_t *der)
{
    unsigned char digest[32];
    char text[sizeof("X509SHA256=") + 2 * sizeof(digest)] = "X509SHA256=";
    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, der->data, der->size, digest) < 0)
        return;
    size_t at = strlen(text);
    for (size_t i = 0; i < sizeof(digest); i++) {
        text[at++] = "0123456789abcdef"[digest[i] >> 4];
        text[at++] = "0123456789abcdef"[digest[i] & 15];
    }
    text[at] = '\0';
    api_identity_add_extra(out, "authentication.kubernetes.io/credential-id", text);
}

/* False: it names nobody. Of several common names the last counts, as in Go. */
static bool read_subject(gnutls_x509_crt_t cert, struct api_identity *out)
{
    json_auto_t *names = subject_parts(cert, GNUTLS_OID_X520_COMMON_NAME),
                *uids = subject_parts(cert, OID_UID),
                *groups = subject_parts(cert, GNUTLS_OID_X520_ORGANIZATION_NAME);
    const char *name = json_or_empty_(json_array_get(names, json_array_size(names) - 1)),
               *uid = json_or_empty_(json_array_get(uids, 0));
    if (!*name || !groups || !uids || json_array_size(uids) != (*uid ? 1 : 0))
        return false;
    *out = (struct api_identity){.name = mem_strdup(name), .uid = mem_strdup(uid)};
    for (size_t i = 0; i < json_array_size(groups); i++)
        api_identity_add_group(out, json_string_value(json_array_get(groups, i)));
    api_identity_add_authenticated(out);
    return true;
}

bool authn_certificate(gnutls_session_t session, struct api_identity *out)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &count);
    struct certificates own = {0};
    char serial[CLIENT_CERT_SERIAL_MAX];
    bool known = chain && count && peer_verified(session) && certificates_add_der(&own, &chain[0]) &&
                 read_subject(own.items->x509, out);
    if (known)
        add_credential_id(out, &chain[0]);
    if (known && client_cert_serial(serial, own.items->x509))
        out->claims = revocations_claims(serial);
    certificates_free(&own);
    return known;
}

bool authn_shows_certificate(gnutls_session_t session)
{
    unsigned count = 0;
    return gnutls_certificate_get_peers(session, &count) && count > 0;
}

void authn_anonymous(struct api_identity *out)
{
    *out = (struct api_identity){.name = mem_strdup(AUTHN_ANONYMOUS), .uid = mem_strdup("")};
    api_identity_add_group(out, "system:unauthenticated");
}
