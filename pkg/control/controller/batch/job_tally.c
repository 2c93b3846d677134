/* Counts the pods of a Job by their state. */
#include "controller/batch/job_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <stdlib.h>
#include <string.h>

/* ---- One pod ---- */

bool job_pod_tracked(const json_t *pod)
{
    return kube_has_finalizer(pod, JOB_TRACKING);
}

bool job_pod_succeeded(const json_t *pod)
{
    return !strcmp(json_str_or_empty(pod, "status", "phase"), "Succeeded");
}

/* Without time left, only finalizers keep a pod that is being deleted. */
bool job_pod_terminating(const json_t *pod)
{
    return kube_deleting(pod) && !kube_pod_terminal(pod) &&
           json_int_or(0, pod, "metadata", "deletionGracePeriodSeconds") > 0;
}

bool job_pod_evicted(const json_t *pod)
{
    return kube_deleting(pod) && kube_condition(pod, EVICTION_CONDITION) && !pod_eviction_revoked(pod) &&
           !job_pod_succeeded(pod);
}

bool job_pod_failed(const struct job_view *view, const json_t *pod)
{
    if (job_pod_evicted(pod))
        return false;
    bool going = kube_deleting(pod) && !kube_pod_terminal(pod);
    return !strcmp(json_str_or_empty(pod, "status", "phase"), "Failed") ||
           (going && !(view->only_ended && job_pod_terminating(pod)));
}

static int64_t number_of(const json_t *pod, const char *annotation, int64_t fallback)
{
    const char *text = kube_annotation(pod, annotation);
    char *end;
    int64_t number = text ? strtoll(text, &end, 10) : fallback;
    return text && (*end || end == text || number < 0) ? fallback : number;
}

int64_t job_pod_index(const json_t *pod)
{
    return number_of(pod, JOB_LABEL_PREFIX "job-completion-index", -1);
}

int64_t job_pod_failures(const json_t *pod, bool ignored_too)
{
    int64_t ignored = number_of(pod, JOB_LABEL_PREFIX "job-index-ignored-failure-count", 0);
    return number_of(pod, JOB_LABEL_PREFIX "job-index-failure-count", 0) + (ignored_too ? ignored : 0);
}

int64_t job_pod_ended_us(const json_t *pod, int64_t now_us)
{
    int64_t last_us = 0;
    size_t i;
    json_t *status;
    json_array_foreach(json_at(pod, "status", "containerStatuses"), i, status)
    {
        int64_t at_us = kube_time(json_str(status, "state", "terminated", "finishedAt"));
        if (at_us > last_us)
            last_us = at_us;
    }
    if (!last_us && kube_deleting(pod))
        last_us = kube_time(json_str(pod, "metadata", "deletionTimestamp")) -
                  json_int_or(0, pod, "metadata", "deletionGracePeriodSeconds") * 1000000;
    if (!last_us)
        last_us = kube_time(json_str(kube_condition(pod, "Ready"), "lastTransitionTime"));
    return last_us && last_us < now_us ? last_us : now_us;
}

static int64_t restarts_of(const json_t *pod)
{
    static const char *const lists[] = {"initContainerStatuses", "containerStatuses"};
    int64_t count = 0;
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *status;
        json_array_foreach(json_at(pod, "status", lists[n]), i, status) count +=
            json_int_or(0, status, "restartCount");
    }
    return count;
}

/* ---- All of them ---- */

/* Lists a pod as ended and not in the numbers, unless it is listed. */
static void list_pod(struct job_tally *tally, json_t *list, const json_t *pod)
{
    if (json_object_get(tally->listed, kube_uid(pod)))
        return;
    json_object_set_new(tally->listed, kube_uid(pod), json_true());
    json_array_append_new(list, json_string(kube_uid(pod)));
}

/* Those of the status that have lost their finalizer become numbers; the others stay. */
static json_t *settle(struct job_tally *tally, const struct job_view *view, const char *outcome,
                      const json_t *tracked, int64_t *counted)
{
    json_t *left = json_array();
    size_t i;
    json_t *uid;
    json_array_foreach(json_at(view->status, "uncountedTerminatedPods", outcome), i, uid)
    {
        if (!json_object_get(tracked, json_or_empty_(uid))) {
            ++*counted;
            continue;
        }
        json_array_append(left, uid);
        json_object_set_new(tally->listed, json_or_empty_(uid), json_true());
    }
    return left;
}

static void fail_index(struct job_tally *tally, const struct job_view *view, const json_t *pod,
                       enum job_verdict verdict)
{
    int64_t index = job_pod_index(pod);
    bool spent = verdict == JOB_FAIL_INDEX ||
                 (verdict != JOB_IGNORE && job_pod_failures(pod, false) >= view->index_limit);
    if (view->index_limit >= 0 && spent && index >= 0 && index < view->completions)
        indexes_add(&tally->failed_indexes, index);
}

