/*
 * The Job controller. Keys: those of adopter.h, for Jobs and for pods without a controller; "!ns/name" for a
 * pod whose finalizer may no longer be needed, and "~ns/uid" for all pods of a deleted Job.
 */
#include "controller/adopter.h"
#include "controller/batch/job_plan.h"
#include "controller/pod_control.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct client_resource jobs = {"batch", "v1", "jobs"};

/* A CronJob's Job waits so long at most to become final, and is looked at so often meanwhile. */
#define FINAL_WAIT_US 10000000
#define FINAL_LOOK_US 200000

struct job_controller {
    struct adopter adopter;
    struct start_gate gate;
};

static void job_start(struct controller *self)
{
    adopter_start(self);
    start_gate_init(&((struct job_controller *)self)->gate);
}

static void job_stop(struct controller *self)
{
    start_gate_free(&((struct job_controller *)self)->gate);
    adopter_stop(self);
}

/* ---- What changes ---- */

static void add_key(struct controller *self, char sign, const char *namespace, const char *name)
{
    char key[KUBE_KEY_MAX + 1];
    snprintf(key, sizeof(key), "%c%s/%s", sign, namespace, name);
    controller_add(self, key);
}

static void look_at_pod(struct controller *self, const json_t *pod)
{
    if (kube_has_finalizer(pod, JOB_TRACKING) && (kube_deleting(pod) || !kube_controller(pod)))
        add_key(self, '!', kube_namespace(pod), kube_name(pod));
}

static void job_event(struct controller *self, const struct watched *kind, enum client_event event,
                      const json_t *object)
{
    if (kind == self->own && event == CLIENT_DELETED) {
        add_key(self, '~', kube_namespace(object), kube_uid(object));
    } else if (kind == self->own) {
        controller_add_object(self, object);
    } else if (kind->id == KIND_POD) {
        adopter_event(self, self->own->kind->kind, event, object);
        if (event != CLIENT_DELETED)
            look_at_pod(self, object);
    }
}

static void job_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
    else if (kind->id == KIND_POD)
        look_at_pod(self, object);
}

/* ---- Requests ---- */

static int first_error(const struct client_call *calls, size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        if (calls[i].err.code && calls[i].err.code != ERR_NOT_FOUND)
            return err_set(err, calls[i].err.code, "%s", calls[i].err.message);
    return 0;
}

/* Takes the finalizer from pods, all at once. */
static int release_pods(struct controller *self, const json_t *pods, struct err *err)
{
    size_t count = json_array_size(pods), i;
    mem_auto struct client_call *calls = mem_calloc(count + 1, sizeof(*calls));
    json_auto_t *patches = json_array();
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        json_t *patch = json_pack("{s{ss s[s]}}", "metadata", "uid", kube_uid(pod),
                                  "$deleteFromPrimitiveList/finalizers", JOB_TRACKING);
        json_array_append_new(patches, patch);
        calls[i] = (struct client_call){.no_out = true,
                                        .request = {.verb = CLIENT_PATCH,
                                                    .patch = CLIENT_PATCH_STRATEGIC,
                                                    .resource = kube_pods,
                                                    .namespace = kube_namespace(pod),
                                                    .name = kube_name(pod),
                                                    .body = patch}};
    }
    client_do_all(self->client, calls, count);
    return first_error(calls, count, err);
}

/* ---- A Job ---- */

