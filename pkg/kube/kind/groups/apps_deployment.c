/* Deployments. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

static void check_rolling_update(struct field_errors *errors, const struct where *at, const json_t *rolling)
{
    const json_t *unavailable = json_object_get(rolling, "maxUnavailable");
    const json_t *surge = json_object_get(rolling, "maxSurge");
    const struct where *unavailable_at = AT(at, "maxUnavailable");
    check_share(errors, unavailable_at, unavailable);
    check_share(errors, AT(at, "maxSurge"), surge);
    if (!share_number(unavailable) && !share_number(surge))
        error_invalid(errors, unavailable_at, unavailable, "may not be 0 when `maxSurge` is 0");
    if (share_percent(unavailable) > 100)
        error_invalid(errors, unavailable_at, unavailable, "must not be greater than 100%");
}

static void check_strategy(struct field_errors *errors, const struct where *at, const json_t *strategy)
{
    static const char *const types[] = {"Recreate", "RollingUpdate", NULL};
    const char *type = text_at(strategy, "type");
    const json_t *rolling = json_object_get(strategy, "rollingUpdate");
    const struct where *rolling_at = AT(at, "rollingUpdate");
    if (!strcmp(type, "RollingUpdate")) {
        if (rolling)
            check_rolling_update(errors, rolling_at, rolling);
        else
            error_required(errors, rolling_at, "this should be defaulted and never be nil");
    } else if (strcmp(type, "Recreate") != 0) {
        error_not_supported(errors, AT(at, "type"), type, types);
    } else if (rolling) {
        error_forbidden(errors, rolling_at, "may not be specified when strategy `type` is 'Recreate'");
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_not_negative(errors, AT(at, "replicas"), json_object_get(spec, "replicas"));
    check_selector_and_template(errors, at, spec);
    check_strategy(errors, AT(at, "strategy"), json_object_get(spec, "strategy"));
    check_not_negative(errors, AT(at, "minReadySeconds"), json_object_get(spec, "minReadySeconds"));
    check_not_negative(errors, AT(at, "revisionHistoryLimit"), json_object_get(spec, "revisionHistoryLimit"));
    const json_t *deadline = json_object_get(spec, "progressDeadlineSeconds");
    if (!deadline)
        return;
    const struct where *deadline_at = AT(at, "progressDeadlineSeconds");
    check_not_negative(errors, deadline_at, deadline);
    if (json_integer_value(deadline) <= int_at(spec, "minReadySeconds"))
        error_invalid(errors, deadline_at, deadline, "must be greater than minReadySeconds");
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const names[] = {"observedGeneration",  "replicas",          "updatedReplicas",
                                        "readyReplicas",       "availableReplicas", "unavailableReplicas",
                                        "terminatingReplicas", "collisionCount",    NULL};
    static const char *const parts[] = {"updatedReplicas", "readyReplicas", "availableReplicas", NULL};
    const json_t *status = json_object_get(object, "status");
    check_counts(errors, status, names, parts);
    int64_t count = int_at(status, "collisionCount");
    if (count < json_int_or(0, old, "status", "collisionCount")) {
        const struct where *at = AT(NULL, "status");
        error_invalid_int(errors, AT(at, "collisionCount"), count, "cannot be decremented");
    }
}

static void set_defaults(json_t *deployment)
{
    json_t *strategy = json_at(deployment, "spec", "strategy");
    if (strcmp(json_str_or_empty(strategy, "type"), "RollingUpdate") != 0)
        return;
    json_t *rolling = json_object_ensure(strategy, "rollingUpdate");
    if (!json_object_get(rolling, "maxUnavailable"))
        json_set_str(rolling, "maxUnavailable", "25%");
    if (!json_object_get(rolling, "maxSurge"))
        json_set_str(rolling, "maxSurge", "25%");
}

KIND_RULES(apps_deployment) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .counts_annotations = true, /* the controller copies them to ReplicaSets */
    .validate = validate,
    .status = validate_status,
    .warn = warn_of_template,
};
