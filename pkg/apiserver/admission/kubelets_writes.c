/* See kubelets.h. */
#include "admission/kubelets.h"

#include "admission/agent_value_plan.h"
#include "admission/agent_relations.h"
#include "client/kube.h"
#include "helpers/certificates.h"
#include "context/agent_identity.h"
#include "object/registry.h"
#include "pki/csr.h"

/* NULL: the writer is not confined. */
static const char *writer(const struct api_call *call)
{
    const struct api_request *request = call->request;
    return agent_name(&request->user) ?: request->in_process ? NULL : kubelet_node(&request->user);
}

static int refuse(struct api_call *call, const json_t *object, const char *what, const char *detail)
{
    return call_forbidden(call, kube_name(object), "node \"%s\" is not allowed to %s %s", writer(call), what,
                          detail);
}

static bool changes(const struct api_call *call, const json_t *object, const char *part, const char *member)
{
    return !kube_equal(json_at(object, part, member), json_at(call->live, part, member));
}

/* A label or an annotation that is guarded, and is set, changed or taken away; NULL: none. */
static const char *changed_key(const struct api_call *call, const json_t *object, const char *map,
                               bool (*guarded)(const char *key))
{
    json_t *sides[] = {json_at(object, "metadata", map), json_at(call->live, "metadata", map)}, *value;
    const char *key;
    for (int side = 0; side < 2; side++) {
        json_object_foreach(sides[side], key, value)
        {
            if (guarded(key) && !json_equal(value, json_object_get(sides[!side], key)))
                return key;
        }
    }
    return NULL;
}

/* Whether the prefix of a key is a domain, or below it. */
static bool is_of(const char *key, const char *domain)
{
    size_t prefix = strcspn(key, "/"), len = strlen(domain);
    return key[prefix] && prefix >= len && !strncmp(key + prefix - len, domain, len) &&
           (prefix == len || key[prefix - len - 1] == '.');
}

static bool is_katenas(const char *key)
{
    return is_of(key, "katena.io");
}

/* Labels by which a node could draw pods that are not meant for it. */
static bool is_trusted_label(const char *key)
{
    static const char *const own[] = {"kubernetes.io/hostname",
                                      "kubernetes.io/arch",
                                      "kubernetes.io/os",
                                      "beta.kubernetes.io/arch",
                                      "beta.kubernetes.io/os",
                                      "beta.kubernetes.io/instance-type",
                                      "topology.kubernetes.io/region",
                                      "topology.kubernetes.io/zone",
                                      "failure-domain.beta.kubernetes.io/region",
                                      "failure-domain.beta.kubernetes.io/zone",
                                      NULL};
    if (schema_has_text(own, key) || is_of(key, "kubelet.kubernetes.io") || is_of(key, "node.kubernetes.io"))
        return false;
    return is_of(key, "kubernetes.io") || is_of(key, "k8s.io") || is_katenas(key);
}

static bool is_mirror_mark(const char *key)
{
    return !strcmp(key, KUBELET_MIRROR);
}

static bool is_any(const char *key)
{
    return key;
}

int admission_kubelet_name(struct api_call *call, json_t *object)
{
    const json_t *about = object ?: call->live;
    if (!writer(call) || !strcmp(kube_name(about), writer(call)))
        return 0;
    return refuse(call, about, "modify", "an object that is named after another node");
}

int admission_kubelet_lease(struct api_call *call, json_t *lease)
{
    if (writer(call) && strcmp(call->request->namespace, "kube-node-lease") != 0)
        return refuse(call, lease ?: call->live, "modify leases", "outside of kube-node-lease");
    return admission_kubelet_name(call, lease);
}

int admission_kubelet_slice(struct api_call *call, json_t *slice)
{
    const json_t *about = call->live ?: slice;
    if (!writer(call) || !strcmp(json_str_or_empty(about, "spec", "nodeName"), writer(call)))
        return 0;
    return refuse(call, about, "write slices", "whose spec.nodeName is another node");
}

