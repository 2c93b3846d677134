/* The access reviews of authorization.k8s.io, which ask what a user may do. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <stdio.h>

/* ---- Selectors: a text, or requirements ---- */

static void check_field_requirement(struct field_errors *errors, const struct where *at,
                                    const json_t *requirement)
{
    if (!*text_at(requirement, "key"))
        error_required(errors, AT(at, "key"), "must be specified");
    check_operands(errors, at, requirement);
}

/* Operators that are not known may come from newer clients. */
static void check_label_requirement(struct field_errors *errors, const struct where *at,
                                    const json_t *requirement)
{
    check_operands(errors, at, requirement);
    check_name(errors, AT(at, "key"), text_at(requirement, "key"), name_check_label_key);
    const struct where *values = AT(at, "values");
    size_t i;
    json_t *value;
    json_array_foreach(json_object_get(requirement, "values"), i, value)
        check_name(errors, AT_INDEX(values, i), json_or_empty_(value), name_check_label_value);
}

static void check_selector(struct field_errors *errors, const json_t *resource, const char *name,
                           void (*check)(struct field_errors *errors, const struct where *at,
                                         const json_t *requirement))
{
    const struct where *at = AT(AT(AT(NULL, "spec"), "resourceAttributes"), name);
    const json_t *selector = json_object_get(resource, name);
    const char *text = text_at(selector, "rawSelector");
    const json_t *requirements = json_object_get(selector, "requirements");
    const struct where *list = AT(at, "requirements");
    if (!selector)
        return;
    if (*text && json_array_size(requirements))
        error_invalid_text(errors, AT(at, "rawSelector"), text,
                           "may not specified at the same time as requirements");
    if (!*text && !json_array_size(requirements)) {
        char detail[128];
        snprintf(detail, sizeof(detail),
                 "when spec.resourceAttributes.%s is specified, requirements or rawSelector is required",
                 name);
        error_required(errors, list, detail);
    }
    size_t i;
    json_t *requirement;
    json_array_foreach(requirements, i, requirement) check(errors, AT_INDEX(list, i), requirement);
}

/* ---- Reviews ---- */

static void error_path(struct field_errors *errors, const json_t *path, const char *detail)
{
    json_auto_t *shown =
        json_pack("{s:s, s:s}", "Path", text_at(path, "path"), "Verb", text_at(path, "verb"));
    error_invalid(errors, AT(AT(NULL, "spec"), "nonResourceAttributes"), shown, detail);
}

static void check_question(struct field_errors *errors, const json_t *spec, bool of_others)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *resource = json_object_get(spec, "resourceAttributes");
    const json_t *path = json_object_get(spec, "nonResourceAttributes");
    if (resource && path)
        error_path(errors, path, "cannot be specified in combination with resourceAttributes");
    if (!resource && !path)
        error_invalid(errors, AT(at, "resourceAttributes"), NULL,
                      "exactly one of nonResourceAttributes or resourceAttributes must be specified");
    if (of_others && !*text_at(spec, "user") && !json_array_size(json_object_get(spec, "groups")))
        error_invalid_text(errors, AT(at, "user"), "", "at least one of user or group must be specified");
    check_selector(errors, resource, "fieldSelector", check_field_requirement);
    check_selector(errors, resource, "labelSelector", check_label_requirement);
}

static void check_no_metadata(struct field_errors *errors, const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    if (json_object_size(metadata))
        error_invalid(errors, AT(NULL, "metadata"), metadata, "must be empty");
}

static void validate_access_review(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    check_question(errors, json_object_get(object, "spec"), true);
    check_no_metadata(errors, object);
}

static void validate_self_access_review(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    check_question(errors, json_object_get(object, "spec"), false);
    check_no_metadata(errors, object);
}

static void validate_local_access_review(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec");
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *resource = json_object_get(spec, "resourceAttributes");
    const json_t *path = json_object_get(spec, "nonResourceAttributes");
    check_question(errors, spec, true);
    if (json_object_size(metadata) > (json_object_get(metadata, "namespace") ? 1 : 0))
        error_invalid(errors, AT(NULL, "metadata"), metadata, "must be empty except for namespace");
    if (resource && strcmp(text_at(resource, "namespace"), text_at(metadata, "namespace")) != 0)
        error_invalid_text(errors, AT(AT(AT(NULL, "spec"), "resourceAttributes"), "namespace"),
                           text_at(resource, "namespace"), "must match metadata.namespace");
    if (path)
        error_path(errors, path, "disallowed on this kind of request");
}

KIND_RULES(authorization_access_review) = {
    .validate = validate_access_review,
    .enumerates = true,
};

KIND_RULES(authorization_self_access_review) = {
    .validate = validate_self_access_review,
    .enumerates = true,
};

KIND_RULES(authorization_local_access_review) = {
    .validate = validate_local_access_review,
    .enumerates = true,
};
