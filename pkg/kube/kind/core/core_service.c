/* Services. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

#define AFFINITY_TIMEOUT_S 10800
#define AFFINITY_TIMEOUT_MAX 86400

static bool is_type(const json_t *spec, const char *type)
{
    return !strcmp(text_at(spec, "type"), type);
}

static bool is_headless(const json_t *spec)
{
    const json_t *ips = json_object_get(spec, "clusterIPs");
    return !strcmp(text_at(spec, "clusterIP"), "None") ||
           (json_array_size(ips) == 1 && !strcmp(json_or_empty_(json_array_get(ips, 0)), "None"));
}

static void check_service_port(struct field_errors *errors, const struct where *at, const json_t *port,
                               bool only, json_t *names)
{
    const char *name = text_at(port, "name");
    if (!*name && !only) {
        error_required(errors, AT(at, "name"), "");
    } else if (*name) {
        check_name(errors, AT(at, "name"), name, name_check_dns_label);
        if (occurs_before(names, port, "name", NULL))
            error_duplicate_text(errors, AT(at, "name"), name);
    }
    check_port(errors, AT(at, "port"), int_at(port, "port"));
    check_protocol(errors, at, port);
    check_port_or_name(errors, AT(at, "targetPort"), json_object_get(port, "targetPort"));
    if (json_object_get(port, "appProtocol"))
        check_name(errors, AT(at, "appProtocol"), text_at(port, "appProtocol"), name_check_label_key);
}

/* How Go shows the internal type that a duplicate is found with. */
static void report_same_port(struct field_errors *errors, const struct where *at, const json_t *port)
{
    json_auto_t *value =
        json_pack("{s:s,s:O,s:n,s:O,s:i,s:i}", "Name", "", "Protocol", json_object_get(port, "protocol"),
                  "AppProtocol", "Port", json_object_get(port, "port"), "TargetPort", 0, "NodePort", 0);
    struct buf text buf_auto = BUF_INIT;
    struct buf field buf_auto = BUF_INIT;
    if (value)
        json_dump_buf(&text, value);
    where_append(&field, at);
    field_errors_add(errors, "FieldValueDuplicate", buf_str(&field), "Duplicate value: %s", buf_str(&text));
}

static void check_service_ports(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *ports_at = AT(at, "ports");
    const json_t *ports = json_object_get(spec, "ports");
    json_auto_t *names = json_object(), *node_ports = json_object(), *numbers = json_object();
    bool only = json_array_size(ports) < 2;
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port) check_service_port(errors, AT_INDEX(ports_at, i), port, only, names);
    json_array_foreach(ports, i, port)
    {
        const struct where *here = AT_INDEX(ports_at, i);
        const struct where *node_port = AT(here, "nodePort");
        if (!int_at(port, "nodePort"))
            continue;
        if (is_type(spec, "ClusterIP"))
            error_forbidden(errors, node_port, "may not be used when `type` is 'ClusterIP'");
        if (occurs_before(node_ports, port, "nodePort", "protocol"))
            error_duplicate(errors, node_port, json_object_get(port, "nodePort"));
    }
    json_array_foreach(ports, i, port) if (occurs_before(numbers, port, "port", "protocol"))
        report_same_port(errors, AT_INDEX(ports_at, i), port);
}

static void check_external_name(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const unset[] = {"clusterIPs", "ipFamilies", "ipFamilyPolicy"};
    for (size_t i = 0; i < sizeof(unset) / sizeof(unset[0]); i++)
        if (json_object_get(spec, unset[i]))
            error_forbidden(errors, AT(at, unset[i]), "may not be set for ExternalName services");
    mem_auto char *name = mem_strdup(text_at(spec, "externalName"));
    size_t len = strlen(name);
    if (len && name[len - 1] == '.')
        name[len - 1] = '\0';
    check_required_name(errors, AT(at, "externalName"), name, name_check_dns_subdomain);
}

