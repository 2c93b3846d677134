/* CustomResourceDefinitions get their names when they are written; one that goes takes no new objects. */
#include "admission/admission.h"

#include "call/custom_kinds.h"
#include "object/arrange.h"
#include "object/crd.h"
#include "object/crd_status.h"

int admission_definition(struct api_call *call, json_t *definition)
{
    custom_kinds_await(call->server, NULL, NULL); /* with the names of one that was written just before */
    kind_set_auto const struct kind_set *kinds = kinds_now(call->server->kinds);
    crd_status_update(definition, kinds, call->now_us);
    arrange_members(schema_field_by_name(call->kind->message, "status")->message,
                    json_object_get(definition, "status"));
    return 0;
}

int admission_custom(struct api_call *call, json_t *object)
{
    const struct crd_version *custom = call->kind->custom;
    if (custom && call->kind->hidden)
        return err_set(&call->err, ERR_UNAVAILABLE, "%s is not served in version %s", custom->crd->name,
                       call->kind->version);
    if (custom && atomic_load(&custom->crd->terminating))
        return call_forbidden(call, admission_name(object),
                              "create not allowed while custom resource definition is terminating");
    return 0;
}
