/* See status.h. */
#include "ingress/gateway/status.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/address_pool.h"
#include "ingress/gateway/addresses.h"
#include "object/condition.h"

#define ADDRESSES_MAX 16
#define PARENTS_MAX 32

/* In the order of their names. The conformance suite runs the tests of these. */
static const char *const features[] = {
    "GRPCRoute",
    "GRPCRouteNamedRouteRule",
    "GRPCRouteRequestHeaderModifier",
    "Gateway",
    "GatewayAddressEmpty",
    "GatewayHTTPListenerIsolation",
    "GatewayHTTPSListenerDetectMisdirectedRequests",
    "GatewayInfrastructure",
    "GatewayPort8080",
    "GatewayRouteHostnameIntersectionPrecedence",
    "GatewayStaticAddresses",
    "HTTPRoute",
    "HTTPRoute303RedirectStatusCode",
    "HTTPRoute307RedirectStatusCode",
    "HTTPRoute308RedirectStatusCode",
    "HTTPRouteBackendProtocolH2C",
    "HTTPRouteBackendProtocolWebSocket",
    "HTTPRouteBackendRequestHeaderModification",
    "HTTPRouteBackendTimeout",
    "HTTPRouteBackendURLRewrite",
    "HTTPRouteCORS",
    "HTTPRouteDestinationPortMatching",
    "HTTPRouteHostRewrite",
    "HTTPRouteMethodMatching",
    "HTTPRouteNamedRouteRule",
    "HTTPRouteParentRefPort",
    "HTTPRoutePathRedirect",
    "HTTPRoutePathRewrite",
    "HTTPRoutePortRedirect",
    "HTTPRouteQueryParamMatching",
    "HTTPRouteRequestTimeout",
    "HTTPRouteResponseHeaderModification",
    "HTTPRouteSchemeRedirect",
    "ReferenceGrant",
    "TLSRoute",
};

/* ---- conditions ---- */

static json_t *find(const json_t *list, const char *member, const json_t *value)
{
    json_t *item;
    size_t i;
    json_array_foreach(list, i, item)
    {
        if (json_equal(json_object_get(item, member), value))
            return item;
    }
    return NULL;
}

static void add_unless(json_t *conditions, const char *type, const struct gateway_problem *problem)
{
    gateway_add_condition(conditions, type, !problem->reason, problem->reason ?: type, problem->message);
}

/* Ours with their times, followed by those of other controllers. A new array. */
static json_t *merged(const json_t *ours, const json_t *before, const json_t *object, int64_t now_us)
{
    json_t *all = json_deep_copy(ours), *condition;
    size_t i;
    json_array_foreach(all, i, condition)
    {
        condition_date(condition, find(before, "type", json_at(condition, "type")), now_us);
        json_set_int(condition, "observedGeneration", json_int_or(0, object, "metadata", "generation"));
    }
    json_array_foreach(before, i, condition)
    {
        if (!find(ours, "type", json_at(condition, "type")) &&
            strcmp(json_str_or_empty(condition, "type"), "PartiallyInvalid") != 0)
            json_array_append(all, condition);
    }
    return all;
}

/* Takes the status. Members that it does not have are not compared. */
static json_t *if_changed(const json_t *object, json_t *status)
{
    const char *member;
    const json_t *value;
    json_object_foreach(status, member, value)
    {
        if (!kube_equal(json_object_get(json_at(object, "status"), member), value))
            return status;
    }
    json_decref(status);
    return NULL;
}

/* ---- classes ---- */

/* A longer list of features stays, so that nodes of two releases do not take turns. */
json_t *gateway_class_status(const json_t *class, int64_t now_us)
{
    const size_t count = sizeof(features) / sizeof(*features);
    const bool valid = !json_at(class, "spec", "parametersRef");
    json_auto_t *conditions = json_array();
    gateway_add_condition(conditions, "Accepted", valid, valid ? "Accepted" : "InvalidParameters",
                          valid ? NULL : "this controller takes no parametersRef");
    json_t *status = json_pack("{so}", "conditions",
                               merged(conditions, json_at(class, "status", "conditions"), class, now_us));
    for (size_t i = 0; i < count && json_array_size(json_at(class, "status", "supportedFeatures")) < count;
         i++)
        json_array_append_new(json_array_ensure(status, "supportedFeatures"),
                              json_pack("{ss}", "name", features[i]));
    return if_changed(class, status);
}