int admission_kubelet_request(struct api_call *call, json_t *request)
{
    static const char *const signers[] = {"kubernetes.io/kube-apiserver-client-kubelet",
                                          "kubernetes.io/kubelet-serving", NULL};
    struct err err;
    if (!writer(call) || !schema_has_text(signers, json_str_or_empty(request, "spec", "signerName")))
        return 0;
    json_auto_t *subject = csr_subject(json_str_or_empty(request, "spec", "request"), &err);
    if (!strcmp(json_str_or_empty(subject, "user"), call->request->user.name))
        return 0;
    return call_forbidden(call, kube_name(request), "can only create a node CSR with CN=%s",
                          call->request->user.name);
}

int admission_kubelet_node(struct api_call *call, json_t *node)
{
    if (!writer(call) || agent_name(&call->request->user)) /* see admission_agent_node */
        return 0;
    const char *key = changed_key(call, node, "labels", is_trusted_label)
                          ?: changed_key(call, node, "annotations", is_katenas);
    if (key)
        return refuse(call, node, "modify", key);
    /* Other nodes would route these addresses to it. */
    if (changes(call, node, "spec", "podCIDR") || changes(call, node, "spec", "podCIDRs"))
        return refuse(call, node, "modify", "podCIDR");
    if (json_at(node, "spec", "configSource") && changes(call, node, "spec", "configSource"))
        return refuse(call, node, "modify", "configSource");
    if (call->live && changes(call, node, "spec", "taints"))
        return refuse(call, node, "modify", "taints");
    if (call->live && changes(call, node, "metadata", "ownerReferences"))
        return refuse(call, node, "modify", "ownerReferences");
    return admission_kubelet_name(call, node);
}

/* A claim without what a node says when it has grown a volume. The caller owns it. */
static json_t *without_growth(const json_t *claim)
{
    static const char *const members[] = {"capacity", "conditions", "allocatedResources",
                                          "allocatedResourceStatuses"};
    json_t *rest = json_deep_copy(claim);
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        json_object_del(json_at(rest, "status"), members[i]);
    json_object_del(json_at(rest, "metadata"), "managedFields");
    json_object_del(json_at(rest, "metadata"), "resourceVersion");
    return rest;
}

int admission_kubelet_claim(struct api_call *call, json_t *claim)
{
    if (!writer(call) ||
        (agent_name(&call->request->user) && agent_only_refuses(claim, call->live, writer(call))))
        return 0;
    if (!claim || strcmp(call->admission.subresource, "status") != 0)
        return refuse(call, claim ?: call->live, "write claims", "except for their status");
    json_auto_t *now = without_growth(claim), *before = without_growth(call->live);
    return json_equal(now, before)
               ? 0
               : refuse(call, claim, "update fields", "other than status.capacity and status.conditions");
}

/* The caller's; NULL: there is none. */
static json_t *find(struct api_call *call, const char *group, const char *resource, const char *namespace,
                    const char *name)
{
    struct state_object state;
    struct err err;
    return !*name || call_find(call, registry_by_resource(group, "v1", resource), namespace, name, &state)
               ? NULL
               : object_parse(call->server, &state, &err);
}

/* Whether the pod is bound to the writer, or migrates to or from it. */
static bool runs(struct api_call *call, const json_t *pod)
{
    if (!strcmp(json_str_or_empty(pod, "spec", "nodeName"), writer(call)))
        return true;
    json_auto_t *agent = agent_find_in(call->server, call_snapshot(call), writer(call));
    return agent && agent_migrates_pod(&(struct agent_view){call->server, call_snapshot(call), agent}, pod);
}

/* ---- pods ---- */

static int check_owner(struct api_call *call, const json_t *pod)
{
    const json_t *owner = kube_controller(pod);
    if (json_array_size(json_at(pod, "metadata", "ownerReferences")) != 1 ||
        strcmp(json_str_or_empty(owner, "apiVersion"), "v1") != 0 ||
        strcmp(json_str_or_empty(owner, "kind"), "Node") != 0 ||
        strcmp(json_str_or_empty(owner, "name"), writer(call)) != 0)
        return refuse(call, pod, "create pods", "whose only controller is not its Node");
    if (json_bool_at(owner, "blockOwnerDeletion"))
        return refuse(call, pod, "set", "blockOwnerDeletion");
    json_auto_t *node = find(call, "", "nodes", "", writer(call));
    if (!node)
        return call_not_found(call, registry_by_resource("", "v1", "nodes"), writer(call));
    if (!json_equal(json_at(owner, "uid"), json_at(node, "metadata", "uid")))
        return refuse(call, pod, "create pods", "whose controller has a different uid than its Node");
    return 0;
}