static void check_type(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const types[] = {"ClusterIP", "ExternalName", "LoadBalancer", "NodePort", NULL};
    const struct where *ips = AT(at, "clusterIPs");
    const char *type = text_at(spec, "type");
    if (is_type(spec, "ExternalName")) {
        check_external_name(errors, at, spec);
    } else if (is_headless(spec) && (is_type(spec, "LoadBalancer") || is_type(spec, "NodePort"))) {
        mem_auto char *detail = mem_printf("may not be set to 'None' for %s services", type);
        error_invalid_text(errors, AT_INDEX(ips, 0), "None", detail);
    }
    check_enum(errors, AT(at, "type"), type, types);
}

static void check_affinity_config(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const affinities[] = {"ClientIP", "None", NULL};
    const char *affinity = text_at(spec, "sessionAffinity");
    const json_t *config = json_object_get(spec, "sessionAffinityConfig");
    const struct where *config_at = AT(at, "sessionAffinityConfig");
    check_enum(errors, AT(at, "sessionAffinity"), affinity, affinities);
    if (!strcmp(affinity, "None") && config)
        error_forbidden(errors, config_at, "must not be set when session affinity is None");
    if (strcmp(affinity, "ClientIP") != 0)
        return;
    const struct where *client = AT(config_at, "clientIP");
    const json_t *timeout = json_at(config, "clientIP", "timeoutSeconds");
    if (!timeout)
        error_required(errors, AT(client, "timeoutSeconds"), "when session affinity type is ClientIP");
    else if (json_integer_value(timeout) <= 0 || json_integer_value(timeout) > AFFINITY_TIMEOUT_MAX)
        error_invalid(errors, AT(client, "timeoutSeconds"), timeout,
                      "must be greater than 0 and less than 86400");
}

