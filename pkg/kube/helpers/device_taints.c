/* See device_taints.h. */
#include "helpers/device_taints.h"

#include "client/kube.h"
#include "codec/json.h"

#include <sys/param.h>

#define TOLERATION_MAX_S (INT64_C(1) << 40) /* so that the deadline fits */

struct device_name device_of_result(const json_t *result)
{
    return (struct device_name){json_str_or_empty(result, "driver"), json_str_or_empty(result, "pool"),
                                json_str_or_empty(result, "device")};
}

static bool allows(const json_t *selector, const char *member, const char *value)
{
    return !strcmp(json_str(selector, member) ?: value, value);
}

bool device_rule_selects(const json_t *rule, struct device_name name)
{
    const json_t *selector = json_at(rule, "spec", "deviceSelector");
    return selector && allows(selector, "driver", name.driver) && allows(selector, "pool", name.pool) &&
           allows(selector, "device", name.device);
}

bool device_taint_admits(const json_t *taint, const json_t *tolerations)
{
    const char *effect = json_str_or_empty(taint, "effect");
    for (size_t i = 0; i < json_array_size(tolerations); i++)
        if (kube_tolerates(json_array_get(tolerations, i), taint))
            return true;
    return strcmp(effect, "NoSchedule") != 0 && strcmp(effect, "NoExecute") != 0;
}

/* Of several tolerations that match, one without a time counts, or else the shortest. */
int64_t device_taint_deadline_us(const json_t *taint, const json_t *tolerations)
{
    json_auto_t *evicting = json_copy((json_t *)taint);
    int64_t shortest_s = INT64_MAX;
    json_set_str(evicting, "effect", "NoExecute");
    for (size_t i = 0; i < json_array_size(tolerations); i++) {
        const json_t *toleration = json_array_get(tolerations, i);
        if (!kube_tolerates(toleration, evicting))
            continue;
        if (!json_at(toleration, "tolerationSeconds"))
            return INT64_MAX;
        shortest_s = MIN(shortest_s, MIN(json_int_or(0, toleration, "tolerationSeconds"), TOLERATION_MAX_S));
    }
    return kube_time(json_str(taint, "timeAdded")) +
           (shortest_s == INT64_MAX ? 0 : MAX(shortest_s, 0) * 1000000);
}
