/* See disruption_budget.h. */
#include "helpers/disruption_budget.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/selector/selector.h"

#include <string.h>

bool budget_covers(const json_t *budget, const json_t *labels)
{
    struct selector *selector = NULL;
    const json_t *value = json_at(budget, "spec", "selector");
    bool covers = json_is_object(value) && !selector_from_object(&selector, value, NULL) &&
                  selector_matches_labels(selector, labels);
    selector_free(selector);
    return covers;
}

json_t *budgets_of(const json_t *all, const json_t *pod)
{
    json_t *own = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *one = json_array_get(all, i);
        if (!strcmp(kube_namespace(one), kube_namespace(pod)) &&
            budget_covers(one, json_at(pod, "metadata", "labels")))
            json_array_append(own, one);
    }
    return own;
}

static void tell(json_t *status, bool allowed, const char *reason, const char *message, int64_t now_us)
{
    json_t *condition =
        condition_update(status, &(struct condition){"DisruptionAllowed", allowed, reason, message}, now_us);
    json_set_int(condition, "observedGeneration", json_int_or(0, status, "observedGeneration"));
}

void budget_allow(json_t *status, int64_t disruptions, int64_t now_us)
{
    json_set_int(status, "disruptionsAllowed", disruptions);
    tell(status, disruptions > 0, disruptions > 0 ? "SufficientPods" : "InsufficientPods", "", now_us);
}

void budget_fail(json_t *status, const char *why, int64_t now_us)
{
    json_set_int(status, "disruptionsAllowed", 0);
    tell(status, false, "SyncFailed", why, now_us);
}
