/*
 * Creates and installs bundles. See rotation.h.
 *
 *     {"caCert": PEM, "caKey": PEM, "serviceAccountKey": PEM, "sealKey": HEX,
 *      "laterSealKeys": seal-later.json, "keyHistory": key-history.json}
 */
#include "pki/rotation.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "pki/pki_internal.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define STAGED_FILE ".staged-keys.json" /* backups skip names that begin with a dot */
#define FORMER_MAX 256                  /* generations in the history, so that a bundle fits pki_file_read */

/* ---- creating ---- */

static int set_key(json_t *object, const char *member, gnutls_x509_privkey_t key, struct err *err)
{
    mem_auto char *pem = NULL;
    int rc = pki_key_export(key, &pem, err);
    if (!rc)
        json_set_str(object, member, pem);
    return rc;
}

static int add_account_key(json_t *bundle, json_t *former, const struct pki *pki, struct err *err)
{
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t old;
    int rc = gnutls_pubkey_export2(pki->verifiers->key, GNUTLS_X509_FMT_PEM, &old);
    if (rc < 0)
        return pki_gnutls_error(err, "export the service account key", rc);
    json_object_set_new(former, "serviceAccountPublicKey", json_stringn((const char *)old.data, old.size));
    gnutls_free(old.data);
    rc = pki_key_make(&key, err) ?: set_key(bundle, "serviceAccountKey", key, err);
    gnutls_x509_privkey_deinit(key);
    return rc;
}

static int add_ca(json_t *bundle, json_t *former, const struct pki *pki, const struct pki_rotation *rotation,
                  struct err *err)
{
    mem_auto char *ca_pem = NULL, *cross_pem = NULL;
    gnutls_x509_privkey_t key = NULL;
    int rc = pki_key_make(&key, err) ?: set_key(bundle, "caKey", key, err);
    if (!rc)
        rc = pki_ca_make_next(pki, key, rotation->now_s, &ca_pem, &cross_pem, err);
    gnutls_x509_privkey_deinit(key);
    if (rc)
        return rc;
    json_set_str(bundle, "caCert", ca_pem);
    json_set_str(former, "caCert", pki->ca_pem);
    json_set_str(former, "crossCert", cross_pem);
    return 0;
}

static void draw_seal_key(char digits[2 * PKI_SEAL_KEY_SIZE + 1])
{
    uint8_t key[PKI_SEAL_KEY_SIZE];
    rand_bytes(key, sizeof(key));
    hex_encode(digits, key, sizeof(key));
}

/* Other keys are derived from seal.key, such as that of the server token, and they have no overlap. So only a
 * compromise replaces it. */
static void add_seal_keys(json_t *bundle, const struct pki *pki, const struct pki_rotation *rotation)
{
    json_t *later = json_deep_copy(rotation->later_seal_keys) ?: json_object();
    json_t *keys = json_array_ensure(later, "keys");
    char digits[2 * PKI_SEAL_KEY_SIZE + 1];
    hex_encode(digits, pki->seal_key, sizeof(pki->seal_key));
    if (rotation->compromised) {
        json_array_append_new(keys, json_string(digits));
        draw_seal_key(digits);
    }
    json_set_str(bundle, "sealKey", digits);
    draw_seal_key(digits);
    json_array_append_new(keys, json_string(digits));
    json_set_str(later, "inUse", digits);
    json_object_set_new(bundle, "laterSealKeys", later);
}

/* Returns the entry of the generation that ends. Without an overlap, no clock can make it trusted. */
static json_t *add_history(json_t *bundle, const struct pki *pki, const struct pki_rotation *rotation)
{
    json_t *history = json_deep_copy(pki->history) ?: json_object();
    json_t *all = json_array_ensure(history, "former"), *former;
    json_int_t until_s =
        rotation->compromised || !rotation->overlap_s ? 0 : rotation->now_s + rotation->overlap_s;
    size_t i;
    json_object_set_new(bundle, "keyHistory", history);
    json_set_int(history, "generation", rotation->generation);
    if (rotation->compromised)
        json_set_int(history, "compromisedGeneration", rotation->generation);
    json_array_foreach(all, i, former)
    {
        if (json_int_or(0, former, "trustedUntil") > until_s)
            json_set_int(former, "trustedUntil", until_s);
    }
    former = json_pack("{sI sI}", "replacedAt", (json_int_t)rotation->now_s, "trustedUntil", until_s);
    json_array_insert_new(all, 0, former);
    json_array_remove(all, FORMER_MAX);
    return former;
}

