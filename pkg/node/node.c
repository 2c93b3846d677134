/* See node.h. */
#include "node/node_internal.h"

#include "agents/agents.h"
#include "aggregator/aggregator.h"
#include "autoupgrade/updater.h"
#include "backup/backup.h"
#include "backup/restore.h"
#include "backup/service.h"
#include "base/log.h"
#include "base/mem.h"
#include "billing/settler.h"
#include "blob/blob.h"
#include "cgroup/pod_freeze.h"
#include "client/client.h"
#include "cluster/partition_agent.h"
#include "controller/manager.h"
#include "cri/containerd.h"
#include "cri/external.h"
#include "dns/dns.h"
#include "hardware/labeler.h"
#include "helm/helm.h"
#include "helpers/move.h"
#include "helpers/network.h"
#include "http/http.h"
#include "http/proxy/kubelet_gate.h"
#include "image/images.h"
#include "import/reporter.h"
#include "ingress/ingress.h"
#include "helpers/pod_inspection.h"
#include "kubelet/inspection.h"
#include "kubelet/kubelet.h"
#include "kubelet/metrics/metrics.h"
#include "kubelet/node/pod_network.h"
#include "kubelet/partition/fence_watchdog.h"
#include "ledger/ledger.h"
#include "links/links.h"
#include "manifest/manifest.h"
#include "migration/migration.h"
#include "node/node_agent.h"
#include "node/node_extdns.h"
#include "node/node_follow.h"
#include "node/node_keys.h"
#include "node/node_merges.h"
#include "node/node_scheduler.h"
#include "node/node_token.h"
#include "node/node_vip.h"
#include "pki/pki.h"
#include "pki/remote_kubeconfig.h"
#include "pki/rotation.h"
#include "proxy/host_settings.h"
#include "proxy/proxy.h"
#include "replication/replication.h"
#include "reputation/scorer.h"
#include "server/server.h"
#include "usage/sampler.h"
#include "volume/local/image_mounts.h"
#include "volume/local/local_volumes.h"
#include "base/listener.h"
#include "kubelet/host_logs.h"
#include "volume/trash/trash.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define OUTCOME_LOOK_US (10 * 1000)
#define OUTCOME_LOOKS 1000 /* who has not noted it by then never will */

/* Before the API answers, for whoever waits until it does reads the file then. */
static int write_kubeconfig(struct node *node, struct err *err)
{
    const char *bind = node->options.bind_address;
    mem_auto char *address = ip_with_port(ip_is_any(bind) ? "127.0.0.1" : bind, node->options.port);
    mem_auto char *url = mem_printf("https://%s", address);
    json_auto_t *vips = network_split(node->options.vips);
    if (!remote_servers_exist(node->data_dir))
        node_note_servers(node, vips);
    return pki_write_kubeconfig(node->pki, node->kubeconfig, url, node->options.kubeconfig_name, err);
}

static void on_watch_lost(void *arg)
{
    const struct node *node = arg;
    eventfd_write(node->watch_lost_fd, 1);
}

/* Only scrapers need this port, so the node runs without it. */
static void open_kubelet_port(struct node *node)
{
    struct node_options *o = &node->options;
    struct err err;
    if (o->control_plane_only)
        o->kubelet_port = 0;
    int rc = api_server_open_kubelet_port(node->api, o->kubelet_port, o->kubelet_fd, &err);
    o->kubelet_fd = 0;
    if (!rc)
        return;
    mem_auto char *owner = listener_of(o->kubelet_port);
    log_warn("node",
             "the kubelet API is served only at port %d: %s%s%s. Free port %d and reload katena, or set "
             "--kubelet-port",
             o->port, err.message, owner ? " by " : "", owner ?: "", o->kubelet_port);
    o->kubelet_port = 0;
}

