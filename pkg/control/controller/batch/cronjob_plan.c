/* See cronjob_plan.h; Kubernetes' documentation: "CronJob". */
#include "controller/batch/cronjob_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/pod_allowance.h"
#include "object/schedule.h"

#include <stdlib.h>
#include <string.h>

#define SECOND 1000000LL
#define MISSED_MANY 100
#define AHEAD_S 60 /* more than the clocks of nodes that reach each other are apart */

static void tell(struct cronjob_plan *out, const char *type, const char *reason, const char *format,
                 const char *what)
{
    mem_auto char *message = mem_printf("%s%s", format, what);
    json_array_append_new(out->events, json_pack("[sss]", type, reason, message));
}

/* "Complete" or "Failed"; NULL while it runs. */
static const char *end_of(const json_t *job)
{
    return !strcmp(kube_condition_status(job, "Complete"), "True") ? "Complete"
           : !strcmp(kube_condition_status(job, "Failed"), "True") ? "Failed"
                                                                   : NULL;
}

/* In seconds; 0 for one that has not come yet, which is of a clock that was wrong. */
static int64_t past_s(const char *time, int64_t now_s)
{
    int64_t at_s = kube_time(time) / SECOND;
    return at_s > now_s + AHEAD_S ? 0 : at_s;
}

/* ---- Jobs that there are ---- */

static json_t *reference(const json_t *job)
{
    return json_pack("{ss ss ss ss ss ss*}", "apiVersion", "batch/v1", "kind", "Job", "namespace",
                     kube_namespace(job), "name", kube_name(job), "uid", kube_uid(job), "resourceVersion",
                     json_str(job, "metadata", "resourceVersion"));
}

static json_t *listed(const json_t *active, const char *uid)
{
    size_t i;
    json_t *ref;
    json_array_foreach(active, i, ref)
    {
        if (!strcmp(json_str_or_empty(ref, "uid"), uid))
            return ref;
    }
    return NULL;
}

static void note_success(json_t *status, const json_t *job, int64_t now_s)
{
    const char *time = json_str(job, "status", "completionTime");
    if (past_s(time, now_s) > past_s(json_str(status, "lastSuccessfulTime"), now_s))
        json_set_str(status, "lastSuccessfulTime", time);
}

static void tell_missing(struct cronjob_plan *out, const json_t *active, const json_t *jobs)
{
    size_t i;
    json_t *ref;
    json_array_foreach(active, i, ref)
    {
        bool there = false;
        for (size_t j = 0; !there && j < json_array_size(jobs); j++)
            there = !strcmp(kube_uid(json_array_get(jobs, j)), json_str_or_empty(ref, "uid"));
        if (!there)
            tell(out, EVENT_NORMAL, "MissingJob",
                 "Active job went missing: ", json_str_or_empty(ref, "name"));
    }
}

/* Those that run by schedule are active. One that somebody made of the template by hand is not. */
static void note_jobs(struct cronjob_plan *out, const json_t *jobs, int64_t now_s)
{
    json_auto_t *before = json_incref(json_object_get(out->status, "active"));
    json_t *active = json_array();
    size_t i;
    json_t *job;
    json_array_foreach(jobs, i, job)
    {
        json_t *ref = listed(before, kube_uid(job));
        const char *end = end_of(job);
        mem_auto char *text = mem_printf("%s, condition: %s", kube_name(job), end ? end : "");
        if (!end && (ref || kube_annotation(job, SCHEDULE_ANNOTATION)))
            json_array_append_new(active, ref ? json_incref(ref) : reference(job));
        else if (end && ref)
            tell(out, EVENT_NORMAL, "SawCompletedJob", "Saw completed job: ", text);
        note_success(out->status, job, now_s);
    }
    tell_missing(out, before, jobs);
    json_object_set_new(out->status, "active", active);
}

static int compare_starts(const void *x, const void *y, void *now_s)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int64_t started = past_s(json_str(a, "status", "startTime"), *(int64_t *)now_s);
    int64_t other = past_s(json_str(b, "status", "startTime"), *(int64_t *)now_s);
    return started != other ? (started > other) - (started < other) : strcmp(kube_name(a), kube_name(b));
}

