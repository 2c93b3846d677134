/* Eviction by taints: pods leave a node whose NoExecute taints they do not tolerate, or no longer do;
 * eviction_plan.h decides. Keys: nodes. */
#include "controller/manager_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "controller/node/eviction_plan.h"
#include "controller/node/node_plan.h"
#include "controller/pod_control.h"
#include "helpers/partition/eviction.h"

#include <string.h>

#define EARLIER_US 30000000 /* more than clocks of members are apart, and a write takes */
#define POD_DELAY_US 10000  /* several pods of a node at once are one look */

struct majority_history {
    bool minority;    /* at the last look */
    int64_t ended_us; /* when that ended, on the monotonic clock; 0: never */
};

struct taint_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *tainted;  /* nodes that evict, by name: their taints as dated at the last look */
    json_t *seen;     /* the same nodes: since when they are known to, on the monotonic clock */
    json_t *outvoted; /* those of them that are down: since when a majority is known to be without them */
    json_t *merged;   /* those of them of which a pod has appeared that is started already: when */
    struct majority_history with_witness, without_witness;
};

static void taint_start(struct controller *self)
{
    struct taint_controller *c = (struct taint_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->tainted = json_object();
    c->seen = json_object();
    c->outvoted = json_object();
    c->merged = json_object();
}

static void taint_stop(struct controller *self)
{
    struct taint_controller *c = (struct taint_controller *)self;
    json_decref(c->tainted);
    json_decref(c->seen);
    json_decref(c->outvoted);
    json_decref(c->merged);
    pthread_mutex_destroy(&c->lock);
}

static bool node_evicts(const json_t *node)
{
    size_t i;
    json_t *taint;
    json_array_foreach(json_at(node, "spec", "taints"), i, taint)
    {
        if (!strcmp(json_str_or_empty(taint, "effect"), "NoExecute"))
            return true;
    }
    return false;
}

static void taint_event(struct controller *self, const struct watched *kind, enum client_event event,
                        const json_t *object)
{
    struct taint_controller *c = (struct taint_controller *)self;
    if (kind->id != KIND_NODE && kind->id != KIND_POD)
        return;
    const char *node =
        kind->id == KIND_NODE ? kube_name(object) : json_str_or_empty(object, "spec", "nodeName");
    bool evicts;
    pthread_mutex_lock(&c->lock);
    if (kind->id == KIND_NODE && (event == CLIENT_DELETED || !node_evicts(object)))
        json_object_del(c->tainted, node);
    else if (kind->id == KIND_NODE)
        json_array_ensure(c->tainted, node);
    evicts = json_object_get(c->tainted, node);
    if (!evicts) {
        json_object_del(c->seen, node);
        json_object_del(c->outvoted, node);
        json_object_del(c->merged, node);
    } else if (!json_object_get(c->seen, node)) {
        json_set_int(c->seen, node, clock_mono_us());
    }
    if (evicts && event == CLIENT_ADDED && json_at(object, "status", "startTime"))
        json_set_int(c->merged, node, clock_mono_us());
    pthread_mutex_unlock(&c->lock);
    if (evicts && kind->id == KIND_NODE)
        controller_add(self, node);
    else if (evicts && event != CLIENT_DELETED && !kube_pod_terminal(object))
        controller_add_after(self, node, POD_DELAY_US);
}

static void taint_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind->id == KIND_NODE && node_evicts(object))
        controller_add_object(self, object);
}

static int evict(struct controller *self, const json_t *pod, enum eviction_step step, int64_t now_us,
                 struct err *err)
{
    if (!kube_deleting(pod))
        event_record_kind(self->events, "v1", "Pod", pod, EVENT_NORMAL, "TaintManagerEviction",
                          "Marking for deletion Pod %s/%s", kube_namespace(pod), kube_name(pod));
    if (step == EVICTION_DELETE)
        return pod_delete_disrupted(self, pod, "DeletionByTaintManager",
                                    "Taint manager: deleting due to NoExecute taint", now_us, err);
    return (step == EVICTION_REMOVE ? eviction_remove : eviction_request)(self->client, pod, err);
}

/* A taint that seems far older than it is known may be of a clock that was behind, and would evict at once.
 */
static void redate_old(json_t *taints, int64_t seen_us)
{
    char seen[TIMEFMT_MAX];
    size_t i;
    json_t *taint;
    timefmt_seconds(seen, seen_us / 1000000);
    json_array_foreach(taints, i, taint)
    {
        if (kube_time(json_str(taint, "timeAdded")) < seen_us - EARLIER_US)
            json_set_str(taint, "timeAdded", seen);
    }
}

