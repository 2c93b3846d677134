/* Validates a Job's podFailurePolicy and successPolicy. */
#include "kind/groups/batch_job.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/indexes.h"

#include <string.h>

#define RULES_MAX 20
#define EXIT_CODES_MAX 255
#define CONDITIONS_MAX 20
#define INDEXES_TEXT_MAX (64 * 1024)

/* A finding about a rule as a whole, whose value is not shown. */
static void error_of_rule(struct field_errors *errors, const struct where *at, const char *detail)
{
    struct buf field buf_auto = BUF_INIT;
    where_append(&field, at);
    field_errors_add(errors, "FieldValueInvalid", buf_str(&field), "Invalid value: %s", detail);
}

/* ---- Failures ---- */

static bool has_container(const json_t *template, const char *name)
{
    static const char *const lists[] = {"containers", "initContainers"};
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(template, "spec", lists[n]), i, container)
        {
            if (!strcmp(text_at(container, "name"), name))
                return true;
        }
    }
    return false;
}

static void check_codes(struct field_errors *errors, const struct where *at, const json_t *values, bool in)
{
    size_t i;
    json_t *value;
    json_array_foreach(values, i, value)
    {
        const json_t *before = i ? json_array_get(values, i - 1) : NULL;
        if (in && !json_integer_value(value))
            error_invalid_int(errors, AT_INDEX(at, i), 0, "must not be 0 for the In operator");
        if (before && json_equal(before, value))
            error_duplicate(errors, AT_INDEX(at, i), value);
        else if (before && json_integer_value(before) > json_integer_value(value))
            error_invalid(errors, at, values, "must be ordered");
    }
    if (!json_array_size(values))
        error_invalid(errors, at, values, "at least one value is required");
    if (json_array_size(values) > EXIT_CODES_MAX)
        error_too_many(errors, at, json_array_size(values), EXIT_CODES_MAX);
}

static void check_exit_codes(struct field_errors *errors, const struct where *at, const json_t *codes,
                             const json_t *template)
{
    static const char *const operators[] = {"In", "NotIn", NULL};
    const char *op = text_at(codes, "operator"), *container = text_at(codes, "containerName");
    check_enum(errors, AT(at, "operator"), op, operators);
    if (json_object_get(codes, "containerName") && !has_container(template, container))
        error_invalid_text(errors, AT(at, "containerName"), container,
                           "must be one of the container or initContainer names in the pod template");
    check_codes(errors, AT(at, "values"), json_object_get(codes, "values"), !strcmp(op, "In"));
}

static void check_conditions(struct field_errors *errors, const struct where *at, const json_t *patterns)
{
    static const char *const statuses[] = {"False", "True", "Unknown", NULL};
    size_t i;
    json_t *pattern;
    json_array_foreach(patterns, i, pattern)
    {
        const struct where *here = AT_INDEX(at, i);
        check_name(errors, AT(here, "type"), text_at(pattern, "type"), name_check_label_key);
        check_enum(errors, AT(here, "status"), text_at(pattern, "status"), statuses);
    }
    if (json_array_size(patterns) > CONDITIONS_MAX)
        error_too_many(errors, at, json_array_size(patterns), CONDITIONS_MAX);
}

static void check_failure_rule(struct field_errors *errors, const struct where *at, const json_t *rule,
                               const json_t *spec)
{
    static const char *const actions[] = {"Count", "FailIndex", "FailJob", "Ignore", NULL};
    const char *action = text_at(rule, "action");
    const json_t *codes = json_object_get(rule, "onExitCodes");
    const json_t *conditions = json_object_get(rule, "onPodConditions");
    check_enum(errors, AT(at, "action"), action, actions);
    if (!strcmp(action, "FailIndex") && !json_object_get(spec, "backoffLimitPerIndex"))
        error_invalid_text(errors, AT(at, "action"), action, "requires the backoffLimitPerIndex to be set");
    if (codes)
        check_exit_codes(errors, AT(at, "onExitCodes"), codes, json_object_get(spec, "template"));
    check_conditions(errors, AT(at, "onPodConditions"), conditions);
    if (codes && json_array_size(conditions))
        error_of_rule(errors, at, "specifying both OnExitCodes and OnPodConditions is not supported");
    if (!codes && !json_array_size(conditions))
        error_of_rule(errors, at, "specifying one of OnExitCodes and OnPodConditions is required");
}

void check_failure_policy(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *policy = AT(at, "podFailurePolicy"), *rules_at = AT(policy, "rules");
    const json_t *rules = json_at(spec, "podFailurePolicy", "rules");
    if (json_array_size(rules) > RULES_MAX)
        error_too_many(errors, rules_at, json_array_size(rules), RULES_MAX);
    size_t i;
    json_t *rule;
    json_array_foreach(rules, i, rule) check_failure_rule(errors, AT_INDEX(rules_at, i), rule, spec);
}

/* ---- Successes ---- */

static void check_count(struct field_errors *errors, const struct where *at, const json_t *count, int64_t max,
                        const char *of)
{
    mem_auto char *detail = mem_printf("must be less than or equal to %lld (%s)", (long long)max, of);
    if (json_integer_value(count) > max)
        error_invalid(errors, at, count, detail);
}

static void check_success_rule(struct field_errors *errors, const struct where *at, const json_t *rule,
                               int64_t completions)
{
    const json_t *count = json_object_get(rule, "succeededCount");
    const char *text = json_str(rule, "succeededIndexes");
    const struct where *count_at = AT(at, "succeededCount"), *indexes_at = AT(at, "succeededIndexes");
    struct indexes set indexes_auto = {0};
    struct err err = {0};
    if (!count && !text)
        error_required(errors, at, "at least one of succeededCount or succeededIndexes must be specified");
    if (text && strlen(text) > INDEXES_TEXT_MAX) {
        error_too_long(errors, indexes_at, INDEXES_TEXT_MAX);
    } else if (text && indexes_parse(&set, text, completions, &err)) {
        mem_auto char *detail = mem_printf("error parsing succeededIndexes: %s", err.message);
        error_invalid_text(errors, indexes_at, text, detail);
    }
    check_not_negative(errors, count_at, count);
    check_count(errors, count_at, count, completions, "the number of specified completions");
    if (text && !err.code)
        check_count(errors, count_at, count, indexes_size(&set),
                    "the number of indexes in the specified succeededIndexes field");
}

void check_success_policy(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *policy = json_object_get(spec, "successPolicy"), *rules = json_object_get(policy, "rules");
    const struct where *policy_at = AT(at, "successPolicy"), *rules_at = AT(policy_at, "rules");
    if (!policy)
        return;
    if (strcmp(text_at(spec, "completionMode"), "Indexed") != 0) {
        error_invalid(errors, policy_at, policy, "requires indexed completion mode");
        return;
    }
    if (!json_array_size(rules))
        error_required(errors, rules_at,
                       "at least one rules must be specified when the successPolicy is specified");
    if (json_array_size(rules) > RULES_MAX)
        error_too_many(errors, rules_at, json_array_size(rules), RULES_MAX);
    size_t i;
    json_t *rule;
    json_array_foreach(rules, i, rule)
        check_success_rule(errors, AT_INDEX(rules_at, i), rule, int_at(spec, "completions"));
}
