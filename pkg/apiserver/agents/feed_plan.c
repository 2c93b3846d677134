/* See feed_plan.h. */
#include "agents/feed_plan.h"

#include "client/agent_node.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <string.h>

#define PICK(from, ...) pick((from), (const char *const[]){__VA_ARGS__, NULL})

static json_t *pick(const json_t *from, const char *const *names)
{
    json_t *picked = json_object();
    for (; *names; names++)
        json_object_set(picked, *names, json_object_get(from, *names));
    return picked;
}

static json_t *reduce_pod(const json_t *pod)
{
    json_t *spec = PICK(json_at(pod, "spec"), "nodeName", "hostNetwork");
    json_t *status = PICK(json_at(pod, "status"), "podIP", "podIPs");
    json_object_set_new(spec, "containers", json_pack("[{so}]", "ports", network_pod_ports(pod)));
    if (kube_pod_terminal(pod))
        json_object_set(status, "phase", json_at(pod, "status", "phase"));
    return json_pack("{so so so}", "metadata",
                     PICK(json_at(pod, "metadata"), "name", "namespace", "uid", "labels"), "spec", spec,
                     "status", status);
}

static json_t *reduce_node(const json_t *node)
{
    json_t *metadata = PICK(json_at(node, "metadata"), "name", "uid", "creationTimestamp");
    json_object_set_new(metadata, "labels",
                        PICK(json_at(node, "metadata", "labels"), "topology.kubernetes.io/zone"));
    json_object_set_new(metadata, "annotations",
                        PICK(json_at(node, "metadata", "annotations"), NETWORK_LINK, NETWORK_LENT,
                             NETWORK_BALANCER, NETWORK_INGRESS_PORTS, AGENT_KEY, AGENT_SITE));
    return json_pack("{so so s{sO* s[{ss ss}]}}", "metadata", metadata, "spec",
                     PICK(json_at(node, "spec"), "podCIDR", "podCIDRs"), "status", "addresses",
                     json_at(node, "status", "addresses"), "conditions", "type", "Ready", "status",
                     kube_condition_status(node, "Ready"));
}

bool feed_is_reduced(const struct agent_feed *feed)
{
    const char *resource = feed->resource->resource;
    return !feed->own_pods && !*feed->name && (!strcmp(resource, "pods") || !strcmp(resource, "nodes"));
}

json_t *feed_content(const struct agent_feed *feed, const json_t *object)
{
    if (feed_is_reduced(feed))
        return strcmp(feed->resource->resource, "pods") ? reduce_node(object) : reduce_pod(object);
    json_t *copy = json_copy((json_t *)object), *metadata = json_copy(json_at(object, "metadata"));
    json_object_del(metadata, "managedFields");
    json_object_set_new(copy, "metadata", metadata);
    return copy;
}
