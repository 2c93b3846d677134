/* See kubelets.h. */
#include "admission/kubelets.h"

#include "admission/agent_relations.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/agent_identity.h"
#include "context/object_mention.h"
#include "object/registry.h"
#include "object/selector/selector.h"

#define USER_PREFIX "system:node:"
#define GROUP "system:nodes"

const char *kubelet_node(const struct api_user *user)
{
    if (strncmp(user->name, USER_PREFIX, strlen(USER_PREFIX)) != 0)
        return NULL;
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], GROUP))
            return user->name + strlen(USER_PREFIX);
    return NULL;
}

/* The caller's; NULL: there is none. */
static json_t *read_object(struct api_server *server, struct state_snapshot *snapshot,
                           struct resource_key key)
{
    struct state_object state;
    struct err err;
    return !*key.name || ledger_store_ops(server->ledger)->get(snapshot, &key, &state, &err)
               ? NULL
               : object_parse(server, &state, &err);
}

/* ---- what a pod needs ---- */

/* Members that name an object, wherever they are in a spec: as a text, or as the name of a reference. */
static const struct {
    const char *resource, *members[7];
} references[] = {
    {"secrets",
     {"secretName", "secret", "secretRef", "secretKeyRef", "nodePublishSecretRef", "imagePullSecrets"}},
    {"configmaps", {"configMap", "configMapRef", "configMapKeyRef"}},
    {"persistentvolumeclaims", {"claimName"}},
    {"resourceclaims", {"resourceClaimName"}},
    {"serviceaccounts", {"serviceAccountName"}},
};

static bool refers(const char *member, json_t *value, const char *const *members, const char *name)
{
    /* Their keys are their writer's own, and name nothing. */
    static const char *const maps[] = {
        "matchLabels", "metadata", "nodeSelector", "options", "userAnnotations", "volumeAttributes", NULL};
    if (schema_has_text(maps, member))
        return false;
    const char *key, *text = json_string_value(value) ?: json_str_or_empty(value, "name");
    bool found = *text && (!name || !strcmp(text, name)) && schema_has_text(members, member);
    size_t i;
    json_t *inner;
    json_array_foreach(value, i, inner) found = found || refers(member, inner, members, name);
    json_object_foreach(value, key, inner) found = found || refers(key, inner, members, name);
    return found;
}

static bool has_ephemeral_claim(const json_t *pod, const char *name)
{
    size_t i;
    const json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        mem_auto char *claim = mem_printf("%s-%s", kube_name(pod), json_str_or_empty(volume, "name"));
        if (json_object_get(volume, "ephemeral") && (!name || !strcmp(name, claim)))
            return true;
    }
    return false;
}

bool kubelet_pod_needs(const json_t *pod, const char *resource, const char *name)
{
    for (size_t i = 0; i < sizeof(references) / sizeof(*references); i++)
        if (!strcmp(references[i].resource, resource) &&
            refers("", json_object_get(pod, "spec"), references[i].members, name))
            return true;
    if (!strcmp(resource, "resourceclaims"))
        return refers("", json_object_get(pod, "status"), (const char *[]){"resourceClaimName", NULL}, name);
    return !strcmp(resource, "persistentvolumeclaims") && has_ephemeral_claim(pod, name);
}

json_t *kubelet_pod_volumes(struct api_server *server, struct state_snapshot *snapshot, const json_t *pod)
{
    json_t *found = json_array();
    size_t i;
    const json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        mem_auto char *name =
            json_object_get(volume, "ephemeral")
                ? mem_printf("%s-%s", kube_name(pod), json_str_or_empty(volume, "name"))
                : mem_strdup(json_str_or_empty(volume, "persistentVolumeClaim", "claimName"));
        json_auto_t *claim = read_object(
            server, snapshot, (struct resource_key){"", "persistentvolumeclaims", kube_namespace(pod), name});
        json_auto_t *bound =
            read_object(server, snapshot,
                        (struct resource_key){"", "persistentvolumes", "",
                                              json_str_or_empty(claim, "spec", "volumeName")});
        /* A claim may name any volume. */
        if (bound && !strcmp(json_str_or_empty(bound, "spec", "claimRef", "name"), name) &&
            !strcmp(json_str_or_empty(bound, "spec", "claimRef", "namespace"), kube_namespace(pod)))
            json_array_append(found, bound);
    }
    return found;
}

bool kubelet_volume_needs(const json_t *volume, const char *namespace, const char *name)
{
    static const char *const members[] = {"nodeExpandSecretRef", "nodePublishSecretRef", "nodeStageSecretRef",
                                          "secretRef"};
    const char *type, *usual = json_str_or_empty(volume, "spec", "claimRef", "namespace");
    json_t *source;
    json_object_foreach(json_object_get(volume, "spec"), type, source)
    {
        for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
            if (!strcmp(json_str(source, members[i], "name") ?: json_str_or_empty(source, "secretName"), name) &&
                !strcmp(json_str(source, members[i], "namespace") ?: json_str(source, "secretNamespace") ?: usual, namespace))
                return true;
    }
    return false;
}

