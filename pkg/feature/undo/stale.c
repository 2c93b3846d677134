/* See workloads.h: gathers what stale_plan.h needs to judge one pod. */
#include "undo/workloads.h"

struct inquiry {
    struct undo *undo;
    const struct workload *workload;
    const json_t *pod;
    struct staleness *out;
};

struct step *undo_step_of_source(const struct undo *undo, const json_t *pod, const json_t *item)
{
    return undo_step_of(undo, &(struct resource_key){"", json_str_or_empty(item, "resource"),
                                                     kube_namespace(pod), json_str_or_empty(item, "name")});
}

/* NULL also if another pod had its name then. */
static int read_pod_before(const struct inquiry *q, uint64_t rv, json_t **out, struct err *err)
{
    const struct resource_key key = {"", "pods", kube_namespace(q->pod), kube_name(q->pod)};
    json_auto_t *version = NULL;
    int rc = undo_read_before(q->undo, &key, rv, &version, err);
    *out = strcmp(kube_uid(version), kube_uid(q->pod)) ? NULL : json_incref(version);
    return rc;
}

static int check_period(const struct inquiry *q, const struct step *step, enum stale_if condition,
                        struct err *err)
{
    static const char *const reasons[] = {[STALE_IF_STARTED] = "it started with the changed",
                                          [STALE_IF_CREATED] = "it was created with the changed",
                                          [STALE_IF_OLDER] = "its token is for the deleted"};
    const struct reversal *r = &step->reversal;
    json_auto_t *at_start = NULL, *at_end = NULL;
    if (condition == STALE_NEVER || q->out->reason)
        return 0;
    int rc = read_pod_before(q, r->from_rv, &at_start, err) ?: read_pod_before(q, r->until_rv, &at_end, err);
    if (rc || !stale_in_period(condition, at_start, at_end))
        return rc;
    /* A pod that cannot be replaced may still recover by a restart of its containers. */
    if (q->out->obstacle && condition == STALE_IF_STARTED &&
        (!kube_pod_ready(q->pod) || !stale_keeps_container(at_end, q->pod)))
        return 0;
    q->out->reason = mem_printf("%s %s %s", reasons[condition],
                                json_str_or_empty(r->right ?: r->wrong, "kind"), step->write->key.name);
    q->out->pending = r->until_rv == REVERSAL_PENDING;
    return 0;
}

static int check_sources(const struct inquiry *q, struct err *err)
{
    json_auto_t *items = stale_sources(q->pod);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        struct step *step = undo_step_of_source(q->undo, q->pod, item);
        if (step)
            rc = undo_load_reversal(q->undo, step, err)
                     ?: check_period(q, step, stale_by_source(&step->reversal, item, q->pod), err);
    }
    return rc;
}

static int check_admission(const struct inquiry *q, struct err *err)
{
    const struct workload *w = q->workload;
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(w->admission); i++) {
        struct step *step = &q->undo->steps[json_integer_value(json_array_get(w->admission, i))];
        rc = undo_load_reversal(q->undo, step, err)
                 ?: check_period(q, step, stale_by_admission(&step->reversal, q->pod, w->namespace), err);
    }
    return rc;
}

static int check_template(const struct inquiry *q, struct err *err)
{
    struct step *step = undo_step_of(q->undo, &q->workload->key);
    if (!step)
        return 0;
    return undo_load_reversal(q->undo, step, err)
               ?: check_period(q, step, stale_by_template(&step->reversal, q->pod), err);
}

/* A change also reaches pods indirectly: through an operator, or through what they connect to. */
static int check_failure(const struct inquiry *q, struct err *err)
{
    json_auto_t *at_end = NULL;
    if (q->out->reason || !q->workload->worse || !q->undo->restored_rv)
        return 0;
    q->out->pending = q->undo->restored_rv == REVERSAL_PENDING;
    if (stale_blocks_rollout(q->workload->object, q->pod)) {
        q->out->reason = mem_strdup("it has an abandoned revision, and blocks the rollout");
        return 0;
    }
    if (q->out->obstacle || !stale_is_backing_off(q->pod) || stale_has_scratch_data(q->pod))
        return 0;
    int rc = read_pod_before(q, q->undo->restored_rv, &at_end, err);
    if (at_end)
        q->out->reason = mem_strdup("it began to fail after the change, and is in back-off");
    return rc;
}

static const char *obstacle_of(const struct undo *undo, const struct workload *w, const json_t *pod)
{
    const struct rbac_attributes deletion = {.verb = "delete",
                                             .group = "",
                                             .resource = "pods",
                                             .subresource = "",
                                             .namespace = kube_namespace(pod),
                                             .name = kube_name(pod)};
    struct err refusal;
    if (workload_is(w->object, "Pod"))
        return kube_controller(pod) ? "its owner may not replace it safely, so restart it yourself"
                                    : "it has no controller, so create it again yourself";
    if (!w->pods_readable || api_authorize(undo->caller->server, &undo->caller->user, &deletion, &refusal))
        return "you may not delete it, so ask someone who may";
    return NULL;
}

int undo_judge_pod(struct undo *undo, const struct workload *w, const json_t *pod, struct staleness *out,
                   struct err *err)
{
    const struct inquiry q = {undo, w, pod, out};
    *out = (struct staleness){.obstacle = obstacle_of(undo, w, pod)};
    return check_template(&q, err) ?: check_sources(&q, err) ?: check_admission(&q, err) ?: check_failure(&q, err);
}
