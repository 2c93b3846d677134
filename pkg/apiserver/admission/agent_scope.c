/* See agent_scope.h. */
#include "admission/agent_scope.h"

#include "admission/agent_relations.h"
#include "admission/agent_write_plan.h"
#include "admission/kubelets.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json_texts.h"
#include "context/object_mention.h"
#include "helpers/cluster_addresses.h"
#include "ingress/acme/record.h"
#include "ingress/claims.h"
#include "ingress/filter/users.h"
#include "ingress/gateway/plan.h"
#include "ingress/secret_sources.h"
#include "ingress/settings.h"
#include "ingress/traefik/values.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"
#include "replication/kept_rights_plan.h"

struct access {
    struct api_server *server;
    const struct state_store_ops *ops;
    struct state_snapshot *snapshot;
    const json_t *node;
    const struct rbac_attributes *what;
    const char *field_selector;
    const struct ingress_secret_source *source; /* for source_refers */
};

#define VIEW(a) (&(struct agent_view){(a)->server, (a)->snapshot, (a)->node})

static bool verb_is(const struct access *a, const char *verb)
{
    return !strcmp(a->what->verb, verb);
}

/* The caller's; NULL: there is none. */
static json_t *read_requested(const struct access *a)
{
    const struct resource_key key = {a->what->group, a->what->resource, a->what->namespace, a->what->name};
    struct state_object state;
    return !*key.name || a->ops->get(a->snapshot, &key, &state, NULL) ? NULL
                                                                      : object_parse_shown(a->server, &state);
}

/* Whether an object under a key prefix refers to the requested one. */
static bool some_refers(const struct access *a, struct resource_key prefix,
                        bool (*refers)(const struct access *a, const json_t *object))
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = a->ops->iter_begin(a->snapshot, bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    bool found = false;
    while (!found && a->ops->iter_next(iter, &state)) {
        json_auto_t *object =
            object_may_mention(&state, a->what->name) ? object_parse(a->server, &state, NULL) : NULL;
        found = object && refers(a, object);
    }
    a->ops->iter_end(iter);
    return found;
}

/* ---- the rules ---- */

static bool reads(const struct access *a)
{
    return (verb_is(a, "get") || verb_is(a, "list")) && !*a->what->subresource;
}

static bool creates(const struct access *a)
{
    return verb_is(a, "create") && !*a->what->subresource;
}

static bool as_kubelet(const struct access *a)
{
    return kubelet_is_in_scope(a->server, a->snapshot, kube_name(a->node), a->what, a->field_selector);
}

static bool reads_as_kubelet(const struct access *a)
{
    return reads(a) && as_kubelet(a);
}

static bool reads_for_ingress(const struct access *a)
{
    return reads(a) && node_is_allowed(a->node, AGENT_ALLOW_INGRESS);
}

static bool is_own_node(const struct access *a)
{
    bool whole_or_status = !*a->what->subresource || !strcmp(a->what->subresource, "status");
    return whole_or_status && !verb_is(a, "create") && !verb_is(a, "delete") && as_kubelet(a);
}

/* An evicted pod is restored by such an update, when its replacement may have the name. Admission and
 * request/verbs_unreachable.c check those. */
static bool is_own_pod(const struct access *a)
{
    bool status = !strcmp(a->what->subresource, "status");
    return (status && verb_is(a, "update")) || ((status || !*a->what->subresource) && as_kubelet(a));
}

static bool is_migrating_pod(const struct access *a)
{
    json_auto_t *pod = verb_is(a, "get") && reads(a) ? read_requested(a) : NULL;
    return agent_migrates_pod(VIEW(a), pod);
}

static bool is_own_token(const struct access *a)
{
    return !strcmp(a->what->subresource, "token") && as_kubelet(a);
}

static bool is_own_event(const struct access *a)
{
    json_auto_t *event = read_requested(a);
    if (event)
        return !strcmp(json_str_or_empty(event, "source", "host"), kube_name(a->node));
    return creates(a) || *a->what->name;
}

