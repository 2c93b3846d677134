/*
 * The disruption controller: maintains the status of PodDisruptionBudgets, which says how many pods may be
 * evicted. Keys: "ns/name" of a budget.
 *
 * A pod affects the budgets that select it, and those that included it in their last count. The expected
 * number of pods comes from the scale of their controllers, of whatever kind.
 */
#include "controller/manager_internal.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"
#include "controller/core/disruption_plan.h"
#include "helpers/disruption_budget.h"
#include "object/selector/selector.h"

#include <string.h>

static const struct client_resource budgets = {"policy", "v1", "poddisruptionbudgets"};

struct disruption_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *selectors; /* namespace -> name of a budget -> {"spec": {"selector"}} */
    json_t *counted;   /* key of a budget -> the names of its pods, as a set */
};

static void disruption_start(struct controller *self)
{
    struct disruption_controller *c = (struct disruption_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->selectors = json_object();
    c->counted = json_object();
}

static void disruption_stop(struct controller *self)
{
    struct disruption_controller *c = (struct disruption_controller *)self;
    json_decref(c->selectors);
    json_decref(c->counted);
    pthread_mutex_destroy(&c->lock);
}

/* ---- changes ---- */

static void budget_event(struct disruption_controller *c, enum client_event event, const json_t *budget)
{
    const char *namespace = kube_namespace(budget);
    json_t *selector = json_at(budget, "spec", "selector");
    pthread_mutex_lock(&c->lock);
    json_t *known = json_object_ensure(c->selectors, namespace);
    if (event != CLIENT_DELETED)
        json_object_set_new(known, kube_name(budget), json_pack("{s{sO*}}", "spec", "selector", selector));
    else
        json_object_del(known, kube_name(budget));
    if (!json_object_size(known))
        json_object_del(c->selectors, namespace);
    pthread_mutex_unlock(&c->lock);
    controller_add_object(&c->base, budget);
}

static void pod_event(struct disruption_controller *c, const json_t *pod)
{
    const char *name;
    json_t *budget;
    pthread_mutex_lock(&c->lock);
    json_object_foreach(json_object_get(c->selectors, kube_namespace(pod)), name, budget)
    {
        mem_auto char *key = mem_printf("%s/%s", kube_namespace(pod), name);
        if (json_at(c->counted, key, kube_name(pod)) ||
            budget_covers(budget, json_at(pod, "metadata", "labels")))
            controller_add(&c->base, key);
    }
    pthread_mutex_unlock(&c->lock);
}

static void disruption_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    struct disruption_controller *c = (struct disruption_controller *)self;
    if (kind == self->own)
        budget_event(c, event, object);
    else if (kind->id == KIND_POD)
        pod_event(c, object);
}

static void disruption_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
}

/* pods NULL: the budget is gone, or another node's. A pod that was not known may have changed since it was
 * listed, and nobody asked for the budget then: so it is looked at once more. */
static void remember(struct disruption_controller *c, const char *key, const json_t *pods)
{
    json_auto_t *names = json_object();
    bool news = false;
    size_t i;
    json_t *pod;
    pthread_mutex_lock(&c->lock);
    json_array_foreach(pods, i, pod)
    {
        news |= !json_at(c->counted, key, kube_name(pod));
        json_object_set_new(names, kube_name(pod), json_true());
    }
    if (json_object_size(names))
        json_object_set(c->counted, key, names);
    else
        json_object_del(c->counted, key);
    pthread_mutex_unlock(&c->lock);
    if (news)
        controller_add(&c->base, key);
}

static void disruption_left_out(struct controller *self, const char *key)
{
    remember((struct disruption_controller *)self, key, NULL);
}

/* ---- what the controllers of pods want ---- */

static const struct schema_kind *kind_of(const struct kind_set *kinds, const json_t *ref)
{
    return kind_set_by_api_version(kinds, json_str_or_empty(ref, "apiVersion"),
                                   json_str_or_empty(ref, "kind"));
}

