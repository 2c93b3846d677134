/*
 * The CronJob controller. A Job's name contains its scheduled minute, so every node that creates it creates
 * the same Job.
 */
#include "controller/batch/cronjob_plan.h"
#include "controller/pod_control.h"

#include "codec/json.h"

#include <stdio.h>
#include <string.h>

static const struct client_resource cronjobs = {"batch", "v1", "cronjobs"};
static const struct client_resource jobs = {"batch", "v1", "jobs"};

struct cronjob_controller {
    struct controller base;
    struct start_gate gate;
};

static void cronjob_start(struct controller *self)
{
    start_gate_init(&((struct cronjob_controller *)self)->gate);
}

static void cronjob_stop(struct controller *self)
{
    start_gate_free(&((struct cronjob_controller *)self)->gate);
}

static void cronjob_event(struct controller *self, const struct watched *kind, enum client_event event,
                          const json_t *object)
{
    const json_t *owner = kube_controller(object);
    char key[KUBE_KEY_MAX];
    (void)event;
    if (kind == self->own) {
        controller_add_object(self, object);
    } else if (!strcmp(kind->resource.resource, jobs.resource) && !strcmp(kind->resource.group, jobs.group) &&
               !strcmp(json_str_or_empty(owner, "kind"), "CronJob")) {
        snprintf(key, sizeof(key), "%s/%s", kube_namespace(object), json_str_or_empty(owner, "name"));
        controller_add(self, key);
    }
}

static int remove_jobs(struct controller *self, const json_t *cronjob, const json_t *list, struct err *err)
{
    size_t i;
    json_t *job;
    json_array_foreach(list, i, job)
    {
        json_auto_t *options =
            json_pack("{ss s{ss}}", "propagationPolicy", "Background", "preconditions", "uid", kube_uid(job));
        int rc = client_delete(self->client, &jobs, kube_namespace(job), kube_name(job), options, err);
        if (rc && rc != ERR_NOT_FOUND) {
            controller_record(self, cronjob, EVENT_WARNING, "FailedDelete", "Deleted job: %s", err->message);
            return rc;
        }
        if (!rc)
            controller_record(self, cronjob, EVENT_NORMAL, "SuccessfulDelete", "Deleted job %s",
                              kube_name(job));
    }
    return 0;
}

/* One that is there already was made for the same minute, by another node or before this one stopped. */
static int create_job(struct controller *self, const json_t *cronjob, struct cronjob_plan *plan,
                      struct err *err)
{
    const char *namespace = kube_namespace(cronjob), *name = kube_name(plan->create);
    json_auto_t *job = NULL;
    int rc = client_create(self->client, &jobs, namespace, plan->create, &job, err);
    if (!rc)
        controller_record(self, cronjob, EVENT_NORMAL, "SuccessfulCreate", "Created job %s", name);
    else if (rc == ERR_EXISTS)
        rc = client_get(self->client, &jobs, namespace, name, &job, err);
    else if (!kube_namespace_terminating(err))
        controller_record(self, cronjob, EVENT_WARNING, "FailedCreate", "Error creating job: %s",
                          err->message);
    if (!rc && kube_controlled_by(job, kube_uid(cronjob)))
        cronjob_note_created(plan, job);
    return rc;
}

static void record_all(struct controller *self, const json_t *cronjob, const json_t *events)
{
    size_t i;
    json_t *event;
    json_array_foreach(events, i, event) controller_record(
        self, cronjob, json_string_value(json_array_get(event, 0)),
        json_string_value(json_array_get(event, 1)), "%s", json_string_value(json_array_get(event, 2)));
}

static int carry_out(struct controller *self, json_t *cronjob, struct cronjob_plan *plan, struct err *err)
{
    record_all(self, cronjob, plan->events);
    int rc = remove_jobs(self, cronjob, plan->remove, err);
    if (!rc && plan->create)
        rc = create_job(self, cronjob, plan, err);
    if (rc || kube_equal(json_at(cronjob, "status"), plan->status))
        return rc;
    json_object_set(cronjob, "status", plan->status);
    rc = client_update(self->client, &cronjobs, "status", cronjob, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Plans without the Job that is due where this side of a partition must not start it. */
static int plan_here(struct controller *self, struct cronjob_plan *plan, const json_t *cronjob,
                     const json_t *owned, const struct timezone_info *zone, int64_t now_us, int64_t *again_us,
                     struct err *err)
{
    start_check_auto struct start_check check = {0};
    bool starts = false;
    cronjob_plan(plan, cronjob, owned, zone, now_us);
    if (plan->due_us)
        *again_us = plan->due_us - now_us;
    if (!plan->create)
        return 0;
    int rc = start_check_begin(&check, &((struct cronjob_controller *)self)->gate, self->client, cronjob, err)
                 ?: start_check_pod(&check, json_at(plan->create, "spec", "template"), &starts, err);
    if (rc || starts)
        return rc;
    pods_wait(self, &check, again_us);
    cronjob_plan_free(plan);
    cronjob_plan_waiting(plan, cronjob, owned, now_us);
    return 0;
}

static int sync_cronjob(struct controller *self, json_t *cronjob, int64_t now_us, int64_t *again_us,
                        struct err *err)
{
    const char *name = json_str(cronjob, "spec", "timeZone");
    struct timezone_info *zone = NULL;
    json_auto_t *owned = NULL;
    if (name && timezone_open(&zone, name, err)) {
        controller_record(self, cronjob, EVENT_WARNING, "UnknownTimeZone", "invalid timeZone: %s",
                          err->message);
        return 0;
    }
    int rc = kube_list_owned(self->client, &jobs, kube_namespace(cronjob), kube_uid(cronjob), &owned, err);
    if (!rc) {
        struct cronjob_plan plan;
        rc = plan_here(self, &plan, cronjob, owned, zone, now_us, again_us, err)
                 ?: carry_out(self, cronjob, &plan, err);
        cronjob_plan_free(&plan);
    }
    timezone_free(zone);
    return rc;
}

static int cronjob_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    char key[KUBE_KEY_MAX];
    const char *namespace, *name;
    json_auto_t *cronjob = NULL;
    snprintf(key, sizeof(key), "%s", in->key);
    kube_key_split(key, &namespace, &name);
    int rc = client_get(self->client, &cronjobs, namespace, name, &cronjob, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return sync_cronjob(self, cronjob, in->now_us, again_us, err);
}

const struct controller_type cronjob_controller = {
    .name = "cronjob",
    .component = "cronjob-controller",
    .account = "cronjob-controller",
    .size = sizeof(struct cronjob_controller),
    .kind = &cronjobs,
    .start = cronjob_start,
    .stop = cronjob_stop,
    .event = cronjob_event,
    .sync = cronjob_sync,
};