static int start_api(struct node *node, struct err *err)
{
    struct api_options api = {.ledger = node->ledger,
                              .authn = node->options.authn,
                              .audit = node->options.audit,
                              .tolerations = node->options.tolerations,
                              .pki = node->pki,
                              .data_dir = node->data_dir,
                              .node_name = node->name,
                              .bind_address = node->options.bind_address,
                              .port = node->options.port,
                              .service_cidr = node->service_cidr,
                              .cluster_cidr = node->cluster_cidr,
                              .cluster_domain = node->record.cluster_domain,
                              .node_port_range = node->record.node_port_range,
                              .dns_address = *node->dns_address ? node->dns_address : NULL,
                              .advertise_address = node->address,
                              .watch_lost = on_watch_lost,
                              .watch_lost_arg = node,
                              .aggregates = true,
                              .has_release_key = node->options.release_key != NULL,
                              .kubelet_comes = !node->options.control_plane_only,
                              .listen_fd = node->options.listen_fd};
    int rc = write_kubeconfig(node, err);
    if (rc)
        return rc;
    node->options.listen_fd = 0;
    rc = api_server_start(&node->api, &api, err);
    if (rc)
        return rc;
    open_kubelet_port(node);
    node_follow_start(node);
    node->neighbours = api_server_peer_rpc(node->api);
    node->blobs = blobs_new(node->data_dir, node->neighbours);
    api_server_set_peers(node->api, node_peers_handle(node->peers));
    api_server_on_rotate(node->api, node_rotate_key, node);
    node->partition_agent = partition_agent_start(node->api);
    return 0;
}

/* On an agent, every client has the agent's rights. */
static struct client *client_of(struct node *node, const char *user, const char *const *groups, size_t count)
{
    return node->agent ? uplink_client(node->agent->uplink)
                       : api_local_client(node->api, user, groups, count);
}

/* Each component acts with the rights that Kubernetes' built-in roles give its name, and no more. */
static struct client *make_client(struct node *node, const char *user)
{
    static const char *const groups[] = {"system:authenticated"};
    return client_of(node, user, groups, 1);
}

static struct client *make_kubelet_client(struct node *node)
{
    static const char *const groups[] = {"system:nodes", "system:authenticated"};
    mem_auto char *user = mem_printf("system:node:%s", node->name);
    return client_of(node, user, groups, 2);
}

static int get_metrics(void *api, const char *path, json_t **out, struct err *err)
{
    return api_http_metrics(api, path, out, err);
}

static int start_control_loops(struct node *node, struct err *err)
{
    node->scheduler_client = make_client(node, "system:kube-scheduler");
    api_local_client_measure(node->scheduler_client);
    int rc = node_start_scheduler(node, err);
    if (rc)
        return rc;
    node->controller_client = make_client(node, "system:kube-controller-manager");
    struct manager_options manager = {.client = node->controller_client,
                                      .ca_pem = pki_trusted_cas(node->pki),
                                      .token_prefix =
                                          pki_generation(node->pki) ? pki_token_prefix(node->pki) : NULL,
                                      .metrics = {get_metrics, node->api},
                                      .signer = node_signer(node),
                                      .other_servers = aggregator_other_servers(node->api),
                                      .node_name = node->options.control_plane_only ? NULL : node->name,
                                      .node_grace_us = node->options.node_monitor_grace_us};
    node->findings = findings_reporter_start(node->controller_client);
    return manager_start(&node->manager, &manager, err);
}

static int start_dns(struct node *node, struct err *err)
{
    if (!*node->dns_address)
        return 0;
    if (!node->agent && node->options.disabled & (NODE_NETWORK | NODE_SERVICE_PROXY))
        node_reserve_dns_service(node);
    node->dns_client = make_client(node, "system:katena:dns");
    struct dns_options options = {.client = node->dns_client,
                                  .address = node->dns_address,
                                  .cluster_cidr = node->pod_ranges,
                                  .service_cidr = node->service_cidr,
                                  .data_dir = node->data_dir,
                                  .datagrams_fd = node->options.dns_fd};
    node->options.dns_fd = 0;
    return dns_start(&node->dns, &options, err);
}

/* The node's part of the pods' network is the chain's to give. */
static int claim_pod_network(struct node *node, struct err *err)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    struct client *client = api_local_client(node->api, "system:katena", groups, 2);
    int rc = pod_network_claim(node->pod_cidr, client, node->name, node->pod_ranges,
                               &node->options.registration, err);
    api_local_client_free(client);
    return rc;
}

/* NULL: pods get their network from somebody else. */
static const char *own_network(const struct node *node)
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
                                       .pod_cidr = own_network(node),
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

static int start_own_containerd(struct node *node, struct err *err)
{
    char bridge[16];
    node_bridge_name(bridge, node->data_dir);
    char interface[IFNAMSIZ];
    if (node_network_taken(interface, own_network(node), bridge))
        return err_set(err, ERR_CONFLICT,
                       "the pod CIDR %s is in use: interface %s has an address in it. Choose another with "
                       "--cluster-cidr, or remove the interface",
                       node->pod_cidr, interface);
    char *seal_key_file mem_auto = seal_key_path(node);
    const struct containerd_options options = containerd_wanted(node, bridge, seal_key_file);
    node->containerd_ahead = 0;
    node->ends_containerd = true;
    return containerd_start(&node->containerd, &options, err);
}

