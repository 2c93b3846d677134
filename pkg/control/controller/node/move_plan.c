/* See move_plan.h. */
#include "controller/node/move_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move_policy.h"
#include "object/storage.h"
#include "scheduler/decide.h"

#include <string.h>

static int progress(const json_t *move)
{
    return (json_at(move, "status", "to") != NULL) +
           (strcmp(json_str_or_empty(move, "status", "phase"), "Pending") != 0);
}

json_t *move_first(const json_t *moves)
{
    json_t *first = NULL, *move;
    size_t i;
    json_array_foreach(moves, i, move)
    {
        if (!move_ended(move) && (!first || progress(move) > progress(first)))
            first = move;
    }
    return first;
}

const char *move_hopeless(const json_t *move, const json_t *first, const json_t *pod, int64_t now_us,
                          int64_t *due_us)
{
    const char *uid = json_str(move, "status", "podUID");
    *due_us = 0;
    if (!pod || (uid && strcmp(uid, kube_uid(pod)) != 0))
        return "the pod was deleted";
    if (move != first)
        return "another Move of the pod is in progress";
    /* Once it has begun, only the two nodes know how it ends. */
    if (strcmp(json_str_or_empty(move, "status", "phase"), "Pending") != 0)
        return NULL;
    *due_us = kube_created(move) + move_timeout_us(move) + 1000000;
    return now_us >= *due_us ? "the pod's node did not start the migration within spec.timeoutSeconds" : NULL;
}

static uint64_t version_of(const json_t *move)
{
    return strtoull(json_str_or_empty(move, "metadata", "resourceVersion"), NULL, 10);
}

static bool has_succeeded(const json_t *move)
{
    return !strcmp(json_str_or_empty(move, "status", "phase"), "Succeeded");
}

bool move_outnumbered(const json_t *moves, const json_t *move)
{
    int newer = 0;
    for (size_t i = 0; has_succeeded(move) && i < json_array_size(moves) && newer < MOVE_KEPT_MAX; i++) {
        const json_t *other = json_array_get(moves, i);
        newer += has_succeeded(other) && version_of(other) > version_of(move);
    }
    return newer == MOVE_KEPT_MAX;
}

bool move_takes_turns(const json_t *move)
{
    return kube_label(move, MOVE_EVICTED) &&
           move_mode_named(json_str_or_empty(move, "status", "mode")) == MOVE_MEMORY;
}

/* 0: it has begun. The last write of one that waits has given it its nodes; times would tell only seconds. */
static uint64_t place_in_line(const json_t *move)
{
    if (strcmp(json_str_or_empty(move, "status", "phase"), "Pending") != 0)
        return 0;
    return version_of(move);
}

static int count_ahead(const json_t *moves, const json_t *own)
{
    int count = 0;
    for (size_t i = 0; i < json_array_size(moves); i++) {
        const json_t *other = json_array_get(moves, i);
        count += move_takes_turns(other) && !move_ended(other) && place_in_line(other) < place_in_line(own) &&
                 json_equal(json_at(other, "status", "from"), json_at(own, "status", "from"));
    }
    return count;
}

int64_t move_wait_us(const json_t *moves, const char *uid, int64_t now_us)
{
    for (size_t i = 0; i < json_array_size(moves); i++) {
        const json_t *move = json_array_get(moves, i);
        if (strcmp(kube_uid(move), uid) != 0)
            continue;
        int64_t left_us = kube_created(move) + MOVE_TURN_US - now_us;
        return left_us > 0 && count_ahead(moves, move) >= MOVE_AT_ONCE ? left_us : 0;
    }
    return 0;
}

static const json_t *named(const json_t *objects, const char *name)
{
    for (size_t i = 0; i < json_array_size(objects); i++)
        if (!strcmp(kube_name(json_array_get(objects, i)), name))
            return json_array_get(objects, i);
    return NULL;
}

/* All but the one that is placed. Those that are on their way count where they go. */
static void add_pods(struct sched_model *model, const struct move_cluster *cluster, const json_t *placed)
{
    json_auto_t *targets = json_object();
    size_t i;
    json_t *move, *pod;
    json_array_foreach(cluster->moves, i, move)
    {
        if (!move_ended(move))
            json_object_set(targets, json_str_or_empty(move, "status", "podUID"),
                            json_at(move, "status", "to"));
    }
    json_array_foreach(cluster->pods, i, pod)
    {
        const char *node = json_str(targets, kube_uid(pod)) ?: json_str_or_empty(pod, "spec", "nodeName");
        if (*node && !kube_pod_terminal(pod) && strcmp(kube_uid(pod), kube_uid(placed)) != 0)
            sched_model_assume(model, pod, node);
    }
}

/* Nodes that are out of the question stay in the picture, for what their pods mean to others. Returns whether
 * any is not; else err says why one is. */
