/* NetworkPolicies. */
#include "kind/validate/validate_internal.h"

#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"

#include <arpa/inet.h>
#include <string.h>

#define NO_NETWORK "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"

static void check_policy_port(struct field_errors *errors, const struct where *at, const json_t *item)
{
    static const char *const protocols[] = {"TCP", "UDP", "SCTP", NULL};
    const json_t *port = json_object_get(item, "port"), *end = json_object_get(item, "endPort");
    if (!is_one_of(text_at(item, "protocol"), protocols))
        error_not_supported(errors, AT(at, "protocol"), text_at(item, "protocol"), protocols);
    if (end && !json_is_integer(port))
        error_invalid(errors, AT(at, "endPort"), end,
                      port ? "may not be specified when `port` is non-numeric"
                           : "may not be specified when `port` is not specified");
    if (port)
        check_port_or_name(errors, AT(at, "port"), port);
    if (!end || !json_is_integer(port))
        return;
    if (json_integer_value(end) < json_integer_value(port))
        error_invalid(errors, AT(at, "endPort"), port, "must be greater than or equal to `port`");
    check_port(errors, AT(at, "endPort"), json_integer_value(end));
}

static void check_block(struct field_errors *errors, const struct where *at, const json_t *block)
{
    const char *cidr = text_at(block, "cidr");
    struct ip network, part;
    json_t *except;
    size_t i;
    if (!ip_parse_network(&network, cidr)) {
        if (*cidr)
            error_invalid_text(errors, AT(at, "cidr"), cidr, NO_NETWORK);
        else
            error_required(errors, AT(at, "cidr"), "");
        return;
    }
    json_array_foreach(json_object_get(block, "except"), i, except)
    {
        const struct where *here = AT_INDEX(AT(at, "except"), i);
        if (!ip_parse_network(&part, json_string_value(except)))
            error_invalid(errors, here, except, NO_NETWORK);
        else if (!ip_within(&part, &network) || part.bits == network.bits)
            error_invalid(errors, here, except, "must be a strict subset of `cidr`");
    }
}

static void check_peer(struct field_errors *errors, const struct where *at, const json_t *peer)
{
    const json_t *pods = json_at(peer, "podSelector"), *namespaces = json_at(peer, "namespaceSelector");
    const json_t *block = json_at(peer, "ipBlock");
    if (pods)
        check_label_selector(errors, AT(at, "podSelector"), pods);
    if (namespaces)
        check_label_selector(errors, AT(at, "namespaceSelector"), namespaces);
    if (block)
        check_block(errors, AT(at, "ipBlock"), block);
    if (!block && !pods && !namespaces)
        error_required(errors, at, "must specify a peer");
    else if (block && (pods || namespaces))
        error_forbidden(errors, at, "may not specify both ipBlock and another peer");
}

static void check_rules(struct field_errors *errors, const struct where *at, const json_t *rules,
                        const char *peers)
{
    json_t *rule, *item;
    size_t i, k;
    json_array_foreach(rules, i, rule)
    {
        const struct where *here = AT_INDEX(at, i);
        json_array_foreach(json_at(rule, "ports"), k, item)
            check_policy_port(errors, AT_INDEX(AT(here, "ports"), k), item);
        json_array_foreach(json_at(rule, peers), k, item)
            check_peer(errors, AT_INDEX(AT(here, peers), k), item);
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    static const char *const known[] = {"Ingress", "Egress", NULL};
    const struct where *at = AT(NULL, "spec"), *types_at = AT(at, "policyTypes");
    const json_t *spec = json_at(object, "spec"), *types = json_at(spec, "policyTypes"), *type;
    size_t i;
    check_label_selector(errors, AT(at, "podSelector"), json_at(spec, "podSelector"));
    check_rules(errors, AT(at, "ingress"), json_at(spec, "ingress"), "from");
    check_rules(errors, AT(at, "egress"), json_at(spec, "egress"), "to");
    if (json_array_size(types) > 2) {
        error_invalid(errors, types_at, types, "may not specify more than two policyTypes");
        return;
    }
    json_array_foreach(types, i, type)
    {
        if (!is_one_of(json_or_empty_(type), known))
            error_not_supported(errors, AT_INDEX(types_at, i), json_or_empty_(type), known);
    }
}

static void default_protocols(const json_t *rules)
{
    json_t *rule, *port;
    size_t i, k;
    json_array_foreach(rules, i, rule)
    {
        json_array_foreach(json_at(rule, "ports"), k, port) default_text(port, "protocol", "TCP");
    }
}

static void set_defaults(json_t *object)
{
    json_t *spec = json_object_ensure(object, "spec"), *types = json_array_ensure(spec, "policyTypes");
    json_object_ensure(spec, "podSelector");
    default_protocols(json_at(spec, "ingress"));
    default_protocols(json_at(spec, "egress"));
    if (json_array_size(types))
        return;
    json_array_append_new(types, json_string("Ingress"));
    if (json_array_size(json_at(spec, "egress")))
        json_array_append_new(types, json_string("Egress"));
}

/* An address with the length of a network may mean either. */
static void warn_of_network(json_t *out, const struct where *at, const char *text)
{
    unsigned char bytes[16];
    struct ip network;
    mem_auto char *host = mem_strndup(text, strcspn(text, "/"));
    int size = strchr(host, ':') ? 16 : 4;
    if (!ip_parse_network(&network, text) || inet_pton(size == 4 ? AF_INET : AF_INET6, host, bytes) != 1)
        return;
    bool beyond = false;
    for (int bit = network.bits; bit < size * 8; bit++) {
        beyond |= bytes[bit / 8] & (0x80 >> bit % 8);
        bytes[bit / 8] &= (unsigned char)~(0x80 >> bit % 8);
    }
    char first[INET6_ADDRSTRLEN];
    if (beyond && inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, first, sizeof(first)))
        warn_at(out, at, "CIDR value \"%s\" is ambiguous in this context (should be \"%s/%d\" or \"%s/%d\"?)",
                text, first, (int)network.bits, host, size * 8);
}

static void warn_of_rules(json_t *out, const struct where *at, const json_t *rules, const char *peers)
{
    json_t *rule, *peer, *except;
    size_t i, k, e;
    json_array_foreach(rules, i, rule) json_array_foreach(json_at(rule, peers), k, peer)
    {
        const struct where *block = AT(AT_INDEX(AT(AT_INDEX(at, i), peers), k), "ipBlock");
        warn_of_network(out, AT(block, "cidr"), json_str_or_empty(peer, "ipBlock", "cidr"));
        json_array_foreach(json_at(peer, "ipBlock", "except"), e, except)
            warn_of_network(out, AT_INDEX(AT(block, "except"), e), json_or_empty_(except));
    }
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    (void)old;
    warn_of_rules(out, AT(NULL, "spec.ingress"), json_at(object, "spec", "ingress"), "from");
    warn_of_rules(out, AT(NULL, "spec.egress"), json_at(object, "spec", "egress"), "to");
}

KIND_RULES(networking_network_policy) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .validate = validate,
    .warn = warn,
    .enumerates = true,
};
