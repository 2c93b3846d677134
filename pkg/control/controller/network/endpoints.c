/*
 * The endpoints controller: maintains the Endpoints and the EndpointSlices of Services with a selector. Keys:
 * "ns/name" of a Service.
 *
 * For each pod it caches a digest of the fields that endpoints show, and its labels as text. So the many
 * irrelevant pod updates are dropped in the callback, and a Service's pods are found without a list request.
 */
#include "controller/manager_internal.h"

#include "base/buf.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "codec/json.h"
#include "controller/network/endpoints_plan.h"
#include "helpers/network.h"
#include "helpers/sleep.h"

#include <inttypes.h>
#include <string.h>

struct endpoints_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *pods;     /* namespace to name to "digest\nname=value\nname=value\n"; those with an address */
    json_t *services; /* namespace to key to the selector, "name=value\n" for each pair */
    json_t *gone;     /* set of keys of services that were deleted */
    json_t *zones;    /* node to its zone, for those that have one */
};

static void endpoints_start(struct controller *self)
{
    struct endpoints_controller *c = (struct endpoints_controller *)self;
    /* Its own account may not write events. */
    self->events = event_recorder_new(self->options->client, "endpoint-controller", NULL);
    pthread_mutex_init(&c->lock, NULL);
    c->pods = json_object();
    c->services = json_object();
    c->gone = json_object();
    c->zones = json_object();
}

static void endpoints_stop(struct controller *self)
{
    struct endpoints_controller *c = (struct endpoints_controller *)self;
    json_decref(c->pods);
    json_decref(c->services);
    json_decref(c->gone);
    json_decref(c->zones);
    pthread_mutex_destroy(&c->lock);
}

static uint64_t digest_text(uint64_t h, const char *text)
{
    return fnv64_step(fnv64_text(h, text), 0xff);
}

/* What endpoints show of a pod, and its labels. */
static void pod_text(struct buf *out, const json_t *pod)
{
    uint64_t h = FNV64_START;
    h = digest_text(h, json_str_or_empty(pod, "status", "podIP"));
    for (enum ip_family family = 0; family < IP_FAMILIES; family++)
        h = digest_text(h, network_pod_ip(pod, family) ?: "");
    h = digest_text(h, json_str_or_empty(pod, "spec", "nodeName"));
    h = digest_text(h, json_str_or_empty(pod, "spec", "hostname"));
    h = digest_text(h, json_str_or_empty(pod, "spec", "subdomain"));
    h = digest_text(h, kube_uid(pod));
    h = digest_text(h, kube_pod_ready(pod) ? "ready" : "");
    h = digest_text(h, kube_deleting(pod) ? "deleting" : "");
    h = digest_text(h, kube_pod_terminal(pod) ? "terminal" : "");
    buf_printf(out, "%" PRIx64 "\n", h);
    const char *name;
    json_t *value;
    json_object_foreach(json_at(pod, "metadata", "labels"), name, value)
        buf_printf(out, "%s=%s\n", name, json_or_empty_(value));
}

/* Whether a pod's text has every pair of a selector's. The pairs of a selector are lines too. */
static bool text_matches(const char *pod, const char *selector)
{
    const char *labels = strchr(pod, '\n');
    for (const char *pair = selector; *pair;) {
        const char *end = strchr(pair, '\n');
        size_t len = (size_t)(end - pair) + 1; /* with the newline */
        const char *line = labels + 1;
        while (*line && strncmp(line, pair, len) != 0)
            line = strchr(line, '\n') + 1;
        if (!*line)
            return false;
        pair += len;
    }
    return true;
}

/* Sets a text among those of a namespace; NULL removes it. */
static void keep(json_t *all, const char *namespace, const char *name, const char *text)
{
    if (text) {
        json_set_str(json_object_ensure(all, namespace), name, text);
        return;
    }
    json_t *others = json_object_get(all, namespace);
    if (!json_object_del(others, name) && json_object_size(others) == 0)
        json_object_del(all, namespace);
}

/* Asks for every service that had the pod or has it now. The lock is held. */
static void add_services(struct endpoints_controller *c, const char *namespace, const char *before,
                         const char *now)
{
    const char *key;
    json_t *selector;
    json_object_foreach(json_object_get(c->services, namespace), key, selector)
    {
        const char *text = json_string_value(selector);
        if ((before && text_matches(before, text)) || (now && text_matches(now, text)))
            controller_add(&c->base, key);
    }
}

static void pod_event(struct endpoints_controller *c, enum client_event event, const json_t *pod)
{
    buf_auto struct buf text = BUF_INIT;
    bool shown = event != CLIENT_DELETED && (*json_str_or_empty(pod, "status", "podIP") ||
                                             json_array_size(json_at(pod, "status", "podIPs")));
    if (shown)
        pod_text(&text, pod);
    const char *now = shown ? buf_str(&text) : NULL;
    pthread_mutex_lock(&c->lock);
    const char *before = json_str(c->pods, kube_namespace(pod), kube_name(pod));
    if (before && now ? strcmp(before, now) != 0 : before != now) {
        add_services(c, kube_namespace(pod), before, now);
        keep(c->pods, kube_namespace(pod), kube_name(pod), now);
    }
    pthread_mutex_unlock(&c->lock);
}

