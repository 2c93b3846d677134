/* See eviction_plan.h. */
#include "controller/node/eviction_plan.h"

#include "base/timefmt.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/node/node_plan.h"
#include "helpers/partition/eviction.h"

#include <string.h>

#define NOT_READY_TAINT "node.kubernetes.io/not-ready"
#define NEVER INT64_MAX

enum taint_class { TAINT_STALE, TAINT_ORDINARY, TAINT_UNREACHABLE, TAINT_OUT_OF_SERVICE };

enum workload {
    WORKLOAD_REPLICA,  /* may run twice */
    WORKLOAD_STATEFUL, /* of a StatefulSet or a Job, or with a kept volume */
    WORKLOAD_FOREIGN,  /* of a controller of which nothing is known */
    WORKLOAD_UNIQUE,   /* nobody would start it on another node */
};

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* A taint outlasts its reason until its controller has caught up. */
static enum taint_class classify(const json_t *taint, const struct eviction_view *view)
{
    const char *key = json_str_or_empty(taint, "key"), *ready = kube_condition_status(view->node, "Ready");
    bool live = view->liveness == CLIENT_LIVE, is_ready = !strcmp(ready, "True");
    if (!strcmp(key, EVICTION_UNREACHABLE_TAINT))
        return live || is_ready || node_is_autonomous(view->node) ? TAINT_STALE : TAINT_UNREACHABLE;
    if (!strcmp(key, PARTITION_OUT_OF_SERVICE))
        return live ? TAINT_STALE : TAINT_OUT_OF_SERVICE;
    return !strcmp(key, NOT_READY_TAINT) && strcmp(ready, "False") != 0 ? TAINT_STALE : TAINT_ORDINARY;
}

static json_t *taints_of(enum taint_class class, const struct eviction_view *view)
{
    json_t *taints = json_array(), *taint;
    size_t i;
    json_array_foreach(view->taints, i, taint)
    {
        if (!strcmp(json_str_or_empty(taint, "effect"), "NoExecute") && classify(taint, view) == class)
            json_array_append_new(taints, json_copy(taint));
    }
    return taints;
}

static int64_t due_by(enum taint_class class, const json_t *pod, const struct eviction_view *view)
{
    json_auto_t *taints = taints_of(class, view);
    return taint_eviction_us(taints, pod, view->now_us);
}

static bool owner_is(const json_t *pod, const char *api_version, const char *kind)
{
    const json_t *owner = kube_controller(pod);
    return !strcmp(json_str_or_empty(owner, "apiVersion"), api_version) &&
           !strcmp(json_str_or_empty(owner, "kind"), kind);
}

static bool is_irreplaceable(const json_t *pod)
{
    return !kube_controller(pod) || owner_is(pod, "apps/v1", "DaemonSet") || owner_is(pod, "v1", "Node");
}

static enum workload workload_of(const json_t *pod, const struct eviction_view *view)
{
    if (view->kept_volume || pod_has_stateful_owner(pod))
        return WORKLOAD_STATEFUL;
    if (owner_is(pod, "apps/v1", "ReplicaSet") || owner_is(pod, "v1", "ReplicationController"))
        return WORKLOAD_REPLICA;
    return is_irreplaceable(pod) ? WORKLOAD_UNIQUE : WORKLOAD_FOREIGN;
}

static bool any_side_evicts(enum workload workload, enum partition_policy policy)
{
    if (workload == WORKLOAD_REPLICA)
        return policy != PARTITION_STRICT;
    return workload != WORKLOAD_UNIQUE && policy == PARTITION_AVAILABLE;
}

/* When the node has stopped the pod for certain. It counts from its last contact with a majority, which may
 * have been after the taint if this side was none then. */
