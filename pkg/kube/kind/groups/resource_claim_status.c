/* The status of ResourceClaims: the allocation, its consumers, and what drivers report about it. */
#include "kind/validate/validate_devices.h"

#include "base/mem.h"

#include <string.h>

enum { CONDITIONS_MAX = 8, ADDRESSES_MAX = 16, INTERFACE_MAX = 256, HARDWARE_ADDRESS_MAX = 128 };

static void check_given(struct field_errors *errors, const struct where *at, const json_t *item,
                        const char *const *members)
{
    for (; *members; members++)
        if (!*text_at(item, *members))
            error_required(errors, AT(at, *members), "");
}

static void check_consumer(struct field_errors *errors, const struct where *at, const json_t *consumer,
                           const json_t *claim)
{
    (void)claim;
    check_given(errors, at, consumer, (const char *[]){"resource", "name", "uid", NULL});
}

static void check_consumers(struct field_errors *errors, const struct where *at, const json_t *claim,
                            const json_t *old)
{
    static const struct device_list list = {"reservedFor", DRA_CONSUMERS_MAX, "uid", check_consumer};
    const json_t *consumers = json_at(claim, "status", "reservedFor");
    bool more = false;
    check_device_list(errors, at, json_at(claim, "status"), &list, NULL);
    for (size_t i = 0; !more && i < json_array_size(consumers); i++)
        more = !dra_reserved_for(old, text_at(json_array_get(consumers, i), "uid"));
    if (json_array_size(consumers) && !json_at(claim, "status", "allocation"))
        error_forbidden(errors, AT(at, "reservedFor"), "may not be specified when `allocated` is not set");
    else if (more && json_at(claim, "metadata", "deletionTimestamp"))
        error_forbidden(
            errors, AT(at, "reservedFor"),
            "new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set");
}

static void check_result(struct field_errors *errors, const struct where *at, const json_t *result,
                         const json_t *claim)
{
    device_request_names.check(errors, AT(at, "request"), json_at(result, "request"), claim);
    check_driver_name(errors, AT(at, "driver"), text_at(result, "driver"));
    check_pool_name(errors, AT(at, "pool"), text_at(result, "pool"));
    check_name(errors, AT(at, "device"), text_at(result, "device"), name_check_dns_label);
    check_binding_conditions(errors, at, result);
    check_capacity_amounts(errors, AT(at, "consumedCapacity"), json_at(result, "consumedCapacity"));
}

static void check_config(struct field_errors *errors, const struct where *at, const json_t *config,
                         const json_t *claim)
{
    check_enum(errors, AT(at, "source"), text_at(config, "source"),
               (const char *[]){"FromClaim", "FromClass", NULL});
    device_configs.check(errors, at, config, claim);
}

static void check_allocation(struct field_errors *errors, const struct where *at, const json_t *allocation,
                             const json_t *claim)
{
    static const struct device_list results = {"results", DRA_DEVICES_MAX, NULL, check_result};
    static const struct device_list configs = {"config", DRA_CONFIGS_MAX, NULL, check_config};
    check_device_list(errors, AT(at, "devices"), json_at(allocation, "devices"), &results, claim);
    check_device_list(errors, AT(at, "devices"), json_at(allocation, "devices"), &configs, claim);
    if (json_at(allocation, "nodeSelector"))
        check_node_selector(errors, AT(at, "nodeSelector"), json_at(allocation, "nodeSelector"));
}

static void check_condition(struct field_errors *errors, const struct where *at, const json_t *condition,
                            const json_t *claim)
{
    (void)claim;
    check_name(errors, AT(at, "type"), text_at(condition, "type"), name_check_label_key);
    check_enum(errors, AT(at, "status"), text_at(condition, "status"),
               (const char *[]){"False", "True", "Unknown", NULL});
    check_given(errors, at, condition, (const char *[]){"lastTransitionTime", "reason", NULL});
}

static void check_address(struct field_errors *errors, const struct where *at, const json_t *address,
                          const json_t *claim)
{
    const char *text = json_or_empty_(address), *slash = strchrnul(text, '/');
    mem_auto char *host = mem_strndup(text, slash - text);
    char *end = NULL;
    long bits = *slash && slash[1] ? strtol(slash + 1, &end, 10) : -1;
    (void)claim;
    if (!is_ip(host) || bits < 0 || *end || bits > (strchr(host, ':') ? 128 : 32))
        error_invalid_text(errors, at, text,
                           "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)");
}

static void check_report(struct field_errors *errors, const struct where *at, const json_t *report)
{
    static const struct device_list conditions = {"conditions", CONDITIONS_MAX, "type", check_condition};
    static const struct device_list addresses = {"ips", ADDRESSES_MAX, NULL, check_address};
    const json_t *network = json_at(report, "networkData"), *data = json_at(report, "data");
    check_device_list(errors, at, report, &conditions, NULL);
    if (data && !json_is_null(data))
        check_driver_data(errors, AT(at, "data"), data);
    at = AT(at, "networkData");
    if (strlen(text_at(network, "interfaceName")) > INTERFACE_MAX)
        error_too_long(errors, AT(at, "interfaceName"), INTERFACE_MAX);
    if (strlen(text_at(network, "hardwareAddress")) > HARDWARE_ADDRESS_MAX)
        error_too_long(errors, AT(at, "hardwareAddress"), HARDWARE_ADDRESS_MAX);
    check_device_list(errors, at, network, &addresses, NULL);
}

static void check_reports(struct field_errors *errors, const struct where *at, const json_t *claim)
{
    json_auto_t *allocated = json_object(), *seen = json_object();
    size_t i;
    json_t *item;
    json_array_foreach(dra_results(claim), i, item)
    {
        mem_auto char *id = dra_result_id(item);
        json_object_set_new(allocated, id, json_true());
    }
    json_array_foreach(json_at(claim, "status", "devices"), i, item)
    {
        mem_auto char *id = dra_result_id(item);
        if (!json_object_get(allocated, id))
            error_invalid_text(errors, AT_INDEX(at, i), id, "must be an allocated device in the claim");
        else if (pair_occurs(seen, id, ""))
            error_duplicate_text(errors, AT_INDEX(at, i), id);
        check_report(errors, AT_INDEX(at, i), item);
    }
}

void check_resource_claim_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "status");
    const json_t *now = json_at(object, "status", "allocation"),
                 *before = json_at(old, "status", "allocation");
    check_consumers(errors, at, object, old);
    check_reports(errors, AT(at, "devices"), object);
    if (now && before)
        check_immutable(errors, AT(at, "allocation"), now, before, "field is immutable");
    else if (now)
        check_allocation(errors, AT(at, "allocation"), now, json_at(object, "spec", "devices"));
}