/* The address at which other nodes reach this one's API. */
static char *api_endpoint(const struct node *node)
{
    const char *bind = node->options.bind_address;
    return ip_with_port(ip_is_any(bind) ? node->address : bind, node->options.port);
}

static int start_runtime(struct node *node, struct err *err)
{
    const char *endpoint = node->options.container_runtime_endpoint;
    int rc = node->agent ? 0 : claim_pod_network(node, err);
    return rc
               ?: endpoint ? cri_check_cgroup_driver(cri_endpoint_path(endpoint), err)
                           : start_own_containerd(node, err);
}

/* What the Node tells others of its part in load balancing. */
static json_t *network_annotations(const struct node *node)
{
    const struct node_options *o = &node->options;
    mem_auto char *link = node_link_of(node->ips);
    json_t *ways = own_network(node)
                       ? json_sprintf("%s" NETWORK_LINK_NODE_PORTS NETWORK_LINK_ALL_WAYS NETWORK_LINK_HOSTS,
                                      link ?: NETWORK_LINK_NONE)
                       : json_null();
    json_t *ports = o->disabled & NODE_LOAD_BALANCER ? json_null()
                    : node->agent                    ? json_string("")
                                                     : json_sprintf("api=%d,peers=%d", o->port, o->peer_port);
    return json_pack("{s:o, s:o}", NETWORK_LINK, ways, NETWORK_BALANCER, ports);
}

static int guard_pod(void *proxy, const json_t *pod, const char *addresses, struct err *err)
{
    return proxy_guard_pod(proxy, pod, addresses, err);
}

static const char *runtime_socket(const struct node *node)
{
    const char *endpoint = node->options.container_runtime_endpoint;
    return endpoint ? cri_endpoint_path(endpoint) : containerd_endpoint(node->containerd);
}

/* Before the kubelet, which empties it before it evicts; and without the provisioner too, so that old entries
 * expire. */
static void start_trash(struct node *node)
{
    node->storage_client = make_client(node, "system:kube-local-volumes");
    node->trash = trash_start(&(struct trash_options){.client = node->storage_client,
                                                      .reader = node->controller_client,
                                                      .rpc = node->neighbours,
                                                      .data_dir = node->data_dir,
                                                      .node_name = node->name});
}

static int start_kubelet(struct node *node, struct err *err)
{
    const char *endpoint = runtime_socket(node);
    pod_thaw_left(node->data_dir);
    replication_find_reverted(node->data_dir);
    replication_find_outages(node->data_dir);
    node_link_sample_image(node->data_dir);
    node->kubelet_client = make_kubelet_client(node);
    if (!node->agent)
        api_local_client_measure(node->kubelet_client);
    node->move_client = node->containerd && !node->agent ? make_client(node, MOVE_USER) : NULL;
    mem_auto char *reached_at = node->agent ? NULL : api_endpoint(node);
    json_auto_t *annotations = network_annotations(node);
    const struct images_sharing sharing = {node->neighbours, node->blobs, node->scheduler_client};
    struct kubelet_options options = {
        .client = node->kubelet_client,
        .endpoint = endpoint,
        .sharing = node->containerd && !(node->options.disabled & NODE_IMAGE_SHARING) ? &sharing : NULL,
        .registries = node->containerd ? node->options.registries : NULL,
        .imports_archives = true,
        .data_dir = node->data_dir,
        .node_name = node->name,
        .agent = node->agent != NULL,
        .own_containerd = node->containerd != NULL,
        .copies_volumes = !(node->options.disabled & NODE_STORAGE),
        .node_address = node->ips,
        .external_address = node->external_ips,
        .annotations = annotations,
        .registration = node->options.registration,
        .settings = node->options.kubelet,
        .guard = {guard_pod, node->proxy},
        .migrator = node->move_client ? migration_migrator() : NULL,
        .move_client = node->move_client,
        .neighbours = node->neighbours,
        .pod_cidr = node->pod_cidr,
        .api_endpoint = reached_at,
        .plugin_dir = node->options.plugin_dir,
        .host_log_dir = node->options.host_log_dir,
        .sandbox_image = node->containerd ? CONTAINERD_PAUSE_IMAGE : NULL,
        .eviction = node->options.eviction,
        .unsafe_sysctls = node->options.unsafe_sysctls,
        .selinux = node->options.selinux,
        .cluster_dns = node->dns ? node->dns_address : node->options.cluster_dns,
        .seal_key = !node->containerd ? NULL
                    : node->agent     ? node->agent->key
                                      : pki_seal_key(node->pki)};
    int rc = kubelet_start(&node->kubelet, &options, err);
    if (rc)
        return rc;
    if (!node->agent || node->agent->allows_hardware_labels)
        node->hardware_labeler =
            hardware_labeler_start(node->kubelet_client, node->name, node->options.hardware_labels);
    node->kubelet_ops = *kubelet_api_ops();
    if (node->options.disabled & NODE_METRICS)
        node->kubelet_ops.usage = NULL;
    peer_rpc_serve(node->neighbours, POD_INSPECTION_SERVICE, kubelet_inspection_serve, node->kubelet);
    return 0;
}

