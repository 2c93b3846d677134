/*
 * The StatefulSet controller: carries out what statefulset_plan.h decides. Keys are those of adopter.h; an
 * orphan is a pod or a revision.
 */
#include "controller/adopter.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/apps/history.h"
#include "controller/apps/sleeping_pods.h"
#include "controller/apps/statefulset_side.h"
#include "controller/apps/statefulset_storage.h"
#include "controller/pod_control.h"
#include "helpers/partition/eviction.h"
#include "helpers/sleep.h"

#include <string.h>

static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};

struct statefulset_controller {
    struct adopter adopter; /* of pods */
    struct orphans revisions;
    struct start_gate gate;
};

static bool fits(const json_t *set, const json_t *pod)
{
    return statefulset_number(set, pod) >= 0;
}

static void statefulset_start(struct controller *self)
{
    struct statefulset_controller *c = (struct statefulset_controller *)self;
    adopter_start(self);
    orphans_init(&c->revisions);
    start_gate_init(&c->gate);
    c->adopter.fits = fits;
}

static void statefulset_stop(struct controller *self)
{
    orphans_free(&((struct statefulset_controller *)self)->revisions);
    start_gate_free(&((struct statefulset_controller *)self)->gate);
    adopter_stop(self);
}

static void statefulset_event(struct controller *self, const struct watched *kind, enum client_event event,
                              const json_t *object)
{
    struct statefulset_controller *c = (struct statefulset_controller *)self;
    char key[KUBE_KEY_MAX + 1] = "?";
    if (kind == self->own) {
        controller_add_object(self, object);
    } else if (kind->id == KIND_POD) {
        adopter_event(self, self->own->kind->kind, event, object);
    } else if (!strcmp(kind->resource.resource, history_revisions.resource) &&
               history_event(self, &c->revisions, event, object)) {
        kube_key(key + 1, object);
        controller_add(self, key);
    }
}

static void statefulset_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
}

static void tell(struct controller *self, const json_t *set, const struct pod_change *change)
{
    bool creates = !strcmp(change->verb, "create");
    const char *verb = creates ? "Create" : "Delete";
    if (!change->err->code)
        controller_record(self, set, EVENT_NORMAL, creates ? "SuccessfulCreate" : "SuccessfulDelete",
                          "%s Pod %s in StatefulSet %s successful", verb, change->pod, kube_name(set));
    else if (change->err->code != ERR_EXISTS) /* there may be two who make it */
        controller_record(self, set, EVENT_WARNING, creates ? "FailedCreate" : "FailedDelete",
                          "%s Pod %s in StatefulSet %s failed error: %s", verb, change->pod, kube_name(set),
                          change->err->message);
}

/* ---- what the plan says ---- */

static int create_pods(struct controller *self, const struct statefulset_view *view, const json_t *numbers,
                       json_t *pods, struct err *err)
{
    json_auto_t *wanted = json_array();
    size_t i;
    json_t *number;
    json_array_foreach(numbers, i, number) json_array_append_new(
        wanted, statefulset_pod(view, json_integer_value(number), controller_reference(self, view->set)));
    return pods_create(self, view->set, wanted, pods, err);
}

static int label_pods(struct controller *self, const json_t *set, const json_t *pods, struct err *err)
{
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        json_auto_t *patch = json_pack("{s{ss so}}", "metadata", "uid", kube_uid(pod), "labels",
                                       statefulset_labels(set, statefulset_number(set, pod)));
        int rc = client_patch(self->client, &kube_pods, NULL, kube_namespace(pod), kube_name(pod),
                              CLIENT_PATCH_MERGE, patch, NULL, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        controller_record(self, set, EVENT_NORMAL, "SuccessfulUpdate",
                          "Update Pod %s in StatefulSet %s successful", kube_name(pod), kube_name(set));
    }
    return 0;
}

