/* The volume limits and free storage capacity that CSI drivers report for nodes. See claims.h. */
#include "scheduler/claims.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "object/quantity.h"
#include "object/selector/selector.h"
#include "object/storage.h"

#include <string.h>

const char *sched_claim_driver(const struct sched_claim *item)
{
    const char *name = item->class ? json_str(item->class, "provisioner") : csi_driver_of(item->volume);
    return name && !strchr(name, '/') ? name : NULL;
}

static bool is_of(const struct sched_claim *item, const char *driver)
{
    const char *own = sched_claim_driver(item);
    return own && !strcmp(own, driver);
}

/* ---- how many ---- */

static void note_limit(struct sched_claims *claims, const char *node, const json_t *driver)
{
    const char *name = json_str_or_empty(driver, "name");
    json_t *count = json_at(driver, "allocatable", "count");
    for (size_t i = 0; count && i < claims->count; i++) {
        if (!is_of(&claims->items[i], name))
            continue;
        if (!claims->limits)
            claims->limits = json_object();
        json_object_set(json_object_ensure(claims->limits, node), name, count);
    }
}

void sched_claims_note_limits(struct sched_claims *claims, const json_t *nodes)
{
    size_t i, j;
    json_t *node, *driver;
    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(json_at(node, "spec", "drivers"), j, driver)
            note_limit(claims, kube_name(node), driver);
    }
}

void sched_claim_note_nodes(struct sched_claim *item, const json_t *nodes)
{
    size_t i, j;
    json_t *node, *driver;
    item->nodes = json_object();
    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(json_at(node, "spec", "drivers"), j, driver)
        {
            if (is_of(item, json_str_or_empty(driver, "name")))
                json_object_set_new(item->nodes, kube_name(node), json_true());
        }
    }
}

/* bound: the volumes of drivers, by the namespace and name of their claims. */
static void note_pod(json_t *by_driver, const json_t *pod, const json_t *bound)
{
    size_t i;
    json_t *source;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, source)
    {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, source, &own);
        const json_t *volume = claim ? json_at(bound, kube_namespace(pod), claim) : NULL;
        if (volume)
            json_object_set_new(json_object_ensure(by_driver, csi_driver_of(volume)), kube_name(volume),
                                json_true());
    }
}

void sched_claims_note_mounted(struct sched_claims *claims, const json_t *pods, const json_t *volumes)
{
    json_auto_t *bound = json_object();
    size_t i;
    json_t *volume, *pod;
    json_array_foreach(volumes, i, volume)
    {
        const json_t *ref = json_at(volume, "spec", "claimRef");
        if (ref && csi_driver_of(volume) &&
            strcmp(json_str_or_empty(volume, "status", "phase"), "Released") != 0)
            json_object_set(json_object_ensure(bound, json_str_or_empty(ref, "namespace")),
                            json_str_or_empty(ref, "name"), volume);
    }
    claims->mounted = json_object();
    json_array_foreach(pods, i, pod)
    {
        const char *node = json_str_or_empty(pod, "spec", "nodeName");
        if (json_object_get(claims->limits, node) && !kube_pod_terminal(pod))
            note_pod(json_object_ensure(claims->mounted, node), pod, bound);
    }
}

bool sched_claims_exceed(const struct sched_claims *claims, const struct sched_node *node)
{
    const char *driver;
    json_t *limit;
    json_object_foreach(json_object_get(claims->limits, node->name), driver, limit)
    {
        const json_t *there = json_at(claims->mounted, node->name, driver);
        json_auto_t *added = json_object();
        for (size_t i = 0; i < claims->count; i++) {
            const struct sched_claim *item = &claims->items[i];
            if (is_of(item, driver) && !json_object_get(there, kube_name(item->volume)))
                json_object_set_new(added, kube_name(item->claim), json_true());
        }
        size_t more = json_object_size(added);
        if (more && json_object_size(there) + more > (size_t)json_integer_value(limit))
            return true;
    }
    return false;
}

/* ---- how much ---- */

static bool is_for_node(const json_t *capacity, const struct sched_node *node)
{
    struct selector *selector;
    struct err err;
    if (selector_from_object(&selector, json_object_get(capacity, "nodeTopology"), &err))
        return false;
    bool selected = selector_matches_labels(selector, node->labels);
    selector_free(selector);
    return selected;
}

bool sched_claim_has_room(const struct sched_claim *item, const struct sched_node *node)
{
    const char *selected = kube_annotation(item->claim, STORAGE_SELECTED_NODE);
    size_t i;
    json_t *capacity;
    /* A volume that is being made may have taken the room itself. */
    if (!item->capacities || (selected && !strcmp(selected, node->name)))
        return true;
    int64_t wanted = storage_size(json_at(item->claim, "spec", "resources", "requests")), room;
    json_array_foreach(item->capacities, i, capacity)
    {
        const char *largest = json_str(capacity, "maximumVolumeSize");
        if (!strcmp(json_str_or_empty(capacity, "storageClassName"), kube_name(item->class)) &&
            quantity_value(largest ? largest : json_str_or_empty(capacity, "capacity"), &room) &&
            room >= wanted && is_for_node(capacity, node))
            return true;
    }
    return false;
}
