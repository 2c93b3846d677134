/* HorizontalPodAutoscalers, as autoscaling/v2 has them and as they are stored. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/metric.h"
#include "object/quantity.h"

#define PERIOD_S_MAX 1800
#define WINDOW_S_MAX 3600
#define TARGETS_SHOWN 2

static json_t *default_policy(const char *type, int value)
{
    return json_pack("{ss si si}", "type", type, "value", value, "periodSeconds", 15);
}

static void set_defaults(json_t *object)
{
    json_t *spec = json_object_ensure(object, "spec"), *behavior = json_object_get(spec, "behavior");
    if (!json_array_size(json_object_get(spec, "metrics")))
        json_object_set_new(spec, "metrics",
                            json_pack("[{ss s{ss s{ss si}}}]", "type", "Resource", "resource", "name", "cpu",
                                      "target", "type", "Utilization", "averageUtilization", 80));
    if (!json_is_object(behavior))
        return;
    json_object_update_missing_new(json_object_ensure(behavior, "scaleUp"),
                                   json_pack("{si ss s[oo]}", "stabilizationWindowSeconds", 0, "selectPolicy",
                                             "Max", "policies", default_policy("Pods", 4),
                                             default_policy("Percent", 100)));
    json_object_update_missing_new(
        json_object_ensure(behavior, "scaleDown"),
        json_pack("{ss s[o]}", "selectPolicy", "Max", "policies", default_policy("Percent", 100)));
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_object_set_new(object, "status", json_pack("{si sn}", "desiredReplicas", 0, "currentMetrics"));
}

/* ---- metrics ---- */

static void check_reference(struct field_errors *errors, const struct where *at, const json_t *ref,
                            bool needs_group)
{
    const char *version = text_at(ref, "apiVersion"), *slash = strchr(version, '/');
    check_required_name(errors, AT(at, "kind"), text_at(ref, "kind"), name_check_path_segment);
    check_required_name(errors, AT(at, "name"), text_at(ref, "name"), name_check_path_segment);
    if (slash != strrchr(version, '/')) {
        mem_auto char *detail = mem_printf("unexpected GroupVersion string: %s", version);
        error_invalid_text(errors, AT(at, "apiVersion"), version, detail);
    } else if (needs_group && (!slash || slash == version)) {
        error_invalid_text(errors, AT(at, "apiVersion"), version, "apiVersion must specify API group");
    }
}

/* at names the member of owner, here and below. */
static bool check_given(struct field_errors *errors, const struct where *at, const json_t *owner,
                        const char *detail)
{
    if (*text_at(owner, at->name))
        return true;
    error_required(errors, at, detail);
    return false;
}

static void check_amount(struct field_errors *errors, const struct where *at, const json_t *owner,
                         bool positive)
{
    int64_t milli = 0;
    const char *text = text_at(owner, at->name);
    if (quantity_milli(text, &milli) && (*text == '-' || (positive && !milli)))
        error_invalid_text(errors, at, text,
                           positive ? "must be positive" : "must be greater than or equal to 0");
}

static void check_target(struct field_errors *errors, const struct where *at, const json_t *target)
{
    static const char *const types[] = {"Utilization", "Value", "AverageValue", NULL};
    check_given(errors, AT(at, "type"), target, "must specify a metric target type");
    if (!is_one_of(text_at(target, "type"), types))
        error_invalid_text(errors, AT(at, "type"), text_at(target, "type"),
                           "must be either Utilization, Value, or AverageValue");
    check_amount(errors, AT(at, "value"), target, true);
    check_amount(errors, AT(at, "averageValue"), target, true);
    if (json_int_or(1, target, "averageUtilization") < 1)
        error_invalid_int(errors, AT(at, "averageUtilization"), int_at(target, "averageUtilization"),
                          "must be greater than 0");
}

