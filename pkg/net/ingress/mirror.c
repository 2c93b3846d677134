/* See mirror.h. Only the metadata of Secrets is watched: those that are needed are read once per version. */
#include "ingress/mirror.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/cluster_addresses.h"
#include "ingress/acme/record.h"
#include "ingress/certificate.h"
#include "ingress/filter/users.h"
#include "ingress/settings.h"
#include "ingress/traefik/values.h"

#define CONFIGMAP(name) {"", "v1", "configmaps"}, .selector = "metadata.name=" name

enum {
    ALWAYS = 1,   /* it is watched in any case */
    CUSTOM = 2,   /* it may not be served */
    GATEWAYS = 4, /* a server watches it only if it has the Gateway API */
    SERVERS = 8,  /* an agent does not watch it */
};

static const struct source {
    struct client_resource resource;
    unsigned flags;
    const char *selector;      /* of the one object in the namespace of the settings that is watched */
    const char *older_version; /* for definitions that do not have the other */
} sources[INGRESS_KINDS] = {
    [INGRESS_INGRESSES] = {{"networking.k8s.io", "v1", "ingresses"}, .flags = ALWAYS},
    [INGRESS_CLASSES] = {{"networking.k8s.io", "v1", "ingressclasses"}, .flags = ALWAYS},
    [INGRESS_SERVICES] = {.resource = {"", "v1", "services"}},
    [INGRESS_SLICES] = {.resource = {"discovery.k8s.io", "v1", "endpointslices"}},
    [INGRESS_SECRETS] = {.resource = {"", "v1", "secrets"}},
    [INGRESS_NODES] = {.resource = {"", "v1", "nodes"}},
    [INGRESS_PODS] = {.resource = {"", "v1", "pods"}},
    [INGRESS_RECORDS] = {CONFIGMAP(INGRESS_RECORD_NAME)},
    [INGRESS_SETTINGS] = {CONFIGMAP(INGRESS_SETTINGS_NAME)},
    [INGRESS_ACME] = {CONFIGMAP(ACME_RECORD_NAME)},
    [INGRESS_OLD_MIDDLEWARES] = {{"traefik.containo.us", "v1alpha1", "middlewares"}, .flags = CUSTOM},
    [INGRESS_MIDDLEWARES] = {{"traefik.io", "v1alpha1", "middlewares"}, .flags = CUSTOM},
    [INGRESS_OLD_TLS_OPTIONS] = {{"traefik.containo.us", "v1alpha1", "tlsoptions"}, .flags = CUSTOM},
    [INGRESS_TLS_OPTIONS] = {{"traefik.io", "v1alpha1", "tlsoptions"}, .flags = CUSTOM},
    [INGRESS_OLD_ROUTES] = {{"traefik.containo.us", "v1alpha1", "ingressroutes"}, .flags = ALWAYS | CUSTOM},
    [INGRESS_ROUTES] = {{"traefik.io", "v1alpha1", "ingressroutes"}, .flags = ALWAYS | CUSTOM},
    [INGRESS_OLD_TCP_ROUTES] = {{"traefik.containo.us", "v1alpha1", "ingressroutetcps"},
                                .flags = ALWAYS | CUSTOM},
    [INGRESS_TCP_ROUTES] = {{"traefik.io", "v1alpha1", "ingressroutetcps"}, .flags = ALWAYS | CUSTOM},
    [INGRESS_OLD_UDP_ROUTES] = {{"traefik.containo.us", "v1alpha1", "ingressrouteudps"},
                                .flags = ALWAYS | CUSTOM | SERVERS},
    [INGRESS_UDP_ROUTES] = {{"traefik.io", "v1alpha1", "ingressrouteudps"},
                            .flags = ALWAYS | CUSTOM | SERVERS},
    [INGRESS_OLD_TLS_STORES] = {{"traefik.containo.us", "v1alpha1", "tlsstores"}, .flags = CUSTOM},
    [INGRESS_TLS_STORES] = {{"traefik.io", "v1alpha1", "tlsstores"}, .flags = CUSTOM},
    [INGRESS_OLD_TRAEFIK_SERVICES] = {{"traefik.containo.us", "v1alpha1", "traefikservices"},
                                      .flags = CUSTOM},
    [INGRESS_TRAEFIK_SERVICES] = {{"traefik.io", "v1alpha1", "traefikservices"}, .flags = CUSTOM},
    [INGRESS_OLD_TRANSPORTS] = {{"traefik.containo.us", "v1alpha1", "serverstransports"}, .flags = CUSTOM},
    [INGRESS_TRANSPORTS] = {{"traefik.io", "v1alpha1", "serverstransports"}, .flags = CUSTOM},
    [INGRESS_TRAEFIK_CONFIG] = {{"helm.cattle.io", "v1", "helmchartconfigs"},
                                .flags = CUSTOM,
                                .selector = "metadata.name=" TRAEFIK_CONFIG_NAME},
    [INGRESS_GATEWAY_CLASSES] = {{GATEWAY_GROUP, "v1", "gatewayclasses"},
                                 .flags = ALWAYS | CUSTOM | GATEWAYS},
    [INGRESS_GATEWAYS] = {{GATEWAY_GROUP, "v1", "gateways"}, .flags = ALWAYS | CUSTOM | GATEWAYS},
    [INGRESS_HTTP_ROUTES] = {{GATEWAY_GROUP, "v1", "httproutes"}, .flags = CUSTOM | GATEWAYS},
    [INGRESS_GRPC_ROUTES] = {{GATEWAY_GROUP, "v1", "grpcroutes"}, .flags = CUSTOM | GATEWAYS},
    [INGRESS_TLS_ROUTES] = {{GATEWAY_GROUP, "v1", "tlsroutes"},
                            CUSTOM | GATEWAYS,
                            .older_version = "v1alpha2"},
    [INGRESS_GRANTS] = {{GATEWAY_GROUP, "v1", "referencegrants"},
                        CUSTOM | GATEWAYS,
                        .older_version = "v1beta1"},
    [INGRESS_TLS_POLICIES] = {{GATEWAY_GROUP, "v1", "backendtlspolicies"},
                              CUSTOM | GATEWAYS,
                              .older_version = "v1alpha3"},
    [INGRESS_NAMESPACES] = {{"", "v1", "namespaces"}, .flags = GATEWAYS},
    [INGRESS_POOLS] = {CONFIGMAP(CLUSTER_ADDRESSES_NAME), .flags = GATEWAYS},
};

