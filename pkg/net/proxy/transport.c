/* See transport.h. */
#include "proxy/transport.h"

#include "base/mem.h"
#include "base/neighbour.h"
#include "base/ports.h"
#include "codec/json.h"
#include "proxy/host_settings.h"
#include "proxy/wireguard.h"

#include <net/ethernet.h>
#include <string.h>

struct transport {
    const struct proxy_options *options;
    struct paths *paths;
    enum ip_family family; /* of this node's first address */
    int mtu;
    const char *device; /* NULL: WireGuard is not used, and the rest is NULL too */
    struct wireguard *wireguard;
    json_t *keys, *peers; /* wireguard_nodes, wireguard_peers */
    json_t *working;      /* those of keys whose routes it takes */
};

static void replace(json_t **place, json_t *value)
{
    json_decref(*place);
    *place = value;
}

/* Of a node that was not connected since the start, its address has to tell. */
static json_t *find_far(const struct transport *t, const struct proxy_model *m)
{
    json_auto_t *told = t->options->far_nodes(t->options->arg);
    json_t *far = json_object(), *value;
    const char *name;
    json_object_foreach(m->nodes, name, value)
    {
        if ((t->device || json_at(value, "wireguard")) && strcmp(name, t->options->node_name) != 0)
            json_object_set_new(far, name, json_false());
    }
    json_object_foreach(told, name, value)
    {
        const char *address = proxy_model_ip(json_at(m->nodes, name), "inner", t->family);
        if (json_is_true(value) || (address && !neighbour_at(address)))
            json_object_set_new(far, name, json_true());
    }
    return far;
}

/* A route that an earlier process has left stays until it fails, so a restart interrupts nothing. */
static json_t *to_probe(const struct transport *t, const struct proxy_model *m, const json_t *far)
{
    json_t *probed = json_object(), *node;
    const char *name;
    json_object_foreach(m->nodes, name, node)
    {
        const char *key = json_str(t->keys, name);
        if (key || !json_at(far, name))
            json_object_set_new(probed, name, json_boolean(!key || wireguard_had_session(t->wireguard, key)));
    }
    return probed;
}

static char *describe_fallbacks(const struct transport *t, const struct proxy_model *m,
                                const json_t *tunnelled)
{
    buf_auto struct buf failed = BUF_INIT, keyless = BUF_INIT;
    const char *name;
    json_t *node;
    json_object_foreach(m->nodes, name, node)
    {
        if (json_bool_at(tunnelled, name))
            buf_printf(&failed, " %s", name);
        else if (t->device && json_at(m->far, name) && !json_at(t->keys, name) &&
                 json_bool_at(node, "allWays"))
            buf_printf(&keyless, " %s", name);
    }
    if (failed.len)
        return mem_printf("%s, so they go through the slower tunnel to these nodes:%s",
                          t->device ? "the packets of pods do not arrive by WireGuard, on UDP port 51820"
                                    : "the network drops packets between pods, or those of full size",
                          buf_str(&failed));
    return keyless.len ? mem_printf("pods use the slower tunnel to these nodes, which lack `flannel-backend: "
                                    "wireguard-native` or a key of their own:%s",
                                    buf_str(&keyless))
                       : NULL;
}

char *transport_choose(struct transport *t, struct proxy_model *m)
{
    json_t *far = find_far(t, m), *value;
    const char *name;
    if (t->device)
        replace(&t->keys, wireguard_nodes(m, t->options->node_name));
    replace(&t->working, json_copy(t->keys));
    json_auto_t *probed = to_probe(t, m, far);
    json_auto_t *tunnelled = paths_follow(t->paths, m, probed, t->device, (size_t)t->mtu);
    json_object_foreach(tunnelled, name, value)
    {
        json_object_del(t->working, name);
        if (!json_at(far, name))
            json_object_set_new(far, name, json_true());
    }
    proxy_model_far(m, far);
    return describe_fallbacks(t, m, tunnelled);
}

/* What has no route of its own would leave by the default route, in plain text. The tunnel drops it instead.
 */
static void add_catch_all(struct routes *routes, const char *cluster_cidr)
{
    struct pod_ranges ranges;
    if (!pod_ranges_parse(&ranges, cluster_cidr))
        return;
    for (const struct ip_pair *range = ranges.items; range < ranges.items + ranges.count; range++)
        for (size_t i = 0; i < range->count; i++)
            routes_add(routes, &(struct route){.kind = ROUTE_FAR, .network = range->items[i]});
}

void transport_plan(struct transport *t, const struct proxy_model *m, struct routes *routes,
                    const struct far_networks *far)
{
    if (!t->device)
        return;
    replace(&t->peers, wireguard_peers(m, t->keys, far, t->family));
    if (far->count)
        add_catch_all(routes, t->options->cluster_cidr);
}

int transport_apply(struct transport *t, struct routes *routes, const struct far_networks *far,
                    struct err *err)
{
    if (!t->device)
        return 0;
    if (wireguard_apply(t->wireguard, t->peers, err))
        return err_wrap(err, "the traffic of pods goes through the slower tunnel instead of WireGuard");
    wireguard_take_routes(routes, far, t->working);
    return 0;
}

struct transport *transport_new(const struct proxy_options *options, struct paths *paths, const char *device)
{
    struct transport *t = mem_alloc(sizeof(*t));
    struct ip_pair own = {0};
    ip_pair_parse(&own, options->node_ips);
    *t = (struct transport){options, paths, own.items[0].family,
                            .mtu = host_pod_mtu(options->node_ips, options->cluster_cidr) ?: ETH_DATA_LEN};
    if (options->wireguard) {
        t->mtu = wireguard_mtu(t->mtu);
        t->device = device;
        t->wireguard = wireguard_new(device, options->data_dir, t->mtu, PORT_WIREGUARD);
    }
    return t;
}

void transport_free(struct transport *t)
{
    wireguard_free(t->wireguard);
    json_decref(t->keys);
    json_decref(t->peers);
    json_decref(t->working);
    free(t);
}
