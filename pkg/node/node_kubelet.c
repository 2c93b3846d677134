/* Starts and stops the kubelet. */
#include "node/node_agent.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_freeze.h"
#include "cri/containerd.h"
#include "helpers/move.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "helpers/pod_inspection.h"
#include "http/proxy/kubelet_gate.h"
#include "image/images.h"
#include "kubelet/inspection.h"
#include "kubelet/kubelet.h"
#include "migration/migration.h"
#include "node/node_processes.h"
#include "replication/replication.h"
#include "mirror/drbd.h"

#include <stdio.h>

#define OPEN_FILES 16384 /* each log that is followed takes three */

/* The address at which other nodes reach this one's API. */
static char *api_endpoint(const struct node *node)
{
    const char *bind = node->options.bind_address;
    return ip_with_port(ip_is_any(bind) ? node->address : bind, node->options.port);
}

/* What the Node tells others of its part in load balancing. */
static json_t *network_annotations(const struct node *node)
{
    const struct node_options *o = &node->options;
    mem_auto char *kubelet = mem_printf(",kubelet=%d", o->kubelet_port);
    json_t *ports = o->disabled & NODE_LOAD_BALANCER ? json_null()
                    : node->agent                    ? json_string("")
                                  : json_sprintf("api=%d,peers=%d%s", o->port, o->peer_port,
                                                 o->kubelet_port ? kubelet : "");
    return json_pack("{s:o}", NETWORK_BALANCER, ports);
}

static json_t *declared_features(const struct node *node)
{
    bool copies = !(node->options.disabled & NODE_STORAGE);
    bool mirrors = copies && drbd_is_installed();
    return json_pack("[s* s* s* s*]", copies ? NEEDS_COPIES : NULL, mirrors ? NEEDS_MIRRORS : NULL,
                     mirrors ? NEEDS_EXT4_MIRRORS : NULL,
                     copies && node->agent && node->agent->has_features ? NEEDS_OWN_COPIES : NULL);
}

static struct own_ports own_ports_of(const struct node *node)
{
    const struct node_options *o = &node->options;
    struct own_ports own = {
        {.api = o->port, .peers = node->agent ? 0 : o->peer_port, .kubelet = o->kubelet_port}, ""};
    snprintf(own.address, sizeof(own.address), "%s", o->bind_address);
    return own;
}

static int guard_pod(void *proxy, const json_t *pod, const char *addresses, struct err *err)
{
    return proxy_guard_pod(proxy, pod, addresses, err);
}

/* Before the kubelet, and in the control plane's process. */
void node_start_kubelet_client(struct node *node)
{
    pod_thaw_left(node->data_dir);
    replication_open_directories(node->data_dir);
    replication_find_outages(node->data_dir);
    node_link_sample_image(node->data_dir);
    node->kubelet_client = node_client(node, NULL, RIGHTS_OF_NODE);
    if (!node->agent)
        api_local_client_measure(node->kubelet_client);
    if (node->options.kubelet_process)
        node->kubelet_link = kubelet_link_open(node);
}

void node_stop_kubelet_client(struct node *node)
{
    kubelet_link_close(node->kubelet_link);
}

static struct kubelet_guard guard_of(struct node *node)
{
    return node->is_kubelet_process ? (struct kubelet_guard){kubelet_process_guard_pod, node}
                                    : (struct kubelet_guard){guard_pod, node->proxy};
}

