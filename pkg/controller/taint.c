/* Eviction by taints: pods leave a node whose NoExecute taints they do not tolerate, or no longer do. Keys:
 * nodes. */
#include "controller/manager_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "controller/node_plan.h"
#include "controller/pod_control.h"

#include <string.h>

#define EARLIER_US 30000000 /* more than clocks of members are apart, and a write takes */
#define POD_DELAY_US 10000  /* several pods of a node at once are one look */

struct taint_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *tainted; /* nodes that evict, by name: their taints as dated at the last look */
    json_t *seen;    /* the same nodes: since when they are known to, on the monotonic clock */
};

static void taint_start(struct controller *self)
{
    struct taint_controller *c = (struct taint_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->tainted = json_object();
    c->seen = json_object();
}

static void taint_stop(struct controller *self)
{
    struct taint_controller *c = (struct taint_controller *)self;
    json_decref(c->tainted);
    json_decref(c->seen);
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
    if (!evicts)
        json_object_del(c->seen, node);
    else if (!json_object_get(c->seen, node))
        json_set_int(c->seen, node, clock_mono_us());
    pthread_mutex_unlock(&c->lock);
    if (evicts && kind->id == KIND_NODE)
        controller_add(self, node);
    else if (evicts && event != CLIENT_DELETED && !kube_deleting(object))
        controller_add_after(self, node, POD_DELAY_US);
}

static void taint_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind->id == KIND_NODE && node_evicts(object))
        controller_add_object(self, object);
}

static int evict(struct controller *self, const json_t *pod, int64_t now_us, struct err *err)
{
    event_record_kind(self->events, "v1", "Pod", pod, EVENT_NORMAL, "TaintManagerEviction",
                      "Marking for deletion Pod %s/%s", kube_namespace(pod), kube_name(pod));
    int rc = pod_mark_disrupted(self, pod, "DeletionByTaintManager",
                                "Taint manager: deleting due to NoExecute taint", now_us, err);
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    if (!rc)
        rc = client_delete(self->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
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

static int taint_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    json_auto_t *node = NULL;
    int rc = client_get(self->client, &kube_nodes, NULL, in->key, &node, err);
    if (rc || !node_evicts(node))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_auto_t *taints = date_taints((struct taint_controller *)self, node, in->now_us);
    mem_auto char *selector = mem_printf("spec.nodeName=%s", in->key);
    json_auto_t *pods = NULL;
    rc = client_list(self->client, &kube_pods, NULL, NULL, selector, &pods, err);
    int64_t next = INT64_MAX;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!kube_pod_active(pod))
            continue;
        int64_t due = taint_eviction_us(taints, pod, in->now_us);
        if (due > in->now_us)
            next = due < next ? due : next;
        else if (!rc)
            rc = evict(self, pod, in->now_us, err);
    }
    if (next != INT64_MAX)
        *again_us = next - in->now_us;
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
    .sync = taint_sync,
};
