/* Validates the restart policy and rules of containers, and their resize policy. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

#define RULES_MAX 20
#define EXIT_CODES_MAX 255

static const char *const policies[] = {"Always", "Never", "OnFailure", NULL};

static void check_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    static const char *const actions[] = {"Restart", "RestartAllContainers", NULL};
    static const char *const operators[] = {"In", "NotIn", NULL};
    const json_t *codes = json_object_get(rule, "exitCodes");
    const struct where *codes_at = AT(at, "exitCodes");
    if (!is_one_of(text_at(rule, "action"), actions))
        error_not_supported(errors, AT(at, "action"), text_at(rule, "action"), actions);
    if (!codes) {
        error_required(errors, codes_at, "must be specified");
        return;
    }
    if (!is_one_of(text_at(codes, "operator"), operators))
        error_not_supported(errors, AT(codes_at, "operator"), text_at(codes, "operator"), operators);
    if (json_array_size(json_object_get(codes, "values")) > EXIT_CODES_MAX)
        error_too_long(errors, AT(codes_at, "values"), EXIT_CODES_MAX);
}

void check_restart(struct field_errors *errors, const struct where *at, const json_t *container, bool init)
{
    const json_t *policy = json_object_get(container, "restartPolicy");
    const json_t *rules = json_object_get(container, "restartPolicyRules");
    const struct where *rules_at = AT(at, "restartPolicyRules");
    if (!policy && json_array_size(rules))
        error_required(errors, AT(at, "restartPolicy"),
                       "must specify restartPolicy when restart rules are used");
    else if (policy && !is_one_of(json_or_empty_(policy), policies))
        error_not_supported(errors, AT(at, "restartPolicy"), json_or_empty_(policy), policies);
    if (!policy && init)
        return;
    if (json_array_size(rules) > RULES_MAX)
        error_too_long(errors, rules_at, RULES_MAX);
    size_t i;
    json_t *rule;
    json_array_foreach(rules, i, rule) check_rule(errors, AT_INDEX(rules_at, i), rule);
}

void check_resize(struct field_errors *errors, const struct where *at, const json_t *policy_list,
                  const char *pod_restart)
{
    static const char *const resources[] = {"cpu", "memory", NULL};
    static const char *const restarts[] = {"NotRequired", "RestartContainer", NULL};
    json_auto_t *seen = json_object();
    size_t i;
    json_t *policy;
    json_array_foreach(policy_list, i, policy)
    {
        const char *resource = text_at(policy, "resourceName");
        const char *restart = text_at(policy, "restartPolicy");
        if (json_object_get(seen, resource))
            error_duplicate_text(errors, AT_INDEX(at, i), resource);
        json_object_set_new(seen, resource, json_true());
        check_enum(errors, at, resource, resources);
        check_enum(errors, at, restart, restarts);
        if (!strcmp(pod_restart, "Never") && strcmp(restart, "NotRequired") != 0)
            error_invalid_text(errors, at, restart, "must be 'NotRequired' when `restartPolicy` is 'Never'");
    }
}
