/*
 * Lets pods and the host reach the built-in ingress at a node's ExternalIP, as they reach a load balancer
 * there, also behind a router without hairpin NAT; see ruleset.h.
 */
#include "proxy/ruleset.h"

#include "codec/json.h"

#include <string.h>

/* Every ingress serves all routes, so this node's own is taken where it has the port. That of a node behind
 * the tunnel can be reached only at its ExternalIP. */
static void add_node(json_t *t, const struct ruleset_scope *s, const struct proxy_model *m, const char *name)
{
    const json_t *node = json_at(m->nodes, name), *own = json_at(m->nodes, s->options->node_name);
    const json_t *ports = json_at(node, "ingressPorts");
    const char *outer = proxy_model_ip(node, "outer", s->family);
    for (size_t i = 0; outer && i < json_array_size(ports); i++) {
        int port = (int)json_int_or(0, json_array_get(ports, i), "port");
        const json_t *target = proxy_model_has_ingress(own, port) ? own
                               : json_bool_at(m->far, name)       ? NULL
                                                                  : node;
        const char *inner = proxy_model_ip(target, "inner", s->family);
        char chain[TABLE_NAME_MAX];
        if (!inner || !strcmp(inner, outer) || ip_is_loopback(inner))
            continue;
        table_name(chain, "ingress", "%s", inner);
        table_chain(t, chain, NULL);
        table_rule(t, chain, "dnat %s to %s", s->ip, inner);
        table_element(t, "ingress_ips", chain, "%s . %d", outer, port);
    }
}

void ruleset_add_ingress(json_t *table, const struct ruleset_scope *scope, const struct proxy_model *m)
{
    const char *name;
    json_t *node;
    json_object_foreach(m->nodes, name, node) add_node(table, scope, m, name);
}
