/* The present objects. See gather_internal.h. */
#include "diagnosis/gather_internal.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json_lean.h"
#include "codec/json_size.h"
#include "context/object_bytes.h"
#include "health/problem.h"
#include "ingress/certificate.h"

#define MEMORY_MAX (64 << 20)
#define VALUE_MAX 16384 /* of a ConfigMap's entry that is searched for addresses */
#define HELM_RELEASE_PREFIX "sh.helm.release."

/* The most important come first. Some are only needed to name the change. */
static const struct source {
    const char *group, *resource;
    bool listed;
} sources[] = {
    {"", "namespaces", true},
    {"", "nodes", true},
    {"apps", "deployments", true},
    {"apps", "statefulsets", true},
    {"apps", "daemonsets", true},
    {"apps", "replicasets", true},
    {"", "replicationcontrollers", true},
    {"batch", "cronjobs", true},
    {"batch", "jobs", true},
    {"", "pods", true},
    {"", "services", true},
    {"discovery.k8s.io", "endpointslices", true},
    {"networking.k8s.io", "ingresses", true},
    {"networking.k8s.io", "ingressclasses", true},
    {"networking.k8s.io", "networkpolicies", true},
    {"", "persistentvolumeclaims", true},
    {"", "persistentvolumes", true},
    {"storage.k8s.io", "storageclasses", true},
    {"", "serviceaccounts", true},
    {"", "resourcequotas", true},
    {"", "limitranges", true},
    {"scheduling.k8s.io", "priorityclasses", true},
    {"node.k8s.io", "runtimeclasses", true},
    {"autoscaling", "horizontalpodautoscalers", true},
    {"apiregistration.k8s.io", "apiservices", true},
    {"admissionregistration.k8s.io", "validatingwebhookconfigurations", true},
    {"admissionregistration.k8s.io", "mutatingwebhookconfigurations", true},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicies", false},
    {"admissionregistration.k8s.io", "mutatingadmissionpolicybindings", false},
    {"admissionregistration.k8s.io", "validatingadmissionpolicies", false},
    {"admissionregistration.k8s.io", "validatingadmissionpolicybindings", false},
    {"rbac.authorization.k8s.io", "roles", true},
    {"rbac.authorization.k8s.io", "rolebindings", true},
    {"rbac.authorization.k8s.io", "clusterroles", true},
    {"rbac.authorization.k8s.io", "clusterrolebindings", true},
    {"", "events", true},
    {"", "secrets", true},
    {"", "configmaps", true},
    {0},
};

static bool is_helm_release(const struct resource_key *key)
{
    return !strncmp(key->name, HELM_RELEASE_PREFIX, strlen(HELM_RELEASE_PREFIX));
}

bool gather_wants(const struct resource_key *key)
{
    for (const struct source *source = sources; source->resource; source++)
        if (!strcmp(source->resource, key->resource) && !strcmp(source->group, key->group))
            return !is_helm_release(key);
    return false;
}

static void replace_by_fingerprints(json_t *data, size_t longer_than)
{
    char digest[FINGERPRINT_MAX];
    const char *key;
    json_t *value;
    json_object_foreach(data, key, value)
    {
        if (json_string_length(value) <= longer_than)
            continue;
        fingerprint(digest, json_string_value(value), json_string_length(value));
        json_object_set_new(data, key, json_string(digest));
    }
}

void gather_reduce(json_t *object)
{
    json_object_del(json_at(object, "metadata"), "managedFields");
    json_object_del(json_at(object, "metadata", "annotations"),
                    "kubectl.kubernetes.io/last-applied-configuration");
    replace_by_fingerprints(json_at(object, "data"),
                            !strcmp(json_str_or_empty(object, "kind"), "Secret") ? 0 : VALUE_MAX);
    replace_by_fingerprints(json_at(object, "binaryData"), 0);
}

