/* DNSZones. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_conditions.h"

#include "codec/json.h"
#include "object/dns_names.h"
#include "object/dns_zone.h"

#define DOMAIN_MAX 200 /* leaves space for the labels of nodes and of ownership records */
#define OWNER_ID_MAX 512
#define INTERVAL_MAX_S 3600
#define KEY_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* parent may be empty. */
static void check_domain(struct field_errors *errors, const struct where *at, const char *name,
                         const char *parent)
{
    buf_auto struct buf outside = BUF_INIT;
    buf_printf(&outside, "must be %s or a name below it", parent);
    if (strlen(name) > DOMAIN_MAX)
        error_too_long(errors, at, DOMAIN_MAX);
    else if (*name && !dns_name_is_host(name))
        error_invalid_text(errors, at, name, "must be a DNS name in lower case, without a final dot");
    else if (*name && *parent && !dns_name_is_within(name, parent))
        error_invalid_text(errors, at, name, outside.data);
}

static void check_tsig(struct field_errors *errors, const struct where *at, const json_t *tsig)
{
    const char *name = text_at(tsig, "keyName");
    if (!*name)
        error_required(errors, AT(at, "keyName"), "");
    else if (!dns_name_fits(name) || name[strspn(name, KEY_NAME_CHARACTERS)])
        error_invalid_text(errors, AT(at, "keyName"), name, "must be a DNS name, without a final dot");
    check_required_name(errors, AT(at, "secretName"), text_at(tsig, "secretName"), name_check_dns_subdomain);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(object, "spec");
    const char *zone = text_at(spec, "zone"), *domain = text_at(spec, "domain"),
               *server = text_at(spec, "server");
    (void)old;
    if (!*zone)
        error_required(errors, AT(at, "zone"), "");
    check_domain(errors, AT(at, "zone"), zone, "");
    check_domain(errors, AT(at, "domain"), domain, zone);
    check_domain(errors, AT(at, "clusterName"), text_at(spec, "clusterName"), *domain ? domain : zone);
    if (!*server)
        error_required(errors, AT(at, "server"), "");
    else if (!is_ip(server) && !dns_name_is_host(server))
        error_invalid_text(errors, AT(at, "server"), server,
                           "must be an IP address or a host name, without a port");
    check_port(errors, AT(at, "port"), int_at(spec, "port"));
    check_tsig(errors, AT(at, "tsig"), json_at(spec, "tsig"));
    check_range(errors, AT(at, "ttl"), int_at(spec, "ttl"), 1, DNS_ZONE_TTL_MAX_S);
    check_range(errors, AT(at, "intervalSeconds"), int_at(spec, "intervalSeconds"), 1, INTERVAL_MAX_S);
    check_label_selector(errors, AT(at, "namespaceSelector"), json_at(spec, "namespaceSelector"));
    if (strlen(text_at(spec, "ownerID")) > OWNER_ID_MAX)
        error_too_long(errors, AT(at, "ownerID"), OWNER_ID_MAX);
}

static json_t *cell_status(const struct table__call *call)
{
    const json_t *ready = table__condition(call->object, "Ready");
    if (!ready)
        return json_string("Pending");
    if (strcmp(text_at(ready, "status"), "True") != 0)
        return json_string(text_at(ready, "reason"));
    if (json_at(call->object, "metadata", "deletionTimestamp"))
        return json_string("Terminating");
    return json_string(
        strcmp(text_at(table__condition(call->object, "Degraded"), "status"), "True") ? "Ready" : "Degraded");
}

static const struct table__function cells[] = {{"dns_zone_status", cell_status}, {NULL, NULL}};

KIND_RULES(katena_dns_zone) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .strict_texts = true,
    .status = check_status_conditions,
    .cells = cells,
    .finalizer = DNS_ZONE_FINALIZER,
};
