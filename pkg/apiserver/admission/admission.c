/*
 * The admission chain: which admission steps run for a write, and in which order. The steps themselves are in
 * admission_*.c, or next to the feature that they belong to.
 */
#include "admission/admission.h"
#include "admission/admission_links.h"
#include "admission/admission_pod_status.h"
#include "admission/admission_rebind.h"
#include "admission/agent_scope.h"
#include "admission/allocate.h"
#include "admission/jobs.h"
#include "admission/kubelets.h"
#include "admission/match.h"
#include "admission/plugins.h"
#include "client/kube.h"
#include "object/custom/crd.h"
#include "object/dra.h"

#define RBAC "rbac.authorization.k8s.io"
#define CERTIFICATES "certificates.k8s.io"

enum { FILL = ADMISSION_FILL, MUTATE, ALLOCATE, MADE, VALIDATE };
enum {
    CREATE = ADMISSION_CREATE,
    UPDATE = ADMISSION_UPDATE,
    DELETE = ADMISSION_DELETE,
    CONNECT = ADMISSION_CONNECT,
    ALL = CREATE | UPDATE | DELETE | CONNECT,
};

/*
 * In this order. A resource is named as in the rules of webhooks: "pods", "pods/status", with a star for any,
 * in whichever group. "pods+" is the object and its parts but status. Only a name with a slash is for
 * actions.
 */
