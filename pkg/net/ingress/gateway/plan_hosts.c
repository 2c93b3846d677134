/*
 * What each hostname gets at each socket: its listener, the groups of routes, and a certificate. See
 * plan_internal.h. A request goes by the most specific of these hostnames that covers its host. At the nodes'
 * ports 80 and 443, what an Ingress has named stays with the Ingress.
 */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"

#include <stdio.h>

static json_t *socket_of(const struct gateway_planning *g, int socket)
{
    mem_auto char *name = mem_printf("%d", socket);
    return json_object_get(g->base->plan->sockets, name);
}

/* A new array of what a listener's routes have for a hostname, the most specific first. */
static json_t *groups_for(const struct gateway_listener *l, const char *hostname)
{
    char name[HOSTNAME_MAX + 1];
    json_t *groups = json_array();
    snprintf(name, sizeof(name), "%s", hostname);
    do
        json_array_append(groups, json_object_get(l->groups, name));
    while (hostname_widen(name));
    return groups;
}

static bool is_of_ingress(const struct gateway_planning *g, const char *host)
{
    const json_t *hosts = g->base->plan->claims.of[CLAIM_HOST];
    mem_auto char *wildcard = planning_wildcard_of(host);
    return *host && (json_object_get(hosts, host) || (wildcard && json_object_get(hosts, wildcard)));
}

static void add_host(struct gateway_planning *g, const struct gateway_listener *l, const char *hostname)
{
    if (gateway_listener_for(g, l->socket, hostname) != l)
        return;
    mem_auto char *key = mem_printf("%s:%d", hostname, l->socket);
    json_auto_t *groups = groups_for(l, hostname);
    buf_auto struct buf value = BUF_INIT;
    const bool passes = l->protocol == GATEWAY_TLS;
    if (json_bool_at(socket_of(g, l->socket), "passthrough")) {
        const bool terminates = !passes || (!gateway_uses_service(l) && is_of_ingress(g, hostname));
        const char *target = json_string_value(json_array_get(groups, 0));
        if (terminates || target || gateway_uses_service(l))
            json_set_str(g->base->plan->server_names, key, terminates ? ROUTING_TERMINATE : target ?: ROUTING_INVALID);
    }
    buf_printf(&value, "%zu:/", l->number);
    for (size_t i = 0; !passes && i < json_array_size(groups); i++)
        buf_printf(&value, "%d/", (int)json_integer_value(json_array_get(groups, i)));
    json_set_str(g->plan->hosts, key, value.data);
    if (!passes && json_array_size(groups) > g->plan->depth)
        g->plan->depth = json_array_size(groups);
}

static void add_hosts(struct gateway_planning *g, const struct gateway_listener *l)
{
    const char *hostname;
    const json_t *group;
    add_host(g, l, l->hostname);
    json_object_foreach(l->groups, hostname, group) add_host(g, l, hostname);
}

static void keep_ingress_hosts(struct gateway_planning *g)
{
    const char *host;
    const json_t *owner;
    if (!json_bool_at(socket_of(g, INGRESS_HTTPS_PORT), "passthrough"))
        return;
    json_object_foreach(g->base->plan->claims.of[CLAIM_HOST], host, owner)
    {
        mem_auto char *key = mem_printf("%s:%d", host, INGRESS_HTTPS_PORT);
        if (*host && hostname_is_valid(host))
            json_set_str(g->base->plan->server_names, key, ROUTING_TERMINATE);
    }
}

/* ---- certificates ---- */

static void offer(struct gateway_planning *g, const struct gateway_listener *l, const char *host,
                  const char *secret, bool wildcards)
{
    json_t *pem = json_at(l->certificates, secret, "pem"), *socket = socket_of(g, l->socket);
    if (!*host || (*host == '*') != wildcards || !hostname_is_valid(host) ||
        gateway_listener_for(g, l->socket, host) != l)
        return;
    if (!gateway_uses_service(l)) {
        planning_offer_certificate(g->base, host, secret, pem);
    } else if (planning_first_time(json_object_ensure(socket, "secured"), host)) {
        json_t *certificate = json_object_ensure(json_object_ensure(socket, "certificates"), secret);
        json_object_set(certificate, "pem", pem);
        json_array_ensure(json_object_ensure(certificate, "hosts"), host);
    }
}

/* A host gets the first certificate that names it, and else the listener's first. */
static void add_certificates(struct gateway_planning *g, const struct gateway_listener *l, bool wildcards)
{
    mem_auto char *wildcard = planning_wildcard_of(l->hostname);
    const char *first = json_object_iter_key(json_object_iter(l->certificates)), *secret;
    const json_t *certificate, *name;
    size_t i;
    kube_key(g->base->key, l->gateway->object);
    json_object_foreach(l->certificates, secret, certificate)
    {
        json_array_foreach(json_at(certificate, "names"), i, name)
        {
            const char *host = json_or_empty_(name);
            offer(g, l, wildcard && !strcmp(host, wildcard) ? l->hostname : host, secret, wildcards);
        }
    }
    offer(g, l, l->hostname, first, wildcards);
    if (!*l->hostname && gateway_uses_service(l))
        json_object_set(socket_of(g, l->socket), "pem", json_at(l->certificates, first, "pem"));
}

/* Wildcards come last, so that they know which hosts have another certificate. */
void gateway_finish_hosts(struct gateway_planning *g)
{
    for (int wildcards = 0; wildcards <= 1; wildcards++) {
        for (const struct gateway *w = g->plan->gateways; w < g->plan->gateways + g->plan->count; w++) {
            for (size_t i = 0; i < w->listener_count; i++) {
                const struct gateway_listener *l = &w->listeners[i];
                if (l->socket && !wildcards)
                    add_hosts(g, l);
                if (l->socket && json_object_size(l->certificates))
                    add_certificates(g, l, wildcards);
            }
        }
    }
    keep_ingress_hosts(g);
}
