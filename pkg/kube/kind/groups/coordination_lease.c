/* Leases. */
#include "kind/validate/validate_internal.h"

#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    static const char *const strategies[] = {"OldestEmulationVersion", NULL};
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    const json_t *duration = json_object_get(spec, "leaseDurationSeconds");
    if (duration && json_integer_value(duration) <= 0)
        error_invalid(errors, AT(at, "leaseDurationSeconds"), duration, "must be greater than 0");
    check_not_negative(errors, AT(at, "leaseTransitions"), json_object_get(spec, "leaseTransitions"));
    const char *strategy = text_at(spec, "strategy");
    if (*strategy && !strchr(strategy, '/') && !is_one_of(strategy, strategies))
        error_not_supported(errors, AT(at, "strategy"), strategy, strategies);
    if (*text_at(spec, "preferredHolder") && !*strategy)
        error_forbidden(errors, AT(at, "preferredHolder"), "may only be specified if `strategy` is defined");
}

static int64_t renew_time_us(const json_t *object)
{
    int64_t time_us = 0;
    timefmt_parse(json_str_or_empty(object, "spec", "renewTime"), &time_us);
    return time_us;
}

static int64_t duration_us(const json_t *object)
{
    int64_t seconds = json_int_or(0, object, "spec", "leaseDurationSeconds");
    return seconds > 0 && seconds <= INT32_MAX ? seconds * 1000000 : 0;
}

static void renew(json_t *object, int64_t time_us)
{
    char text[TIMEFMT_MAX];
    timefmt_micro(text, time_us);
    json_set_str(json_object_ensure(object, "spec"), "renewTime", text);
}

static const struct kind_renewal renewal = {renew_time_us, duration_us, renew};

KIND_RULES(coordination_lease) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .any_finalizers = true,
    .renewal = &renewal,
};