int node_start_kubelet(struct node *node, struct err *err)
{
    mem_auto char *endpoint = node_runtime_socket(&node->options, node->data_dir);
    file_raise_limit(OPEN_FILES); /* after the start of containerd, whose containers would inherit it */
    struct client *move_client =
        node->containerd && node_has_all_features(node) ? node_client(node, MOVE_USER, RIGHTS_OF_USER) : NULL;
    mem_auto char *reached_at = node->agent ? NULL : api_endpoint(node);
    json_auto_t *annotations = network_annotations(node), *features = declared_features(node);
    const struct images_sharing sharing = {node->neighbours, node->blobs,
                                           node_client(node, "system:kube-scheduler", RIGHTS_OF_USER)};
    struct kubelet_options options = {
        .client = node->kubelet_client ?: node_client(node, NULL, RIGHTS_OF_NODE),
        .endpoint = endpoint,
        .sharing = node->containerd && !(node->options.disabled & NODE_IMAGE_SHARING) ? &sharing : NULL,
        .registries = node->containerd ? node->options.registries : NULL,
        .imports_archives = true,
        .data_dir = node->data_dir,
        .node_name = node->name,
        .agent = node->agent != NULL,
        .own_containerd = node->containerd != NULL,
        .features = features,
        .node_address = node->ips,
        .external_address = node->external_ips,
        .annotations = annotations,
        .registration = node->options.registration,
        .settings = node->options.kubelet,
        .guard = guard_of(node),
        .migrator = move_client ? migration_migrator() : NULL,
        .move_client = move_client,
        .neighbours = node->neighbours,
        .pod_cidr = node->pod_cidr,
        .api_endpoint = reached_at,
        .daemon_port = node->agent ? node->options.kubelet_port : node->options.port,
        .own_ports = own_ports_of(node),
        .plugin_dir = node->options.plugin_dir,
        .host_log_dir = node->options.host_log_dir,
        .sandbox_image = node->containerd ? CONTAINERD_PAUSE_IMAGE : NULL,
        .eviction = node->options.eviction,
        .unsafe_sysctls = node->options.unsafe_sysctls,
        .selinux = node->options.selinux,
        .cluster_dns = node->options.cluster_dns
                           ?: *node->dns_address ? node->dns_address
                                                 : NULL,
        .seal_key = !node->containerd ? NULL
                    : node->agent     ? node->agent->key
                                      : node->seal_key};
    int rc = kubelet_start(&node->kubelet, &options, err);
    if (!rc)
        peer_rpc_serve(node->neighbours, POD_INSPECTION_SERVICE, kubelet_inspection_serve, node->kubelet);
    return rc;
}

void node_stop_kubelet(struct node *node)
{
    if (node->kubelet)
        peer_rpc_withdraw(node->neighbours, POD_INSPECTION_SERVICE);
    kubelet_stop(node->kubelet);
    node->kubelet = NULL;
}

void node_start_kubelet_api(struct node *node)
{
    struct ipc *elsewhere = node->options.kubelet_process;
    node->kubelet_ops = elsewhere ? kubelet_link_ops : *kubelet_api_ops();
    node->kubelet_context = elsewhere ? (void *)elsewhere : node->kubelet;
    if (node->options.disabled & NODE_METRICS)
        node->kubelet_ops.usage = NULL;
    if (node->api)
        api_server_set_kubelet(node->api, &node->kubelet_ops, node->kubelet_context);
}

void node_stop_kubelet_api(struct node *node)
{
    node_take_step(node, STEP_INTERRUPT_KUBELET);
    if (node->api)
        api_server_set_kubelet(node->api, NULL, NULL);
    if (node->agent)
        kubelet_gate_set(node->agent->gate, NULL, NULL);
}

void node_take_step(struct node *node, enum node_step step)
{
    if (node->options.kubelet_process)
        kubelet_link_take_step(node, step);
    else if (step == STEP_START_RUNTIME_AHEAD)
        node_start_runtime_ahead(node);
    else if (step == STEP_END_RUNTIME_AHEAD)
        node_end_runtime_ahead(node);
    else if (step == STEP_KEEP_RUNTIME)
        node->ends_containerd = false;
    else if (step == STEP_HALT_PODS)
        node_halt_pods(node);
    else if (step == STEP_RETIRE_KUBELET)
        kubelet_retire(node->kubelet);
    else
        kubelet_interrupt(node->kubelet);
}