/* A pod without a finalizer is in the numbers. Those that another history of the cluster counted may not be:
 * seen is how many there are at least. */
static void tally_failed(struct job_tally *tally, const struct job_view *view, json_t *pod, int64_t *seen)
{
    enum job_verdict verdict = job_judge(view, pod, tally->fatal ? NULL : &tally->fatal);
    fail_index(tally, view, pod, verdict);
    if (verdict == JOB_IGNORE)
        return;
    if (!job_pod_tracked(pod))
        ++*seen;
    else
        list_pod(tally, tally->new_failed, pod);
}

static void tally_succeeded(struct job_tally *tally, const struct job_view *view, json_t *pod, int64_t *seen)
{
    int64_t index = job_pod_index(pod);
    if (view->indexed) {
        if (index >= 0 && index < view->completions)
            indexes_add(&tally->completed, index);
    } else if (!job_pod_tracked(pod)) {
        ++*seen;
    } else {
        list_pod(tally, tally->new_succeeded, pod);
    }
}

static void tally_pod(struct job_tally *tally, const struct job_view *view, json_t *pod)
{
    bool ended = job_pod_succeeded(pod) || job_pod_failed(view, pod);
    if (kube_pod_active(pod)) {
        tally->active++;
        tally->ready += kube_pod_ready(pod);
        tally->restarts += restarts_of(pod);
    }
    tally->terminating += job_pod_terminating(pod);
    if (job_pod_evicted(pod) && job_pod_terminating(pod)) {
        tally->evicted++; /* it keeps its finalizer, since its node may return with a result */
        return;
    }
    tally->tracked += job_pod_tracked(pod) && (ended || kube_deleting(pod));
    if (job_pod_tracked(pod) && (ended || job_pod_evicted(pod)))
        json_array_append(tally->release, pod);
}

static void read_indexes(struct indexes *out, const struct job_view *view, const char *name)
{
    const char *text = json_str(view->status, name);
    if (text && view->indexed)
        indexes_parse(out, text, view->completions, NULL);
}

static json_t *tracked_uids(const json_t *pods)
{
    json_t *uids = json_object();
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (job_pod_tracked(pod))
            json_object_set_new(uids, kube_uid(pod), json_true());
    }
    return uids;
}

static int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void tally_ends(struct job_tally *tally, const struct job_view *view)
{
    int64_t succeeded = 0, failed = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        tally_pod(tally, view, pod);
        if (kube_deleting(pod) && !job_pod_tracked(pod))
            continue; /* it was counted, or stopped by the Job: how it ends then says nothing */
        if (job_pod_succeeded(pod))
            tally_succeeded(tally, view, pod, &succeeded);
        else if (job_pod_failed(view, pod))
            tally_failed(tally, view, pod, &failed);
    }
    /* An index that has succeeded has not failed, whatever one side of a partition thought. */
    indexes_subtract(&tally->failed_indexes, &tally->completed);
    tally->counted_succeeded =
        view->indexed ? indexes_size(&tally->completed) : greater(tally->counted_succeeded, succeeded);
    tally->counted_failed = greater(tally->counted_failed, failed);
}

void job_tally(struct job_tally *out, const struct job_view *view)
{
    json_auto_t *tracked = tracked_uids(view->pods);
    *out = (struct job_tally){.release = json_array(),
                              .listed = json_object(),
                              .counted_succeeded = json_int_or(0, view->status, "succeeded"),
                              .counted_failed = json_int_or(0, view->status, "failed")};
    out->new_succeeded = settle(out, view, "succeeded", tracked, &out->counted_succeeded);
    out->new_failed = settle(out, view, "failed", tracked, &out->counted_failed);
    read_indexes(&out->completed, view, "completedIndexes");
    read_indexes(&out->failed_indexes, view, "failedIndexes");
    tally_ends(out, view);
    out->succeeded = out->counted_succeeded + (int64_t)json_array_size(out->new_succeeded);
    out->failed = out->counted_failed + (int64_t)json_array_size(out->new_failed);
}

void job_tally_stop(struct job_tally *tally, const struct job_view *view, bool succeeds)
{
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        if (!job_pod_tracked(pod) || job_pod_succeeded(pod) || job_pod_failed(view, pod))
            continue;
        bool evicted = job_pod_evicted(pod);
        if (!evicted || job_pod_terminating(pod))
            json_array_append(tally->release, pod);
        if (!succeeds && !evicted && job_judge(view, pod, NULL) != JOB_IGNORE)
            list_pod(tally, tally->new_failed, pod);
    }
    tally->terminating -= tally->evicted; /* their nodes may never return */
}

void job_tally_free(struct job_tally *tally)
{
    json_decref(tally->new_succeeded);
    json_decref(tally->new_failed);
    json_decref(tally->listed);
    json_decref(tally->release);
    indexes_free(&tally->completed);
    indexes_free(&tally->failed_indexes);
    free(tally->fatal);
}
