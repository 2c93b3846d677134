/* Validation that ConfigMaps and Secrets share: their keys with string or binary values. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

/* The bytes that a base64 text stands for. */
static size_t decoded_size(const json_t *value)
{
    const char *text = json_or_empty_(value);
    size_t len = strlen(text);
    while (len && text[len - 1] == '=')
        len--;
    return len * 3 / 4;
}

size_t check_data(struct field_errors *errors, const struct where *at, const json_t *data, bool encoded)
{
    size_t size = 0;
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)data, key, value)
    {
        check_name(errors, AT_KEY(at, key), key, name_check_config_key);
        size += encoded ? decoded_size(value) : json_string_length(value);
    }
    return size;
}

void check_sealed(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char detail[] = "field is immutable when `immutable` is set";
    if (!json_bool_at(old, "immutable"))
        return;
    if (!json_bool_at(object, "immutable"))
        error_forbidden(errors, AT(NULL, "immutable"), detail);
    static const char *const members[] = {"data", "binaryData"};
    for (size_t i = 0; i < 2; i++) {
        const json_t *now = json_object_get(object, members[i]);
        const json_t *before = json_object_get(old, members[i]);
        if (now != before && !json_equal(now, before))
            error_forbidden(errors, AT(NULL, members[i]), detail);
    }
}