/* An object that a reference names, or its subresource; NULL: there is none, or another one of its name. */
static int read_owner(struct controller *self, const char *namespace, const json_t *ref, const char *sub,
                      json_t **out, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    const struct schema_kind *kind = kind_of(kinds, ref);
    if (!kind)
        return 0;
    struct client_request request = {.verb = CLIENT_GET,
                                     .resource = {kind->group, kind->version, kind->plural},
                                     .subresource = sub,
                                     .namespace = namespace,
                                     .name = json_str_or_empty(ref, "name")};
    int rc = client_do(self->client, &request, out, err);
    if (!rc && strcmp(kube_uid(*out), json_str_or_empty(ref, "uid")) != 0) {
        json_decref(*out);
        *out = NULL;
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The scale of who controls a pod: of a ReplicaSet's Deployment, where it has one. */
static int read_scale(struct controller *self, const char *namespace, const json_t *ref, json_t **scale,
                      struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    const struct schema_kind *kind = kind_of(kinds, ref);
    if (kind && !schema_subresource_find(kind, "scale"))
        return err_set(err, ERR_INVALID, "%s%s%s does not implement the scale subresource", kind->plural,
                       *kind->group ? "." : "", kind->group);
    json_auto_t *set = NULL;
    int rc = 0;
    if (!strcmp(json_str_or_empty(ref, "kind"), "ReplicaSet"))
        rc = read_owner(self, namespace, ref, NULL, &set, err);
    if (!rc && !strcmp(json_str_or_empty(kube_controller(set), "kind"), "Deployment"))
        rc = read_owner(self, namespace, kube_controller(set), "scale", scale, err);
    return rc || *scale ? rc : read_owner(self, namespace, ref, "scale", scale, err);
}

/* Adds up the scales of all controllers, each once. Pods without one are counted in *unmanaged. */
static int sum_scales(struct controller *self, const json_t *pods, int64_t *wanted, size_t *unmanaged,
                      struct err *err)
{
    json_auto_t *refs = json_object(), *scales = json_object(); /* by uid */
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        const json_t *ref = kube_controller(pod);
        const char *uid = json_str_or_empty(ref, "uid");
        *unmanaged += !ref;
        if (!ref || json_object_get(refs, uid))
            continue;
        json_auto_t *scale = NULL;
        int rc = read_scale(self, kube_namespace(pod), ref, &scale, err);
        if (!rc && !scale)
            rc = err_set(err, ERR_INVALID, "found no controllers for pod \"%s\"", kube_name(pod));
        if (rc)
            return rc;
        json_object_set_new(refs, uid, json_true());
        if (!json_object_get(scales, kube_uid(scale)))
            *wanted += json_int_or(0, scale, "spec", "replicas");
        json_object_set_new(scales, kube_uid(scale), json_true());
    }
    return 0;
}

/* ---- the status ---- */

static int list_pods(struct controller *self, const json_t *budget, json_t **pods, struct err *err)
{
    const json_t *selector = json_at(budget, "spec", "selector");
    buf_auto struct buf text = BUF_INIT;
    if (!json_is_object(selector)) {
        *pods = json_array();
        return 0;
    }
    selector_write(&text, selector);
    return client_list(self->client, &kube_pods, kube_namespace(budget), buf_str(&text), NULL, pods, err);
}

static void tell(struct controller *self, const struct disruption_view *view, size_t unmanaged)
{
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        if (disruption_failed(view, pod))
            event_record_kind(self->events, "v1", "Pod", pod, EVENT_WARNING, "NotDeleted",
                              "Pod was expected by PDB %s/%s to be deleted but it wasn't",
                              kube_namespace(view->budget), kube_name(view->budget));
    }
    if (!json_array_size(view->pods))
        controller_record(self, view->budget, EVENT_NORMAL, "NoPods", "No matching pods found");
    if (unmanaged)
        controller_record(self, view->budget, EVENT_WARNING, "UnmanagedPods",
                          "%zu of the selected pods have no controller, so the expected number of pods is "
                          "unknown. Use an integer for \".spec.minAvailable\" to count them",
                          unmanaged);
}

/* What could not be counted allows nothing. */
static json_t *failed_status(struct controller *self, const json_t *budget, const char *why, int64_t now_us)
{
    json_t *old = json_object_get(budget, "status");
    json_t *status = old ? json_deep_copy(old) : json_object();
    controller_record(self, budget, EVENT_WARNING, "CalculateExpectedPodCountFailed",
                      "Failed to calculate the number of expected pods: %s", why);
    budget_fail(status, why, now_us);
    return status;
}

/* The version that was read is a precondition: an eviction may have taken a disruption meanwhile. */
static int write_status(struct controller *self, json_t *budget, json_t *status, struct err *err)
{
    json_object_set(budget, "status", status);
    int rc = client_update(self->client, &budgets, "status", budget, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int count(struct controller *self, json_t *budget, const json_t *pods, const struct sync_in *in,
                 int64_t *again_us, struct err *err)
{
    struct disruption_view view = {.budget = budget, .pods = pods, .now_us = in->now_us};
    size_t unmanaged = 0;
    int64_t due_us = 0;
    int rc = disruption_needs_scale(budget) ? sum_scales(self, pods, &view.wanted, &unmanaged, err) : 0;
    if (rc && rc != ERR_INVALID)
        return rc;
    json_auto_t *status =
        rc ? failed_status(self, budget, err->message, in->now_us) : disruption_status(&view, &due_us);
    if (due_us)
        *again_us = due_us - in->now_us;
    if (kube_equal(json_object_get(budget, "status"), status))
        return 0;
    if (!rc)
        tell(self, &view, unmanaged);
    return write_status(self, budget, status, err);
}

static int disruption_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    struct disruption_controller *c = (struct disruption_controller *)self;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *budget = NULL, *pods = NULL;
    int rc = client_get(self->client, &budgets, namespace, name, &budget, err);
    if (!rc)
        rc = list_pods(self, budget, &pods, err);
    remember(c, in->key, pods);
    if (!rc)
        rc = count(self, budget, pods, in, again_us, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type disruption_controller = {
    .name = "disruption",
    .component = "controllermanager",
    .account = "disruption-controller",
    .needs = NEEDS(KIND_POD),
    .size = sizeof(struct disruption_controller),
    .kind = &budgets,
    .start = disruption_start,
    .stop = disruption_stop,
    .event = disruption_event,
    .again = disruption_again,
    .left_out = disruption_left_out,
    .sync = disruption_sync,
};
