/*
 * HorizontalPodAutoscalers in autoscaling/v1. It has fields for one metric, CPU utilization. Everything else
 * is carried as JSON in annotations, so that a client that reads and writes back in this version loses
 * nothing.
 */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/encoding/decode.h"
#include "object/metric.h"
#include "object/registry.h"

#include <ctype.h>

#define PREFIX "autoscaling.alpha.kubernetes.io/"

/* What an annotation carries. */
static const struct carried {
    const char *annotation, *part, *member;
    const char *side, *cpu_field; /* of metrics: where their amounts are, and the one field of v1 */
} carried[] = {
    {PREFIX "metrics", "spec", "metrics", "target", "targetCPUUtilizationPercentage"},
    {PREFIX "current-metrics", "status", "currentMetrics", "current", "currentCPUUtilizationPercentage"},
    {PREFIX "behavior", "spec", "behavior", NULL, NULL},
    {PREFIX "conditions", "status", "conditions", NULL, NULL},
};
#define CARRIED (sizeof(carried) / sizeof(*carried))

/* ---- one metric, which v1 has without nested members ---- */

/* Copies a member that is there: from nested to flat, or back. outer may be NULL. */
static void copy_member(json_t *flat, const char *name, json_t *nested, const char *outer, const char *inner,
                        bool to_v1)
{
    json_t *value = to_v1 ? json_object_get(outer ? json_object_get(nested, outer) : nested, inner)
                          : json_object_get(flat, name);
    if (value && to_v1)
        json_object_set(flat, name, value);
    else if (value)
        json_object_set(outer ? json_object_ensure(nested, outer) : nested, inner, value);
}

static void complete_target(json_t *target)
{
    bool average = json_object_get(target, "averageValue");
    if (average && !strcmp(text_at(target, "value"), "0")) /* v1 cannot leave it out */
        json_object_del(target, "value");
    json_set_str(target, "type",
                 json_object_get(target, "averageUtilization") ? "Utilization"
                 : average                                     ? "AverageValue"
                                                               : "Value");
}

static json_t *convert_metric(json_t *metric, const char *side, bool to_v1)
{
    enum metric_type type = metric_type_of(metric);
    json_t *from = metric_source(metric);
    if (!from)
        return json_incref(metric);
    json_t *to = json_object(), *flat = to_v1 ? to : from, *nested = to_v1 ? from : to;
    mem_auto char *value = mem_printf("%sValue", side), *average = mem_printf("%sAverageValue", side);
    mem_auto char *utilization = mem_printf("%sAverageUtilization", side);
    copy_member(flat, "name", nested, NULL, "name", to_v1);
    copy_member(flat, "target", nested, NULL, "describedObject", to_v1);
    copy_member(flat, "metricName", nested, "metric", "name", to_v1);
    copy_member(flat, type == METRIC_EXTERNAL ? "metricSelector" : "selector", nested, "metric", "selector",
                to_v1);
    copy_member(flat, value, nested, side, "value", to_v1);
    copy_member(flat, utilization, nested, side, "averageUtilization", to_v1);
    copy_member(flat, type == METRIC_OBJECT ? "averageValue" : average, nested, side, "averageValue", to_v1);
    copy_member(flat, "container", nested, NULL, "container", to_v1);
    if (!to_v1 && json_object_get(to, "target"))
        complete_target(json_object_get(to, "target"));
    return json_pack("{ss so}", "type", metric_types[type], metric_members[type], to);
}

/* A copy whose members begin with a capital letter, as those of the behaviour do in v1, or with a small one.
 */
static json_t *recase(json_t *value, bool capital)
{
    json_t *copy = json_is_array(value) ? json_array() : json_is_object(value) ? json_object() : NULL, *item;
    const char *key;
    size_t i;
    json_array_foreach(value, i, item) json_array_append_new(copy, recase(item, capital));
    json_object_foreach(value, key, item)
    {
        mem_auto char *name = mem_strdup(key);
        *name = (char)(capital ? toupper((unsigned char)*name) : tolower((unsigned char)*name));
        if (!json_is_null(item))
            json_object_set_new(copy, name, recase(item, capital));
    }
    return copy ? copy : json_incref(value);
}