static void service_event(struct endpoints_controller *c, enum client_event event, const json_t *service)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, service);
    buf_auto struct buf selector = BUF_INIT;
    const char *name;
    json_t *value;
    json_object_foreach(json_at(service, "spec", "selector"), name, value)
        buf_printf(&selector, "%s=%s\n", name, json_or_empty_(value));
    pthread_mutex_lock(&c->lock);
    bool wanted = event != CLIENT_DELETED && endpoints_wanted(service);
    keep(c->services, kube_namespace(service), key, wanted ? buf_str(&selector) : NULL);
    if (event == CLIENT_DELETED)
        json_object_set_new(c->gone, key, json_true());
    else
        json_object_del(c->gone, key);
    pthread_mutex_unlock(&c->lock);
    controller_add(&c->base, key);
}

/* Asks for the services of all namespaces that have endpoints. The lock is held. */
static void add_all_services(struct endpoints_controller *c)
{
    const char *namespace, *key;
    json_t *pods, *selector;
    json_object_foreach(c->pods, namespace, pods)
    {
        json_object_foreach(json_object_get(c->services, namespace), key, selector)
            controller_add(&c->base, key);
    }
}

/* Zones seldom change; when one does, any service may have endpoints there. */
static void node_event(struct endpoints_controller *c, enum client_event event, const json_t *node)
{
    const char *zone = event == CLIENT_DELETED ? NULL : kube_label(node, "topology.kubernetes.io/zone");
    pthread_mutex_lock(&c->lock);
    bool changed = strcmp(json_str_or_empty(c->zones, kube_name(node)), zone ? zone : "") != 0;
    if (changed && zone)
        json_set_str(c->zones, kube_name(node), zone);
    else if (changed)
        json_object_del(c->zones, kube_name(node));
    if (changed)
        add_all_services(c);
    pthread_mutex_unlock(&c->lock);
}

static void endpoints_event(struct controller *self, const struct watched *kind, enum client_event event,
                            const json_t *object)
{
    struct endpoints_controller *c = (struct endpoints_controller *)self;
    char key[KUBE_KEY_MAX];
    if (kind->id == KIND_POD) {
        pod_event(c, event, object);
    } else if (kind->id == KIND_SERVICE) {
        service_event(c, event, object);
    } else if (kind->id == KIND_NODE) {
        node_event(c, event, object);
    } else if (kind->id == KIND_ENDPOINTS && event == CLIENT_DELETED) {
        controller_add_object(self, object);
    } else if (kind->id == KIND_ENDPOINTSLICE && event == CLIENT_DELETED) {
        const char *service = kube_label(object, "kubernetes.io/service-name");
        snprintf(key, sizeof(key), "%s/%s", kube_namespace(object), service ? service : "");
        controller_add(self, key);
    }
}

static void endpoints_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    /* Endpoints of ours may have lost their service. */
    if (kind->id == KIND_SERVICE ||
        (kind->id == KIND_ENDPOINTS && kube_label(object, "endpoints.kubernetes.io/managed-by")))
        controller_add_object(self, object);
}

/* The pods that the service selects, read one by one. */
static int read_pods(struct endpoints_controller *c, const char *service, const char *namespace,
                     json_t **pods, struct err *err)
{
    json_auto_t *names = json_array();
    pthread_mutex_lock(&c->lock);
    const char *selector = json_str(c->services, namespace, service), *name;
    json_t *text;
    json_object_foreach(json_object_get(c->pods, namespace), name, text)
    {
        if (selector && text_matches(json_string_value(text), selector))
            json_array_append_new(names, json_string(name));
    }
    pthread_mutex_unlock(&c->lock);
    json_auto_t *found = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_t *pod = NULL;
        int rc = client_get_lean(c->base.client, &kube_pods, namespace,
                                 json_string_value(json_array_get(names, i)), &pod, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        if (!rc)
            json_array_append_new(found, pod);
    }
    *pods = json_incref(found);
    return 0;
}

