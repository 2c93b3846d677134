/*
 * Rolling update of a DaemonSet that is missing no pod. Without surge, old pods are deleted as far as
 * maxUnavailable allows, and new ones follow. With surge, new pods are created first, on maxSurge nodes at
 * once, and the old ones are deleted when these are available. An unavailable old pod is always replaced.
 */
#include "controller/apps/daemonset_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

static const json_t *rolling_field(const struct daemonset_view *view, const char *name)
{
    return json_at(view->ds, "spec", "updateStrategy", "rollingUpdate", name);
}

int64_t daemon_surge(const struct daemonset_view *view, int64_t nodes)
{
    if (strcmp(json_str_or_empty(view->ds, "spec", "updateStrategy", "type"), "RollingUpdate") != 0)
        return 0;
    return kube_share(rolling_field(view, "maxSurge"), nodes, true);
}

/* The pods of a node that run, or will. */
struct pair {
    json_t *old, *updated;
    bool too_many; /* two of a kind, which the plan puts right first */
};

static struct pair pair_of(const struct daemonset_view *view, const struct daemon_node *node)
{
    struct pair pair = {0};
    size_t i;
    json_t *pod;
    json_array_foreach(node->pods, i, pod)
    {
        if (!kube_pod_active(pod))
            continue;
        json_t **place = daemon_pod_updated(view, pod) ? &pair.updated : &pair.old;
        pair.too_many |= *place != NULL;
        *place = pod;
    }
    return pair;
}

/* Appends the first count items, to pods or to names of nodes. */
static void take(json_t *out, const json_t *candidates, int64_t count)
{
    for (int64_t i = 0; i < count && i < (int64_t)json_array_size(candidates); i++)
        json_array_append(out, json_array_get(candidates, (size_t)i));
}

static void roll_in_place(const struct daemonset_view *view, struct daemonset_plan *plan,
                          int64_t unavailable_max)
{
    json_auto_t *candidates = json_array();
    int64_t unavailable = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const struct daemon_node *node = &plan->nodes[i];
        struct pair pair = pair_of(view, node);
        if (!node->wanted && !json_array_size(node->pods))
            continue;
        bool one = !pair.too_many && !pair.old != !pair.updated;
        bool available = one && daemon_pod_available(view, pair.old ? pair.old : pair.updated);
        unavailable += !available;
        if (one && pair.old)
            json_array_append(available ? candidates : plan->remove, pair.old);
    }
    take(plan->remove, candidates, unavailable_max - unavailable);
}

/* What a surge comes to. */
struct surge {
    json_t *nodes;     /* where a new pod may come beside one that is available */
    json_t *leaving;   /* available pods on nodes that shall have none */
    int64_t under_way; /* nodes whose new pod is not available yet */
    int64_t available; /* nodes that have a pod that is */
};

static void surge_on(const struct daemonset_view *view, struct daemonset_plan *plan,
                     const struct daemon_node *node, struct surge *surge)
{
    struct pair pair = pair_of(view, node);
    if (pair.too_many) {
        surge->under_way++;
        return;
    }
    const json_t *first = pair.old ? pair.old : pair.updated;
    bool available = first && daemon_pod_available(view, first);
    surge->available += available;
    if (!pair.old)
        return;
    if (pair.updated && daemon_pod_available(view, pair.updated))
        json_array_append(plan->remove, pair.old);
    else if (pair.updated)
        surge->under_way++;
    else if (!node->wanted)
        json_array_append(available ? surge->leaving : plan->remove, pair.old);
    else
        json_array_append_new(available ? surge->nodes : plan->create, json_string(node->name));
}

static void roll_by_surge(const struct daemonset_view *view, struct daemonset_plan *plan, int64_t wanted,
                          int64_t surge_max)
{
    struct surge surge = {.nodes = json_array(), .leaving = json_array()};
    for (size_t i = 0; i < plan->count; i++)
        surge_on(view, plan, &plan->nodes[i], &surge);
    take(plan->create, surge.nodes, surge_max - surge.under_way);
    /* A pod leaves a node that is not selected any more when enough others are available. */
    take(plan->remove, surge.leaving, surge.available - wanted);
    json_decref(surge.nodes);
    json_decref(surge.leaving);
}

void daemon_roll(const struct daemonset_view *view, struct daemonset_plan *plan)
{
    int64_t wanted = 0;
    for (size_t i = 0; i < plan->count; i++)
        wanted += plan->nodes[i].wanted;
    int64_t surge_max = daemon_surge(view, wanted);
    int64_t unavailable_max = kube_share(rolling_field(view, "maxUnavailable"), wanted, true);
    if (surge_max)
        roll_by_surge(view, plan, wanted, surge_max);
    else
        roll_in_place(view, plan, unavailable_max ? unavailable_max : 1);
}
