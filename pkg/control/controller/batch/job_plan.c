/* See job_plan.h; Kubernetes' documentation: "Jobs". */
#include "controller/batch/job_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/batch/job_internal.h"
#include "helpers/partition/eviction.h"
#include "object/condition.h"

#include <string.h>

#define BUILT_IN "kubernetes.io/job-controller"

bool job_is_managed(const json_t *job)
{
    const char *manager = json_str(job, "spec", "managedBy");
    return !manager || !strcmp(manager, BUILT_IN);
}

static struct job_view look(const json_t *job, const json_t *pods, int64_t now_us)
{
    const json_t *spec = json_at(job, "spec");
    return (struct job_view){
        .job = job,
        .spec = spec,
        .status = json_at(job, "status"),
        .pods = pods,
        .now_us = now_us,
        .parallelism = json_int_or(1, spec, "parallelism"),
        .completions = json_int_or(-1, spec, "completions"),
        .index_limit = json_int_or(-1, spec, "backoffLimitPerIndex"),
        .indexed = !strcmp(json_str_or_empty(spec, "completionMode"), "Indexed"),
        .only_ended = !strcmp(json_str_or_empty(spec, "podReplacementPolicy"), "Failed") ||
                      json_object_get(spec, "podFailurePolicy"),
    };
}

/* ---- Conditions and events ---- */

static void put_time(json_t *object, const char *name, int64_t now_us)
{
    char text[TIMEFMT_MAX];
    timefmt_seconds(text, now_us / 1000000);
    json_set_str(object, name, text);
}

static void put_condition(json_t *status, const char *type, bool holds, const char *reason,
                          const char *message, int64_t now_us)
{
    json_t *condition = condition_new(NULL, &(struct condition){type, holds, reason, message}, now_us);
    condition_replace(status, condition_stamp(condition, "lastProbeTime", now_us));
}

static void tell(struct job_plan *out, const char *type, const char *reason, const char *message)
{
    json_array_append_new(out->events, json_pack("[sss]", type, reason, message));
}

/* Suspends or resumes; a Job that is resumed starts anew for its deadline. */
static void note_suspension(struct job_plan *out, const struct job_view *view)
{
    bool suspend = json_bool_at(view->spec, "suspend");
    bool was = !strcmp(kube_condition_status(view->job, "Suspended"), "True");
    if (suspend && !was) {
        put_condition(out->status, "Suspended", true, "JobSuspended", "Job suspended", view->now_us);
        tell(out, EVENT_NORMAL, "Suspended", "Job suspended");
    } else if (!suspend && was) {
        put_condition(out->status, "Suspended", false, "JobResumed", "Job resumed", view->now_us);
        tell(out, EVENT_NORMAL, "Resumed", "Job resumed");
        put_time(out->status, "startTime", view->now_us);
    }
}

/* ---- The end ---- */

/* First the reason is told, and the last condition once no pod is left that has to be counted. */
static void finish(struct job_plan *out, const struct job_view *view, const struct job_tally *tally,
                   const struct job_end *end)
{
    const char *target = end->succeeds ? "SuccessCriteriaMet" : "FailureTarget";
    if (strcmp(kube_condition_status(view->job, target), "True") != 0)
        put_condition(out->status, target, true, end->reason, end->message, view->now_us);
    if (tally->active || tally->terminating || tally->tracked)
        return;
    put_condition(out->status, end->succeeds ? "Complete" : "Failed", true, end->reason, end->message,
                  view->now_us);
    if (end->succeeds)
        put_time(out->status, "completionTime", view->now_us);
    if (end->succeeds)
        tell(out, EVENT_NORMAL, "Completed", "Job completed");
    else
        tell(out, EVENT_WARNING, end->reason, end->message);
}

static const json_t *last_condition(const json_t *job)
{
    static const char *const types[] = {"Complete", "Failed"};
    for (size_t i = 0; i < 2; i++)
        if (!strcmp(kube_condition_status(job, types[i]), "True"))
            return kube_condition(job, types[i]);
    return NULL;
}

/* A Job that has ended is only waited for, if it says how long it stays. */
static void age(struct job_plan *out, const json_t *job, const json_t *condition, int64_t now_us)
{
    const json_t *ttl = json_at(job, "spec", "ttlSecondsAfterFinished");
    int64_t at_us = kube_time(json_str(condition, "lastTransitionTime")) + json_integer_value(ttl) * 1000000;
    if (ttl && at_us > now_us)
        out->due_us = at_us;
    out->expired = ttl && at_us <= now_us;
}

