/*
 * The DaemonSet controller: carries out what daemonset_plan.h decides. Keys are those of adopter.h, plus one
 * for all DaemonSets, used when a node is added, removed, or changed in a way that affects them.
 */
#include "controller/adopter.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/apps/daemonset_plan.h"
#include "controller/apps/history.h"
#include "controller/backoff.h"
#include "controller/pod_control.h"
#include "helpers/placement.h"

#include <string.h>

#define ALL_SETS "*"

static const struct client_resource daemonsets = {"apps", "v1", "daemonsets"};

struct daemonset_controller {
    struct adopter adopter; /* of pods */
    struct orphans revisions;
    struct backoffs failed_pods;
    json_t *nodes; /* name -> what sets look at. The dispatcher's thread only */
};

static void daemonset_start(struct controller *self)
{
    struct daemonset_controller *c = (struct daemonset_controller *)self;
    adopter_start(self);
    orphans_init(&c->revisions);
    backoffs_init(&c->failed_pods);
    c->nodes = json_object();
}

static void daemonset_stop(struct controller *self)
{
    struct daemonset_controller *c = (struct daemonset_controller *)self;
    json_decref(c->nodes);
    backoffs_free(&c->failed_pods);
    orphans_free(&c->revisions);
    adopter_stop(self);
}

static bool key_is_shared(const char *key)
{
    return !strcmp(key, ALL_SETS) || adopter_key_is_orphan(key);
}

/* ---- changes ---- */

static void node_event(struct daemonset_controller *c, enum client_event event, const json_t *node)
{
    json_t *labels = json_at(node, "metadata", "labels"), *taints = json_at(node, "spec", "taints");
    json_auto_t *now = event == CLIENT_DELETED ? NULL : json_pack("[O?O?]", labels, taints);
    const json_t *before = json_object_get(c->nodes, kube_name(node));
    if (now && before && json_equal(now, before))
        return;
    if (now)
        json_object_set(c->nodes, kube_name(node), now);
    else
        json_object_del(c->nodes, kube_name(node));
    controller_add(&c->adopter.base, ALL_SETS);
}

static void daemonset_event(struct controller *self, const struct watched *kind, enum client_event event,
                            const json_t *object)
{
    struct daemonset_controller *c = (struct daemonset_controller *)self;
    if (kind == self->own)
        controller_add_object(self, object);
    else if (kind->id == KIND_POD)
        adopter_event(self, self->own->kind->kind, event, object);
    else if (kind->id == KIND_NODE)
        node_event(c, event, object);
    else if (!strcmp(kind->resource.resource, history_revisions.resource) &&
             history_event(self, &c->revisions, event, object))
        controller_add(self, ALL_SETS);
}

static void daemonset_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
}

/* ---- pods ---- */

/* Adds pods that ended to those that go, but not one that follows others which failed so soon before. */
static void judge_ended(struct daemonset_controller *c, const struct daemonset_view *view,
                        struct daemonset_plan *plan, int64_t *again_us)
{
    struct controller *self = &c->adopter.base;
    size_t i;
    json_t *pod;
    json_array_foreach(plan->ended, i, pod)
    {
        bool failed = !strcmp(json_str_or_empty(pod, "status", "phase"), "Failed");
        const char *node = placement_node_of(pod);
        mem_auto char *name = mem_printf("%s/%lld/%s", kube_uid(view->ds),
                                         (long long)json_int_or(0, view->ds, "metadata", "generation"), node);
        int64_t wait_us = failed ? backoffs_ask(&c->failed_pods, name, view->now_us) : 0;
        if (wait_us && (!*again_us || wait_us < *again_us))
            *again_us = wait_us;
        if (wait_us)
            continue;
        controller_record(self, view->ds, failed ? EVENT_WARNING : EVENT_NORMAL,
                          failed ? "FailedDaemonPod" : "SucceededDaemonPod",
                          "Found %s daemon pod %s/%s on node %s, will try to %s it",
                          failed ? "failed" : "succeeded", kube_namespace(pod), kube_name(pod), node,
                          failed ? "kill" : "delete");
        json_array_append(plan->remove, pod);
    }
}

static int create_pods(struct controller *self, const struct daemonset_view *view, const json_t *nodes,
                       json_t *pods, struct err *err)
{
    json_auto_t *wanted = json_array();
    size_t i;
    json_t *node;
    json_array_foreach(nodes, i, node) json_array_append_new(
        wanted, daemonset_pod(view, json_string_value(node), controller_reference(self, view->ds)));
    return pods_create(self, view->ds, wanted, pods, err);
}

