/* ConfigMaps. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_sealed(errors, object, old);
    const struct where *at = AT(NULL, "data");
    const json_t *data = json_object_get(object, "data");
    const json_t *binary = json_object_get(object, "binaryData");
    size_t size = check_data(errors, at, data, false);
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)data, key, value) if (json_object_get(binary, key))
        error_invalid_text(errors, AT_KEY(at, key), key, "duplicate of key present in binaryData");
    size += check_data(errors, AT(NULL, "binaryData"), binary, true);
    if (size > DATA_SIZE_MAX)
        error_too_long(errors, AT_KEY(NULL, ""), DATA_SIZE_MAX);
}

KIND_RULES(core_config_map) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