/* The oldest of those that ended this way go, as far as there are more than the limit. */
static void forget_old(struct cronjob_plan *out, const json_t *jobs, const char *end, int64_t limit,
                       int64_t now_s)
{
    mem_auto json_t **ended = mem_calloc(json_array_size(jobs) + 1, sizeof(*ended));
    size_t count = 0, i;
    json_t *job;
    json_array_foreach(jobs, i, job)
    {
        if (end_of(job) && !strcmp(end_of(job), end) && !kube_deleting(job))
            ended[count++] = job;
    }
    qsort_r(ended, count, sizeof(*ended), compare_starts, &now_s);
    for (i = 0; (int64_t)(count - i) > limit; i++)
        json_array_append(out->remove, ended[i]);
}

/* ---- The next one ---- */

/* The time in the zone, as RFC 3339 has it. */
static char *local_time(const struct timezone_info *zone, int64_t at_s)
{
    char text[TIMEFMT_MAX];
    long long offset = (long long)timezone_offset(zone, at_s), size = llabs(offset);
    timefmt_seconds(text, at_s + offset);
    if (!offset)
        return mem_strdup(text);
    text[strlen(text) - 1] = '\0';
    return mem_printf("%s%c%02lld:%02lld", text, offset < 0 ? '-' : '+', size / 3600, size / 60 % 60);
}

static json_t *new_job(const json_t *cronjob, const struct timezone_info *zone, int64_t at_s)
{
    const json_t *template = json_at(cronjob, "spec", "jobTemplate");
    mem_auto char *name = mem_printf("%s-%lld", kube_name(cronjob), (long long)at_s / 60);
    mem_auto char *time = local_time(zone, at_s);
    json_t *metadata = json_pack("{ss ss s[o]}", "name", name, "namespace", kube_namespace(cronjob),
                                 "ownerReferences", kube_controller_ref("batch/v1", "CronJob", cronjob));
    static const char *const copied[] = {"labels", "annotations"};
    for (size_t i = 0; i < 2; i++)
        if (json_at(template, "metadata", copied[i]))
            json_object_set_new(metadata, copied[i],
                                json_deep_copy(json_at(template, "metadata", copied[i])));
    json_set_str(json_object_ensure(metadata, "annotations"), SCHEDULE_ANNOTATION, time);
    return json_pack("{ss ss so so}", "apiVersion", "batch/v1", "kind", "Job", "metadata", metadata, "spec",
                     json_deep_copy(json_object_get(template, "spec")));
}

/* From when on missed times count. */
static int64_t earliest_s(const json_t *cronjob, int64_t now_s)
{
    const json_t *deadline = json_at(cronjob, "spec", "startingDeadlineSeconds");
    int64_t from_us = kube_time(json_str(cronjob, "status", "lastScheduleTime"));
    int64_t from_s = (from_us ? from_us : kube_created(cronjob)) / SECOND;
    int64_t late_s = deadline ? now_s - json_integer_value(deadline) - 1 : from_s;
    return late_s > from_s ? late_s : from_s;
}

/* A node whose clock was ahead has left a time that would hold up all Jobs until then. What was due before
 * now may have run, so it is not made up for. */
static int64_t restart_schedule(struct cronjob_plan *out, int64_t ahead_s, int64_t now_s)
{
    char time[TIMEFMT_MAX];
    timefmt_seconds(time, ahead_s);
    tell(out, EVENT_WARNING, "ClockWasAhead",
         "the schedule continues from the current time, because a clock was ahead and showed ", time);
    timefmt_seconds(time, now_s);
    json_set_str(out->status, "lastScheduleTime", time);
    return now_s;
}

static void replace_active(struct cronjob_plan *out, const json_t *jobs)
{
    size_t i;
    json_t *job;
    json_array_foreach(jobs, i, job)
    {
        if (listed(json_object_get(out->status, "active"), kube_uid(job)) && !kube_deleting(job))
            json_array_append(out->remove, job);
    }
    json_array_clear(json_object_get(out->status, "active"));
}

