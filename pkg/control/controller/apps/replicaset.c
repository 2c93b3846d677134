/* See replicaset.h. */
#include "controller/apps/replicaset.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "controller/apps/replicaset_plan.h"
#include "controller/apps/sleeping_pods.h"
#include "controller/pod_allowance.h"
#include "controller/pod_control.h"
#include "controller/pod_template.h"
#include "helpers/partition/eviction.h"
#include "helpers/sleep.h"

#include <string.h>

#define REVOCATION_US 10000000 /* from a node's return until it has merged, and revoked its evictions */

void replicaset_event(struct controller *self, const struct watched *kind, enum client_event event,
                      const json_t *object)
{
    if (kind == self->own)
        controller_add_object(self, object);
    else if (kind->id == KIND_POD)
        adopter_event(self, self->own->kind->kind, event, object);
}

void replicaset_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind != self->own)
        return;
    ((struct replica_controller *)self)->members_changed_us = clock_mono_us();
    controller_add_object(self, object);
}

/* ---- scale to zero ---- */

struct set_controller {
    struct replica_controller base;
    json_t *asleep; /* key of a set with SLEEP_ASLEEP: the UID of its Deployment; only for events */
};

static void set_event(struct controller *self, const struct watched *kind, enum client_event event,
                      const json_t *object)
{
    struct set_controller *c = (struct set_controller *)self;
    char own[KUBE_KEY_MAX];
    const char *key;
    const json_t *uid;
    replicaset_event(self, kind, event, object);
    if (kind == self->own && event != CLIENT_DELETED && sleep_replicaset_mode(object)) {
        kube_key(own, object);
        c->asleep = c->asleep ?: json_object();
        json_set_str(c->asleep, own, json_str_or_empty(kube_controller(object), "uid"));
    } else if (kind == self->own && c->asleep) {
        kube_key(own, object);
        json_object_del(c->asleep, own);
    }
    json_object_foreach(kind->id == KIND_DEPLOYMENT ? c->asleep : NULL, key, uid)
    {
        if (!strcmp(json_or_empty_(uid), kube_uid(object)))
            controller_add(self, key);
    }
}

static void set_stop(struct controller *self)
{
    json_decref(((struct set_controller *)self)->asleep);
    adopter_stop(self);
}

/* The Deployment decides. Its controller may run on a node before 0.8.0, which leaves the annotation there.
 */
static const char *sleep_mode_of(struct controller *self, const json_t *rs)
{
    const char *mode = sleep_replicaset_mode(rs);
    json_auto_t *deployment = NULL;
    if (mode)
        client_get_lean(self->client, &kube_deployments, kube_namespace(rs),
                        json_str_or_empty(kube_controller(rs), "name"), &deployment, NULL);
    return !deployment || sleep_mode_now(deployment) ? mode : NULL;
}

/* ---- pods ---- */

/* How many of the missing pods are evicted ones whose nodes have just returned, and will revoke that. A merge
 * in several steps may have removed their replacements already. */
static int count_returning(struct controller *self, const json_t *pods, int missing, int64_t *again_us)
{
    int64_t changed_us = ((struct replica_controller *)self)->members_changed_us;
    int64_t left_us = changed_us ? changed_us + REVOCATION_US - clock_mono_us() : 0;
    int count = 0;
    for (size_t i = 0; left_us > 0 && count < missing && i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        count += pod_evicted_as_unreachable(pod) && !kube_pod_terminal(pod) &&
                 client_liveness(self->client, json_str_or_empty(pod, "spec", "nodeName")) == CLIENT_LIVE;
    }
    if (count)
        *again_us = left_us;
    return count;
}

/* Replaces the outline of the pod that pod_allowance measures with all of it. */
static void complete_sample(struct controller *self, json_t *pods)
{
    size_t index = pod_allowance_sample(pods);
    const json_t *outline = json_array_get(pods, index);
    json_auto_t *pod = NULL;
    if (outline &&
        !client_get_lean(self->client, &kube_pods, kube_namespace(outline), kube_name(outline), &pod, NULL))
        json_object_set(json_array_get(pods, index), "spec", json_object_get(pod, "spec"));
}

/* By this annotation they are the ones to go if the evicted pods return. */
static void mark_replacements(struct controller *self, const json_t *rs, const json_t *pods, json_t *wanted)
{
    struct partition_view side;
    json_auto_t *records = NULL;
    client_partition(self->client, NULL, &side);
    if (side.reachable < side.members) {
        mem_auto char *selector = mem_printf(EVICTION_RECORD_LABEL "=%s", kube_uid(rs));
        client_list(self->client, &eviction_records, EVICTION_RECORD_NAMESPACE, selector, NULL, &records,
                    NULL);
    }
    json_auto_t *uids = replicaset_unreplaced(pods, records);
    for (size_t i = 0; i < json_array_size(uids) && i < json_array_size(wanted); i++) {
        json_t *pod = json_deep_copy(json_array_get(wanted, i));
        json_object_set(json_object_ensure(json_object_get(pod, "metadata"), "annotations"),
                        EVICTION_REPLACES, json_array_get(uids, i));
        json_array_set_new(wanted, i, pod);
    }
}