const struct client_resource *ingress_resource_of(enum ingress_kind kind)
{
    return &sources[kind].resource;
}

const char *ingress_older_version(const struct client_resource *resource)
{
    for (const struct source *s = sources; s < sources + INGRESS_KINDS; s++)
        if (!strcmp(s->resource.resource, resource->resource) && !strcmp(s->resource.group, resource->group))
            return s->older_version;
    return NULL;
}

struct mirrored {
    struct ingress_mirror *mirror;
    enum ingress_kind kind;
    struct client_resource resource;
    struct reconcile_source watched[2]; /* without a resource: there is nothing to watch */
    json_t *objects;                    /* under lock */
    bool synced;                        /* under lock */
};

struct ingress_mirror {
    struct client *client;
    struct reconciler *reconciler;
    bool on_agent;
    bool read_failed;                          /* since the last reading of the objects */
    json_t *certificates, *users, *client_cas; /* by the key of their Secret, with its "version" */
    atomic_bool kinds_changed;
    pthread_mutex_t lock;
    json_t *used; /* under lock; NULL: all matter */
    struct mirrored kinds[INGRESS_KINDS];
};

/* What is kept of an object; NULL: nothing. */
static json_t *reduce(enum ingress_kind kind, const json_t *object)
{
    if (kind == INGRESS_PODS && !ingress_pod_takes(object, 0))
        return NULL;
    json_t *kept = kind == INGRESS_SECRETS ? json_object() : json_copy((json_t *)object);
    json_t *metadata = json_copy(json_at(object, "metadata"));
    json_object_del(metadata, "managedFields");
    if (kind == INGRESS_SECRETS)
        json_object_del(metadata, "annotations"); /* kubectl keeps a copy of the data there */
    json_object_set_new(kept, "metadata", metadata);
    return kept;
}