static void check_traffic(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const policies[] = {"Cluster", "Local", NULL};
    const char *external = text_at(spec, "externalTrafficPolicy");
    bool balanced = is_type(spec, "LoadBalancer");
    bool accessible = balanced || is_type(spec, "NodePort") ||
                      (is_type(spec, "ClusterIP") && json_array_size(json_object_get(spec, "externalIPs")));
    if (accessible)
        check_enum(errors, AT(at, "externalTrafficPolicy"), external, policies);
    else if (*external)
        error_invalid_text(errors, AT(at, "externalTrafficPolicy"), external,
                           "may only be set for externally-accessible services");
    const struct where *health = AT(at, "healthCheckNodePort");
    int64_t port = int_at(spec, "healthCheckNodePort");
    if (port && !(balanced && !strcmp(external, "Local")))
        error_invalid_int(
            errors, health, port,
            "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
    else if (port)
        check_port(errors, health, port);
    const char *internal = text_at(spec, "internalTrafficPolicy");
    if (*internal || balanced || is_type(spec, "ClusterIP") || is_type(spec, "NodePort"))
        check_enum(errors, AT(at, "internalTrafficPolicy"), internal, policies);
    static const char *const distributions[] = {"PreferClose", "PreferSameZone", "PreferSameNode", NULL};
    const json_t *distribution = json_object_get(spec, "trafficDistribution");
    if (distribution && !is_one_of(json_or_empty_(distribution), distributions))
        error_not_supported(errors, AT(at, "trafficDistribution"), json_or_empty_(distribution),
                            distributions);
}

/* Where a balancer takes traffic. */
static void check_ingress(struct field_errors *errors, const struct where *at, const json_t *ingress)
{
    static const char *const modes[] = {"Proxy", "VIP", NULL};
    const char *ip = text_at(ingress, "ip");
    const char *mode = text_at(ingress, "ipMode");
    const char *host = text_at(ingress, "hostname");
    if (*ip) {
        check_ip(errors, AT(at, "ip"), ip);
        check_enum(errors, AT(at, "ipMode"), mode, modes);
    } else if (*mode) {
        error_forbidden(errors, AT(at, "ipMode"), "may not be specified when `ip` is not set");
    }
    if (*host)
        check_name(errors, AT(at, "hostname"), host, name_check_dns_subdomain);
    if (is_ip(host))
        error_invalid_text(errors, AT(at, "hostname"), host, "must be a DNS name, not an IP address");
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(AT(AT(NULL, "status"), "loadBalancer"), "ingress");
    const json_t *list = json_at(object, "status", "loadBalancer", "ingress");
    size_t i;
    json_t *ingress;
    if (is_type(json_object_get(object, "spec"), "LoadBalancer"))
        json_array_foreach(list, i, ingress) check_ingress(errors, AT_INDEX(at, i), ingress);
    else if (json_array_size(list))
        error_forbidden(errors, at, "may only be used when `spec.type` is 'LoadBalancer'");
}

static void check_external_ips(struct field_errors *errors, const struct where *at, const json_t *ips)
{
    size_t i;
    json_t *ip;
    json_array_foreach(ips, i, ip) check_legacy_ip(errors, AT_INDEX(at, i), json_or_empty_(ip));
}

static void check_family(struct field_errors *errors, const struct where *at, const json_t *ip,
                         const char *family)
{
    const char *text = json_or_empty_(ip);
    if (!is_ip(text) || !strcmp(ip_family_name(ip_family_of(text)), family))
        return;
    mem_auto char *detail =
        mem_printf("expected an %s value as indicated by `ipFamilies[%zu]`", family, at->index);
    error_invalid(errors, at, ip, detail);
}

/* Findings about a changed address are not said twice. */
static void check_ips(struct field_errors *errors, const struct where *at, const json_t *spec, bool changed)
{
    static const char *const families[] = {"IPv4", "IPv6", NULL};
    const struct where *cluster = AT(at, "clusterIPs");
    const struct where *families_at = AT(at, "ipFamilies");
    size_t i;
    json_t *value;
    const json_t *ips = json_object_get(spec, "clusterIPs");
    const char *ip = text_at(spec, "clusterIP");
    if (!changed && json_array_size(ips) && strcmp(json_or_empty_(json_array_get(ips, 0)), ip) != 0)
        error_invalid(errors, cluster, ips,
                      *ip ? "first value must match `clusterIP`"
                          : "must be empty when `clusterIP` is not specified");
    if (!json_array_size(ips) && *ip && strcmp(ip, "None") != 0)
        check_ip(errors, AT_INDEX(cluster, 0), ip);
    json_array_foreach(ips, i, value)
    {
        const char *text = json_or_empty_(value);
        if (i || strcmp(text, "None") != 0)
            check_ip(errors, AT_INDEX(cluster, i), text);
        else if (json_array_size(ips) > 1)
            error_invalid(errors, cluster, ips, "'None' must be the first and only value");
    }
    if (json_array_size(ips) > 2)
        error_invalid(errors, cluster, ips, "may only hold up to 2 values");
    const json_t *list = json_object_get(spec, "ipFamilies");
    json_array_foreach(list, i, value)
    {
        if (!is_one_of(json_or_empty_(value), families))
            error_not_supported(errors, AT_INDEX(families_at, i), json_or_empty_(value), families);
        else if (i && json_equal(value, json_array_get(list, 0)))
            error_duplicate(errors, AT_INDEX(families_at, i), value);
        else
            check_family(errors, AT_INDEX(cluster, i), json_array_get(ips, i), json_or_empty_(value));
    }
}

static void check_balancer(struct field_errors *errors, const struct where *at, const json_t *spec,
                           const json_t *old)
{
    static const char only_balanced[] = "may only be used when `type` is 'LoadBalancer'";
    const struct where *ranges_at = AT(at, "LoadBalancerSourceRanges");
    const json_t *ranges = json_object_get(spec, "loadBalancerSourceRanges");
    const json_t *class = json_object_get(spec, "loadBalancerClass");
    bool balanced = is_type(spec, "LoadBalancer");
    if (json_array_size(ranges) && !balanced)
        error_forbidden(errors, ranges_at, only_balanced);
    size_t i;
    json_t *range;
    json_array_foreach(ranges, i, range) check_cidr(errors, AT_INDEX(ranges_at, i), json_or_empty_(range));
    if (json_object_get(spec, "allocateLoadBalancerNodePorts") && !balanced)
        error_forbidden(errors, AT(at, "allocateLoadBalancerNodePorts"), only_balanced);
    if (balanced && is_type(old, "LoadBalancer"))
        check_immutable(errors, AT(at, "loadBalancerClass"), class, json_object_get(old, "loadBalancerClass"),
                        "may not change once set");
    if (class && balanced)
        check_name(errors, AT(at, "loadBalancerClass"), json_or_empty_(class), name_check_label_key);
    else if (class)
        error_forbidden(errors, AT(at, "loadBalancerClass"), only_balanced);
}

/* An address that was given stays, but for changes from and to a Service that has none. */
static void check_ips_update(struct field_errors *errors, const struct where *at, const json_t *spec,
                             const json_t *old)
{
    const char *ip = text_at(spec, "clusterIP");
    const char *before = text_at(old, "clusterIP");
    const json_t *second = json_array_get(json_at(spec, "clusterIPs"), 1);
    const json_t *second_before = json_array_get(json_at(old, "clusterIPs"), 1);
    if (second && second_before && !json_equal(second, second_before))
        error_invalid(errors, AT_INDEX(AT(at, "clusterIPs"), 1), json_at(spec, "clusterIPs"),
                      "may not change once set");
    if (is_type(spec, "ExternalName") || is_type(old, "ExternalName") || !*before || !strcmp(ip, before))
        return;
    const json_t *ips = json_object_get(spec, "clusterIPs");
    json_auto_t *shown = *ip ? json_pack("[s]", ip) : json_array();
    if (ips && strcmp(json_or_empty_(json_array_get(ips, 0)), before) != 0) {
        json_decref(shown);
        shown = json_incref((json_t *)ips);
    }
    const struct where *ips_at = AT(at, "clusterIPs");
    error_invalid(errors, AT_INDEX(ips_at, 0), shown,
                  *ip ? "may not change once set" : "primary clusterIP can not be unset");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(object, "spec");
    size_t before = errors->count;
    if (old)
        check_ips_update(errors, at, spec, json_object_get(old, "spec"));
    bool changed = errors->count > before;
    if (!json_array_size(json_object_get(spec, "ports")) && !is_headless(spec) &&
        !is_type(spec, "ExternalName"))
        error_required(errors, AT(at, "ports"), "");
    check_type(errors, at, spec);
    check_service_ports(errors, at, spec);
    check_labels(errors, AT(at, "selector"), json_object_get(spec, "selector"));
    check_affinity_config(errors, at, spec);
    if (!is_type(spec, "ExternalName"))
        check_ips(errors, at, spec, changed);
    check_external_ips(errors, AT(at, "externalIPs"), json_object_get(spec, "externalIPs"));
    check_balancer(errors, at, spec, json_object_get(old, "spec"));
    check_traffic(errors, at, spec);
}

/* ---- Defaults ---- */

static void service_affinity(json_t *spec)
{
    if (!strcmp(json_str_or_empty(spec, "sessionAffinity"), "None"))
        json_object_del(spec, "sessionAffinityConfig");
    else if (!strcmp(json_str_or_empty(spec, "sessionAffinity"), "ClientIP") &&
             !json_at(spec, "sessionAffinityConfig", "clientIP", "timeoutSeconds"))
        json_object_set_new(spec, "sessionAffinityConfig",
                            json_pack("{s:{s:i}}", "clientIP", "timeoutSeconds", AFFINITY_TIMEOUT_S));
}

static void set_spec_defaults(json_t *spec)
{
    service_affinity(spec);
    const char *type = json_str_or_empty(spec, "type");
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(spec, "ports"), i, port)
    {
        const json_t *target = json_object_get(port, "targetPort");
        if ((!json_is_integer(target) || !json_integer_value(target)) && !*json_or_empty_(target))
            json_set_int(port, "targetPort", json_int_or(0, port, "port"));
    }
    bool balanced = !strcmp(type, "LoadBalancer");
    bool on_nodes = balanced || !strcmp(type, "NodePort");
    bool in_cluster = !strcmp(type, "ClusterIP");
    if (on_nodes || (in_cluster && json_array_size(json_object_get(spec, "externalIPs"))))
        default_text(spec, "externalTrafficPolicy", "Cluster");
    if ((on_nodes || in_cluster) && !json_object_get(spec, "internalTrafficPolicy"))
        json_set_str(spec, "internalTrafficPolicy", "Cluster");
    if (balanced && !json_object_get(spec, "allocateLoadBalancerNodePorts"))
        json_object_set_new(spec, "allocateLoadBalancerNodePorts", json_true());
}

