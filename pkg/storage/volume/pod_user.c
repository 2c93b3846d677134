/* See pod_user.h. */
#include "volume/pod_user.h"

#include "codec/json.h"

int64_t pod_user_of(const json_t *pod, const json_t *container)
{
    const json_t *user = json_at(container, "securityContext", "runAsUser")
                             ?: json_at(pod, "spec", "securityContext", "runAsUser");
    return json_is_integer(user) ? json_integer_value(user) : -1;
}

int64_t pod_user_common(const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers"};
    int64_t common = pod_user_of(pod, json_array_get(json_at(pod, "spec", "containers"), 0));
    for (size_t l = 0; l < 2; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            if (pod_user_of(pod, container) != common)
                return -1;
        }
    }
    return common;
}
