/* EndpointSlices. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

#define ENDPOINTS_MAX 1000
#define ADDRESSES_MAX 100
#define PORTS_MAX 20000

static void check_slice_address(struct field_errors *errors, const struct where *at, const char *type,
                                const char *address, const struct where *list)
{
    bool v6 = !strcmp(type, "IPv6");
    if (!v6 && strcmp(type, "IPv4") != 0) {
        check_name(errors, at, address, name_check_dns_subdomain);
        return;
    }
    if (!is_ip(address)) {
        check_ip(errors, at, address);
        return;
    }
    if ((strchr(address, ':') != NULL) != v6)
        error_invalid_text(errors, list, address, v6 ? "must be an IPv6 address" : "must be an IPv4 address");
    check_endpoint_ip(errors, at, address);
}

static void check_endpoint(struct field_errors *errors, const struct where *at, const char *type,
                           const json_t *endpoint)
{
    const json_t *addresses = json_object_get(endpoint, "addresses");
    const struct where *list = AT(at, "addresses");
    if (!json_array_size(addresses))
        error_required(errors, list, "must contain at least 1 address");
    else if (json_array_size(addresses) > ADDRESSES_MAX)
        error_too_many(errors, list, json_array_size(addresses), ADDRESSES_MAX);
    size_t i;
    json_t *address;
    json_array_foreach(addresses, i, address)
        check_slice_address(errors, AT_INDEX(list, i), type, json_or_empty_(address), list);
    if (json_object_get(endpoint, "nodeName"))
        check_name(errors, AT(at, "nodeName"), text_at(endpoint, "nodeName"), name_check_dns_subdomain);
    if (json_object_get(endpoint, "hostname"))
        check_name(errors, AT(at, "hostname"), text_at(endpoint, "hostname"), name_check_dns_label);
}

static void check_slice_ports(struct field_errors *errors, const struct where *at, const json_t *ports)
{
    if (json_array_size(ports) > PORTS_MAX)
        error_too_many(errors, at, json_array_size(ports), PORTS_MAX);
    json_auto_t *names = json_object();
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(port, "name");
        if (*name)
            check_name(errors, AT(here, "name"), name, name_check_dns_label);
        if (occurs_before(names, port, "name", NULL))
            error_duplicate_text(errors, AT(here, "name"), name);
        check_protocol(errors, here, port);
        if (json_object_get(port, "appProtocol"))
            check_name(errors, AT(here, "appProtocol"), text_at(port, "appProtocol"), name_check_label_key);
    }
}

static void check_hint_names(struct field_errors *errors, const struct where *at, const json_t *list,
                             name_check *check)
{
    json_auto_t *names = json_object();
    size_t i;
    json_t *hint;
    json_array_foreach(list, i, hint)
    {
        const struct where *here = AT(AT_INDEX(at, i), "name");
        check_name(errors, here, text_at(hint, "name"), check);
        if (occurs_before(names, hint, "name", NULL))
            error_duplicate_text(errors, here, text_at(hint, "name"));
    }
}

static void check_hints(struct field_errors *errors, const struct where *at, const json_t *hints)
{
    check_hint_names(errors, AT(at, "forZones"), json_at(hints, "forZones"), name_check_label_value);
    check_hint_names(errors, AT(at, "forNodes"), json_at(hints, "forNodes"), name_check_dns_subdomain);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const types[] = {"FQDN", "IPv4", "IPv6", NULL};
    const char *type = text_at(object, "addressType");
    check_enum(errors, AT(NULL, "addressType"), type, types);
    check_slice_ports(errors, AT(NULL, "ports"), json_object_get(object, "ports"));
    const struct where *at = AT(NULL, "endpoints");
    const json_t *endpoints = json_object_get(object, "endpoints");
    if (json_array_size(endpoints) > ENDPOINTS_MAX) {
        error_too_many(errors, at, json_array_size(endpoints), ENDPOINTS_MAX);
    } else {
        size_t i;
        json_t *endpoint;
        json_array_foreach(endpoints, i, endpoint)
        {
            const json_t *hints = json_at(endpoint, "hints");
            check_endpoint(errors, AT_INDEX(at, i), type, endpoint);
            if (!json_equal(hints, json_at(json_array_get(json_at(old, "endpoints"), i), "hints")))
                check_hints(errors, AT(AT_INDEX(at, i), "hints"), hints);
        }
    }
}

static void set_defaults(json_t *slice)
{
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(slice, "ports"), i, port) if (!json_object_get(port, "name"))
        json_set_str(port, "name", "");
    for (i = 0; i < json_array_size(json_at(slice, "endpoints")); i++) /* only v1beta1 could write it */
        json_object_del(json_array_get(json_at(slice, "endpoints"), i), "deprecatedTopology");
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    (void)old;
    if (!strcmp(text_at(object, "addressType"), "FQDN"))
        warn_at(out, NULL, "spec.addressType: FQDN endpoints are deprecated");
}

KIND_RULES(discovery_endpoint_slice) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .counts_labels = true,
    .validate = validate,
    .warn = warn,
    .cells = table__service_functions,
};