/* Of which resource a pod needs an object; NULL: of none. */
static const char *referenced(const json_t *pod)
{
    static const char *const resources[] = {"serviceaccounts", "secrets", "configmaps",
                                            "persistentvolumeclaims"};
    size_t i;
    const json_t *volume;
    for (i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        if (kubelet_pod_needs(pod, resources[i], NULL))
            return resources[i];
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (json_at(volume, "csi") || json_at(volume, "glusterfs"))
            return json_at(volume, "csi") ? "csidrivers" : "endpoints";
        for (size_t k = 0; k < json_array_size(json_at(volume, "projected", "sources")); k++)
            if (json_at(json_array_get(json_at(volume, "projected", "sources"), k), "serviceAccountToken"))
                return "serviceaccounts";
    }
    if (pod_has_projection(pod, "podCertificate", NULL))
        return kube_pod_certificate_requests.resource;
    if (pod_has_projection(pod, "clusterTrustBundle", NULL))
        return kube_trust_bundles.resource;
    return json_array_size(json_at(pod, "spec", "resourceClaims")) ? "resourceclaims" : NULL;
}

static int check_mirror(struct api_call *call, const json_t *pod)
{
    const char *resource = referenced(pod);
    if (!kube_annotation(pod, KUBELET_MIRROR))
        return refuse(call, pod, "create pods", "other than mirror pods");
    return resource ? refuse(call, pod, "create pods that reference", resource) : check_owner(call, pod);
}

static int check_status(struct api_call *call, const json_t *pod)
{
    /* It could read the claims that it has named there. */
    static const char *const members[] = {"resourceClaimStatuses", "extendedResourceClaimStatus"};
    const char *key =
        changed_key(call, pod, "labels", is_any) ?: changed_key(call, pod, "annotations", is_mirror_mark);
    for (size_t i = 0; !key && i < sizeof(members) / sizeof(*members); i++)
        key = changes(call, pod, "status", members[i]) ? members[i] : NULL;
    return key ? refuse(call, pod, "modify", key) : 0;
}

int admission_kubelet_pod(struct api_call *call, json_t *object)
{
    const char *part = call->admission.subresource;
    if (!writer(call) || call->admission.inner)
        return 0;
    bool status = !strcmp(part, "status"), evicts = !strcmp(part, "eviction");
    if (!status && !evicts && (*part || call->admission.operation == ADMISSION_UPDATE))
        return call_forbidden(call, call->request->name,
                              "node \"%s\" can only create, delete and evict pods, and update their status",
                              writer(call));
    json_auto_t *evicted =
        evicts ? find(call, "", "pods", call->request->namespace, call->request->name) : NULL;
    const json_t *pod = evicts ? evicted : call->live ?: object;
    if (pod && strcmp(json_str_or_empty(pod, "spec", "nodeName"), writer(call)) != 0)
        return refuse(call, pod, "write pods", "whose spec.nodeName is another node");
    if (evicts || call->admission.operation == ADMISSION_DELETE)
        return 0;
    return status ? check_status(call, object) : check_mirror(call, object);
}

/* ---- pod certificates ---- */

