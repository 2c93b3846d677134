/* See replicaset_plan.h. The order of removal is that of k8s.io/kubernetes/pkg/controller/controller_utils.go
 * (ActivePodsWithRanks), with ages compared on a logarithmic scale. Replacements of evicted pods that
 * are still there go before other running pods. */
#include "controller/apps/replicaset_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "object/condition.h"

#include <string.h>

/* Whether a pod was created in the place of one that was evicted from an unreachable node. */
enum standing {
    STANDING_SURPLUS,     /* and that one is active */
    STANDING_REPLACEMENT, /* and that one may return, or has another replacement */
    STANDING_ORDINARY,
    STANDING_RETURNED, /* it has just returned itself; earlier releases do not mark replacements */
};

struct ranked {
    json_t *pod;
    int phase; /* Pending < Unknown < Running */
    bool assigned, ready;
    bool containers_unready; /* by its kubelet; unlike Ready, it says nothing of the node */
    enum standing standing;
    int64_t cost;     /* controller.kubernetes.io/pod-deletion-cost */
    int neighbours;   /* active pods of the set on the same node */
    int ready_scale;  /* log2 of the time since it became ready */
    int64_t restarts; /* of its most restarted container */
    int age_scale;
    const char *name;
};

static int log_scale(int64_t from_us, int64_t now_us)
{
    int64_t seconds = from_us ? (now_us - from_us) / 1000000 : 0;
    int scale = 0;
    for (; seconds > 0; seconds >>= 1)
        scale++;
    return scale;
}

static int phase_rank(const json_t *pod)
{
    const char *phase = json_str_or_empty(pod, "status", "phase");
    return !strcmp(phase, "Running") ? 2 : !strcmp(phase, "Unknown") ? 1 : 0;
}

static int64_t most_restarts(const json_t *pod)
{
    int64_t most = 0;
    size_t i;
    json_t *status;
    json_array_foreach(json_at(pod, "status", "containerStatuses"), i, status)
    {
        int64_t count = json_int_or(0, status, "restartCount");
        if (count > most)
            most = count;
    }
    return most;
}

static int count_neighbours(const json_t *pods, const char *node)
{
    int count = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (*node && kube_pod_active(pod) && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), node))
            count++;
    }
    return count;
}

static bool replaces(const json_t *pod, const char *uid)
{
    return kube_pod_active(pod) && !strcmp(kube_annotation(pod, EVICTION_REPLACES) ?: "", uid);
}

static enum standing standing_of(const json_t *pod, const json_t *pods, int64_t now_us)
{
    const char *original = kube_annotation(pod, EVICTION_REPLACES);
    int64_t revoked_us = pod_eviction_revoked(pod);
    enum standing standing =
        revoked_us && now_us - revoked_us < EVICTION_HOLD_US ? STANDING_RETURNED : STANDING_ORDINARY;
    for (size_t i = 0; original && i < json_array_size(pods); i++) {
        const json_t *other = json_array_get(pods, i);
        bool is_original = !strcmp(kube_uid(other), original);
        if (is_original && kube_pod_active(other))
            return STANDING_SURPLUS;
        if (is_original ? pod_evicted_as_unreachable(other) : other != pod && replaces(other, original))
            standing = STANDING_REPLACEMENT;
    }
    return standing;
}

static void add_if_unreplaced(json_t *uids, const json_t *evicted, const json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++)
        if (replaces(json_array_get(pods, i), kube_uid(evicted)))
            return;
    json_array_append_new(uids, json_string(kube_uid(evicted)));
}

json_t *replicaset_unreplaced(const json_t *pods, const json_t *records)
{
    json_t *uids = json_array(), *item;
    size_t i;
    json_array_foreach(pods, i, item)
    {
        if (pod_evicted_as_unreachable(item) && !kube_pod_terminal(item)) /* else it has a record */
            add_if_unreplaced(uids, item, pods);
    }
    json_array_foreach(records, i, item) add_if_unreplaced(uids, json_object_get(item, "data"), pods);
    return uids;
}

static struct ranked rank_pod(json_t *pod, const json_t *pods, int64_t now_us)
{
    const char *node = json_str_or_empty(pod, "spec", "nodeName");
    const char *cost = kube_annotation(pod, "controller.kubernetes.io/pod-deletion-cost");
    bool ready = kube_pod_ready(pod);
    int64_t ready_at = kube_time(json_str(kube_condition(pod, "Ready"), "lastTransitionTime"));
    return (struct ranked){
        .pod = pod,
        .phase = phase_rank(pod),
        .assigned = *node,
        .containers_unready = !strcmp(kube_condition_status(pod, "ContainersReady"), "False"),
        .standing = standing_of(pod, pods, now_us),
        .ready = ready,
        .cost = cost ? strtoll(cost, NULL, 10) : 0,
        .neighbours = count_neighbours(pods, node),
        .ready_scale = ready ? log_scale(ready_at, now_us) : 0,
        .restarts = most_restarts(pod),
        .age_scale = log_scale(kube_created(pod), now_us),
        .name = kube_name(pod),
    };
}

#define PREFER_LESS(field)    \
    if (a->field != b->field) \
    return a->field < b->field ? -1 : 1
#define PREFER_MORE(field)    \
    if (a->field != b->field) \
    return a->field > b->field ? -1 : 1

