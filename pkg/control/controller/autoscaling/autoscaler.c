/*
 * The HorizontalPodAutoscaler controller. Keys: "ns/name".
 *
 * Each autoscaler is reconciled every 15 seconds, and when its spec changes. If its metrics have not arrived
 * yet, the reconciler requests them and returns; it runs again when they arrive (metrics_client.h).
 */
#include "controller/manager_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "controller/autoscaling/autoscaler_plan.h"
#include "helpers/sleep.h"
#include "object/selector/selector.h"

#define PERIOD_US 15000000LL
#define SHARED_US 5000000LL /* a reading that came so long before a look is good for it */
#define READINGS_KEPT_US 120000000LL

static const struct client_resource autoscalers = {"autoscaling", "v2", "horizontalpodautoscalers"};

struct autoscaler_controller {
    struct controller base;
    struct metrics_client *readings;
    pthread_mutex_t lock;
    json_t *specs;     /* namespace -> name -> spec, of all autoscalers */
    json_t *selectors; /* key -> the selector of its target, as it was read last */
    json_t *histories; /* key -> history, of this node's; each is used by who works on the key */
};

static void on_reading(void *arg, const char *key)
{
    controller_add(arg, key);
}

static void autoscaler_start(struct controller *self)
{
    struct autoscaler_controller *c = (struct autoscaler_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->readings = metrics_client_new(&self->options->metrics, on_reading, self);
    c->specs = json_object();
    c->selectors = json_object();
    c->histories = json_object();
}

static void autoscaler_stop(struct controller *self)
{
    struct autoscaler_controller *c = (struct autoscaler_controller *)self;
    metrics_client_free(c->readings);
    json_decref(c->specs);
    json_decref(c->selectors);
    json_decref(c->histories);
    pthread_mutex_destroy(&c->lock);
}

static void autoscaler_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    struct autoscaler_controller *c = (struct autoscaler_controller *)self;
    char key[KUBE_KEY_MAX];
    if (kind != self->own)
        return;
    kube_key(key, object);
    pthread_mutex_lock(&c->lock);
    json_t *specs = json_object_ensure(c->specs, kube_namespace(object)),
           *spec = json_object_get(object, "spec");
    if (event != CLIENT_MODIFIED || !json_equal(json_object_get(specs, kube_name(object)), spec)) {
        json_object_set_new(specs, kube_name(object), json_deep_copy(spec));
        json_object_del(c->selectors, key);
        controller_add(self, key);
    }
    if (event == CLIENT_DELETED) {
        json_object_del(specs, kube_name(object));
        json_object_del(c->histories, key);
    }
    if (!json_object_size(specs))
        json_object_del(c->specs, kube_namespace(object));
    pthread_mutex_unlock(&c->lock);
}

static void autoscaler_left_out(struct controller *self, const char *key)
{
    struct autoscaler_controller *c = (struct autoscaler_controller *)self;
    pthread_mutex_lock(&c->lock);
    json_object_del(c->histories, key);
    bool none = !json_object_size(c->histories);
    pthread_mutex_unlock(&c->lock);
    if (none)
        metrics_client_forget(c->readings, INT64_MAX);
}

/* ---- the target ---- */

/* Reads the scale of an autoscaler's target, or patches it. */
static int ask_scale(struct controller *self, const char *namespace, const json_t *spec, const json_t *patch,
                     json_t **out, struct err *err)
{
    const json_t *ref = json_object_get(spec, "scaleTargetRef");
    const char *version = json_str(ref, "apiVersion") ?: "v1", *name = json_str_or_empty(ref, "kind");
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    const struct schema_kind *kind = kind_set_by_api_version(kinds, version, name);
    if (!kind)
        return err_set(err, ERR_INVALID, "no matches for kind \"%s\" in version \"%s\"", name, version);
    kind = kind->stored ?: kind;
    if (!kind->namespaced || !schema_subresource_find(kind, "scale"))
        return err_set(err, ERR_INVALID, "%s have no scale subresource in a namespace", kind->plural);
    struct client_request request = {.verb = patch ? CLIENT_PATCH : CLIENT_GET,
                                     .resource = {kind->group, kind->version, kind->plural},
                                     .subresource = "scale",
                                     .namespace = namespace,
                                     .name = json_str_or_empty(ref, "name"),
                                     .body = patch,
                                     .patch = CLIENT_PATCH_MERGE};
    return client_do(self->client, &request, out, err);
}

