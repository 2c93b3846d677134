/* See blocked.h. */
#include "ingress/blocked.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/gateway/addresses.h"
#include "ingress/subject.h"

/* ---- Ingresses and Traefik's kinds ---- */

static bool is_open(const struct ingress_world *world, int port)
{
    const char *name;
    const json_t *node;
    json_object_foreach(world->objects[INGRESS_NODES], name, node)
    {
        if (gateway_sockets_have(kube_annotation(node, NETWORK_INGRESS_PORTS), port))
            return true;
    }
    return false;
}

/* ports: those of an IngressRouteTCP. */
static bool are_open(const struct ingress_world *world, const json_t *ports)
{
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (!is_open(world, (int)json_integer_value(json_array_get(ports, i))))
            return false;
    return true;
}

/* Closed ports do not count for an Ingress: another controller may have both them and the Ingress. */
static void add_carried(json_t *blocked, const struct ingress_plan *plan, const struct ingress_world *world)
{
    const bool has_http = is_open(world, INGRESS_HTTP_PORT) || is_open(world, INGRESS_HTTPS_PORT);
    const char *subject;
    const json_t *carried;
    json_object_foreach(plan->carried, subject, carried)
    {
        const json_t *ports = json_object_get(plan->ports, subject);
        const bool lacks_part = json_object_get(plan->incomplete, subject);
        const bool is_ingress = json_object_get(world->objects[INGRESS_INGRESSES], subject);
        if (is_ingress ? json_is_true(carried) && lacks_part
                       : !json_is_true(carried) || lacks_part || !(ports ? are_open(world, ports) : has_http))
            json_object_set_new(blocked, subject, json_true());
    }
}

/* ---- the Gateway API ---- */

static void add(json_t *blocked, enum ingress_kind kind, const char *key)
{
    mem_auto char *subject = ingress_subject(kind, key);
    json_object_set_new(blocked, subject, json_true());
}

static bool is_served(const struct gateway *gateway)
{
    for (size_t i = 0; i < gateway->listener_count; i++)
        if (!gateway_listener_is_valid(&gateway->listeners[i]))
            return false;
    return !gateway->refused.reason;
}

/* parents: the entries of a route's status. */
static bool is_accepted(const json_t *parents)
{
    const json_t *parent, *condition;
    size_t i, k;
    json_array_foreach(parents, i, parent)
    {
        json_array_foreach(json_at(parent, "conditions"), k, condition)
        {
            const bool holds = !strcmp(json_str_or_empty(condition, "status"), "True");
            if (holds == !strcmp(json_str_or_empty(condition, "type"), "PartiallyInvalid"))
                return false;
        }
    }
    return true;
}

static void add_gateways(json_t *blocked, const struct gateway_plan *plan)
{
    char own[KUBE_KEY_MAX];
    const char *key;
    const json_t *parents;
    for (size_t i = 0; i < plan->count; i++) {
        kube_key(own, plan->gateways[i].object);
        if (!is_served(&plan->gateways[i]))
            add(blocked, INGRESS_GATEWAYS, own);
    }
    for (int kind = 0; kind < GATEWAY_ROUTE_KINDS; kind++) {
        json_object_foreach(plan->parents[kind], key, parents)
        {
            if (!is_accepted(parents))
                add(blocked, INGRESS_HTTP_ROUTES + kind, key);
        }
    }
}

json_t *ingress_find_blocked(const struct ingress_plan *plan, const struct ingress_world *world)
{
    json_t *blocked = json_object();
    add_carried(blocked, plan, world);
    add_gateways(blocked, &plan->gateway);
    return blocked;
}
