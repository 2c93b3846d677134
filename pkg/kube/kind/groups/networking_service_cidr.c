/* ServiceCIDRs. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

static bool check_network(struct field_errors *errors, const struct where *at, const char *text)
{
    struct ip network, address;
    char canonical[IP_TEXT_MAX];
    mem_auto char *before_slash = mem_strndup(text, strcspn(text, "/"));
    if (!ip_parse_network(&network, text) || !ip_parse(&address, before_slash)) {
        error_invalid_text(errors, at, text,
                           "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)");
        return false;
    }
    mem_auto char *spelling =
        mem_printf("must be in canonical form (\"%s\")", ip_print_network(canonical, &network));
    if (memcmp(address.bytes, network.bytes, sizeof(address.bytes)) != 0)
        error_invalid_text(errors, at, text, "must not have bits set beyond the prefix length");
    else if (strcmp(text, canonical) != 0)
        error_invalid_text(errors, at, text, spelling);
    return true;
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(AT(NULL, "spec"), "cidrs");
    const json_t *cidrs = json_at(object, "spec", "cidrs"), *before = json_at(old, "spec", "cidrs"), *cidr;
    size_t i, count = json_array_size(cidrs), of_family[IP_FAMILIES] = {0};
    if (count < json_array_size(before))
        error_invalid(errors, at, cidrs, "field is immutable");
    else if (count == 0)
        error_required(errors, at, "at least one CIDR required");
    else if (count > IP_FAMILIES)
        error_invalid(errors, at, cidrs, "may only hold up to 2 values");
    json_array_foreach(cidrs, i, cidr)
    {
        if (i < json_array_size(before))
            check_immutable(errors, AT_INDEX(at, i), cidr, json_array_get(before, i), "field is immutable");
        if (check_network(errors, AT_INDEX(at, i), json_or_empty_(cidr)))
            of_family[ip_family_of(json_or_empty_(cidr))]++;
    }
    if (count == IP_FAMILIES && (of_family[IP_V4] > 1 || of_family[IP_V6] > 1))
        error_invalid(
            errors, at, cidrs,
            "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64");
}

static const char *immortal(const json_t *object)
{
    bool first = !strcmp(json_str_or_empty(object, "metadata", "name"), "kubernetes");
    return first ? "it holds the service CIDRs that the cluster was created with" : NULL;
}

static json_t *cell_networks(const struct table__call *call)
{
    struct buf text buf_auto = BUF_INIT;
    json_t *cidr;
    size_t i;
    json_array_foreach(call->values[0], i, cidr)
        buf_printf(&text, "%s%s", i ? "," : "", json_or_empty_(cidr));
    return table__text(&text);
}

static const struct table__function cells[] = {{"networks", cell_networks}, {NULL, NULL}};

KIND_RULES(networking_service_cidr) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .cells = cells,
    .immortal = immortal,
};
