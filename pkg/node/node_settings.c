/* The cluster domain and the range of node ports, from the options and the node record. See node_internal.h.
 */
#include "node/node_internal.h"

#include "base/buf.h"
#include "base/log.h"
#include "base/no_proxy.h"
#include "dns/resolver.h"

#include <stdio.h>
#include <string.h>

/* k3s adds the two networks and the two domains too. */
static void exempt_from_proxy(const struct node *node)
{
    const struct node_options *o = &node->options;
    const char *const own[] = {node->cluster_cidr, node->service_cidr, node->ips,
                               node->address,      o->bind_address,    o->vips};
    buf_auto struct buf hosts = BUF_INIT;
    buf_printf(&hosts, "localhost,127.0.0.0/8,::1,.svc,.%s", resolver_cluster_domain());
    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
        if (own[i] && *own[i] && !ip_is_any(own[i]))
            buf_printf(&hosts, ",%s", own[i]);
    no_proxy_set(buf_str(&hosts));
}

void node_apply_settings(const struct node *node)
{
    resolver_configure(node->record.cluster_domain, node->options.resolv_conf);
    exempt_from_proxy(node);
}

int node_resolve_settings(struct node *node, struct err *err)
{
    const char *domain = node->options.cluster_domain, *ports = node->options.node_port_range;
    struct node_record *record = &node->record;
    const char *known = *record->cluster_domain ? record->cluster_domain : CLUSTER_DOMAIN;
    if (domain && strcmp(domain, known) != 0) {
        if (record->has_chain)
            return err_set(err, ERR_CONFLICT, "the cluster's --cluster-domain is %s, not %s: omit the option",
                           known, domain);
        snprintf(record->cluster_domain, sizeof(record->cluster_domain), "%s", domain);
    }
    if (ports && strcmp(ports, record->node_port_range) != 0) {
        if (record->peer_count)
            log_warn("node", "--service-node-port-range %s applies to this node: set it on the others too",
                     ports);
        snprintf(record->node_port_range, sizeof(record->node_port_range), "%s", ports);
    }
    node_apply_settings(node);
    return 0;
}
