/* See disruption_plan.h. */
#include "controller/core/disruption_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/disruption_budget.h"
#include "helpers/move.h"

bool disruption_needs_scale(const json_t *budget)
{
    const json_t *spec = json_object_get(budget, "spec");
    return json_object_get(spec, "maxUnavailable") || json_is_string(json_object_get(spec, "minAvailable"));
}

/* When the eviction of a pod was allowed; 0: it was not. An entry that is older than the pod was for another
 * one of its name, and one that is older than its last move is used up. */
static int64_t allowed_at(const struct disruption_view *view, const json_t *pod)
{
    int64_t at = kube_time(json_str(view->budget, "status", "disruptedPods", kube_name(pod)));
    const json_t *bound = kube_condition(pod, "PodScheduled");
    bool moved = !strcmp(json_str_or_empty(bound, "reason"), MOVE_BOUND) &&
                 at <= kube_time(json_str(bound, "lastTransitionTime"));
    return kube_deleting(pod) || moved || at < kube_created(pod) ? 0 : at;
}

bool disruption_failed(const struct disruption_view *view, const json_t *pod)
{
    int64_t at = allowed_at(view, pod);
    return at && at + DISRUPTION_TIMEOUT_US < view->now_us;
}

/* The pods that will soon be deleted, with the time at which that was allowed. */
static json_t *disrupted_pods(const struct disruption_view *view, int64_t *due_us)
{
    json_t *disrupted = json_object();
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        int64_t at = allowed_at(view, pod);
        if (!at || disruption_failed(view, pod))
            continue;
        json_object_set(disrupted, kube_name(pod),
                        json_at(view->budget, "status", "disruptedPods", kube_name(pod)));
        int64_t end = at + DISRUPTION_TIMEOUT_US + 1;
        *due_us = !*due_us || end < *due_us ? end : *due_us;
    }
    return disrupted;
}

static int64_t count_healthy(const json_t *pods, const json_t *disrupted)
{
    int64_t healthy = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod) healthy +=
        !kube_deleting(pod) && !json_object_get(disrupted, kube_name(pod)) && kube_pod_ready(pod);
    return healthy;
}

/* How many pods must stay healthy of those that are expected. */
static int64_t desired_healthy(const json_t *budget, int64_t expected)
{
    const json_t *max = json_at(budget, "spec", "maxUnavailable");
    if (!max)
        return kube_share(json_at(budget, "spec", "minAvailable"), expected, true);
    int64_t missing = kube_share(max, expected, true);
    return missing < expected ? expected - missing : 0;
}

json_t *disruption_status(const struct disruption_view *view, int64_t *due_us)
{
    *due_us = 0;
    bool by_scale = disruption_needs_scale(view->budget);
    bool limited = by_scale || json_at(view->budget, "spec", "minAvailable");
    int64_t expected = by_scale ? view->wanted : limited ? (int64_t)json_array_size(view->pods) : 0;
    int64_t desired = desired_healthy(view->budget, expected);
    json_t *disrupted = disrupted_pods(view, due_us);
    int64_t healthy = count_healthy(view->pods, disrupted);
    json_t *conditions = json_at(view->budget, "status", "conditions");
    json_t *status =
        json_pack("{sI sI sI sI so}", "observedGeneration",
                  (json_int_t)json_int_or(0, view->budget, "metadata", "generation"), "currentHealthy",
                  (json_int_t)healthy, "desiredHealthy", (json_int_t)desired, "expectedPods",
                  (json_int_t)expected, "conditions", conditions ? json_deep_copy(conditions) : json_array());
    if (json_object_size(disrupted))
        json_object_set(status, "disruptedPods", disrupted);
    json_decref(disrupted);
    /* A budget without pods allows nothing, so that the first ones are safe until they are counted. */
    budget_allow(status, expected > 0 && healthy > desired ? healthy - desired : 0, view->now_us);
    return status;
}
