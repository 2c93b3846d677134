/* A pod's resource requests and a node's capacity: the claims against which the chain checks a binding. */
#include "kind/claim.h"

#include "codec/json.h"
#include "object/pod_resources.h"
#include "object/pod_size.h"
#include "object/quantity.h"

#include <string.h>

struct amounts {
    int64_t cpu_milli;
    int64_t memory_bytes;
};

static struct amounts read_amounts(const json_t *list)
{
    struct amounts a = {0, 0};
    const char *cpu = json_str(list, "cpu");
    const char *memory = json_str(list, "memory");
    if (cpu)
        quantity_milli(cpu, &a.cpu_milli);
    if (memory)
        quantity_value(memory, &a.memory_bytes);
    return a;
}

static void add(struct amounts *to, struct amounts more)
{
    to->cpu_milli = quantity_sum(to->cpu_milli, more.cpu_milli);
    to->memory_bytes = quantity_sum(to->memory_bytes, more.memory_bytes);
}

static void raise_to(struct amounts *to, struct amounts at_least)
{
    if (to->cpu_milli < at_least.cpu_milli)
        to->cpu_milli = at_least.cpu_milli;
    if (to->memory_bytes < at_least.memory_bytes)
        to->memory_bytes = at_least.memory_bytes;
}

/* Containers run beside each other and beside the sidecars (init containers that are always restarted); the
 * other init containers run one after the other, each beside the sidecars started before it (KEP-753). */
static struct amounts pod_amounts(const json_t *spec)
{
    struct amounts running = {0, 0}, peak = {0, 0}, sidecars = {0, 0};
    size_t i;
    const json_t *container;
    json_array_foreach(json_object_get(spec, "containers"), i, container)
        add(&running, read_amounts(json_at(container, "resources", "requests")));
    json_array_foreach(json_object_get(spec, "initContainers"), i, container)
    {
        struct amounts own = read_amounts(json_at(container, "resources", "requests"));
        if (!strcmp(json_str_or_empty(container, "restartPolicy"), "Always")) {
            add(&sidecars, own);
            own = sidecars;
        } else {
            add(&own, sidecars);
        }
        raise_to(&peak, own);
    }
    add(&running, sidecars);
    raise_to(&running, peak);
    const json_t *whole = json_at(spec, "resources", "requests");
    struct amounts pod = read_amounts(whole);
    if (json_object_get(whole, "cpu"))
        running.cpu_milli = pod.cpu_milli;
    if (json_object_get(whole, "memory"))
        running.memory_bytes = pod.memory_bytes;
    add(&running, read_amounts(json_object_get(spec, "overhead")));
    return running;
}

/* NULL: it has none yet, or has ended. */
static const char *node_in_use(const json_t *pod)
{
    const char *name = json_str_or_empty(pod, "spec", "nodeName");
    const char *phase = json_str_or_empty(pod, "status", "phase");
    return *name && strcmp(phase, "Succeeded") != 0 && strcmp(phase, "Failed") != 0 ? name : NULL;
}

bool pod_claim(const json_t *pod, struct tx_claim *out)
{
    *out = (struct tx_claim){0};
    const char *node = node_in_use(pod);
    if (!node)
        return false;
    json_auto_t *granted = pod_sized(pod, POD_SIZE_GRANTED);
    struct amounts a = pod_amounts(json_object_get(granted, "spec"));
    *out =
        (struct tx_claim){.node = node, .cpu_milli = a.cpu_milli, .memory_bytes = a.memory_bytes, .pods = 1};
    return true;
}