static int compare_ranked(const void *x, const void *y)
{
    const struct ranked *a = x, *b = y;
    PREFER_LESS(assigned);
    PREFER_LESS(phase);
    PREFER_MORE(containers_unready);
    PREFER_LESS(standing);
    PREFER_LESS(ready);
    PREFER_LESS(cost);
    PREFER_MORE(neighbours);
    PREFER_LESS(ready_scale);
    PREFER_MORE(restarts);
    PREFER_LESS(age_scale);
    return strcmp(a->name, b->name);
}

static json_t *choose_removals(const json_t *pods, int count, int64_t now_us)
{
    struct ranked *ranked = mem_calloc(json_array_size(pods), sizeof(*ranked));
    size_t n = 0, i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_active(pod))
            ranked[n++] = rank_pod(pod, pods, now_us);
    }
    qsort(ranked, n, sizeof(*ranked), compare_ranked);
    json_t *chosen = json_array();
    for (i = 0; i < n && i < (size_t)count; i++)
        json_array_append(chosen, ranked[i].pod);
    free(ranked);
    return chosen;
}

void replicaset_plan(struct replicaset_plan *out, const json_t *rs, const json_t *pods, int64_t now_us)
{
    *out = (struct replicaset_plan){0};
    if (kube_deleting(rs))
        return;
    int64_t want = json_int_or(1, rs, "spec", "replicas");
    int64_t have = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod) have += kube_pod_active(pod);
    int64_t diff = want - have;
    if (diff > REPLICASET_BURST)
        diff = REPLICASET_BURST;
    if (diff < -REPLICASET_BURST)
        diff = -REPLICASET_BURST;
    if (diff > 0)
        out->create = (int)diff;
    else if (diff < 0)
        out->remove = choose_removals(pods, (int)-diff, now_us);
}

void replicaset_keep_replacements(json_t *remove, const json_t *unreachable)
{
    json_auto_t *originals = json_copy((json_t *)unreachable);
    for (size_t i = json_array_size(remove); i-- > 0;) {
        const json_t *pod = json_array_get(remove, i);
        const char *original = kube_annotation(pod, EVICTION_REPLACES);
        bool runs = !strcmp(json_str_or_empty(pod, "status", "phase"), "Running");
        if (original && runs && !json_object_del(originals, original))
            json_array_remove(remove, i);
    }
}

bool replicaset_runs_on_several_nodes(const json_t *pods)
{
    const json_t *first = NULL;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!kube_pod_active(pod) || strcmp(json_str_or_empty(pod, "status", "phase"), "Running") != 0)
            continue;
        if (first && !json_equal(first, json_at(pod, "spec", "nodeName")))
            return true;
        first = json_at(pod, "spec", "nodeName");
    }
    return false;
}

struct counts {
    int64_t active, labeled, ready, available, terminating;
};

static bool has_labels(const json_t *object, const json_t *labels)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)labels, name, value)
    {
        const char *have = kube_label(object, name);
        if (!have || strcmp(have, json_string_value(value)) != 0)
            return false;
    }
    return true;
}

static struct counts count_pods(const json_t *rs, const json_t *pods, int64_t now_us, int64_t *due_us)
{
    struct counts n = {0};
    int64_t min_ready_us = json_int_or(0, rs, "spec", "minReadySeconds") * 1000000;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_deleting(pod) && !kube_pod_terminal(pod))
            n.terminating++;
        if (!kube_pod_active(pod))
            continue;
        n.active++;
        n.labeled += has_labels(pod, json_at(rs, "spec", "template", "metadata", "labels"));
        n.ready += kube_pod_ready(pod);
        int64_t due;
        n.available += kube_pod_available(pod, min_ready_us, now_us, &due);
        if (due && (!*due_us || due < *due_us))
            *due_us = due;
    }
    return n;
}

/* The conditions of rs without ReplicaFailure, or with the one that there is if its reason has not changed.
 */
static json_t *status_conditions(const json_t *rs, const char *reason, const char *message, int64_t now_us)
{
    json_t *conditions = json_array();
    json_t *old = NULL;
    size_t i;
    json_t *condition;
    json_array_foreach(json_at(rs, "status", "conditions"), i, condition)
    {
        if (!strcmp(json_str_or_empty(condition, "type"), "ReplicaFailure"))
            old = condition;
        else
            json_array_append(conditions, condition);
    }
    if (!reason)
        return conditions;
    if (old && !strcmp(json_str_or_empty(old, "reason"), reason)) {
        json_array_append(conditions, old);
        return conditions;
    }
    json_array_append_new(
        conditions,
        condition_new(NULL, &(struct condition){"ReplicaFailure", true, reason, message}, now_us));
    return conditions;
}

json_t *replicaset_status(const json_t *rs, const json_t *pods, const char *failure_reason,
                          const char *message, int64_t now_us, int64_t *due_us)
{
    *due_us = 0;
    struct counts n = count_pods(rs, pods, now_us, due_us);
    json_t *status = json_pack("{sI}", "replicas", (json_int_t)n.active);
    if (n.labeled)
        json_set_int(status, "fullyLabeledReplicas", n.labeled);
    if (n.ready)
        json_set_int(status, "readyReplicas", n.ready);
    if (n.available)
        json_set_int(status, "availableReplicas", n.available);
    json_set_int(status, "terminatingReplicas", n.terminating);
    json_set_int(status, "observedGeneration", json_int_or(0, rs, "metadata", "generation"));
    json_t *conditions = status_conditions(rs, failure_reason, message, now_us);
    if (json_array_size(conditions))
        json_object_set(status, "conditions", conditions);
    json_decref(conditions);
    return status;
}
