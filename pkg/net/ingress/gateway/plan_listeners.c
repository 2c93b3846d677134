/* Which Gateways and listeners are accepted, and on which sockets they are served. See plan_internal.h. */
#include "ingress/gateway/plan_internal.h"

#include "base/ip.h"
#include "base/mem.h"
#include "ingress/gateway/addresses.h"
#include "ingress/gateway/service.h"
#include "ingress/mirror.h"
#include "quarantine/quarantine.h"

#include <stdio.h>

#define LISTENER_BYTES (16 << 10)
#define SHARED_SOCKETS 2
#define NAMESPACE_SOCKETS_MAX 64

/* ---- a listener by itself ---- */

static void read_protocol(struct gateway_listener *l)
{
    const char *protocol = json_str_or_empty(l->spec, "protocol");
    const bool passes = !strcmp(json_str_or_empty(l->spec, "tls", "mode"), "Passthrough");
    l->protocol = GATEWAY_UNSUPPORTED;
    if (!strcmp(protocol, "HTTP"))
        l->protocol = GATEWAY_HTTP;
    else if (!strcmp(protocol, "HTTPS") && !passes)
        l->protocol = GATEWAY_HTTPS;
    else if (!strcmp(protocol, "TLS") && passes)
        l->protocol = GATEWAY_TLS;
    else if (!strcmp(protocol, "HTTPS") || !strcmp(protocol, "TLS"))
        gateway_problem_set(&l->refused, "UnsupportedValue",
                            "tls.mode must be Terminate for the protocol HTTPS, and Passthrough for TLS");
    else
        gateway_problem_set(&l->refused, "UnsupportedProtocol",
                            "the protocol must be HTTP, HTTPS or TLS; for others, use a Service of type "
                            "LoadBalancer");
}

static unsigned kind_bit(const json_t *kind)
{
    for (unsigned i = 0; i < GATEWAY_ROUTE_KINDS; i++)
        if (!strcmp(json_str_or_empty(kind, "kind"), gateway_route_kinds[i]) &&
            !strcmp(json_str(kind, "group") ?: GATEWAY_GROUP, GATEWAY_GROUP))
            return 1U << i;
    return 0;
}

static void read_allowed_routes(struct gateway_listener *l)
{
    static const unsigned possible[] = {[GATEWAY_HTTP] = 3, [GATEWAY_HTTPS] = 3, [GATEWAY_TLS] = 4, 0};
    const json_t *allowed = json_at(l->spec, "allowedRoutes"), *kind;
    struct err err;
    size_t i;
    l->route_kinds = json_array_size(json_at(allowed, "kinds")) ? 0 : possible[l->protocol];
    json_array_foreach(json_at(allowed, "kinds"), i, kind)
    {
        l->route_kinds |= kind_bit(kind) & possible[l->protocol];
        if (!(kind_bit(kind) & possible[l->protocol]))
            gateway_problem_set(&l->unresolved, "InvalidRouteKinds", "this listener cannot serve the kind %s",
                                json_str_or_empty(kind, "kind"));
    }
    if (!strcmp(json_str_or_empty(allowed, "namespaces", "from"), "Selector") &&
        selector_from_object(&l->namespaces, json_at(allowed, "namespaces", "selector"), &err))
        gateway_problem_set(&l->refused, "UnsupportedValue", "allowedRoutes.namespaces.selector: %s",
                            err.message);
}

