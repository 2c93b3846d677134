/* Bindings, which say where a Pod is to run. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    static const char *const kinds[] = {"Node", "<empty>", NULL};
    const struct where *at = AT(NULL, "target");
    const char *kind = json_str_or_empty(object, "target", "kind");
    if (*kind && strcmp(kind, "Node") != 0)
        error_not_supported(errors, AT(at, "kind"), kind, kinds);
    check_required_name(errors, AT(at, "name"), json_str_or_empty(object, "target", "name"),
                        name_check_dns_subdomain);
    check_template_metadata(errors, AT(NULL, "metadata"), json_object_get(object, "metadata"));
}

KIND_RULES(core_binding) = {
    .validate = validate,
};
