/* See admission_pod_status.h. */
#include "admission/admission_pod_status.h"

#include "context/agent_identity.h"
#include "kind/pod_update.h"
#include "object/encoding/arrange.h"

static bool is_katena(const struct api_call *call)
{
    return call->request->in_process || agent_name(&call->request->user);
}

/* The kubelets of agents up to 0.11.0 merge their addresses into the stored ones. */
int admission_pod_status(struct api_call *call, json_t *pod)
{
    pod_update_complete_status(pod, call->live, is_katena(call));
    arrange_members(schema_field_by_name(call->kind->message, "status")->message,
                    json_object_get(pod, "status"));
    return 0;
}

/* katena's kubelet runs a terminated container again in more cases than the restart policy says: when it has
 * stopped the container itself, when the image changes, and in a new sandbox. A merge may also have left it a
 * status from another node. */
int admission_pod_status_valid(struct api_call *call, json_t *pod)
{
    struct field_errors errors = {0};
    if (!is_katena(call))
        pod_update_check_report(&errors, pod, call->live);
    int rc = errors.count ? call_invalid(call, &errors, call->kind, call->request->name) : 0;
    field_errors_free(&errors);
    return rc;
}