static void start_local_volumes(struct node *node, struct local_volumes_copies copies)
{
    const struct local_volumes_options options = {.copies = copies,
                                                  .trash = node->trash,
                                                  .client = node->storage_client,
                                                  .path = node->options.storage_path,
                                                  .data_dir = node->data_dir,
                                                  .node_name = node->name};
    node->local_volumes = local_volumes_start(&options);
}

static int start_containers(struct node *node, struct err *err)
{
    int rc = start_kubelet(node, err);
    if (rc)
        return rc;
    api_server_set_kubelet(node->api, &node->kubelet_ops, node->kubelet);
    if (!(node->options.disabled & NODE_GRAPHS))
        node->usage = usage_sampler_start(node->api, kubelet_take_readings, node->kubelet);
    node_settle_storage_class(node);
    if (node->options.disabled & NODE_STORAGE)
        return 0;
    node->keep = replication_start(&(struct replication_options){node->controller_client, node->neighbours,
                                                                 node->blobs, node->data_dir, node->name,
                                                                 node_merges_view(node)});
    start_local_volumes(node, replication_hooks(node->keep));
    return 0;
}

static void restore_ports(void *arg)
{
    const struct node *node = arg;
    if (node->containerd)
        containerd_restore_ports(node->containerd);
}

/* Ways back came with this kind. */
static bool sends_back(void *arg, const char *name)
{
    const struct node *node = arg;
    const struct ledger_kind kind = {kube_servicecidrs.group, kube_servicecidrs.resource};
    return !ledger_node_lacks(node->ledger, name, &kind);
}

static int start_proxy(struct node *node, struct err *err)
{
    node->proxy_client = make_client(node, "system:kube-proxy");
    bool leaves_services = node->options.disabled & NODE_SERVICE_PROXY;
    struct proxy_options options = {.client = node->proxy_client,
                                    .node_name = node->name,
                                    .data_dir = node->data_dir,
                                    .pod_cidr = own_network(node),
                                    .cluster_cidr = node->pod_ranges,
                                    .service_cidr = leaves_services ? NULL : node->service_cidr,
                                    .leaves_services = leaves_services,
                                    .api_port = node->options.port,
                                    .kubelet_port = node->options.kubelet_port,
                                    .api_address = node->address,
                                    .peer_port = node->options.peer_port,
                                    .virtual_ips = node_vip_addresses(node->vip),
                                    .dns_address = node->dns ? node->dns_address : NULL,
                                    .dns_port = node->dns ? dns_port(node->dns) : 0,
                                    .node_ips = node->ips,
                                    .policies = !(node->options.disabled & NODE_POLICY),
                                    .rules_lost = restore_ports,
                                    .sends_back = sends_back,
                                    .api_ready = node_api_ready,
                                    .peer_addresses = node_peer_addresses,
                                    .far_nodes = node_far_nodes,
                                    .send_packet = node_send_packet,
                                    .arg = node};
    if (node->agent)
        node_agent_adapt_proxy(&options);
    return proxy_start(&node->proxy, &options, err);
}

static void start_ingress(struct node *node)
{
    node->ingress_client = make_client(node, "system:katena:ingress");
    struct ingress_options options = {.client = node->ingress_client,
                                      .data_dir = node->data_dir,
                                      .node_name = node->name,
                                      .disabled = node->options.disabled & NODE_INGRESS,
                                      .on_agent = node->agent != NULL,
                                      .exclusive_hosts = node->options.ingress_exclusive_hosts,
                                      .virtual_ips = node_vip_addresses(node->vip)};
    node->ingress = ingress_start(&options);
}

