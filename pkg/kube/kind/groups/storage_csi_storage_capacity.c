/* CSIStorageCapacities. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

static void validate(struct field_errors *errors, const json_t *capacity, const json_t *old)
{
    (void)old;
    const char *amount = text_at(capacity, "capacity");
    check_label_selector(errors, AT(NULL, "nodeTopology"), json_object_get(capacity, "nodeTopology"));
    check_name(errors, AT(NULL, "storageClassName"), text_at(capacity, "storageClassName"),
               name_check_dns_subdomain);
    if (*amount == '-')
        error_invalid_text(errors, AT(NULL, "capacity"), amount, "must be greater than or equal to 0");
}

KIND_RULES(storage_csi_storage_capacity) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
