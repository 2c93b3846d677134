/* See move_policy.h. */
#include "helpers/move_policy.h"

#include "base/time_window.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/disruption_budget.h"

const struct client_resource kube_move_policies = {"katena.io", "v1alpha1", "movepolicies"};

enum move_when move_policy_when(const json_t *policy)
{
    const char *when = json_str_or_empty(policy, "spec", "when");
    return !strcmp(when, "Balance") ? MOVE_BALANCE : !strcmp(when, "OnDrain") ? MOVE_ON_DRAIN : MOVE_NEVER;
}

json_t *move_policies_of(const json_t *all, const json_t *pod)
{
    return budgets_of(all, pod); /* they select alike */
}

static bool lets_in(const json_t *policy, const json_t *node)
{
    const json_t *zones = json_at(policy, "spec", "zones");
    for (size_t i = 0; i < json_array_size(zones); i++)
        if (json_equal(json_array_get(zones, i), json_at(node, "metadata", "labels", MOVE_ZONE)))
            return true;
    return !json_array_size(zones);
}

int move_policies_check(const json_t *policies, const json_t *to, struct err *err)
{
    for (size_t i = 0; i < json_array_size(policies); i++) {
        const json_t *policy = json_array_get(policies, i);
        if (move_policy_when(policy) == MOVE_NEVER)
            return err_set(err, ERR_INVALID, "the MovePolicy %s forbids migrating the pod",
                           kube_name(policy));
        if (to && !lets_in(policy, to))
            return err_set(err, ERR_INVALID, "node %s is not in a zone of the MovePolicy %s", kube_name(to),
                           kube_name(policy));
    }
    return 0;
}

static bool balances(const json_t *policy, int64_t since_us, int64_t now_us)
{
    const char *text = json_str_or_empty(policy, "spec", "hours");
    struct time_window hours;
    int64_t pause_us;
    return move_policy_when(policy) == MOVE_BALANCE &&
           timefmt_duration(json_str_or_empty(policy, "spec", "notMoreOftenThan"), &pause_us) &&
           now_us >= since_us + pause_us &&
           (!*text || (time_window_parse(&hours, text) && time_window_contain(hours, now_us)));
}

bool move_policies_balance(const json_t *policies, int64_t since_us, int64_t now_us)
{
    for (size_t i = 0; i < json_array_size(policies); i++)
        if (!balances(json_array_get(policies, i), since_us, now_us))
            return false;
    return json_array_size(policies) > 0;
}

/* The first of the values that some policy has; NULL: there are no policies. */
static const char *strictest(const json_t *policies, const char *field, const char *const *values)
{
    for (; *values; values++)
        for (size_t i = 0; i < json_array_size(policies); i++)
            if (!strcmp(json_str_or_empty(json_array_get(policies, i), "spec", field), *values))
                return *values;
    return NULL;
}

struct move_terms move_terms_of(const json_t *policies, const json_t *pod)
{
    static const char *const modes[] = {"Memory", "Auto", "Files", "Restart", NULL};
    static const char *const connections[] = {"Refuse", "Keep", "Close", NULL};
    const char *mode = move_policies_check(policies, NULL, NULL) ? NULL : strictest(policies, "mode", modes);
    return (struct move_terms){
        .mode = kube_annotation(pod, MOVE_ANNOTATION) ?: mode,
        .connections = kube_annotation(pod, MOVE_CONNECTIONS) ?: strictest(policies, "connections", connections) ?: "Close",
    };
}
