/* See claims.h. Texts are those of Kubernetes' plugin VolumeBinding. */
#include "scheduler/claims.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/claim_refusals.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "scheduler/decide_internal.h"

#include <string.h>

#define CANNOT_BIND "node(s) didn't find available persistent volumes to bind"
#define OUT_OF_REACH "node(s) didn't match PersistentVolume's node affinity"
#define TAKEN                                                                                               \
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by " \
    "another pod"
#define CANNOT_MOUNT "node(s) didn't support the kind of the PersistentVolume"
#define NO_ROOM "node(s) did not have enough free storage"
#define REFUSED "node(s) could not provision a volume (see the Events of the claim)"
#define TOO_MANY "node(s) exceed max volume count"
#define NO_VOLUME "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"

static json_t *named(const json_t *list, const char *name)
{
    size_t i;
    json_t *object;
    json_array_foreach(list, i, object) if (!strcmp(kube_name(object), name)) return object;
    return NULL;
}

/* Why the pod has to wait for this claim; a new text. */
static char *refuse_claim(const json_t *pod, const json_t *claim, const char *name, bool own)
{
    const char *volume = json_str_or_empty(claim, "spec", "volumeName");
    if (!claim)
        return own ? mem_printf("waiting for ephemeral volume controller to create the persistentvolumeclaim "
                                "\"%s\"",
                                name)
                   : mem_printf("persistentvolumeclaim \"%s\" not found", name);
    if (!strcmp(json_str_or_empty(claim, "status", "phase"), "Lost"))
        return mem_printf("persistentvolumeclaim \"%s\" bound to non-existent persistentvolume \"%s\"", name,
                          volume);
    if (kube_deleting(claim))
        return mem_printf("persistentvolumeclaim \"%s\" is being deleted", name);
    if (own && !kube_controlled_by(claim, kube_uid(pod)))
        return mem_printf("PVC %s/%s was not created for pod %s/%s (pod is not owner)", kube_namespace(claim),
                          name, kube_namespace(pod), kube_name(pod));
    return NULL;
}

static void add(struct sched_claims *claims, const json_t *claim)
{
    struct sched_claim *item = &claims->items[claims->count++];
    const char *volume = json_str_or_empty(claim, "spec", "volumeName");
    *item = (struct sched_claim){.claim = json_incref((json_t *)claim)};
    if (kube_annotation(claim, STORAGE_BOUND)) {
        item->volume = named(claims->volumes, volume);
        if (kube_annotation(item->volume, REBIND_RECORD))
            claims->refusal =
                mem_printf("persistentvolumeclaim \"%s\" is being converted or swapped", kube_name(claim));
        return;
    }
    item->class = *volume ? NULL : named(claims->classes, storage_class(claim));
    claims->open++;
    if (!item->class || !storage_waits(item->class))
        claims->refusal = mem_strdup("pod has unbound immediate PersistentVolumeClaims");
}

struct sched_claims *sched_claims_new(const json_t *pod, json_t *found, json_t *volumes, json_t *classes)
{
    struct sched_claims *claims = mem_zalloc(sizeof(*claims));
    const json_t *list = json_at(pod, "spec", "volumes");
    claims->items = mem_calloc(json_array_size(list) + 1, sizeof(*claims->items));
    claims->volumes = volumes;
    claims->classes = classes;
    size_t i;
    json_t *volume;
    json_array_foreach(list, i, volume)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, volume, &own);
        const json_t *claim = name ? named(found, name) : NULL;
        if (name && !claims->refusal)
            claims->refusal = refuse_claim(pod, claim, name, own);
        if (name && !claims->refusal)
            add(claims, claim);
    }
    json_decref(found);
    return claims;
}

static bool is_for_one(const json_t *claim)
{
    size_t i;
    json_t *mode;
    json_array_foreach(json_at(claim, "spec", "accessModes"), i, mode)
    {
        if (!strcmp(json_or_empty_(mode), "ReadWriteOncePod"))
            return true;
    }
    return false;
}

