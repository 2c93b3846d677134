/* Connects the pod network to the tunnel between peers; see node_internal.h. */
#include "node/node_internal.h"

#include "agents/agents.h"
#include "base/mem.h"
#include "peer/tunnel.h"
#include "proxy/proxy.h"

json_t *node_far_nodes(void *arg)
{
    const struct node *node = arg;
    struct peers *peers = node_peers_handle(node->peers);
    size_t room = node->options.disabled & NODE_TUNNEL ? 0 : peers_list(peers, NULL, 0);
    mem_auto struct peer_info *list = mem_calloc(room + 1, sizeof(*list));
    size_t count = peers_list(peers, list, room);
    json_t *far = json_object();
    for (size_t i = 0; i < count && i < room; i++)
        if (list[i].way != PEER_WAY_DIRECT)
            json_object_set_new(far, list[i].name, json_boolean(list[i].way == PEER_WAY_TUNNEL));
    if (!(node->options.disabled & NODE_TUNNEL))
        agents_add_far(api_server_agents(node->api), far);
    return far;
}

void node_send_packet(void *arg, const char *to, const void *bytes, size_t len)
{
    const struct node *node = arg;
    if (!agents_send_packet(api_server_agents(node->api), to, bytes, len))
        tunnel_send_packet(node_peers_handle(node->peers), to, bytes, len);
}

static void on_packet(void *arg, const char *from, const void *bytes, size_t len)
{
    const struct node *node = arg;
    if (node->proxy)
        proxy_receive_packet(node->proxy, from, bytes, len);
}

/* A server without pods relays the packets of agents too. */
static void on_peer_packet(void *node, const char *from, const void *bytes, size_t len)
{
    if (!agents_receive_packet(api_server_agents(((struct node *)node)->api), bytes, len))
        on_packet(node, from, bytes, len);
}

static void on_ways_changed(void *arg)
{
    const struct node *node = arg;
    if (node->proxy)
        proxy_check_routes(node->proxy);
}

void node_tunnel_start(struct node *node)
{
    tunnel_listen(node_peers_handle(node->peers),
                  &(struct tunnel_listener){node, on_peer_packet, on_ways_changed});
    agents_listen(api_server_agents(node->api), &(struct agents_listener){node, on_packet, on_ways_changed});
    if (peers_list(node_peers_handle(node->peers), NULL, 0)) /* one may have come since the proxy asked */
        on_ways_changed(node);
}

void node_tunnel_stop(struct node *node)
{
    tunnel_listen(node_peers_handle(node->peers), NULL);
    agents_listen(api_server_agents(node->api), NULL);
}
