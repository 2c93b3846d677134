/* See batch_merge.h. */
#include "kind/groups/batch_merge.h"
#include "kind/table/table_internal.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "object/indexes.h"

#include <string.h>

#define UNCOUNTED "uncountedTerminatedPods"
#define UNNAMED "unnamed" /* in a record: for each outcome, how many were counted without a uid */

static json_t *status_copy(const json_t *object)
{
    json_t *status = json_deep_copy(json_object_get(object, "status"));
    return status ? status : json_object();
}

/* ---- Pods, by their outcome: "succeeded" or "failed" ---- */

static int64_t total(const json_t *status, const char *outcome)
{
    return json_int_or(0, status, outcome) + (int64_t)json_array_size(json_at(status, UNCOUNTED, outcome));
}

static json_t *listed(const json_t *job, const char *outcome)
{
    json_t *uids = json_object();
    const json_t *list = json_at(job, "status", UNCOUNTED, outcome);
    for (size_t i = 0; i < json_array_size(list); i++)
        json_object_set_new(uids, json_or_empty_(json_array_get(list, i)), json_true());
    return uids;
}

/* The uids that a step counts, as members. */
static json_t *newly_listed(const json_t *before, const json_t *after, const char *outcome)
{
    json_t *uids = listed(after, outcome);
    const json_t *list = json_at(before, "status", UNCOUNTED, outcome);
    for (size_t i = 0; i < json_array_size(list); i++)
        json_object_del(uids, json_or_empty_(json_array_get(list, i)));
    return uids;
}

void job_note_counted(json_t *record, const json_t *before, const json_t *after)
{
    static const char *const outcomes[] = {"succeeded", "failed"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *uids = newly_listed(before, after, outcomes[i]);
        int64_t more =
            total(json_at(after, "status"), outcomes[i]) - total(json_at(before, "status"), outcomes[i]);
        json_object_update(json_object_ensure(record, outcomes[i]), uids);
        json_set_int(json_object_ensure(record, UNNAMED), outcomes[i],
                     json_int_or(0, record, UNNAMED, outcomes[i]) + more - (int64_t)json_object_size(uids));
    }
}

bool job_step_follows_eviction(const struct batch_step *step)
{
    json_auto_t *uids = newly_listed(step->before, step->after, "failed");
    const char *uid;
    json_t *value;
    json_object_foreach(uids, uid, value) if (json_object_get(step->evicted, uid)) return true;
    return false;
}

static void lower(json_t *status, const char *outcome)
{
    int64_t count = json_int_or(0, status, outcome);
    if (count > 1)
        json_set_int(status, outcome, count - 1);
    else
        json_object_del(status, outcome);
}

/* A controller that sees the pod before this step counts it without its uid; then it only gets the uid. */
static void list_pod(json_t *status, const char *outcome, const char *uid, int64_t *unnamed)
{
    if ((*unnamed)-- > 0)
        lower(status, outcome);
    json_array_append_new(json_array_ensure(json_object_ensure(status, UNCOUNTED), outcome),
                          json_string(uid));
}

static void retract_failure(json_t *status, const char *uid)
{
    json_t *list = json_at(status, UNCOUNTED, "failed");
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(json_or_empty_(json_array_get(list, i)), uid) != 0)
            continue;
        json_array_remove(list, i);
        return;
    }
    lower(status, "failed");
}

/* Returns whether a pod that had counted as failed is among them. */
static bool add_successes(json_t *status, const struct batch_step *step)
{
    json_auto_t *uids = newly_listed(step->before, step->after, "succeeded");
    int64_t unnamed = json_int_or(0, step->counted, UNNAMED, "succeeded");
    int64_t most = json_int_or(INT64_MAX, step->current, "spec", "completions");
    bool retracted = false;
    const char *uid;
    json_t *value;
    json_object_foreach(uids, uid, value)
    {
        if (json_at(step->counted, "succeeded", uid))
            continue;
        if (json_at(step->counted, "failed", uid)) {
            retract_failure(status, uid);
            retracted = true;
        }
        if (unnamed > 0 || total(status, "succeeded") < most)
            list_pod(status, "succeeded", uid, &unnamed);
    }
    /* Steps that are not known any more had successes, too. */
    int64_t missing = total(json_at(step->after, "status"), "succeeded") - total(status, "succeeded");
    if (missing > 0 && total(status, "succeeded") < most)
        json_set_int(status, "succeeded", json_int_or(0, status, "succeeded") + missing);
    return retracted;
}

static void add_failures(json_t *status, const struct batch_step *step)
{
    json_auto_t *uids = newly_listed(step->before, step->after, "failed");
    int64_t unnamed = json_int_or(0, step->counted, UNNAMED, "failed");
    const char *uid;
    json_t *value;
    json_object_foreach(uids, uid, value)
    {
        if (!json_object_get(step->evicted, uid) && !json_at(step->counted, "failed", uid) &&
            !json_at(step->counted, "succeeded", uid))
            list_pod(status, "failed", uid, &unnamed);
    }
}

/* ---- Indexes ---- */

static void read_indexes(struct indexes *out, const json_t *job, const char *name, int64_t limit)
{
    indexes_parse(out, json_str_or_empty(job, "status", name), limit, NULL);
}

static void write_indexes(json_t *status, const char *name, const struct indexes *set)
{
    buf_auto struct buf text = BUF_INIT;
    indexes_put(&text, set);
    if (set->count || json_object_get(status, name))
        json_set_str(status, name, buf_str(&text));
}

