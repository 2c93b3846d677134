/* See kubelets.h. */
#include "admission/kubelets.h"

#include "client/kube.h"

/* NULL: the writer is not confined. */
static const char *writer(const struct api_call *call)
{
    return call->request->in_process ? NULL : kubelet_node(&call->request->user);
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
    if (!writer(call) || !strcmp(kube_name(object), writer(call)))
        return 0;
    return refuse(call, object, "modify", "what has the name of another node");
}

int admission_kubelet_node(struct api_call *call, json_t *node)
{
    if (!writer(call))
        return 0;
    const char *key = changed_key(call, node, "labels", is_trusted_label)
                          ?: changed_key(call, node, "annotations", is_katenas);
    if (key)
        return refuse(call, node, "modify", key);
    /* Other nodes would route these addresses to it. */
    if (changes(call, node, "spec", "podCIDR") || changes(call, node, "spec", "podCIDRs"))
        return refuse(call, node, "modify", "podCIDR");
    if (call->live && changes(call, node, "spec", "taints"))
        return refuse(call, node, "modify", "taints");
    if (changes(call, node, "metadata", "ownerReferences"))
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
    if (!writer(call))
        return 0;
    json_auto_t *now = without_growth(claim), *before = without_growth(call->live);
    return json_equal(now, before)
               ? 0
               : refuse(call, claim, "update fields", "other than status.capacity and status.conditions");
}

static int check_mirror(struct api_call *call, const json_t *pod)
{
    static const char *const resources[] = {"serviceaccounts", "secrets", "configmaps",
                                            "persistentvolumeclaims"};
    const json_t *owner = kube_controller(pod);
    if (!kube_annotation(pod, KUBELET_MIRROR))
        return refuse(call, pod, "create pods", "other than mirror pods");
    if (json_array_size(json_at(pod, "metadata", "ownerReferences")) != 1 ||
        strcmp(json_str_or_empty(owner, "kind"), "Node") != 0 ||
        strcmp(json_str_or_empty(owner, "name"), writer(call)) != 0)
        return refuse(call, pod, "create pods", "whose one controller is not its Node");
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        if (kubelet_pod_needs(pod, resources[i], NULL))
            return refuse(call, pod, "create pods that reference", resources[i]);
    return 0;
}

int admission_kubelet_pod(struct api_call *call, json_t *pod)
{
    if (!writer(call))
        return 0;
    if (strcmp(json_str_or_empty(call->live ?: pod, "spec", "nodeName"), writer(call)) != 0)
        return refuse(call, pod, "write pods", "whose spec.nodeName is not its own");
    if (!call->live)
        return check_mirror(call, pod);
    const char *key =
        changed_key(call, pod, "labels", is_any) ?: changed_key(call, pod, "annotations", is_mirror_mark);
    return key ? refuse(call, pod, "modify", key) : 0;
}

int admission_kubelet_token(struct api_call *call, const json_t *claims)
{
    if (!writer(call) ||
        (json_at(claims, "pod") && !strcmp(json_str_or_empty(claims, "node", "name"), writer(call))))
        return 0;
    return call_forbidden(call, call->request->name, "node requested token not bound to a pod of its own");
}
