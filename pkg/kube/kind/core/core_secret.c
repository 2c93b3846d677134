/* Secrets. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

static void check_json_key(struct field_errors *errors, const struct where *at, const json_t *data,
                           const char *key)
{
    const char *text = json_string_value(json_object_get(data, key));
    if (!text) {
        error_required(errors, AT_KEY(at, key), "");
        return;
    }
    size_t len = strlen(text);
    mem_auto unsigned char *bytes = mem_alloc(len + 1);
    size_t size = 0;
    bool fine =
        !sodium_base642bin(bytes, len + 1, text, len, "\r\n", &size, NULL, sodium_base64_VARIANT_ORIGINAL);
    json_error_t error;
    json_auto_t *value =
        fine ? json_loadb((char *)bytes, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, &error) : NULL;
    if (json_is_object(value))
        return;
    const char *detail = !size   ? "unexpected end of JSON input"
                         : value ? "the value is not an object"
                                 : error.text;
    error_invalid_text(errors, AT_KEY(at, key), "<secret contents redacted>", detail);
}

static void check_required_key(struct field_errors *errors, const struct where *at, const json_t *data,
                               const char *key)
{
    if (!json_object_get(data, key))
        error_required(errors, AT_KEY(at, key), "");
}

static void check_secret_type(struct field_errors *errors, const json_t *secret)
{
    const struct where *at = AT(NULL, "data");
    const json_t *data = json_object_get(secret, "data");
    const char *type = text_at(secret, "type");
    if (!strcmp(type, "kubernetes.io/service-account-token")) {
        static const char key[] = "kubernetes.io/service-account.name";
        const struct where *metadata = AT(NULL, "metadata");
        const struct where *annotations = AT(metadata, "annotations");
        if (!*json_str_or_empty(secret, "metadata", "annotations", key))
            error_required(errors, AT_KEY(annotations, key), "");
    } else if (!strcmp(type, "kubernetes.io/dockercfg")) {
        check_json_key(errors, at, data, ".dockercfg");
    } else if (!strcmp(type, "kubernetes.io/dockerconfigjson")) {
        check_json_key(errors, at, data, ".dockerconfigjson");
    } else if (!strcmp(type, "kubernetes.io/basic-auth")) {
        if (json_object_get(data, "username") || json_object_get(data, "password"))
            return;
        check_required_key(errors, at, data, "username");
        check_required_key(errors, at, data, "password");
    } else if (!strcmp(type, "kubernetes.io/ssh-auth")) {
        if (!*text_at(data, "ssh-privatekey"))
            error_required(errors, AT_KEY(at, "ssh-privatekey"), "");
    } else if (!strcmp(type, "kubernetes.io/tls")) {
        check_required_key(errors, at, data, "tls.crt");
        check_required_key(errors, at, data, "tls.key");
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    if (old)
        check_sealed(errors, object, old);
    const struct where *at = AT(NULL, "data");
    if (check_data(errors, at, json_object_get(object, "data"), true) > DATA_SIZE_MAX)
        error_too_long(errors, at, DATA_SIZE_MAX);
    check_secret_type(errors, object);
}

static json_t *encode(const json_t *text)
{
    size_t len = json_string_length(text);
    size_t size = sodium_base64_encoded_len(len, sodium_base64_VARIANT_ORIGINAL);
    mem_auto char *encoded = mem_alloc(size);
    sodium_bin2base64(encoded, size, (const unsigned char *)json_string_value(text), len,
                      sodium_base64_VARIANT_ORIGINAL);
    return json_string(encoded);
}

/* stringData is a way to write: it goes into data, encoded, and is never read back. */
static void set_defaults(json_t *secret)
{
    json_t *texts = json_object_get(secret, "stringData");
    const char *key;
    json_t *text;
    json_object_foreach(texts, key, text) if (json_is_string(text))
        json_object_set_new(json_object_ensure(secret, "data"), key, encode(text));
    json_object_del(secret, "stringData");
}

KIND_RULES(core_secret) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .validate = validate,
};