static const struct step {
    unsigned stage, operations;
    const char *group, *resource;
    int (*run)(struct api_call *call, json_t *object);
} steps[] = {
    {FILL, CREATE, "", "*", admission_namespace},
    {FILL, CREATE, "", "*", admission_custom},
    {FILL, CREATE | UPDATE, "", "*/*", admission_agent_size},
    {FILL, UPDATE, "", "pods/status", admission_pod_status},
    {FILL, ALL, "", "pods/*", admission_kubelet_pod},
    {FILL, ALL, "", "persistentvolumeclaims/*", admission_kubelet_claim},
    {FILL, CREATE | UPDATE, "", "nodes/*", admission_kubelet_node},
    {FILL, DELETE, "", "nodes", admission_kubelet_name},
    {FILL, CREATE, "", "serviceaccounts/token", admission_kubelet_token},
    {FILL, CREATE, CERTIFICATES, "certificatesigningrequests", admission_kubelet_request},
    {FILL, ALL, "coordination.k8s.io", "leases", admission_kubelet_lease},
    {FILL, CREATE, CERTIFICATES, "podcertificaterequests", admission_agent_finalizers},
    {FILL, ALL, DRA_GROUP, "resourceslices", admission_kubelet_slice},
    {FILL, ALL, "storage.k8s.io", "csinodes", admission_kubelet_name},
    {FILL, CREATE | UPDATE, "", "events", admission_agent_finalizers},
    {FILL, CREATE | UPDATE, "", "pods", admission_agent_finalizers},
    {FILL, CREATE | UPDATE, "coordination.k8s.io", "leases", admission_agent_finalizers},
    {FILL, CREATE | UPDATE, DRA_GROUP, "resourceslices", admission_agent_finalizers},
    {FILL, CREATE | UPDATE, "storage.k8s.io", "csinodes", admission_agent_finalizers},
    {FILL, CREATE | UPDATE, "", "events", admission_agent_event},
    {FILL, CREATE | UPDATE, "", "nodes/*", admission_agent_node},
    {FILL, ALL, "", "persistentvolumes", admission_agent_volume},
    {FILL, UPDATE, "", "persistentvolumeclaims/status", admission_agent_claim_status},
    {FILL, UPDATE, "katena.io", "claimsnapshots/*", admission_agent_snapshot_status},
    {FILL, CREATE | UPDATE, "", "pods/*", admission_agent_pod},
    {FILL, CREATE, "", "pods", admission_limits},
    {FILL, CREATE, "", "pods", admission_service_account},
    {FILL, CREATE, "", "pods", admission_pod},
    {FILL, UPDATE, "", "pods", admission_pod_update},
    {FILL, CREATE, "", "nodes", admission_node},
    {FILL, CREATE, "", "persistentvolumes", admission_volume},
    {FILL, UPDATE, "", "persistentvolumes", admission_volume_conversion},
    {FILL, UPDATE, "storage.k8s.io", "storageclasses", admission_storage_class},
    {FILL, CREATE, "storage.k8s.io", "volumeattributesclasses", admission_attributes_class},
    {FILL, CREATE, "", "persistentvolumeclaims", admission_claim},
    {FILL, CREATE, "networking.k8s.io", "ingresses", admission_ingress},

    {MUTATE, ALL, "", "*/*", admission_mutate},
    {MUTATE, CREATE, "", "pods", admission_pod_final},
    {MUTATE, CREATE | UPDATE, "", "pods+", admission_always_pull},
    {MUTATE, CREATE, "batch", "jobs", admission_job_uid},
    {MUTATE, UPDATE, "", "persistentvolumeclaims", admission_claim_size},
    {MUTATE, CREATE | UPDATE, DRA_GROUP, "devicetaintrules", admission_device_taint_rule},
    {MUTATE, CREATE | UPDATE, DRA_GROUP, "resourceslices", admission_device_taints},
    {MUTATE, CREATE | UPDATE, "scheduling.k8s.io", "priorityclasses", admission_priority_class},
    {MUTATE, CREATE | UPDATE, RBAC, "roles", admission_role},
    {MUTATE, CREATE | UPDATE, RBAC, "clusterroles", admission_role},
    {MUTATE, CREATE | UPDATE, RBAC, "rolebindings", admission_role_binding},
    {MUTATE, CREATE | UPDATE, RBAC, "clusterrolebindings", admission_role_binding},
    {MUTATE, UPDATE, "", "secrets", admission_join_token},
    {MUTATE, UPDATE, CRD_GROUP, CRD_RESOURCE, admission_definition},
    {MUTATE, CREATE, CERTIFICATES, "certificatesigningrequests", admission_certificate_new},
    {MUTATE, UPDATE, CERTIFICATES, "certificatesigningrequests/approval", admission_certificate_approval},
    {MUTATE, UPDATE, CERTIFICATES, "certificatesigningrequests/status", admission_certificate_status},

    {ALLOCATE, CREATE | UPDATE, "", "services", allocate_service},
    {ALLOCATE, CREATE | UPDATE, "katena.io", "oracles", admission_oracle_agents},
    {ALLOCATE, CREATE | UPDATE, "katena.io", "oracles", admission_author},
    {ALLOCATE, CREATE | UPDATE, "katena.io", "serviceobjectives", admission_author},

    {MADE, CREATE, "", "pods", admission_pod_direct},
    {MADE, CREATE, "", "secrets", admission_join_token},
    {MADE, CREATE, CRD_GROUP, CRD_RESOURCE, admission_definition},

    {VALIDATE, CREATE, CRD_GROUP, CRD_RESOURCE, admission_definition_scope},
    {VALIDATE, CREATE | UPDATE, "", "events", admission_event_rate},
    {VALIDATE, CREATE | UPDATE, "", "services", admission_external_ips},
    {VALIDATE, UPDATE, "", "pods/status", admission_pod_status_valid},
    {VALIDATE, CREATE | UPDATE, "", "pods+", admission_limits_valid},
    {VALIDATE, CREATE | UPDATE, "", "persistentvolumeclaims", admission_limits_claim},
    {VALIDATE, CREATE | UPDATE, "", "persistentvolumes", admission_volume_cow},
    {VALIDATE, CREATE | UPDATE, "", "persistentvolumes", admission_rebind_request},
    {VALIDATE, UPDATE, "", "persistentvolumeclaims", admission_rebind_claim},
    {VALIDATE, CREATE, "", "persistentvolumeclaims", admission_claim_source},
    {VALIDATE, CREATE | UPDATE, "katena.io", "claimsnapshots", admission_source_finalizer},
    {VALIDATE, CREATE, "katena.io", "claimsnapshots", admission_snapshot},
    {VALIDATE, CREATE, "katena.io", "claimsnapshots", admission_agent_snapshot},
    {VALIDATE, CREATE | UPDATE, CERTIFICATES, "clustertrustbundles", admission_trust_bundle_attest},
    {VALIDATE, CREATE | UPDATE, CERTIFICATES, "clustertrustbundles", admission_trust_bundle},
    {VALIDATE, ALL, CERTIFICATES, "podcertificaterequests/*", admission_kubelet_certificate},
    {VALIDATE, CREATE, CERTIFICATES, "podcertificaterequests", admission_pod_certificate_request},
    {VALIDATE, UPDATE, CERTIFICATES, "podcertificaterequests/status", admission_pod_certificate_status},
    {VALIDATE, CREATE, DRA_GROUP, "resourceclaims", admission_device_requests},
    {VALIDATE, CREATE, DRA_GROUP, "resourceclaimtemplates", admission_device_requests},
    {VALIDATE, CREATE, DRA_GROUP, "resourceclaims", admission_device_features},
    {VALIDATE, CREATE, DRA_GROUP, "resourceclaimtemplates", admission_device_features},
    {VALIDATE, CREATE | UPDATE, DRA_GROUP, "resourceslices", admission_device_features},
    {VALIDATE, CREATE, DRA_GROUP, "devicetaintrules", admission_served_by_all},
    {VALIDATE, UPDATE, DRA_GROUP, "resourceclaims/status", admission_device_results},
    {VALIDATE, CREATE | UPDATE, "autoscaling", "horizontalpodautoscalers", admission_autoscaler_zero},
    {VALIDATE, CREATE | UPDATE, "apps", "deployments", admission_sleep},
    {VALIDATE, CREATE | UPDATE, "apps", "statefulsets", admission_sleep},
    {VALIDATE, UPDATE, "", "secrets", admission_helm_record},
    {VALIDATE, UPDATE, "", "configmaps", admission_helm_record},
    {VALIDATE, CREATE | UPDATE | DELETE, "", "*", admission_helm_object},
    {VALIDATE, CREATE | UPDATE, "katena.io", "clusterlinks", admission_cluster_link},
    {VALIDATE, CREATE | UPDATE, "katena.io", "linkexports", admission_link_export},
    {VALIDATE, CREATE | UPDATE, "katena.io", "linksubscriptions", admission_link_subscription},
    {VALIDATE, CREATE, "katena.io", "moves", admission_move},
    {VALIDATE, CREATE | UPDATE, "katena.io", "movepolicies", admission_move_policy},
    {VALIDATE, CREATE, "katena.io", "dnszones", admission_dns_zone},
    {VALIDATE, CREATE | UPDATE, "katena.io", "oracles", admission_oracle},
    {VALIDATE, UPDATE, "katena.io", "oracles/status", admission_witnessed_status},
    {VALIDATE, CREATE | UPDATE, "katena.io", "serviceobjectives", admission_objective},
    {VALIDATE, UPDATE, "katena.io", "serviceobjectives/status", admission_witnessed_status},
    {VALIDATE, CREATE | UPDATE, "katena.io", "pricelists", admission_price_list},
    {VALIDATE, CREATE | UPDATE, "", "namespaces/*", admission_owner},
    {VALIDATE, CREATE | UPDATE, "", "nodes/*", admission_owner},
    {VALIDATE, UPDATE, "", "nodes/*", admission_node_billing},
    {VALIDATE, CREATE | UPDATE, "", "nodes/*", admission_agent_registration},
    {VALIDATE, DELETE, "", "nodes", admission_node_deletion},
    {VALIDATE, CREATE, "", "pods", admission_funds_pod},
    {VALIDATE, UPDATE, "", "pods/resize", admission_funds_pod},
    {VALIDATE, CREATE, "batch", "jobs", admission_funds},
    {VALIDATE, CREATE | UPDATE, "", "*", admission_funds_workload},
    {VALIDATE, UPDATE, "", "*/scale", admission_funds_scale},
    {VALIDATE, CREATE | UPDATE, "", "persistentvolumeclaims", admission_funds_claim},
    {VALIDATE, CREATE | UPDATE, "", "namespaces", admission_security_namespace},
    {VALIDATE, CREATE | UPDATE, "", "pods+", admission_security_pod},
    {VALIDATE, CREATE | UPDATE, "", "*+", admission_security_template},
    {VALIDATE, CREATE | UPDATE, ADMISSION_GROUP, "validatingadmissionpolicies", admission_policy_param_kind},
    {VALIDATE, CREATE | UPDATE, ADMISSION_GROUP, "validatingadmissionpolicybindings",
     admission_policy_param_ref},
    {VALIDATE, CREATE | UPDATE, ADMISSION_GROUP, "mutatingadmissionpolicies", admission_policy_param_kind},
    {VALIDATE, CREATE | UPDATE, ADMISSION_GROUP, "mutatingadmissionpolicybindings",
     admission_policy_param_ref},
    {VALIDATE, CREATE, ADMISSION_GROUP, "mutatingadmissionpolicybindings", admission_served_by_all},
    {VALIDATE, CREATE | UPDATE, "", "serviceaccounts", admission_account_policy},
    {VALIDATE, CREATE | UPDATE, "", "*+", admission_owner_references},
    {VALIDATE, ALL, "", "*/*", admission_policies},
    {VALIDATE, ALL, "", "*/*", admission_webhooks_validate},
    {VALIDATE, CREATE | UPDATE, "", "*+", admission_quota},
};