/* ---- Gateways ---- */

struct judging {
    const struct ingress_world *world;
    const struct gateway *gateway;
    const char *failure;
    json_t *addresses;
    int64_t now_us;
    size_t accepted, valid, programmed; /* listeners */
};

/* Why the Service of a Gateway has no address; NULL: it has one. */
static const char *service_obstacle(const struct judging *j)
{
    const json_t *service = j->gateway->service;
    const json_t *condition =
        kube_condition(service, ADDRESS_POOL_CONDITION) ?: kube_condition(service, NETWORK_BALANCED);
    if (j->failure)
        return j->failure;
    if (!strcmp(json_str_or_empty(condition, "status"), "False"))
        return json_str_or_empty(condition, "message");
    return json_array_size(json_at(service, "status", "loadBalancer", "ingress")) ? NULL
                                                                                  : "it has no address yet";
}

static void add_listener_programmed(struct judging *j, json_t *conditions, const struct gateway_listener *l)
{
    const bool valid = gateway_listener_is_valid(l);
    const char *obstacle = gateway_uses_service(l) ? service_obstacle(j) : NULL;
    json_auto_t *nodes = l->socket ? gateway_nodes(j->world, l->socket) : NULL;
    mem_auto char *message =
        obstacle ? mem_printf("Service %s: %s", j->gateway->service_name, obstacle) : NULL;
    j->valid += valid;
    if (!valid) {
        gateway_add_condition(conditions, "Programmed", false, "Invalid",
                              "the other conditions give the reason");
    } else if (obstacle || !json_array_size(nodes)) {
        gateway_add_condition(conditions, "Programmed", false, "Pending",
                              message ?: "no ready server has opened its port");
    } else {
        gateway_add_condition(conditions, "Programmed", true, "Programmed", NULL);
        j->programmed++;
    }
}

static json_t *listener_status(struct judging *j, const struct gateway_listener *l)
{
    const json_t *object = j->gateway->object;
    json_t *name = json_at(l->spec, "name"), *kinds = json_array();
    const json_t *before = find(json_at(object, "status", "listeners"), "name", name);
    json_auto_t *conditions = json_array();
    for (unsigned i = 0; i < GATEWAY_ROUTE_KINDS; i++)
        if (l->route_kinds & (1U << i))
            json_array_append_new(
                kinds, json_pack("{ss ss}", "group", GATEWAY_GROUP, "kind", gateway_route_kinds[i]));
    j->accepted += !l->refused.reason;
    add_unless(conditions, "Accepted", &l->refused);
    add_unless(conditions, "ResolvedRefs", &l->unresolved);
    gateway_add_condition(conditions, "Conflicted", l->conflicted,
                          l->conflicted ? l->refused.reason : "NoConflicts",
                          l->conflicted ? l->refused.message : NULL);
    add_listener_programmed(j, conditions, l);
    return json_pack("{sO so si so}", "name", name, "supportedKinds", kinds, "attachedRoutes",
                     l->attached_routes, "conditions",
                     merged(conditions, json_at(before, "conditions"), object, j->now_us));
}

static void add_accepted(const struct judging *j, json_t *conditions)
{
    if (j->gateway->refused.reason || j->accepted == j->gateway->listener_count)
        add_unless(conditions, "Accepted", &j->gateway->refused);
    else
        gateway_add_condition(conditions, "Accepted", j->accepted, "ListenersNotValid",
                              "some listeners are not accepted; status.listeners gives the reasons");
}

