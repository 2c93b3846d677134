/* See daemonset_plan.h. */
#include "controller/apps/daemonset_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/revision_plan.h"
#include "controller/pod_template.h"
#include "helpers/placement.h"

#include <string.h>

#define GENERATION_LABEL "pod-template-generation"
#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"

/* ---- the pod of a node ---- */

static bool covers(const json_t *toleration, const char *key, const char *effect)
{
    return !strcmp(json_str_or_empty(toleration, "key"), key) &&
           !strcmp(json_str_or_empty(toleration, "effect"), effect) &&
           !strcmp(json_str_or_empty(toleration, "operator"), "Exists") &&
           !*json_str_or_empty(toleration, "value");
}

/* In place of one that ends after a time, if there is any. */
static void tolerate(json_t *tolerations, const char *key, const char *effect)
{
    json_t *wanted = json_pack("{ss ss ss}", "key", key, "operator", "Exists", "effect", effect);
    size_t i;
    json_t *toleration;
    json_array_foreach(tolerations, i, toleration)
    {
        if (covers(toleration, key, effect)) {
            json_array_set_new(tolerations, i, wanted);
            return;
        }
    }
    json_array_append_new(tolerations, wanted);
}

/* A daemon stays on a node that is in trouble, and comes to one that others keep away from. */
static void add_tolerations(json_t *spec)
{
    static const char *const taints[][2] = {{"node.kubernetes.io/not-ready", "NoExecute"},
                                            {"node.kubernetes.io/unreachable", "NoExecute"},
                                            {"node.kubernetes.io/disk-pressure", "NoSchedule"},
                                            {"node.kubernetes.io/memory-pressure", "NoSchedule"},
                                            {"node.kubernetes.io/pid-pressure", "NoSchedule"},
                                            {"node.kubernetes.io/unschedulable", "NoSchedule"}};
    json_t *tolerations = json_array_ensure(spec, "tolerations");
    for (size_t i = 0; i < sizeof(taints) / sizeof(taints[0]); i++)
        tolerate(tolerations, taints[i][0], taints[i][1]);
    if (json_bool_at(spec, "hostNetwork"))
        tolerate(tolerations, "node.kubernetes.io/network-unavailable", "NoSchedule");
}

/* The scheduler binds it: it knows what else is on the node. */
static void bind_by_affinity(json_t *spec, const char *node)
{
    json_t *affinity = json_object_ensure(json_object_ensure(spec, "affinity"), "nodeAffinity");
    json_object_set_new(affinity, REQUIRED,
                        json_pack("{s[{s[{ss ss s[s]}]}]}", "nodeSelectorTerms", "matchFields", "key",
                                  "metadata.name", "operator", "In", "values", node));
}

static const char *template_generation(const json_t *ds)
{
    return kube_annotation(ds, "deprecated.daemonset.template.generation");
}

json_t *daemonset_pod(const struct daemonset_view *view, const char *node, json_t *reference)
{
    json_t *pod = pod_from_template(view->ds, reference);
    json_t *labels = json_object_ensure(json_object_get(pod, "metadata"), "labels");
    const char *generation = template_generation(view->ds);
    if (generation)
        json_set_str(labels, GENERATION_LABEL, generation);
    json_set_str(labels, REVISION_HASH_LABEL, view->hash);
    add_tolerations(json_object_get(pod, "spec"));
    bind_by_affinity(json_object_get(pod, "spec"), node);
    return pod;
}

/* ---- nodes ---- */

/* Of several pods on a node the first counts: one that is bound, then the oldest. */
static int compare_pods(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    bool bound_a = *json_str_or_empty(a, "spec", "nodeName"),
         bound_b = *json_str_or_empty(b, "spec", "nodeName");
    int64_t made_a = kube_created(a), made_b = kube_created(b);
    if (bound_a != bound_b)
        return bound_a ? -1 : 1;
    if (made_a != made_b)
        return made_a < made_b ? -1 : 1;
    return strcmp(kube_name(a), kube_name(b));
}

static json_t *sorted(const json_t *pods)
{
    size_t count = json_array_size(pods);
    mem_auto json_t **items = mem_calloc(count + 1, sizeof(*items));
    for (size_t i = 0; i < count; i++)
        items[i] = json_array_get(pods, i);
    qsort(items, count, sizeof(*items), compare_pods);
    json_t *out = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append(out, items[i]);
    return out;
}

/* The pods by the names of their nodes. */
static json_t *by_node(const json_t *pods)
{
    json_t *nodes = json_object();
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!kube_pod_terminal(pod) || !kube_deleting(pod))
            json_array_append(json_array_ensure(nodes, placement_node_of(pod)), pod);
    }
    return nodes;
}

static void judge(struct daemon_node *out, const json_t *node, const json_t *pod)
{
    const char *only = json_str_or_empty(pod, "spec", "nodeName");
    const json_t *taints = json_at(node, "spec", "taints");
    bool selected = (!*only || !strcmp(only, out->name)) &&
                    placement_selects(pod, out->name, json_at(node, "metadata", "labels"));
    out->wanted = selected && placement_tolerates(pod, taints, false);
    out->kept = selected && placement_tolerates(pod, taints, true);
}