/* ---- The status ---- */

static void put_indexes(json_t *status, const char *name, const struct indexes *set, bool wanted)
{
    struct buf text buf_auto = BUF_INIT;
    indexes_put(&text, set);
    if (wanted)
        json_set_str(status, name, buf_str(&text));
    else
        json_object_del(status, name);
}

static void put_counts(json_t *status, const struct job_view *view, const struct job_tally *tally,
                       int64_t active, int64_t ending)
{
    json_set_int(status, "active", active);
    json_set_int(status, "ready", active ? tally->ready : 0);
    json_set_int(status, "terminating", tally->terminating + ending);
    json_set_int(status, "succeeded", tally->counted_succeeded);
    json_set_int(status, "failed", tally->counted_failed);
    put_indexes(status, "completedIndexes", &tally->completed, view->indexed && tally->completed.count);
    put_indexes(status, "failedIndexes", &tally->failed_indexes, view->index_limit >= 0);
    json_t *uncounted = json_object();
    if (json_array_size(tally->new_succeeded))
        json_object_set(uncounted, "succeeded", tally->new_succeeded);
    if (json_array_size(tally->new_failed))
        json_object_set(uncounted, "failed", tally->new_failed);
    json_object_set_new(status, "uncountedTerminatedPods", uncounted);
    static const char *const omitted[] = {"active", "succeeded", "failed"};
    for (size_t i = 0; i < sizeof(omitted) / sizeof(omitted[0]); i++)
        if (!json_int_or(0, status, omitted[i]))
            json_object_del(status, omitted[i]);
}

static json_t *active_pods(const json_t *pods)
{
    json_t *active = json_array();
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_active(pod))
            json_array_append(active, pod);
    }
    return active;
}

/* A merge can end a Job whose pods still run, or add to its counts afterwards. */
static void plan_ended(struct job_plan *out, const json_t *pods)
{
    static const char *const outcomes[] = {"succeeded", "failed"}, *const gauges[] = {"ready", "terminating"};
    size_t i;
    json_t *pod, *uncounted = json_object_get(out->status, "uncountedTerminatedPods");
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_active(pod) || job_pod_tracked(pod))
            json_array_append(kube_pod_active(pod) ? out->spare : out->release, pod);
    }
    for (i = 0; i < 2; i++) {
        int64_t more = (int64_t)json_array_size(json_object_get(uncounted, outcomes[i]));
        if (more)
            json_set_int(out->status, outcomes[i], json_int_or(0, out->status, outcomes[i]) + more);
        json_object_del(uncounted, outcomes[i]);
        if (json_object_get(out->status, gauges[i]))
            json_set_int(out->status, gauges[i], 0);
    }
    json_object_del(out->status, "active");
}

static bool any_returned_with_success(const json_t *pods)
{
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (job_pod_succeeded(pod) && kube_condition(pod, EVICTION_CONDITION))
            return true;
    }
    return false;
}

/* A pod may have done the last of the work on a node that could not report it, while the Job failed here.
 * Then the result is a copy of the Job that succeeds instead; otherwise NULL. */
static json_t *overrule_failure(const json_t *job, const json_t *pods, int64_t now_us)
{
    if (strcmp(kube_condition_status(job, "FailureTarget"), "True") != 0 || !any_returned_with_success(pods))
        return NULL;
    struct job_view view = look(job, pods, now_us);
    struct job_tally tally;
    job_tally(&tally, &view);
    bool done = tally.succeeded >= (view.completions < 0 ? 1 : view.completions);
    job_tally_free(&tally);
    if (!done)
        return NULL;
    json_t *copy = json_deep_copy(job), *conditions = json_at(copy, "status", "conditions");
    for (size_t i = json_array_size(conditions); i-- > 0;) {
        const char *type = json_str_or_empty(json_array_get(conditions, i), "type");
        if (!strcmp(type, "FailureTarget") || !strcmp(type, "Failed"))
            json_array_remove(conditions, i);
    }
    put_condition(json_at(copy, "status"), "SuccessCriteriaMet", true, "CompletionsReached",
                  "Reached expected number of succeeded pods", now_us);
    return copy;
}

/* ---- All together ---- */

static bool has_successor(const struct job_view *view, const json_t *pod)
{
    size_t i;
    json_t *other;
    json_array_foreach(view->pods, i, other)
    {
        if (job_pod_index(other) == job_pod_index(pod) &&
            job_pod_failures(other, true) > job_pod_failures(pod, true))
            return true;
    }
    return false;
}