int pki_bundle_make(json_t **out, const struct pki *pki, const struct pki_rotation *rotation, struct err *err)
{
    json_auto_t *bundle = json_object();
    json_t *former = add_history(bundle, pki, rotation);
    add_seal_keys(bundle, pki, rotation);
    int rc = add_ca(bundle, former, pki, rotation, err) ?: add_account_key(bundle, former, pki, err);
    *out = rc ? NULL : json_incref(bundle);
    return rc;
}

/* ---- installing ---- */

/* *out is the caller's to free, whatever is returned. */
static int read_bundle(struct pki_shared *out, const json_t *bundle, struct err *err)
{
    *out = (struct pki_shared){.ca_cert = mem_strdup(json_str_or_empty(bundle, "caCert")),
                               .ca_key = mem_strdup(json_str_or_empty(bundle, "caKey")),
                               .service_account_key =
                                   mem_strdup(json_str_or_empty(bundle, "serviceAccountKey"))};
    if (!hex_decode(out->seal_key, sizeof(out->seal_key), json_str_or_empty(bundle, "sealKey")) ||
        !json_str(bundle, "laterSealKeys", "inUse") ||
        json_int_or(0, bundle, "keyHistory", "generation") <= 0)
        return err_set(err, ERR_INVALID, "the new keys are incomplete");
    return pki_shared_check(out, err);
}

static int write_text(const char *dir, const char *name, const char *text, struct err *err)
{
    return pki_file_write(dir, name, text, strlen(text), err);
}

static int write_json(const char *dir, const char *name, const json_t *value, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    return write_text(dir, name, buf_str(&text), err);
}

static int remove_file(const char *dir, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    return unlink(path) && errno != ENOENT ? err_set_errno(err, "cannot remove %s", path) : 0;
}

int pki_bundle_stage(const char *data_dir, const json_t *bundle, struct err *err)
{
    mem_auto char *dir = mem_printf("%s/pki", data_dir);
    struct pki_shared shared;
    int rc = read_bundle(&shared, bundle, err) ?: write_json(dir, STAGED_FILE, bundle, err);
    pki_shared_free(&shared);
    return rc;
}

/* This node's TLS keys go too, because its backups contain them. pki_open creates new ones. */
static int install(const char *dir, const json_t *bundle, struct err *err)
{
    struct pki_shared shared;
    int rc = read_bundle(&shared, bundle, err);
    rc = rc ?: remove_file(dir, "serving.key", err);
    rc = rc ?: remove_file(dir, "peer.key", err);
    rc = rc ?: write_json(dir, PKI_HISTORY_FILE, json_at(bundle, "keyHistory"), err);
    rc = rc ?: write_json(dir, "seal-later.json", json_at(bundle, "laterSealKeys"), err);
    rc = rc ?: pki_seal_key_replace(dir, shared.seal_key, err);
    rc = rc ?: write_text(dir, "service-account.key", shared.service_account_key, err);
    rc = rc ?: write_text(dir, "ca.key", shared.ca_key, err);
    rc = rc ?: write_text(dir, "ca.crt", shared.ca_cert, err);
    pki_shared_free(&shared);
    return rc ?: remove_file(dir, STAGED_FILE, err);
}

int pki_install_staged(const char *data_dir, struct err *err)
{
    mem_auto char *dir = mem_printf("%s/pki", data_dir);
    buf_auto struct buf text = BUF_INIT;
    if (pki_file_read(dir, STAGED_FILE, &text, NULL) == ERR_NOT_FOUND)
        return 0;
    json_auto_t *bundle = json_parse_without_nul(buf_str(&text), text.len, NULL);
    return install(dir, bundle, err) ? err_wrap(err, "cannot install %s/" STAGED_FILE, dir) : 0;
}
