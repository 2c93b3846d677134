/* The components of a node, in the order of their start. See node_components.h. */
#include "node/node_agent.h"

#include "base/buf.h"
#include "billing/settler.h"
#include "cluster/storage_class.h"
#include "health/deadline_conditions.h"
#include "helm/helm.h"
#include "links/links.h"
#include "mirror/mirror.h"
#include "quarantine/report.h"
#include "rebalance/rebalance.h"
#include "reputation/scorer.h"
#include "scheduler/component.h"
#include "server/merge_confirmation.h"
#include "share/share.h"
#include "volume_snapshot/snapshotter.h"

#include <string.h>

#define SERVER ROLE_CONTROL_PLANE
#define AGENT ROLE_UPLINK
#define PODS ROLE_PODS

/* A row with neither a component nor functions is a part of the component before it, which looks at the
 * option itself. */
/* clang-format off */
static const struct node_row rows[] = {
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
    {"quarantine", SERVER, .component = &quarantine_component},
    {"key-rotation", SERVER, .component = &keys_component},
    {"tokens", SERVER, .component = &tokens_component},
    {"deadlines", .serves_requests = true, .component = &deadlines_component},
    {"merge-gate", SERVER, .component = &merge_gate_component},
    {"scheduler", SERVER, .part = NODE_SCHEDULER, .component = &scheduler_component},
    {"controllers", SERVER, .component = &controllers_component},
    {"agents", SERVER, .serves_requests = true, .component = &agents_component},
    {"addresses", SERVER, .serves_requests = true, .component = &addresses_component},
    {"external-dns", SERVER, .component = &extdns_component},
    {"leader-election", SERVER, .component = &leader_election_component},
    {"reputation", SERVER, .component = &reputation_component},
    {"alerts", SERVER, .component = &alerts_component},
    {"billing", SERVER, .component = &billing_component},

    /* Pods. The kubelet empties the trash before it evicts. */
    {"trash", .serves_requests = true, .component = &trash_component},
    {"kubelet-port", AGENT, .component = &kubelet_port_component},
    {"dns", PODS, .part = NODE_DNS, .k3s_name = "coredns", .serves_requests = true,
     .component = &dns_component},
    {"pod-network", SERVER | PODS, .may_wait = true, .try_start = node_claim_pod_network},
    {"runtime", PODS, .with_kubelet = true, .serves_requests = true, .may_wait = true,
     .component = &runtime_component},
    {"network", .part = NODE_NETWORK, .k3s_name = "flannel"},
    {"service-proxy", PODS, .part = NODE_SERVICE_PROXY, .k3s_name = "kube-proxy", .serves_requests = true,
     .component = &proxy_component},
    {"loadbalancer", .part = NODE_LOAD_BALANCER, .k3s_name = "servicelb"},
    {"policy", .part = NODE_POLICY, .k3s_name = "network-policy"},
    {"tunnel", SERVER, .part = NODE_TUNNEL, .serves_requests = true, .component = &tunnel_component},
    {"network-check", PODS, .component = &netcheck_component},
    {"scale-to-zero", .component = &sleep_component},
    {"kubelet-client", PODS, .serves_requests = true,
     .start = node_start_kubelet_client, .stop = node_stop_kubelet_client},
    {"kubelet", PODS, .with_kubelet = true, .serves_requests = true, .may_wait = true,
     .component = &kubelet_component},
    {"dns-standby", SERVER | PODS, .with_kubelet = true, .serves_requests = true,
     .component = &dns_standby_component},
    {"kubelet-api", PODS, .serves_requests = true, .start = node_start_kubelet_api, .stop = node_stop_kubelet_api},
    {"metrics", .part = NODE_METRICS, .k3s_name = "metrics-server"},
    {"image-sharing", .part = NODE_IMAGE_SHARING, .k3s_name = "embedded-registry"},
    {"hardware-labels", PODS, NODE_HARDWARE_LABELS, .component = &hardware_labels_component},
    {"graphs", PODS, NODE_GRAPHS, .part = NODE_GRAPHS, .with_kubelet = true, .serves_requests = true,
     .component = &graphs_component},
    {"billing-reports", PODS, .with_kubelet = true, .serves_requests = true,
     .component = &billing_reports_component},

    /* Volumes. */
    {"storage-class", SERVER | PODS, .component = &storage_class_component},
    {"volume-snapshots", SERVER, .component = &volume_snapshots_component},
    {"replication", .component = &replication_component},
    {"replica-store", AGENT, NODE_STORAGE, .component = &replica_store_component},
    {"mirrors", SERVER, .component = &mirror_controller_component},
    {"mirror-replicas", PODS, NODE_STORAGE, .component = &mirror_node_component},
    {"shares", SERVER, .component = &share_controller_component},
    {"share-exports", PODS, .component = &share_node_component},
    {"storage", PODS, NODE_STORAGE, .part = NODE_STORAGE, .k3s_name = "local-storage",
     .component = &local_volumes_component},

    /* What builds on running pods. Ingress starts in any case, to stop the haproxy of an earlier start. */
    {"ingress", .part = NODE_INGRESS, .k3s_name = "traefik", .component = &ingress_component},
    {"virtual-ip", SERVER, .component = &virtual_ip_component},
    {"objectives", SERVER, .component = &objectives_component},
    {"oracles", AGENT, .component = &oracles_component},
    {"rebalancing", SERVER, .component = &rebalancing_component},
    {"backup", .component = &backup_component},
    {"manifests", SERVER, .component = &manifests_component},
    {"helm", SERVER, NODE_HELM, .part = NODE_HELM, .k3s_name = "helm-controller", .component = &helm_component},
    {"links", SERVER, .component = &links_component},
    {"updates", .component = &updates_component},
    {"component-metrics", SERVER, .component = &metrics_component},
    {"uplink-services", AGENT, .start = node_agent_serve},
};
/* clang-format on */

const struct node_table node_table = {rows, sizeof(rows) / sizeof(*rows)};

unsigned node_part_named(const char *name)
{
    for (const struct node_row *row = rows; row < rows + node_table.count; row++)
        if (row->part && (!strcmp(row->name, name) || !strcmp(row->k3s_name ?: row->name, name)))
            return row->part;
    return 0;
}

void node_part_names(struct buf *out)
{
    for (const struct node_row *row = rows; row < rows + node_table.count; row++)
        if (row->part)
            buf_printf(out, " %s", row->name);
}