static bool selects_any(const char *text, const json_t *pods)
{
    struct selector *selector = NULL;
    bool found = false;
    if (!text || selector_parse_labels(&selector, text, NULL))
        return false;
    for (size_t i = 0; !found && i < json_array_size(pods); i++)
        found = selector_matches_labels(selector, json_at(json_array_get(pods, i), "metadata", "labels"));
    selector_free(selector);
    return found;
}

/* Whether the target of another autoscaler has some of the pods. Selectors hardly ever change, so only one
 * that says yes is read again. */
static bool shares_pods(struct autoscaler_controller *c, const struct autoscaler_view *view, const char *name,
                        const json_t *spec)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(view->autoscaler), name);
    json_auto_t *scale = NULL;
    struct err err;
    pthread_mutex_lock(&c->lock);
    mem_auto char *known = mem_strdup(json_str(c->selectors, key));
    pthread_mutex_unlock(&c->lock);
    if ((known && !selects_any(known, view->pods)) ||
        ask_scale(&c->base, kube_namespace(view->autoscaler), spec, NULL, &scale, &err))
        return false;
    pthread_mutex_lock(&c->lock);
    json_object_set_new(c->selectors, key, json_copy(json_at(scale, "status", "selector")));
    pthread_mutex_unlock(&c->lock);
    return selects_any(json_str(scale, "status", "selector"), view->pods);
}

static int check_alone(struct autoscaler_controller *c, const struct autoscaler_view *view, struct err *err)
{
    const char *name, *own = kube_name(view->autoscaler);
    json_t *spec;
    pthread_mutex_lock(&c->lock);
    json_auto_t *others = json_deep_copy(json_object_get(c->specs, kube_namespace(view->autoscaler)));
    pthread_mutex_unlock(&c->lock);
    json_object_foreach(others, name, spec)
    {
        if (strcmp(name, own) != 0 && shares_pods(c, view, name, spec))
            return err_set(err, ERR_CONFLICT, "pods by selector %s are controlled by multiple HPAs: [%s %s]",
                           json_str_or_empty(view->scale, "status", "selector"), own, name);
    }
    return 0;
}

/* ---- a look ---- */

/* NULL: some are still to come. */
static json_t *read_metrics(struct autoscaler_controller *c, const struct autoscaler_view *view,
                            const char *key)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const json_t *metrics = json_at(view->autoscaler, "spec", "metrics"), *metric;
    int64_t began_us = json_int_or(view->mono_us, view->history, "began");
    json_auto_t *answers = json_array();
    size_t i;
    metrics_client_forget(c->readings, view->mono_us - READINGS_KEPT_US);
    json_array_foreach(metrics, i, metric)
    {
        buf_auto struct buf path = BUF_INIT;
        struct err err;
        json_t *answer = autoscaler_path(&path, view, metric, kinds, &err)
                             ? json_string(err.message)
                             : metrics_client_get(c->readings, buf_str(&path), began_us - SHARED_US, key);
        if (answer)
            json_array_append_new(answers, answer);
    }
    json_set_int(view->history, "began", began_us);
    return json_array_size(answers) == json_array_size(metrics) ? json_incref(answers) : NULL;
}

static void plan_by_metrics(struct autoscaler_controller *c, struct autoscaler_plan *plan,
                            struct autoscaler_view view)
{
    const char *selector = json_str_or_empty(view.scale, "status", "selector");
    json_auto_t *pods = NULL;
    struct err err;
    int rc = *selector ? client_list(c->base.client, &kube_pods, kube_namespace(view.autoscaler), selector,
                                     NULL, &pods, &err)
                       : err_set(&err, ERR_INVALID, "the HPA target's scale is missing a selector");
    const char *reason = rc ? "InvalidSelector" : "AmbiguousSelector";
    view.pods = pods;
    if (rc || check_alone(c, &view, &err)) {
        autoscaler_condition(plan, "ScalingActive", false, reason, "%s", err.message);
        autoscaler_warn(plan, reason, err.message);
        return;
    }
    autoscaler_plan_metrics(plan, &view);
}

static void rescale(struct controller *self, struct autoscaler_plan *plan, const struct autoscaler_view *view)
{
    json_auto_t *patch = json_pack("{s{sI}}", "spec", "replicas", (json_int_t)plan->replicas);
    mem_auto char *what =
        mem_printf("New size: %lld; reason: %s", (long long)plan->replicas, buf_str(&plan->reason));
    struct err err;
    if (ask_scale(self, kube_namespace(view->autoscaler), json_object_get(view->autoscaler, "spec"), patch,
                  NULL, &err)) {
        autoscaler_condition(plan, "AbleToScale", false, "FailedUpdateScale",
                             "the HPA controller was unable to update the target scale: %s", err.message);
        err_wrap(&err, "%s; error", what);
        autoscaler_warn(plan, "FailedRescale", err.message);
        return;
    }
    autoscaler_plan_done(plan, view);
    controller_record(self, view->autoscaler, EVENT_NORMAL, "SuccessfulRescale", "%s", what);
}

