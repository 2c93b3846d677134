/* See feed_plan.h. */
#include "agents/feed_plan.h"

#include "client/agent_node.h"
#include "client/partition.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "helpers/move.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "helpers/partition/eviction.h"

#include <string.h>

#define PICK(from, ...) pick((from), (const char *const[]){__VA_ARGS__, NULL})

static json_t *pick(const json_t *from, const char *const *names)
{
    json_t *picked = json_object();
    for (; *names; names++)
        json_object_set(picked, *names, json_object_get(from, *names));
    return picked;
}

/* Adds what the nodes of a replicated volume decide by (replication/kept_plan.h). */
static void add_claims(json_t *reduced, const json_t *pod)
{
    static const char *const conditions[] = {"PodScheduled", EVICTION_CONDITION};
    json_t *metadata = json_at(reduced, "metadata"), *spec = json_at(reduced, "spec"), *volume;
    size_t i;
    json_object_update_new(spec, PICK(json_at(pod, "spec"), "nodeSelector", "tolerations"));
    json_object_set_new(spec, "affinity", PICK(json_at(pod, "spec", "affinity"), "nodeAffinity"));
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        json_auto_t *entry = PICK(volume, "name", "persistentVolumeClaim");
        if (json_at(volume, "ephemeral"))
            json_object_set_new(entry, "ephemeral", json_object());
        if (json_object_size(entry) > 1)
            json_array_append(json_array_ensure(spec, "volumes"), entry);
    }
    json_object_update_new(metadata, PICK(json_at(pod, "metadata"), "deletionTimestamp"));
    json_object_set_new(metadata, "annotations", PICK(json_at(pod, "metadata", "annotations"), MOVE_BRINGS));
    for (i = 0; i < sizeof(conditions) / sizeof(*conditions); i++)
        if (kube_condition(pod, conditions[i]))
            json_array_append_new(json_array_ensure(json_at(reduced, "status"), "conditions"),
                                  PICK(kube_condition(pod, conditions[i]), "type", "status", "reason"));
}

static json_t *reduce_pod(const json_t *pod)
{
    json_t *spec = PICK(json_at(pod, "spec"), "nodeName", "hostNetwork");
    json_t *status = PICK(json_at(pod, "status"), "podIP", "podIPs");
    json_object_set_new(spec, "containers", json_pack("[{so}]", "ports", network_pod_ports(pod)));
    if (kube_pod_terminal(pod))
        json_object_set(status, "phase", json_at(pod, "status", "phase"));
    json_t *reduced = json_pack("{so so so}", "metadata",
                                PICK(json_at(pod, "metadata"), "name", "namespace", "uid", "labels"), "spec",
                                spec, "status", status);
    if (needs_volumes(pod))
        add_claims(reduced, pod);
    return reduced;
}

static json_t *reduce_node(const json_t *node)
{
    static const char *const features[] = {NEEDS_COPIES, NEEDS_OWN_COPIES};
    json_t *metadata = PICK(json_at(node, "metadata"), "name", "uid", "creationTimestamp", "labels");
    json_t *status = PICK(json_at(node, "status"), "addresses");
    json_object_set_new(metadata, "annotations",
                        PICK(json_at(node, "metadata", "annotations"), NETWORK_LINK, NETWORK_LENT,
                             NETWORK_BALANCER, NETWORK_INGRESS_PORTS, NETWORK_GATEWAY_PORTS,
                             NETWORK_INGRESS_YIELDS, (AGENT_KEY), (AGENT_SITE), PARTITION_AUTONOMOUS));
    json_object_set_new(status, "conditions",
                        json_pack("[{ss ss sO*}]", "type", "Ready", "status",
                                  kube_condition_status(node, "Ready"), "lastTransitionTime",
                                  json_at(kube_condition(node, "Ready"), "lastTransitionTime")));
    for (size_t i = 0; i < sizeof(features) / sizeof(*features); i++)
        if (json_has_text(json_at(node, "status", "declaredFeatures"), features[i]))
            json_array_append_new(json_array_ensure(status, "declaredFeatures"), json_string(features[i]));
    return json_pack("{so so so}", "metadata", metadata, "spec",
                     PICK(json_at(node, "spec"), "podCIDR", "podCIDRs", "taints", "unschedulable"), "status",
                     status);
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
