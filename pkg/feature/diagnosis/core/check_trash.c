/* Whether a claim has taken the place of one whose data is in a node's volume trash. See checks.h. */
#include "diagnosis/core/checks.h"

#include "helpers/revive.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"

static const json_t *volume_of(const struct graph *g, const json_t *claim)
{
    return graph_get(g, "PersistentVolume", "", json_str_or_empty(claim, "spec", "volumeName"));
}

/* Somebody has chosen its data: by a restore, a swap, a change of its class, or a source to copy. */
static bool has_chosen_data(const struct graph *g, const json_t *claim)
{
    const json_t *volume = volume_of(g, claim);
    return storage_names_own_volume(claim) || kube_annotation(volume, TRASH_RESTORED_FROM) ||
           kube_annotation(volume, REBIND_CONVERTED_FROM) || kube_annotation(claim, REBIND_FORMER_VOLUME) ||
           json_at(claim, "spec", "dataSource") || json_at(claim, "spec", "dataSourceRef");
}

/* The entry that expires first, of *count. NULL: there is none, or the claim is just getting one back. */
static const json_t *find_namesake(struct graph *g, const json_t *claim, int *count)
{
    const json_t *first = NULL;
    json_each (entry, graph_spend(g, json_array_size(g->facts->trash) / 4) ? g->facts->trash : NULL) {
        if (!json_is(kube_name(claim), entry, "claim") ||
            !json_is(kube_namespace(claim), entry, "namespace") || json_bool_at(entry, "purging"))
            continue;
        if (json_is(json_str_or_empty(entry, "volume"), claim, "spec", "volumeName"))
            return NULL;
        ++*count;
        if (!first || json_time(entry, "expires") < json_time(first, "expires"))
            first = entry;
    }
    return first;
}

static const json_t *find_user(struct graph *g, const json_t *claim)
{
    json_each (pod, graph_list(g, "Pod", kube_namespace(claim)))
        json_each (ref, kube_pod_active(pod) ? object_refs_inputs(g, pod) : NULL)
            if (object_refs_target(g, pod, ref) == claim)
                return pod;
    return NULL;
}

/* A second claim that has the data from the trash, and is neither swapped nor in use. */
static const json_t *find_unswapped(struct graph *g, const json_t *claim)
{
    const json_t *claims = graph_list(g, "PersistentVolumeClaim", kube_namespace(claim));
    json_each (other, graph_spend(g, json_array_size(claims) / 16) ? claims : NULL)
        if (!strcmp(kube_annotation(other, STORAGE_RESTORED_FOR) ?: "", kube_name(claim)) &&
            kube_annotation(volume_of(g, other), TRASH_RESTORED_FROM) &&
            !kube_annotation(other, REBIND_FORMER_VOLUME) && !kube_deleting(other) && !find_user(g, other))
            return other;
    return NULL;
}

static bool check_entry(struct finding *f, const json_t *claim)
{
    int count = 0;
    const json_t *entry = find_namesake(f->g, claim, &count);
    if (!entry)
        return false;
    const char *volume = json_str_or_empty(entry, "volume");
    f->hint = graph_text(
        f->g,
        "%s`katena volume trash restore %s` brings the data back as a second claim. If it is not needed, "
        "`katena volume trash purge %s` deletes it",
        count > 1 ? "`katena volume trash list` has several volumes of this claim. For the oldest, " : "",
        volume, volume);
    return finding_cause(
        f, "DataInTrash", claim,
        "is new, and the data of the deleted claim of that name is only kept in the trash of node "
        "%s until %s",
        json_str_or_empty(entry, "node"), json_str_or_empty(entry, "expires"));
}

static bool check_unswapped(struct finding *f, const json_t *claim)
{
    const json_t *other = find_unswapped(f->g, claim);
    if (!other)
        return false;
    f->hint = graph_text(
        f->g, "`katena volume swap %s/%s` puts the data into use. If it is not needed, delete that claim",
        kube_namespace(other), kube_name(other));
    return finding_cause(f, "DataInTrash", claim,
                         "is new, and the data of the deleted claim of that name is in the unused claim %s",
                         kube_name(other));
}

bool check_trash(struct finding *f, const json_t *claim)
{
    if (kube_deleting(claim) || revive_is_ephemeral_claim(claim) || has_chosen_data(f->g, claim) ||
        (!check_entry(f, claim) && !check_unswapped(f, claim)))
        return false;
    f->since_us = kube_created(claim);
    const json_t *pod = find_user(f->g, claim);
    return !pod || finding_effect(f, graph_workload(f->g, pod), "probably runs on an empty volume");
}
