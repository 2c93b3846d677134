/* RuntimeClass admission: copies the overhead and scheduling constraints of a pod's class into the pod. */
#include "admission/admission.h"

#include "client/kube.h"
#include "object/registry.h"

/* *out stays NULL for a pod that names none. */
static int find_class(struct api_call *call, const json_t *pod, json_t **out)
{
    const char *name = json_str_or_empty(pod, "spec", "runtimeClassName");
    struct state_object state;
    if (!*name)
        return 0;
    int rc = call_find(call, registry_by_resource("node.k8s.io", "v1", "runtimeclasses"), "", name, &state);
    if (rc == ERR_NOT_FOUND)
        return call_forbidden(call, admission_name(pod), "pod rejected: RuntimeClass \"%s\" not found", name);
    if (rc)
        return rc;
    *out = object_parse(call->server, &state, &call->err);
    return *out ? 0 : call->err.code;
}

static int add_overhead(struct api_call *call, json_t *pod, json_t *overhead)
{
    const json_t *own = json_at(pod, "spec", "overhead");
    if (json_object_size(own) && !kube_equal(own, overhead))
        return call_forbidden(call, admission_name(pod), "pod rejected: %s",
                              overhead
                                  ? "Pod's Overhead doesn't match RuntimeClass's defined Overhead"
                                  : "Pod Overhead set without corresponding RuntimeClass defined Overhead");
    if (overhead)
        json_object_set(json_object_get(pod, "spec"), "overhead", overhead);
    return 0;
}

static int add_selector(struct api_call *call, json_t *pod, json_t *selector)
{
    const char *key;
    json_t *value;
    json_object_foreach(selector, key, value)
    {
        json_t *own = json_object_ensure(json_object_get(pod, "spec"), "nodeSelector");
        if (json_object_get(own, key) && !json_equal(json_object_get(own, key), value))
            return call_forbidden(
                call, admission_name(pod),
                "conflict: runtimeClass.scheduling.nodeSelector[%s] = %s; pod.spec.nodeSelector[%s] = %s",
                key, json_or_empty_(value), key, json_str_or_empty(own, key));
        json_object_set(own, key, value);
    }
    return 0;
}

static void add_toleration(json_t *pod, json_t *toleration)
{
    json_t *list = json_array_ensure(json_object_get(pod, "spec"), "tolerations");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), toleration))
            return;
    json_array_append(list, toleration);
}

int admission_runtime_class(struct api_call *call, json_t *pod)
{
    json_auto_t *class = NULL;
    size_t i;
    json_t *toleration;
    int rc = find_class(call, pod, &class);
    if (!rc)
        rc = add_overhead(call, pod, json_at(class, "overhead", "podFixed"));
    if (rc)
        return rc;
    json_array_foreach(json_at(class, "scheduling", "tolerations"), i, toleration)
        add_toleration(pod, toleration);
    return add_selector(call, pod, json_at(class, "scheduling", "nodeSelector"));
}
