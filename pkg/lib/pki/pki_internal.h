/*
 * Inside the PKI: pki.c decides what must exist, pki_cert.c makes certificates, pki_file.c keeps them on
 * disk, pki_token.c signs and verifies tokens, pki_kubeconfig.c writes the administrator's configuration.
 */
#ifndef KATENA_PKI_INTERNAL_H
#define KATENA_PKI_INTERNAL_H

#include "pki/pki.h"

#include <gnutls/abstract.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <jansson.h>
#include <pthread.h>
#include <string.h>

#define PKI_RENEW_BEFORE_S (30LL * 24 * 3600)
#define PKI_RENEW_SPREAD_S (7LL * 24 * 3600)
#define PKI_CA_LIFETIME_S (10LL * 365 * 24 * 3600)
#define PKI_CERT_LIFETIME_S (365LL * 24 * 3600)
#define PKI_HISTORY_FILE "key-history.json"

#define PKI_TOKEN_DIGEST_SIZE 32

/* The SHA-256 digests of tokens whose signatures are valid. Each digest has one slot. */
struct pki_verified {
    pthread_mutex_t lock;
    uint8_t digests[256][PKI_TOKEN_DIGEST_SIZE];
};

/* The public half of a service account key. */
struct pki_verifier {
    gnutls_pubkey_t key;
    char *kid;    /* base64url of the SHA-256 of the public key */
    char *header; /* base64url of the one JOSE header that is made and accepted for it */
    struct pki_verified verified;
};

struct pki {
    char *dir; /* <data-dir>/pki */

    gnutls_x509_privkey_t ca_key;
    gnutls_x509_crt_t ca;
    char *ca_pem;

    json_t *history;     /* see pki_history.c; NULL: generation 0 */
    json_t *overlapping; /* its former generations that are still trusted */
    char *trusted_pem;   /* the CA, and theirs */
    char *issuers_pem;   /* the CA, or its cross-signed certificates */
    _Atomic bool retired;

    char *serving_pem; /* the certificate, then issuers_pem */
    char *serving_key_pem;
    char *serving_name;                      /* its common name */
    struct address_list *serving_names;      /* those of pki_open */
    _Atomic(struct pki_reissued *) reissued; /* the newest of serving_names.h; NULL: none */
    struct pki_own *own;                     /* of own_cert.h; NULL: none */

    char *ca_path, *peer_cert_path, *peer_key_path;

    gnutls_privkey_t token_key;
    struct pki_verifier *verifiers; /* that of token_key, then those of overlapping */
    size_t verifier_count;

    uint8_t seal_key[PKI_SEAL_KEY_SIZE];

    int64_t begins_s, expires_s; /* when all certificates that this node keeps are valid */
    int64_t spread_s;            /* how long after it can be renewed it is to be */
};

/* ERR_INTERNAL with what was attempted and GnuTLS' words. */
int pki_gnutls_error(struct err *err, const char *what, int code);

/* A serving certificate for the names of pki_open, and more (NULL-terminated). */
int pki_serving_make(const struct pki *pki, gnutls_x509_crt_t *out, gnutls_x509_privkey_t key,
                     const char *const *more, int64_t now_s, struct err *err);

static inline gnutls_datum_t pki_datum(const char *text)
{
    return (gnutls_datum_t){(unsigned char *)text, (unsigned)strlen(text)};
}

/* ---- pki_history.c ---- */

/* Before the CA is opened, after that, and after the peer certificate. */
int pki_history_open(struct pki *pki, int64_t now_s, struct err *err);
void pki_history_derive(struct pki *pki, int64_t now_s);
int pki_history_write_peer_files(struct pki *pki, struct err *err);
/* Adds pki_trusted_cas. Returns a code of GnuTLS. */
int pki_trust_clients(const struct pki *pki, gnutls_certificate_credentials_t credentials);

/* ---- pki_share.c ---- */

/* Whether its keys can be read, and the CA's belongs to the certificate. */
int pki_shared_check(const struct pki_shared *shared, struct err *err);

/* ---- pki_file.c ---- */

/* The whole file; ERR_NOT_FOUND when there is none. out is cleared first. */
int pki_file_read(const char *dir, const char *name, struct buf *out, struct err *err);
/* Mode 0600, durable, and either the old or the new content after a crash. */
int pki_file_write(const char *dir, const char *name, const void *bytes, size_t len, struct err *err);

/* ---- pki_cert.c ---- */