/* The last failure of an index says how often it has failed: it stays until a further pod knows. */
static void keep_last_failures(struct job_plan *out, const struct job_view *view,
                               const struct job_tally *tally)
{
    for (size_t i = json_array_size(out->release); view->index_limit >= 0 && i-- > 0;) {
        const json_t *pod = json_array_get(out->release, i);
        int64_t index = job_pod_index(pod);
        bool open = !indexes_has(&tally->completed, index) && !indexes_has(&tally->failed_indexes, index);
        if (open && kube_deleting(pod) && job_pod_failed(view, pod) && !has_successor(view, pod))
            json_array_remove(out->release, i);
    }
}

static void plan_running(struct job_plan *out, const struct job_view *view, struct job_tally *tally)
{
    struct job_end end;
    job_end(&end, view, tally, &out->due_us);
    if (end.ends)
        job_tally_stop(tally, view, end.succeeds);
    json_array_extend(out->release, tally->release);
    if (end.ends) {
        json_decref(out->end);
        out->end = active_pods(view->pods);
        finish(out, view, tally, &end);
    } else {
        note_suspension(out, view);
        job_arrange(out, view, tally);
        keep_last_failures(out, view, tally);
    }
    job_end_free(&end);
    int64_t ending = (int64_t)(json_array_size(out->end) + json_array_size(out->spare));
    int64_t active = tally->active - ending + (int64_t)json_array_size(out->create);
    put_counts(out->status, view, tally, active, ending);
}

void job_plan(struct job_plan *out, const json_t *job, const json_t *pods, int64_t now_us)
{
    json_auto_t *overruled = overrule_failure(job, pods, now_us);
    if (overruled)
        job = overruled;
    const json_t *last = last_condition(job);
    *out = (struct job_plan){.status = json_deep_copy(json_at(job, "status")),
                             .create = json_array(),
                             .spare = json_array(),
                             .end = json_array(),
                             .release = json_array(),
                             .events = json_array()};
    if (!out->status)
        out->status = json_object();
    if (last)
        age(out, job, last, now_us);
    if (last && job_is_managed(job) && !kube_deleting(job))
        plan_ended(out, pods);
    if (last || !job_is_managed(job))
        return;
    struct job_view view = look(job, pods, now_us);
    struct job_tally tally;
    job_tally(&tally, &view);
    if (!json_object_get(out->status, "startTime") && !json_bool_at(view.spec, "suspend"))
        put_time(out->status, "startTime", now_us);
    plan_running(out, &view, &tally);
    job_tally_free(&tally);
}

void job_plan_hold(struct job_plan *plan, const json_t *job)
{
    int64_t active = json_int_or(0, plan->status, "active") - (int64_t)json_array_size(plan->create);
    json_array_clear(plan->create);
    plan->held_back = false;
    json_set_int(plan->status, "active", active);
    if (active || json_array_size(plan->release) || json_at(job, "status", "startTime"))
        return;
    json_object_clear(plan->status);
    json_object_update(plan->status, json_at(job, "status"));
}

/* Removes one pod of that index from an object of pods. False: there is none. */
static bool take_pod_of_index(json_t *pods, int64_t index)
{
    const char *uid;
    json_t *pod;
    json_object_foreach(pods, uid, pod)
    {
        if (job_pod_index(pod) == index)
            return !json_object_del(pods, uid);
    }
    return false;
}

void job_plan_keep_replacements(struct job_plan *plan, const json_t *unreachable)
{
    json_auto_t *originals = json_copy((json_t *)unreachable);
    for (size_t i = 0; i < json_array_size(plan->spare); i++)
        json_object_del(originals, kube_uid(json_array_get(plan->spare, i)));
    for (size_t i = json_array_size(plan->spare); i-- > 0;) {
        const json_t *pod = json_array_get(plan->spare, i);
        bool runs = !strcmp(json_str_or_empty(pod, "status", "phase"), "Running");
        if (!runs || !take_pod_of_index(originals, job_pod_index(pod)))
            continue;
        json_array_remove(plan->spare, i);
        json_set_int(plan->status, "active", json_int_or(0, plan->status, "active") + 1);
        json_set_int(plan->status, "terminating", json_int_or(0, plan->status, "terminating") - 1);
    }
}

void job_plan_free(struct job_plan *plan)
{
    json_decref(plan->status);
    json_decref(plan->create);
    json_decref(plan->spare);
    json_decref(plan->end);
    json_decref(plan->release);
    json_decref(plan->events);
}
