/*
 * Validates strings that contain U+0000. Kubernetes' types accept it anywhere. Here most strings (names,
 * paths, selectors, images, arguments, …) go to code that would truncate them at that character, so a write
 * with such a string is refused. Values that are only stored, shown and passed on may contain it: data,
 * annotations, messages.
 */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

static bool is_free(const char *name)
{
    static const char *const names[] = {"data",    "stringData", "annotations", "managedFields",
                                        "message", "note",       "description", NULL};
    return is_one_of(name, names);
}

struct texts {
    struct field_errors *errors;
    bool strict; /* nothing is free */
};

static void check(const struct texts *texts, const struct where *at, const json_t *value, const json_t *old);

static void check_members(const struct texts *texts, const struct where *at, const json_t *object,
                          const json_t *old)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)object, name, value)
    {
        if (json_is_string(value) ? !json_has_nul(value) : !json_is_object(value) && !json_is_array(value))
            continue;
        if (texts->strict || !is_free(name))
            check(texts, AT(at, name), value, json_object_get(old, name));
    }
}

/* What stood there before may stay: an older version has taken it, and a change elsewhere must be possible.
 */
static void check(const struct texts *texts, const struct where *at, const json_t *value, const json_t *old)
{
    size_t i;
    json_t *item;
    if (json_is_object(value))
        check_members(texts, at, value, old);
    json_array_foreach(value, i, item) check(texts, AT_INDEX(at, i), item, json_array_get(old, i));
    if (json_has_nul(value) && !json_equal(value, old))
        error_invalid(texts->errors, at, value, "must not have the character U+0000");
}

void validate_texts(const struct schema_kind *kind, const json_t *object, const json_t *old,
                    struct field_errors *errors)
{
    struct texts texts = {errors, !kind || kind_rules(kind)->strict_texts};
    if (kind && kind->custom) /* the rest is only kept and shown */
        check(&texts, AT(NULL, "metadata"), json_object_get(object, "metadata"),
              json_object_get(old, "metadata"));
    else
        check(&texts, NULL, object, old);
}
