/*
 * Admission of PersistentVolumes and their claims: neither is removed while in use
 * (StorageObjectInUseProtection), a claim that names no class gets the default one (DefaultStorageClass), and
 * it may be expanded only if its class allows that (PersistentVolumeClaimResize).
 */
#include "admission/admission.h"

#include "base/mem.h"
#include "client/kube.h"
#include "context/feature_level.h"
#include "context/profile.h"
#include "helpers/claim_refusals.h"
#include "object/registry.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

static const struct schema_kind *class_kind(void)
{
    return registry_by_resource("storage.k8s.io", "v1", "storageclasses");
}

static void hold(json_t *object, const char *finalizer)
{
    if (!api_plugin_is_on(PLUGIN_STORAGE_PROTECTION))
        return;
    json_t *list = json_array_ensure(json_object_ensure(object, "metadata"), "finalizers");
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item) if (!strcmp(json_or_empty_(item), finalizer)) return;
    json_array_append_new(list, json_string(finalizer));
}

int admission_volume(struct api_call *call, json_t *volume)
{
    (void)call;
    hold(volume, STORAGE_VOLUME_FINALIZER);
    return 0;
}

/* The server chooses the format of a conversion, since it knows the level. */
int admission_volume_conversion(struct api_call *call, json_t *volume)
{
    if (kube_annotation(volume, STORAGE_CONVERT) && !kube_annotation(call->live, STORAGE_CONVERT))
        json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_CONVERT,
                     call_require_level(call, STORAGE_EXT4_LEVEL) ? STORAGE_EXT4 : "true");
    return 0;
}

int admission_volume_cow(struct api_call *call, json_t *volume)
{
    if (storage_has_ext4(volume) && !storage_has_ext4(call->live) &&
        !call_require_level(call, STORAGE_EXT4_LEVEL))
        return call_forbidden(call, admission_name(volume),
                              "ext4 images require feature level %d, and " FEATURE_LEVEL_ADVICE,
                              STORAGE_EXT4_LEVEL);
    bool begins = local_volume_wants_cow(volume) && !local_volume_wants_cow(call->live);
    if ((!begins && !kube_annotation(volume, STORAGE_CONVERT)) || call_require_level(call, STORAGE_COW_LEVEL))
        return 0;
    return call_forbidden(call, admission_name(volume),
                          "copy-on-write volumes require feature level %d, and " FEATURE_LEVEL_ADVICE,
                          STORAGE_COW_LEVEL);
}

/* A class that 0.11.0 has annotated keeps making images when its manifest replaces it. */
int admission_storage_class(struct api_call *call, json_t *class)
{
    const char *before = kube_annotation(call->live, STORAGE_COW_DEFAULT);
    if (before && !kube_annotation(class, STORAGE_COW_DEFAULT) &&
        !strcmp(json_str_or_empty(class, "provisioner"), STORAGE_KEPT))
        json_set_str(json_object_ensure(json_object_ensure(class, "metadata"), "annotations"),
                     STORAGE_COW_DEFAULT, before);
    return 0;
}

int admission_attributes_class(struct api_call *call, json_t *class)
{
    (void)call;
    hold(class, STORAGE_ATTRIBUTES_FINALIZER);
    return 0;
}

int admission_claim(struct api_call *call, json_t *claim)
{
    hold(claim, STORAGE_CLAIM_FINALIZER);
    json_t *annotations = json_at(claim, "metadata", "annotations"); /* may be those of a copied manifest */
    json_object_del(annotations, STORAGE_SOURCE_SNAPSHOT);
    json_object_del(annotations, CLAIM_REFUSED_BY);
    if (storage_names_class(claim) || !api_plugin_is_on(PLUGIN_STORAGE_CLASS))
        return 0;
    json_auto_t *classes = NULL;
    int rc = call_find_all(call, class_kind(), &classes);
    if (rc)
        return rc;
    const json_t *class = storage_default_class(classes);
    if (class)
        json_set_str(json_object_ensure(claim, "spec"), "storageClassName",
                     json_str_or_empty(class, "metadata", "name"));
    return 0;
}

static bool class_lets_grow(struct api_call *call, const json_t *claim)
{
    struct state_object state;
    const char *name = storage_class(claim);
    if (!*name || call_find(call, class_kind(), "", name, &state)) {
        err_clear(&call->err);
        return false;
    }
    json_auto_t *class = object_parse(call->server, &state, NULL);
    return json_bool_at(class, "allowVolumeExpansion");
}

int admission_claim_size(struct api_call *call, json_t *claim)
{
    int64_t wanted = storage_size(json_at(claim, "spec", "resources", "requests"));
    bool grows = wanted > storage_size(json_at(call->live, "spec", "resources", "requests"));
    bool bound =
        !strcmp(json_str_or_empty(call->live, "status", "phase"), "Bound"); /* else it may not change */
    if (!grows || !bound || class_lets_grow(call, claim))
        return 0;
    return call_forbidden(call, admission_name(claim),
                          "only dynamically provisioned pvc can be resized and the storageclass that "
                          "provisions the pvc must support resize");
}

/* An older program overlooks a claim's data source. Its own API takes such a claim, too, so there must be no
 * snapshot to name. */
int admission_snapshot(struct api_call *call, json_t *object)
{
    mem_auto char *older = admission_node_without(call, STORAGE_SNAPSHOT_GROUP, "claimsnapshots");
    if (!older)
        return 0;
    return call_forbidden(
        call, admission_name(object),
        "node %s runs a release before 0.2.0, which would restore a ClaimSnapshot as an empty "
        "volume: upgrade or remove it first",
        older);
}

int admission_claim_source(struct api_call *call, json_t *claim)
{
    return storage_snapshot_of(claim) ? admission_snapshot(call, claim) : 0;
}
