/*
 * Pod eviction: a deletion that the pod's PodDisruptionBudget has to allow.
 *
 * Two writes, in this order: the budget's status counts the disruption and names the pod, and the pod is
 * deleted. Each replaces the version that was read, so of two evictions that both see the last allowed
 * disruption, on whichever nodes, one loses the race and retries. Between the writes the request is handled
 * from the start: it remembers for which pod it has asked, and the budget shows whether the approval is in
 * the chain.
 */
#include "request/verbs.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "helpers/disruption_budget.h"
#include "helpers/sleep.h"
#include "object/registry.h"
#include "request/eviction_move.h"
#include "request/eviction_volumes.h"

#include <stdio.h>

#define REFUSED "Cannot evict pod as it would violate the pod's disruption budget."

/* More evictions than this wait for the controller to see that the pods go. */
#define DISRUPTED_MAX 2000

static const struct schema_kind *budgets(void)
{
    return registry_by_resource("policy", "v1", "poddisruptionbudgets");
}

/* A pod that serves nobody, now or any more, is missed by nobody. */
static bool goes_freely(const json_t *pod)
{
    return kube_deleting(pod) || kube_pod_terminal(pod) ||
           (sleep_pod_is_asleep(pod) && !kube_pod_ready(pod)) ||
           !strcmp(json_str_or_empty(pod, "status", "phase"), "Pending");
}

/* The budget for the pod; NULL: there is none. */
static int find_budget(struct api_call *call, json_t **budget)
{
    json_auto_t *all = NULL;
    int rc = call_find_all(call, budgets(), &all);
    size_t i;
    json_t *one;
    json_array_foreach(all, i, one)
    {
        if (rc || !budget_covers(one, json_at(call->live, "metadata", "labels")))
            continue;
        if (*budget)
            rc =
                err_set(&call->err, ERR_UNCLASSIFIED,
                        "This pod has more than one PodDisruptionBudget, which the eviction subresource does "
                        "not support.");
        else
            *budget = json_incref(one);
    }
    return rc;
}

/* Of a pod that is not ready nothing is lost, unless it is to help others back first. */
static bool allows_unhealthy(const json_t *budget)
{
    const json_t *status = json_object_get(budget, "status");
    int64_t desired = json_int_or(0, status, "desiredHealthy");
    return !strcmp(json_str_or_empty(budget, "spec", "unhealthyPodEvictionPolicy"), "AlwaysAllow") ||
           (desired > 0 && json_int_or(0, status, "currentHealthy") >= desired);
}

static int refuse(struct api_call *call, const char *cause, int retry_after_s)
{
    call_add_cause(call, "DisruptionBudget", cause, "");
    call->retry_after_s = retry_after_s;
    return err_set(&call->err, ERR_TOO_MANY, REFUSED);
}

static int refuse_disruption(struct api_call *call, const json_t *budget)
{
    const json_t *condition = kube_condition(budget, "DisruptionAllowed");
    const char *name = kube_name(budget), *why = json_str_or_empty(condition, "message");
    const char *reason = json_str_or_empty(condition, "reason");
    long long desired = json_int_or(0, budget, "status", "desiredHealthy");
    long long healthy = json_int_or(0, budget, "status", "currentHealthy");
    bool told = *why && !strcmp(json_str_or_empty(condition, "status"), "False");
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "The disruption budget %s ", name);
    if (told && !strcmp(reason, "SyncFailed"))
        buf_printf(&text, "does not allow evicting pods currently because it failed sync: %s", why);
    else if (healthy <= desired)
        buf_printf(&text, "needs %lld healthy pods and has %lld currently", desired, healthy);
    else if (told)
        buf_printf(&text, "does not allow evicting pods currently (%s): %s", reason, why);
    else
        buf_puts(&text, "does not allow evicting pods currently");
    return refuse(call, buf_str(&text), 0);
}

static int check_budget(struct api_call *call, const json_t *budget)
{
    const json_t *status = json_object_get(budget, "status");
    if (json_int_or(0, status, "observedGeneration") < json_int_or(0, budget, "metadata", "generation")) {
        mem_auto char *cause =
            mem_printf("The disruption budget %s is still being processed by the server.", kube_name(budget));
        return refuse(call, cause, 10);
    }
    if (json_object_size(json_object_get(status, "disruptedPods")) > DISRUPTED_MAX) {
        call_about(call, "policy", "poddisruptionbudget", kube_name(budget));
        return err_set(&call->err, ERR_FORBIDDEN,
                       "poddisruptionbudget.policy \"%s\" is forbidden: DisruptedPods map too big - too many "
                       "evictions not confirmed by PDB controller",
                       kube_name(budget));
    }
    return json_int_or(0, status, "disruptionsAllowed") > 0 ? 0 : refuse_disruption(call, budget);
}