/* It reads the store itself, so no role would keep anything from it. */
static void start_backup(struct node *node)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    node->backup_client = api_local_client(node->api, "system:katena:backup", groups, 2);
    struct backup_setup setup = {.options = &node->options.backup,
                                 .server = node->api,
                                 .ledger = node->ledger,
                                 .client = node->backup_client,
                                 .data_dir = node->data_dir,
                                 .node_name = node->name,
                                 .runtime = node->kubelet ? runtime_socket(node) : NULL};
    if (backup_concerns(&node->options.backup, node->data_dir))
        node->backup = backup_start(&setup);
    node->backup_service =
        backup_service_start(&setup, node->backup, node->local_volumes, node->options.storage_path);
}

static void start_updater(struct node *node)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    node->update_client = client_of(node, "system:katena:update", groups, 2);
    struct updater_options options = {.client = node->update_client,
                                      .blobs = node->blobs,
                                      .data_dir = node->data_dir,
                                      .node_name = node->name,
                                      .release_key = node->options.release_key,
                                      .is_agent = node->agent != NULL};
    node->updater = updater_start(&options);
}

static json_t *other_live_servers(void *node)
{
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(((struct node *)node)->ledger, all, REGISTRY_MAX);
    json_t *names = json_array();
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        if (all[i].live && !all[i].self)
            json_array_append_new(names, json_string(all[i].name));
    return names;
}

/* Files and charts may have objects of any kind, so both act as administrators. */
static void start_manifests(struct node *node)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    node->manifests_client = api_local_client(node->api, "system:katena:manifests", groups, 2);
    struct manifests_options manifests = {.client = node->manifests_client,
                                          .data_dir = node->data_dir,
                                          .node_name = node->name,
                                          .rpc = node->neighbours,
                                          .servers = other_live_servers,
                                          .servers_arg = node};
    node->manifests = manifests_start(&manifests);
    if (node->options.disabled & NODE_HELM)
        return;
    node->helm_client = api_local_client(node->api, HELM_USER, groups, 2);
    struct helm_options helm = {
        .client = node->helm_client, .data_dir = node->data_dir, .node_name = node->name};
    node->helm = helm_start(&helm);
}

static int start_all(struct node *node, struct err *err)
{
    bool reloaded = node->options.listen_fd != 0;
    int rc = restore_check_finished(node->options.data_dir, err) ?: node_join_network(node, err);
    if (!rc)
        rc = start_api(node, err);
    if (!rc && strcmp(node->pod_ranges, node->cluster_cidr) != 0)
        rc = node_vip_check(node, err); /* again, with the added ranges */
    if (!rc)
        node_report_quarantine(node);
    if (!rc)
        node_keys_start(node);
    if (!rc)
        node_token_apply(node);
    if (!rc)
        node_start_deadlines(node);
    if (!rc)
        node_merges_start(node);
    if (!rc)
        rc = start_control_loops(node, err);
    if (!rc)
        agents_start(node->api->agents, &(struct agents_options){node->controller_client, node_server_urls,
                                                                 node_agent_pins, node});
    if (!rc)
        node->vip = node_vip_start(node, reloaded);
    if (!rc)
        node_extdns_start(node);
    if (!rc)
        node_start_components(node);
    if (!rc)
        start_trash(node);
    if (!rc)
        node_start_reputation(node);
    if (!rc)
        node->alerts = alerts_start(node->api, &node->options.alerts);
    if (!rc)
        node->settler = settler_start(node->api, node->controller_client);
    if (!rc && !node->options.control_plane_only)
        rc = start_dns(node, err);
    if (!rc && !node->options.control_plane_only)
        rc = node_await_acceptance(node, err) ?: start_runtime(node, err);
    if (!rc && !node->options.control_plane_only)
        rc = start_proxy(node, err);
    if (!rc)
        node_tunnel_start(node);
    if (!rc)
        node_start_sleep(node);
    if (!rc && !node->options.control_plane_only)
        rc = start_containers(node, err);
    if (!rc && !node->options.control_plane_only)
        start_ingress(node);
    if (!rc)
        node_vip_serve(node->vip);
    if (!rc)
        node_start_witness(node);
    if (!rc)
        node_start_balance(node);
    if (!rc)
        start_backup(node);
    if (!rc)
        start_manifests(node);
    if (!rc)
        links_start(node->api->links, node->controller_client);
    if (!rc && node->options.release_key)
        start_updater(node);
    if (!rc)
        node_start_metrics(node);
    return rc;
}

