/* Chooses which components' series each metrics endpoint has, besides the API server's and the kubelet's. */
#include "node/node_internal.h"

#include "dns/dns.h"
#include "node/components/components.h"
#include "reconcile/reconciler.h"
#include "scheduler/component.h"
#include "scheduler/scheduler.h"

static void put_metrics(void *arg, enum api_metrics_endpoint endpoint, struct buf *out)
{
    struct node *node = arg;
    if (endpoint == API_METRICS_ALL)
        reconcile_metrics_put(out);
    if (endpoint == API_METRICS_ALL)
        objectives_put_metrics(node_state(node, &objectives_component), out);
    if (endpoint == API_METRICS_ALL || endpoint == API_METRICS_SCHEDULER)
        scheduler_metrics_put(scheduler_of(node_state(node, &scheduler_component)), out);
    if ((endpoint == API_METRICS_ALL || endpoint == API_METRICS_DNS) && node->dns)
        dns_put_metrics(node->dns, out);
    if (endpoint == API_METRICS_SCHEDULER)
        api_local_client_metrics(node->scheduler_client, out);
    if (endpoint == API_METRICS_KUBELET && node->kubelet_client)
        api_local_client_metrics(node->kubelet_client, out);
}

void node_start_metrics(struct node *node)
{
    api_server_on_metrics(node->api, put_metrics, node);
}

void node_stop_metrics(struct node *node)
{
    api_server_on_metrics(node->api, NULL, NULL);
}
