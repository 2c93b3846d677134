/* LimitRanger admission: applies each LimitRange of the namespace, in the order of their names. */
#include "admission/admission.h"

#include "admission/limits.h"
#include "client/kube.h"
#include "object/registry.h"

static int find_ranges(struct api_call *call)
{
    return call_find_all(call, registry_by_resource("", "v1", "limitranges"), &call->limit_ranges);
}

int admission_limits(struct api_call *call, json_t *pod)
{
    int rc = call->limit_ranges ? 0 : find_ranges(call);
    size_t i;
    const json_t *range;
    json_array_foreach(call->limit_ranges, i, range) limits_complete(range, pod);
    return rc;
}

int admission_limits_valid(struct api_call *call, json_t *object)
{
    int rc = !strcmp(call->request->subresource, "resize") ? find_ranges(call) : 0;
    size_t i;
    const json_t *range;
    json_array_foreach(call->limit_ranges, i, range)
    {
        buf_auto struct buf why = BUF_INIT;
        limits_check(&why, range, call->kind->plural, object);
        if (why.len)
            return call_forbidden(call, admission_name(object), "%s", buf_str(&why));
    }
    return rc;
}

int admission_limits_claim(struct api_call *call, json_t *claim)
{
    /* Its finalizers have to go, whatever the bounds are by now. */
    int rc = kube_deleting(call->live) ? 0 : find_ranges(call);
    return rc ? rc : admission_limits_valid(call, claim);
}

int admission_limits_anew(struct api_call *call, json_t *object)
{
    int rc = call->limit_ranges ? 0 : find_ranges(call);
    return rc ? rc : admission_limits_valid(call, object);
}
