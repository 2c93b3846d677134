/* DaemonSets. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quote.h"
#include "object/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Counts the templates. Kubernetes keeps it where clients of its first DaemonSets look, and in a label of the
 * pods. */
#define TEMPLATE_GENERATION "deprecated.daemonset.template.generation"

static void default_share(json_t *rolling, const char *name, int64_t value)
{
    if (!json_object_get(rolling, name))
        json_set_int(rolling, name, value);
}

static void set_defaults(json_t *object)
{
    json_t *strategy = json_object_ensure(json_object_ensure(object, "spec"), "updateStrategy");
    if (strcmp(text_at(strategy, "type"), "RollingUpdate") != 0)
        return;
    json_t *rolling = json_object_ensure(strategy, "rollingUpdate");
    default_share(rolling, "maxUnavailable", 1);
    default_share(rolling, "maxSurge", 0);
}

static int64_t template_generation(const json_t *object)
{
    const char *text = json_str_or_empty(object, "metadata", "annotations", TEMPLATE_GENERATION);
    long long generation = strtoll(text, NULL, 10);
    return generation < 1 ? 1 : generation;
}

static void set_template_generation(json_t *object, int64_t generation)
{
    json_t *annotations = json_object_ensure(json_object_ensure(object, "metadata"), "annotations");
    char text[24];
    snprintf(text, sizeof(text), "%lld", (long long)generation);
    json_set_str(annotations, TEMPLATE_GENERATION, text);
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    static const char *const shown[] = {"currentNumberScheduled", "numberMisscheduled",
                                        "desiredNumberScheduled", "numberReady"};
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++)
        json_set_int(json_object_get(object, "status"), shown[i], 0);
    set_template_generation(object, template_generation(object));
}

static void update(json_t *object, const json_t *live)
{
    /* What is sent has no defaults yet, and leaving one out is no change. */
    json_auto_t *whole = json_pack("{so*}", "spec", json_deep_copy(json_object_get(object, "spec")));
    defaults_apply(registry_by_kind("apps", "v1", "DaemonSet"), whole);
    const json_t *template = json_at(whole, "spec", "template"), *before = json_at(live, "spec", "template");
    bool changed = !template || !before || !json_equal(template, before);
    set_template_generation(object, template_generation(live) + changed);
}

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *value = json_object_get(spec, "selector");
    const struct where *selector_at = AT(at, "selector");
    struct selector *selector = NULL;
    if (value)
        check_label_selector(errors, selector_at, value);
    if (!selector_from_object(&selector, value, NULL))
        check_selected(errors, AT(at, "template"), json_object_get(spec, "template"), selector);
    selector_free(selector);
    if (value && !json_object_size(json_object_get(value, "matchLabels")) &&
        !json_array_size(json_object_get(value, "matchExpressions")))
        error_invalid(errors, selector_at, value, "empty selector is invalid for daemonset");
}

static void check_rolling_update(struct field_errors *errors, const struct where *at, const json_t *rolling)
{
    static const char *const names[] = {"maxUnavailable", "maxSurge"};
    const json_t *unavailable = json_object_get(rolling, "maxUnavailable");
    const json_t *surge = json_object_get(rolling, "maxSurge");
    for (size_t i = 0; i < 2; i++)
        check_share(errors, AT(at, names[i]), json_object_get(rolling, names[i]));
    for (size_t i = 0; i < 2; i++)
        if (share_percent(json_object_get(rolling, names[i])) > 100)
            error_invalid(errors, AT(at, names[i]), json_object_get(rolling, names[i]),
                          "must not be greater than 100%");
    if (share_number(unavailable) && share_number(surge))
        error_invalid(errors, AT(at, "maxSurge"), surge, "may not be set when maxUnavailable is non-zero");
    else if (!share_number(unavailable) && !share_number(surge))
        error_required(errors, AT(at, "maxUnavailable"), "cannot be 0 when maxSurge is 0");
}

static void check_strategy(struct field_errors *errors, const struct where *at, const json_t *strategy)
{
    const char *type = text_at(strategy, "type");
    if (!strcmp(type, "RollingUpdate")) {
        check_rolling_update(errors, AT(at, "rollingUpdate"), json_object_get(strategy, "rollingUpdate"));
    } else if (strcmp(type, "OnDelete") != 0) {
        mem_auto char *shown = quote_text(type);
        field_errors_add(errors, "FieldValueNotSupported", "spec.updateStrategy",
                         "Unsupported value: {\"Type\":%s,\"RollingUpdate\":null}: supported values: "
                         "\"RollingUpdate\", \"OnDelete\"",
                         shown);
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_selector(errors, at, spec);
    check_kept_template(errors, AT(at, "template"), json_object_get(spec, "template"), "DaemonSet");
    check_not_negative(errors, AT(at, "minReadySeconds"), json_object_get(spec, "minReadySeconds"));
    check_strategy(errors, AT(at, "updateStrategy"), json_object_get(spec, "updateStrategy"));
    check_not_negative(errors, AT(at, "revisionHistoryLimit"), json_object_get(spec, "revisionHistoryLimit"));
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const counts[] = {
        "currentNumberScheduled", "numberMisscheduled",     "desiredNumberScheduled", "numberReady",
        "observedGeneration",     "updatedNumberScheduled", "numberAvailable",        "numberUnavailable",
        "collisionCount"};
    const json_t *status = json_object_get(object, "status");
    const struct where *at = AT(NULL, "status");
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++)
        check_not_negative(errors, AT(at, counts[i]), json_object_get(status, counts[i]));
    if (int_at(status, "collisionCount") < json_int_or(0, old, "status", "collisionCount"))
        error_invalid_int(errors, AT(at, "collisionCount"), int_at(status, "collisionCount"),
                          "cannot be decremented");
}

KIND_RULES(apps_daemon_set) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .create = create,
    .update = update,
    .validate = validate,
    .status = validate_status,
    .warn = warn_of_template_alone,
};