/* The caller has a copy of its own. */
static json_t *date_taints(struct taint_controller *c, const json_t *node, int64_t now_us)
{
    pthread_mutex_lock(&c->lock);
    const json_t *earlier = json_object_get(c->tainted, kube_name(node));
    json_t *taints = taints_dated(json_at(node, "spec", "taints"), earlier, now_us);
    if (earlier)
        json_object_set_new(c->tainted, kube_name(node), json_deep_copy(taints));
    int64_t mono_us = clock_mono_us();
    redate_old(taints, now_us - (mono_us - json_int_or(mono_us, c->seen, kube_name(node))));
    pthread_mutex_unlock(&c->lock);
    return taints;
}

/* Returns until when a side that has just become the majority waits for the other nodes; 0: it does not. */
static int64_t follow_majority(struct majority_history *history, bool majority, int64_t mono_us,
                               const struct eviction_view *view)
{
    if (history->minority && majority)
        history->ended_us = mono_us;
    history->minority = !majority;
    return history->ended_us ? view->now_us - (mono_us - history->ended_us) + view->grace_us : 0;
}

/* Follows this side's majority, and fills in what the view says of it and of the node's liveness. */
static void observe(struct taint_controller *c, const char *node, struct eviction_view *view)
{
    struct partition_view side;
    client_partition(c->base.client, NULL, &side);
    view->liveness = client_liveness(c->base.client, node);
    int64_t mono_us = clock_mono_us(), to_wall_us = view->now_us - mono_us;
    pthread_mutex_lock(&c->lock);
    if (!side.majority || side.by_witness || view->liveness != CLIENT_DOWN)
        json_object_del(c->outvoted, node);
    else if (!json_object_get(c->outvoted, node))
        json_set_int(c->outvoted, node, mono_us);
    view->outvoted_since_us = json_int_or(mono_us, c->outvoted, node) + to_wall_us;
    if (json_object_get(c->merged, node))
        view->merged_us = json_int_or(0, c->merged, node) + to_wall_us;
    view->grace_us = c->base.options->node_grace_us;
    view->regrouping_until_us = follow_majority(&c->with_witness, side.majority, mono_us, view);
    view->strict_regrouping_until_us =
        follow_majority(&c->without_witness, side.majority && !side.by_witness, mono_us, view);
    pthread_mutex_unlock(&c->lock);
}

/* The key may become this node's at any time. */
static void taint_left_out(struct controller *self, const char *key)
{
    observe((struct taint_controller *)self, key, &(struct eviction_view){0});
}

/* *next_us becomes the time when the pod is due, if that is earlier. */
static int sync_pod(struct controller *self, const json_t *pod, struct eviction_view *view, int64_t *next_us,
                    struct err *err)
{
    json_auto_t *kept = json_array();
    int rc = pod_kept_volumes(self->client, pod, kept, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    view->kept_volume = json_array_size(kept) > 0;
    view->created_here =
        !json_at(pod, "status", "startTime") && client_created_on_this_side(self->client, pod);
    client_partition(self->client, kube_namespace(pod), &view->partition);
    struct eviction_plan plan = eviction_plan(pod, view);
    /* The merge may have brought the pod, from a node that is about to connect. */
    if (plan.step != EVICTION_STAY && !merge_gate_is_open(self->client, GATE_ACT, kube_namespace(pod)))
        plan = (struct eviction_plan){EVICTION_STAY, view->now_us + GATE_POLL_US};
    if (plan.due_us < *next_us)
        *next_us = plan.due_us;
    return plan.step == EVICTION_STAY ? 0 : evict(self, pod, plan.step, view->now_us, err);
}

static int taint_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    struct taint_controller *c = (struct taint_controller *)self;
    struct eviction_view view = {.now_us = in->now_us};
    json_auto_t *node = NULL, *pods = NULL;
    int rc = client_get(self->client, &kube_nodes, NULL, in->key, &node, err);
    observe(c, in->key, &view);
    if (rc || !node_evicts(node))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_auto_t *taints = date_taints(c, node, in->now_us);
    view.node = node;
    view.taints = taints;
    mem_auto char *selector = mem_printf("spec.nodeName=%s", in->key);
    rc = client_list(self->client, &kube_pods, NULL, NULL, selector, &pods, err);
    int64_t next_us = INT64_MAX;
    for (size_t i = 0; !rc && i < json_array_size(pods); i++)
        rc = sync_pod(self, json_array_get(pods, i), &view, &next_us, err);
    if (next_us != INT64_MAX)
        *again_us = next_us - in->now_us;
    return rc;
}

const struct controller_type taint_controller = {
    .name = "taint-eviction",
    .component = "taint-eviction-controller",
    .account = "node-controller",
    .needs = NEEDS(KIND_NODE),
    .size = sizeof(struct taint_controller),
    .kind = &kube_pods,
    .start = taint_start,
    .stop = taint_stop,
    .event = taint_event,
    .again = taint_again,
    .left_out = taint_left_out,
    .sync = taint_sync,
};
