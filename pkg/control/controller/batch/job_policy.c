/* The podFailurePolicy and the successPolicy of Jobs. */
#include "controller/batch/job_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <string.h>

static bool has_number(const json_t *values, int64_t number)
{
    size_t i;
    json_t *value;
    json_array_foreach(values, i, value)
    {
        if (json_integer_value(value) == number)
            return true;
    }
    return false;
}

/* The status of a container that failed as the rule has it; NULL: none did. */
static const json_t *match_exit(const json_t *pod, const json_t *codes)
{
    static const char *const lists[] = {"initContainerStatuses", "containerStatuses"};
    const char *name = json_str(codes, "containerName");
    bool in = !strcmp(json_str_or_empty(codes, "operator"), "In");
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *status;
        json_array_foreach(json_at(pod, "status", lists[n]), i, status)
        {
            int64_t code = json_int_or(0, status, "state", "terminated", "exitCode");
            if (code && (!name || !strcmp(name, json_str_or_empty(status, "name"))) &&
                has_number(json_object_get(codes, "values"), code) == in)
                return status;
        }
    }
    return NULL;
}

static const json_t *match_condition(const json_t *pod, const json_t *patterns)
{
    size_t i;
    json_t *pattern;
    json_array_foreach(patterns, i, pattern)
    {
        const json_t *condition = kube_condition(pod, json_str_or_empty(pattern, "type"));
        if (condition &&
            !strcmp(json_str_or_empty(condition, "status"), json_str_or_empty(pattern, "status")))
            return condition;
    }
    return NULL;
}

static char *explain(const json_t *pod, const json_t *container, const json_t *condition, size_t rule)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    if (condition)
        return mem_printf("Pod %s has condition %s matching FailJob rule at index %zu", key,
                          json_str_or_empty(condition, "type"), rule);
    return mem_printf("Container %s for pod %s failed with exit code %lld matching FailJob rule at index %zu",
                      json_str_or_empty(container, "name"), key,
                      (long long)json_int_or(0, container, "state", "terminated", "exitCode"), rule);
}

static enum job_verdict verdict(const char *action, bool by_index)
{
    return !strcmp(action, "FailJob")                 ? JOB_FAIL
           : !strcmp(action, "Ignore")                ? JOB_IGNORE
           : !strcmp(action, "FailIndex") && by_index ? JOB_FAIL_INDEX
                                                      : JOB_COUNT;
}

enum job_verdict job_judge(const struct job_view *view, const json_t *pod, char **why)
{
    size_t i;
    json_t *rule;
    /* Like an eviction from an unreachable node, fencing is no failure of the pod. */
    if (!strcmp(json_str_or_empty(pod, "status", "reason"), POD_REASON_FENCED))
        return JOB_IGNORE;
    json_array_foreach(json_at(view->spec, "podFailurePolicy", "rules"), i, rule)
    {
        const json_t *codes = json_object_get(rule, "onExitCodes");
        const json_t *container = codes ? match_exit(pod, codes) : NULL;
        const json_t *condition = match_condition(pod, json_object_get(rule, "onPodConditions"));
        if (!container && !condition)
            continue;
        enum job_verdict result = verdict(json_str_or_empty(rule, "action"), view->index_limit >= 0);
        if (result == JOB_FAIL && why)
            *why = explain(pod, container, condition, i);
        return result;
    }
    return JOB_COUNT;
}

static bool is_met(const struct job_view *view, const json_t *rule, const struct indexes *completed)
{
    struct indexes wanted indexes_auto = {0};
    const char *text = json_str(rule, "succeededIndexes");
    const json_t *count = json_object_get(rule, "succeededCount");
    if (text)
        indexes_parse(&wanted, text, view->completions, NULL);
    int64_t have = text ? indexes_common(&wanted, completed) : indexes_size(completed);
    return have >= (count ? json_integer_value(count) : indexes_size(&wanted));
}

int job_success_rule(const struct job_view *view, const struct indexes *completed)
{
    size_t i;
    json_t *rule;
    json_array_foreach(json_at(view->spec, "successPolicy", "rules"), i, rule)
    {
        if (is_met(view, rule, completed))
            return (int)i;
    }
    return -1;
}