/* Counts the disruption. The pod's turn comes when the request is handled again. */
static int take_disruption(struct api_call *call, json_t *budget)
{
    static const char *const groups[] = {"system:masters"};
    static const struct api_user server = {.name = "system:apiserver", .groups = groups, .group_count = 1};
    const char *name = kube_name(call->live);
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, call->now_us / 1000000);
    json_auto_t *counted = json_deep_copy(budget);
    json_t *status = json_object_ensure(counted, "status");
    budget_allow(status, json_int_or(0, status, "disruptionsAllowed") - 1, call->now_us);
    json_set_str(json_object_ensure(status, "disruptedPods"), name, now);
    snprintf(call->request->let_go, sizeof(call->request->let_go), "%s", kube_uid(call->live));
    snprintf(call->manager, sizeof(call->manager), "kube-apiserver");

    int rc = call_find(call, budgets(), call->request->namespace, kube_name(budget), &call->live_state);
    if (rc)
        return rc;
    call->kind = budgets();
    json_decref(call->live);
    call->live = json_incref(budget);
    call->more = true;
    struct call_write write = {.verb = "update", .subresource = "status", .status = 200, .user = &server};
    return call_update_to(call, counted, &write);
}

/* Whether this request has had its disruption counted. */
static bool was_counted(const struct api_call *call, const json_t *budget)
{
    return !strcmp(call->request->let_go, kube_uid(call->live)) &&
           json_at(budget, "status", "disruptedPods", kube_name(call->live));
}

/* *taken: the disruption is being counted, and the call is gone. */
static int ask_budget(struct api_call *call, bool *taken)
{
    json_auto_t *budget = NULL;
    int rc = find_budget(call, &budget);
    if (rc || !budget || was_counted(call, budget) ||
        (!kube_pod_ready(call->live) && allows_unhealthy(budget)))
        return rc;
    rc = check_budget(call, budget);
    if (rc || call->dry_run)
        return rc;
    *taken = true;
    return take_disruption(call, budget);
}

static void tell_pod(struct api_call *call, json_t *pod)
{
    json_t *condition = call_pod_condition(call, pod, "DisruptionTarget");
    json_set_str(condition, "reason", "EvictionByEvictionAPI");
    json_set_str(condition, "message", "Eviction API: evicting");
}

int verbs_eviction(struct api_call *call)
{
    json_auto_t *eviction = NULL;
    int rc =
        call_decode_message(call, "io.k8s.api.policy.v1.Eviction", "policy", "v1", "Eviction", &eviction);
    call->dry_run |= json_array_size(json_at(eviction, "deleteOptions", "dryRun")) > 0;
    if (!rc)
        rc = admission_of_action(call, ADMISSION_CREATE, eviction, NULL);
    const char *name = json_str_or_empty(eviction, "metadata", "name");
    if (!rc && *name && strcmp(name, call->request->name) != 0)
        rc = err_set(&call->err, ERR_BAD_REQUEST, "name in URL does not match name in Eviction object");
    if (!rc)
        rc = call_live(call);
    if (rc)
        return rc;
    const json_t *sent = json_object_get(eviction, "deleteOptions");
    struct delete_options options = {.wish = {.grace_s = json_int_or(-1, sent, "gracePeriodSeconds"),
                                              .policy = json_str_or_empty(sent, "propagationPolicy")},
                                     .uid = json_str(sent, "preconditions", "uid"),
                                     .resource_version = json_str(sent, "preconditions", "resourceVersion"),
                                     .mark = tell_pod};
    bool taken = false;
    json_auto_t *move = NULL;
    rc = delete_check_preconditions(call, &options);
    if (!rc)
        rc = eviction_move_plan(call, &move);
    if (!rc && !goes_freely(call->live))
        rc = eviction_check_volumes(call) ?: ask_budget(call, &taken);
    if (!rc && !taken && move && !call->dry_run)
        return eviction_move_create(call, move);
    return rc || taken ? rc : delete_live(call, &options, "create", "eviction", call_success(201));
}