static bool is_needed_config(const struct access *a)
{
    static const char *const for_all[] = {"coredns-custom", "katena-update", NULL};
    static const char *const for_ingress[] = {INGRESS_RECORD_NAME, INGRESS_SETTINGS_NAME, ACME_RECORD_NAME,
                                              CLUSTER_ADDRESSES_NAME, NULL};
    bool shared = schema_has_text(for_all, a->what->name) ||
                  (reads_for_ingress(a) && schema_has_text(for_ingress, a->what->name));
    return reads(a) && ((shared && !strcmp(a->what->namespace, "kube-system")) || as_kubelet(a));
}

static bool is_granted(const struct access *a, const char *to_namespace)
{
    buf_auto struct buf prefix = BUF_INIT;
    bool granted = false;
    key_encode(&prefix, &(struct resource_key){GATEWAY_GROUP, "referencegrants", a->what->namespace, ""});
    struct state_iter *iter = a->ops->iter_begin(a->snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object state; !granted && a->ops->iter_next(iter, &state);) {
        json_auto_t *grant = object_parse(a->server, &state, NULL);
        granted = gateway_grant_allows_secret(grant, to_namespace, a->what->name);
    }
    a->ops->iter_end(iter);
    return granted;
}

static bool source_refers(const struct access *a, const json_t *object)
{
    const char *own = kube_namespace(object);
    mem_auto char *key = mem_printf("%s/%s", a->what->namespace, a->what->name);
    json_auto_t *keys = json_object();
    if (a->source->name && strcmp(a->source->name, kube_name(object)) != 0)
        return false;
    a->source->add(keys, object);
    return json_object_get(keys, key) &&
           (!a->source->by_grant || !strcmp(own, a->what->namespace) || is_granted(a, own));
}

static bool is_named_for(const struct access *a, enum ingress_secret_use use)
{
    struct access search = *a;
    for (const struct ingress_secret_source *s = ingress_secret_sources; s->resource; s++) {
        const char *namespace = s->by_grant ? NULL : s->namespace ?: a->what->namespace;
        search.source = s;
        if (s->use == use &&
            some_refers(&search, (struct resource_key){s->group, s->resource, namespace, ""}, source_refers))
            return true;
    }
    return false;
}

static bool is_ingress_certificate(const struct access *a, const json_t *secret)
{
    return ingress_secret_is_from_acme(a->what->name, secret) ||
           ((!secret || json_at(secret, "data", "tls.crt")) && is_named_for(a, INGRESS_SECRET_CERTIFICATE));
}

static bool is_ingress_user_list(const struct access *a, const json_t *secret)
{
    struct err err;
    json_auto_t *users = secret ? ingress_users_of(secret, &err) : NULL;
    return (!secret || users) && is_named_for(a, INGRESS_SECRET_USERS);
}

/* Many Secrets have a ca.crt beside a token or a password. One with a key would let the agent sign as that
 * CA. */
static bool is_ingress_ca(const struct access *a, const json_t *secret)
{
    static const char *const public[] = {"ca.crl", "ca.crt", "tls.ca", "tls.crt", NULL};
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(secret, "data"), name, value)
    {
        if (!schema_has_text(public, name))
            return false;
    }
    return is_named_for(a, INGRESS_SECRET_CAS);
}

static bool is_traefik_config(const struct access *a)
{
    return reads_for_ingress(a) && !strcmp(a->what->namespace, TRAEFIK_CONFIG_NAMESPACE) &&
           !strcmp(a->what->name, TRAEFIK_CONFIG_NAME);
}

/* The author of an Ingress may name a Secret that they cannot read, so its content has to fit, too. */
static bool is_needed_secret(const struct access *a)
{
    if (reads_as_kubelet(a))
        return true;
    if (!reads_for_ingress(a) || !*a->what->name || !*a->what->namespace)
        return false;
    json_auto_t *secret = read_requested(a);
    return is_ingress_certificate(a, secret) || is_ingress_user_list(a, secret) || is_ingress_ca(a, secret);
}

