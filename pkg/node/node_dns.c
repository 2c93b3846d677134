/*
 * Keeps network plugins from handling the Service kube-dns. It has no endpoints: only the node's own rules
 * route its address (dns/dns.h). A plugin that implements Services itself, as Cilium does, would reject the
 * pods' DNS queries before those rules see them. Kubernetes' label for that case makes it ignore the Service.
 */
#include "node/node_internal.h"

#include "base/log.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "request/local.h"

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

void node_reserve_dns_service(struct node *node)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    struct client *client = api_local_client(node->api, "system:katena", groups, 2);
    struct err err;
    int rc = reserve(client, node->dns_address, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("node",
                 "a network plugin may block pods from the cluster DNS until the Service " SERVICE
                 " has the label " NETWORK_PROXY_NAME "=" NETWORK_OWN_PROXY ": %s",
                 err.message);
    api_local_client_free(client);
}