bool sched_claims_for_one(const struct sched_claims *claims)
{
    for (size_t i = 0; claims && i < claims->count; i++)
        if (is_for_one(claims->items[i].claim))
            return true;
    return false;
}

void sched_claims_note_pods(struct sched_claims *claims, const json_t *pod, const json_t *pods)
{
    size_t k;
    json_t *other;
    for (size_t i = 0; i < claims->count; i++) {
        struct sched_claim *item = &claims->items[i];
        if (!is_for_one(item->claim))
            continue;
        claims->holders = claims->holders ?: json_object();
        json_array_foreach(pods, k, other)
        {
            if (*json_str_or_empty(other, "spec", "nodeName") && !kube_pod_terminal(other) &&
                strcmp(kube_uid(other), kube_uid(pod)) != 0 &&
                storage_pod_uses(other, kube_name(item->claim)))
                json_object_set_new(claims->holders, kube_uid(other), json_true());
        }
    }
}

bool sched_claims_taken(const struct sched_claims *claims)
{
    const char *uid;
    json_t *counts;
    json_object_foreach(claims ? claims->holders : NULL, uid, counts)
    {
        if (json_is_true(counts))
            return true;
    }
    return false;
}

void sched_claims_account(const struct sched_claims *claims, const struct sched_pod *pod, int sign)
{
    if (claims && json_object_get(claims->holders, pod->uid))
        json_object_set_new(claims->holders, pod->uid, json_boolean(sign > 0));
}

void sched_claims_free(struct sched_claims *claims)
{
    if (!claims)
        return;
    for (size_t i = 0; i < claims->count; i++) {
        json_decref(claims->items[i].claim);
        json_decref(claims->items[i].capacities);
        json_decref(claims->items[i].nodes);
        free(claims->items[i].snapshot_node);
    }
    json_decref(claims->holders);
    json_decref(claims->limits);
    json_decref(claims->mounted);
    json_decref(claims->volumes);
    json_decref(claims->classes);
    free(claims->items);
    free(claims->refusal);
    free(claims);
}

/* ---- a node ---- */

/* A storage_reach. */
static bool reaches(const json_t *volume, const void *arg)
{
    const struct sched_node *node = arg;
    const json_t *terms = json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms");
    size_t i;
    json_t *term;
    json_array_foreach(terms, i, term) if (sched_term_matches(node, term)) return true;
    return !terms || storage_is_shared(volume);
}

static bool has_topology(const struct sched_node *node, const json_t *term)
{
    size_t i, j;
    json_t *expression, *value;
    json_array_foreach(json_object_get(term, "matchLabelExpressions"), i, expression)
    {
        const char *have = json_str(node->labels, json_str_or_empty(expression, "key"));
        bool fits = false;
        json_array_foreach(json_object_get(expression, "values"), j, value) fits |=
            have && !strcmp(json_or_empty_(value), have);
        if (!fits)
            return false;
    }
    return true;
}

/* A driver fills its volumes itself. */
static bool is_filled(const json_t *claim, const json_t *class)
{
    return storage_snapshot_of(claim) ||
           (storage_source_of(claim) && storage_is_built_in(json_str(class, "provisioner")));
}

static bool needs_copies(const json_t *claim, const json_t *class)
{
    return storage_replicates(json_str_or_empty(class, "provisioner")) || is_filled(claim, class);
}

/* Whether a volume of the class can be made for the node. */
static bool can_make(const json_t *claim, const json_t *class, const struct sched_node *node)
{
    const json_t *terms = json_object_get(class, "allowedTopologies");
    size_t i;
    json_t *term;
    if (!strcmp(json_str_or_empty(class, "provisioner"), STORAGE_NONE))
        return false;
    if (needs_copies(claim, class) && !needs_copies_met(node->told))
        return false;
    json_array_foreach(terms, i, term) if (has_topology(node, term)) return true;
    return !json_array_size(terms);
}

/* A volume is being made for another node, which the pod could still have. A scheduler of 0.11.0 also selects
 * a node that has refused the claim. */