static bool own_volume_refers(const struct access *a, const json_t *volume)
{
    return agent_owns_volume(volume, kube_name(a->node)) &&
           !strcmp(json_str_or_empty(volume, "spec", "claimRef", "name"), a->what->name) &&
           !strcmp(json_str_or_empty(volume, "spec", "claimRef", "namespace"), a->what->namespace);
}

/* The provisioner gives back a claim that does not fit, and takes that back when it does. */
static bool is_claim_to_provision(const struct access *a)
{
    if (!(verb_is(a, "get") || verb_is(a, "patch")) || *a->what->subresource)
        return false;
    json_auto_t *claim = read_requested(a);
    return local_volume_wanted(claim, kube_name(a->node)) || local_volume_refused(claim, kube_name(a->node));
}

/* The provisioner reads a claim before its pod is bound, and after that is gone. */
static bool is_needed_claim(const struct access *a)
{
    if (!verb_is(a, "get") || !*a->what->name)
        return as_kubelet(a);
    json_auto_t *claim = read_requested(a);
    return !claim || !strcmp(kube_annotation(claim, STORAGE_SELECTED_NODE) ?: "", kube_name(a->node)) ||
           as_kubelet(a) ||
           some_refers(a, (struct resource_key){"", "persistentvolumes", "", ""}, own_volume_refers);
}

/* For its condition Kept. */
static bool is_claim_of_replicated_volume(const struct access *a)
{
    json_auto_t *claim = read_requested(a), *volume = agent_volume_of(VIEW(a), claim);
    return storage_is_kept(volume) && (verb_is(a, "get") || !strcmp(a->what->subresource, "status")) &&
           (agent_owns_volume(volume, kube_name(a->node)) || agent_may_take_volume(VIEW(a), volume));
}

/* Any agent may still have a directory or a replica of a volume that no longer names it, and must read that
 * to retain or delete them. Admission refuses its updates, so that an outdated one gets a conflict instead.
 */
static bool is_needed_volume(const struct access *a)
{
    json_auto_t *volume = read_requested(a);
    if (*a->what->subresource)
        return false;
    if (!volume)
        return creates(a) || *a->what->name;
    return agent_owns_volume(volume, kube_name(a->node)) || reads_as_kubelet(a) ||
           ((kept_is_managed(volume) || storage_is_mirrored(volume)) &&
            (verb_is(a, "get") || verb_is(a, "update")));
}

static bool is_needed_snapshot(const struct access *a)
{
    json_auto_t *snapshot = read_requested(a);
    if (!snapshot)
        return verb_is(a, "get") && *a->what->name;
    if (verb_is(a, "update") && !strcmp(a->what->subresource, "status"))
        return agent_owns_snapshot(VIEW(a), snapshot);
    return reads(a) && (agent_owns_snapshot(VIEW(a), snapshot) || agent_restores_snapshot(VIEW(a), snapshot));
}

static bool is_own_attachment(const struct access *a)
{
    json_auto_t *attachment = read_requested(a);
    return attachment ? as_kubelet(a) : verb_is(a, "get") && *a->what->name;
}

