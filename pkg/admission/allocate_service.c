/* What a Service gets from the cluster: cluster IP, node ports, IP family. */
#include "admission/allocate.h"
#include "call/call.h"

#include "base/mem.h"
#include "base/rand.h"

#include <arpa/inet.h>
#include <stdio.h>

#define ALLOCATE_TRIES 512

static bool type_is(const json_t *service, const char *type)
{
    const char *own = json_str_or_empty(service, "spec", "type");
    return !strcmp(*own ? own : "ClusterIP", type);
}

static const char *own_uid(const struct api_call *call)
{
    return json_str_or_empty(call->live, "metadata", "uid");
}

static void set_addresses(json_t *spec, const char *ip)
{
    json_set_str(spec, "clusterIP", ip);
    json_object_set_new(spec, "clusterIPs", json_pack("[s]", json_str_or_empty(spec, "clusterIP")));
}

static int choose_ip(struct api_call *call, json_t *service, json_t *spec)
{
    struct api_allocator *allocator = call->server->allocator;
    uint32_t size = allocator_size(allocator);
    /* The low end is left to addresses that people choose (KEP-3070). */
    uint32_t low = size / 16 < 16 ? size / 16 : size / 16 > 256 ? 256 : size / 16;
    for (int i = 0; i < ALLOCATE_TRIES; i++) {
        char ip[16];
        allocator_address(allocator, 1 + low + rand_below(size - low), ip);
        if (allocate_reserve(call->server, &call->reserved, "clusterIP", ip, own_uid(call))) {
            set_addresses(spec, ip);
            return 0;
        }
    }
    return err_set(&call->err, ERR_INTERNAL, "failed to allocate a serviceIP: range is full (%s)",
                   json_str_or_empty(service, "metadata", "name"));
}

static int take_ip(struct api_call *call, const json_t *service, json_t *spec, const char *ip)
{
    struct api_allocator *allocator = call->server->allocator;
    const char *name = json_str_or_empty(service, "metadata", "name");
    if (!allocator_contains(allocator, ip))
        return call_invalid_field(
            call, name, "FieldValueInvalid", "spec.clusterIPs",
            "Invalid value: [\"%s\"]: failed to allocate IP %s: the provided IP is not in the "
            "valid range. The range of valid IPs is %s",
            ip, ip, allocator_cidr(allocator));
    if (!allocate_reserve(call->server, &call->reserved, "clusterIP", ip, own_uid(call)))
        return call_invalid_field(
            call, name, "FieldValueInvalid", "spec.clusterIPs",
            "Invalid value: [\"%s\"]: failed to allocate IP %s: provided IP is already allocated", ip, ip);
    char copy[48];
    snprintf(copy, sizeof(copy), "%s", ip);
    set_addresses(spec, copy);
    return 0;
}

static void set_family(json_t *spec)
{
    if (!json_array_size(json_object_get(spec, "ipFamilies")))
        json_object_set_new(spec, "ipFamilies", json_pack("[s]", "IPv4"));
    if (!*json_str_or_empty(spec, "ipFamilyPolicy"))
        json_set_str(spec, "ipFamilyPolicy", "SingleStack");
}

static int allocate_ip(struct api_call *call, json_t *service, json_t *spec)
{
    if (type_is(service, "ExternalName")) {
        static const char *const none[] = {"clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"};
        for (size_t i = 0; call->live && i < sizeof(none) / sizeof(*none); i++)
            json_object_del(spec, none[i]);
        return 0;
    }
    set_family(spec);
    const char *ip = json_str_or_empty(spec, "clusterIP");
    const char *first = json_string_value(json_array_get(json_object_get(spec, "clusterIPs"), 0));
    /* What is no address, or stands only in the list of a new Service, is for validation to refuse. */
    struct in_addr parsed;
    if (!*ip && first && !call->live)
        return 0;
    if (!*ip && first)
        ip = first;
    if (*ip && strcmp(ip, "None") != 0 && inet_pton(AF_INET, ip, &parsed) != 1) {
        if (!first)
            json_object_set_new(spec, "clusterIPs", json_pack("[s]", ip));
        return 0;
    }
    const char *live = json_str_or_empty(call->live, "spec", "clusterIP");
    if (!*ip && *live)
        ip = live;
    char wanted[48];
    snprintf(wanted, sizeof(wanted), "%s", ip);
    if (!strcmp(wanted, "None") || (*live && !strcmp(wanted, live))) {
        set_addresses(spec, wanted);
        return 0;
    }
    /* A change of a set address is for validation to refuse. */
    if (*live && strcmp(live, "None") != 0)
        return 0;
    return *wanted ? take_ip(call, service, spec, wanted) : choose_ip(call, service, spec);
}

static int64_t node_port_of(const json_t *port)
{
    return json_int_or(0, port, "nodePort");
}

/* A port for which the client names no node port keeps that of the live port with its name, whatever else has
 * changed, unless the client wants the number for another one now. */
static void keep_node_ports(const struct api_call *call, json_t *ports)
{
    mem_auto bool *asked = mem_calloc(UINT16_MAX + 1, sizeof(*asked));
    json_auto_t *by_name = json_object();
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port) asked[(uint16_t)node_port_of(port)] = true;
    json_array_foreach(json_at(call->live, "spec", "ports"), i, port)
        json_set_int(by_name, json_str_or_empty(port, "name"), node_port_of(port));
    json_array_foreach(ports, i, port)
    {
        int64_t before = json_int_or(0, by_name, json_str_or_empty(port, "name"));
        if (!node_port_of(port) && before && !asked[(uint16_t)before])
            json_set_int(port, "nodePort", before);
    }
}