static bool read_certificate(struct gateway_planning *g, struct gateway_listener *l, const json_t *ref)
{
    const json_t *gateway = l->gateway->object;
    const char *namespace = json_str(ref, "namespace") ?: kube_namespace(gateway),
               *name = json_str_or_empty(ref, "name");
    mem_auto char *key = mem_printf("%s/%s", namespace, name);
    const json_t *found = NULL;
    struct err err;
    if (*json_str_or_empty(ref, "group") || strcmp(json_str(ref, "kind") ?: "Secret", "Secret") != 0)
        gateway_problem_set(&l->unresolved, "InvalidCertificateRef", "only a Secret can be a certificate");
    else if (!gateway_may_refer(g, gateway, "Gateway", "Secret", namespace, name))
        gateway_problem_set(&l->unresolved, "RefNotPermitted", "no ReferenceGrant allows the Secret %s", key);
    else if (planning_load_certificate(g->base, key, &found, &err))
        gateway_problem_set(&l->unresolved, "InvalidCertificateRef", "Secret %s: %s", key, err.message);
    return found && !json_object_set(l->certificates, key, (json_t *)found);
}

/* A listener that terminates TLS has all of its certificates, or none. */
static void read_certificates(struct gateway_planning *g, struct gateway_listener *l)
{
    const json_t *refs = json_at(l->spec, "tls", "certificateRefs");
    if (!json_array_size(refs))
        gateway_problem_set(&l->unresolved, "InvalidCertificateRef", "tls.certificateRefs is empty");
    for (size_t i = 0; i < json_array_size(refs); i++) {
        if (!read_certificate(g, l, json_array_get(refs, i))) {
            json_object_clear(l->certificates);
            return;
        }
    }
}

static bool validates_clients(const struct gateway_listener *l)
{
    const json_t *frontend = json_at(l->gateway->object, "spec", "tls", "frontend"), *entry;
    size_t i;
    json_array_foreach(json_at(frontend, "perPort"), i, entry)
    {
        if (json_int_or(0, entry, "port") == l->port)
            return json_at(entry, "tls", "validation");
    }
    return json_at(frontend, "default", "validation") || json_at(l->spec, "tls", "frontendValidation");
}

static const char *unsupported_field(const struct gateway_listener *l)
{
    if (!hostname_is_valid(l->hostname) || l->port < 1 || l->port > UINT16_MAX)
        return "this hostname or port";
    if (l->protocol == GATEWAY_HTTPS && validates_clients(l))
        return "the validation of client certificates";
    if (json_object_size(json_at(l->spec, "tls", "options")))
        return "tls.options";
    return json_at(l->spec, "filters") ? "a filter of a listener" : NULL;
}

static void read_listener(struct gateway_planning *g, struct gateway_listener *l)
{
    l->hostname = json_str_or_empty(l->spec, "hostname");
    l->port = (int)json_int_or(0, l->spec, "port");
    l->number = ++g->listener_count;
    l->certificates = json_object();
    l->groups = json_object();
    read_protocol(l);
    if (l->protocol == GATEWAY_HTTPS)
        read_certificates(g, l);
    read_allowed_routes(l);
    if (unsupported_field(l))
        gateway_problem_set(&l->refused, "UnsupportedValue", "%s is not supported", unsupported_field(l));
}

/* ---- listeners among each other ---- */

static void find_conflict(struct gateway_listener *l)
{
    const struct gateway_listener *all = l->gateway->listeners;
    for (const struct gateway_listener *other = all; other < all + l->gateway->listener_count; other++) {
        const bool same_host = !strcmp(l->hostname, other->hostname);
        const bool one_is_plain = (l->protocol == GATEWAY_HTTP) != (other->protocol == GATEWAY_HTTP);
        if (other == l || other->port != l->port || other->protocol == GATEWAY_UNSUPPORTED ||
            l->refused.reason || (!same_host && !one_is_plain))
            continue;
        l->conflicted = true;
        gateway_problem_set(
            &l->refused, l->protocol == other->protocol ? "HostnameConflict" : "ProtocolConflict",
            "it cannot share port %d with the listener %s", l->port, json_str_or_empty(other->spec, "name"));
    }
}

bool gateway_listener_is_valid(const struct gateway_listener *l)
{
    return !l->gateway->refused.reason && !l->refused.reason &&
           (l->protocol != GATEWAY_HTTPS || json_object_size(l->certificates));
}