static int create_pods(struct controller *self, const json_t *rs, int count, json_t *pods, int64_t now_us,
                       struct err *err)
{
    json_auto_t *pod = pod_from_template(rs, controller_reference(self, rs));
    json_auto_t *wanted = json_array();
    while (count-- > 0)
        json_array_append(wanted, pod);
    complete_sample(self, pods);
    bool held_back = pods_limit(wanted, rs, pods, now_us);
    mark_replacements(self, rs, pods, wanted);
    int rc = pods_create(self, rs, wanted, pods, err);
    return rc || !held_back ? rc : pods_held_back(self, rs, err);
}

/* Pods that run with one kept volume on several nodes use different replicas of it. The one on the replica
 * that is set aside is deleted by its node, which brings the set back here. */
static bool awaits_volume_verdict(struct controller *self, const json_t *rs, const json_t *pods)
{
    if (json_int_or(1, rs, "spec", "replicas") == 0 || !replicaset_runs_on_several_nodes(pods))
        return false;
    json_auto_t *kept = json_array();
    json_auto_t *pod = json_pack("{sO sO*}", "metadata", json_at(rs, "metadata"), "spec",
                                 json_at(rs, "spec", "template", "spec"));
    pod_kept_volumes(self->client, pod, kept, NULL);
    return json_array_size(kept) > 0;
}

static int write_status(struct controller *self, json_t *rs, json_t *status, struct err *err)
{
    if (kube_equal(json_at(rs, "status"), status))
        return 0;
    json_object_set(rs, "status", status);
    return client_update(self->client, &self->own->resource, "status", rs, NULL, err);
}

static int sync_set(struct adopter *self, const char *namespace, const char *name, int64_t now_us,
                    int64_t *again_us, struct err *err)
{
    struct controller *base = &self->base;
    json_auto_t *rs = NULL;
    json_auto_t *pods = NULL;
    int rc = client_get_lean(base->client, &base->own->resource, namespace, name, &rs, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    rc = adopter_claim(self, &kube_pods, rs, &pods, err);
    if (rc)
        return rc;
    const char *sleep_mode = sleep_mode_of(base, rs);
    if (sleep_mode)
        return sleeping_pods_stop(base, rs, pods, sleep_mode, err);
    if (sleeping_pods_resume(base, pods, err))
        return err->code;
    struct replicaset_plan plan;
    replicaset_plan(&plan, rs, pods, now_us);
    json_auto_t *remove = plan.remove;
    if (remove) {
        json_auto_t *unreachable = pods_unreachable(base, pods);
        replicaset_keep_replacements(remove, unreachable);
    }
    plan.create -= count_returning(base, pods, plan.create, again_us);
    const char *failure = NULL;
    int manage_rc = 0;
    if (plan.create && (manage_rc = create_pods(base, rs, plan.create, pods, now_us, err)))
        failure = kube_namespace_terminating(err) ? NULL : "FailedCreate";
    else if (json_array_size(remove) && !awaits_volume_verdict(base, rs, pods) &&
             (manage_rc = pods_remove(base, rs, remove, err)))
        failure = "FailedDelete";
    mem_auto char *message = mem_strdup(err->message);

    /* Pods that were removed just now still count: their own change brings the set back here. */
    int64_t due_us = 0;
    json_auto_t *status = replicaset_status(rs, pods, failure, message, now_us, &due_us);
    if (due_us && (!*again_us || due_us - now_us < *again_us))
        *again_us = due_us - now_us;
    if (base->own->id != KIND_REPLICASET)
        json_object_del(status, "terminatingReplicas"); /* the older kind does not tell */
    struct err status_err = {0};
    rc = write_status(base, rs, status, &status_err);
    if (manage_rc)
        return manage_rc;
    if (rc)
        *err = status_err;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int replicaset_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = NULL;
    const char *namespace, *name;
    if (adopter_key_split(in->key, &key, &namespace, &name))
        return adopter_find_owners(self, &kube_pods, &self->own->resource, namespace, name, err);
    return sync_set((struct adopter *)self, namespace, name, in->now_us, again_us, err);
}

const struct controller_type replicaset_controller = {
    .name = "replicaset",
    .component = "replicaset-controller",
    .account = "replicaset-controller",
    .needs = NEEDS(KIND_POD),
    .size = sizeof(struct set_controller),
    .kind = &kube_replicasets,
    .outlines = true,
    .start = adopter_start,
    .stop = set_stop,
    .event = set_event,
    .again = replicaset_again,
    .shared = adopter_key_is_orphan,
    .sync = replicaset_sync,
};