static bool matters(const struct mirrored *of, const json_t *object)
{
    bool by_name = of->kind == INGRESS_SERVICES || of->kind == INGRESS_SLICES || of->kind == INGRESS_SECRETS;
    if (!object || !by_name || !of->mirror->used || json_at(object, "status", "loadBalancer", "ingress"))
        return object;
    const char *name =
        of->kind == INGRESS_SLICES ? kube_label(object, INGRESS_SLICE_LABEL) : kube_name(object);
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(object), name ?: "");
    return json_object_get(of->mirror->used, key);
}

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    struct mirrored *of = arg;
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_t *kept = object && event != CLIENT_DELETED ? reduce(of->kind, object) : NULL;
    pthread_mutex_lock(&of->mirror->lock);
    of->synced |= event == CLIENT_SYNCED;
    bool wakes =
        of->synced && (!object || matters(of, kept) || matters(of, json_object_get(of->objects, key)));
    if (kept)
        json_object_set_new(of->objects, key, kept);
    else
        json_object_del(of->objects, key);
    pthread_mutex_unlock(&of->mirror->lock);
    if (wakes)
        reconciler_wake(of->mirror->reconciler);
}

void ingress_mirror_note_kinds(struct ingress_mirror *m)
{
    m->kinds_changed = true;
    reconciler_wake(m->reconciler);
}

static bool is_served(struct ingress_mirror *m, const struct client_resource *resource)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(m->client);
    return resource->version && kind_set_by_resource(kind_set_served(kinds), resource->group,
                                                     resource->version, resource->resource);
}

static bool has_gateway_api(struct ingress_mirror *m)
{
    return is_served(m, ingress_resource_of(INGRESS_GATEWAY_CLASSES)) &&
           is_served(m, ingress_resource_of(INGRESS_GATEWAYS));
}

/* False: there is nothing to watch. For an agent, its server finds that out. */
static bool find_resource(struct ingress_mirror *m, const struct source *source, struct client_resource *out)
{
    *out = source->resource;
    if (m->on_agent)
        return !(source->flags & SERVERS);
    if ((source->flags & GATEWAYS) && !has_gateway_api(m))
        return false;
    if (!(source->flags & CUSTOM) || is_served(m, out))
        return true;
    out->version = source->older_version;
    return is_served(m, out);
}

static void watch(struct ingress_mirror *m, enum ingress_kind kind)
{
    struct mirrored *of = &m->kinds[kind];
    if (of->objects)
        return;
    *of = (struct mirrored){.mirror = m, .kind = kind, .objects = json_object()};
    of->synced = !find_resource(m, &sources[kind], &of->resource);
    if (of->synced)
        return;
    of->watched[0] =
        (struct reconcile_source){&of->resource,
                                  on_event,
                                  .metadata = kind == INGRESS_SECRETS,
                                  .namespace = sources[kind].selector ? INGRESS_SETTINGS_NAMESPACE : NULL,
                                  .selector = sources[kind].selector,
                                  .node_field = kind == INGRESS_PODS ? "spec.nodeName" : NULL,
                                  .arg = of};
    reconciler_watch(m->reconciler, of->watched);
}

static void forget(struct mirrored *of)
{
    if (of->mirror)
        reconciler_unwatch(of->mirror->reconciler, of->watched);
    json_decref(of->objects);
    *of = (struct mirrored){0};
}

/* A watch ends when its definition changes. */
static void follow_kinds(struct ingress_mirror *m)
{
    if (!atomic_exchange(&m->kinds_changed, false))
        return;
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        if (sources[kind].flags & (CUSTOM | GATEWAYS))
            forget(&m->kinds[kind]);
}

static json_t *read_certificate(const json_t *secret, struct err *err)
{
    json_auto_t *names = json_array();
    mem_auto char *pem = ingress_certificate_of(secret, names, err);
    return pem ? json_pack("{ss sO}", "pem", pem, "names", names) : NULL;
}

static json_t *read_users(const json_t *secret, struct err *err)
{
    return json_pack("{so}", "users", ingress_users_of(secret, err));
}

static const json_t *read_secret(struct ingress_mirror *m, const json_t *secret, json_t *cache,
                                 json_t *(*read)(const json_t *secret, struct err *err))
{
    char key[KUBE_KEY_MAX];
    kube_key(key, secret);
    json_t *found = json_object_get(cache, key);
    if (json_equal(json_at(found, "version"), json_at(secret, "metadata", "resourceVersion")))
        return found;
    json_auto_t *whole = NULL;
    struct err err;
    int rc = client_get(m->client, &kube_secrets, kube_namespace(secret), kube_name(secret), &whole, &err);
    m->read_failed |= rc != 0;
    found = (rc ? NULL : read(whole, &err)) ?: json_pack("{ss}", "fault", err.message);
    json_object_set(found, "version", json_at(whole, "metadata", "resourceVersion"));
    json_object_set_new(cache, key, found);
    return found;
}

