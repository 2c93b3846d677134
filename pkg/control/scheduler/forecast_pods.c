/* The pods and claims that controllers would make; see forecast.h. */
#include "scheduler/forecast.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/dra.h"
#include "helpers/placement.h"
#include "object/selector/selector.h"
#include "object/storage.h"

#include <string.h>

static json_t *claim_new(const json_t *pod, const char *name, const json_t *spec)
{
    return json_pack("{s{ss ss ss s[o]} so*}", "metadata", "name", name, "namespace", kube_namespace(pod),
                     "uid", name, "ownerReferences", kube_controller_ref("v1", "Pod", pod), "spec",
                     json_deep_copy(spec));
}

/* Without a class it gets the newest default one. */
static void make_volume_claim(struct snapshot *world, const json_t *pod, const char *name,
                              const json_t *template)
{
    json_auto_t *claim = claim_new(pod, name, json_at(template, "spec")),
                *classes = snapshot_list(world, "storageclasses", NULL);
    json_object_set(json_at(claim, "metadata"), "annotations", json_at(template, "metadata", "annotations"));
    const json_t *usual = storage_default_class(classes);
    if (usual && !storage_names_class(claim))
        json_set_str(json_object_ensure(claim, "spec"), "storageClassName", kube_name(usual));
    snapshot_put(world, "persistentvolumeclaims", claim);
}

void forecast__make_claims(struct snapshot *world, json_t *pod)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, item)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, item, &own);
        if (name && own)
            make_volume_claim(world, pod, name, json_at(item, "ephemeral", "volumeClaimTemplate"));
    }
    json_array_foreach(dra_entries(pod), i, item)
    {
        const json_t *template = snapshot_get(world, "resourceclaimtemplates", kube_namespace(pod),
                                              json_str_or_empty(item, "resourceClaimTemplateName"));
        mem_auto char *name = mem_printf("%s:%s", kube_name(pod), json_str_or_empty(item, "name"));
        json_auto_t *claim = claim_new(pod, name, json_at(template, "spec", "spec"));
        if (template)
            snapshot_put(world, "resourceclaims", claim);
        json_array_append_new(json_array_ensure(json_object_ensure(pod, "status"), "resourceClaimStatuses"),
                              json_pack("{sO ss}", "name", json_at(item, "name"), "resourceClaimName", name));
    }
}

static json_t *selector_of(const char *node)
{
    return json_pack("{s[{s[{ss ss s[s]}]}]}", "nodeSelectorTerms", "matchFields", "key", "metadata.name",
                     "operator", "In", "values", node);
}

/* Which nodes will reach a driver's volume is not known: all, then. */
static json_t *volume_new(const struct sched_claim *item, const char *node)
{
    const char *maker = json_str_or_empty(item->class, "provisioner");
    return json_pack("{s{ss++ s{ss}} s{ss so*}}", "metadata", "name", kube_namespace(item->claim), ":",
                     kube_name(item->claim), "annotations", STORAGE_MADE_BY, maker, "spec",
                     "storageClassName", kube_name(item->class), "nodeAffinity",
                     storage_is_built_in(maker) ? json_pack("{so}", "required", selector_of(node)) : NULL);
}

void forecast__give_volume(struct snapshot *world, const struct sched_claim *item, const json_t *chosen,
                           const char *node)
{
    json_auto_t *volume = chosen ? json_deep_copy(chosen) : volume_new(item, node),
                *claim = json_deep_copy(item->claim);
    json_object_set_new(json_at(volume, "spec"), "claimRef",
                        json_pack("{ss ss ss}", "namespace", kube_namespace(claim), "name", kube_name(claim),
                                  "uid", kube_uid(claim)));
    json_set_str(json_at(claim, "spec"), "volumeName", kube_name(volume));
    json_set_str(json_object_ensure(json_at(claim, "metadata"), "annotations"), STORAGE_BOUND, "yes");
    snapshot_put(world, "persistentvolumes", volume);
    snapshot_put(world, "persistentvolumeclaims", claim);
}

/* ---- workloads ---- */

static bool is_a(const json_t *workload, const char *kind)
{
    return !strcmp(json_str_or_empty(workload, "kind"), kind);
}

static void tolerate(json_t *pod, const char *key)
{
    json_array_append_new(json_array_ensure(json_at(pod, "spec"), "tolerations"),
                          json_pack("{ss* ss ss}", "key", key, "operator", "Exists", "effect", "NoSchedule"));
}

static void pin(json_t *pod, const char *node)
{
    json_object_set_new(
        json_object_ensure(json_at(pod, "spec"), "affinity"), "nodeAffinity",
        json_pack("{so}", "requiredDuringSchedulingIgnoredDuringExecution", selector_of(node)));
}

