/* Whether a claim has taken the place of one whose data is in a node's volume trash. See checks.h. */
#include "diagnosis/core/checks.h"

#include "helpers/revive.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"

/* Somebody has chosen its data: by a restore, a swap, a change of its class, or a source to copy. */
static bool has_chosen_data(const struct graph *g, const json_t *claim)
{
    const json_t *volume =
        graph_get(g, "PersistentVolume", "", json_str_or_empty(claim, "spec", "volumeName"));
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

bool check_trash(struct finding *f, const json_t *claim)
{
    const char *namespace = kube_namespace(claim);
    int count = 0;
    const json_t *entry = find_namesake(f->g, claim, &count);
    if (!entry || kube_deleting(claim) || revive_is_ephemeral_claim(claim) || has_chosen_data(f->g, claim))
        return false;
    f->since_us = kube_created(claim);
    const char *volume = json_str_or_empty(entry, "volume");
    f->hint = graph_text(
        f->g,
        "%s`katena volume trash restore %s` brings the data back as a second claim. If it is not needed, "
        "`katena volume trash purge %s` deletes it",
        count > 1 ? "`katena volume trash list` has several volumes of this claim. For the oldest, " : "",
        volume, volume);
    finding_cause(f, "DataInTrash", claim,
                  "is new, and the data of the deleted claim of that name is only kept in the trash of node "
                  "%s until %s",
                  json_str_or_empty(entry, "node"), json_str_or_empty(entry, "expires"));
    json_each (pod, graph_list(f->g, "Pod", namespace))
        json_each (ref, kube_pod_active(pod) ? object_refs_inputs(f->g, pod) : NULL)
            if (object_refs_target(f->g, pod, ref) == claim)
                return finding_effect(f, graph_workload(f->g, pod), "probably runs on an empty volume");
    return true;
}
