/* Moves (live migrations) and MovePolicies. Admission decides whether a pod can be migrated. */
#include "kind/validate/validate_internal.h"

#include "base/time_window.h"
#include "base/timefmt.h"
#include "codec/json.h"

#define TIMEOUT_MAX_S (24 * INT64_C(3600))
#define ZONES_MAX 64

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_set_str(json_object_ensure(object, "status"), "phase", "Pending");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    check_required_name(errors, AT(at, "pod"), text_at(spec, "pod"), name_check_dns_subdomain);
    if (*text_at(spec, "node"))
        check_name(errors, AT(at, "node"), text_at(spec, "node"), name_check_dns_subdomain);
    check_range(errors, AT(at, "timeoutSeconds"), int_at(spec, "timeoutSeconds"), 1, TIMEOUT_MAX_S);
}

static void check_changed_enum(struct field_errors *errors, const char *name, const json_t *move,
                               const json_t *old, const char *const *supported)
{
    const char *value = json_str_or_empty(move, "status", name);
    if (*value && strcmp(value, json_str_or_empty(old, "status", name)) != 0)
        check_enum(errors, AT(AT(NULL, "status"), name), value, supported);
}

static void validate_status(struct field_errors *errors, const json_t *move, const json_t *old)
{
    static const char *const phases[] = {"Failed", "Pending", "Preparing", "Resuming",
                                         "Saving", "Sending", "Succeeded", NULL};
    static const char *const modes[] = {"Files", "Memory", "Restart", NULL};
    check_changed_enum(errors, "phase", move, old, phases);
    check_changed_enum(errors, "mode", move, old, modes);
}

KIND_RULES(katena_move) = {
    .name = name_check_dns_subdomain,
    .create = create,
    .validate = validate,
    .status = validate_status,
};

static void check_zones(struct field_errors *errors, const struct where *at, const json_t *zones)
{
    if (json_array_size(zones) > ZONES_MAX)
        error_too_many(errors, at, json_array_size(zones), ZONES_MAX);
    for (size_t i = 0; i < json_array_size(zones) && i < ZONES_MAX; i++)
        check_required_name(errors, AT_INDEX(at, i), json_string_value(json_array_get(zones, i)) ?: "",
                            name_check_label_value);
}

static void validate_policy(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    const char *mode = text_at(spec, "mode"), *pause = text_at(spec, "notMoreOftenThan");
    struct time_window hours;
    int64_t pause_us;
    if (!json_is_object(json_at(spec, "selector")))
        error_required(errors, AT(at, "selector"), "{} selects all pods of the namespace");
    check_label_selector(errors, AT(at, "selector"), json_at(spec, "selector"));
    check_zones(errors, AT(at, "zones"), json_at(spec, "zones"));
    if (!strcmp(text_at(spec, "connections"), "Keep") && (!strcmp(mode, "Files") || !strcmp(mode, "Restart")))
        error_forbidden(errors, AT(at, "connections"), "connections can only be kept in mode Memory");
    if (!timefmt_duration(pause, &pause_us))
        error_invalid_text(errors, AT(at, "notMoreOftenThan"), pause,
                           "must be a duration such as 10m or 1h30m");
    if (*text_at(spec, "hours") && !time_window_parse(&hours, text_at(spec, "hours")))
        error_invalid_text(errors, AT(at, "hours"), text_at(spec, "hours"),
                           "must be two different times of the day, such as 22:00-05:30");
}

KIND_RULES(katena_move_policy) = {
    .name = name_check_dns_subdomain,
    .validate = validate_policy,
};
