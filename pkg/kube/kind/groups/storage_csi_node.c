/* CSINodes. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#include <string.h>

#define NODE_ID_MAX 256

static void check_driver(struct field_errors *errors, const struct where *at, const json_t *driver)
{
    const char *id = text_at(driver, "nodeID");
    json_auto_t *seen = json_object();
    size_t i;
    json_t *key;
    check_driver_name(errors, AT(at, "name"), text_at(driver, "name"));
    if (!*id)
        error_required(errors, AT(at, "nodeID"), "");
    if (strlen(id) > NODE_ID_MAX)
        error_invalid_text(errors, AT(at, "nodeID"), id, "must be 256 characters or less");
    check_not_negative(errors, AT(AT(at, "allocatable"), "count"), json_at(driver, "allocatable", "count"));
    json_array_foreach(json_object_get(driver, "topologyKeys"), i, key)
    {
        if (pair_occurs(seen, json_or_empty_(key), ""))
            error_duplicate(errors, at, key);
        check_required_name(errors, at, json_or_empty_(key), name_check_label_key);
    }
}

/* Of a driver that is there, only the number of volumes may change. */
static json_t *fixed_part(const json_t *driver)
{
    json_t *keys = json_object_get(driver, "topologyKeys");
    return json_pack("{ss ss sO*}", "name", text_at(driver, "name"), "nodeID", text_at(driver, "nodeID"),
                     "topologyKeys", json_array_size(keys) ? keys : NULL);
}

static void validate(struct field_errors *errors, const json_t *node, const json_t *old)
{
    const struct where *at = AT(AT(NULL, "spec"), "drivers");
    json_auto_t *seen = json_object(), *before = json_object();
    size_t i;
    json_t *driver;
    json_array_foreach(json_at(old, "spec", "drivers"), i, driver)
        json_object_set_new(before, text_at(driver, "name"), fixed_part(driver));
    json_array_foreach(json_at(node, "spec", "drivers"), i, driver)
    {
        const char *name = text_at(driver, "name");
        json_auto_t *now = fixed_part(driver);
        check_driver(errors, AT_INDEX(at, i), driver);
        if (pair_occurs(seen, name, ""))
            error_duplicate_text(errors, AT(AT_INDEX(at, i), "name"), name);
        if (json_object_get(before, name))
            check_immutable(errors, at, now, json_object_get(before, name), "field is immutable");
    }
}

KIND_RULES(storage_csi_node) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
};