/* Takes the name over. */
static json_t *add_pod(json_t *pods, const json_t *workload, const json_t *sample, json_t *name)
{
    json_t *pod = json_deep_copy(sample), *metadata = json_at(pod, "metadata");
    const char *node = json_str_or_empty(sample, "spec", "nodeName");
    json_object_set_new(metadata, "name", name);
    json_object_set(metadata, "uid", name);
    json_object_del(pod, "status");
    if (!is_a(workload, "Pod"))
        json_object_set_new(
            metadata, "ownerReferences",
            json_pack("[o]", kube_controller_ref(json_str_or_empty(workload, "apiVersion"),
                                                 json_str_or_empty(workload, "kind"), workload)));
    if (*node) {
        pin(pod, node);
        tolerate(pod, NULL);
        json_set_str(json_object_ensure(metadata, "annotations"), FORECAST__PINNED, node);
        json_object_del(json_at(pod, "spec"), "nodeName");
    }
    json_array_append_new(pods, pod);
    return pod;
}

static void add_daemons(json_t *pods, const struct snapshot *world, const json_t *set, const json_t *sample)
{
    json_auto_t *nodes = snapshot_list(world, "nodes", NULL), *daemon = json_deep_copy(sample);
    size_t i;
    json_t *node;
    tolerate(daemon, "node.kubernetes.io/unschedulable");
    json_array_foreach(nodes, i, node)
    {
        if (placement_selects(daemon, kube_name(node), json_at(node, "metadata", "labels")) &&
            placement_tolerates(daemon, json_at(node, "spec", "taints"), false))
            pin(add_pod(pods, set, daemon, json_sprintf("%s@%s", kube_name(set), kube_name(node))),
                kube_name(node));
    }
}

static void add_member(json_t *pods, struct snapshot *world, const json_t *set, const json_t *sample,
                       long long index)
{
    json_t *name =
        json_sprintf("%s-%lld", kube_name(set), index + json_int_or(0, set, "spec", "ordinals", "start"));
    json_t *pod = add_pod(pods, set, sample, name), *template;
    size_t i;
    json_array_foreach(json_at(set, "spec", "volumeClaimTemplates"), i, template)
    {
        mem_auto char *claim = mem_printf("%s-%s", kube_name(template), kube_name(pod));
        if (!snapshot_get(world, "persistentvolumeclaims", kube_namespace(pod), claim))
            make_volume_claim(world, pod, claim, template);
        json_array_append_new(json_array_ensure(json_at(pod, "spec"), "volumes"),
                              json_pack("{s{ss}}", "persistentVolumeClaim", "claimName", claim));
    }
}

/* That run at one time. */
static int64_t count_of(const json_t *workload)
{
    const json_t *spec = json_at(workload, "spec", "jobTemplate", "spec") ?: json_at(workload, "spec");
    int64_t count = json_int_or(json_int_or(1, spec, "parallelism"), spec, "replicas");
    int64_t completions = json_int_or(count, spec, "completions");
    return completions < count ? completions : count;
}

static void remove_present(struct snapshot *world, const json_t *workload)
{
    json_auto_t *pods = snapshot_list(world, "pods", kube_namespace(workload));
    struct selector *selector = NULL;
    size_t i;
    json_t *pod;
    if (is_a(workload, "Deployment"))
        selector_from_object(&selector, json_at(workload, "spec", "selector"), NULL);
    json_array_foreach(pods, i, pod)
    {
        const json_t *owner = kube_controller(pod);
        bool own = is_a(workload, json_str_or_empty(owner, "kind")) &&
                   !strcmp(json_str_or_empty(owner, "name"), kube_name(workload));
        bool selected = selector && is_a(owner, "ReplicaSet") &&
                        selector_matches_labels(selector, json_at(pod, "metadata", "labels"));
        if (own || selected || (is_a(workload, "Pod") && !strcmp(kube_name(pod), kube_name(workload))))
            forecast_remove(world, pod);
    }
    selector_free(selector);
}

json_t *forecast_pods_of(struct snapshot *world, const json_t *workload, const json_t *sample, size_t max)
{
    json_auto_t *pods = json_array();
    remove_present(world, workload);
    for (long long i = 0; i < count_of(workload) && json_array_size(pods) <= max; i++) {
        if (is_a(workload, "DaemonSet"))
            add_daemons(pods, world, workload, sample);
        else if (is_a(workload, "StatefulSet"))
            add_member(pods, world, workload, sample, i);
        else if (is_a(workload, "Pod"))
            add_pod(pods, workload, sample, json_string(kube_name(workload)));
        else
            add_pod(
                pods, workload, sample,
                json_sprintf("%s:%s#%lld", json_str_or_empty(workload, "kind"), kube_name(workload), i + 1));
    }
    return json_array_size(pods) <= max ? json_incref(pods) : NULL;
}
