/*
 * Priority admission: copies the values of a pod's PriorityClass into the pod, and allows at most one default
 * class.
 */
#include "admission/admission.h"

#include "context/guards.h"
#include "object/registry.h"

static const struct schema_kind *class_kind(void)
{
    return registry_by_resource("scheduling.k8s.io", "v1", "priorityclasses");
}

/* The class that says globalDefault, of several the lowest; NULL: none. The caller owns it. */
static json_t *default_class(struct api_call *call)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct resource_key prefix = {class_kind()->group, class_kind()->plural, NULL, ""};
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    json_t *found = NULL;
    guards_note(call, &prefix);
    while (ops->iter_next(iter, &state)) {
        /* Most pods name no class, so only one that can be the answer is parsed. */
        static const char mark[] = "\"globalDefault\"";
        if (!memmem(state.content, state.content_len, mark, sizeof(mark) - 1))
            continue;
        json_t *class = object_parse(call->server, &state, NULL);
        bool better = json_bool_at(class, "globalDefault") &&
                      (!found || json_int_or(0, class, "value") < json_int_or(0, found, "value"));
        json_decref(better ? found : class);
        found = better ? class : found;
    }
    ops->iter_end(iter);
    return found;
}

/* The class that the pod names, or the default one. *out may stay NULL: there is none. */
static int find_class(struct api_call *call, const json_t *pod, json_t **out)
{
    const char *name = json_str_or_empty(pod, "spec", "priorityClassName");
    struct state_object state;
    if (!*name) {
        *out = default_class(call);
        return 0;
    }
    int rc = call_find(call, class_kind(), "", name, &state);
    if (rc == ERR_NOT_FOUND)
        return call_forbidden(call, admission_name(pod), "no PriorityClass with name %s was found", name);
    if (rc)
        return rc;
    *out = object_parse(call->server, &state, &call->err);
    return *out ? 0 : call->err.code;
}

int admission_priority(struct api_call *call, json_t *pod)
{
    json_auto_t *class = NULL;
    int rc = find_class(call, pod, &class);
    if (rc)
        return rc;
    json_t *spec = json_object_get(pod, "spec");
    const char *name = admission_name(pod);
    const int64_t priority = json_int_or(0, class, "value");
    const json_t *given = json_object_get(spec, "priority");
    if (json_is_integer(given) && json_integer_value(given) != priority)
        return call_forbidden(
            call, name,
            "the integer value of priority (%lld) must not be provided in pod spec; priority "
            "admission controller computed %lld from the given PriorityClass name",
            (long long)json_integer_value(given), (long long)priority);
    const char *policy = class ? json_str_or_empty(class, "preemptionPolicy") : "PreemptLowerPriority";
    const char *own = json_str_or_empty(spec, "preemptionPolicy");
    if (*own && *policy && strcmp(own, policy) != 0)
        return call_forbidden(call, name,
                              "the string value of PreemptionPolicy (%s) must not be provided in pod spec; "
                              "priority admission controller computed %s from the given PriorityClass name",
                              own, policy);
    if (class)
        json_set_str(spec, "priorityClassName", json_str_or_empty(class, "metadata", "name"));
    json_set_int(spec, "priority", priority);
    if (*policy)
        json_set_str(spec, "preemptionPolicy", policy);
    return 0;
}

int admission_priority_class(struct api_call *call, json_t *class)
{
    if (!json_bool_at(class, "globalDefault"))
        return 0;
    const char *name = json_str_or_empty(class, "metadata", "name");
    json_auto_t *other = default_class(call);
    const char *taken = json_str_or_empty(other, "metadata", "name");
    if (!other || (call->has_live && !strcmp(taken, name)))
        return 0;
    return call_forbidden(call, name,
                          "PriorityClass %s is already marked as default. Only one default can exist", taken);
}
