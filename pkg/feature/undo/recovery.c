/*
 * Adds the stale pods to a plan, replaces them, and reports the workloads that have not recovered.
 *
 * A pod that is not ready is deleted at once. A ready one is deleted only while its whole workload is ready,
 * so a replacement that fails stops the others.
 */
#include "undo/workloads.h"

#include "base/clock.h"
#include "codec/json_texts.h"
#include "helpers/network.h"

#define REPORTED_MAX 200
#define SCRATCH_PODS_MAX 1000 /* they have to fit into a request; a repeated undo takes the next ones */
#define STABLE_US 1000000 /* in which controllers, proxies and a container that fails at its start react */

/* Sets undo->restored_rv. */
static void find_restoration(struct undo *undo)
{
    const struct write *write;
    const struct step *step;
    undo_each_step(undo, step)
    {
        if (step_writes(step))
            undo->restored_rv = REVERSAL_PENDING;
    }
    write_log_each(&undo->log, write)
    {
        if (!strcmp(write->session, undo->session) && strcmp(write->resource, "pods") != 0)
            undo->restored_rv = write->rv;
    }
}

/* ---- the plan ---- */

static json_t *describe_pod(const json_t *pod, const struct staleness *stale)
{
    json_t *item = undo_describe_key(&(struct resource_key){"", "pods", kube_namespace(pod), kube_name(pod)});
    const char *remark = stale->obstacle
                             ?: stale_has_scratch_data(pod)
                                ? "the data of its emptyDir and ephemeral volumes is lost"
                                : "";
    json_set_str(item, "kind", "Pod");
    json_set_str(item, "action", stale->obstacle ? "stale" : "replace");
    json_object_set_new(item, "message", json_sprintf("%s%s%s", stale->reason, *remark ? "; " : "", remark));
    return item;
}

static int plan_workload(struct undo *undo, const struct workload *w, void *steps, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && w->pods_readable && i < json_array_size(w->pods); i++) {
        const json_t *pod = json_array_get(w->pods, i);
        struct staleness stale;
        rc = undo_judge_pod(undo, w, pod, &stale, err);
        if (stale.reason)
            json_array_append_new(steps, describe_pod(pod, &stale));
        bool is_replaced = stale.reason && !stale.obstacle;
        if (is_replaced && stale_has_scratch_data(pod) &&
            json_array_size(undo->scratch_pods) < SCRATCH_PODS_MAX)
            json_array_append_new(undo->scratch_pods, json_string(kube_uid(pod)));
        undo->replaces_pods |= is_replaced;
        free(stale.reason);
    }
    return rc;
}

int undo_plan_pods(struct undo *undo, struct err *err)
{
    find_restoration(undo);
    undo->pod_steps = json_array();
    undo->scratch_pods = json_array();
    return undo_visit_workloads(undo, plan_workload, undo->pod_steps, err);
}

static int note_workload(struct undo *undo, const struct workload *w, void *found, struct err *err)
{
    (void)undo, (void)w, (void)err;
    *(bool *)found = true;
    return 0;
}

/* Of a Service or an Ingress. */
static bool has_address(const json_t *object)
{
    return json_array_size(json_at(object, "status", "loadBalancer", "ingress"));
}

static bool had_address(const struct step *step)
{
    return !step->hidden && step->decision.action != STEP_CONFLICT && has_address(step->facts.deleted);
}

bool undo_has_workloads(struct undo *undo)
{
    const struct step *step;
    struct err err;
    bool found = false;
    undo_each_step(undo, step) found |= had_address(step);
    return undo_visit_workloads(undo, note_workload, &found, &err) || found;
}

/* ---- one round of the recovery ---- */

struct round {
    json_t *workloads;
    int64_t remaining; /* falls with each step of the recovery */
    bool examined, waiting, failed;
};

/* Of one workload. */
struct progress {
    struct buf failure; /* why a pod stays stale */
    int64_t stale;
    bool may_disrupt;
};

static void replace(struct undo *undo, const struct workload *w, const json_t *pod,
                    const struct staleness *stale, struct progress *progress)
{
    const char *obstacle = stale->pending ? "the change is still in effect" : stale->obstacle;
    struct err refusal;
    if (!obstacle && stale_has_scratch_data(pod) && !json_has_text(undo->scratch_pods, kube_uid(pod)))
        obstacle = "the plan did not warn that the data of its emptyDir and ephemeral volumes is lost";
    progress->stale++;
    if (workload_is(w->object, "Deployment") && workload_is_updating(w->object) && obstacle)
        return; /* the rollout may replace it */
    if (!obstacle && (progress->may_disrupt || !kube_pod_ready(pod))) {
        progress->may_disrupt = false;
        if (undo_delete_pod(undo, pod, &refusal))
            obstacle = refusal.message;
    }
    if (obstacle && !progress->failure.len)
        buf_printf(&progress->failure, "pod %s is not replaced: %s; %s", kube_name(pod), stale->reason,
                   obstacle);
}

