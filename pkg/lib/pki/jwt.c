/* See jwt.h. */
#include "pki/jwt.h"

#include "codec/json.h"
#include "pki/pki_internal.h"

#include <gnutls/crypto.h>

static const struct algorithm {
    const char *name;
    gnutls_sign_algorithm_t sign;
    gnutls_ecc_curve_t curve; /* none: RSA */
} known[] = {
    {"RS256", GNUTLS_SIGN_RSA_SHA256, 0},
    {"RS384", GNUTLS_SIGN_RSA_SHA384, 0},
    {"RS512", GNUTLS_SIGN_RSA_SHA512, 0},
    {"PS256", GNUTLS_SIGN_RSA_PSS_RSAE_SHA256, 0},
    {"PS384", GNUTLS_SIGN_RSA_PSS_RSAE_SHA384, 0},
    {"PS512", GNUTLS_SIGN_RSA_PSS_RSAE_SHA512, 0},
    {"ES256", GNUTLS_SIGN_ECDSA_SHA256, GNUTLS_ECC_CURVE_SECP256R1},
    {"ES384", GNUTLS_SIGN_ECDSA_SHA384, GNUTLS_ECC_CURVE_SECP384R1},
    {"ES512", GNUTLS_SIGN_ECDSA_SHA512, GNUTLS_ECC_CURVE_SECP521R1},
};

static const struct algorithm *find_algorithm(const char *name, size_t len)
{
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
        if (len == strlen(known[i].name) && !strncmp(name, known[i].name, len))
            return &known[i];
    return NULL;
}

bool jwt_knows(const char *algorithms)
{
    size_t len = strcspn(algorithms, ",");
    return find_algorithm(algorithms, len) && (!algorithms[len] || jwt_knows(algorithms + len + 1));
}

static json_t *read_part(const char *part)
{
    buf_auto struct buf text = BUF_INIT;
    return pki_base64url_decode(&text, part, strcspn(part, "."))
               ? json_parse_without_nul(buf_str(&text), text.len, NULL)
               : NULL;
}

json_t *jwt_claims(const char *token)
{
    const char *dot = strchr(token, '.');
    return dot && strchr(dot + 1, '.') == strrchr(token, '.') ? read_part(dot + 1) : NULL;
}

static gnutls_datum_t datum(const char *bytes, size_t len)
{
    return (gnutls_datum_t){(unsigned char *)bytes, (unsigned)len};
}

static bool import_key(gnutls_pubkey_t key, const json_t *jwk, gnutls_ecc_curve_t curve)
{
    const char *first = json_str_or_empty(jwk, curve ? "x" : "n"),
               *second = json_str_or_empty(jwk, curve ? "y" : "e");
    buf_auto struct buf a = BUF_INIT, b = BUF_INIT;
    if (!pki_base64url_decode(&a, first, strlen(first)) ||
        !pki_base64url_decode(&b, second, strlen(second)) || !a.len || !b.len)
        return false;
    gnutls_datum_t x = datum(a.data, a.len), y = datum(b.data, b.len);
    return (curve ? gnutls_pubkey_import_ecc_raw(key, curve, &x, &y)
                  : gnutls_pubkey_import_rsa_raw(key, &x, &y)) >= 0;
}

static bool has_signed(const json_t *jwk, const struct algorithm *algorithm, gnutls_datum_t text,
                       const struct buf *signature)
{
    size_t half = signature->len / 2;
    gnutls_datum_t raw = datum(signature->data, signature->len), der = {NULL, 0};
    gnutls_datum_t r = datum(signature->data, half), s = datum(signature->data + half, signature->len - half);
    gnutls_pubkey_t key = NULL;
    bool good =
        gnutls_pubkey_init(&key) >= 0 && import_key(key, jwk, algorithm->curve) &&
        (!algorithm->curve || gnutls_encode_rs_value(&der, &r, &s) >= 0) &&
        gnutls_pubkey_verify_data2(key, algorithm->sign, 0, &text, algorithm->curve ? &der : &raw) >= 0;
    gnutls_free(der.data);
    gnutls_pubkey_deinit(key);
    return good;
}

int jwt_verify(const char *token, const json_t *set, const char *algorithms, struct err *err)
{
    json_auto_t *header = read_part(token);
    const char *name = json_str_or_empty(header, "alg"), *id = json_str_or_empty(header, "kid"),
               *dot = strrchr(token, '.');
    const struct algorithm *algorithm = find_algorithm(name, strlen(name));
    buf_auto struct buf signature = BUF_INIT;
    bool tried = false;
    size_t i;
    const json_t *jwk;
    if (!algorithm || !strstr(algorithms, name) || json_object_get(header, "crit"))
        return err_set(err, ERR_UNAUTHORIZED, "the token is not signed by %s", algorithms);
    if (!dot || !pki_base64url_decode(&signature, dot + 1, strlen(dot + 1)) || signature.len < 2)
        return err_set(err, ERR_UNAUTHORIZED, "the token has no signature");
    json_array_foreach(json_object_get(set, "keys"), i, jwk)
    {
        if ((*id && strcmp(id, json_str_or_empty(jwk, "kid")) != 0) ||
            !strcmp(json_str_or_empty(jwk, "use"), "enc"))
            continue;
        if (has_signed(jwk, algorithm, datum(token, (size_t)(dot - token)), &signature))
            return 0;
        tried = true;
    }
    return err_set(err, tried && *id ? ERR_UNAUTHORIZED : ERR_NOT_FOUND,
                   "the token is not signed by any key of its issuer");
}