bool gateway_uses_service(const struct gateway_listener *l)
{
    return gateway_port_needs_service(l->gateway, l->port);
}

static struct gateway_listener *listener_at(const struct gateway_planning *g, int socket,
                                            const char *hostname)
{
    mem_auto char *key = mem_printf("%s:%d", hostname, socket);
    const json_t *place = json_object_get(g->listeners, key);
    if (!place)
        return NULL;
    return &g->plan->gateways[json_integer_value(json_array_get(place, 0))]
                .listeners[json_integer_value(json_array_get(place, 1))];
}

struct gateway_listener *gateway_listener_for(const struct gateway_planning *g, int socket,
                                              const char *hostname)
{
    char name[HOSTNAME_MAX + 1];
    struct gateway_listener *found = NULL;
    snprintf(name, sizeof(name), "%s", hostname);
    do
        found = listener_at(g, socket, name);
    while (!found && hostname_widen(name));
    return found;
}

static void check_shared_port(const struct gateway_planning *g, struct gateway_listener *l)
{
    static const char advice[] = "with a load-balancer-pool, each Gateway has an address of its own";
    const struct gateway_listener *other = listener_at(g, l->port, l->hostname);
    if (g->base->world->exclusive_hosts)
        gateway_problem_set(&l->refused, "PortUnavailable",
                            "--ingress-exclusive-hosts reserves this port of the nodes for Ingresses; %s",
                            advice);
    else if ((l->protocol == GATEWAY_HTTP) != (l->port == INGRESS_HTTP_PORT))
        gateway_problem_set(&l->refused, "PortUnavailable",
                            "the nodes serve HTTP at port 80, and HTTPS and TLS at port 443; %s", advice);
    else if (other)
        gateway_problem_set(&l->refused, "PortUnavailable",
                            "the Gateway %s/%s has this hostname at this port of the nodes; %s",
                            kube_namespace(other->gateway->object), kube_name(other->gateway->object),
                            advice);
}

/* Counted before the Service has the port, or the listener would be refused and accepted in turns. */
static void check_own_port(struct gateway_planning *g, struct gateway_listener *l)
{
    mem_auto char *key = mem_printf("%s:%d", g->base->key, l->port);
    if (json_object_get(g->own_ports, key))
        return;
    if (json_object_size(g->own_ports) < GATEWAY_SOCKETS_MAX - SHARED_SOCKETS &&
        planning_charge(g->base, "sockets", 1, NAMESPACE_SOCKETS_MAX))
        json_object_set_new(g->own_ports, key, json_true());
    else
        gateway_problem_set(&l->refused, "PortUnavailable",
                            "the Gateways of this namespace, or of the cluster, have too many ports");
}

/* Two Services may have the same node port for a moment after a partition. */
static bool open_socket(struct gateway_planning *g, const struct gateway_listener *l, int socket)
{
    static const char *const flags[] = {"plain", "secure", "passthrough"};
    mem_auto char *name = mem_printf("%d", socket);
    json_t *entry = json_object_get(g->base->plan->sockets, name);
    const char *owner = gateway_uses_service(l) ? g->base->key : "";
    if (entry && strcmp(json_str_or_empty(entry, "owner"), owner) != 0)
        return false;
    entry = json_object_ensure(g->base->plan->sockets, name);
    json_set_str(entry, "owner", owner);
    json_set_int(entry, "port", l->port);
    json_object_set_new(entry, flags[l->protocol], json_true());
    return true;
}

