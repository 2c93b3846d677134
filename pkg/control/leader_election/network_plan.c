/*
 * Decides the members of a ComponentNetwork. They are ordered by when they joined, and the first is the
 * leader. See plan.h.
 */
#include "leader_election/plan.h"

#include "base/mem.h"
#include "object/selector/selector.h"
#include "object/storage.h"

#define LEFT_MAX 100
#define PAUSE_DOUBLINGS_MAX 8

bool network_is_strict(const json_t *network)
{
    return plan_says("Strict", network, "spec", "partition");
}

const json_t *network_of(const json_t *networks, const json_t *pod)
{
    for (size_t i = 0; i < json_array_size(networks); i++) {
        const json_t *network = json_array_get(networks, i);
        struct selector *selector = NULL;
        struct err err;
        if (strcmp(kube_namespace(network), kube_namespace(pod)) != 0 ||
            selector_from_object(&selector, json_at(network, "spec", "selector"), &err))
            continue;
        bool selects = selector_matches_labels(selector, json_at(pod, "metadata", "labels"));
        selector_free(selector);
        if (selects)
            return network;
    }
    return NULL;
}

static const json_t *component_mount(const json_t *container)
{
    size_t i;
    const json_t *mount;
    json_array_foreach(json_at(container, "volumeMounts"), i, mount)
    {
        mem_auto char *path = storage_mount_path(mount);
        if (!strcmp(path, COMPONENT_PATH))
            return mount;
    }
    return NULL;
}

const char *network_volume(const json_t *pod)
{
    const json_t *containers = json_at(pod, "spec", "containers");
    for (size_t i = 0; i < json_array_size(containers); i++) {
        const json_t *mount = component_mount(json_array_get(containers, i));
        const char *name = json_str(mount, "name");
        if (name && !json_at(mount, "subPath") && !json_at(mount, "subPathExpr") &&
            json_at(plan_find(json_at(pod, "spec", "volumes"), "name", name), "emptyDir"))
            return name;
    }
    return NULL;
}

const char *network_leader_uid(const json_t *network)
{
    return json_str_or_empty(json_array_get(json_at(network, "status", "members"), 0), "uid");
}

struct roll {
    const json_t *network, *pods, *nodes;
    struct plan_time *time;
    json_t *members, *left;
};

static int64_t restarts_of(const json_t *pod)
{
    const json_t *containers = json_at(pod, "status", "containerStatuses");
    int64_t sum = 0;
    for (size_t i = 0; i < json_array_size(containers); i++)
        sum += json_int_or(0, json_array_get(containers, i), "restartCount");
    return sum;
}

/* Why a pod cannot be a member; NULL: it can. member is NULL where it is none yet. */
static const char *fault_of(const struct roll *r, const json_t *pod, const json_t *member)
{
    const json_t *node = json_at(r->nodes, json_str_or_empty(pod, "spec", "nodeName"));
    if (node && !json_bool_at(node, "live") && !(member && json_bool_at(node, "maybeLive")))
        return "is on an unreachable node";
    if (!json_bool_at(node, "serves"))
        return "is on a node that does not support ComponentNetworks";
    if (kube_pod_terminal(pod) || !kube_pod_ready(pod))
        return "is not ready";
    return member && restarts_of(pod) != json_int_or(0, member, "restarts") ? "has been restarted" : NULL;
}

static bool is_full(const struct roll *r)
{
    return (int64_t)json_array_size(r->members) >= json_int_or(0, r->network, "spec", "maxMembers");
}

/* Returns why it does not stay, or NULL. Only a fault is a loss, or scaling down would call for spares. */
static const char *keep(struct roll *r, json_t *member)
{
    const json_t *pod = NULL;
    for (size_t i = 0; !pod && i < json_array_size(r->pods); i++)
        if (plan_says(kube_uid(json_array_get(r->pods, i)), member, "uid"))
            pod = json_array_get(r->pods, i);
    if (!pod || kube_deleting(pod) || is_full(r))
        return "has been removed";
    if (!plan_says(json_str_or_empty(pod, "spec", "nodeName"), member, "node"))
        return "has moved to another node";
    const char *fault = fault_of(r, pod, member);
    if (!fault) {
        json_array_append(r->members, member);
        return NULL;
    }
    json_t *loss = json_pack("{ss ss ss}", "pod", kube_name(pod), "uid", kube_uid(pod), "reason", fault);
    plan_set_time(loss, "time", r->time->now_us);
    json_array_append_new(r->left, loss);
    return fault;
}

