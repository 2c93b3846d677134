/* The components of a node, in the order of their start. See node_components.h. */
#include "node/node_agent.h"

#include "base/buf.h"
#include "node/node_extdns.h"
#include "node/node_keys.h"
#include "node/node_merges.h"
#include "node/node_scheduler.h"
#include "node/node_token.h"
#include "node/node_vip.h"

#include <string.h>

#define SERVER ROLE_CONTROL_PLANE
#define AGENT ROLE_UPLINK
#define PODS ROLE_PODS

/* A row without functions is a part of the component before it, which looks at the option itself. */
/* clang-format off */
static const struct node_component rows[] = {
    /* What gives the others their clients. */
    {"datastore", SERVER, .serves_requests = true, .may_wait = true,
     .try_start = node_join_network, .stop = node_leave_network},
    {"multicast", .part = NODE_MULTICAST},
    {"api", SERVER, .serves_requests = true, .may_wait = true,
     .try_start = node_start_api, .interrupt = node_interrupt_api, .stop = node_stop_api},
    {"uplink", AGENT, .may_wait = true,
     .try_start = node_agent_connect, .interrupt = node_agent_disconnect, .free = node_agent_free},
    {"clients", .serves_requests = true, .start = node_make_shared_clients},

    /* The control plane. */
    {"quarantine", SERVER, .start = node_report_quarantine, .stop = node_stop_quarantine},
    {"key-rotation", SERVER, .start = node_keys_start, .interrupt = node_keys_stop, .free = node_keys_free},
    {"tokens", SERVER, .start = node_token_apply},
    {"deadlines", .serves_requests = true, .start = node_start_deadlines, .stop = node_stop_deadlines},
    {"merge-gate", SERVER, .start = node_merges_start, .stop = node_merges_stop},
    {"scheduler", SERVER, .part = NODE_SCHEDULER, .try_start = node_start_scheduler, .stop = node_stop_scheduler},
    {"controllers", SERVER, .start = node_start_controllers, .stop = node_stop_controllers},
    {"agents", SERVER, .serves_requests = true, .start = node_start_agents, .stop = node_stop_agents},
    {"addresses", SERVER, .serves_requests = true,
     .start = node_vip_start, .interrupt = node_vip_interrupt, .stop = node_vip_stop},
    {"external-dns", SERVER, .start = node_extdns_start, .stop = node_extdns_stop},
    {"leader-election", SERVER, .start = node_start_leader_election, .stop = node_stop_leader_election},
    {"reputation", SERVER, .start = node_start_reputation, .stop = node_stop_reputation},
    {"alerts", SERVER, .start = node_start_alerts, .stop = node_stop_alerts},
    {"billing", SERVER, .start = node_start_billing, .stop = node_stop_billing},

    /* Pods. The kubelet empties the trash before it evicts. */
    {"trash", .serves_requests = true, .start = node_start_trash, .stop = node_stop_trash},
    {"kubelet-port", AGENT, .start = node_agent_open_kubelet_port, .stop = node_agent_close_kubelet_port},
    {"dns", PODS, .part = NODE_DNS, .k3s_name = "coredns", .serves_requests = true,
     .try_start = node_start_dns, .stop = node_stop_dns},
    {"pod-network", SERVER | PODS, .may_wait = true, .try_start = node_claim_pod_network},
    {"runtime", PODS, .with_kubelet = true, .serves_requests = true, .may_wait = true,
     .try_start = node_start_runtime, .stop = node_stop_runtime},
    {"network", .part = NODE_NETWORK, .k3s_name = "flannel"},
    {"service-proxy", PODS, .part = NODE_SERVICE_PROXY, .k3s_name = "kube-proxy", .serves_requests = true,
     .try_start = node_start_proxy, .stop = node_stop_proxy},
    {"loadbalancer", .part = NODE_LOAD_BALANCER, .k3s_name = "servicelb"},
    {"policy", .part = NODE_POLICY, .k3s_name = "network-policy"},
    {"tunnel", SERVER, .part = NODE_TUNNEL, .serves_requests = true,
     .start = node_tunnel_start, .stop = node_tunnel_stop},
    {"network-check", PODS, .start = node_start_netcheck, .stop = node_stop_netcheck},
    {"scale-to-zero", .start = node_start_sleep, .stop = node_stop_sleep},
    {"kubelet-client", PODS, .serves_requests = true,
     .start = node_start_kubelet_client, .stop = node_stop_kubelet_client},
    {"kubelet", PODS, .with_kubelet = true, .serves_requests = true,
     .try_start = node_start_kubelet, .stop = node_stop_kubelet},
    {"dns-standby", SERVER | PODS, .with_kubelet = true, .serves_requests = true,
     .start = node_start_dns_standby, .stop = node_stop_dns_standby},
    {"kubelet-api", PODS, .serves_requests = true, .start = node_start_kubelet_api, .stop = node_stop_kubelet_api},
    {"metrics", .part = NODE_METRICS, .k3s_name = "metrics-server"},
    {"image-sharing", .part = NODE_IMAGE_SHARING, .k3s_name = "embedded-registry"},
    {"hardware-labels", PODS, .start = node_start_labeler, .stop = node_stop_labeler},
    {"graphs", PODS, NODE_GRAPHS, .part = NODE_GRAPHS, .with_kubelet = true, .serves_requests = true,
     .start = node_start_graphs, .stop = node_stop_graphs},
    {"billing-reports", PODS, .with_kubelet = true, .serves_requests = true,
     .start = node_start_billing_reports, .stop = node_stop_billing_reports},

    /* Volumes. */
    {"storage-class", SERVER | PODS, .start = node_settle_storage_class},
    {"volume-snapshots", SERVER, .start = node_start_snapshotter, .stop = node_stop_snapshotter},
    {"replication",
     .start = node_start_replication, .interrupt = node_interrupt_replication, .stop = node_stop_replication},
    {"mirrors", .start = node_start_mirrors, .stop = node_stop_mirrors},
    {"shares", .start = node_start_shares, .stop = node_stop_shares},
    {"storage", PODS, NODE_STORAGE, .part = NODE_STORAGE, .k3s_name = "local-storage",
     .start = node_start_local_volumes, .stop = node_stop_local_volumes},

    /* What builds on running pods. Ingress starts in any case, to stop the haproxy of an earlier start. */
    {"ingress", .part = NODE_INGRESS, .k3s_name = "traefik", .start = node_start_ingress, .stop = node_stop_ingress},
    {"virtual-ip", SERVER, .start = node_vip_serve},
    {"objectives", SERVER, .start = node_start_witness, .stop = node_stop_witness},
    {"oracles", AGENT, .start = node_agent_start_sensor, .stop = node_agent_stop_sensor},
    {"rebalancing", SERVER, .start = node_start_balance, .stop = node_stop_balance},
    {"backup", .start = node_start_backup, .stop = node_stop_backup, .free = node_free_backup},
    {"manifests", SERVER, .start = node_start_manifests, .stop = node_stop_manifests},
    {"helm", SERVER, NODE_HELM, .part = NODE_HELM, .k3s_name = "helm-controller",
     .start = node_start_helm, .stop = node_stop_helm},
    {"links", SERVER, .start = node_start_links, .stop = node_stop_links},
    {"updates", .start = node_start_updater, .stop = node_stop_updater},
    {"component-metrics", SERVER, .start = node_start_metrics, .stop = node_stop_metrics},
    {"uplink-services", AGENT, .start = node_agent_serve},
};
/* clang-format on */

const struct node_table node_table = {rows, sizeof(rows) / sizeof(*rows)};

unsigned node_part_named(const char *name)
{
    for (const struct node_component *row = rows; row < rows + node_table.count; row++)
        if (row->part && (!strcmp(row->name, name) || !strcmp(row->k3s_name ?: row->name, name)))
            return row->part;
    return 0;
}

void node_part_names(struct buf *out)
{
    for (const struct node_component *row = rows; row < rows + node_table.count; row++)
        if (row->part)
            buf_printf(out, " %s", row->name);
}
