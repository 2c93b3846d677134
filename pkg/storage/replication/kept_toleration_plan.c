/* See kept_toleration_plan.h. */
#include "replication/kept_toleration_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <sys/param.h>

#define NOT_READY_TAINT "node.kubernetes.io/not-ready"

static bool is_default(const json_t *toleration, const char *taint, json_int_t seconds)
{
    json_auto_t *usual = json_pack("{ss ss ss sI}", "key", taint, "operator", "Exists", "effect", "NoExecute",
                                   "tolerationSeconds", seconds);
    return json_equal(toleration, usual);
}

/* Admission appends its two tolerations together, unless the pod has one of its own. */
static json_t *find_default(const json_t *pod, const json_t *tolerations)
{
    for (size_t i = 1; i < json_array_size(tolerations); i++) {
        json_t *each = json_array_get(tolerations, i);
        json_int_t seconds = kube_annotation(pod, KEPT_SHORTENED) ? json_int_or(0, each, "tolerationSeconds")
                                                                  : KEPT_DEFAULT_TOLERATION_S;
        if (is_default(json_array_get(tolerations, i - 1), NOT_READY_TAINT, KEPT_DEFAULT_TOLERATION_S) &&
            is_default(each, EVICTION_UNREACHABLE_TAINT, seconds))
            return each;
    }
    return NULL;
}

json_t *kept_toleration_patch(const json_t *pod, int64_t failover_us)
{
    json_auto_t *tolerations = json_deep_copy(json_at(pod, "spec", "tolerations"));
    json_t *toleration = find_default(pod, tolerations);
    json_int_t seconds = MIN(MAX(howmany(failover_us, 1000000), 1), KEPT_DEFAULT_TOLERATION_S);
    if (!toleration || kube_deleting(pod) || json_int_or(0, toleration, "tolerationSeconds") == seconds)
        return NULL;
    json_set_int(toleration, "tolerationSeconds", seconds);
    return json_pack("{s{sO s{ss?}} s{sO}}", "metadata", "resourceVersion",
                     json_at(pod, "metadata", "resourceVersion"), "annotations", KEPT_SHORTENED,
                     seconds < KEPT_DEFAULT_TOLERATION_S ? "true" : NULL, "spec", "tolerations", tolerations);
}