/* Which amounts the target of a metric has. */
static void check_choice(struct field_errors *errors, const struct where *at, const json_t *target,
                         enum metric_type type)
{
    static const struct choice {
        const char *first, *second, *neither, *both;
    } choices[] = {
        [METRIC_EXTERNAL] = {"averageValue", "value",
                             "must set either a target value for metric or a per-pod target",
                             "may not set both a target value for metric and a per-pod target"},
        [METRIC_OBJECT] = {"averageValue", "value", "must set either a target value or averageValue", NULL},
        [METRIC_PODS] = {"averageValue", "", "must specify a positive target averageValue", NULL},
        [METRIC_RESOURCE] = {"averageUtilization", "averageValue",
                             "must set either a target raw value or a target utilization",
                             "may not set both a target raw value and a target utilization"},
    };
    const struct choice *choice = &choices[type == METRIC_CONTAINER ? METRIC_RESOURCE : type];
    bool first = json_object_get(target, choice->first), second = json_object_get(target, choice->second);
    if (!first && !second)
        error_required(errors, AT(at, choice->first), choice->neither);
    if (first && second && choice->both)
        error_forbidden(errors, AT(at, choice->second), choice->both);
}

static void check_source(struct field_errors *errors, const struct where *at, const json_t *source,
                         enum metric_type type)
{
    const struct where *metric_at = AT(at, "metric");
    const json_t *metric = json_object_get(source, "metric");
    if (type == METRIC_OBJECT)
        check_reference(errors, AT(at, "describedObject"), json_object_get(source, "describedObject"), false);
    if (type == METRIC_RESOURCE || type == METRIC_CONTAINER) {
        if (check_given(errors, AT(at, "name"), source, "must specify a resource name") &&
            type == METRIC_CONTAINER)
            check_resource_name(errors, AT(at, "name"), text_at(source, "name"), true);
    } else if (check_given(errors, AT(metric_at, "name"), metric, "must specify a metric name")) {
        check_name(errors, AT(metric_at, "name"), text_at(metric, "name"), name_check_path_segment);
    }
    if (type == METRIC_CONTAINER &&
        check_given(errors, AT(at, "container"), source, "must specify a container"))
        check_name(errors, AT(at, "container"), text_at(source, "container"), name_check_dns_label);
    check_target(errors, AT(at, "target"), json_object_get(source, "target"));
    check_choice(errors, AT(at, "target"), json_object_get(source, "target"), type);
}

static void check_metric(struct field_errors *errors, const struct where *at, const json_t *metric)
{
    enum metric_type own = metric_type_of(metric);
    check_given(errors, AT(at, "type"), metric, "must specify a metric source type");
    if (own == METRIC_UNKNOWN) {
        error_not_supported(errors, AT(at, "type"), text_at(metric, "type"), metric_types);
        return;
    }
    if (!metric_source(metric)) {
        error_required(errors, AT(at, metric_members[own]),
                       "must populate information for the given metric source");
        return;
    }
    check_source(errors, AT(at, metric_members[own]), metric_source(metric), own);
    for (enum metric_type type = METRIC_CONTAINER; type < METRIC_UNKNOWN; type++)
        if (type != own && json_object_get(metric, metric_members[type]))
            error_forbidden(errors, AT(at, metric_members[type]),
                            "must populate the given metric source only");
}

/* ---- behaviour ---- */

static void check_count(struct field_errors *errors, const struct where *at, const json_t *owner,
                        bool positive, int max)
{
    int64_t value = int_at(owner, at->name);
    mem_auto char *too_large = mem_printf("must be less than or equal to %d", max);
    if (value < positive)
        error_invalid_int(errors, at, value,
                          positive ? "must be greater than zero" : "must be greater than or equal to zero");
    if (value > max)
        error_invalid_int(errors, at, value, too_large);
}

