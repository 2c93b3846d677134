/* Reconciles a claim for the volume binder: its class, volume, status and deletion. */
#include "controller/storage/volume_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/storage/source_plan.h"
#include "helpers/csi.h"
#include "helpers/revive.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"

#include <string.h>

/* The older form, which provisioners may still look for. */
#define BETA_PROVISIONER "volume.beta.kubernetes.io/storage-provisioner"

/* ---- the end ---- */

/* A pod that its kubelet is done with may stay to wait for what it owns: for the claim of an ephemeral
 * volume. */
static bool waits_for(const json_t *pod, const json_t *claim)
{
    return json_int_or(-1, pod, "metadata", "deletionGracePeriodSeconds") == 0 &&
           kube_controlled_by(claim, kube_uid(pod));
}

/* Pods without a node do not count: their kubelet would not start them. */
static int is_used(struct volume_binder *b, const json_t *claim, bool *used, struct err *err)
{
    json_auto_t *pods = NULL;
    size_t i;
    json_t *pod;
    int rc = client_list(b->base.client, &kube_pods, kube_namespace(claim), NULL, NULL, &pods, err);
    json_array_foreach(pods, i, pod) *used |= *json_str_or_empty(pod, "spec", "nodeName") &&
                                              storage_pod_uses(pod, kube_name(claim)) &&
                                              !waits_for(pod, claim);
    return rc;
}

/* The volume that the claim names, or all. */
static int find_volumes(struct volume_binder *b, const json_t *claim, json_t **volumes, struct err *err)
{
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (!*name)
        return client_list(b->base.client, &kube_volumes, NULL, NULL, NULL, volumes, err);
    json_t *volume = NULL;
    int rc = client_get(b->base.client, &kube_volumes, NULL, name, &volume, err);
    *volumes = json_array();
    if (volume)
        json_array_append_new(*volumes, volume);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The scratch data of an ephemeral volume would only push other data out of the trash. */
static bool bypasses_trash(const json_t *claim)
{
    const char *wish = kube_annotation(claim, TRASH_ANNOTATION);
    return wish ? !strcmp(wish, "false") : revive_is_ephemeral_claim(claim);
}

/* Notes on the volume that the claim was deleted, and did not only vanish: without that nobody removes data.
 * It may be one that was made for the claim, which does not name it yet. */
static int give_up(struct volume_binder *b, const json_t *claim, struct err *err)
{
    json_auto_t *volumes = NULL;
    int rc = find_volumes(b, claim, &volumes, err);
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
        const char *noted = kube_annotation(volume, STORAGE_GIVEN_UP);
        if (rc || strcmp(uid, kube_uid(claim)) != 0 || (noted && !strcmp(noted, uid)))
            continue;
        volume_set_annotation(volume, STORAGE_GIVEN_UP, uid);
        if (bypasses_trash(claim) && storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)))
            volume_set_annotation(volume, TRASH_ANNOTATION, "false");
        rc = client_update(b->base.client, &kube_volumes, NULL, volume, NULL, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    return rc;
}

/* The claims are read before the snapshots, because a clone gets its snapshot before it names it. */
static int is_source(struct volume_binder *b, const char *key, const json_t *claim, bool *awaited,
                     struct err *err)
{
    struct client *client = b->base.client;
    json_auto_t *volumes = NULL, *claims = NULL, *snapshots = NULL, *classes = NULL;
    if (!*json_str_or_empty(claim, "spec", "volumeName"))
        return 0;
    volume_binder_expect(b, key);
    int rc = find_volumes(b, claim, &volumes, err);
    const json_t *volume = json_array_get(volumes, 0);
    if (rc || !storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)))
        return rc;
    if (client_list(client, &kube_claims, kube_namespace(claim), NULL, NULL, &claims, err) ||
        client_list(client, &kube_claim_snapshots, kube_namespace(claim), NULL, NULL, &snapshots, err) ||
        client_list(client, &kube_classes, NULL, NULL, NULL, &classes, err))
        return err->code;
    const json_t *waiter = source_claim_awaited_by(claim, volume, snapshots, claims, classes);
    *awaited = waiter;
    if (!waiter)
        return 0;
    mem_auto char *message =
        mem_printf("The claim is deleted when the %s %s has its data, or is deleted",
                   storage_source_of(waiter) ? "clone" : "ClaimSnapshot", kube_name(waiter));
    if (volume_binder_note(b, key, &(struct volume_news){.message = message}))
        controller_record(&b->base, claim, EVENT_NORMAL, "WaitForSnapshot", "%s", message);
    return 0;
}