/* Returns whether an index that had failed has succeeded. */
static bool add_indexes(json_t *status, const struct batch_step *step, bool with_failures)
{
    int64_t limit = json_int_or(0, step->current, "spec", "completions");
    indexes_auto struct indexes completed = {0}, failed = {0}, more = {0}, old = {0}, lost = {0};
    read_indexes(&completed, step->current, "completedIndexes", limit);
    read_indexes(&more, step->after, "completedIndexes", limit);
    indexes_unite(&completed, &more);
    read_indexes(&failed, step->current, "failedIndexes", limit);
    bool retracted = indexes_common(&failed, &completed) > 0;
    read_indexes(&old, step->before, "failedIndexes", limit);
    read_indexes(&lost, step->after, "failedIndexes", limit);
    indexes_subtract(&lost, &old);
    if (with_failures)
        indexes_unite(&failed, &lost);
    indexes_subtract(&failed, &completed);
    write_indexes(status, "completedIndexes", &completed);
    write_indexes(status, "failedIndexes", &failed);
    if (completed.count)
        json_set_int(status, "succeeded", indexes_size(&completed));
    return retracted;
}

/* ---- How it ends; job is the merged one ---- */

static const json_t *true_condition(const json_t *job, const char *type)
{
    const json_t *condition = table__condition(job, type);
    return strcmp(json_str_or_empty(condition, "status"), "True") == 0 ? condition : NULL;
}

static bool succeeds(const json_t *job)
{
    return true_condition(job, "SuccessCriteriaMet") || true_condition(job, "Complete");
}

static bool is_new(const struct batch_step *step, const char *type)
{
    return true_condition(step->after, type) && !true_condition(step->before, type);
}

static void remove_condition(json_t *job, const char *type)
{
    json_t *conditions = json_at(job, "status", "conditions");
    for (size_t i = json_array_size(conditions); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(conditions, i), "type"), type))
            json_array_remove(conditions, i);
}

static void take_condition(json_t *job, const json_t *from, const char *type)
{
    const json_t *condition = true_condition(from, type);
    if (!condition || true_condition(job, type))
        return;
    remove_condition(job, type);
    json_array_append_new(json_array_ensure(json_object_get(job, "status"), "conditions"),
                          json_deep_copy(condition));
}

static void take_time(json_t *job, const json_t *from, const char *name)
{
    const char *time = json_str(from, "status", name);
    if (time && !json_at(job, "status", name))
        json_set_str(json_object_get(job, "status"), name, time);
}

/* Its controller decides again. */
static void forget_failure(json_t *job)
{
    remove_condition(job, "FailureTarget");
    remove_condition(job, "Failed");
}

static bool has_all_completions(const json_t *job)
{
    return total(json_at(job, "status"), "succeeded") >= json_int_or(INT64_MAX, job, "spec", "completions");
}

/* The other side's failure holds if all failed pods that led to it are counted here. */
static void take_failure(json_t *job, const struct batch_step *step)
{
    bool holds = total(json_at(step->after, "status"), "failed") <= total(json_at(job, "status"), "failed");
    if (holds && is_new(step, "FailureTarget"))
        take_condition(job, step->after, "FailureTarget");
    if (true_condition(job, "FailureTarget") && is_new(step, "Failed"))
        take_condition(job, step->after, "Failed");
}

/* With all its completions it is complete, also beyond its limits, by which the controller would fail it. */
static void meet_criteria(json_t *job, const struct batch_step *step)
{
    const json_t *failure =
        true_condition(job, "FailureTarget") ?: true_condition(step->after, "FailureTarget");
    if (succeeds(job) || !failure)
        return;
    json_t *met = json_deep_copy(failure);
    json_set_str(met, "type", "SuccessCriteriaMet");
    json_set_str(met, "reason", "CompletionsReached");
    json_set_str(met, "message", "Reached expected number of succeeded pods");
    json_array_append_new(json_array_ensure(json_object_get(job, "status"), "conditions"), met);
}

static void merge_end(json_t *job, const struct batch_step *step, bool retracted, bool suspect)
{
    take_condition(job, step->after, "SuccessCriteriaMet");
    take_condition(job, step->after, "Complete");
    take_time(job, step->after, "completionTime");
    if (has_all_completions(job))
        meet_criteria(job, step);
    if (succeeds(job) || retracted)
        forget_failure(job);
    else if (!suspect)
        take_failure(job, step);
}

json_t *job_merge_status(const struct batch_step *step)
{
    json_t *status = status_copy(step->current);
    json_auto_t *job =
        json_pack("{sO* sO}", "spec", json_object_get(step->current, "spec"), "status", status);
    bool suspect = job_step_follows_eviction(step);
    bool indexed = !strcmp(json_str_or_empty(job, "spec", "completionMode"), "Indexed");
    bool retracted = indexed ? add_indexes(status, step, !suspect) : add_successes(status, step);
    /* A Job that fails stops its other pods, and counts them as failed. */
    if (!suspect || !is_new(step, "FailureTarget"))
        add_failures(status, step);
    take_time(job, step->after, "startTime");
    merge_end(job, step, retracted, suspect);
    return status;
}

/* ---- CronJobs ---- */

static int64_t time_of(const json_t *object, const char *name)
{
    int64_t us;
    return timefmt_parse(json_str_or_empty(object, "status", name), &us) ? us : 0;
}

json_t *cronjob_merge_status(const struct batch_step *step)
{
    static const char *const times[] = {"lastScheduleTime", "lastSuccessfulTime"};
    json_t *status = status_copy(step->current);
    for (size_t i = 0; i < 2; i++)
        if (time_of(step->after, times[i]) > time_of(step->current, times[i]))
            json_set_str(status, times[i], json_str(step->after, "status", times[i]));
    return status;
}