static const json_t *find_certificate(void *arg, const json_t *secret)
{
    struct ingress_mirror *m = arg;
    return read_secret(m, secret, m->certificates, read_certificate);
}

static const json_t *find_users(void *arg, const json_t *secret)
{
    struct ingress_mirror *m = arg;
    return read_secret(m, secret, m->users, read_users);
}

static const json_t *find_client_ca(void *arg, const json_t *secret)
{
    struct ingress_mirror *m = arg;
    return read_secret(m, secret, m->client_cas, ingress_client_ca_of);
}

/* With the lock. The namespaces matter only for Gateways, and the cache of an earlier release may lack them.
 */
static bool is_known(const struct ingress_mirror *m, enum ingress_kind kind)
{
    return m->kinds[kind].synced ||
           (kind == INGRESS_NAMESPACES && !json_object_size(m->kinds[INGRESS_GATEWAYS].objects));
}

bool ingress_mirror_read(struct ingress_mirror *m, bool all, struct ingress_world *out)
{
    bool known = true;
    *out = (struct ingress_world){
        .certificate = find_certificate, .users = find_users, .client_ca = find_client_ca, .arg = m};
    m->read_failed = false;
    follow_kinds(m);
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        if (all || (sources[kind].flags & ALWAYS))
            watch(m, kind);
    out->has_gateway_api = !m->on_agent && m->kinds[INGRESS_GATEWAYS].watched->resource;
    pthread_mutex_lock(&m->lock);
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        known &= is_known(m, kind) || !(all || (sources[kind].flags & ALWAYS));
    for (enum ingress_kind kind = 0; known && kind < INGRESS_KINDS; kind++)
        if (all || (sources[kind].flags & ALWAYS))
            out->objects[kind] = json_copy(m->kinds[kind].objects);
    json_decref(m->used);
    m->used = NULL;
    pthread_mutex_unlock(&m->lock);
    return known;
}

void ingress_world_free(struct ingress_world *world)
{
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        json_decref(world->objects[kind]);
}

static void keep_used(json_t *cache, const json_t *used)
{
    const char *key;
    json_t *found;
    void *next;
    json_object_foreach_safe(cache, next, key, found)
    {
        if (!json_object_get(used, key))
            json_object_del(cache, key);
    }
}

/* The watch shows them from then on. */
bool ingress_mirror_fetch_missing(struct ingress_mirror *m, const struct ingress_plan *plan,
                                  struct ingress_world *world)
{
    const char *key, *namespace, *name;
    const json_t *value;
    bool fetched = false;
    json_object_foreach(m->on_agent ? plan->missing : NULL, key, value)
    {
        mem_auto char *parts = mem_strdup(key);
        json_auto_t *secret = NULL;
        struct err err;
        kube_key_split(parts, &namespace, &name);
        if (client_get(m->client, &kube_secrets, namespace, name, &secret, &err))
            continue;
        json_object_set_new(world->objects[INGRESS_SECRETS], key, reduce(INGRESS_SECRETS, secret));
        fetched = true;
    }
    return fetched;
}

bool ingress_mirror_narrow(struct ingress_mirror *m, const struct ingress_plan *plan)
{
    keep_used(m->certificates, plan->used);
    keep_used(m->users, plan->used);
    keep_used(m->client_cas, plan->used);
    pthread_mutex_lock(&m->lock);
    json_decref(m->used);
    m->used = json_incref(plan->used);
    pthread_mutex_unlock(&m->lock);
    return !m->read_failed;
}

void ingress_mirror_rest(struct ingress_mirror *m)
{
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        if (!(sources[kind].flags & ALWAYS))
            forget(&m->kinds[kind]);
}

struct ingress_mirror *ingress_mirror_new(struct client *client, bool on_agent, struct reconciler *reconciler)
{
    struct ingress_mirror *m = mem_zalloc(sizeof(*m));
    m->client = client;
    m->reconciler = reconciler;
    m->on_agent = on_agent;
    m->certificates = json_object();
    m->users = json_object();
    m->client_cas = json_object();
    pthread_mutex_init(&m->lock, NULL);
    return m;
}

void ingress_mirror_free(struct ingress_mirror *m)
{
    if (!m)
        return;
    for (enum ingress_kind kind = 0; kind < INGRESS_KINDS; kind++)
        forget(&m->kinds[kind]);
    pthread_mutex_destroy(&m->lock);
    json_decref(m->used);
    json_decref(m->certificates);
    json_decref(m->users);
    json_decref(m->client_cas);
    free(m);
}