static int start_agent(struct node *node, struct err *err)
{
    int rc = node_agent_connect(node, err);
    if (rc)
        return rc;
    node->controller_client = node->scheduler_client = node->agent->client; /* for the trash and for images */
    start_trash(node);
    rc = start_dns(node, err) ?: start_runtime(node, err) ?: start_proxy(node, err) ?: start_kubelet(node, err);
    if (rc)
        return rc;
    if (!(node->options.disabled & NODE_STORAGE))
        start_local_volumes(node, (struct local_volumes_copies){0});
    start_ingress(node);
    if (node->options.release_key)
        start_updater(node);
    node_start_sleep(node);
    node_agent_serve(node);
    return 0;
}

bool node_await_outcome(const struct node *node)
{
    for (int looks = 0; node_outcome(node) == NODE_RUNS; looks++) {
        if (looks == OUTCOME_LOOKS)
            return false;
        usleep(OUTCOME_LOOK_US);
    }
    return true;
}

/* A start is void when the chain here is too old to go on with (ledger.h), whether its writes were refused or
 * not. That is noted by the members' thread, which then calls `ended`, as it does on a node that runs
 * already.
 */
static int judge_start(struct node *node, int rc, struct err *err)
{
    struct ledger_state state = {.head_height = 0};
    if (node->ledger)
        ledger_state(node->ledger, &state);
    if (!state.needs_snapshot || rc == ERR_EXPIRED || !node_await_outcome(node))
        return rc;
    return err_set(err, ERR_EXPIRED, "a snapshot has to replace the blocks after %llu",
                   (unsigned long long)state.head_height);
}

int node_start(struct node **out, const struct node_options *options, struct err *err)
{
    struct node *node = mem_zalloc(sizeof(*node));
    node->options = *options;
    node->watch_lost_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = options->agent ? start_agent(node, err) : start_all(node, err);
    peers_warm_end(&node->warmer);
    if (rc) /* its writes are refused if it has just heard of new keys */
        rc = node_keys_check(node, err) ?: rc;
    rc = rc && node_check_refusal(node, err) ? ERR_GONE : judge_start(node, rc, err);
    if (rc) {
        node_stop(node);
        return rc;
    }
    node->ends_containerd = false;
    if (!node->agent)
        log_info("node", "%s serves the API on %s:%d", node->name, options->bind_address, options->port);
    *out = node;
    return 0;
}

static void free_client(struct client *client)
{
    if (client)
        api_local_client_free(client);
}

static void stop_kubelet(struct node *node)
{
    usage_sampler_stop(node->usage);
    if (node->kubelet)
        peer_rpc_withdraw(node->neighbours, POD_INSPECTION_SERVICE);
    kubelet_interrupt(node->kubelet);
    if (node->api)
        api_server_set_kubelet(node->api, NULL, NULL);
    if (node->agent)
        kubelet_gate_set(node->agent->gate, NULL, NULL);
    kubelet_stop(node->kubelet);
}

/* Requests are answered to the last, so pods keep their tunnel and their names until then. The kubelet may
 * take long to end its work, and does so while connections are still let in. */
static void hand_ports_over(struct node *node, struct node_options *next)
{
    api_server_drain(node->api);
    kubelet_retire(node->kubelet);
    next->listen_fd = api_server_hand_over(node->api);
    next->kubelet_fd = api_server_take_kubelet_port(node->api);
}

static void stop_pod_components(struct node *node, struct node_options *next)
{
    proxy_stop(node->proxy);
    containerd_end_ahead(node->containerd_ahead);
    containerd_release(node->containerd);
    if (next)
        next->dns_fd = dns_stop_for_next(node->dns);
    else
        dns_stop(node->dns);
    stop_kubelet(node);
    trash_stop(node->trash);
}