static bool has_backlog(const json_t *jobs)
{
    json_auto_t *active = json_array();
    for (size_t i = 0; i < json_array_size(jobs); i++)
        if (!end_of(json_array_get(jobs, i)))
            json_array_append(active, json_array_get(jobs, i));
    return pod_allowance_spent(active);
}

static void start(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs,
                  const struct timezone_info *zone, int64_t at_s)
{
    const char *policy = json_str_or_empty(cronjob, "spec", "concurrencyPolicy");
    char time[TIMEFMT_MAX];
    if (!strcmp(policy, "Forbid") && json_array_size(json_object_get(out->status, "active"))) {
        tell(out, EVENT_NORMAL, "JobAlreadyActive",
             "Not starting job because prior execution is running and concurrency policy is Forbid", "");
        return;
    }
    if (strcmp(policy, "Replace") != 0 && has_backlog(jobs)) {
        tell(out, EVENT_WARNING, "FailedCreate",
             "Not starting job because too many pods of prior executions are not ready", "");
        return;
    }
    if (!strcmp(policy, "Replace"))
        replace_active(out, jobs);
    out->create = new_job(cronjob, zone, at_s);
    timefmt_seconds(time, at_s);
    json_set_str(out->status, "lastScheduleTime", time);
}

static void follow_schedule(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs,
                            const struct timezone_info *zone, int64_t now_s)
{
    struct schedule schedule;
    struct err err = {0};
    int missed;
    if (schedule_parse(&schedule, json_str_or_empty(cronjob, "spec", "schedule"), &err)) {
        tell(out, EVENT_WARNING, "UnparseableSchedule", "unparseable schedule: ", err.message);
        return;
    }
    int64_t from_s = earliest_s(cronjob, now_s);
    if (from_s > now_s + AHEAD_S)
        from_s = restart_schedule(out, from_s, now_s);
    int64_t at_s = schedule_last(&schedule, zone, from_s, now_s, MISSED_MANY + 1, &missed);
    out->due_us = schedule_next(&schedule, zone, at_s ? at_s : from_s) * SECOND;
    if (!out->due_us)
        tell(out, EVENT_WARNING, "InvalidSchedule",
             "invalid schedule: it never matches a date: ", json_str_or_empty(cronjob, "spec", "schedule"));
    if (missed > MISSED_MANY)
        tell(out, EVENT_WARNING, "TooManyMissedTimes",
             "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew",
             "");
    if (at_s)
        start(out, cronjob, jobs, zone, at_s);
}

void cronjob_plan_waiting(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs, int64_t now_us)
{
    *out = (struct cronjob_plan){
        .status = json_deep_copy(json_at(cronjob, "status")), .remove = json_array(), .events = json_array()};
    if (!out->status)
        out->status = json_object();
    const int64_t now_s = now_us / SECOND;
    note_jobs(out, jobs, now_s);
    forget_old(out, jobs, "Complete", json_int_or(3, cronjob, "spec", "successfulJobsHistoryLimit"), now_s);
    forget_old(out, jobs, "Failed", json_int_or(1, cronjob, "spec", "failedJobsHistoryLimit"), now_s);
}

void cronjob_plan(struct cronjob_plan *out, const json_t *cronjob, const json_t *jobs,
                  const struct timezone_info *zone, int64_t now_us)
{
    cronjob_plan_waiting(out, cronjob, jobs, now_us);
    if (!kube_deleting(cronjob) && !json_bool_at(cronjob, "spec", "suspend"))
        follow_schedule(out, cronjob, jobs, zone, now_us / SECOND);
}

void cronjob_note_created(struct cronjob_plan *plan, const json_t *job)
{
    json_t *active = json_array_ensure(plan->status, "active");
    if (!end_of(job) && !listed(active, kube_uid(job)))
        json_array_append_new(active, reference(job));
}

void cronjob_plan_free(struct cronjob_plan *plan)
{
    json_decref(plan->status);
    json_decref(plan->create);
    json_decref(plan->remove);
    json_decref(plan->events);
}
