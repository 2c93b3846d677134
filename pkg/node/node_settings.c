/* The cluster domain and the range of node ports, from the options and the node record. See node_internal.h.
 */
#include "node/node_internal.h"

#include "base/log.h"
#include "dns/resolver.h"

#include <stdio.h>
#include <string.h>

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
    resolver_configure(record->cluster_domain, node->options.resolv_conf);
    return 0;
}
