/* See workload_plan.h. */
#include "undo/workload_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/sleep.h"

#include <string.h>
#include <sys/param.h>

bool workload_is(const json_t *workload, const char *kind)
{
    return !strchr(json_str_or_empty(workload, "apiVersion"), '.') &&
           !strcmp(json_str_or_empty(workload, "kind"), kind);
}

static bool has_replicas(const json_t *workload)
{
    return workload_is(workload, "Deployment") || workload_is(workload, "StatefulSet") ||
           workload_is(workload, "DaemonSet") || workload_is(workload, "ReplicaSet") ||
           workload_is(workload, "ReplicationController");
}

/* Not every operator reports a generation. */
bool workload_is_observed(const json_t *workload)
{
    int64_t generation = json_int_or(0, workload, "metadata", "generation");
    int64_t fallback = has_replicas(workload)
                           ? 0
                           : json_int_or(generation, kube_condition(workload, "Ready"), "observedGeneration");
    return json_int_or(fallback, workload, "status", "observedGeneration") >= generation;
}

bool workload_rolls_out(const json_t *workload)
{
    const json_t *strategy = json_at(workload, "spec", "updateStrategy");
    if (workload_is(workload, "Deployment"))
        return !json_bool_at(workload, "spec", "paused");
    return has_replicas(workload) && strategy &&
           strcmp(json_str_or_empty(strategy, "type"), "OnDelete") != 0 &&
           !json_int_or(0, strategy, "rollingUpdate", "partition");
}

static int64_t count_wanted(const json_t *workload)
{
    if (workload_is(workload, "DaemonSet"))
        return json_int_or(0, workload, "status", "desiredNumberScheduled");
    return has_replicas(workload) ? json_int_or(1, workload, "spec", "replicas") : 1;
}

static int64_t count_ready(const json_t *workload, const json_t *pods)
{
    int64_t count = 0;
    if (!has_replicas(workload))
        return !strcmp(kube_condition_status(workload, "Ready"), "True");
    if (sleep_mode_now(workload))
        return count_wanted(workload);
    if (!pods)
        return json_int_or(0, workload, "status", "readyReplicas") +
               json_int_or(0, workload, "status", "numberReady");
    for (size_t i = 0; i < json_array_size(pods); i++)
        count += kube_pod_ready(json_array_get(pods, i));
    return count;
}

static int64_t count_outdated(const json_t *workload)
{
    const json_t *status = json_at(workload, "status");
    if (!workload_is_observed(workload))
        return MAX(count_wanted(workload), 1);
    if (!workload_rolls_out(workload))
        return 0;
    if (workload_is(workload, "DaemonSet"))
        return json_int_or(0, status, "currentNumberScheduled") -
               json_int_or(0, status, "updatedNumberScheduled");
    return json_int_or(0, status, "replicas") - json_int_or(0, status, "updatedReplicas");
}

bool workload_is_updating(const json_t *workload)
{
    return count_outdated(workload) > 0;
}

int64_t workload_shortfall(const json_t *workload, const json_t *pods)
{
    int64_t unready = count_wanted(workload) - count_ready(workload, pods),
            outdated = count_outdated(workload);
    return MAX(unready, 0) + MAX(outdated, 0);
}

int64_t workload_steps_left(const json_t *workload, const json_t *pods)
{
    int64_t shortfall = workload_shortfall(workload, pods);
    int64_t missing = shortfall && pods ? count_wanted(workload) - (int64_t)json_array_size(pods) : 0;
    return shortfall + MAX(missing, 0);
}

bool workload_is_worse(const json_t *workload, const json_t *pods, const json_t *before)
{
    if (!before || !workload_shortfall(workload, pods))
        return false;
    int64_t were_ready = count_ready(before, NULL);
    return were_ready >= count_wanted(before) || count_ready(workload, pods) < were_ready ||
           (were_ready && workload_is_updating(workload));
}

/* ---- reasons ---- */

json_t *workload_container_statuses(const json_t *pod)
{
    json_t *statuses = json_array();
    json_array_extend(statuses, json_at(pod, "status", "initContainerStatuses"));
    json_array_extend(statuses, json_at(pod, "status", "containerStatuses"));
    return statuses;
}

/* Of a condition, or of a container's state. */
static void put_reason(struct buf *out, const json_t *state)
{
    if (json_str(state, "reason"))
        buf_printf(out, ": %s", json_str(state, "reason"));
    if (*json_str_or_empty(state, "message"))
        buf_printf(out, " (%s)", json_str(state, "message"));
}

static const json_t *why_unready(const json_t *object)
{
    json_auto_t *statuses = workload_container_statuses(object);
    for (size_t i = 0; i < json_array_size(statuses); i++) {
        const json_t *waiting = json_at(json_array_get(statuses, i), "state", "waiting");
        if (waiting)
            return waiting;
    }
    return kube_condition(object, "Ready") ?: kube_condition(object, "PodScheduled");
}

void workload_explain(struct buf *out, const json_t *workload, const json_t *pods)
{
    const json_t *pod;
    size_t i;
    if (!has_replicas(workload)) {
        buf_puts(out, "it is not ready");
        put_reason(out, why_unready(workload));
        return;
    }
    buf_printf(out, "%lld of %lld pods are ready%s", (long long)count_ready(workload, pods),
               (long long)count_wanted(workload),
               workload_is_updating(workload) ? ", and the rollout has not finished" : "");
    put_reason(out, kube_condition(workload, "ReplicaFailure"));
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_ready(pod))
            continue;
        buf_printf(out, "; pod %s is not ready", kube_name(pod));
        put_reason(out, why_unready(pod));
        return;
    }
}