static void stop_agent(struct node *node, struct node_options *next)
{
    node_agent_disconnect(node);
    node_stop_sleep(node);
    updater_stop(node->updater);
    hardware_labeler_stop(node->hardware_labeler);
    ingress_stop(node->ingress);
    local_volumes_stop(node->local_volumes);
    kubelet_retire(node->kubelet);
    stop_pod_components(node, next);
    if (node->ends_containerd)
        containerd_end_if_unused(node->data_dir);
    blobs_free(node->blobs);
    node_agent_free(node);
    if (node->options.dns_fd)
        close(node->options.dns_fd);
    close(node->watch_lost_fd);
    node_record_free(&node->record);
    free(node->kubeconfig);
    free(node->data_dir);
    free(node);
}

/* next: who takes the sockets over; NULL: nobody. */
static void stop(struct node *node, struct node_options *next)
{
    if (!next)
        node_vip_stop(node->vip, false);
    node_keys_stop(node);
    if (node->api)
        api_server_end_waits(node->api);
    if (node->api && !node->kubelet)
        api_server_set_kubelet(node->api, NULL, NULL); /* after a start that failed, some may wait for it */
    node_stop_metrics(node);
    helm_stop(node->helm);
    node_stop_quarantine(node);
    node_stop_witness(node);
    node_stop_components(node);
    node_stop_balance(node);
    manifests_stop(node->manifests);
    if (node->api)
        links_stop(node->api->links);
    updater_stop(node->updater);
    backup_service_stop(node->backup_service);
    backup_stop(node->backup);
    settler_stop(node->settler);
    alerts_stop(node->alerts);
    hardware_labeler_stop(node->hardware_labeler);
    ingress_stop(node->ingress);
    node_extdns_stop(node);
    node_stop_sleep(node);
    findings_reporter_stop(node->findings);
    if (node->manager)
        manager_stop(node->manager);
    scorer_stop(node->scorer);
    node_stop_scheduler(node);
    replication_interrupt(node->keep);
    local_volumes_stop(node->local_volumes);
    replication_stop(node->keep);
    node_merges_stop(node);
    if (next)
        hand_ports_over(node, next);
    kubelet_retire(node->kubelet);
    node_tunnel_stop(node);
    if (node->api)
        agents_stop(node->api->agents);
    stop_pod_components(node, next);
    node_stop_deadlines(node);
    if (node->ends_containerd)
        containerd_end_if_unused(node->data_dir);
    if (next)
        node_vip_stop(node->vip, true);
    free_client(node->dns_client);
    free_client(node->ingress_client);
    free_client(node->manifests_client);
    free_client(node->helm_client);
    free_client(node->backup_client);
    free_client(node->update_client);
    free_client(node->proxy_client);
    free_client(node->controller_client);
    free_client(node->scheduler_client);
    free_client(node->kubelet_client);
    free_client(node->move_client);
    free_client(node->storage_client);
    blobs_free(node->blobs);
    partition_agent_stop(node->partition_agent);
    if (node->api) {
        api_server_set_peers(node->api, NULL);
        api_server_on_rotate(node->api, NULL, NULL);
        api_server_stop(node->api);
    }
    if (node->options.listen_fd) /* the API did not come to take it */
        close(node->options.listen_fd);
    if (node->options.kubelet_fd)
        close(node->options.kubelet_fd);
    if (node->options.dns_fd)
        close(node->options.dns_fd);
    node_leave_network(node);
    node_keys_free(node);
    close(node->watch_lost_fd);
    backup_free(node->backup);
    node_follow_free(node);
    free(node->kubeconfig);
    free(node->data_dir);
    free(node);
}

void node_stop(struct node *node)
{
    if (node && node->agent)
        stop_agent(node, NULL);
    else if (node)
        stop(node, NULL);
}

void node_stop_for_next(struct node *node, struct node_options *next)
{
    if (node->agent) {
        stop_agent(node, next);
        return;
    }
    api_server_await_lull(node->api);
    stop(node, next);
}

enum node_outcome node_outcome(const struct node *node)
{
    return atomic_load(&node->outcome);
}

const char *node_kubeconfig(const struct node *node)
{
    return node->kubeconfig;
}

int node_cleanup(const char *data_dir, struct err *err)
{
    mem_auto char *path = realpath(data_dir, NULL);
    if (!path)
        return err_set_errno(err, "cannot use the data directory %s", data_dir);
    ingress_cleanup(path);
    host_logs_withdraw(path);
    pod_thaw_left(path);
    int rc = containerd_stop_all(path, err);
    image_mounts_detach(path);
    if (!rc)
        fence_file_remove(path);
    return rc ? rc : proxy_cleanup(path, err);
}