enum pki_purpose { PKI_SERVER, PKI_CLIENT, PKI_PEER /* both */ };

struct pki_subject {
    const char *common_name;
    const char *const *organizations;
    size_t organization_count;
    const char *const *addresses; /* subject alternative names, NULL-terminated; may be NULL */
};

int pki_key_make(gnutls_x509_privkey_t *out, struct err *err);
/* Keys of pki_key_make: as PKCS #8, and for clients as SEC1, the only form that Java's fabric8 reads. */
#define PKI_SEC1_LABEL "EC PRIVATE KEY"
int pki_key_export(gnutls_x509_privkey_t key, char **pem, struct err *err);
int pki_key_export_for_client(gnutls_x509_privkey_t key, char **pem, struct err *err);
/* For a file that all servers share: ERR_CORRUPT, with the remedy. */
int pki_file_damaged(const struct pki *pki, const char *name, struct err *err);

/* pki_seal_key.c: reads seal.key into pki, or creates it. ERR_CORRUPT: it is damaged, or was lost. */
int pki_seal_key_open(struct pki *pki, struct err *err);
int pki_seal_key_replace(const char *dir, const uint8_t key[PKI_SEAL_KEY_SIZE], struct err *err);
/* As pki_key_import for the text of that file, and checks that the key's parts fit together. */
int pki_key_load(gnutls_x509_privkey_t *out, const struct pki *pki, const char *name, const struct buf *pem,
                 struct err *err);
int pki_key_import(gnutls_x509_privkey_t *out, const struct buf *pem, struct err *err);

struct pki_period {
    int64_t begins_s, expires_s;
};
/* From a little before now on. */
struct pki_period pki_period_from(int64_t now_s, int64_t lifetime_s);

/* One key and one period always make the same certificate: nodes that renew their CA each for itself still
 * have one. */
int pki_ca_make(gnutls_x509_crt_t *out, gnutls_x509_privkey_t key, const struct pki_period *valid,
                struct err *err);
/* The CA of a new generation: self-signed, and signed by that of pki. The caller frees both, whatever is
 * returned. */
int pki_ca_make_next(const struct pki *pki, gnutls_x509_privkey_t key, int64_t now_s, char **ca_pem,
                     char **cross_pem, struct err *err);
int pki_cert_make(const struct pki *pki, gnutls_x509_crt_t *out, gnutls_x509_privkey_t key,
                  enum pki_purpose purpose, const struct pki_subject *subject, int64_t now_s,
                  int64_t lifetime_s, struct err *err);
/* The same for somebody else's key. */
int pki_cert_make_for(const struct pki *pki, gnutls_x509_crt_t *out, gnutls_pubkey_t key,
                      enum pki_purpose purpose, const struct pki_subject *subject,
                      const struct pki_period *valid, struct err *err);
int pki_cert_export(gnutls_x509_crt_t cert, char **pem, struct err *err);
int pki_cert_import(gnutls_x509_crt_t *out, const struct buf *pem, struct err *err);

/* Signed by the CA, valid already, and not to expire within PKI_RENEW_BEFORE_S. */
bool pki_cert_fresh(const struct pki *pki, gnutls_x509_crt_t cert, int64_t now_s);
/* It is one that the node keeps: pki_renewal_due heeds it. */
void pki_cert_keep(struct pki *pki, gnutls_x509_crt_t cert);
/* True when the certificate is for this key. */
bool pki_cert_matches_key(gnutls_x509_crt_t cert, gnutls_x509_privkey_t key);
/* True when the certificate names every address. */
bool pki_cert_covers(gnutls_x509_crt_t cert, const char *const *addresses);

/* ---- own_cert.c ---- */

void pki_own_free(struct pki_own *own); /* takes NULL */

/* ---- serving_names.c ---- */

void pki_reissued_offer(const struct pki *pki, gnutls_session_t session);
void pki_reissued_free(struct pki_reissued *reissued); /* takes NULL */

/* ---- pki_token.c ---- */

int pki_token_open(struct pki *pki, struct err *err);
void pki_token_close(struct pki *pki);

/* base64 of RFC 4648: with padding (standard alphabet), or url-safe without. Appends. */
void pki_base64(struct buf *out, const void *bytes, size_t len);
void pki_base64url(struct buf *out, const void *bytes, size_t len);
/* Appends the bytes of strict, unpadded base64url; false when text is anything else. */
bool pki_base64url_decode(struct buf *out, const char *text, size_t len);

#endif