/* One without a certificate keeps its hostname, so that a wider listener does not get its requests. */
static void place_listener(struct gateway_planning *g, struct gateway_listener *l)
{
    if (!l->refused.reason && gateway_uses_service(l))
        check_own_port(g, l);
    else if (!l->refused.reason)
        check_shared_port(g, l);
    if (l->refused.reason)
        return;
    const int socket = gateway_uses_service(l) ? gateway_node_port(l->gateway->service, l->port) : l->port;
    if (!socket || !open_socket(g, l, socket))
        return;
    mem_auto char *key = mem_printf("%s:%d", l->hostname, socket);
    l->socket = socket;
    json_object_set_new(
        g->listeners, key,
        json_pack("[ii]", (int)(l->gateway - g->plan->gateways), (int)(l - l->gateway->listeners)));
}

/* ---- the Gateway ---- */

static void check_gateway(const struct gateway_planning *g, struct gateway *gateway)
{
    const json_t *spec = json_at(gateway->object, "spec"), *address;
    const json_t *class = json_object_get(g->base->world->objects[INGRESS_GATEWAY_CLASSES],
                                          json_str_or_empty(spec, "gatewayClassName"));
    struct ip ip;
    size_t i;
    if (json_at(class, "spec", "parametersRef") || json_at(spec, "infrastructure", "parametersRef"))
        gateway_problem_set(&gateway->refused, "InvalidParameters",
                            "neither a Gateway nor its class can have a parametersRef");
    json_array_foreach(json_at(spec, "addresses"), i, address)
    {
        if (strcmp(json_str(address, "type") ?: "IPAddress", "IPAddress") != 0 ||
            (*json_str_or_empty(address, "value") && !ip_parse(&ip, json_str(address, "value"))) ||
            json_at(address, "routability"))
            gateway_problem_set(&gateway->refused, "UnsupportedAddress",
                                "spec.addresses[%zu] must be an IP address, without other requirements", i);
    }
    if (json_at(spec, "tls", "backend", "clientCertificateRef"))
        gateway_problem_set(&gateway->refused, "Invalid", "spec.tls.backend is not supported");
}

static void add_listeners(struct gateway_planning *g, struct gateway *gateway)
{
    const json_t *specs = json_at(gateway->object, "spec", "listeners");
    const size_t count = json_array_size(specs);
    if (!planning_charge(g->base, "served", (int64_t)count * LISTENER_BYTES, g->base->limit)) {
        gateway_problem_set(&gateway->refused, "TooLarge",
                            "the Ingresses, Gateways and routes of this namespace exceed their limit");
        return;
    }
    gateway->listeners = mem_calloc(count + 1, sizeof(*gateway->listeners));
    gateway->listener_count = count;
    for (size_t i = 0; i < count; i++) {
        gateway->listeners[i] = (struct gateway_listener){gateway, .spec = json_array_get(specs, i)};
        read_listener(g, &gateway->listeners[i]);
    }
    for (size_t i = 0; i < count; i++)
        find_conflict(&gateway->listeners[i]);
    for (size_t i = 0; i < count && !gateway->refused.reason; i++)
        place_listener(g, &gateway->listeners[i]);
}

void gateway_add(struct gateway_planning *g, const json_t *object)
{
    struct planning *p = g->base;
    struct gateway *gateway = &g->plan->gateways[g->plan->count];
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){
        "ingress controller", ingress_resource_of(INGRESS_GATEWAYS), .object = object});
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    planning_take_up(p, INGRESS_GATEWAYS, object);
    json_set_int(g->gateways, key, (int64_t)g->plan->count++);
    gateway->object = object;
    gateway->service_name = gateway_service_name(object);
    const json_t *service = planning_use(p, INGRESS_SERVICES, gateway->service_name);
    gateway->service = kube_controlled_by(service, kube_uid(object)) ? service : NULL;
    gateway->own_address = gateway_has_own_address(p->world, object);
    if (mark.refused) {
        gateway_problem_set(&gateway->refused, "Invalid", "it is in quarantine");
        return;
    }

    if (planning_is_rejected(p))
        gateway_problem_set(&gateway->refused, "Invalid", GATEWAY_REJECTED);
    check_gateway(g, gateway);
    add_listeners(g, gateway);
}
