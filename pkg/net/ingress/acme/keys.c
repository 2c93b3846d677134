/* See keys.h. */
#include "ingress/acme/keys.h"

#include "base/mem.h"
#include "codec/json.h"

#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sodium.h>

#define NUMBER_BYTES 32
#define SIGNATURE_MAX 80 /* as DER */
#define COMMON_NAME_MAX 64

static char *encode(const void *bytes, size_t len)
{
    const size_t size = sodium_base64_encoded_len(len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    return sodium_bin2base64(mem_alloc(size), size, bytes, len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

static char *encode_json(const json_t *value)
{
    mem_auto char *text = value ? json_dumps(value, JSON_COMPACT) : mem_strdup("");
    return encode(text, strlen(text));
}

static void free_key(EVP_PKEY **key)
{
    EVP_PKEY_free(*key);
}
#define key_auto __attribute__((cleanup(free_key)))

static EVP_PKEY *parse(const char *pem)
{
    char no_password[] = "", curve[32] = "";
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);
    BIO_free(in);
    if (key && EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) && !strcmp(curve, "prime256v1"))
        return key;
    EVP_PKEY_free(key);
    return NULL;
}

char *acme_key_new(void)
{
    key_auto EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    BIO *out = BIO_new(BIO_s_mem());
    char *data = NULL;
    long len = key && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL)
                   ? BIO_get_mem_data(out, &data)
                   : 0;
    char *pem = len ? mem_strndup(data, (size_t)len) : NULL;
    BIO_free(out);
    return pem;
}

json_t *acme_key_public(const char *key)
{
    key_auto EVP_PKEY *parsed = parse(key);
    uint8_t point[1 + (2 * NUMBER_BYTES)];
    size_t len = 0;
    if (!parsed ||
        !EVP_PKEY_get_octet_string_param(parsed, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), &len) ||
        len != sizeof(point))
        return NULL;
    mem_auto char *x = encode(point + 1, NUMBER_BYTES), *y = encode(point + 1 + NUMBER_BYTES, NUMBER_BYTES);
    return json_pack("{ss ss ss ss}", "crv", "P-256", "kty", "EC", "x", x, "y", y);
}

char *acme_key_thumbprint(const char *key)
{
    json_auto_t *public = acme_key_public(key);
    mem_auto char *text = public ? json_dumps(public, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    uint8_t digest[crypto_hash_sha256_BYTES];
    if (!text)
        return NULL;
    crypto_hash_sha256(digest, (const uint8_t *)text, strlen(text));
    return encode(digest, sizeof(digest));
}

/* OpenSSL gives the two numbers as DER, and JWS has them side by side. */
static char *signature_of(EVP_PKEY *key, const char *text)
{
    uint8_t der[SIGNATURE_MAX], both[2 * NUMBER_BYTES];
    const uint8_t *at = der;
    size_t len = sizeof(der);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool made = context && EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
                      EVP_DigestSign(context, der, &len, (const uint8_t *)text, strlen(text)) == 1;
    ECDSA_SIG *numbers = made ? d2i_ECDSA_SIG(NULL, &at, (long)len) : NULL;
    const bool good = numbers && BN_bn2binpad(ECDSA_SIG_get0_r(numbers), both, NUMBER_BYTES) > 0 &&
                      BN_bn2binpad(ECDSA_SIG_get0_s(numbers), both + NUMBER_BYTES, NUMBER_BYTES) > 0;
    ECDSA_SIG_free(numbers);
    EVP_MD_CTX_free(context);
    return good ? encode(both, sizeof(both)) : NULL;
}

json_t *acme_key_sign(const char *key, const json_t *header, const json_t *payload)
{
    key_auto EVP_PKEY *parsed = parse(key);
    mem_auto char *protected = encode_json(header), *content = encode_json(payload);
    mem_auto char *text = mem_printf("%s.%s", protected, content);
    mem_auto char *signature = parsed ? signature_of(parsed, text) : NULL;
    return json_pack("{ss ss ss}", "protected", protected, "payload", content, "signature", signature);
}

/* Hosts are valid DNS names, so they have no comma. */
static bool add_names(X509_REQ *request, const json_t *hosts)
{
    const char *first = json_or_empty_(json_array_get(hosts, 0));
    buf_auto struct buf names = BUF_INIT;
    for (size_t i = 0; i < json_array_size(hosts); i++)
        buf_printf(&names, "%sDNS:%s", i ? "," : "", json_or_empty_(json_array_get(hosts, i)));
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, buf_str(&names));
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    const bool good = extension && X509v3_add_ext(&extensions, extension, -1) &&
                      X509_REQ_add_extensions(request, extensions);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_EXTENSION_free(extension);
    return good && (strlen(first) > COMMON_NAME_MAX ||
                    X509_NAME_add_entry_by_txt(X509_REQ_get_subject_name(request), "CN", MBSTRING_ASC,
                                               (const uint8_t *)first, -1, -1, 0));
}

char *acme_key_request(const char *key, const json_t *hosts)
{
    key_auto EVP_PKEY *parsed = parse(key);
    X509_REQ *request = X509_REQ_new();
    uint8_t *der = NULL;
    const bool good = parsed && request && add_names(request, hosts) &&
                      X509_REQ_set_pubkey(request, parsed) &&
                      X509_REQ_sign(request, parsed, EVP_sha256()) > 0;
    const int len = good ? i2d_X509_REQ(request, &der) : 0;
    char *text = len > 0 ? encode(der, (size_t)len) : NULL;
    OPENSSL_free(der);
    X509_REQ_free(request);
    return text;
}
