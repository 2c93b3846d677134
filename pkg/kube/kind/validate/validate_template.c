/* Validation shared by workloads that create Pods from a template: selector, template, replica counts. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/selector/selector.h"

#include <stdlib.h>
#include <string.h>

void check_kept_template(struct field_errors *errors, const struct where *at, const json_t *template,
                         const char *kind)
{
    static const char *const always[] = {"Always", NULL};
    const struct where *spec = AT(at, "spec");
    check_pod_template(errors, at, template);
    const char *restart = json_str_or_empty(template, "spec", "restartPolicy");
    if (strcmp(restart, "Always") != 0)
        error_not_supported(errors, AT(spec, "restartPolicy"), restart, always);
    if (!json_at(template, "spec", "activeDeadlineSeconds"))
        return;
    mem_auto char *detail = mem_printf("activeDeadlineSeconds in %s is not Supported", kind);
    error_forbidden(errors, AT(spec, "activeDeadlineSeconds"), detail);
}

void check_selected(struct field_errors *errors, const struct where *at, const json_t *template,
                    const struct selector *selector)
{
    const struct where *metadata = AT(at, "metadata");
    const json_t *labels = json_at(template, "metadata", "labels");
    if (!selector_matches_labels(selector, labels))
        error_invalid(errors, AT(metadata, "labels"), labels, "`selector` does not match template `labels`");
}

void check_selector_and_template(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *selector_at = AT(at, "selector");
    const json_t *value = json_object_get(spec, "selector");
    if (!value) {
        error_required(errors, selector_at, "");
    } else {
        check_label_selector(errors, selector_at, value);
        if (!json_object_size(json_object_get(value, "matchLabels")) &&
            !json_array_size(json_object_get(value, "matchExpressions")))
            error_invalid(errors, selector_at, value, "empty selector is invalid for deployment");
    }
    struct selector *selector = NULL;
    if (selector_from_object(&selector, value, NULL)) {
        error_invalid(errors, selector_at, value, "invalid label selector");
        return;
    }
    const json_t *template = json_object_get(spec, "template");
    const struct where *template_at = AT(at, "template");
    if (!selector_empty(selector))
        check_selected(errors, template_at, template, selector);
    check_kept_template(errors, template_at, template, "ReplicaSet");
    selector_free(selector);
}

long share_percent(const json_t *value)
{
    const char *text = json_string_value(value);
    size_t digits = text ? strspn(text, "0123456789") : 0;
    return digits && digits < 10 && !strcmp(text + digits, "%") ? strtol(text, NULL, 10) : -1;
}

void check_share(struct field_errors *errors, const struct where *at, const json_t *value)
{
    if (!json_is_string(value))
        check_not_negative(errors, at, value);
    else if (share_percent(value) < 0)
        error_invalid(
            errors, at, value,
            "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or "
            "'93%', regex used for validation is '[0-9]+%')");
}

long share_number(const json_t *value)
{
    return share_percent(value) >= 0 ? share_percent(value) : (long)json_integer_value(value);
}

void check_counts(struct field_errors *errors, const json_t *status, const char *const *names,
                  const char *const *parts)
{
    const struct where *at = AT(NULL, "status");
    for (; *names; names++)
        check_not_negative(errors, AT(at, *names), json_object_get(status, *names));
    for (; *parts; parts++)
        if (int_at(status, *parts) > int_at(status, "replicas"))
            error_invalid_int(errors, AT(at, *parts), int_at(status, *parts),
                              "cannot be greater than status.replicas");
    if (int_at(status, "availableReplicas") > int_at(status, "readyReplicas"))
        error_invalid_int(errors, AT(at, "availableReplicas"), int_at(status, "availableReplicas"),
                          "cannot be greater than readyReplicas");
}

void check_replicas_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    static const char *const names[] = {"replicas",
                                        "fullyLabeledReplicas",
                                        "readyReplicas",
                                        "availableReplicas",
                                        "observedGeneration",
                                        "terminatingReplicas",
                                        NULL};
    static const char *const parts[] = {"fullyLabeledReplicas", "readyReplicas", "availableReplicas", NULL};
    check_counts(errors, json_object_get(object, "status"), names, parts);
}

void begin_without_replicas(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_set_int(json_object_get(object, "status"), "replicas", 0);
}
