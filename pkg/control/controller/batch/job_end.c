/* Decides whether a Job completes or fails, and why. Once that is in its conditions, it does not change. */
#include "controller/batch/job_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

static void set(struct job_end *out, bool succeeds, const char *reason, const char *message)
{
    *out = (struct job_end){
        .ends = true, .succeeds = succeeds, .reason = mem_strdup(reason), .message = mem_strdup(message)};
}

static void fail(struct job_end *out, const char *reason, const char *message)
{
    set(out, false, reason, message);
}

/* What the conditions say already. */
static bool is_decided(struct job_end *out, const json_t *job)
{
    static const struct {
        const char *type;
        bool succeeds;
    } targets[] = {{"FailureTarget", false}, {"SuccessCriteriaMet", true}};
    for (size_t i = 0; i < 2; i++) {
        const json_t *condition = kube_condition(job, targets[i].type);
        if (strcmp(json_str_or_empty(condition, "status"), "True") != 0)
            continue;
        set(out, targets[i].succeeds, json_str_or_empty(condition, "reason"),
            json_str_or_empty(condition, "message"));
        return true;
    }
    return false;
}

/* Containers that are restarted in their pods count, too, where there is nothing else to count. */
static bool is_over_backoff(const struct job_view *view, const struct job_tally *tally)
{
    int64_t limit = json_int_or(INT32_MAX, view->spec, "backoffLimit");
    const char *restart = json_str_or_empty(view->spec, "template", "spec", "restartPolicy");
    return tally->failed > limit ||
           (!strcmp(restart, "OnFailure") && tally->restarts > 0 && tally->restarts >= limit);
}

static bool is_past_deadline(const struct job_view *view, int64_t *due_us)
{
    const json_t *seconds = json_object_get(view->spec, "activeDeadlineSeconds");
    int64_t start_us = kube_time(json_str(view->status, "startTime"));
    bool resumes = !strcmp(kube_condition_status(view->job, "Suspended"), "True");
    if (!seconds || !start_us || resumes || json_bool_at(view->spec, "suspend"))
        return false;
    int64_t end_us;
    if (__builtin_mul_overflow(json_integer_value(seconds), 1000000, &end_us) ||
        __builtin_add_overflow(start_us, end_us, &end_us))
        return false; /* never */
    if (end_us > view->now_us)
        job_note_due(due_us, end_us);
    return end_us <= view->now_us;
}

static void end_by_indexes(struct job_end *out, const struct job_view *view, const struct job_tally *tally)
{
    int64_t failed = indexes_size(&tally->failed_indexes);
    const json_t *max = json_object_get(view->spec, "maxFailedIndexes");
    int rule = job_success_rule(view, &tally->completed);
    if (rule >= 0) {
        mem_auto char *message = mem_printf("Matched rules at index %d", rule);
        set(out, true, "SuccessPolicy", message);
    } else if (max && failed > json_integer_value(max)) {
        fail(out, "MaxFailedIndexesExceeded",
             "Job has exceeded the specified maximal number of failed indexes");
    } else if (failed && failed + tally->succeeded >= view->completions && !tally->active) {
        fail(out, "FailedIndexes", "Job has failed indexes");
    }
}

static bool is_complete(const struct job_view *view, const struct job_tally *tally)
{
    if (tally->active)
        return false;
    return view->completions < 0 ? tally->succeeded > 0 : tally->succeeded >= view->completions;
}

void job_end(struct job_end *out, const struct job_view *view, const struct job_tally *tally, int64_t *due_us)
{
    *out = (struct job_end){0};
    if (is_decided(out, view->job))
        return;
    if (tally->fatal)
        fail(out, "PodFailurePolicy", tally->fatal);
    else if (is_over_backoff(view, tally))
        fail(out, "BackoffLimitExceeded", "Job has reached the specified backoff limit");
    else if (is_past_deadline(view, due_us))
        fail(out, "DeadlineExceeded", "Job was active longer than specified deadline");
    else if (view->indexed)
        end_by_indexes(out, view, tally);
    if (!out->ends && is_complete(view, tally))
        set(out, true, "CompletionsReached", "Reached expected number of succeeded pods");
}

void job_end_free(struct job_end *end)
{
    free(end->reason);
    free(end->message);
}