static int write_endpoints(struct controller *self, const json_t *service, const json_t *pods,
                           struct err *err)
{
    json_auto_t *old = NULL;
    const char *namespace = kube_namespace(service);
    int rc = client_get(self->client, &kube_endpoints, namespace, kube_name(service), &old, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *want = endpoints_object(service, pods, old);
    if (!old)
        rc = client_create(self->client, &kube_endpoints, namespace, want, NULL, err);
    else if (!kube_equal(old, want))
        rc = client_update(self->client, &kube_endpoints, NULL, want, NULL, err);
    else
        rc = 0;
    return rc;
}

static int apply_slices(struct controller *self, const char *namespace, const struct endpointslice_plan *plan,
                        struct err *err)
{
    struct client *client = client_as(self->client, "endpointslice-controller");
    size_t i;
    json_t *slice;
    int rc = 0;
    json_array_foreach(plan->create, i, slice)
    {
        rc = rc ? rc : client_create(client, &kube_endpointslices, namespace, slice, NULL, err);
    }
    json_array_foreach(plan->update, i, slice)
    {
        rc = rc ? rc : client_update(client, &kube_endpointslices, NULL, slice, NULL, err);
    }
    json_array_foreach(plan->remove, i, slice)
    {
        if (!rc)
            rc = client_delete(client, &kube_endpointslices, namespace, kube_name(slice), NULL, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    return rc;
}

/* The slices of the service that this controller made; others may be a user's own. */
static int read_slices(struct controller *self, const json_t *service, json_t **slices, struct err *err)
{
    json_auto_t *owned = NULL;
    int rc = kube_list_owned(self->client, &kube_endpointslices, kube_namespace(service), kube_uid(service),
                             &owned, err);
    if (rc)
        return rc;
    *slices = json_array();
    size_t i;
    json_t *slice;
    json_array_foreach(owned, i, slice)
    {
        const char *manager = kube_label(slice, "endpointslice.kubernetes.io/managed-by");
        if (manager && !strcmp(manager, ENDPOINTSLICE_MANAGER))
            json_array_append(*slices, slice);
    }
    return 0;
}

/* Node to zone, for the nodes of these pods. */
static json_t *zones_of(struct endpoints_controller *c, const json_t *pods)
{
    json_t *zones = json_object(), *pod;
    size_t i;
    pthread_mutex_lock(&c->lock);
    json_array_foreach(pods, i, pod)
    {
        const char *node = json_str_or_empty(pod, "spec", "nodeName");
        json_object_set(zones, node, json_object_get(c->zones, node));
    }
    pthread_mutex_unlock(&c->lock);
    return zones;
}

static int write_slices(struct controller *self, const json_t *service, const json_t *pods, struct err *err)
{
    struct endpoints_controller *c = (struct endpoints_controller *)self;
    json_auto_t *slices = NULL;
    int rc = read_slices(self, service, &slices, err);
    if (rc)
        return rc;
    struct endpointslice_plan plan;
    json_auto_t *zones = zones_of(c, pods);
    endpointslice_plan(&plan, service, pods, slices, zones);
    rc = apply_slices(self, kube_namespace(service), &plan, err);
    endpointslice_plan_free(&plan);
    return rc;
}

/* True once after a service was deleted. */
static bool take_gone(struct endpoints_controller *c, const char *key)
{
    pthread_mutex_lock(&c->lock);
    bool gone = !json_object_del(c->gone, key);
    pthread_mutex_unlock(&c->lock);
    return gone;
}

/* Endpoints have no owner that would take them along, as slices do: a service that goes takes those of its
 * name, also where a user wrote them. Without a service that was, a user's may be meant for one to come. */
static int remove_endpoints(struct endpoints_controller *c, const char *key, const char *namespace,
                            const char *name, struct err *err)
{
    json_auto_t *old = NULL;
    bool gone = take_gone(c, key);
    int rc = client_get(c->base.client, &kube_endpoints, namespace, name, &old, err);
    if (!rc && (gone || kube_label(old, "endpoints.kubernetes.io/managed-by")))
        rc = client_delete(c->base.client, &kube_endpoints, namespace, name, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static void endpoints_left_out(struct controller *self, const char *key)
{
    take_gone((struct endpoints_controller *)self, key);
}

static int endpoints_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    (void)again_us;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *service = NULL;
    int rc = client_get(self->client, &kube_services, namespace, name, &service, err);
    if (rc == ERR_NOT_FOUND)
        return remove_endpoints((struct endpoints_controller *)self, in->key, namespace, name, err);
    if (rc || !endpoints_wanted(service))
        return rc;
    json_auto_t *selected = NULL;
    rc = read_pods((struct endpoints_controller *)self, in->key, namespace, &selected, err);
    if (rc)
        return rc;
    json_auto_t *pods = endpoints_limit_pods(service, selected);
    if (json_array_size(pods) < json_array_size(selected))
        controller_record(self, service, EVENT_WARNING, "TooManyEndpoints",
                          "Only %zu of %zu pods are endpoints: the number of ports times the number of pods "
                          "is limited to %d",
                          json_array_size(pods), json_array_size(selected), ENDPOINTS_PAIRS_MAX);
    if (sleep_service_is_on_demand(service)) /* connections may be waiting for the slices */
        return write_slices(self, service, pods, err) ?: write_endpoints(self, service, pods, err);
    return write_endpoints(self, service, pods, err) ?: write_slices(self, service, pods, err);
}

const struct controller_type endpoints_controller = {
    .name = "endpoints",
    .account = "endpoint-controller",
    .needs = NEEDS(KIND_POD) | NEEDS(KIND_NODE),
    .size = sizeof(struct endpoints_controller),
    .kind = &kube_services,
    .start = endpoints_start,
    .stop = endpoints_stop,
    .event = endpoints_event,
    .again = endpoints_again,
    .left_out = endpoints_left_out,
    .sync = endpoints_sync,
};
