/* See mirror.h. Only the metadata of Secrets is watched: those that are needed are read once per version. */
#include "ingress/mirror.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/certificate.h"

#define ALWAYS (INGRESS_CLASSES + 1) /* so many kinds are watched in any case */

const struct client_resource ingress_resource = {"networking.k8s.io", "v1", "ingresses"};
static const struct client_resource classes = {"networking.k8s.io", "v1", "ingressclasses"};

static const struct client_resource *const resources[INGRESS_KINDS] = {
    [INGRESS_INGRESSES] = &ingress_resource,
    [INGRESS_CLASSES] = &classes,
    [INGRESS_SERVICES] = &kube_services,
    [INGRESS_SLICES] = &kube_endpointslices,
    [INGRESS_SECRETS] = &kube_secrets,
    [INGRESS_NODES] = &kube_nodes,
    [INGRESS_PODS] = &kube_pods,
    [INGRESS_RECORDS] = &kube_configmaps,
};

struct mirrored {
    struct ingress_mirror *mirror;
    enum ingress_kind kind;
    struct client_watch *watch;
    json_t *objects; /* under lock */
    bool synced;     /* under lock */
};

struct ingress_mirror {
    struct client *client;
    struct worker *worker;
    char *own_pods;       /* a field selector */
    json_t *certificates; /* by the key of their Secret, with its "version" */
    pthread_mutex_t lock;
    json_t *used; /* under lock; NULL: all matter */
    struct mirrored kinds[INGRESS_KINDS];
};

/* What is kept of an object; NULL: nothing. */
static json_t *reduce(enum ingress_kind kind, const json_t *object)
{
    if (kind == INGRESS_PODS && !ingress_pod_takes(object, INGRESS_HTTP_PORT) &&
        !ingress_pod_takes(object, INGRESS_HTTPS_PORT))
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
        worker_wake(of->mirror->worker);
}

static void watch(struct ingress_mirror *m, enum ingress_kind kind)
{
    struct mirrored *of = &m->kinds[kind];
    if (of->objects)
        return;
    *of = (struct mirrored){.mirror = m, .kind = kind, .objects = json_object()};
    if (kind == INGRESS_SECRETS)
        of->watch = client_watch_start_metadata(m->client, resources[kind], on_event, of);
    else if (kind == INGRESS_RECORDS)
        of->watch = client_watch_start(m->client, resources[kind], INGRESS_RECORD_NAMESPACE,
                                       "metadata.name=" INGRESS_RECORD_NAME, on_event, of);
    else
        of->watch = client_watch_start(m->client, resources[kind], NULL,
                                       kind == INGRESS_PODS ? m->own_pods : NULL, on_event, of);
}

static void forget_from(struct ingress_mirror *m, enum ingress_kind first)
{
    for (struct mirrored *of = m->kinds + first; of < m->kinds + INGRESS_KINDS; of++) {
        if (of->watch)
            client_watch_stop(of->watch);
        json_decref(of->objects);
        *of = (struct mirrored){.watch = NULL};
    }
}

static const json_t *find_certificate(void *arg, const json_t *secret)
{
    struct ingress_mirror *m = arg;
    char key[KUBE_KEY_MAX];
    kube_key(key, secret);
    json_t *found = json_object_get(m->certificates, key);
    if (json_equal(json_at(found, "version"), json_at(secret, "metadata", "resourceVersion")))
        return found;
    json_auto_t *whole = NULL, *names = json_array();
    struct err err;
    int rc = client_get(m->client, &kube_secrets, kube_namespace(secret), kube_name(secret), &whole, &err);
    mem_auto char *pem = rc ? NULL : ingress_certificate_of(whole, names, &err);
    found = json_pack("{ss sO* sO*}", pem ? "pem" : "fault", pem ?: err.message, "names", pem ? names : NULL,
                      "version", json_at(whole, "metadata", "resourceVersion"));
    json_object_set_new(m->certificates, key, found);
    return found;
}

bool ingress_mirror_read(struct ingress_mirror *m, bool all, struct ingress_world *out)
{
    const enum ingress_kind count = all ? INGRESS_KINDS : ALWAYS;
    bool known = true;
    *out = (struct ingress_world){.certificate = find_certificate, .arg = m};
    for (enum ingress_kind kind = 0; kind < count; kind++)
        watch(m, kind);
    pthread_mutex_lock(&m->lock);
    for (enum ingress_kind kind = 0; kind < count; kind++)
        known &= m->kinds[kind].synced;
    for (enum ingress_kind kind = 0; known && kind < count; kind++)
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

void ingress_mirror_narrow(struct ingress_mirror *m, json_t *used)
{
    const char *key;
    json_t *certificate;
    void *next;
    json_object_foreach_safe(m->certificates, next, key, certificate)
    {
        if (!json_object_get(used, key))
            json_object_del(m->certificates, key);
    }
    pthread_mutex_lock(&m->lock);
    json_decref(m->used);
    m->used = json_incref(used);
    pthread_mutex_unlock(&m->lock);
}

void ingress_mirror_rest(struct ingress_mirror *m)
{
    forget_from(m, ALWAYS);
}

struct ingress_mirror *ingress_mirror_new(struct client *client, const char *node, struct worker *worker)
{
    struct ingress_mirror *m = mem_zalloc(sizeof(*m));
    m->client = client;
    m->worker = worker;
    m->own_pods = mem_printf("spec.nodeName=%s", node);
    m->certificates = json_object();
    pthread_mutex_init(&m->lock, NULL);
    return m;
}

void ingress_mirror_free(struct ingress_mirror *m)
{
    if (!m)
        return;
    forget_from(m, 0);
    pthread_mutex_destroy(&m->lock);
    json_decref(m->used);
    json_decref(m->certificates);
    free(m->own_pods);
    free(m);
}