static void set_defaults(json_t *service)
{
    json_t *spec = json_object_get(service, "spec");
    if (spec)
        set_spec_defaults(spec);
    if (strcmp(json_str_or_empty(service, "spec", "type"), "LoadBalancer") != 0)
        return;
    size_t i;
    json_t *ingress;
    json_array_foreach(json_at(service, "status", "loadBalancer", "ingress"), i,
                       ingress) if (*text_at(ingress, "ip")) default_text(ingress, "ipMode", "VIP");
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    (void)old;
    const json_t *spec = json_object_get(object, "spec");
    bool headless =
        !strcmp(text_at(spec, "type"), "ClusterIP") && !strcmp(text_at(spec, "clusterIP"), "None");
    bool external = !strcmp(text_at(spec, "type"), "ExternalName");
    bool has_ips = json_array_size(json_object_get(spec, "externalIPs")) > 0;
    if (headless && *text_at(spec, "loadBalancerIP"))
        warn_at(out, NULL, "spec.loadBalancerIP is ignored for headless services");
    if (headless && has_ips)
        warn_at(out, NULL, "spec.externalIPs is ignored for headless services");
    if (headless && strcmp(text_at(spec, "sessionAffinity"), "None") != 0)
        warn_at(out, NULL, "spec.SessionAffinity is ignored for headless services");
    if (external && has_ips)
        warn_at(out, NULL, "spec.externalIPs is ignored when spec.type is \"ExternalName\"");
    if (!external && *text_at(spec, "externalName"))
        warn_at(out, NULL, "spec.externalName is ignored when spec.type is not \"ExternalName\"");
    if (!strcmp(text_at(spec, "trafficDistribution"), "PreferClose"))
        warn_at(out, NULL, "spec.trafficDistribution: \"PreferClose\" is deprecated; use \"PreferSameZone\"");
}

