/* See mount_guard_plan.h. */
#include "replication/mount_guard_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "replication/retained_plan.h"

#include <string.h>

static const char *claim_uid(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "uid");
}

/* A binding that was lost in the merge is made again. */
bool mount_guard_claim_is_intact(const struct mount_guard_view *v)
{
    const char *bound = json_str_or_empty(v->claim, "spec", "volumeName");
    return v->claim && !kube_deleting(v->claim) && !strcmp(kube_uid(v->claim), claim_uid(v->recorded)) &&
           (!*bound || !strcmp(bound, kube_name(v->recorded)));
}

bool mount_guard_is_lost(const struct mount_guard_view *v)
{
    if (!v->volume)
        return true;
    if (retained_is(v->recorded) && (!retained_is(v->volume) || kube_deleting(v->volume)))
        return true;
    if (retained_is(v->recorded) && !retained_has_claim(v->recorded))
        return false;
    return !mount_guard_claim_is_intact(v) || strcmp(claim_uid(v->volume), claim_uid(v->recorded)) != 0;
}

enum mount_guard_state mount_guard_decide(const struct mount_guard_view *v)
{
    bool lost = mount_guard_is_lost(v) || v->namespace_goes;
    bool taken = !retained_is(v->recorded) && strcmp(claim_uid(v->volume), claim_uid(v->recorded)) != 0 &&
                 !strcmp(json_str_or_empty(v->volume, "status", "phase"), "Bound");
    if (taken || (lost && v->state == GUARD_RELEASED)) /* another claim has the data, or nobody wants it */
        return GUARD_RELEASED;
    if (v->after_merge || v->state == GUARD_SUSPECT)
        return lost || v->cascades ? GUARD_SUSPECT : GUARD_INTACT;
    return lost ? GUARD_RELEASED : GUARD_INTACT;
}

bool mount_guard_is_scaled_away(const json_t *claim, const json_t *set)
{
    const json_t *spec = json_object_get(set, "spec"), *template;
    int64_t first = json_int_or(0, spec, "ordinals", "start");
    size_t i;
    if (strcmp(json_str_or_empty(spec, "persistentVolumeClaimRetentionPolicy", "whenScaled"), "Delete") != 0)
        return false;
    json_array_foreach(json_at(spec, "volumeClaimTemplates"), i, template)
    {
        mem_auto char *prefix = mem_printf("%s-%s-", kube_name(template), kube_name(set));
        char *end;
        if (strncmp(kube_name(claim), prefix, strlen(prefix)) != 0)
            continue;
        int64_t ordinal = strtoll(kube_name(claim) + strlen(prefix), &end, 10);
        if (!*end && (ordinal < first || ordinal >= first + json_int_or(1, spec, "replicas")))
            return true;
    }
    return false;
}

json_t *mount_guard_copy_of(const json_t *volume)
{
    const json_t *metadata = json_object_get(volume, "metadata");
    json_auto_t *parts =
        json_pack("{s{ss sO* sO* sO*} sO}", "metadata", "name", kube_name(volume), "labels",
                  json_at(metadata, "labels"), "annotations", json_at(metadata, "annotations"), "finalizers",
                  json_at(metadata, "finalizers"), "spec", json_at(volume, "spec"));
    json_t *copy = json_deep_copy(parts), *annotations = json_at(copy, "metadata", "annotations");
    json_object_del(annotations, STORAGE_COPIES);
    json_object_del(annotations, STORAGE_GIVEN_UP);
    json_object_del(annotations, STORAGE_MOUNTED_APART);
    json_object_del(annotations, RETAINED_SWAP);
    json_object_del(json_at(copy, "spec", "claimRef"), "resourceVersion");
    return copy;
}