static bool is_promised_elsewhere(const json_t *claim, const struct sched_model *model, const json_t *pod,
                                  const struct sched_node *node)
{
    const char *name = kube_annotation(claim, STORAGE_SELECTED_NODE);
    const struct sched_node *selected = name && *name ? sched_model_node(model, name) : NULL;
    return selected && strcmp(name, node->name) != 0 && sched_tolerates(selected, pod) &&
           !claim_is_refused_by(claim, name);
}

const json_t *sched_claims_choice(const struct sched_claims *claims, size_t index,
                                  const struct sched_node *node)
{
    json_auto_t *left = json_copy(claims->volumes);
    const json_t *choice = NULL;
    /* Each volume is for one of them, in their order. */
    for (size_t i = 0; i <= index; i++) {
        const struct sched_claim *item = &claims->items[i];
        choice = item->class ? storage_best(item->claim, left, false, reaches, node) : NULL;
        for (size_t k = json_array_size(left); choice && k-- > 0;)
            if (json_array_get(left, k) == choice)
                json_array_remove(left, k);
    }
    return choice;
}

/* Whether the volume would bring data from another node. */
static bool brings_data(const struct sched_claim *item, const struct sched_node *node)
{
    if (!item->class)
        return item->follows;
    return is_filled(item->claim, item->class) && strcmp(item->snapshot_node ?: "", node->name) != 0;
}

static const char *refuse_agent(const struct sched_claim *item, const struct sched_node *node)
{
    if ((item->class ? needs_copies(item->claim, item->class) : item->follows) &&
        !needs_copies_met(node->told))
        return "node(s) were agents without replicated volumes and snapshots, which need feature level 8";
    if (brings_data(item, node) && strcmp(json_str_or_empty(node->labels, AGENT_ALLOW_REPLICAS), "true") != 0)
        return "node(s) were agents without the label " AGENT_ALLOW_REPLICAS "=true";
    return NULL;
}

/* If no node can, one is chosen all the same, and says on the claim what it lacks. */
static bool cannot_mirror(const json_t *class, const struct sched_model *model, const struct sched_node *node)
{
    if (strcmp(json_str_or_empty(class, "provisioner"), STORAGE_MIRRORED) != 0 ||
        needs_mirrors_met(node->told))
        return false;
    for (size_t i = 0; i < model->node_count; i++)
        if (needs_mirrors_met(model->nodes[i]->told))
            return true;
    return false;
}

const char *sched_claims_refuse(const struct sched_claims *claims, const struct sched_model *model,
                                const json_t *pod, const struct sched_node *node)
{
    if (sched_claims_taken(claims))
        return TAKEN;
    for (size_t i = 0; claims && i < claims->count; i++) {
        const struct sched_claim *item = &claims->items[i];
        if (node_is_agent(node->told) && refuse_agent(item, node))
            return refuse_agent(item, node);
        if (!item->class) {
            if (!item->volume)
                return NO_VOLUME;
            if (item->follows && !needs_copies_met(node->told))
                return CANNOT_MOUNT;
            if (!item->follows && !reaches(item->volume, node))
                return OUT_OF_REACH;
            if (!needs_source_met(json_object_get(item->volume, "spec"), node->told))
                return CANNOT_MOUNT;
        } else if (cannot_mirror(item->class, model, node)) {
            return "node(s) lacked drbd-utils, or the modules drbd and wireguard";
        } else if (is_promised_elsewhere(item->claim, model, pod, node) ||
                   (!sched_claims_choice(claims, i, node) && !can_make(item->claim, item->class, node))) {
            return CANNOT_BIND;
        } else if (!sched_claim_has_room(item, node) && !sched_claims_choice(claims, i, node)) {
            return NO_ROOM;
        } else if (claim_is_refused_by(item->claim, node->name) && !sched_claims_choice(claims, i, node)) {
            return REFUSED;
        }
    }
    for (size_t i = 0; claims && i < claims->count; i++)
        if (claims->items[i].nodes && !json_object_get(claims->items[i].nodes, node->name))
            return "node(s) do not have the CSI driver of a volume";
    return claims && sched_claims_exceed(claims, node) ? TOO_MANY : NULL;
}