static bool target_sleeps(const struct controller *self, const json_t *autoscaler)
{
    const json_t *ref = json_at(autoscaler, "spec", "scaleTargetRef");
    const char *kind = json_str_or_empty(ref, "kind");
    bool stateful = !strcmp(kind, "StatefulSet");
    const struct client_resource resource = {"apps", "v1", stateful ? "statefulsets" : "deployments"};
    json_auto_t *target = NULL;
    if (!strcmp(json_str_or_empty(ref, "apiVersion"), "apps/v1") && (stateful || !strcmp(kind, "Deployment")))
        client_get_lean(self->client, &resource, kube_namespace(autoscaler), json_str_or_empty(ref, "name"),
                        &target, NULL);
    return sleep_mode_now(target) != NULL;
}

/* False: it waits for readings. */
static bool look(struct autoscaler_controller *c, struct autoscaler_plan *plan, struct autoscaler_view view,
                 const char *key)
{
    json_auto_t *scale = NULL, *answers = NULL;
    struct err err;
    if (ask_scale(&c->base, kube_namespace(view.autoscaler), json_object_get(view.autoscaler, "spec"), NULL,
                  &scale, &err)) {
        autoscaler_condition(plan, "AbleToScale", false, "FailedGetScale",
                             "the HPA controller was unable to get the target's current scale: %s",
                             err.message);
        autoscaler_warn(plan, "FailedGetScale", err.message);
        return true;
    }
    view.scale = scale;
    if (!autoscaler_plan_bounds(plan, &view)) {
        if (target_sleeps(&c->base, view.autoscaler)) {
            autoscaler_condition(plan, "ScalingActive", false, "ScalingDisabled",
                                 "scaling is disabled while the target is asleep");
            return true;
        }
        view.answers = answers = read_metrics(c, &view, key);
        if (!answers)
            return false;
        plan_by_metrics(c, plan, view);
    }
    if (plan->rescale)
        rescale(&c->base, plan, &view);
    return true;
}

/* Warnings go with a new status: what stays wrong writes nothing more. */
static int tell(struct controller *self, json_t *autoscaler, const struct autoscaler_plan *plan,
                struct err *err)
{
    size_t i;
    const json_t *warning;
    if (!autoscaler_status_is_news(autoscaler, plan->status))
        return 0;
    json_array_foreach(plan->warnings, i, warning)
    {
        controller_record(self, autoscaler, EVENT_WARNING, json_or_empty_(json_array_get(warning, 0)), "%s",
                          json_or_empty_(json_array_get(warning, 1)));
    }
    json_object_set(autoscaler, "status", plan->status);
    return client_update(self->client, &autoscalers, "status", autoscaler, NULL, err);
}

static int autoscaler_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    struct autoscaler_controller *c = (struct autoscaler_controller *)self;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *autoscaler = NULL;
    int rc = client_get(self->client, &autoscalers, namespace, name, &autoscaler, err);
    if (rc == ERR_NOT_FOUND)
        autoscaler_left_out(self, in->key);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    pthread_mutex_lock(&c->lock);
    json_auto_t *history = json_incref(json_object_ensure(c->histories, in->key));
    pthread_mutex_unlock(&c->lock);
    struct autoscaler_view view = {
        .autoscaler = autoscaler, .history = history, .now_us = in->now_us, .mono_us = clock_mono_us()};
    struct autoscaler_plan plan;
    autoscaler_plan_init(&plan, &view);
    if (look(c, &plan, view, in->key)) {
        json_object_del(history, "began");
        rc = tell(self, autoscaler, &plan, err);
    }
    autoscaler_plan_free(&plan);
    *again_us = PERIOD_US;
    return rc;
}

const struct controller_type autoscaler_controller = {
    .name = "autoscaler",
    .component = "horizontal-pod-autoscaler",
    .account = "horizontal-pod-autoscaler",
    .size = sizeof(struct autoscaler_controller),
    .kind = &autoscalers,
    .start = autoscaler_start,
    .stop = autoscaler_stop,
    .event = autoscaler_event,
    .left_out = autoscaler_left_out,
    .sync = autoscaler_sync,
};
