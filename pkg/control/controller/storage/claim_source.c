/*
 * A claim of a built-in class is filled from a ClaimSnapshot. If its data source is another claim or a
 * VolumeSnapshot, this controller names that ClaimSnapshot in an annotation. For a clone it creates one,
 * which it deletes when the claim is bound. Keys: "ns/name" of such claims.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/storage/volume_internal.h"
#include "object/storage.h"
#include "object/volume_snapshot.h"

#include <string.h>

#define LOOK_US INT64_C(2000000) /* for a source that is not there yet */

static const struct client_resource snapshots = {VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOTS};
static const struct client_resource contents = {VOLUME_SNAPSHOT_GROUP, "v1", VOLUME_SNAPSHOT_CONTENTS};

static bool is_bound(const json_t *claim)
{
    return *json_str_or_empty(claim, "spec", "volumeName");
}

static void source_event(struct controller *self, const struct watched *kind, enum client_event event,
                         const json_t *claim)
{
    if (kind != self->own || event == CLIENT_DELETED)
        return;
    enum storage_source source = storage_source_of(claim);
    if (is_bound(claim) ? source == STORAGE_FROM_CLAIM && storage_snapshot_of(claim)
                        : source >= STORAGE_FROM_CLAIM && !storage_snapshot_of(claim))
        controller_add_object(self, claim);
}

/* snapshot NULL: the annotation goes. */
static int annotate(struct controller *self, const json_t *claim, const char *snapshot, struct err *err)
{
    json_auto_t *patch = json_pack("{s{ss s{ss?}}}", "metadata", "uid", kube_uid(claim), "annotations",
                                   STORAGE_SOURCE_SNAPSHOT, snapshot);
    return client_patch(self->client, &kube_claims, NULL, kube_namespace(claim), kube_name(claim),
                        CLIENT_PATCH_MERGE, patch, NULL, err);
}

static char *clone_name(const json_t *claim)
{
    return mem_printf("clone-%s", kube_uid(claim));
}

/* Both return the caller's name of the ClaimSnapshot. ERR_NOT_FOUND and ERR_INVALID are for the user. */
static int snapshot_claim(struct controller *self, const json_t *claim, const char *name, char **out,
                          struct err *err)
{
    json_auto_t *source = NULL, *volume = NULL;
    if (client_get(self->client, &kube_claims, kube_namespace(claim), name, &source, err))
        return err->code;
    if (!is_bound(source))
        return err_set(err, ERR_NOT_FOUND, "the claim %s has no volume yet", name);
    if (client_get(self->client, &kube_volumes, NULL, json_str(source, "spec", "volumeName"), &volume, err))
        return err->code;
    if (!storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)))
        return err_set(err, ERR_INVALID, "the claim %s has no volume of a built-in class", name);
    *out = clone_name(claim);
    json_auto_t *snapshot = json_pack("{s{ss s[o]} s{ss}}", "metadata", "name", *out, "ownerReferences",
                                      controller_reference(self, claim), "spec", "claim", name);
    int rc = client_create(self->client, &kube_claim_snapshots, kube_namespace(claim), snapshot, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

static int find_snapshot(struct controller *self, const json_t *claim, const char *name, char **out,
                         struct err *err)
{
    json_auto_t *snapshot = NULL, *content = NULL;
    int rc = client_get(self->client, &snapshots, kube_namespace(claim), name, &snapshot, err);
    if (rc == ERR_UNAVAILABLE)
        return err_set(err, ERR_NOT_FOUND, "the definitions of " VOLUME_SNAPSHOT_GROUP " are not installed");
    if (!rc && (kube_deleting(snapshot) || !json_bool_at(snapshot, "status", "readyToUse")))
        rc = err_set(err, ERR_NOT_FOUND, "the VolumeSnapshot %s is not ready to use", name);
    rc = rc
             ?: client_get(self->client, &contents, NULL,
                           json_str_or_empty(snapshot, "status", "boundVolumeSnapshotContentName"), &content,
                           err);
    const char *found =
        volume_snapshot_is_bound(snapshot, content) ? volume_snapshot_claim_snapshot(content) : NULL;
    if (!rc && !found)
        return err_set(err, ERR_INVALID, "the VolumeSnapshot %s is not one of a built-in class", name);
    *out = mem_strdup(found);
    return rc;
}

static int resolve(struct controller *self, const json_t *claim, int64_t *again_us, struct err *err)
{
    const char *name = json_str(claim, "spec", "dataSourceRef", "name");
    json_auto_t *class = NULL;
    mem_auto char *snapshot = NULL;
    int rc = *storage_class(claim)
                 ? client_get(self->client, &kube_classes, NULL, storage_class(claim), &class, err)
                 : ERR_NOT_FOUND;
    if (rc || !storage_is_built_in(json_str(class, "provisioner")))
        return rc == ERR_NOT_FOUND ? 0 : rc; /* the binder annotates the claim when its class is there */
    rc = (storage_source_of(claim) == STORAGE_FROM_CLAIM ? snapshot_claim : find_snapshot)(self, claim, name,
                                                                                           &snapshot, err);
    if (!rc)
        return annotate(self, claim, snapshot, err);
    controller_record(self, claim, EVENT_WARNING, "ProvisioningFailed", "its data source: %s", err->message);
    *again_us = rc == ERR_NOT_FOUND ? LOOK_US : 0;
    return rc == ERR_NOT_FOUND || rc == ERR_INVALID ? 0 : rc;
}

static int source_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *claim = NULL;
    int rc = client_get(self->client, &kube_claims, namespace, name, &claim, err);
    if (rc || kube_deleting(claim) || storage_source_of(claim) < STORAGE_FROM_CLAIM)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (!is_bound(claim))
        return storage_snapshot_of(claim) ? 0 : resolve(self, claim, again_us, err);
    mem_auto char *snapshot = clone_name(claim);
    rc = client_delete(self->client, &kube_claim_snapshots, namespace, snapshot, NULL, err);
    return rc && rc != ERR_NOT_FOUND ? rc : annotate(self, claim, NULL, err);
}

const struct controller_type claim_source_controller = {
    .name = "claim-source",
    .component = "volume-snapshot-controller",
    .account = "volume-snapshot-controller",
    .size = sizeof(struct controller),
    .kind = &kube_claims,
    .event = source_event,
    .sync = source_sync,
};
