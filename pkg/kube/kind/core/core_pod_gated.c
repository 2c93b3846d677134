/* While a Pod has scheduling gates, an update may narrow the nodes that it runs on, but not widen them. */
#include "kind/core/core_pod.h"

#include "codec/json.h"
#include "kind/validate/validate_internal.h"

#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *now,
                           json_t *before)
{
    const char *key;
    json_t *value;
    bool kept = true;
    json_object_foreach(before, key, value) kept = kept && json_equal(value, json_object_get(now, key));
    if (!kept)
        error_invalid(errors, at, now,
                      "only additions to spec.nodeSelector are allowed (no mutations or deletions)");
}

/* An empty term matches no node, so it has to stay empty. */
static bool is_narrowed(const json_t *term, const json_t *before)
{
    static const char *const lists[] = {"matchExpressions", "matchFields", NULL};
    size_t has = 0, had = 0;
    for (const char *const *list = lists; *list; list++) {
        const json_t *items = json_at(term, *list), *old_items = json_at(before, *list);
        for (size_t i = 0; i < json_array_size(old_items); i++)
            if (!json_equal(json_array_get(old_items, i), json_array_get(items, i)))
                return false;
        has += json_array_size(items);
        had += json_array_size(old_items);
    }
    return had || !has;
}

static void check_terms(struct field_errors *errors, const struct where *at, const json_t *now,
                        const json_t *before)
{
    if (json_array_size(before) && json_array_size(before) != json_array_size(now)) {
        error_invalid(errors, at, now,
                      "no additions/deletions to non-empty NodeSelectorTerms list are allowed");
        return;
    }
    for (size_t i = 0; i < json_array_size(before); i++)
        if (!is_narrowed(json_array_get(now, i), json_array_get(before, i)))
            error_invalid(errors, AT_INDEX(at, i), json_array_get(now, i),
                          "only additions are allowed (no mutations or deletions)");
}

void core_pod__validate_gated(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    const struct where *at = AT(NULL, "spec"), *affinity = AT(AT(at, "affinity"), "nodeAffinity");
    if (!json_array_size(json_at(old, "spec", "schedulingGates")))
        return;
    check_selector(errors, AT(at, "nodeSelector"), json_at(pod, "spec", "nodeSelector"),
                   json_at(old, "spec", "nodeSelector"));
    check_terms(errors, AT(AT(affinity, REQUIRED), "nodeSelectorTerms"),
                json_at(pod, "spec", "affinity", "nodeAffinity", REQUIRED, "nodeSelectorTerms"),
                json_at(old, "spec", "affinity", "nodeAffinity", REQUIRED, "nodeSelectorTerms"));
}
