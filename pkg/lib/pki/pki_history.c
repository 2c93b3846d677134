/*
 * What a node keeps of former generations, and what it derives from that. See rotation.h. The file has no
 * secrets, and lists the newest generation first:
 *
 *     {"generation": N, "compromisedGeneration": N, "former": [{"caCert": PEM, "crossCert": PEM,
 *      "serviceAccountPublicKey": PEM, "replacedAt": SECONDS, "trustedUntil": SECONDS}]}
 *
 * crossCert is the next generation's CA, signed by this one.
 */
#include "pki/rotation.h"

#include "base/mem.h"
#include "codec/json.h"
#include "pki/pki_internal.h"

#include <string.h>

#define CROSS_CERTS_MAX 8 /* TLS libraries limit the length of a chain */

static int read_history(json_t **out, const char *dir, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = pki_file_read(dir, PKI_HISTORY_FILE, &text, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    *out = json_parse_without_nul(buf_str(&text), text.len, NULL);
    if (json_int_or(0, *out, "generation") <= 0)
        return err_set(err, ERR_CORRUPT, "%s/" PKI_HISTORY_FILE " is damaged: copy it from another node",
                       dir);
    return 0;
}

int pki_history_open(struct pki *pki, int64_t now_s, struct err *err)
{
    json_t *former;
    size_t i;
    int rc = read_history(&pki->history, pki->dir, err);
    pki->overlapping = json_array();
    json_array_foreach(json_at(pki->history, "former"), i, former)
    {
        int64_t until_s = json_int_or(0, former, "trustedUntil");
        if (until_s && now_s < until_s)
            json_array_append(pki->overlapping, former);
    }
    return rc;
}

/* Appends a certificate of each generation that was replaced after since_s. */
static void put_former(struct buf *out, const struct pki *pki, const char *member, int64_t since_s)
{
    for (size_t i = 0; i < CROSS_CERTS_MAX; i++) {
        const json_t *former = json_array_get(json_at(pki->history, "former"), i);
        if (!former || json_int_or(0, former, "replacedAt") <= since_s)
            break;
        buf_puts(out, json_str_or_empty(former, member));
    }
}

void pki_history_derive(struct pki *pki, int64_t now_s)
{
    buf_auto struct buf trusted = BUF_INIT, cross = BUF_INIT;
    buf_puts(&trusted, pki->ca_pem);
    for (size_t i = 0; i < json_array_size(pki->overlapping); i++)
        buf_puts(&trusted, json_str_or_empty(json_array_get(pki->overlapping, i), "caCert"));
    put_former(&cross, pki, "crossCert", now_s - PKI_CERT_LIFETIME_S);
    pki->trusted_pem = buf_steal(&trusted);
    pki->issuers_pem = mem_strdup(cross.len ? cross.data : pki->ca_pem);
}

/* A file that is up to date is not written, so that a full disk does not prevent a start. */
static int use_file(char **path, const char *dir, const char *name, const struct buf *text, struct err *err)
{
    buf_auto struct buf old = BUF_INIT;
    free(*path);
    *path = mem_printf("%s/%s", dir, name);
    if (!pki_file_read(dir, name, &old, NULL) && !strcmp(buf_str(&old), buf_str(text)))
        return 0;
    return pki_file_write(dir, name, text->data, text->len, err);
}

/* A member that has missed rotations must be able to connect, however late. Its node key authenticates it. */
int pki_history_write_peer_files(struct pki *pki, struct err *err)
{
    buf_auto struct buf cas = BUF_INIT, chain = BUF_INIT;
    if (!pki->history)
        return 0;
    int rc = pki_file_read(pki->dir, "peer.crt", &chain, err);
    if (rc)
        return rc;
    put_former(&chain, pki, "crossCert", INT64_MIN);
    buf_puts(&cas, pki->ca_pem);
    put_former(&cas, pki, "caCert", INT64_MIN);
    return use_file(&pki->ca_path, pki->dir, "peer-ca.crt", &cas, err)
               ?: use_file(&pki->peer_cert_path, pki->dir, "peer-chain.crt", &chain, err);
}

uint32_t pki_generation(const struct pki *pki)
{
    return (uint32_t)json_int_or(0, pki->history, "generation");
}

uint32_t pki_stored_generation(const char *data_dir)
{
    mem_auto char *dir = mem_printf("%s/pki", data_dir);
    json_auto_t *history = NULL;
    return read_history(&history, dir, NULL) ? 0 : (uint32_t)json_int_or(0, history, "generation");
}

uint32_t pki_compromised_generation(const struct pki *pki)
{
    return (uint32_t)json_int_or(0, pki->history, "compromisedGeneration");
}

const char *pki_trusted_cas(const struct pki *pki)
{
    return pki->trusted_pem;
}

int pki_trust_clients(const struct pki *pki, gnutls_certificate_credentials_t credentials)
{
    const gnutls_datum_t cas = pki_datum(pki->trusted_pem);
    return gnutls_certificate_set_x509_trust_mem(credentials, &cas, GNUTLS_X509_FMT_PEM);
}

static bool has_hash(const char *ca_pem, const uint8_t hash[PKI_HASH_SIZE])
{
    uint8_t own[PKI_HASH_SIZE];
    return !pki_ca_hash(own, ca_pem, NULL) && !memcmp(own, hash, sizeof(own));
}

static const char *find_ca(const json_t *generations, const uint8_t hash[PKI_HASH_SIZE])
{
    for (size_t i = 0; i < json_array_size(generations); i++) {
        const char *ca_pem = json_str_or_empty(json_array_get(generations, i), "caCert");
        if (has_hash(ca_pem, hash))
            return ca_pem;
    }
    return NULL;
}

const char *pki_trusted_ca_by_hash(const struct pki *pki, const uint8_t hash[PKI_HASH_SIZE])
{
    return has_hash(pki->ca_pem, hash) ? pki->ca_pem : find_ca(pki->overlapping, hash);
}

bool pki_had_ca(const char *data_dir, const uint8_t hash[PKI_HASH_SIZE])
{
    mem_auto char *dir = mem_printf("%s/pki", data_dir);
    json_auto_t *history = NULL;
    return !read_history(&history, dir, NULL) && find_ca(json_at(history, "former"), hash);
}

int64_t pki_overlap_end_s(const struct pki *pki)
{
    return json_int_or(0, json_array_get(pki->overlapping, 0), "trustedUntil");
}

/* No generation is trusted for longer than a newer one. */
int64_t pki_trust_changes_s(const struct pki *pki)
{
    size_t count = json_array_size(pki->overlapping);
    return count ? json_int_or(0, json_array_get(pki->overlapping, count - 1), "trustedUntil") : INT64_MAX;
}

void pki_retire(struct pki *pki)
{
    pki->retired = true;
}

bool pki_is_retired(const struct pki *pki)
{
    return pki->retired;
}