/* Checking the key is costly, so that is only done where an Ingress could serve it. */
static void describe_certificate(json_t *secret, bool with_key)
{
    buf_auto struct buf pem = BUF_INIT;
    struct problem_lifetime lifetime;
    struct err err = {0};
    json_t *certificate = json_object_ensure(secret, "certificate");
    if (base64_decode(&pem, json_str_or_empty(secret, "data", "tls.crt")) && pem.len &&
        problem_lifetime_read(&lifetime, buf_str(&pem))) {
        json_set_int(certificate, "from", lifetime.from_s);
        json_set_int(certificate, "until", lifetime.until_s);
    }
    mem_auto char *served =
        with_key ? ingress_certificate_of(secret, json_array_ensure(certificate, "names"), &err) : NULL;
    if (with_key && !served)
        json_set_str(certificate, "error", err.message);
}

struct listing {
    struct gather *gather;
    json_t *namespaces; /* all that exist, as members */
    bool preferred; /* this pass reads the preferred namespace and the cluster's own objects, or the rest */
    json_t *of_kind;
    size_t memory;
    bool truncated;
};

static bool is_in_pass(const struct listing *listing, const char *namespace)
{
    return listing->preferred == (!*namespace || !strcmp(namespace, listing->gather->namespace));
}

static void add_object(void *arg, const struct state_object *state)
{
    struct listing *listing = arg;
    const char *namespace = state->key.namespace;
    json_t *list = json_object_get(listing->of_kind, namespace), *object = NULL;
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (!list || !is_in_pass(listing, namespace) || is_helm_release(&state->key))
        return;
    if (listing->memory < MEMORY_MAX && !object_open(listing->gather->sight->server, state, &text, &err))
        object = json_parse_lean(text.data, text.len);
    if (!object) { /* in an incomplete list, it would seem to be missing */
        json_object_del(listing->of_kind, namespace);
        listing->truncated = true;
        return;
    }
    if (!strcmp(state->key.resource, "secrets"))
        describe_certificate(object,
                             json_object_size(json_at(listing->gather->facts.objects, "Ingress", namespace)));
    gather_reduce(object);
    listing->memory += json_size_of(object).memory;
    json_object_set_new(list, state->key.name, object);
}

static void add_kind(struct listing *listing, const struct source *source)
{
    const struct visible_objects *sight = listing->gather->sight;
    const struct schema_kind *kind =
        kind_set_by_resource(kind_set_built_in(), source->group, NULL, source->resource);
    bool everywhere =
        visible_objects_may(sight, "list", &(struct resource_key){source->group, source->resource, "", ""});
    const char *namespace;
    json_t *unused;
    listing->of_kind = json_object_ensure(listing->gather->facts.objects, kind->kind);
    json_object_foreach(listing->namespaces, namespace, unused)
    {
        if (kind->namespaced == (*namespace != '\0') && is_in_pass(listing, namespace) &&
            (everywhere ||
             visible_objects_may(sight, "list",
                                 &(struct resource_key){source->group, source->resource, namespace, ""})))
            json_object_ensure(listing->of_kind, namespace);
    }
    if (json_object_size(listing->of_kind))
        visible_objects_each(sight, source->group, source->resource, add_object, listing);
}

static void note_namespace(void *namespaces, const struct state_object *state)
{
    json_object_set_new(namespaces, state->key.name, json_true());
}

void gather_objects(struct gather *gather)
{
    json_auto_t *namespaces = json_pack("{sb}", "", true);
    struct listing listing = {.gather = gather, .namespaces = namespaces};
    visible_objects_each(&(struct visible_objects){gather->sight->server, NULL}, "", "namespaces",
                         note_namespace, namespaces);
    for (int pass = 0; pass < 2; pass++) {
        listing.preferred = pass == 0;
        for (const struct source *source = sources; source->resource; source++)
            if (source->listed)
                add_kind(&listing, source);
    }
    if (listing.truncated)
        json_array_append_new(
            gather->notes,
            json_string("Not all objects could be read. If there are many, diagnose one namespace."));
    if (!json_at(gather->facts.objects, "Node", "") ||
        !json_object_size(json_at(gather->facts.objects, "Secret")))
        json_array_append_new(gather->notes,
                              json_string("Only what you have permission to read was checked."));
}
