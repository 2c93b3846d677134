/* Counts of a StatefulSet's pods; see statefulset_plan.h. */
#include "controller/apps/statefulset_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "helpers/sleep.h"

#include <string.h>

struct counts {
    int64_t all, ready, available, current, updated;
};

static bool is_of(const json_t *pod, const json_t *revision)
{
    const char *hash = kube_label(pod, REVISION_HASH_LABEL);
    return !kube_deleting(pod) && hash && !strcmp(hash, revision_hash(revision));
}

static struct counts count_pods(const struct statefulset_view *view, int64_t *due_us)
{
    struct counts n = {0};
    int64_t min_ready_us = json_int_or(0, view->set, "spec", "minReadySeconds") * 1000000;
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        int64_t due = 0;
        bool ready = !kube_pod_terminal(pod) && kube_pod_ready(pod);
        n.all++;
        n.ready += ready;
        n.available += ready && kube_pod_available(pod, min_ready_us, view->now_us, &due);
        n.current += is_of(pod, view->current);
        n.updated += is_of(pod, view->update);
        if (due && (!*due_us || due < *due_us))
            *due_us = due;
    }
    return n;
}

/* Whether all pods are new ones, so that the next update begins from here. */
static bool is_complete(const json_t *set, const struct counts *n)
{
    int64_t wanted = json_int_or(1, set, "spec", "replicas");
    return !strcmp(json_str_or_empty(set, "spec", "updateStrategy", "type"), "RollingUpdate") &&
           n->updated == wanted && n->ready == wanted && n->all == wanted;
}

/* A new array of the conditions that stay; NULL: there are none. */
static json_t *kept_conditions(const json_t *set)
{
    json_t *conditions = json_copy(json_at(set, "status", "conditions"));
    json_auto_t *holder = json_pack("{s{sO*}}", "status", "conditions", conditions);
    if (sleep_condition_is_stale(set))
        condition_remove(holder, SLEEP_CONDITION);
    return conditions;
}

json_t *statefulset_status(const struct statefulset_view *view, int64_t *due_us)
{
    *due_us = 0;
    struct counts n = count_pods(view, due_us);
    bool complete = is_complete(view->set, &n);
    json_auto_t *conditions = kept_conditions(view->set);
    return json_pack(
        "{sI sI sI sI sI sI ss ss sI sO*}", "observedGeneration",
        (json_int_t)json_int_or(0, view->set, "metadata", "generation"), "replicas", (json_int_t)n.all,
        "readyReplicas", (json_int_t)n.ready, "availableReplicas", (json_int_t)n.available, "currentReplicas",
        (json_int_t)(complete ? n.updated : n.current), "updatedReplicas", (json_int_t)n.updated,
        "currentRevision", kube_name(complete ? view->update : view->current), "updateRevision",
        kube_name(view->update), "collisionCount",
        (json_int_t)json_int_or(0, view->set, "status", "collisionCount"), "conditions", conditions);
}