static const struct {
    const char *group, *resource;
    bool (*allows)(const struct access *a);
} rules[] = {
    {"", "configmaps", is_needed_config},
    {"", "events", is_own_event},
    {"", "namespaces", reads},
    {"", "nodes", is_own_node},
    {"", "persistentvolumeclaims", is_needed_claim},
    {"", "persistentvolumeclaims", is_claim_to_provision},
    {"", "persistentvolumeclaims", is_claim_of_replicated_volume},
    {"", "persistentvolumes", is_needed_volume},
    {"", "pods", is_own_pod},
    {"", "pods", is_migrating_pod},
    {"", "secrets", is_needed_secret},
    {"", "serviceaccounts", is_own_token},
    {"", "serviceaccounts", reads_as_kubelet},
    {"", "services", reads},
    {"authentication.k8s.io", "selfsubjectreviews", creates},
    {"authorization.k8s.io", "selfsubjectaccessreviews", creates},
    {"certificates.k8s.io", "clustertrustbundles", reads},
    {"certificates.k8s.io", "podcertificaterequests", as_kubelet},
    {"coordination.k8s.io", "leases", as_kubelet},
    {"discovery.k8s.io", "endpointslices", reads},
    {GATEWAY_GROUP, "backendtlspolicies", reads_for_ingress},
    {GATEWAY_GROUP, "gatewayclasses", reads_for_ingress},
    {GATEWAY_GROUP, "gateways", reads_for_ingress},
    {GATEWAY_GROUP, "grpcroutes", reads_for_ingress},
    {GATEWAY_GROUP, "httproutes", reads_for_ingress},
    {GATEWAY_GROUP, "referencegrants", reads_for_ingress},
    {GATEWAY_GROUP, "tlsroutes", reads_for_ingress},
    {"helm.cattle.io", "helmchartconfigs", is_traefik_config},
    {"katena.io", "claimsnapshots", is_needed_snapshot},
    {"networking.k8s.io", "ingressclasses", reads_for_ingress},
    {"networking.k8s.io", "ingresses", reads_for_ingress},
    {"networking.k8s.io", "networkpolicies", reads},
    {"networking.k8s.io", "servicecidrs", reads},
    {"node.k8s.io", "runtimeclasses", reads},
    {"resource.k8s.io", "resourceclaims", reads_as_kubelet},
    {"resource.k8s.io", "resourceslices", as_kubelet},
    {"storage.k8s.io", "csidrivers", reads},
    {"storage.k8s.io", "csinodes", as_kubelet},
    {"storage.k8s.io", "storageclasses", reads},
    {"storage.k8s.io", "volumeattachments", is_own_attachment},
    {"traefik.containo.us", "ingressroutes", reads_for_ingress},
    {"traefik.containo.us", "ingressroutetcps", reads_for_ingress},
    {"traefik.containo.us", "middlewares", reads_for_ingress},
    {"traefik.containo.us", "serverstransports", reads_for_ingress},
    {"traefik.containo.us", "tlsoptions", reads_for_ingress},
    {"traefik.containo.us", "tlsstores", reads_for_ingress},
    {"traefik.containo.us", "traefikservices", reads_for_ingress},
    {"traefik.io", "ingressroutes", reads_for_ingress},
    {"traefik.io", "ingressroutetcps", reads_for_ingress},
    {"traefik.io", "middlewares", reads_for_ingress},
    {"traefik.io", "serverstransports", reads_for_ingress},
    {"traefik.io", "tlsoptions", reads_for_ingress},
    {"traefik.io", "tlsstores", reads_for_ingress},
    {"traefik.io", "traefikservices", reads_for_ingress},
};

/* A watch would outlast the pod that needs its object. The agent's connection has its own, which are
 * authorized for each event. */
static bool is_in_scope(const struct access *a)
{
    if (verb_is(a, "watch") || verb_is(a, "deletecollection"))
        return false;
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        if (!strcmp(rules[i].resource, a->what->resource) && !strcmp(rules[i].group, a->what->group) &&
            rules[i].allows(a))
            return true;
    return false;
}

int agent_authorize(struct api_server *server, const struct api_user *user,
                    const struct rbac_attributes *attributes, const char *field_selector, struct err *err)
{
    int rc = api_authorize_by_rbac(server, user, attributes, err);
    if (rc)
        return rc;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    json_auto_t *node = agent_find_in(server, snapshot, agent_name(user));
    bool registered = node && !strcmp(kube_uid(node), agent_uid(user));
    bool allowed = registered && is_in_scope(&(struct access){server, ops, snapshot, node, attributes,
                                                              field_selector, NULL});
    ops->snapshot_end(snapshot);
    if (!registered)
        return agent_refuse_removed(user, err);
    return allowed ? 0 : agent_refuse_unrelated(user, attributes, err);
}