static bool live_has(const struct api_call *call, int64_t node_port)
{
    size_t i;
    const json_t *port;
    json_array_foreach(json_at(call->live, "spec", "ports"), i,
                       port) if (node_port_of(port) == node_port) return true;
    return false;
}

/* Another port of this Service may share the number for another protocol. */
static bool shared_within(const json_t *ports, size_t index, int64_t node_port)
{
    for (size_t i = 0; i < index; i++) {
        const json_t *other = json_array_get(ports, i);
        if (node_port_of(other) == node_port &&
            strcmp(json_str_or_empty(other, "protocol"),
                   json_str_or_empty(json_array_get(ports, index), "protocol")) != 0)
            return true;
    }
    return false;
}

static bool reserve_port(struct api_call *call, int64_t node_port)
{
    char value[16];
    snprintf(value, sizeof(value), "%d", (int)node_port);
    return allocate_reserve(call->server, &call->reserved, "nodePort", value, own_uid(call));
}

static int take_port(struct api_call *call, const json_t *service, const json_t *ports, size_t index,
                     int64_t node_port)
{
    char field[64];
    snprintf(field, sizeof(field), "spec.ports[%zu].nodePort", index);
    const char *name = json_str_or_empty(service, "metadata", "name");
    if (node_port < ALLOCATE_PORT_FIRST || node_port > ALLOCATE_PORT_LAST)
        return call_invalid_field(
            call, name, "FieldValueInvalid", field,
            "Invalid value: %lld: provided port is not in the valid range. The range of valid "
            "ports is %d-%d",
            (long long)node_port, ALLOCATE_PORT_FIRST, ALLOCATE_PORT_LAST);
    if (live_has(call, node_port) || shared_within(ports, index, node_port) || reserve_port(call, node_port))
        return 0;
    return call_invalid_field(call, name, "FieldValueInvalid", field,
                              "Invalid value: %lld: provided port is already allocated",
                              (long long)node_port);
}

/* Puts a free node port into the member. */
static int choose_port(struct api_call *call, json_t *object, const char *member)
{
    for (int i = 0; i < ALLOCATE_TRIES; i++) {
        int64_t number = ALLOCATE_PORT_FIRST + rand_below(ALLOCATE_PORT_LAST - ALLOCATE_PORT_FIRST + 1);
        if (reserve_port(call, number)) {
            json_set_int(object, member, number);
            return 0;
        }
    }
    return err_set(&call->err, ERR_INTERNAL, "failed to allocate a nodePort: range is full");
}

static int allocate_ports(struct api_call *call, json_t *service, json_t *spec)
{
    bool wanted = type_is(service, "NodePort") || type_is(service, "LoadBalancer");
    json_t *ports = json_object_get(spec, "ports");
    if (wanted)
        keep_node_ports(call, ports);
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port)
    {
        /* What another type had goes with it; what the client asks for is for validation to refuse. */
        if (!wanted) {
            if (live_has(call, node_port_of(port)))
                json_object_del(port, "nodePort");
            continue;
        }
        int64_t number = node_port_of(port);
        int rc = number ? take_port(call, service, ports, i, number) : choose_port(call, port, "nodePort");
        if (rc)
            return rc;
    }
    return 0;
}

static bool is_balanced(const json_t *service)
{
    return type_is(service, "LoadBalancer");
}

/* Whether balancers have to ask which nodes have endpoints, since traffic does not go on to others. */
static bool is_checked(const json_t *service)
{
    return is_balanced(service) &&
           !strcmp(json_str_or_empty(service, "spec", "externalTrafficPolicy"), "Local");
}

static bool is_in_cluster(const json_t *service)
{
    return type_is(service, "ClusterIP") || type_is(service, "NodePort") || is_balanced(service);
}

static bool is_accessible(const json_t *service)
{
    return type_is(service, "NodePort") || is_balanced(service) ||
           (type_is(service, "ClusterIP") && json_array_size(json_at(service, "spec", "externalIPs")) > 0);
}

/* Forgets what another type got by default, unless the client changed it too: then validation refuses it. */
static void drop_of_other_type(const json_t *live, const json_t *service, json_t *spec)
{
    static const struct {
        const char *name;
        bool (*has)(const json_t *service); /* whether its type has the field */
    } fields[] = {
        {"internalTrafficPolicy", is_in_cluster},
        {"externalTrafficPolicy", is_accessible},
        {"allocateLoadBalancerNodePorts", is_balanced},
        {"loadBalancerClass", is_balanced},
        {"healthCheckNodePort", is_checked},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const json_t *value = json_object_get(spec, fields[i].name);
        const json_t *before = json_at(live, "spec", fields[i].name);
        if (fields[i].has(live) && !fields[i].has(service) && value && before && json_equal(value, before))
            json_object_del(spec, fields[i].name);
    }
}

static int allocate_health_port(struct api_call *call, const json_t *service, json_t *spec)
{
    if (!is_checked(service) || json_int_or(0, spec, "healthCheckNodePort"))
        return 0;
    int64_t live = json_int_or(0, call->live, "spec", "healthCheckNodePort");
    if (live)
        json_set_int(spec, "healthCheckNodePort", live);
    return live ? 0 : choose_port(call, spec, "healthCheckNodePort");
}

int allocate_service(struct api_call *call, json_t *service)
{
    call->release = allocate_release;
    json_t *spec = json_object_ensure(service, "spec");
    if (call->live)
        drop_of_other_type(call->live, service, spec);
    int rc = allocate_ip(call, service, spec);
    if (!rc)
        rc = allocate_ports(call, service, spec);
    return rc ? rc : allocate_health_port(call, service, spec);
}
