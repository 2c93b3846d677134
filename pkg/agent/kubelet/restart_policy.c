/* See restart_policy.h. */
#include "kubelet/restart_policy.h"

#include "codec/json.h"

#include <string.h>

static enum pod_restart named(const char *policy)
{
    return strcmp(policy, "Never") == 0       ? POD_RESTART_NEVER
           : strcmp(policy, "OnFailure") == 0 ? POD_RESTART_ON_FAILURE
                                              : POD_RESTART_ALWAYS;
}

enum pod_restart restart_policy_of(const json_t *pod)
{
    return named(json_str_or_empty(pod, "spec", "restartPolicy"));
}

static bool matches(const json_t *rule, int exit_code)
{
    const json_t *codes = json_object_get(rule, "exitCodes");
    const char *sense = json_str_or_empty(codes, "operator");
    bool listed = false;
    size_t i;
    json_t *value;
    json_array_foreach(json_object_get(codes, "values"), i, value) listed |=
        json_integer_value(value) == exit_code;
    return strcmp(sense, "In") == 0 ? listed : strcmp(sense, "NotIn") == 0 && !listed;
}

/* That of the first rule that matches; "": none does. */
static const char *action_for(const json_t *spec, int exit_code)
{
    size_t i;
    json_t *rule;
    json_array_foreach(json_object_get(spec, "restartPolicyRules"), i, rule)
    {
        if (matches(rule, exit_code))
            return json_str_or_empty(rule, "action");
    }
    return "";
}

void restart_policy_own(struct pod_plan_container *container, const json_t *spec)
{
    const char *policy = json_str(spec, "restartPolicy");
    container->own_restart = policy != NULL;
    if (policy)
        container->restart = *action_for(spec, container->exit_code) ? POD_RESTART_ALWAYS : named(policy);
}

bool restart_policy_restarts_all(const json_t *spec, int exit_code)
{
    return !strcmp(action_for(spec, exit_code), "RestartAllContainers");
}
