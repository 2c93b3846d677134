/* Holds a ClaimSnapshot with a finalizer while a claim is still to be filled from it. Keys: its "ns/name". */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/storage/source_plan.h"
#include "controller/storage/volume_internal.h"
#include "object/storage.h"
#include "object/storage_source.h"

#include <string.h>

static void protection_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    if (kind == self->own && event != CLIENT_DELETED)
        controller_add_object(self, object);
    if (!volume_is_kind(kind, &kube_claims) || !storage_snapshot_of(object))
        return;
    mem_auto char *key = mem_printf("%s/%.253s", kube_namespace(object), storage_snapshot_of(object));
    controller_add(self, key);
}

static int protection_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    (void)again_us;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *snapshot = NULL, *claims = NULL;
    int rc = client_get(self->client, &kube_claim_snapshots, namespace, name, &snapshot, err)
                 ?: client_list(self->client, &kube_claims, namespace, NULL, NULL, &claims, err);
    if (rc)
        return rc == ERR_NOT_FOUND || rc == ERR_BAD_REQUEST ? 0 : rc;
    if (!source_snapshot_is_needed(snapshot, claims))
        return volume_let_go(self, &kube_claim_snapshots, snapshot, SOURCE_FINALIZER, err);
    if (kube_deleting(snapshot) || kube_has_finalizer(snapshot, SOURCE_FINALIZER))
        return 0;
    json_array_append_new(json_array_ensure(json_object_get(snapshot, "metadata"), "finalizers"),
                          json_string(SOURCE_FINALIZER));
    rc = client_update(self->client, &kube_claim_snapshots, NULL, snapshot, NULL, err);
    return rc == ERR_NOT_FOUND || rc == ERR_FORBIDDEN ? 0 : rc; /* forbidden below the feature level */
}

const struct controller_type snapshot_protection_controller = {
    .name = "snapshot-protection",
    .account = "snapshot-protection-controller",
    .size = sizeof(struct controller),
    .kind = &kube_claim_snapshots,
    .metadata_only = true,
    .event = protection_event,
    .sync = protection_sync,
};
