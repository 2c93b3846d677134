/* Allocates the node ports of a Service, and its cluster IPs (allocate_address.c). */
#include "admission/allocate.h"
#include "context/call.h"
#include "context/external_call.h"

#include "base/mem.h"

#include <stdio.h>

#define ALLOCATE_TRIES 512

bool allocate_range_parse(struct allocate_range *out, const char *text)
{
    char *end;
    long first = strtol(text, &end, 10), last = *end == '-' ? strtol(end + 1, &end, 10) : 0;
    bool valid = !*end && first >= 1 && first <= last && last <= UINT16_MAX;
    *out = valid ? (struct allocate_range){(int)first, (int)last}
                 : (struct allocate_range){ALLOCATE_PORT_FIRST, ALLOCATE_PORT_LAST};
    return valid;
}

static bool type_is(const json_t *service, const char *type)
{
    const char *own = json_str_or_empty(service, "spec", "type");
    return !strcmp(*own ? own : "ClusterIP", type);
}

static const char *own_uid(const struct api_call *call)
{
    return json_str_or_empty(call->live, "metadata", "uid");
}

static int allocate_ip(struct api_call *call, json_t *service, json_t *spec)
{
    if (type_is(service, "ExternalName")) {
        static const char *const none[] = {"clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"};
        for (size_t i = 0; call->live && i < sizeof(none) / sizeof(*none); i++)
            json_object_del(spec, none[i]);
        return 0;
    }
    return allocate_addresses(call, service);
}

static int64_t node_port_of(const json_t *port)
{
    return json_int_or(0, port, "nodePort");
}

/* Whether the Service names it, for each number. The caller frees the array. */
static bool *named_ports(const json_t *spec)
{
    bool *named = mem_calloc(UINT16_MAX + 1, sizeof(*named));
    size_t i;
    const json_t *port;
    json_array_foreach(json_at(spec, "ports"), i, port) named[(uint16_t)node_port_of(port)] = true;
    named[(uint16_t)json_int_or(0, spec, "healthCheckNodePort")] = true;
    return named;
}

/* A port for which the client names no node port keeps that of the live port with its name, whatever else has
 * changed, unless the client wants the number for another one now. */
static void keep_node_ports(const struct api_call *call, json_t *spec)
{
    mem_auto bool *asked = named_ports(spec);
    json_auto_t *by_name = json_object();
    size_t i;
    json_t *ports = json_object_get(spec, "ports"), *port;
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

/* held: the Service has the number already. */
static int take_port(struct api_call *call, const json_t *service, const char *field, int64_t node_port,
                     bool held)
{
    const char *name = json_str_or_empty(service, "metadata", "name");
    struct allocate_range range;
    allocate_range_parse(&range, call->server->node_port_range);
    if (!held && (node_port < range.first || node_port > range.last))
        return call_invalid_field(
            call, name, "FieldValueInvalid", field,
            "Invalid value: %lld: provided port is not in the valid range. The range of valid "
            "ports is %d-%d",
            (long long)node_port, range.first, range.last);
    if (held || reserve_port(call, node_port))
        return 0;
    return call_invalid_field(call, name, "FieldValueInvalid", field,
                              "Invalid value: %lld: provided port is already allocated",
                              (long long)node_port);
}

/* Puts a free node port into the member. Those that the Service names itself would count as free. */
static int choose_port(struct api_call *call, const bool *named, json_t *object, const char *member)
{
    struct allocate_range range;
    allocate_range_parse(&range, call->server->node_port_range);
    /* Outside the default range, a port may be one that the host serves, such as that of SSH. */
    if (range.first <= ALLOCATE_PORT_FIRST && range.last >= ALLOCATE_PORT_LAST)
        range = (struct allocate_range){ALLOCATE_PORT_FIRST, ALLOCATE_PORT_LAST};
    for (int i = 0; i < ALLOCATE_TRIES; i++) {
        int64_t number = range.first + call_draw(call, (uint32_t)(range.last - range.first + 1));
        if (!named[number] && reserve_port(call, number)) {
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
    bool by_default = wanted && !json_is_false(json_object_get(spec, "allocateLoadBalancerNodePorts"));
    if (by_default)
        keep_node_ports(call, spec);
    mem_auto bool *named = named_ports(spec);
    named[(uint16_t)json_int_or(0, call->live, "spec", "healthCheckNodePort")] = true; /* it may be kept */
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
        if (!number && !by_default)
            continue;
        mem_auto char *field = mem_printf("spec.ports[%zu].nodePort", i);
        bool held = live_has(call, number) || shared_within(ports, i, number);
        int rc = number ? take_port(call, service, field, number, held)
                        : choose_port(call, named, port, "nodePort");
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
    if (!is_checked(service))
        return 0;
    int64_t asked = json_int_or(0, spec, "healthCheckNodePort");
    int64_t live = json_int_or(0, call->live, "spec", "healthCheckNodePort");
    if (asked)
        return asked == live ? 0 : take_port(call, service, "spec.healthCheckNodePort", asked, false);
    if (live) {
        json_set_int(spec, "healthCheckNodePort", live);
        return 0;
    }
    mem_auto bool *named = named_ports(spec);
    return choose_port(call, named, spec, "healthCheckNodePort");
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