static int end_claim(struct volume_binder *b, const char *key, json_t *claim, struct err *err)
{
    bool used = false;
    if (!kube_has_finalizer(claim, STORAGE_CLAIM_FINALIZER))
        return 0;
    int rc = is_used(b, claim, &used, err);
    if (!rc && !used)
        rc = is_source(b, key, claim, &used, err);
    if (!rc && !used)
        rc = give_up(b, claim, err);
    return rc || used ? rc : volume_let_go(&b->base, &kube_claims, claim, STORAGE_CLAIM_FINALIZER, err);
}

/* ---- the volume ---- */

/* Makes the volume the claim's; one that a user has kept for it is not the binder's choice. */
static int reserve(struct volume_binder *b, const json_t *claim, const json_t *found, struct err *err)
{
    json_auto_t *volume = json_deep_copy(found);
    json_t *spec = json_object_ensure(volume, "spec"), *old = json_object_get(spec, "claimRef");
    if (!strcmp(json_str_or_empty(old, "uid"), kube_uid(claim)))
        return 0;
    if (!old)
        volume_set_annotation(volume, STORAGE_CHOSEN, "yes");
    json_object_set_new(spec, "claimRef",
                        json_pack("{ss ss ss ss ss ss}", "kind", "PersistentVolumeClaim", "namespace",
                                  kube_namespace(claim), "name", kube_name(claim), "uid", kube_uid(claim),
                                  "apiVersion", "v1", "resourceVersion",
                                  json_str_or_empty(claim, "metadata", "resourceVersion")));
    return client_update(b->base.client, &kube_volumes, NULL, volume, NULL, err);
}

/* A folder holds as much as its file system does, so a local volume grows by saying so. One with a limit or
 * an ext4 image, or a mirrored one, is its node's to enlarge. */
static int grow(struct volume_binder *b, const json_t *claim, json_t *volume, struct err *err)
{
    const char *maker = kube_annotation(volume, STORAGE_MADE_BY);
    json_t *wanted = json_at(claim, "spec", "resources", "requests");
    json_t *capacity = json_at(volume, "spec", "capacity");
    if (!storage_is_built_in(maker) || kube_annotation(volume, STORAGE_LIMITED_BY) ||
        storage_has_ext4(volume) || storage_is_mirrored(volume) ||
        storage_size(wanted) <= storage_size(capacity))
        return 0;
    json_object_set(capacity, "storage", json_object_get(wanted, "storage"));
    json_auto_t *patch = json_pack("{s{sO}}", "spec", "capacity", capacity);
    return client_patch(b->base.client, &kube_volumes, NULL, NULL, kube_name(volume), CLIENT_PATCH_MERGE,
                        patch, NULL, err);
}

/* *claim becomes what was written. */
static int write_claim(struct volume_binder *b, const char *subresource, json_t **claim, struct err *err)
{
    json_t *written = NULL;
    int rc = client_update(b->base.client, &kube_claims, subresource, *claim, &written, err);
    if (!rc) {
        json_decref(*claim);
        *claim = written;
    }
    return rc;
}

static int name_volume(struct volume_binder *b, json_t **claim, const json_t *volume, struct err *err)
{
    if (kube_annotation(*claim, STORAGE_BOUND))
        return 0;
    json_t *spec = json_object_ensure(*claim, "spec");
    if (!*json_str_or_empty(spec, "volumeName"))
        volume_set_annotation(*claim, STORAGE_CHOSEN, "yes");
    json_set_str(spec, "volumeName", kube_name(volume));
    volume_set_annotation(*claim, STORAGE_BOUND, "yes");
    return write_claim(b, NULL, claim, err);
}

/* The conditions of an earlier volume, which nothing would update any more. */
static void drop_conditions(json_t *status, const json_t *volume)
{
    json_t *conditions = json_object_get(status, "conditions");
    for (size_t i = json_array_size(conditions); i-- > 0;) {
        const char *type = json_str_or_empty(json_array_get(conditions, i), "type");
        if ((!strcmp(type, "Kept") && !storage_is_kept(volume)) ||
            (!strcmp(type, STORAGE_MIRRORED_CONDITION) && !storage_is_mirrored(volume)))
            json_array_remove(conditions, i);
    }
    if (!json_array_size(conditions))
        json_object_del(status, "conditions");
}

