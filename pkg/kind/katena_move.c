/* Moves. Whether their pod can move is for admission to say. */
#include "kind/validate_internal.h"

#include "codec/json.h"

#define TIMEOUT_MAX_S (24 * INT64_C(3600))

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_set_str(json_object_ensure(object, "status"), "phase", "Pending");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    check_required_name(errors, AT(at, "pod"), text_at(spec, "pod"), name_check_dns_subdomain);
    if (*text_at(spec, "node"))
        check_name(errors, AT(at, "node"), text_at(spec, "node"), name_check_dns_subdomain);
    check_range(errors, AT(at, "timeoutSeconds"), int_at(spec, "timeoutSeconds"), 1, TIMEOUT_MAX_S);
}

KIND_RULES(katena_move) = {
    .name = name_check_dns_subdomain,
    .create = create,
    .validate = validate,
};
