/* PodTemplates. katena creates no pods from them: they are stored for clients that do. */
#include "kind/validate/validate_internal.h"

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    check_pod_template(errors, AT(NULL, "template"), json_object_get(object, "template"));
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    const json_t *template = json_object_get(object, "template");
    if (!json_equal(template, json_object_get(old, "template")))
        warn_of_template_at(out, AT(NULL, "template"), template);
}

KIND_RULES(core_pod_template) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .warn = warn,
};