static void explain(struct buf *text, const struct workload *w, struct progress *progress)
{
    if (!w->pods_readable && (w->pods || !w->readable)) {
        buf_printf(text, "pods that you may not read %s",
                   progress->stale ? "keep the change until they are replaced" : "are not ready");
    } else if (progress->failure.len) {
        buf_puts(text, buf_str(&progress->failure));
    } else {
        if (progress->stale)
            buf_printf(text, "pods to replace: %lld; ", (long long)progress->stale);
        else if (!w->worse)
            buf_puts(text, "it was not ready before the change either; ");
        if (w->readable)
            workload_explain(text, w->object, w->pods);
        else
            buf_puts(text, "you may not read their workload");
    }
}

static void report(struct round *round, const struct workload *w, struct progress *progress,
                   const char *state)
{
    buf_auto struct buf text = BUF_INIT;
    if (json_array_size(round->workloads) == REPORTED_MAX)
        return;
    json_t *item = w->readable ? undo_describe_key(&w->key) : json_object();
    explain(&text, w, progress);
    json_set_str(item, "kind", w->readable ? json_str_or_empty(w->object, "kind") : "Workload");
    json_set_str(item, "state", state);
    json_object_set_new(item, "message", json_string(buf_str(&text)) ?: json_string("it is not ready"));
    json_array_append_new(round->workloads, item);
}

static int recover_workload(struct undo *undo, const struct workload *w, void *arg, struct err *err)
{
    struct round *round = arg;
    int64_t shortfall = workload_shortfall(w->object, w->pods);
    struct progress progress = {.failure = BUF_INIT, .may_disrupt = !shortfall};
    int rc = 0;
    for (size_t i = json_array_size(w->pods); !rc && i-- > 0;) {
        struct staleness stale;
        rc = undo_judge_pod(undo, w, json_array_get(w->pods, i), &stale, err);
        if (stale.reason)
            replace(undo, w, json_array_get(w->pods, i), &stale, &progress);
        free(stale.reason);
    }
    round->examined = true;
    if (progress.failure.len) {
        round->failed = true;
        report(round, w, &progress, "failed");
    } else if (progress.stale || w->worse) {
        round->waiting = true;
        round->remaining += progress.stale + workload_steps_left(w->object, w->pods);
        report(round, w, &progress, "waiting");
    } else if (shortfall && w->involved && w->readable) {
        report(round, w, &progress, "unchanged");
    }
    buf_free(&progress.failure);
    return rc;
}

/* Whether this undo has created the claim, and it is gone again. */
static bool is_deleted_again(const struct undo *undo, const struct step *step)
{
    bool restored = false, deleted = false;
    for (const struct write *write = step->write; write; write = write->newer) {
        bool restores = write->creates && !strcmp(write->session, undo->session);
        restored |= restores;
        deleted = !restores && (deleted || write->deletes);
    }
    return restored && deleted;
}

/* An operator may delete a claim that it does not expect. Its workload is then ready, with an empty one. */
static void check_claims(const struct undo *undo, struct round *round)
{
    const struct step *step;
    undo_each_step(undo, step)
    {
        if (!step_is_claim(step) || !is_deleted_again(undo, step))
            continue;
        json_t *item = undo_describe_key(&step->write->key);
        json_set_str(item, "kind", "PersistentVolumeClaim");
        json_set_str(item, "state", "failed");
        json_set_str(item, "message", "it was deleted again; stop what deletes it, and repeat the undo");
        json_array_append_new(round->workloads, item);
        round->failed = true;
    }
}

/* Another may have taken its port or its address meanwhile. */
static void check_addresses(const struct undo *undo, struct round *round)
{
    const struct step *step;
    undo_each_step(undo, step)
    {
        const json_t *live = step->facts.live;
        if (!had_address(step) || !live || has_address(live))
            continue;
        const char *why = json_str(kube_condition(live, NETWORK_BALANCED), "message");
        json_t *item = undo_describe_key(&step->write->key);
        json_set_str(item, "kind", json_str_or_empty(live, "kind"));
        json_set_str(item, "state", "waiting");
        json_object_set_new(item, "message",
                            json_sprintf("it has no address%s%s", why ? ": " : "", why ?: ""));
        json_array_append_new(round->workloads, item);
        round->waiting = true;
        round->remaining++;
    }
}

int undo_recover_workloads(struct undo *undo, json_t **out, struct err *err)
{
    json_auto_t *workloads = json_array();
    struct round round = {.workloads = workloads};
    find_restoration(undo);
    int rc = undo_visit_workloads(undo, recover_workload, &round, err);
    if (!rc && round.examined && !round.waiting && !round.failed) {
        for (int64_t until_us = clock_mono_us() + STABLE_US; undo_pause(undo, until_us);)
            continue;
        json_array_clear(workloads);
        rc = undo_visit_workloads(undo, recover_workload, &round, err);
    }
    check_claims(undo, &round);
    check_addresses(undo, &round);
    if (!rc)
        *out = json_pack("{sO sI sb sb ss}", "workloads", workloads, "remaining", (json_int_t)round.remaining,
                         "recovering", round.waiting, "recovered", !round.waiting && !round.failed, "session",
                         undo->session);
    return rc;
}