static void add_programmed(const struct judging *j, json_t *conditions)
{
    json_auto_t *requested = gateway_requested_addresses(j->gateway->object);
    const char *obstacle = j->gateway->own_address ? service_obstacle(j) : NULL;
    mem_auto char *message =
        obstacle ? mem_printf("Service %s: %s", j->gateway->service_name, obstacle) : NULL;
    const bool lacks_address = json_array_size(j->addresses) < json_array_size(requested);
    if (!j->valid)
        gateway_add_condition(conditions, "Programmed", false, "Invalid", "it has no valid listener");
    else if (obstacle)
        gateway_add_condition(conditions, "Programmed", false,
                              lacks_address ? "AddressNotUsable" : "AddressNotAssigned", message);
    else if (!j->programmed)
        gateway_add_condition(conditions, "Programmed", false, "Pending",
                              "status.listeners gives the reasons");
    else if (lacks_address)
        gateway_add_condition(conditions, "Programmed", false, "AddressNotUsable",
                              "spec.addresses must be either of a load-balancer-pool, or of the nodes");
    else
        gateway_add_condition(conditions, "Programmed", true, "Programmed", NULL);
}

json_t *gateway_status(const struct ingress_world *world, const struct gateway *gateway, const char *failure,
                       int64_t now_us)
{
    const json_t *object = gateway->object;
    json_auto_t *values = gateway_addresses(world, gateway), *conditions = json_array();
    struct judging j = {world, gateway, failure, values, .now_us = now_us};
    json_t *listeners = json_array(), *addresses = json_array();
    for (size_t i = 0; i < gateway->listener_count; i++)
        json_array_append_new(listeners, listener_status(&j, &gateway->listeners[i]));
    for (size_t i = 0; i < json_array_size(values) && i < ADDRESSES_MAX; i++)
        json_array_append_new(addresses,
                              json_pack("{ss sO}", "type", "IPAddress", "value", json_array_get(values, i)));
    add_accepted(&j, conditions);
    add_programmed(&j, conditions);
    return if_changed(object,
                      json_pack("{so so so}", "addresses", addresses, "listeners", listeners, "conditions",
                                merged(conditions, json_at(object, "status", "conditions"), object, now_us)));
}

json_t *gateway_released_status(const json_t *gateway, int64_t now_us)
{
    static const char *const types[] = {"Accepted", "Programmed"};
    const json_t *before = json_at(gateway, "status", "conditions");
    json_auto_t *conditions = json_array();
    for (size_t i = 0; i < json_array_size(before); i++)
        if (json_equal(json_at(json_array_get(before, i), "observedGeneration"),
                       json_at(gateway, "metadata", "generation")))
            return NULL;
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
        json_array_append_new(conditions, json_pack("{ss ss ss ss}", "type", types[i], "status", "Unknown",
                                                    "reason", "Pending", "message",
                                                    "the controller of its class has not taken it up"));
    return json_pack("{sn sn so}", "addresses", "listeners", "conditions",
                     merged(conditions, before, gateway, now_us));
}

/* ---- routes ---- */

/* Entries keep their places, because other controllers may keep theirs in an order. */
json_t *gateway_route_status(const json_t *route, const json_t *parents, int64_t now_us)
{
    json_auto_t *left = json_copy((json_t *)parents),
                *entries = json_copy(json_at(route, "status", "parents"));
    json_t *all = json_array(), *entry;
    size_t i;
    entries = entries ?: json_array();
    json_array_extend(entries, left);
    json_array_foreach(entries, i, entry)
    {
        size_t k = 0;
        while (k < json_array_size(left) &&
               !json_equal(json_at(json_array_get(left, k), "parentRef"), json_at(entry, "parentRef")))
            k++;
        if (strcmp(json_str_or_empty(entry, "controllerName"), GATEWAY_CONTROLLER) != 0) {
            json_array_append(all, entry);
        } else if (k < json_array_size(left)) {
            json_t *ours = json_copy(json_array_get(left, k));
            const json_t *before = entry == json_array_get(left, k) ? NULL : json_at(entry, "conditions");
            json_object_set_new(ours, "conditions",
                                merged(json_at(ours, "conditions"), before, route, now_us));
            json_array_append_new(all, ours);
            json_array_remove(left, k);
        }
    }
    while (json_array_size(all) > PARENTS_MAX)
        json_array_remove(all, PARENTS_MAX);
    return if_changed(route, json_pack("{so}", "parents", all));
}
