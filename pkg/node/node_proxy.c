/* Starts and stops the service proxy. */
#include "node/node_agent.h"

#include "base/mem.h"
#include "client/kube.h"
#include "context/internal_object.h"
#include "context/partition_config.h"
#include "cri/containerd.h"
#include "dns/dns.h"
#include "helpers/network.h"
#include "host/pod_bridge.h"
#include "ingress/ingress.h"
#include "ledger/readiness.h"
#include "node/node_vip.h"
#include "proxy/host_settings.h"

bool node_api_ready(void *arg)
{
    const struct node *node = arg;
    return ledger_readiness(node->ledger) == LEDGER_READY;
}

static json_t *peer_addresses(void *arg)
{
    const struct node *node = arg;
    return node_member_addresses(node->ledger);
}

static json_t *repair_host_ports(void *arg, const json_t *last, bool may_have_rules)
{
    const struct node *node = arg;
    return containerd_repair_ports(node->data_dir, node->pod_cidr, last, may_have_rules);
}

static json_t *pod_links(void *arg)
{
    const struct node *node = arg;
    return containerd_pod_links(node->data_dir);
}

/* In a cluster that an earlier release has created, applications may trust the addresses of the nodes. */
static uint32_t pod_network_user(void *arg)
{
    const struct node *node = arg;
    json_auto_t *settings = node->agent
                                ? uplink_state(node->agent->uplink)
                                : internal_object_get(node->ledger, PARTITION_SETTINGS,
                                                      PARTITION_SETTINGS_NAME, (uint8_t[TX_ID_SIZE]){0});
    bool applies =
        !(node->options.disabled & NODE_INGRESS) && json_bool_at(settings, SETTING_INGRESS_FROM_PODS);
    return applies ? ingress_user() : 0;
}

/* Ways back came with this kind. */
static bool sends_back(void *arg, const char *name)
{
    const struct node *node = arg;
    const struct ledger_kind kind = {kube_servicecidrs.group, kube_servicecidrs.resource};
    return !ledger_node_lacks(node->ledger, name, &kind);
}

int node_start_proxy(struct node *node, struct err *err)
{
    bool leaves_services = node->options.disabled & NODE_SERVICE_PROXY;
    bool own_bridge = node_own_network(node) && !node->options.container_runtime_endpoint;
    pod_bridge_name(node->bridge, node->data_dir);
    struct proxy_options options = {.client = node->proxy_client,
                                    .node_name = node->name,
                                    .data_dir = node->data_dir,
                                    .pod_cidr = node_own_network(node),
                                    .cluster_cidr = node->pod_ranges,
                                    .service_cidr = leaves_services ? NULL : node->service_cidr,
                                    .leaves_services = leaves_services,
                                    .api_port = node->options.port,
                                    .kubelet_port = node->options.kubelet_port,
                                    .api_address = node->address,
                                    .peer_port = node->options.peer_port,
                                    .virtual_ips = node_vip_addresses(node->vip),
                                    .dns_address = node->dns ? node->dns_address : NULL,
                                    .dns_port = node->dns_port,
                                    .node_ips = node->ips,
                                    .policies = !(node->options.disabled & NODE_POLICY),
                                    .bridge = own_bridge ? node->bridge : NULL,
                                    .pod_mtu = host_pod_mtu(node->ips, node->cluster_cidr),
                                    .repair_host_ports = own_bridge ? repair_host_ports : NULL,
                                    .pod_links = pod_links,
                                    .ingress_user = pod_network_user,
                                    .sends_back = sends_back,
                                    .api_ready = node_api_ready,
                                    .peer_addresses = peer_addresses,
                                    .far_nodes = node_far_nodes,
                                    .send_packet = node_send_packet,
                                    .probes_routes = !(node->options.disabled & NODE_TUNNEL),
                                    .wireguard = node->options.wireguard && node_own_network(node),
                                    .arg = node};
    if (node->agent)
        node_agent_adapt_proxy(&options);
    return proxy_start(&node->proxy, &options, err);
}

void node_stop_proxy(struct node *node)
{
    proxy_stop(node->proxy);
}