const char *admission_name(const json_t *object)
{
    const char *name = json_str_or_empty(object, "metadata", "name");
    const char *base = json_str_or_empty(object, "metadata", "generateName");
    return *name ? name : *base ? base : "Unknown";
}

static bool concerns(const struct step *step, const struct api_call *call)
{
    const char *name = step->resource, *plural = call->kind->plural,
               *subresource = call->admission.subresource;
    if (*name != '*' && *name != *plural) /* as for most steps of each write */
        return false;
    size_t len = strcspn(name, "/+");
    if (*name != '*' &&
        (strncmp(name, plural, len) != 0 || plural[len] || strcmp(step->group, call->kind->group) != 0))
        return false;
    if (name[len] == '/')
        return match_resource(name, plural, subresource);
    return !call->admission.action && (name[len] ? strcmp(subresource, "status") != 0 : !*subresource);
}

int admission_run(struct api_call *call, enum admission_stage stage, json_t *object)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(steps) / sizeof(*steps); i++)
        if (steps[i].stage == stage && (steps[i].operations & call->admission.operation) &&
            concerns(&steps[i], call) && admission_step_is_on(steps[i].run))
            rc = steps[i].run(call, object);
    return call_check_left(call) ?: rc;
}

int admission_begin(struct api_call *call, struct call_admission about, json_t *object)
{
    call->admission = about;
    int rc = admission_run(call, ADMISSION_FILL, object);
    return rc ? rc : admission_run(call, ADMISSION_MUTATE, object);
}

