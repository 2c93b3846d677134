/* ReplicationControllers: the predecessor of ReplicaSets, whose selector is a map of labels. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

static void take_labels(json_t *owner, const char *name, json_t *labels)
{
    if (!json_object_size(json_object_get(owner, name)))
        json_object_set_new(owner, name, json_deep_copy(labels));
}

static void set_defaults(json_t *object)
{
    json_t *labels = json_at(object, "spec", "template", "metadata", "labels");
    if (!json_object_size(labels))
        return;
    take_labels(json_object_get(object, "spec"), "selector", labels);
    take_labels(json_object_ensure(object, "metadata"), "labels", labels);
}

static void check_template(struct field_errors *errors, const struct where *at, const json_t *spec,
                           const json_t *old)
{
    const json_t *template = json_object_get(spec, "template");
    const json_t *labels = json_object_get(spec, "selector");
    struct selector *selector = NULL;
    if (!template) {
        error_required(errors, at, "");
        return;
    }
    if (json_object_size(labels) && !selector_from_object(&selector, labels, NULL))
        check_selected(errors, at, template, selector);
    else if (json_object_size(labels) && !json_equal(labels, json_at(old, "spec", "selector")))
        error_invalid(errors, AT(AT(at, "metadata"), "labels"), json_at(template, "metadata", "labels"),
                      "`selector` does not match template `labels`"); /* no label can be so */
    selector_free(selector);
    check_kept_template(errors, at, template, "ReplicationController");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_not_negative(errors, AT(at, "minReadySeconds"), json_object_get(spec, "minReadySeconds"));
    if (!json_object_size(json_object_get(spec, "selector")))
        error_required(errors, AT(at, "selector"), "");
    check_not_negative(errors, AT(at, "replicas"), json_object_get(spec, "replicas"));
    check_template(errors, AT(at, "template"), spec, old);
}

KIND_RULES(core_replication_controller) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .create = begin_without_replicas,
    .validate = validate,
    .status = check_replicas_status,
    .warn = warn_of_template,
    .leaves_dependents = true,
};