bool node_claim(const json_t *node, struct tx_claim *out)
{
    const json_t *allocatable = json_at(node, "status", "allocatable");
    if (!json_object_size(allocatable)) {
        const int64_t most = (INT64_C(1) << 53) - 1; /* that the chain's format holds */
        *out = (struct tx_claim){.node = json_str_or_empty(node, "metadata", "name"),
                                 .cpu_milli = most,
                                 .memory_bytes = most,
                                 .pods = most};
        return true;
    }
    struct amounts a = read_amounts(allocatable);
    *out = (struct tx_claim){.node = json_str_or_empty(node, "metadata", "name"),
                             .cpu_milli = a.cpu_milli,
                             .memory_bytes = a.memory_bytes};
    const char *pods = json_str(allocatable, "pods");
    if (pods)
        quantity_value(pods, &out->pods);
    return true;
}

/* ---- counters ---- */

const struct kind_take *kind_takes_find(const struct kind_takes *takes, const struct kind_take *like)
{
    for (size_t i = 0; i < takes->count; i++) {
        const struct kind_take *take = &takes->items[i];
        if (!strcmp(take->name, like->name) && !strcmp(take->object, like->object) &&
            !strcmp(take->resource, like->resource))
            return take;
    }
    return NULL;
}

static bool has_room_for(const struct kind_takes *takes, const struct kind_take *take)
{
    return takes->count < KIND_TAKES_MAX && !kind_takes_find(takes, take);
}

/* What the whole pod needs of each resource that a list names, in whole units. *totals is made when it is
 * first needed. */
static void take_of_node(struct kind_takes *out, const json_t *spec, json_t *list, json_t **totals)
{
    const char *name;
    json_t *value;
    json_object_foreach(list, name, value)
    {
        struct kind_take take = {.resource = "nodes",
                                 .object = json_str_or_empty(spec, "nodeName"),
                                 .name = name,
                                 .term = "node",
                                 .mention = name};
        if (!strcmp(name, "cpu") || !strcmp(name, "memory") || !has_room_for(out, &take))
            continue;
        if (!*totals)
            *totals = pod_resources_totals(spec, "requests");
        int64_t milli = json_int_or(0, *totals, name), overhead = 0;
        quantity_milli(json_str_or_empty(spec, "overhead", name), &overhead);
        milli = quantity_sum(milli > 0 ? milli : 0, overhead);
        take.amount = milli / 1000 + (milli % 1000 > 0);
        if (take.amount > 0)
            out->items[out->count++] = take;
    }
}

void pod_takes(struct kind_takes *out, const json_t *pod)
{
    const json_t *spec = json_object_get(pod, "spec"), *item;
    json_auto_t *totals = NULL;
    size_t i;
    if (!node_in_use(pod))
        return;
    json_array_foreach(json_object_get(spec, "containers"), i, item)
        take_of_node(out, spec, json_at(item, "resources", "requests"), &totals);
    json_array_foreach(json_object_get(spec, "initContainers"), i, item)
        take_of_node(out, spec, json_at(item, "resources", "requests"), &totals);
    take_of_node(out, spec, json_at(spec, "resources", "requests"), &totals);
    take_of_node(out, spec, json_object_get(spec, "overhead"), &totals);
    json_array_foreach(json_object_get(spec, "volumes"), i, item)
    {
        const char *claim = json_str_or_empty(item, "persistentVolumeClaim", "claimName");
        struct kind_take take = {.resource = "persistentvolumeclaims",
                                 .object = claim,
                                 .name = "ReadWriteOncePod",
                                 .amount = 1,
                                 .mention = claim};
        if (*claim && has_room_for(out, &take))
            out->items[out->count++] = take;
    }
}

/* What a node does not name may be the whole cluster's: Kubernetes' kubelet lets such pods in, too. */
int64_t node_offers(const json_t *node, const char *name)
{
    int64_t amount;
    const char *text = json_str(node, "status", "allocatable", name);
    return text && quantity_value(text, &amount) ? amount : -1;
}

/* ReadWriteOncePod goes with no other mode. */
int64_t volume_claim_offers(const json_t *claim, const char *name)
{
    return strcmp(json_or_empty_(json_array_get(json_at(claim, "spec", "accessModes"), 0)), name) == 0 ? 1
                                                                                                       : -1;
}