static bool add_nodes(struct sched_model *model, const struct move_cluster *cluster, const json_t *move,
                      const json_t *pod, const json_t *to, enum move_mode mode, struct err *err)
{
    const json_t *from = named(cluster->nodes, json_str_or_empty(pod, "spec", "nodeName"));
    json_auto_t *policies = move_policies_of(cluster->policies, pod);
    bool any = false;
    size_t i;
    json_t *node;
    err_set(err, ERR_INVALID, "there is no other node");
    json_array_foreach(cluster->nodes, i, node)
    {
        bool open = to ? node == to : node != from && !move_check_target(pod, from, node, mode, err);
        open = open && !move_policies_check(policies, node, err) &&
               !(move_keeps_address(move) && move_check(move, pod, from, node, &mode, err));
        sched_model_set_node(model, node);
        struct sched_node *seen = sched_model_node(model, kube_name(node));
        seen->unschedulable = !open;
        if (!open) /* for pods that tolerate a cordon */
            seen->allocatable_pods = 0;
        any = any || open;
    }
    return any;
}

/* Returns as add_nodes. */
static bool make_model(struct sched_model *model, const struct move_cluster *cluster, const json_t *move,
                       const json_t *pod, const json_t *to, enum move_mode mode, struct err *err)
{
    size_t i;
    json_t *namespace;
    sched_model_init(model);
    json_array_foreach(cluster->namespaces, i, namespace)
    {
        sched_model_set_namespace(model, kube_name(namespace), json_at(namespace, "metadata", "labels"));
    }
    bool any = add_nodes(model, cluster, move, pod, to, mode, err);
    add_pods(model, cluster, pod);
    return any;
}

/* NULL: no other pod has the claim. */
static const json_t *other_user(const json_t *pods, const json_t *pod, const char *claim)
{
    size_t i;
    json_t *other;
    json_array_foreach(pods, i, other)
    {
        if (!strcmp(kube_namespace(other), kube_namespace(pod)) &&
            strcmp(kube_uid(other), kube_uid(pod)) != 0 && !kube_pod_terminal(other) &&
            storage_pod_uses(other, claim))
            return other;
    }
    return NULL;
}

static int check_claims(const struct move_cluster *cluster, const json_t *pod, struct err *err)
{
    for (size_t i = 0; cluster->claims && i < cluster->claims->count; i++) {
        struct sched_claim *item = &cluster->claims->items[i];
        const char *name = kube_name(item->claim);
        if (move_check_volume(name, item->volume, err))
            return ERR_INVALID;
        item->follows = storage_is_kept(item->volume);
        const json_t *other = item->follows ? other_user(cluster->pods, pod, name) : NULL;
        if (other)
            return err_set(err, ERR_INVALID, "pod %s also uses the claim %s, which can only be on one node",
                           kube_name(other), name);
    }
    return 0;
}

static int choose(json_t *status, const struct sched_model *model, const json_t *pod,
                  const struct sched_claims *claims, struct err *err)
{
    json_auto_t *unbound = json_deep_copy(pod);
    struct sched_decision decision;
    json_object_del(json_at(unbound, "spec"), "nodeName");
    json_set_str(json_at(unbound, "spec"), "preemptionPolicy", "Never");
    sched_decide(&decision, model, unbound, claims);
    mem_auto char *message = decision.message;
    free(decision.victims);
    if (!decision.node)
        return err_set(err, ERR_INVALID, "%s", message);
    json_set_str(status, "to", decision.node->name);
    return 0;
}

int move_place(json_t *move, const json_t *pod, const struct move_cluster *cluster, struct err *err)
{
    const json_t *from = named(cluster->nodes, json_str_or_empty(pod, "spec", "nodeName"));
    const json_t *to = named(cluster->nodes, json_str_or_empty(move, "spec", "node"));
    json_t *status = json_object_ensure(move, "status");
    enum move_mode mode;
    if (move_check(move, pod, from, to, &mode, err) || check_claims(cluster, pod, err))
        return ERR_INVALID;
    json_set_str(status, "podUID", kube_uid(pod));
    json_set_str(status, "from", kube_name(from));
    json_set_str(status, "mode", move_mode_name(mode));
    struct sched_model model;
    bool any = make_model(&model, cluster, move, pod, to, mode, err);
    int rc = any ? choose(status, &model, pod, cluster->claims, err) : ERR_INVALID;
    sched_model_free(&model);
    return rc;
}

json_t *move_targets(const json_t *move, const json_t *pod, const struct move_cluster *cluster)
{
    const json_t *from = named(cluster->nodes, json_str_or_empty(pod, "spec", "nodeName"));
    enum move_mode mode;
    if (move_check(move, pod, from, NULL, &mode, NULL))
        return json_object();
    json_auto_t *unbound = json_deep_copy(pod);
    struct sched_model model;
    json_object_del(json_at(unbound, "spec"), "nodeName");
    json_t *names = make_model(&model, cluster, move, pod, NULL, mode, NULL) ? sched_fitting(&model, unbound)
                                                                             : json_object();
    sched_model_free(&model);
    return names;
}
