/* PodDisruptionBudgets. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_conditions.h"

#include "codec/json.h"

#include <string.h>

static const char *const counts[] = {"disruptionsAllowed", "currentHealthy", "desiredHealthy",
                                     "expectedPods"};
#define COUNTS (sizeof(counts) / sizeof(counts[0]))

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    for (size_t i = 0; i < COUNTS; i++)
        json_set_int(json_object_get(object, "status"), counts[i], 0);
}

static void check_limit(struct field_errors *errors, const struct where *at, const json_t *value)
{
    check_share(errors, at, value);
    if (share_percent(value) > 100)
        error_invalid(errors, at, value, "must not be greater than 100%");
}

/* The whole spec is at fault, and shown with the names that it has inside of Kubernetes. */
static void refuse_both(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    json_auto_t *shown = json_pack("{sO sO? sO sO?}", "MinAvailable", json_object_get(spec, "minAvailable"),
                                   "Selector", json_object_get(spec, "selector"), "MaxUnavailable",
                                   json_object_get(spec, "maxUnavailable"), "UnhealthyPodEvictionPolicy",
                                   json_object_get(spec, "unhealthyPodEvictionPolicy"));
    error_invalid(errors, at, shown, "minAvailable and maxUnavailable cannot be both set");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char key[] = "unhealthyPodEvictionPolicy";
    static const char *const policies[] = {"AlwaysAllow", "IfHealthyBudget", NULL};
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    if (json_at(spec, key) && !*text_at(spec, key) &&
        !json_equal(json_at(spec, key), json_at(old, "spec", key)))
        error_not_supported(errors, AT(at, key), "", policies);
    const json_t *min = json_object_get(spec, "minAvailable"), *max = json_object_get(spec, "maxUnavailable");
    if (min && max)
        refuse_both(errors, at, spec);
    check_limit(errors, AT(at, "minAvailable"), min);
    check_limit(errors, AT(at, "maxUnavailable"), max);
    if (json_object_get(spec, "selector"))
        check_label_selector(errors, AT(at, "selector"), json_object_get(spec, "selector"));
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *status = json_object_get(object, "status");
    const struct where *at = AT(NULL, "status");
    check_status_conditions(errors, object, old);
    for (size_t i = 0; i < COUNTS; i++)
        check_not_negative(errors, AT(at, counts[i]), json_object_get(status, counts[i]));
}

static json_t *cell_limit(const struct table__call *call)
{
    const json_t *value = call->values[0];
    if (json_is_integer(value))
        return json_sprintf("%lld", (long long)json_integer_value(value));
    return value ? json_incref((json_t *)value) : json_string("N/A");
}

static const struct table__function cells[] = {{"limit", cell_limit}, {NULL, NULL}};

KIND_RULES(policy_pod_disruption_budget) = {
    .name = name_check_path_segment,
    .create = create,
    .validate = validate,
    .any_finalizers = true,
    .status = validate_status,
    .cells = cells,
};
