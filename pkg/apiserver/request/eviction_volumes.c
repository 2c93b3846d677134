/* See eviction_volumes.h. */
#include "request/eviction_volumes.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/object_bytes.h"
#include "object/registry.h"
#include "object/storage.h"

static json_t *read_claim(struct api_call *call, const char *name)
{
    const struct schema_kind *claims = registry_by_resource("", "v1", "persistentvolumeclaims");
    struct state_object state;
    return call_find(call, claims, call->request->namespace, name, &state)
               ? NULL
               : object_parse(call->server, &state, &(struct err){0});
}

/* The pods of a shared volume do not wait for its move. */
static const json_t *obstacle_of(const json_t *claim)
{
    const json_t *condition = kube_condition(claim, STORAGE_MIRRORED_CONDITION);
    const char *reason = json_str_or_empty(condition, "reason");
    bool waits = !strcmp(reason, STORAGE_MIRROR_RESYNCING) || !strcmp(reason, STORAGE_MIRROR_VERIFYING);
    return waits && !storage_is_for_many(claim) ? condition : NULL;
}

int eviction_check_volumes(struct api_call *call)
{
    const json_t *pod = call->live, *volume;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool is_ephemeral;
        mem_auto char *name = storage_pod_claim(pod, volume, &is_ephemeral);
        if (!name || is_ephemeral)
            continue;
        json_auto_t *claim = read_claim(call, name);
        const json_t *obstacle = obstacle_of(claim);
        json_auto_t *node =
            obstacle ? admission_move_node(call, json_str_or_empty(pod, "spec", "nodeName")) : NULL;
        if (json_bool_at(node, "spec", "unschedulable"))
            return err_set(&call->err, ERR_TOO_MANY, "Cannot evict the pod until its claim %s can move. %s.",
                           name, json_str_or_empty(obstacle, "message"));
    }
    return 0;
}
