/*
 * OwnerReferencesPermissionEnforcement admission. An owner can have an object deleted, so changing the owners
 * takes the right to delete it. blockOwnerDeletion delays the owner's deletion as a finalizer does, so it
 * takes the right to update the owner's finalizers.
 */
#include "admission/plugins.h"

#include "admission/admission.h"
#include "client/kube.h"

#include <string.h>

static bool may(struct api_call *call, const char *verb, const struct schema_kind *kind,
                const char *subresource, const char *name)
{
    const struct rbac_attributes right = {.verb = verb,
                                          .group = kind->group,
                                          .resource = kind->plural,
                                          .subresource = subresource,
                                          .namespace = kind->namespaced ? call->request->namespace : "",
                                          .name = name};
    struct err refusal;
    return !api_authorize(call->server, &call->request->user, &right, &refusal);
}

static bool blocked_before(const json_t *old_owners, const json_t *owner)
{
    size_t i;
    const json_t *old;
    json_array_foreach(old_owners, i, old)
    {
        if (json_equal(json_at(old, "uid"), json_at(owner, "uid")))
            return json_bool_at(old, "blockOwnerDeletion");
    }
    return false;
}

static int check_blocking(struct api_call *call, const json_t *object, const json_t *owner)
{
    static const struct schema_kind any = {.group = "*", .plural = "*"};
    const char *version = json_str_or_empty(owner, "apiVersion"), *name = json_str_or_empty(owner, "kind");
    const struct schema_kind *kind = kind_set_by_api_version(call->kinds, version, name);
    if (may(call, "update", kind ?: &any, "finalizers", json_str_or_empty(owner, "name")))
        return 0;
    if (!kind)
        return call_forbidden(call, admission_name(object),
                              "cannot set blockOwnerDeletion in this case because cannot find RESTMapping "
                              "for APIVersion %s Kind %s",
                              version, name);
    return call_forbidden(call, admission_name(object),
                          "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't "
                          "set finalizers on");
}

int admission_owner_references(struct api_call *call, json_t *object)
{
    const json_t *owners = json_at(object, "metadata", "ownerReferences"), *owner;
    const json_t *old = json_at(call->admission.old, "metadata", "ownerReferences");
    if ((!json_array_size(owners) && !json_array_size(old)) || json_equal(owners, old))
        return 0;
    if (call->admission.operation == ADMISSION_UPDATE &&
        !may(call, "delete", call->kind, call->admission.subresource, kube_name(object)))
        return call_forbidden(call, admission_name(object),
                              "cannot set an ownerRef on a resource you can't delete");
    size_t i;
    json_array_foreach(owners, i, owner)
    {
        if (json_bool_at(owner, "blockOwnerDeletion") && !blocked_before(old, owner) &&
            check_blocking(call, object, owner))
            return call->err.code;
    }
    return 0;
}
