/* See suspicion_plan.h. */
#include "kubelet/partition/suspicion_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "kubelet/partition/fence_plan.h"

#include <string.h>

#define LATE_US 3000000 /* beyond the whole seconds of a timestamp, and clocks that differ */
#define LATE_WAIT_US 5000000

enum suspicion_step suspicion_decide(const struct suspicion_view *view)
{
    /* One that would have to be started does not take the place of its replacement. */
    bool alive = view->running || view->succeeded || view->unstarted || (view->waiting && !view->absent);
    if (!alive || view->stopping || view->verdict == REPLICA_SET_ASIDE)
        return SUSPICION_STOP;
    if (view->absent && view->held_us >= EVICTION_HOLD_US)
        return SUSPICION_STOP;
    if (view->verdict == REPLICA_UNDECIDED)
        return SUSPICION_HOLD;
    return view->absent ? SUSPICION_RESTORE : SUSPICION_REVOKE;
}

static bool has_any_run(const json_t *statuses)
{
    for (size_t i = 0; i < json_array_size(statuses); i++) {
        const json_t *status = json_array_get(statuses, i);
        if (json_at(status, "containerID") || json_object_size(json_at(status, "lastState")))
            return true;
    }
    return false;
}

bool suspicion_spares_unstarted(const json_t *pod)
{
    return !kube_controller(pod) && !has_any_run(json_at(pod, "status", "initContainerStatuses")) &&
           !has_any_run(json_at(pod, "status", "containerStatuses"));
}

bool suspicion_is_twin(const json_t *pod, const json_t *other)
{
    const char *owner = json_str(kube_controller(pod), "uid");
    const json_t *node = json_at(other, "spec", "nodeName");
    return owner && kube_controlled_by(other, owner) && node &&
           !json_equal(node, json_at(pod, "spec", "nodeName"));
}

bool suspicion_is_fenced(const json_t *pod)
{
    const json_t *statuses = json_at(pod, "status", "containerStatuses");
    for (size_t i = 0; i < json_array_size(statuses); i++) {
        const char *reason = json_str_or_empty(json_array_get(statuses, i), "state", "waiting", "reason");
        if (strcmp(reason, FENCE_WAIT_REASON) != 0)
            return false;
    }
    return json_array_size(statuses) > 0;
}

int suspicion_check_binding(const json_t *pod, const char *node)
{
    const char *bound = json_str_or_empty(pod, "spec", "nodeName");
    return !*bound ? ERR_UNAVAILABLE : strcmp(bound, node) != 0 ? ERR_NOT_FOUND : 0;
}

int64_t suspicion_start_us(const json_t *pod, int64_t seen_us)
{
    int64_t bound_us = kube_time(json_str(kube_condition(pod, "PodScheduled"), "lastTransitionTime"));
    bool late = seen_us - (bound_us ?: kube_created(pod)) > LATE_US;
    return late && !strcmp(json_str_or_empty(kube_controller(pod), "kind"), "Job") ? seen_us + LATE_WAIT_US
                                                                                   : 0;
}