/* Signers rely on all that a request says about its pod. */
int admission_kubelet_certificate(struct api_call *call, json_t *request)
{
    if (!writer(call))
        return 0;
    if (call->admission.operation != ADMISSION_CREATE)
        return refuse(call, call->live, "modify", "PodCertificateRequests");
    const json_t *spec = json_at(request, "spec");
    const char *namespace = call->request->namespace,
               *account_name = json_str_or_empty(spec, "serviceAccountName");
    json_auto_t *node = find(call, "", "nodes", "", writer(call));
    json_auto_t *pod = find(call, "", "pods", namespace, json_str_or_empty(spec, "podName"));
    json_auto_t *account = find(call, "", "serviceaccounts", namespace, account_name);
    if (strcmp(json_str_or_empty(spec, "nodeName"), writer(call)) != 0 ||
        strcmp(json_str_or_empty(spec, "nodeUID"), kube_uid(node)) != 0)
        return refuse(call, request, "request certificates", "for another node");
    if (strcmp(json_str_or_empty(spec, "podUID"), kube_uid(pod)) != 0 || !runs(call, pod) ||
        kube_annotation(pod, KUBELET_MIRROR))
        return refuse(call, request, "request certificates", "for a pod that is not scheduled to it");
    if (strcmp(json_str_or_empty(pod, "spec", "serviceAccountName"), account_name) != 0 ||
        strcmp(json_str_or_empty(spec, "serviceAccountUID"), kube_uid(account)) != 0)
        return refuse(call, request, "request certificates", "for another service account than the pod's");
    if (!pod_has_projection(pod, "podCertificate", json_str_or_empty(spec, "signerName")))
        return refuse(call, request, "request certificates", "from a signer that the pod does not name");
    return 0;
}

/* ---- tokens ---- */

/* Whether an item of a list has it, in its member if one is named. */
static bool lists_audience(const json_t *list, const char *member, const char *audience)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item =
            member ? json_object_get(json_array_get(list, i), member) : json_array_get(list, i);
        if (item && !strcmp(json_str_or_empty(item, "audience"), audience))
            return true;
    }
    return false;
}

static bool driver_asks(struct api_call *call, const json_t *source, const char *audience)
{
    json_auto_t *driver =
        find(call, "storage.k8s.io", "csidrivers", "", json_str_or_empty(source, "csi", "driver"));
    return lists_audience(json_at(driver, "spec", "tokenRequests"), NULL, audience);
}

static bool pod_asks(struct api_call *call, const json_t *pod, const char *audience)
{
    json_auto_t *claimed = kubelet_pod_volumes(call->server, call_snapshot(call), pod);
    size_t i;
    const json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (lists_audience(json_at(volume, "projected", "sources"), "serviceAccountToken", audience) ||
            driver_asks(call, volume, audience))
            return true;
    }
    for (i = 0; i < json_array_size(claimed); i++)
        if (driver_asks(call, json_at(json_array_get(claimed, i), "spec"), audience))
            return true;
    return false;
}

static int check_audience(struct api_call *call, const json_t *pod, const json_t *audiences)
{
    const struct api_request *request = call->request;
    const char *audience = json_or_empty_(json_array_get(audiences, 0));
    struct rbac_attributes right = {.verb = "request-serviceaccounts-token-audience",
                                    .group = "",
                                    .resource = audience,
                                    .subresource = "",
                                    .namespace = request->namespace,
                                    .name = request->name};
    if (json_array_size(audiences) > 1)
        return call_forbidden(call, request->name, "node may only request 0 or 1 audiences");
    if (pod_asks(call, pod, audience) || !api_authorize(call->server, &request->user, &right, NULL))
        return 0;
    return call_forbidden(call, request->name,
                          "audience \"%s\" not found in pod spec volume, %s is not authorized to request "
                          "tokens for this audience",
                          audience, request->user.name);
}

int admission_kubelet_token(struct api_call *call, json_t *request)
{
    const json_t *bound = json_at(request, "spec", "boundObjectRef");
    const char *name = json_str_or_empty(bound, "name");
    if (!writer(call))
        return 0;
    if (strcmp(json_str_or_empty(bound, "kind"), "Pod") != 0 || !*name)
        return call_forbidden(call, call->request->name, "node requested token not bound to a pod");
    if (!*json_str_or_empty(bound, "uid"))
        return call_forbidden(call, call->request->name,
                              "node requested token with a pod binding without a uid");
    json_auto_t *pod = find(call, "", "pods", call->request->namespace, name);
    if (!pod)
        return call_not_found(call, registry_by_resource("", "v1", "pods"), name);
    if (!runs(call, pod))
        return call_forbidden(call, call->request->name,
                              "node requested token bound to a pod scheduled on a different node");
    return check_audience(call, pod, json_at(request, "spec", "audiences"));
}
