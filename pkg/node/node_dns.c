/* Starts and stops the cluster DNS. */
#include "node/node_processes.h"

#include "base/log.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "dns/standby.h"
#include "helpers/network.h"
#include "helpers/pod_inspection.h"

#include <string.h>

#define NAMESPACE "kube-system"
#define SERVICE "kube-dns"

/* One with a selector is somebody's own DNS, which any proxy can serve. */
static int reserve(struct client *client, const char *address, struct err *err)
{
    json_auto_t *service = NULL;
    int rc = client_get(client, &kube_services, NAMESPACE, SERVICE, &service, err);
    if (rc || kube_label(service, NETWORK_PROXY_NAME) || json_at(service, "spec", "selector") ||
        strcmp(json_str_or_empty(service, "spec", "clusterIP"), address) != 0)
        return rc;
    json_auto_t *patch = json_pack("{s{s{ss}}}", "metadata", "labels", NETWORK_PROXY_NAME, NETWORK_OWN_PROXY);
    return client_patch(client, &kube_services, NULL, NAMESPACE, SERVICE, CLIENT_PATCH_MERGE, patch, NULL,
                        err);
}

/* The Service kube-dns has no endpoints: only the node's own rules route its address (dns/dns.h). A plugin
 * that implements Services itself, as Cilium does, would reject the pods' DNS queries before those rules see
 * them. Kubernetes' label for that case makes it ignore the Service. */
static void reserve_service(struct node *node)
{
    struct err err;
    int rc = reserve(node_client(node, "system:katena", RIGHTS_OF_ADMIN), node->dns_address, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("node",
                 "a network plugin may block pods from the cluster DNS until the Service " SERVICE
                 " has the label " NETWORK_PROXY_NAME "=" NETWORK_OWN_PROXY ": %s",
                 err.message);
}

static int serve_failed_names(void *dns, const json_t *question, struct sink answer, struct err *err)
{
    json_auto_t *names = dns_failed_names(dns);
    (void)question;
    return names ? peer_rpc_write_json(answer, names, err)
                 : err_set(err, ERR_TIMEOUT, "the DNS server does not respond");
}

int node_start_dns(struct node *node, struct err *err)
{
    if (!*node->dns_address)
        return 0;
    if (!node->agent && node->options.disabled & (NODE_NETWORK | NODE_SERVICE_PROXY))
        reserve_service(node);
    struct dns_options options = {.client = node_client(node, "system:katena:dns", RIGHTS_OF_USER),
                                  .address = node->dns_address,
                                  .cluster_cidr = node->pod_ranges,
                                  .service_cidr = node->service_cidr,
                                  .data_dir = node->data_dir,
                                  .own_process = node->options.dns_process,
                                  .datagrams_fd = node->options.dns_fd};
    node->options.dns_fd = 0;
    int rc = dns_start(&node->dns, &options, err);
    if (rc)
        return rc;
    node->dns_port = dns_port(node->dns);
    peer_rpc_serve(node->neighbours, FAILED_NAMES_SERVICE, serve_failed_names, node->dns);
    return 0;
}

void node_stop_dns(struct node *node)
{
    if (node->dns)
        peer_rpc_withdraw(node->neighbours, FAILED_NAMES_SERVICE);
    if (node->next)
        node->next->dns_fd = dns_stop_for_next(node->dns);
    else
        dns_stop(node->dns);
}

void node_start_dns_standby(struct node *node)
{
    const struct dns_options options = {.address = node->dns_address,
                                        .cluster_cidr = node->pod_ranges,
                                        .service_cidr = node->service_cidr,
                                        .data_dir = node->data_dir};
    if (node->is_kubelet_process && node->dns_port)
        node->dns_standby = dns_standby_start(&options, node->dns_port, node_query_stored, node);
}

void node_stop_dns_standby(struct node *node)
{
    dns_standby_stop(node->dns_standby);
    node->dns_standby = NULL;
}
