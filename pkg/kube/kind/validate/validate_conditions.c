/* See validate_conditions.h. */
#include "kind/validate/validate_conditions.h"

#include "codec/json.h"

#include <ctype.h>
#include <string.h>

enum { REASON_MAX = 1024, MESSAGE_MAX = 32 * 1024 };

static void check_reason(struct field_errors *errors, const struct where *at, const char *reason)
{
    size_t len = 0;
    while (isalnum((unsigned char)reason[len]) || (reason[len] && strchr("_,:", reason[len])))
        len++;
    if (!*reason)
        error_required(errors, at, "must be set");
    else if (reason[len] || !isalpha((unsigned char)*reason) || strchr(",:", reason[len - 1]))
        error_invalid_text(errors, at, reason,
                           "a condition reason must start with alphabetic character, optionally followed by "
                           "a string of alphanumeric characters or '_,:', and must end with an alphanumeric "
                           "character or '_'");
    if (strlen(reason) > REASON_MAX)
        error_too_long(errors, at, REASON_MAX);
}

static void check_condition(struct field_errors *errors, const struct where *at, const json_t *condition)
{
    static const char *const values[] = {"False", "True", "Unknown", NULL};
    check_name(errors, AT(at, "type"), text_at(condition, "type"), name_check_label_key);
    if (!is_one_of(text_at(condition, "status"), values))
        error_not_supported(errors, AT(at, "status"), text_at(condition, "status"), values);
    if (int_at(condition, "observedGeneration") < 0)
        error_invalid_int(errors, AT(at, "observedGeneration"), int_at(condition, "observedGeneration"),
                          "must be greater than or equal to zero");
    if (!*text_at(condition, "lastTransitionTime"))
        error_required(errors, AT(at, "lastTransitionTime"), "must be set");
    check_reason(errors, AT(at, "reason"), text_at(condition, "reason"));
    if (strlen(text_at(condition, "message")) > MESSAGE_MAX)
        error_too_long(errors, AT(at, "message"), MESSAGE_MAX);
}

void check_status_conditions(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(AT(NULL, "status"), "conditions");
    json_auto_t *before = json_object(), *seen = json_object();
    size_t i;
    json_t *condition;
    if (json_equal(json_at(object, "status", "conditions"), json_at(old, "status", "conditions")))
        return;
    json_array_foreach(json_at(old, "status", "conditions"), i, condition)
        json_object_set(before, text_at(condition, "type"), condition);
    json_array_foreach(json_at(object, "status", "conditions"), i, condition)
    {
        const char *type = text_at(condition, "type");
        if (pair_occurs(seen, type, ""))
            error_duplicate_text(errors, AT(AT_INDEX(at, i), "type"), type);
        if (!json_equal(condition, json_object_get(before, type)))
            check_condition(errors, AT_INDEX(at, i), condition);
    }
}
