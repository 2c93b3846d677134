/* See kept_placement_plan.h. */
#include "replication/kept_placement_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/storage.h"
#include "replication/retained_plan.h"

#include <string.h>

#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"
#define ENTRIES_MAX 8

/* Takes tolerations. */
static void add(json_t *placement, json_t *selector, json_t *required, json_t *tolerations)
{
    json_t *affinity = required ? json_pack("{s{sO}}", "nodeAffinity", REQUIRED, required) : NULL;
    json_auto_t *entry = json_pack("{s{sO* so* so}}", "spec", "nodeSelector", selector, "affinity", affinity,
                                   "tolerations", tolerations);
    for (size_t i = 0; i < json_array_size(placement); i++)
        if (json_equal(entry, json_array_get(placement, i)))
            return;
    if (json_array_size(placement) < ENTRIES_MAX)
        json_array_append(placement, entry);
}

/* Admission gives these to every pod. They admit no pod to a node, which then also has a NoSchedule taint. */
static bool is_default(const json_t *toleration)
{
    const char *key = json_str_or_empty(toleration, "key");
    return !strcmp(json_str_or_empty(toleration, "effect"), "NoExecute") &&
           (!strcmp(key, "node.kubernetes.io/not-ready") || !strcmp(key, "node.kubernetes.io/unreachable"));
}

void kept_placement_add_pod(json_t *placement, const json_t *pod)
{
    json_t *tolerations = json_array(), *toleration;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "tolerations"), i, toleration)
    {
        if (!is_default(toleration))
            json_array_append(tolerations, toleration);
    }
    add(placement, json_at(pod, "spec", "nodeSelector"),
        json_at(pod, "spec", "affinity", "nodeAffinity", REQUIRED), tolerations);
}

void kept_placement_add_volume(json_t *placement, const json_t *volume)
{
    json_t *required = json_at(volume, "spec", "nodeAffinity", "required");
    if (required && !storage_is_replicated(volume) && !storage_is_shared(volume) && !retained_is(volume))
        add(placement, NULL, required, json_pack("[{ss}]", "operator", "Exists"));
}

json_t *kept_placement_default(void)
{
    json_t *placement = json_array();
    add(placement, NULL, NULL, json_array());
    return placement;
}

bool kept_placement_allows(const json_t *pods, const json_t *node)
{
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!placement_selects(pod, kube_name(node), json_at(node, "metadata", "labels")) ||
            !placement_tolerates(pod, json_at(node, "spec", "taints"), false))
            return false;
    }
    return true;
}

static bool has_pod_on(const json_t *pods, const char *node, bool counts_deleted)
{
    size_t i;
    const json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!strcmp(json_str_or_empty(pod, "spec", "nodeName"), node) &&
            (counts_deleted || !kube_deleting(pod)))
            return true;
    }
    return false;
}

bool kept_has_pod_on(const json_t *pods, const char *node)
{
    return has_pod_on(pods, node, true);
}

bool kept_pod_stays_on(const json_t *pods, const char *node)
{
    return has_pod_on(pods, node, false);
}