static json_t *convert(const struct carried *what, json_t *value, bool to_v1)
{
    if (json_is_object(value))
        return recase(value, to_v1);
    if (!what->side || !json_is_array(value))
        return json_incref(value);
    json_t *metrics = json_array(), *metric;
    size_t i;
    json_array_foreach(value, i, metric)
        json_array_append_new(metrics, convert_metric(metric, what->side, to_v1));
    return metrics;
}

/* ---- the object ---- */

/* Its members are shared with the object that it was made from. */
static void own_members(json_t *object)
{
    json_object_update_new(object, json_deep_copy(object));
}

static bool is_wanted(const struct carried *what)
{
    return !strcmp(what->part, "spec");
}

static void show_cpu(json_t *part, const struct carried *what)
{
    json_t *metrics = json_object_get(part, what->member), *metric;
    size_t i;
    json_array_foreach(metrics, i, metric)
    {
        json_t *percent = json_at(metric, "resource", what->side, "averageUtilization");
        if (!percent || strcmp(json_str_or_empty(metric, "resource", "name"), "cpu") != 0)
            continue;
        json_object_set(part, what->cpu_field, percent);
        if (is_wanted(what))
            json_array_remove(metrics, i);
        return;
    }
}

static void show(json_t *object)
{
    own_members(object);
    for (const struct carried *what = carried; what < carried + CARRIED; what++) {
        json_t *part = json_object_get(object, what->part), *value = json_object_get(part, what->member);
        if (what->side)
            show_cpu(part, what);
        json_object_del(json_at(object, "metadata", "annotations"), what->annotation);
        if (json_array_size(value) || json_is_object(value)) {
            buf_auto struct buf text = BUF_INIT;
            json_auto_t *shown = convert(what, value, true);
            json_dump_buf(&text, shown);
            json_set_str(json_object_ensure(json_object_ensure(object, "metadata"), "annotations"),
                         what->annotation, buf_str(&text));
        }
        json_object_del(part, what->member);
    }
}

/* An annotation that does not fit the schema stays, and is refused by validate. */
static void store_annotation(json_t *object, const struct carried *what)
{
    json_t *annotations = json_at(object, "metadata", "annotations");
    const char *text = text_at(annotations, what->annotation);
    json_auto_t *value = json_parse(text, strlen(text), NULL), *decoded = NULL;
    if (!value)
        return;
    json_auto_t *alone = json_pack("{s{so}}", what->part, what->member, convert(what, value, false));
    if (decode_json(registry_message("io.k8s.api.autoscaling.v2.HorizontalPodAutoscaler"), alone, &decoded,
                    NULL, NULL))
        return;
    json_object_set(json_object_ensure(object, what->part), what->member,
                    json_at(decoded, what->part, what->member));
    json_object_del(annotations, what->annotation);
    if (!json_object_size(annotations))
        json_object_del(json_object_get(object, "metadata"), "annotations");
}

/* The annotation of the status has all readings, that of the spec only the other targets. */
static void store_cpu(json_t *part, const struct carried *what)
{
    json_t *percent = json_object_get(part, what->cpu_field);
    if (json_is_integer(percent) &&
        (is_wanted(what) || !json_array_size(json_object_get(part, what->member))))
        json_array_append_new(json_array_ensure(part, what->member),
                              json_pack("{ss s{ss s{ss* sO}}}", "type", "Resource", "resource", "name", "cpu",
                                        what->side, "type", is_wanted(what) ? "Utilization" : NULL,
                                        "averageUtilization", percent));
    json_object_del(part, what->cpu_field);
}

static void store(json_t *object)
{
    own_members(object);
    for (const struct carried *what = carried; what < carried + CARRIED; what++) {
        store_annotation(object, what);
        if (what->side)
            store_cpu(json_object_get(object, what->part), what);
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *metadata = AT(NULL, "metadata"), *at = AT(metadata, "annotations");
    for (const struct carried *what = carried; what < carried + CARRIED; what++) {
        const json_t *left = json_at(object, "metadata", "annotations", what->annotation);
        if (left)
            error_invalid(errors, AT_KEY(at, what->annotation), left,
                          "must be JSON in the form that autoscaling/v1 shows");
    }
}

KIND_RULES(autoscaling_v1) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .store = store,
    .show = show,
};
