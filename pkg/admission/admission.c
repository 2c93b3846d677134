/*
 * Admission: who has a say about an object on its way into the chain, and when. The steps themselves are in
 * admission_*.c, or beside what they belong to.
 */
#include "admission/admission.h"
#include "admission/allocate.h"

#define RBAC "rbac.authorization.k8s.io"
#define BOTH (ADMISSION_CREATE | ADMISSION_UPDATE)

/* In this order. */
static const struct {
    unsigned phases;
    const char *group, *resource; /* resource NULL: all kinds */
    int (*step)(struct api_call *call, json_t *object);
} steps[] = {
    {ADMISSION_CREATE, "", NULL, admission_namespace},
    {ADMISSION_CREATE, "", "pods", admission_limits},
    {ADMISSION_CREATE, "", "pods", admission_service_account},
    {ADMISSION_CREATE, "", "pods", admission_pod},
    {ADMISSION_UPDATE, "", "pods", admission_pod_update},
    {ADMISSION_CREATE, "", "nodes", admission_node},
    {ADMISSION_CREATE, "", "persistentvolumes", admission_volume},
    {ADMISSION_CREATE, "storage.k8s.io", "volumeattributesclasses", admission_attributes_class},
    {ADMISSION_CREATE, "", "persistentvolumeclaims", admission_claim},
    {ADMISSION_UPDATE, "", "persistentvolumeclaims", admission_claim_size},
    {ADMISSION_CREATE, "networking.k8s.io", "ingresses", admission_ingress},
    {BOTH, "scheduling.k8s.io", "priorityclasses", admission_priority_class},
    {BOTH, RBAC, "roles", admission_role},
    {BOTH, RBAC, "clusterroles", admission_role},
    {BOTH, RBAC, "rolebindings", admission_role_binding},
    {BOTH, RBAC, "clusterrolebindings", admission_role_binding},
    {ADMISSION_ALLOCATE, "", "services", allocate_service},
    {ADMISSION_MADE, "", "pods", admission_pod_direct},
    {ADMISSION_MADE | ADMISSION_UPDATE, "", "secrets", admission_join_token},
    {ADMISSION_VALID, "", "pods", admission_limits_valid},
    {ADMISSION_VALID, "", "persistentvolumeclaims", admission_limits_claim},
    {ADMISSION_VALID, "", "namespaces", admission_security_namespace},
    {ADMISSION_VALID, "", "pods", admission_security_pod},
    {ADMISSION_VALID, "", NULL, admission_security_template},
    {ADMISSION_VALID, "", NULL, admission_quota},
};

const char *admission_name(const json_t *object)
{
    const char *name = json_str_or_empty(object, "metadata", "name");
    const char *base = json_str_or_empty(object, "metadata", "generateName");
    return *name ? name : *base ? base : "Unknown";
}

int admission_run(struct api_call *call, enum admission_phase phase, json_t *object)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(steps) / sizeof(*steps); i++)
        if ((steps[i].phases & phase) &&
            (!steps[i].resource ||
             (!strcmp(steps[i].resource, call->kind->plural) && !strcmp(steps[i].group, call->kind->group))))
            rc = steps[i].step(call, object);
    return rc;
}
