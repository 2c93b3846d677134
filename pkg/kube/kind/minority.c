/* See minority.h. */
#include "kind/minority.h"

#include "codec/json.h"

#include <string.h>

#define OUT_OF_SERVICE "node.kubernetes.io/out-of-service"

static bool is_core(const struct schema_kind *kind, const char *plural)
{
    return !*kind->group && !strcmp(kind->plural, plural);
}

const char *minority_tied_namespace(const struct schema_kind *kind, const json_t *object)
{
    if (kind->opens_namespace)
        return json_str(object, "metadata", "name");
    return is_core(kind, "persistentvolumes") ? json_str(object, "spec", "claimRef", "namespace") : NULL;
}

bool minority_may_recover(const struct schema_kind *kind)
{
    return is_core(kind, "nodes");
}

/* A copy without those taints, and without what the server changes along with them. */
static json_t *without_out_of_service(const json_t *node, bool *had)
{
    static const char *const derived[] = {"resourceVersion", "managedFields", "generation"};
    json_t *copy = json_deep_copy(node), *spec = json_object_ensure(copy, "spec");
    json_t *taints = json_array_ensure(spec, "taints");
    for (size_t i = json_array_size(taints); i-- > 0;) {
        if (strcmp(json_str_or_empty(json_array_get(taints, i), "key"), OUT_OF_SERVICE) != 0)
            continue;
        json_array_remove(taints, i);
        *had = true;
    }
    for (size_t i = 0; i < sizeof(derived) / sizeof(*derived); i++)
        json_object_del(json_object_get(copy, "metadata"), derived[i]);
    return copy;
}

bool minority_recovers(const struct schema_kind *kind, const struct kind_change *change)
{
    if (!minority_may_recover(kind) || !change->after || change->deletes)
        return false;
    bool had = false;
    json_auto_t *after = without_out_of_service(change->after, &had);
    if (!change->before)
        return had;
    json_auto_t *before = without_out_of_service(change->before, &had);
    return had && json_equal(before, after);
}

static bool is_ready(const json_t *pod)
{
    size_t i;
    json_t *condition;
    json_array_foreach(json_at(pod, "status", "conditions"), i, condition)
    {
        if (!strcmp(json_str_or_empty(condition, "type"), "Ready"))
            return !strcmp(json_str_or_empty(condition, "status"), "True");
    }
    return false;
}

bool minority_observes(const struct schema_kind *kind, const struct kind_change *change)
{
    if (is_core(kind, "pods"))
        return !strcmp(change->subresource, "status") && is_ready(change->before) && !is_ready(change->after);
    if (is_core(kind, "nodes"))
        return !change->deletes;
    return kind->after_partition == SCHEMA_AFTER_DERIVED || kind->after_partition == SCHEMA_AFTER_RECORD;
}

bool minority_is_heartbeat(const struct schema_kind *kind, const char *namespace)
{
    return kind_rules(kind)->renewal && !strcmp(namespace, "kube-node-lease");
}

const char *minority_lease_holder(const json_t *lease)
{
    return json_str_or_empty(lease, "spec", "holderIdentity");
}