/* ---- what a kubelet reaches ---- */

struct asked {
    struct api_server *server;
    const struct state_store_ops *ops;
    struct state_snapshot *snapshot;
    const char *node, *field_selector;
    const struct rbac_attributes *what;
};

/* The object that is asked for; NULL: there is none. */
static json_t *read_asked(const struct asked *a)
{
    return read_object(
        a->server, a->snapshot,
        (struct resource_key){a->what->group, a->what->resource, a->what->namespace, a->what->name});
}

/* An agent prepares a pod that migrates to it before that is bound to it. */
static json_t *arriving_pods(const struct asked *a, const char *namespace)
{
    json_auto_t *node = agent_find_in(a->server, a->snapshot, a->node);
    return node ? agent_arriving_pods(&(struct agent_view){a->server, a->snapshot, node}, namespace) : NULL;
}

/* Pods that the kubelet has made itself give it nothing. */
static bool some_pod_needs(const struct asked *a, const char *resource, const char *namespace,
                           const char *name)
{
    struct state_iter *iter = a->ops->iter_index(a->snapshot, "node", a->node);
    struct state_object state;
    struct err err;
    bool needs = false;
    while (!needs && a->ops->iter_next(iter, &state)) {
        if (strcmp(state.key.resource, "pods") != 0 || strcmp(state.key.namespace, namespace) != 0)
            continue;
        if (!object_may_mention(&state, name) && !object_may_mention(&state, "\"ephemeral\""))
            continue;
        json_auto_t *pod = object_parse(a->server, &state, &err);
        needs = !kube_annotation(pod, KUBELET_MIRROR) && kubelet_pod_needs(pod, resource, name);
    }
    a->ops->iter_end(iter);
    json_auto_t *arriving = needs ? NULL : arriving_pods(a, namespace);
    for (size_t i = 0; i < json_array_size(arriving); i++)
        needs |= kubelet_pod_needs(json_array_get(arriving, i), resource, name);
    return needs;
}

static bool is_needed(const struct asked *a)
{
    return some_pod_needs(a, a->what->resource, a->what->namespace, a->what->name);
}

static bool volumes_need(const struct asked *a, const json_t *pod)
{
    json_auto_t *volumes =
        kube_annotation(pod, KUBELET_MIRROR) ? NULL : kubelet_pod_volumes(a->server, a->snapshot, pod);
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (kubelet_volume_needs(json_array_get(volumes, i), a->what->namespace, a->what->name))
            return true;
    return false;
}

static bool some_volume_needs(const struct asked *a)
{
    struct state_iter *iter = a->ops->iter_index(a->snapshot, "node", a->node);
    struct state_object state;
    struct err err;
    bool needs = false;
    while (!needs && a->ops->iter_next(iter, &state)) {
        if (!object_may_mention(&state, "claimName") && !object_may_mention(&state, "\"ephemeral\""))
            continue;
        json_auto_t *pod = strcmp(state.key.resource, "pods") ? NULL : object_parse(a->server, &state, &err);
        needs = volumes_need(a, pod);
    }
    a->ops->iter_end(iter);
    json_auto_t *arriving = needs ? NULL : arriving_pods(a, NULL);
    for (size_t i = 0; i < json_array_size(arriving); i++)
        needs |= volumes_need(a, json_array_get(arriving, i));
    return needs;
}

static bool is_needed_secret(const struct asked *a)
{
    return *a->what->name && (is_needed(a) || some_volume_needs(a));
}

static bool is_claimed(const struct asked *a)
{
    json_auto_t *volume = read_asked(a);
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return some_pod_needs(a, "persistentvolumeclaims", json_str_or_empty(claim, "namespace"),
                          json_str_or_empty(claim, "name"));
}

/* Admission looks at it. */
static bool is_new(const struct asked *a)
{
    return !strcmp(a->what->verb, "create") && !*a->what->subresource;
}

static bool is_own(const struct asked *a)
{
    return is_new(a) || !strcmp(a->what->name, a->node);
}

static bool is_own_lease(const struct asked *a)
{
    return is_own(a) && !strcmp(a->what->namespace, "kube-node-lease");
}

static bool selects_own(const struct asked *a)
{
    struct selector *fields = NULL;
    const struct schema_kind *kind = registry_by_resource(a->what->group, "v1", a->what->resource);
    if (selector_parse_fields(&fields, a->field_selector ?: "", kind, NULL))
        return false;
    const char *node = selector_requires(fields, "spec.nodeName");
    bool own = node && !strcmp(node, a->node);
    selector_free(fields);
    return own;
}

static bool is_on_node(const struct asked *a)
{
    json_auto_t *object = read_asked(a);
    return !strcmp(json_str_or_empty(object, "spec", "nodeName"), a->node);
}