static void check_pace(struct field_errors *errors, const struct where *at, const json_t *behavior)
{
    static const char *const selects[] = {"Disabled", "Max", "Min", NULL};
    static const char *const types[] = {"Percent", "Pods", NULL};
    const json_t *rules = json_object_get(behavior, at->name), *policy;
    const struct where *policies = AT(at, "policies");
    size_t i;
    if (!rules)
        return;
    check_count(errors, AT(at, "stabilizationWindowSeconds"), rules, false, WINDOW_S_MAX);
    check_enum(errors, AT(at, "selectPolicy"), text_at(rules, "selectPolicy"), selects);
    if (!json_array_size(json_object_get(rules, "policies")))
        error_required(errors, policies, "must specify at least one Policy");
    json_array_foreach(json_object_get(rules, "policies"), i, policy)
    {
        const struct where *item = AT_INDEX(policies, i);
        check_enum(errors, AT(item, "type"), text_at(policy, "type"), types);
        check_count(errors, AT(item, "value"), policy, true, INT32_MAX);
        check_count(errors, AT(item, "periodSeconds"), policy, true, PERIOD_S_MAX);
    }
    check_amount(errors, AT(at, "tolerance"), rules, false);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec"), *ref = json_object_get(spec, "scaleTargetRef"),
                 *metric;
    const struct where *at = AT(NULL, "spec"), *metrics = AT(at, "metrics"), *behavior = AT(at, "behavior");
    int64_t min = json_int_or(1, spec, "minReplicas"), max = int_at(spec, "maxReplicas");
    bool needs_pods = true;
    size_t i;
    if (min < 0)
        error_invalid_int(errors, AT(at, "minReplicas"), min, "must be greater than or equal to 0");
    if (max < 1)
        error_invalid_int(errors, AT(at, "maxReplicas"), max, "must be greater than 0");
    if (max < min)
        error_invalid_int(errors, AT(at, "maxReplicas"), max,
                          "must be greater than or equal to `minReplicas`");
    check_reference(errors, AT(at, "scaleTargetRef"), ref,
                    strcmp(text_at(ref, "kind"), "ReplicationController") != 0);
    json_array_foreach(json_object_get(spec, "metrics"), i, metric)
    {
        check_metric(errors, AT_INDEX(metrics, i), metric);
        needs_pods &= metric_type_of(metric) != METRIC_OBJECT && metric_type_of(metric) != METRIC_EXTERNAL;
    }
    if (!min && needs_pods)
        error_forbidden(
            errors, metrics,
            "must specify at least one Object or External metric to support scaling to zero replicas");
    check_pace(errors, AT(behavior, "scaleUp"), json_object_get(spec, "behavior"));
    check_pace(errors, AT(behavior, "scaleDown"), json_object_get(spec, "behavior"));
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "status");
    check_not_negative(errors, AT(at, "currentReplicas"), json_at(object, "status", "currentReplicas"));
    check_not_negative(errors, AT(at, "desiredReplicas"), json_at(object, "status", "desiredReplicas"));
}

/* ---- columns ---- */

static void put_amount(struct buf *out, const json_t *amount)
{
    if (json_is_integer(amount))
        buf_printf(out, "%lld%%", (long long)json_integer_value(amount));
    else
        buf_puts(out, amount ? json_or_empty_(amount) : "<unknown>");
}

static void put_target(struct buf *out, const json_t *metric, const json_t *reading)
{
    enum metric_type type = metric_type_of(metric);
    const char *measure = metric_measure(metric);
    if (type == METRIC_RESOURCE || type == METRIC_CONTAINER)
        buf_printf(out, "%s: ", text_at(metric_source(metric), "name"));
    put_amount(out,
               metric_type_of(reading) == type ? json_at(metric_source(reading), "current", measure) : NULL);
    buf_putc(out, '/');
    put_amount(out, json_at(metric_source(metric), "target", measure));
    if ((type == METRIC_OBJECT || type == METRIC_EXTERNAL) && !strcmp(measure, "averageValue"))
        buf_puts(out, " (avg)");
}

static json_t *cell_targets(const struct table__call *call)
{
    buf_auto struct buf text = BUF_INIT;
    size_t count = json_array_size(call->values[0]);
    for (size_t i = 0; i < count && i < TARGETS_SHOWN; i++) {
        table__put_separator(&text, ", ");
        put_target(&text, json_array_get(call->values[0], i), json_array_get(call->values[1], i));
    }
    if (count > TARGETS_SHOWN)
        buf_printf(&text, " + %zu more...", count - TARGETS_SHOWN);
    return count ? table__text(&text) : json_string("<none>");
}

static json_t *cell_reference(const struct table__call *call)
{
    return json_sprintf("%s/%s", text_at(call->values[0], "kind"), text_at(call->values[0], "name"));
}

static json_t *cell_least(const struct table__call *call)
{
    return json_sprintf("%lld", (long long)json_int_or_(1, call->values[0]));
}

static const struct table__function cells[] = {
    {"least", cell_least}, {"reference", cell_reference}, {"targets", cell_targets}, {NULL, NULL}};

KIND_RULES(autoscaling) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .create = create,
    .validate = validate,
    .status = validate_status,
    .cells = cells,
};
