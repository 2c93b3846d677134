/* Starts the node's own containerd, or checks that of the host. */
#include "node/node_agent.h"

#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "cri/containerd.h"
#include "cri/external.h"
#include "host/pod_bridge.h"
#include "kubelet/node/pod_network.h"
#include "proxy/host_settings.h"
#include "pki/rotation.h"

#include <string.h>

/* The node's part of the pods' network is the chain's to give. */
int node_claim_pod_network(struct node *node, struct err *err)
{
    memcpy(node->seal_key, pki_seal_key(node->pki), sizeof(node->seal_key));
    node->key_generation = pki_generation(node->pki);
    return node_await_acceptance(node, err)
               ?: pod_network_claim(node->pod_cidr, node_client(node, "system:katena", RIGHTS_OF_ADMIN),
                                    node->name, node->pod_ranges, &node->options.registration, err);
}

const char *node_own_network(const struct node *node)
{
    return node->options.disabled & NODE_NETWORK ? NULL : node->pod_cidr;
}

static char *seal_key_path(const struct node *node)
{
    return node->agent ? mem_strdup(node->agent->key_file) : mem_printf("%s/pki/seal.key", node->data_dir);
}

static struct containerd_options containerd_wanted(const struct node *node, const char *bridge,
                                                   const char *seal_key_file)
{
    return (struct containerd_options){.data_dir = node->data_dir,
                                       .pod_cidr = node_own_network(node),
                                       .bridge = bridge,
                                       .mtu = host_pod_mtu(node->ips, node->cluster_cidr),
                                       .seal_key_file = seal_key_file,
                                       .registries = node->options.registries,
                                       .selinux = node->options.selinux,
                                       .ahead = node->containerd_ahead};
}

void node_start_runtime_ahead(struct node *node)
{
    if (node->options.control_plane_only || node->options.container_runtime_endpoint)
        return;
    char *seal_key_file mem_auto = seal_key_path(node);
    const struct containerd_options options = containerd_wanted(node, NULL, seal_key_file);
    node->containerd_ahead = containerd_start_ahead(&options);
    node->ends_containerd = node->containerd_ahead != 0;
}

void node_end_runtime_ahead(struct node *node)
{
    containerd_end_ahead(node->containerd_ahead);
    if (node->ends_containerd)
        containerd_end_if_unused(node->data_dir);
    node->containerd_ahead = 0;
    node->ends_containerd = false;
}

/* Where the node's own interface is in it, the node starts, and reports the overlap (proxy/host_plan.h). */
static int check_pod_cidr(const struct node *node, const char *bridge, struct err *err)
{
    host_state_auto struct host_state host;
    struct ip_pair networks, own;
    host_state_read(&host, &(struct err){0});
    ip_pair_parse_networks(&networks, node_own_network(node));
    ip_pair_parse(&own, node->ips);
    const struct host_link *uplink = host_link_with(&host, &own.items[0]);
    for (const struct host_ip *ip = host.addresses; ip < host.addresses + host.address_count; ip++) {
        const struct ip *network = ip_pair_find(&networks, ip->address.family);
        const struct host_link *link = host_link_at(&host, ip->interface);
        if (network && ip_within(&ip->address, network) && link && link != uplink &&
            strcmp(link->name, bridge) != 0)
            return err_set(
                err, ERR_CONFLICT,
                "the pod CIDR %s is in use: interface %s has an address in it. Stop the other cluster, "
                "or remove the interface",
                node->pod_cidr, link->name);
    }
    return 0;
}

static int start_own_containerd(struct node *node, struct err *err)
{
    char bridge[IFNAMSIZ];
    pod_bridge_name(bridge, node->data_dir);
    if (check_pod_cidr(node, bridge, err))
        return err->code;
    char *seal_key_file mem_auto = seal_key_path(node);
    const struct containerd_options options = containerd_wanted(node, bridge, seal_key_file);
    node->containerd_ahead = 0;
    node->ends_containerd = true;
    return containerd_start(&node->containerd, &options, err);
}

int node_start_runtime(struct node *node, struct err *err)
{
    const char *endpoint = node->options.container_runtime_endpoint;
    bool systemd;
    if (!endpoint)
        return start_own_containerd(node, err);
    int rc = cri_check_cgroup_driver(cri_endpoint_path(endpoint), &systemd, err);
    return rc || !systemd ? rc : pod_cgroup_use_systemd(err);
}

void node_stop_runtime(struct node *node)
{
    containerd_release(node->containerd);
    node->containerd = NULL;
    node_end_runtime_ahead(node);
}

char *node_runtime_socket(const struct node_options *options, const char *data_dir)
{
    const char *endpoint = options->container_runtime_endpoint;
    return endpoint ? mem_strdup(cri_endpoint_path(endpoint)) : containerd_socket(data_dir);
}
