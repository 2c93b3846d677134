/* Endpoints. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

static void check_addresses(struct field_errors *errors, const struct where *at, const json_t *addresses)
{
    size_t i;
    json_t *address;
    json_array_foreach(addresses, i, address)
    {
        const struct where *here = AT_INDEX(at, i);
        check_legacy_ip(errors, AT(here, "ip"), text_at(address, "ip"));
        if (*text_at(address, "hostname"))
            check_name(errors, AT(here, "hostname"), text_at(address, "hostname"), name_check_dns_label);
        if (json_object_get(address, "nodeName"))
            check_name(errors, AT(here, "nodeName"), text_at(address, "nodeName"), name_check_dns_subdomain);
    }
}

static void check_endpoint_ports(struct field_errors *errors, const struct where *at, const json_t *ports)
{
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(port, "name");
        if (json_array_size(ports) > 1)
            check_required_name(errors, AT(here, "name"), name, name_check_dns_label);
        else if (*name)
            check_name(errors, AT(here, "name"), name, name_check_dns_label);
        check_port(errors, AT(here, "port"), int_at(port, "port"));
        check_protocol(errors, here, port);
        if (json_object_get(port, "appProtocol"))
            check_name(errors, AT(here, "appProtocol"), text_at(port, "appProtocol"), name_check_label_key);
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "subsets");
    size_t i;
    json_t *subset;
    json_array_foreach(json_object_get(object, "subsets"), i, subset)
    {
        const struct where *here = AT_INDEX(at, i);
        const json_t *ready = json_object_get(subset, "addresses");
        const json_t *unready = json_object_get(subset, "notReadyAddresses");
        if (!json_array_size(ready) && !json_array_size(unready))
            error_required(errors, here, "must specify `addresses` or `notReadyAddresses`");
        check_addresses(errors, AT(here, "addresses"), ready);
        check_addresses(errors, AT(here, "notReadyAddresses"), unready);
        check_endpoint_ports(errors, AT(here, "ports"), json_object_get(subset, "ports"));
    }
}

KIND_RULES(core_endpoints) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .cells = table__service_functions,
};