static bool is_own_slice(const struct asked *a)
{
    static const char *const of_many[] = {"list", "watch", "deletecollection", NULL};
    return is_new(a) || is_on_node(a) || (schema_has_text(of_many, a->what->verb) && selects_own(a));
}

/* That an object is gone is no secret. */
static bool is_own_or_gone(const struct asked *a)
{
    static const char *const of_many[] = {"list", "watch", NULL};
    if (schema_has_text(of_many, a->what->verb))
        return is_on_node(a) || selects_own(a);
    json_auto_t *object = read_asked(a);
    return is_new(a) ||
           (object ? !strcmp(json_str_or_empty(object, "spec", "nodeName"), a->node) : *a->what->name);
}

static bool is_read(const struct asked *a)
{
    static const char *const reads[] = {"get", "list", "watch", NULL};
    return schema_has_text(reads, a->what->verb);
}

static bool is_own_attachment(const struct asked *a)
{
    return is_read(a) && is_on_node(a);
}

/* Of other resources it reads what its role says, and writes nothing. */
static const struct {
    const char *group, *resource;
    bool (*reaches)(const struct asked *a); /* NULL: all */
    bool one_by_one;                        /* it neither lists nor watches them */
} scopes[] = {
    {"", "configmaps", is_needed, false},
    {"", "endpoints", is_read, true},
    {"", "events", NULL, false},
    {"", "nodes", is_own, false},
    {"", "persistentvolumeclaims", is_needed, true},
    {"", "persistentvolumes", is_claimed, true},
    {"", "pods", is_own_or_gone, false},
    {"", "secrets", is_needed_secret, false},
    {"", "serviceaccounts", is_needed, true},
    {"authentication.k8s.io", "tokenreviews", NULL, false},
    {"authorization.k8s.io", "localsubjectaccessreviews", NULL, false},
    {"authorization.k8s.io", "subjectaccessreviews", NULL, false},
    {"certificates.k8s.io", "certificatesigningrequests", NULL, false},
    {"certificates.k8s.io", "podcertificaterequests", is_own_or_gone, false},
    {"coordination.k8s.io", "leases", is_own_lease, true},
    {"discovery.k8s.io", "endpointslices", is_read, true},
    {"events.k8s.io", "events", NULL, false},
    {"resource.k8s.io", "resourceclaims", is_needed, true},
    {"resource.k8s.io", "resourceslices", is_own_slice, false},
    {"storage.k8s.io", "csinodes", is_own, true},
    {"storage.k8s.io", "volumeattachments", is_own_attachment, true},
};

static bool is_in_scope(const struct asked *a)
{
    bool many = is_read(a) && strcmp(a->what->verb, "get") != 0;
    for (size_t i = 0; i < sizeof(scopes) / sizeof(*scopes); i++)
        if (!strcmp(scopes[i].resource, a->what->resource) && !strcmp(scopes[i].group, a->what->group))
            return !(many && scopes[i].one_by_one) && (!scopes[i].reaches || scopes[i].reaches(a));
    return is_read(a);
}

bool kubelet_is_in_scope(struct api_server *server, struct state_snapshot *snapshot, const char *node,
                         const struct rbac_attributes *attributes, const char *field_selector)
{
    return is_in_scope(&(struct asked){server, ledger_store_ops(server->ledger), snapshot, node,
                                       field_selector, attributes});
}

/* A member may have joined under the name after the certificate was issued. Its kubelet needs none. */
static bool passes_for_member(const struct asked *a, const struct api_user *user)
{
    struct resource_key key = {"katena.io", "validators", "", a->node};
    struct state_object state;
    return json_object_get(user->extra, "authentication.kubernetes.io/credential-id") &&
           !a->ops->get(a->snapshot, &key, &state, NULL);
}

int kubelet_authorize(struct api_server *server, const struct api_user *user,
                      const struct rbac_attributes *attributes, const char *field_selector, struct err *err)
{
    struct asked a = {
        .server = server, .node = kubelet_node(user), .field_selector = field_selector, .what = attributes};
    if (!a.node)
        return 0;
    a.ops = ledger_store_ops(server->ledger);
    a.snapshot = a.ops->snapshot_begin(ledger_store(server->ledger));
    json_auto_t *agent = agent_find_in(server, a.snapshot, a.node);
    bool within = *a.node && !agent && !passes_for_member(&a, user) && is_in_scope(&a);
    a.ops->snapshot_end(a.snapshot);
    mem_auto const char **groups = mem_calloc(user->group_count, sizeof(*groups));
    struct api_user without = {.name = user->name, .groups = groups};
    struct err refusal;
    for (size_t i = 0; i < user->group_count; i++)
        if (strcmp(user->groups[i], GROUP) != 0)
            groups[without.group_count++] = user->groups[i];
    if (within || !api_authorize(server, &without, attributes, &refusal))
        return 0;
    return err_set(err, ERR_FORBIDDEN, "%s: no relationship found between node '%s' and this object",
                   refusal.message, a.node);
}
