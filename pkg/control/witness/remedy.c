/* Carries out spec.onBreach of a ServiceObjective, with the permissions of its author. */
#include "witness/witness_internal.h"

#include "base/timefmt.h"
#include "helpers/move.h"
#include "scheduler/forecast.h"
#include "witness/remedy_plan.h"

#define BACKOFF_MAX_S 300

static const struct client_resource stateful_sets = {"apps", "v1", "statefulsets"};
static const struct client_resource autoscalers = {"autoscaling", "v2", "horizontalpodautoscalers"};

struct remedy {
    struct client_request request;
    json_t *body, *workload; /* from which the request borrows */
    const char *reason;
    char *message;
};

static void remedy_free(struct remedy *remedy)
{
    json_decref(remedy->body);
    json_decref(remedy->workload);
    free(remedy->message);
}

static int read_world(struct client *client, struct snapshot *world, struct err *err)
{
    for (const struct client_resource *const *resource = forecast_resources; *resource; resource++) {
        json_auto_t *items = NULL;
        if (client_list(client, *resource, NULL, NULL, NULL, &items, err))
            return err->code;
        for (size_t i = 0; i < json_array_size(items); i++)
            snapshot_put(world, (*resource)->resource, json_array_get(items, i));
    }
    return 0;
}

/* NULL unless the object's controller is of this resource. */
static json_t *read_controller(struct client *client, const json_t *object,
                               const struct client_resource *resource)
{
    const char *name = json_str(kube_controller(object), "name");
    json_auto_t *owner = NULL;
    struct err err;
    if (!name || client_get_lean(client, resource, kube_namespace(object), name, &owner, &err))
        return NULL;
    return kube_controlled_by(object, kube_uid(owner)) ? json_incref(owner) : NULL;
}

static int plan_scale(const struct pass *pass, struct snapshot *world, const json_t *pod, struct remedy *out,
                      struct err *err)
{
    struct client *reader = pass->w->o.reader;
    json_auto_t *replica_set = read_controller(reader, pod, &kube_replicasets), *scalers = NULL;
    const struct client_resource *resource = replica_set ? &kube_deployments : &stateful_sets;
    out->workload = read_controller(reader, replica_set ?: pod, resource);
    if (!out->workload)
        return err_set(err, ERR_INVALID, "the failing pod belongs to no Deployment or StatefulSet");
    if (client_list(reader, &autoscalers, kube_namespace(pod), NULL, NULL, &scalers, err) ||
        remedy_check_scale(pass->object, out->workload, scalers, err) || read_world(reader, world, err) ||
        remedy_plan_scale(world, out->workload, pod, &out->body, err))
        return err->code;
    out->request = (struct client_request){.verb = CLIENT_PATCH,
                                           .patch = CLIENT_PATCH_JSON,
                                           .resource = *resource,
                                           .subresource = "scale",
                                           .name = kube_name(out->workload)};
    out->reason = "Scaled";
    out->message = mem_printf("added a replica to %s %s", json_str_or_empty(out->workload, "kind"),
                              kube_name(out->workload));
    return 0;
}

static int plan_move(const struct pass *pass, struct snapshot *world, const json_t *pod, struct remedy *out,
                     struct err *err)
{
    if (read_world(pass->w->o.reader, world, err) || remedy_plan_move(world, pod, &out->body, err))
        return err->code;
    out->request = (struct client_request){.verb = CLIENT_CREATE, .resource = kube_moves};
    out->reason = "MoveCreated";
    out->message = mem_printf("migrating pod %s to node %s", kube_name(pod),
                              json_str_or_empty(out->body, "spec", "node"));
    return 0;
}

static int plan(const struct pass *pass, struct remedy *out, struct err *err)
{
    const json_t *pod = remedy_failing_pod(pass->round->targets, pass->round->suspect);
    if (!pod)
        return err_set(err, ERR_NOT_FOUND, "the Service has no failing pod on any node");
    bool scales = !strcmp(json_str_or_empty(pass->object, "spec", "onBreach", "action"), "Scale");
    struct snapshot world;
    snapshot_init(&world, NULL);
    int rc = scales ? plan_scale(pass, &world, pod, out, err) : plan_move(pass, &world, pod, out, err);
    snapshot_free(&world);
    return rc;
}

static int submit(const struct pass *pass, const struct remedy *remedy, bool dry_run, struct err *err)
{
    struct client_request request = remedy->request;
    request.namespace = pass->observed->namespace;
    request.body = remedy->body;
    request.field_manager = WITNESS_MANAGER;
    request.dry_run = dry_run;
    return pass->w->o.request_as(pass->w->o.arg, json_at(pass->object, "spec", "author"), &request, err);
}

/* This write comes before the action, so that of two nodes that try at once only one acts. */
static int start_cooldown(struct pass *pass, const struct remedy *remedy, struct err *err)
{
    json_auto_t *next = json_deep_copy(pass->object);
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, pass->now_us / SECOND_US);
    json_set_str(json_at(next, "status"), "lastActionTime", now);
    condition_set(next, &(struct condition){"Remediated", true, remedy->reason, remedy->message},
                  pass->now_us);
    return publish_status(pass, next, err);
}

static int report_refusal(struct pass *pass, const char *message, struct err *err)
{
    json_auto_t *next = json_deep_copy(pass->object);
    condition_set(next, &(struct condition){"Remediated", false, "Refused", message}, pass->now_us);
    if (publish_status(pass, next, err))
        return err->code;
    struct observed *observed = pass->observed;
    int64_t cooldown_s = json_int_or(0, next, "spec", "onBreach", "cooldownSeconds");
    observed->remedy_backoff_s = MAX(cooldown_s, MIN(2 * observed->remedy_backoff_s, BACKOFF_MAX_S));
    observed->remedy_due_us = clock_mono_us() + SECOND_US * observed->remedy_backoff_s;
    return 0;
}

int remedy_run(struct pass *pass, struct err *err)
{
    __attribute__((cleanup(remedy_free))) struct remedy remedy = {0};
    struct err refusal;
    if (!remedy_is_due(pass->object, pass->now_us)) {
        pass->observed->remedy_backoff_s = 0;
        return 0;
    }
    if (observation_value(pass->round->observation, OBJECTIVE_UP) ||
        clock_mono_us() < pass->observed->remedy_due_us)
        return 0;
    if (plan(pass, &remedy, &refusal) || submit(pass, &remedy, true, &refusal))
        return report_refusal(pass, refusal.message, err);
    if (start_cooldown(pass, &remedy, err))
        return err->code;
    if (submit(pass, &remedy, false, &refusal))
        return report_refusal(pass, refusal.message, err);
    event_record(pass->w->events, pass->object, EVENT_NORMAL, remedy.reason, "%s", remedy.message);
    return 0;
}