/* ---- Addresses and ports ---- */

static void terms(struct kind_terms *out, const json_t *object)
{
    const char *ip = json_str_or_empty(object, "spec", "clusterIP");
    const char *second = json_string_value(json_array_get(json_at(object, "spec", "clusterIPs"), 1));
    size_t i;
    const json_t *port;
    if (strcmp(ip, "None") != 0)
        kind_terms_add(out, "clusterIP", ip);
    if (second)
        kind_terms_add(out, "clusterIP", second);
    json_array_foreach(json_at(object, "spec", "ports"), i, port)
        kind_terms_add_port(out, "nodePort", json_int_or(0, port, "nodePort"));
    kind_terms_add_port(out, "nodePort", json_int_or(0, object, "spec", "healthCheckNodePort"));
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_object_set_new(json_object_get(object, "status"), "loadBalancer", json_object());
}

static void release_port(json_t *object, const char *member, const char *number)
{
    if (json_int_or(0, object, member) == strtol(number, NULL, 10))
        json_object_del(object, member);
}

static void release(json_t *object, const struct tx_index_term *term)
{
    json_t *spec = json_object_get(object, "spec"), *port;
    size_t i;
    if (!strcmp(term->name, "clusterIP")) {
        json_object_del(spec, "clusterIP");
        json_object_del(spec, "clusterIPs");
        return;
    }
    json_array_foreach(json_object_get(spec, "ports"), i, port) release_port(port, "nodePort", term->value);
    release_port(spec, "healthCheckNodePort", term->value);
}

/* Each side has listed the nodes that it saw as the load balancer. */
static bool one_sided(const struct kind_change *change)
{
    return change->subresource && !strcmp(change->subresource, "status");
}

static const char *const exclusive[] = {"clusterIP", "nodePort", NULL};

KIND_RULES(core_service) = {
    .name = name_check_dns_label,
    .defaults = set_defaults,
    .create = create,
    .validate = validate,
    .status = validate_status,
    .warn = warn,
    .cells = table__service_functions,
    .terms = terms,
    .exclusive = exclusive,
    .release = release,
    .one_sided = one_sided,
    .grows_in_quota = true,
};