static int expire(struct controller *self, const json_t *job, struct err *err)
{
    json_auto_t *options =
        json_pack("{ss s{ss}}", "propagationPolicy", "Foreground", "preconditions", "uid", kube_uid(job));
    int rc = kube_deleting(job) ? 0
                                : client_delete(client_as(self->client, "ttl-after-finished-controller"),
                                                &jobs, kube_namespace(job), kube_name(job), options, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int write_status(struct controller *self, json_t *job, const struct job_plan *plan, struct err *err)
{
    if (kube_equal(json_at(job, "status"), plan->status))
        return 0;
    json_object_set(job, "status", plan->status);
    int rc = client_update(self->client, &jobs, "status", job, NULL, err);
    size_t i;
    json_t *event;
    json_array_foreach(plan->events, i, event)
    {
        if (!rc)
            controller_record(self, job, json_string_value(json_array_get(event, 0)),
                              json_string_value(json_array_get(event, 1)), "%s",
                              json_string_value(json_array_get(event, 2)));
    }
    return rc;
}

/* The status says why a Job ends before its pods do, and has the end of a pod before that is let go of. */
static int carry_out(struct controller *self, json_t *job, const struct job_plan *plan, struct err *err)
{
    json_auto_t *made = json_array();
    int rc = release_pods(self, plan->spare, err);
    if (!rc)
        rc = pods_remove(self, job, plan->spare, err);
    int create_rc = rc ? rc : pods_create(self, job, plan->create, made, err);
    if (!create_rc && plan->held_back)
        create_rc = pods_held_back(self, job, err);
    size_t missing = json_array_size(plan->create) - json_array_size(made);
    if (missing)
        json_set_int(plan->status, "active", json_int_or(0, plan->status, "active") - (int64_t)missing);
    struct err status_err = {0};
    rc = write_status(self, job, plan, &status_err);
    if (!rc)
        rc = pods_remove(self, job, plan->end, &status_err);
    if (!rc)
        rc = release_pods(self, plan->release, &status_err);
    if (create_rc)
        return create_rc;
    if (rc)
        *err = status_err;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool has_ended(const json_t *job)
{
    return !strcmp(kube_condition_status(job, "Complete"), "True") ||
           !strcmp(kube_condition_status(job, "Failed"), "True");
}

/* In the seconds before a partition is noticed, each side may create a CronJob's Job. Only one becomes final.
 */
static bool awaits_finality(struct controller *self, const json_t *job, int64_t now_us)
{
    struct partition_view view;
    if (!start_is_scheduled(job) || json_at(job, "status", "startTime") ||
        llabs(now_us - kube_created(job)) >= FINAL_WAIT_US)
        return false;
    client_partition(self->client, kube_namespace(job), &view);
    return view.members > 1 && view.quorum && !client_is_final(self->client, job);
}

/* Takes new pods out of the plan that this side of a partition must not start. */
static int check_side(struct controller *self, const json_t *job, struct job_plan *plan, int64_t now_us,
                      int64_t *again_us, struct err *err)
{
    start_check_auto struct start_check check = {0};
    bool starts = false;
    if (awaits_finality(self, job, now_us)) {
        *again_us = FINAL_LOOK_US;
    } else {
        int rc = start_check_begin(&check, &((struct job_controller *)self)->gate, self->client, job, err)
                     ?: start_check_pod(&check, json_array_get(plan->create, 0), &starts, err);
        if (rc)
            return rc;
        pods_wait(self, &check, again_us);
    }
    if (!starts)
        job_plan_hold(plan, job);
    return 0;
}

/* A Job that has ended adopts nothing. */
static int read_pods(struct adopter *self, const json_t *job, json_t **pods, struct err *err)
{
    if (!has_ended(job))
        return adopter_claim(self, &kube_pods, job, pods, err);
    int rc = kube_list_owned(self->base.client, &kube_pods, kube_namespace(job), kube_uid(job), pods, err);
    for (size_t i = json_array_size(*pods); i-- > 0;)
        if (!kube_controlled_by(json_array_get(*pods, i), kube_uid(job)))
            json_array_remove(*pods, i);
    return rc;
}

static int sync_job(struct adopter *self, const char *namespace, const char *name, int64_t now_us,
                    int64_t *again_us, struct err *err)
{
    struct controller *base = &self->base;
    json_auto_t *job = NULL;
    json_auto_t *pods = NULL;
    int rc = client_get(base->client, &jobs, namespace, name, &job, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (job_is_managed(job))
        rc = read_pods(self, job, &pods, err);
    if (rc)
        return rc;
    struct job_plan plan;
    job_plan(&plan, job, pods, now_us);
    if (plan.due_us)
        *again_us = plan.due_us - now_us;
    if (json_array_size(plan.spare)) {
        json_auto_t *unreachable = pods_unreachable(base, pods);
        job_plan_keep_replacements(&plan, unreachable);
    }
    if (json_array_size(plan.create))
        rc = check_side(base, job, &plan, now_us, again_us, err);
    if (!rc)
        rc = plan.expired ? expire(base, job, err) : carry_out(base, job, &plan, err);
    job_plan_free(&plan);
    return rc;
}

/* ---- Pods that no Job counts ---- */

static int release_pod(struct controller *self, const char *namespace, const char *name, struct err *err)
{
    json_auto_t *pod = NULL;
    json_auto_t *job = NULL;
    int rc = client_get(self->client, &kube_pods, namespace, name, &pod, err);
    if (rc || !kube_has_finalizer(pod, JOB_TRACKING))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    const json_t *owner = kube_controller(pod);
    if (owner && !strcmp(json_str_or_empty(owner, "kind"), "Job"))
        rc = client_get(self->client, &jobs, namespace, json_str_or_empty(owner, "name"), &job, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (job && !strcmp(kube_uid(job), json_str_or_empty(owner, "uid")) && !has_ended(job))
        return 0;
    json_auto_t *pods = json_pack("[O]", pod);
    return release_pods(self, pods, err);
}

static int release_pods_of(struct controller *self, const char *namespace, const char *uid, struct err *err)
{
    json_auto_t *pods = NULL;
    int rc = kube_list_owned(self->client, &kube_pods, namespace, uid, &pods, err);
    for (size_t i = json_array_size(pods); i-- > 0;)
        if (!kube_has_finalizer(json_array_get(pods, i), JOB_TRACKING))
            json_array_remove(pods, i);
    return rc ? rc : release_pods(self, pods, err);
}

static int job_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = NULL;
    const char *namespace, *name;
    char sign = in->key[0];
    bool of_pods = sign == '!' || sign == '~';
    if (adopter_key_split(in->key + of_pods, &key, &namespace, &name))
        return adopter_find_owners(self, &kube_pods, &jobs, namespace, name, err);
    return sign == '!'   ? release_pod(self, namespace, name, err)
           : sign == '~' ? release_pods_of(self, namespace, name, err)
                         : sync_job((struct adopter *)self, namespace, name, in->now_us, again_us, err);
}

const struct controller_type job_controller = {
    .name = "job",
    .component = "job-controller",
    .account = "job-controller",
    .needs = NEEDS(KIND_POD),
    .size = sizeof(struct job_controller),
    .kind = &jobs,
    .start = job_start,
    .stop = job_stop,
    .event = job_event,
    .again = job_again,
    .shared = adopter_key_is_orphan,
    .sync = job_sync,
};