static int64_t fenced_us(const json_t *pod, json_t *unreachable, const struct eviction_view *view)
{
    json_t *taint = json_array_get(unreachable, 0);
    int64_t start_us = later(kube_time(json_str(taint, "timeAdded")), view->outvoted_since_us);
    char start[TIMEFMT_MAX];
    timefmt_seconds(start, (start_us + 999999) / 1000000);
    json_set_str(taint, "timeAdded", start);
    int64_t due_us = later(taint_eviction_us(unreachable, pod, view->now_us), start_us);
    int64_t grace_s = json_int_or(30, pod, "spec", "terminationGracePeriodSeconds");
    return due_us == NEVER || grace_s > INT32_MAX ? NEVER
                                                  : due_us + grace_s * 1000000 + PARTITION_FENCING_MARGIN_US;
}

/* It was given its node after the partition began, so that it cannot have started. */
static bool is_unknown_to_its_node(const json_t *pod, const struct eviction_view *view)
{
    return view->created_here && view->liveness == CLIENT_DOWN && !json_at(pod, "status", "startTime");
}

static bool is_fenced_by_node(const json_t *pod, const json_t *node)
{
    return !node_is_agent(node) ||
           (node_is_allowed(node, AGENT_FENCING) && agent_has_confirmed_fencing(pod, kube_name(node)));
}

static struct eviction_plan plan_unreachable(const json_t *pod, const struct eviction_view *view)
{
    static const struct eviction_plan stay = {EVICTION_STAY, NEVER};
    json_auto_t *taints = taints_of(TAINT_UNREACHABLE, view);
    enum workload workload = workload_of(pod, view);
    bool strict = view->partition.policy == PARTITION_STRICT;
    bool any_side = any_side_evicts(workload, view->partition.policy);
    if (!json_array_size(taints))
        return stay;
    if (is_unknown_to_its_node(pod, view) && is_irreplaceable(pod))
        return stay;
    /* One that names its node itself has no such condition, and its replacement would name the same. */
    if (is_unknown_to_its_node(pod, view) && !strict && kube_condition(pod, "PodScheduled"))
        return (struct eviction_plan){EVICTION_REMOVE, 0};
    if (!any_side && !view->partition.majority)
        return stay;
    if (strict && workload == WORKLOAD_STATEFUL && !is_fenced_by_node(pod, view->node))
        return stay;
    if (strict && workload == WORKLOAD_STATEFUL && view->liveness == CLIENT_DOWN)
        return (struct eviction_plan){EVICTION_REMOVE, fenced_us(pod, taints, view)};
    if (kube_deleting(pod))
        return stay;
    int64_t due_us = taint_eviction_us(taints, pod, view->now_us);
    int64_t regrouping_us = strict ? view->strict_regrouping_until_us : view->regrouping_until_us;
    return (struct eviction_plan){EVICTION_REQUEST, later(due_us, any_side ? 0 : regrouping_us)};
}

/* The writes of a returning node may come through others, before it is connected here and has corrected its
 * Node. */
static struct eviction_plan unless_returning(struct eviction_plan plan, const json_t *pod,
                                             const struct eviction_view *view)
{
    int64_t sign_us = later(pod_eviction_revoked(pod), view->merged_us);
    if (sign_us)
        plan.due_us = later(plan.due_us, sign_us + view->grace_us);
    return plan;
}

struct eviction_plan eviction_plan(const json_t *pod, const struct eviction_view *view)
{
    struct eviction_plan plan = {EVICTION_STAY, NEVER};
    if (kube_pod_terminal(pod) || (view->partition.policy == PARTITION_STRICT && !view->partition.majority))
        return plan;
    const struct eviction_plan out_of_service = {
        EVICTION_REQUEST, kube_deleting(pod) ? NEVER : due_by(TAINT_OUT_OF_SERVICE, pod, view)};
    const struct eviction_plan candidates[] = {
        {EVICTION_DELETE, deletion_is_irrevocable(pod) ? NEVER : due_by(TAINT_ORDINARY, pod, view)},
        unless_returning(out_of_service, pod, view),
        unless_returning(plan_unreachable(pod, view), pod, view),
    };
    for (size_t i = 0; i < sizeof(candidates) / sizeof(*candidates); i++) {
        if (candidates[i].due_us <= view->now_us)
            return (struct eviction_plan){candidates[i].step, NEVER};
        if (candidates[i].due_us < plan.due_us)
            plan.due_us = candidates[i].due_us;
    }
    return plan;
}
