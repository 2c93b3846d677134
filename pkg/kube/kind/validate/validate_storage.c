/* See validate_storage.h. */
#include "kind/validate/validate_storage.h"

#include "base/retention.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/quantity.h"
#include "object/storage.h"
#include "object/storage_trash.h"

#include <string.h>

static const char *const access_modes[] = {"ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce",
                                           "ReadWriteOncePod", NULL};

void check_access_modes(struct field_errors *errors, const struct where *at, const json_t *modes,
                        const char *required)
{
    size_t i, alone = 0, shared = 0;
    json_t *mode;
    if (!json_array_size(modes))
        error_required(errors, at, required);
    json_array_foreach(modes, i, mode)
    {
        const char *text = json_or_empty_(mode);
        if (!is_one_of(text, access_modes))
            error_not_supported(errors, at, text, access_modes);
        else if (!strcmp(text, "ReadWriteOncePod"))
            alone++;
        else
            shared++;
    }
    if (alone && shared)
        error_forbidden(errors, at, "may not use ReadWriteOncePod with other access modes");
}

void check_amount(struct field_errors *errors, const struct where *at, const json_t *amount)
{
    int64_t milli = 0;
    if (quantity_milli(json_or_empty_(amount), &milli) && milli <= 0)
        error_invalid(errors, at, amount, "must be greater than zero");
}

void default_storage_phase(json_t *object)
{
    if (*json_str_or_empty(object, "status", "phase"))
        return;
    json_t *status = json_copy(json_object_ensure(object, "status")); /* the live object may have it, too */
    json_set_str(status, "phase", "Pending");
    json_object_set_new(object, "status", status);
}

/* ---- columns ---- */

json_t *table__access_modes(const json_t *modes)
{
    static const char *const shown[][2] = {{"ReadWriteOnce", "RWO"},
                                           {"ReadOnlyMany", "ROX"},
                                           {"ReadWriteMany", "RWX"},
                                           {"ReadWriteOncePod", "RWOP"}};
    buf_auto struct buf out = BUF_INIT;
    size_t i;
    json_t *mode;
    for (size_t k = 0; k < sizeof(shown) / sizeof(*shown); k++) {
        bool has = false;
        json_array_foreach(modes, i, mode) has |= !strcmp(json_or_empty_(mode), shown[k][0]);
        if (!has)
            continue;
        table__put_separator(&out, ",");
        buf_puts(&out, shown[k][1]);
    }
    return table__text(&out);
}

json_t *table__storage_phase(const struct table__call *call)
{
    return json_string(json_at(call->object, "metadata", "deletionTimestamp")
                           ? "Terminating"
                           : json_str_or_empty(call->object, "status", "phase"));
}

json_t *table__storage_class(const struct table__call *call)
{
    return json_string(storage_class(call->object));
}

static json_t *text_or_unset(const struct table__call *call, const char *name)
{
    const char *text = json_str(call->object, "spec", name);
    return json_string(text ? text : "<unset>");
}

json_t *table__volume_mode(const struct table__call *call)
{
    return text_or_unset(call, "volumeMode");
}

json_t *table__attributes_class(const struct table__call *call)
{
    return text_or_unset(call, "volumeAttributesClassName");
}

/* ---- the volume trash ---- */

static const char *changed_annotation(const json_t *object, const json_t *old, const char *name)
{
    const json_t *value = json_at(object, "metadata", "annotations", name);
    return json_equal(value, json_at(old, "metadata", "annotations", name)) ? NULL : json_string_value(value);
}

void check_trash_annotation(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const values[] = {"false", "true", NULL};
    const struct where *at = AT_KEY(AT(AT(NULL, "metadata"), "annotations"), TRASH_ANNOTATION);
    const char *value = changed_annotation(object, old, TRASH_ANNOTATION);
    if (value && !is_one_of(value, values))
        error_not_supported(errors, at, value, values);
}

void check_trash_retention(struct field_errors *errors, const json_t *namespace, const json_t *old)
{
    const struct where *at = AT_KEY(AT(AT(NULL, "metadata"), "annotations"), TRASH_RETENTION);
    const char *value = changed_annotation(namespace, old, TRASH_RETENTION);
    int64_t us;
    if (!value)
        return;
    if (strcmp(json_str_or_empty(namespace, "metadata", "name"), TRASH_RETENTION_NAMESPACE) != 0)
        error_forbidden(errors, at,
                        "applies to the whole cluster: set it on the namespace " TRASH_RETENTION_NAMESPACE);
    else if (!timefmt_duration(value, &us))
        error_invalid_text(errors, at, value, "must be a duration such as 24h, or 0");
    else if (retention_months(value))
        error_invalid_text(errors, at, value,
                           "means minutes and not months: write days or seconds, as in 31d or 60s");
    else if (retention_lacks_unit(value))
        error_invalid_text(errors, at, value, "must have a unit: d for days, h for hours, as in 7d");
}