struct daemon_node *daemon_nodes_load(const struct daemonset_view *view, size_t *count)
{
    json_auto_t *pod =
        json_pack("{so}", "spec", json_deep_copy(json_at(view->ds, "spec", "template", "spec")));
    json_auto_t *pods = by_node(view->pods);
    add_tolerations(json_object_get(pod, "spec"));
    *count = json_array_size(view->nodes);
    struct daemon_node *nodes = mem_calloc(*count + 1, sizeof(*nodes));
    for (size_t i = 0; i < *count; i++) {
        const json_t *node = json_array_get(view->nodes, i);
        nodes[i] = (struct daemon_node){.name = kube_name(node)};
        nodes[i].pods = sorted(json_object_get(pods, nodes[i].name));
        judge(&nodes[i], node, pod);
    }
    return nodes;
}

void daemon_nodes_free(struct daemon_node *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        json_decref(nodes[i].pods);
    free(nodes);
}

bool daemon_pod_updated(const struct daemonset_view *view, const json_t *pod)
{
    const char *generation = template_generation(view->ds), *label = kube_label(pod, GENERATION_LABEL);
    const char *hash = kube_label(pod, REVISION_HASH_LABEL);
    return (hash && !strcmp(hash, view->hash)) || (generation && label && !strcmp(generation, label));
}

bool daemon_pod_available(const struct daemonset_view *view, const json_t *pod)
{
    int64_t due_us;
    return kube_pod_available(pod, json_int_or(0, view->ds, "spec", "minReadySeconds") * 1000000,
                              view->now_us, &due_us);
}

/* ---- where pods are missing, or too many ---- */

/* While the new pod of a node is not available, the old one runs beside it as long as it is ready. */
static void prune_surge(const struct daemonset_view *view, struct daemonset_plan *plan, const json_t *running)
{
    json_t *newest = NULL, *old = NULL, *pod;
    size_t i;
    json_array_foreach(running, i, pod)
    {
        json_t **place = daemon_pod_updated(view, pod) ? &newest : &old;
        if (*place)
            json_array_append(plan->remove, pod);
        else
            *place = pod;
    }
    if (newest && old && (!kube_pod_ready(old) || daemon_pod_available(view, newest)))
        json_array_append(plan->remove, old);
}

static void manage_pods(const struct daemonset_view *view, struct daemonset_plan *plan,
                        const struct daemon_node *node, bool surges)
{
    json_auto_t *running = json_array();
    size_t i;
    json_t *pod;
    json_array_foreach(node->pods, i, pod)
    {
        if (!kube_deleting(pod))
            json_array_append(kube_pod_terminal(pod) ? plan->ended : running, pod);
    }
    if (surges && json_array_size(running) == 0 && node->wanted)
        json_array_append_new(plan->create, json_string(node->name));
    else if (surges && json_array_size(running) > 1)
        prune_surge(view, plan, running);
    for (i = 1; !surges && i < json_array_size(running); i++)
        json_array_append(plan->remove, json_array_get(running, i));
}

static void manage(const struct daemonset_view *view, struct daemonset_plan *plan, bool surges)
{
    for (size_t n = 0; n < plan->count; n++) {
        const struct daemon_node *node = &plan->nodes[n];
        size_t i;
        json_t *pod;
        if (node->wanted && json_array_size(node->pods) == 0)
            json_array_append_new(plan->create, json_string(node->name));
        else if (node->kept)
            manage_pods(view, plan, node, surges);
        else
            json_array_foreach(node->pods, i, pod) if (!kube_deleting(pod))
                json_array_append(plan->remove, pod);
    }
}

static bool has_node(const struct daemonset_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->count; i++)
        if (!strcmp(plan->nodes[i].name, name))
            return true;
    return false;
}

/* Those that wait for a node that is gone. Bound ones are the pod collector's; one that was adopted may wait
 * for any node. */
static void remove_lost(const struct daemonset_view *view, struct daemonset_plan *plan)
{
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        const char *node = placement_node_of(pod);
        if (!*json_str_or_empty(pod, "spec", "nodeName") && !kube_deleting(pod) && *node &&
            !has_node(plan, node))
            json_array_append(plan->remove, pod);
    }
}

static void limit(json_t *list)
{
    while (json_array_size(list) > DAEMONSET_BURST)
        json_array_remove(list, json_array_size(list) - 1);
}

void daemonset_plan(struct daemonset_plan *out, const struct daemonset_view *view)
{
    *out = (struct daemonset_plan){.create = json_array(), .remove = json_array(), .ended = json_array()};
    out->nodes = daemon_nodes_load(view, &out->count);
    manage(view, out, daemon_surge(view, 1) > 0);
    remove_lost(view, out);
    if (!json_array_size(out->create) && !json_array_size(out->remove) &&
        !strcmp(json_str_or_empty(view->ds, "spec", "updateStrategy", "type"), "RollingUpdate"))
        daemon_roll(view, out);
    limit(out->create);
    limit(out->remove);
}

void daemonset_plan_free(struct daemonset_plan *plan)
{
    json_decref(plan->create);
    json_decref(plan->remove);
    json_decref(plan->ended);
    daemon_nodes_free(plan->nodes, plan->count);
}