int admission_of_deletion(struct api_call *call, json_t *options)
{
    struct call_admission about = {
        .operation = ADMISSION_DELETE, .subresource = "", .old = call->live, .options = options};
    int rc = admission_begin(call, about, NULL);
    return rc ? rc : admission_run(call, ADMISSION_VALIDATE, NULL);
}

int admission_of_action(struct api_call *call, enum admission_operation operation, json_t *sent, json_t *old)
{
    struct call_admission about = {
        .operation = operation, .subresource = call->request->subresource, .old = old, .action = true};
    if (operation == ADMISSION_CREATE && call->kind->namespaced && !*kube_namespace(sent))
        json_set_str(json_object_ensure(sent, "metadata"), "namespace", call->request->namespace);
    int rc = admission_begin(call, about, sent);
    return rc ? rc : admission_run(call, ADMISSION_VALIDATE, sent);
}

bool admission_would_refuse(struct api_call *call, json_t *object)
{
    static const struct step policies[] = {
        {VALIDATE, CREATE, "", "pods", admission_limits_anew},
        {VALIDATE, CREATE | UPDATE, "", "persistentvolumeclaims", admission_limits_anew},
        {VALIDATE, CREATE | UPDATE, "", "pods", admission_security_pod},
        {VALIDATE, CREATE | UPDATE, "", "*", admission_policies},
    };
    int rc = 0;
    free(call->message);
    call->message = NULL;
    for (size_t i = 0; !rc && i < sizeof(policies) / sizeof(*policies); i++)
        if ((policies[i].operations & call->admission.operation) && concerns(&policies[i], call) &&
            admission_step_is_on(policies[i].run))
            rc = policies[i].run(call, object);
    return rc == ERR_FORBIDDEN || rc == ERR_INVALID || rc == ERR_TOO_LARGE;
}
