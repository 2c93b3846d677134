/* Counts of a DaemonSet's nodes; see daemonset_plan.h. */
#include "controller/apps/daemonset_internal.h"

#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

struct counts {
    int64_t desired, current, misscheduled, ready, updated, available;
};

/* Of several pods on a node, the first one counts. */
static void count_node(const struct daemonset_view *view, const struct daemon_node *node, struct counts *n)
{
    const json_t *pod = json_array_get(node->pods, 0);
    n->desired += node->wanted;
    n->misscheduled += pod && !node->wanted;
    if (!pod || !node->wanted)
        return;
    n->current++;
    n->updated += daemon_pod_updated(view, pod);
    n->ready += kube_pod_ready(pod);
    n->available += daemon_pod_available(view, pod);
}

/* When the next pod, old or new, has been ready for long enough. */
static int64_t next_available(const struct daemonset_view *view)
{
    int64_t next = 0, due, min_ready_us = json_int_or(0, view->ds, "spec", "minReadySeconds") * 1000000;
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        kube_pod_available(pod, min_ready_us, view->now_us, &due);
        if (due && (!next || due < next))
            next = due;
    }
    return next;
}

json_t *daemonset_status(const struct daemonset_view *view, int64_t *due_us)
{
    struct counts n = {0};
    size_t count;
    struct daemon_node *nodes = daemon_nodes_load(view, &count);
    for (size_t i = 0; i < count; i++)
        count_node(view, &nodes[i], &n);
    daemon_nodes_free(nodes, count);
    *due_us = next_available(view);
    json_t *status =
        json_pack("{sI sI sI sI sI}", "currentNumberScheduled", (json_int_t)n.current, "numberMisscheduled",
                  (json_int_t)n.misscheduled, "desiredNumberScheduled", (json_int_t)n.desired, "numberReady",
                  (json_int_t)n.ready, "observedGeneration",
                  (json_int_t)json_int_or(0, view->ds, "metadata", "generation"));
    if (n.updated)
        json_set_int(status, "updatedNumberScheduled", n.updated);
    if (n.available)
        json_set_int(status, "numberAvailable", n.available);
    if (n.desired > n.available)
        json_set_int(status, "numberUnavailable", n.desired - n.available);
    static const char *const kept[] = {"collisionCount", "conditions"};
    for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
        if (json_at(view->ds, "status", kept[i]))
            json_object_set(status, kept[i], json_at(view->ds, "status", kept[i]));
    return status;
}