/* What a CSI driver changes later, its resizer and the kubelet tell when it is done. */
static void show_volume(json_t *status, const json_t *volume, bool first)
{
    json_t *attributes = json_at(volume, "spec", "volumeAttributesClassName");
    json_object_set(status, "accessModes", json_at(volume, "spec", "accessModes"));
    json_t *capacity = json_at(volume, "spec", "capacity");
    if (!first && !csi_driver_of(volume) &&
        storage_size(capacity) > storage_size(json_at(status, "capacity")))
        json_object_set(status, "allocatedResources", capacity);
    if (first || !csi_driver_of(volume))
        json_object_set(status, "capacity", capacity);
    if (first && attributes)
        json_object_set(status, "currentVolumeAttributesClassName", attributes);
}

static int write_status(struct volume_binder *b, json_t **claim, const char *phase, const json_t *volume,
                        struct err *err)
{
    json_t *old = json_object_get(*claim, "status");
    json_auto_t *status = old ? json_deep_copy(old) : json_object();
    json_set_str(status, "phase", phase);
    if (volume)
        show_volume(status, volume, strcmp(json_str_or_empty(old, "phase"), "Bound") != 0);
    if (volume && kube_annotation(*claim, REBIND_FORMER_VOLUME))
        drop_conditions(status, volume);
    if (kube_equal(old, status))
        return 0;
    json_object_set(*claim, "status", status);
    return write_claim(b, "status", claim, err);
}

static int bind(struct volume_binder *b, json_t **claim, const json_t *found, struct err *err)
{
    json_auto_t *volume = json_deep_copy(found);
    int rc = reserve(b, *claim, volume, err);
    if (!rc)
        rc = grow(b, *claim, volume, err);
    if (!rc)
        rc = name_volume(b, claim, volume, err);
    return rc ? rc : write_status(b, claim, "Bound", volume, err);
}

/* ---- what it lacks ---- */

/* A claim that names no class gets the default one, also when that comes later. */
static int name_class(struct volume_binder *b, json_t **claim, const json_t *classes, struct err *err)
{
    const json_t *class = storage_names_class(*claim) ? NULL : storage_default_class(classes);
    if (!class || *json_str_or_empty(*claim, "spec", "volumeName"))
        return 0;
    json_set_str(json_object_ensure(*claim, "spec"), "storageClassName", kube_name(class));
    return write_claim(b, NULL, claim, err);
}

static int ask_provisioner(struct volume_binder *b, json_t **claim, const char *provisioner, struct err *err)
{
    const char *asked = kube_annotation(*claim, STORAGE_PROVISIONER);
    if (!provisioner || (asked && !strcmp(asked, provisioner)))
        return 0;
    volume_set_annotation(*claim, BETA_PROVISIONER, provisioner);
    volume_set_annotation(*claim, STORAGE_PROVISIONER, provisioner);
    return write_claim(b, NULL, claim, err);
}

static int carry_out(struct volume_binder *b, const char *key, json_t **claim, const struct claim_plan *plan,
                     struct err *err)
{
    const struct volume_news *news = &plan->news;
    if (volume_binder_note(b, key, plan->volume ? NULL : news) && news->reason)
        controller_record(&b->base, *claim, news->type, news->reason, "%s", news->message);
    if (plan->volume)
        return bind(b, claim, plan->volume, err);
    int rc = ask_provisioner(b, claim, plan->provisioner, err);
    return rc ? rc : write_status(b, claim, plan->phase, NULL, err);
}

/* Claim and volume do not name each other for some steps, and a temporary claim is about to be deleted. */
static bool is_being_rebound(const json_t *claim, const json_t *volume)
{
    return volume && kube_annotation(claim, STORAGE_BOUND) && !storage_is_for(volume, claim) &&
           (kube_annotation(volume, REBIND_RECORD) || kube_annotation(claim, REBIND_CONVERTS));
}

int volume_sync_claim(struct volume_binder *b, const char *key, json_t *object, struct err *err)
{
    json_auto_t *claim = json_incref(object), *volumes = NULL, *classes = NULL;
    if (kube_deleting(claim))
        return end_claim(b, key, claim, err);
    volume_binder_expect(b, key);
    int rc = find_volumes(b, claim, &volumes, err);
    if (!rc)
        rc = client_list(b->base.client, &kube_classes, NULL, NULL, NULL, &classes, err);
    if (!rc)
        rc = name_class(b, &claim, classes, err);
    if (rc || is_being_rebound(claim, json_array_get(volumes, 0)))
        return rc;
    struct claim_plan plan;
    claim_decide(&plan, claim, volumes, classes);
    rc = carry_out(b, key, &claim, &plan, err);
    free(plan.news.message);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}
