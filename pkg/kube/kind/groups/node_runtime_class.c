/* RuntimeClasses. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

static void check_scheduling(struct field_errors *errors, const struct where *at, const json_t *scheduling)
{
    const struct where *list = AT(at, "tolerations");
    const json_t *tolerations = json_object_get(scheduling, "tolerations"), *toleration;
    json_auto_t *seen = json_object();
    size_t i;
    check_labels(errors, AT(at, "nodeSelector"), json_object_get(scheduling, "nodeSelector"));
    check_tolerations(errors, list, tolerations);
    json_array_foreach(tolerations, i, toleration)
    {
        mem_auto char *rest = mem_printf("%s %s %s", text_at(toleration, "operator"),
                                         text_at(toleration, "value"), text_at(toleration, "effect"));
        if (pair_occurs(seen, text_at(toleration, "key"), rest))
            error_duplicate(errors, AT_INDEX(list, i), toleration);
    }
}

static void validate(struct field_errors *errors, const json_t *class, const json_t *old)
{
    (void)old;
    json_auto_t *as_limits = json_pack("{sO*}", "limits", json_at(class, "overhead", "podFixed"));
    check_name(errors, AT(NULL, "handler"), text_at(class, "handler"), name_check_dns_label);
    check_resources(errors, AT(NULL, "overhead"), as_limits, true);
    check_scheduling(errors, AT(NULL, "scheduling"), json_object_get(class, "scheduling"));
}

KIND_RULES(node_runtime_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .any_finalizers = true,
};