static int write_status(struct controller *self, const struct daemonset_view *view, json_t *ds,
                        int64_t *again_us, struct err *err)
{
    int64_t due_us;
    json_auto_t *status = daemonset_status(view, &due_us);
    if (due_us && (!*again_us || due_us - view->now_us < *again_us))
        *again_us = due_us - view->now_us;
    if (kube_equal(json_at(ds, "status"), status))
        return 0;
    json_object_set(ds, "status", status);
    return client_update(self->client, &daemonsets, "status", ds, NULL, err);
}

/* Pods that are made are added to pods, so that the status counts them. */
static int sync_pods(struct daemonset_controller *c, const struct daemonset_view *view, json_t *pods,
                     int64_t *again_us, struct err *err)
{
    struct controller *self = &c->adopter.base;
    struct daemonset_plan plan;
    daemonset_plan(&plan, view);
    judge_ended(c, view, &plan, again_us);
    struct err remove_err = {0};
    bool held_back = pods_limit(plan.create, view->ds, pods, view->now_us);
    int rc = create_pods(self, view, plan.create, pods, err);
    if (!rc && held_back)
        rc = pods_held_back(self, view->ds, err);
    int remove_rc = pods_remove(self, view->ds, plan.remove, &remove_err);
    if (!rc && remove_rc)
        *err = remove_err;
    daemonset_plan_free(&plan);
    return rc ? rc : remove_rc;
}

static int sync_all(struct daemonset_controller *c, json_t *ds, const json_t *nodes, json_t *pods,
                    int64_t now_us, int64_t *again_us, struct err *err)
{
    struct controller *self = &c->adopter.base;
    struct revision_plan history;
    int rc = history_load(self, &c->revisions, ds, REVISION_HASH_LABEL, &history, err);
    if (rc)
        return rc;
    struct daemonset_view view = {ds, nodes, pods, revision_hash(history.current), now_us};
    rc = sync_pods(c, &view, pods, again_us, err);
    json_auto_t *surplus = revision_surplus(&history, ds, pods);
    if (!rc)
        rc = history_remove(self, surplus, err);
    struct err status_err = {0};
    int status_rc = write_status(self, &view, ds, again_us, &status_err);
    if (!rc && status_rc)
        *err = status_err;
    revision_plan_free(&history);
    return rc ? rc : status_rc;
}

static int sync_set(struct daemonset_controller *c, const char *namespace, const char *name, int64_t now_us,
                    int64_t *again_us, struct err *err)
{
    struct client *client = c->adopter.base.client;
    json_auto_t *ds = NULL, *nodes = NULL, *pods = NULL;
    int rc = client_get(client, &daemonsets, namespace, name, &ds, err);
    if (!rc && kube_deleting(ds))
        return 0;
    if (!rc)
        rc = client_list(client, &kube_nodes, NULL, NULL, NULL, &nodes, err);
    if (!rc)
        rc = adopter_claim(&c->adopter, &kube_pods, ds, &pods, err);
    if (!rc)
        rc = sync_all(c, ds, nodes, pods, now_us, again_us, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int ask_for_all(struct controller *self, struct err *err)
{
    json_auto_t *sets = NULL;
    int rc = client_list(self->client, &daemonsets, NULL, NULL, NULL, &sets, err);
    size_t i;
    json_t *ds;
    json_array_foreach(sets, i, ds) controller_add_object(self, ds);
    return rc;
}

static int daemonset_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    mem_auto char *key = NULL;
    const char *namespace, *name;
    if (!strcmp(in->key, ALL_SETS))
        return ask_for_all(self, err);
    if (adopter_key_split(in->key, &key, &namespace, &name))
        return adopter_find_owners(self, &kube_pods, &daemonsets, namespace, name, err);
    return sync_set((struct daemonset_controller *)self, namespace, name, in->now_us, again_us, err);
}

const struct controller_type daemonset_controller = {
    .name = "daemonset",
    .component = "daemonset-controller",
    .account = "daemon-set-controller",
    .needs = NEEDS(KIND_POD) | NEEDS(KIND_NODE),
    .size = sizeof(struct daemonset_controller),
    .kind = &daemonsets,
    .start = daemonset_start,
    .stop = daemonset_stop,
    .event = daemonset_event,
    .again = daemonset_again,
    .shared = key_is_shared,
    .sync = daemonset_sync,
};
