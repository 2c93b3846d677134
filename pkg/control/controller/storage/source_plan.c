/* See source_plan.h. */
#include "controller/storage/source_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_source.h"

#include <string.h>

static bool is_unfilled(const json_t *claim)
{
    return !*json_str_or_empty(claim, "spec", "volumeName") && !kube_deleting(claim);
}

static bool is_to_be_made(const json_t *snapshot)
{
    const char *message = json_str_or_empty(snapshot, "status", "message");
    return !kube_deleting(snapshot) && !json_at(snapshot, "status", "copy") &&
           strncmp(message, SOURCE_TOO_SLOW, strlen(SOURCE_TOO_SLOW)) != 0;
}

/* The provisioner of a driver protects the sources of its clones itself. */
static bool has_built_in_class(const json_t *claim, const json_t *classes)
{
    const json_t *class;
    size_t i;
    json_array_foreach(classes, i, class)
    {
        if (!strcmp(kube_name(class), storage_class(claim)))
            return storage_is_built_in(json_str(class, "provisioner"));
    }
    return false;
}

const json_t *source_claim_awaited_by(const json_t *claim, const json_t *volume, const json_t *snapshots,
                                      const json_t *claims, const json_t *classes)
{
    const json_t *other;
    size_t i;
    if (!storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)) || !storage_is_for(volume, claim))
        return NULL;
    json_array_foreach(snapshots, i, other)
    {
        if (!strcmp(json_str_or_empty(other, "spec", "claim"), kube_name(claim)) && is_to_be_made(other))
            return other;
    }
    json_array_foreach(claims, i, other)
    {
        if (storage_source_of(other) == STORAGE_FROM_CLAIM && is_unfilled(other) &&
            !strcmp(json_str_or_empty(other, "spec", "dataSourceRef", "name"), kube_name(claim)) &&
            !storage_snapshot_of(other) && has_built_in_class(other, classes))
            return other;
    }
    return NULL;
}

bool source_awaits_snapshot(const json_t *claim)
{
    return is_unfilled(claim) && storage_snapshot_of(claim) && storage_source_of(claim) != STORAGE_FROM_CLAIM;
}

/* One that is deleted before it is ready will never be. */
bool source_snapshot_is_needed(const json_t *snapshot, const json_t *claims)
{
    const json_t *claim;
    size_t i;
    if (kube_deleting(snapshot) && !json_bool_at(snapshot, "status", "readyToUse"))
        return false;
    json_array_foreach(claims, i, claim)
    {
        if (source_awaits_snapshot(claim) && !strcmp(storage_snapshot_of(claim), kube_name(snapshot)))
            return true;
    }
    return false;
}
