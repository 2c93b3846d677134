/* Computes the peers and routes of the WireGuard device; see wireguard.h. */
#include "proxy/wireguard.h"

#include "codec/json.h"

#include <string.h>

#define KEEPALIVE_S 25 /* shorter than the timeout of a NAT */

json_t *wireguard_nodes(const struct proxy_model *m, const char *node_name)
{
    json_auto_t *claims = json_object();
    json_t *nodes = json_object(), *node;
    const char *name, *key;
    json_object_foreach(m->nodes, name, node)
    {
        if ((key = json_str(node, "wireguard")))
            json_set_int(claims, key, json_int_or(0, claims, key) + 1);
    }
    json_object_foreach(m->nodes, name, node)
    {
        if ((key = json_str(node, "wireguard")) && json_int_or(0, claims, key) == 1 &&
            strcmp(name, node_name) != 0)
            json_set_str(nodes, name, key);
    }
    return nodes;
}

/* A node outside this subnet may be behind NAT. Then its own packets tell the kernel where it is. */
static json_t *peer_of(const struct proxy_model *m, const char *name, enum ip_family family)
{
    const json_t *node = json_at(m->nodes, name);
    bool is_remote = json_bool_at(m->far, name);
    const char *outer = is_remote ? proxy_model_ip(node, "outer", family) : NULL;
    return json_pack("{ss* si s[]}", "endpoint", outer ?: proxy_model_ip(node, "inner", family), "keepalive",
                     is_remote && !json_bool_at(node, "metered") ? KEEPALIVE_S : 0, "networks");
}

json_t *wireguard_peers(const struct proxy_model *m, const json_t *nodes, const struct far_networks *far,
                        enum ip_family family)
{
    json_t *peers = json_object();
    for (const struct far_network *f = far->items; f < far->items + far->count; f++) {
        const char *key = json_str(nodes, f->node);
        char text[IP_TEXT_MAX];
        if (!key)
            continue;
        if (!json_at(peers, key))
            json_object_set_new(peers, key, peer_of(m, f->node, family));
        json_array_append_new(json_at(peers, key, "networks"),
                              json_string(ip_print_network(text, &f->network)));
    }
    return peers;
}

void wireguard_take_routes(struct routes *routes, const struct far_networks *far, const json_t *nodes)
{
    for (const struct far_network *f = far->items; f < far->items + far->count; f++) {
        if (!json_at(nodes, f->node))
            continue;
        for (struct route *route = routes->items; route < routes->items + routes->count; route++)
            if (route->kind == ROUTE_FAR && !memcmp(&route->network, &f->network, sizeof(f->network)))
                route->kind = ROUTE_WIREGUARD;
    }
}
