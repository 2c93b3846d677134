/* ReplicaSets. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_not_negative(errors, AT(at, "replicas"), json_object_get(spec, "replicas"));
    check_not_negative(errors, AT(at, "minReadySeconds"), json_object_get(spec, "minReadySeconds"));
    check_selector_and_template(errors, at, spec);
}

KIND_RULES(apps_replica_set) = {
    .name = name_check_dns_subdomain,
    .create = begin_without_replicas,
    .validate = validate,
    .status = check_replicas_status,
    .warn = warn_of_template,
};