static void forget_old_losses(struct roll *r)
{
    int64_t window_us = json_int_or(0, r->network, "spec", "churnWindowSeconds") * SECOND_US;
    for (size_t i = json_array_size(r->left); i-- > 0;) {
        int64_t end_us = kube_time(json_str(json_array_get(r->left, i), "time")) + window_us;
        if (end_us <= r->time->now_us || json_array_size(r->left) - i > LEFT_MAX)
            json_array_remove(r->left, i);
        else
            plan_due(r->time, end_us);
    }
}

/* A second after its first loss, and twice as long after each further one. */
static bool pauses(struct roll *r, const json_t *pod)
{
    int64_t end_us = 0;
    int losses = 0;
    for (size_t i = 0; i < json_array_size(r->left); i++) {
        const json_t *loss = json_array_get(r->left, i);
        if (!plan_says(kube_uid(pod), loss, "uid"))
            continue;
        end_us = kube_time(json_str(loss, "time")) + (SECOND_US << losses);
        losses += losses < PAUSE_DOUBLINGS_MAX;
    }
    if (end_us > r->time->now_us)
        plan_due(r->time, end_us);
    return end_us > r->time->now_us;
}

static bool was_ready_before(const json_t *a, const json_t *b)
{
    int order = strcmp(json_str_or_empty(kube_condition(a, "Ready"), "lastTransitionTime"),
                       json_str_or_empty(kube_condition(b, "Ready"), "lastTransitionTime"));
    return (order ?: strcmp(kube_uid(a), kube_uid(b))) < 0;
}

static const json_t *next_candidate(struct roll *r)
{
    const json_t *best = NULL;
    for (size_t i = 0; i < json_array_size(r->pods); i++) {
        const json_t *pod = json_array_get(r->pods, i);
        if ((!best || was_ready_before(pod, best)) && !kube_deleting(pod) && !fault_of(r, pod, NULL) &&
            !plan_find(r->members, "uid", kube_uid(pod)) && !pauses(r, pod))
            best = pod;
    }
    return best;
}

static void admit(struct roll *r, const json_t *pod)
{
    json_t *member = json_pack("{ss ss ss sI sb}", "pod", kube_name(pod), "uid", kube_uid(pod), "node",
                               json_str_or_empty(pod, "spec", "nodeName"), "restarts",
                               (json_int_t)restarts_of(pod), "takesWork", network_volume(pod) != NULL);
    plan_set_time(member, "since", r->time->now_us);
    json_array_append_new(r->members, member);
}

json_t *network_plan(const json_t *network, const json_t *pods, const json_t *nodes, struct plan_time *time)
{
    json_t *status = json_deep_copy(json_at(network, "status")) ?: json_object();
    const json_t *before = json_at(network, "status", "members");
    struct roll r = {network, pods, nodes, time, json_array(), json_array_ensure(status, "left")};
    json_object_set_new(status, "members", r.members);
    bool vacant = !json_array_size(before);
    for (size_t i = 0; i < json_array_size(before); i++) {
        const char *why = keep(&r, json_array_get(before, i));
        if (why && i == 0) {
            json_object_set_new(status, "reason",
                                json_sprintf("%s %s", json_str_or_empty(status, "leader"), why));
            vacant = true;
        }
    }
    forget_old_losses(&r);
    for (const json_t *pod; !is_full(&r) && (pod = next_candidate(&r));)
        admit(&r, pod);
    json_set_str(status, "leader", json_str_or_empty(json_array_get(r.members, 0), "pod"));
    if (vacant && json_array_size(r.members)) {
        json_set_int(status, "term", json_int_or(0, status, "term") + 1);
        plan_set_time(status, "since", time->now_us);
    }
    return status;
}

int64_t network_size(const json_t *network)
{
    const json_t *left = json_at(network, "status", "left");
    int64_t size = json_int_or(0, network, "spec", "minMembers"),
            max = json_int_or(0, network, "spec", "maxMembers");
    for (size_t i = 0; i < json_array_size(left); i++) /* each pod once */
        size += plan_find(left, "uid", json_str_or_empty(json_array_get(left, i), "uid")) ==
                json_array_get(left, i);
    return size < max ? size : max;
}

bool network_term_holds(json_t *highest, const json_t *network)
{
    int64_t term = json_int_or(0, network, "status", "term");
    const char *leader = network_leader_uid(network);
    if (term > json_int_or(0, highest, "term")) {
        json_set_int(highest, "term", term);
        json_set_str(highest, "leader", leader);
    }
    return !*leader || (term == json_int_or(0, highest, "term") && plan_says(leader, highest, "leader"));
}