/* Pods that are made are added to pods, so that the status counts them. */
static int sync_pods(struct controller *self, const struct statefulset_view *view, json_t *pods,
                     int64_t *again_us, struct err *err)
{
    struct statefulset_plan plan;
    int rc = statefulset_plan_here(&plan, self, &((struct statefulset_controller *)self)->gate, view,
                                   again_us, err);
    bool held_back = pods_limit(plan.create, view->set, pods, view->now_us);
    if (!rc)
        rc = statefulset_store(self, view, &plan, err);
    if (!rc)
        rc = label_pods(self, view->set, plan.label, err);
    if (!rc)
        rc = create_pods(self, view, plan.create, pods, err);
    if (!rc)
        rc = pods_remove(self, view->set, plan.remove, err);
    for (size_t i = 0; !rc && i < json_array_size(plan.evicted); i++)
        rc = eviction_remove(self->client, json_array_get(plan.evicted, i), err);
    statefulset_plan_free(&plan);
    return rc || !held_back ? rc : pods_held_back(self, view->set, err);
}

static int write_status(struct controller *self, const struct statefulset_view *view, json_t *set,
                        int64_t *again_us, struct err *err)
{
    int64_t due_us;
    json_auto_t *status = statefulset_status(view, &due_us);
    if (due_us && (!*again_us || due_us - view->now_us < *again_us))
        *again_us = due_us - view->now_us;
    if (kube_equal(json_at(set, "status"), status))
        return 0;
    json_object_set(set, "status", status);
    return client_update(self->client, &statefulsets, "status", set, NULL, err);
}

/* ---- a set ---- */

static int sync_all(struct statefulset_controller *c, json_t *set, json_t *pods, int64_t now_us,
                    int64_t *again_us, struct err *err)
{
    struct controller *self = &c->adopter.base;
    struct revision_plan history;
    int rc = history_load(self, &c->revisions, set, STATEFULSET_HASH_LABEL, &history, err);
    if (rc)
        return rc;
    struct statefulset_view view = {.set = set,
                                    .pods = pods,
                                    .current = statefulset_current(set, &history),
                                    .update = history.current,
                                    .now_us = now_us};
    rc = sync_pods(self, &view, pods, again_us, err);
    json_auto_t *surplus = statefulset_surplus(&view, &history);
    if (!rc)
        rc = history_remove(self, surplus, err);
    struct err status_err = {0};
    int status_rc = write_status(self, &view, set, again_us, &status_err);
    if (!rc && status_rc)
        *err = status_err;
    revision_plan_free(&history);
    return rc ? rc : status_rc;
}

static int sync_set(struct statefulset_controller *c, const char *namespace, const char *name, int64_t now_us,
                    int64_t *again_us, struct err *err)
{
    json_auto_t *set = NULL, *pods = NULL;
    int rc = client_get(c->adopter.base.client, &statefulsets, namespace, name, &set, err);
    if (!rc && kube_deleting(set))
        return 0;
    if (!rc)
        rc = adopter_claim(&c->adopter, &kube_pods, set, &pods, err);
    if (!rc && sleep_mode_now(set))
        return sleeping_pods_stop(&c->adopter.base, set, pods, sleep_mode_now(set), err);
    if (!rc)
        rc = sleeping_pods_resume(&c->adopter.base, pods, err);
    if (!rc)
        rc = sync_all(c, set, pods, now_us, again_us, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int find_owners(struct controller *self, const char *namespace, const char *name, struct err *err)
{
    int rc = adopter_find_owners(self, &kube_pods, &statefulsets, namespace, name, err);
    return rc ? rc : adopter_find_owners(self, &history_revisions, &statefulsets, namespace, name, err);
}

static int statefulset_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                            struct err *err)
{
    mem_auto char *key = NULL;
    const char *namespace, *name;
    if (adopter_key_split(in->key, &key, &namespace, &name))
        return find_owners(self, namespace, name, err);
    return sync_set((struct statefulset_controller *)self, namespace, name, in->now_us, again_us, err);
}

const struct controller_type statefulset_controller = {
    .name = "statefulset",
    .component = "statefulset-controller",
    .account = "statefulset-controller",
    .needs = NEEDS(KIND_POD),
    .size = sizeof(struct statefulset_controller),
    .kind = &statefulsets,
    .start = statefulset_start,
    .stop = statefulset_stop,
    .event = statefulset_event,
    .again = statefulset_again,
    .shared = adopter_key_is_orphan,
    .tell = tell,
    .sync = statefulset_sync,
};
