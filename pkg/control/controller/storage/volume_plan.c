/* See volume_plan.h. */
#include "controller/storage/volume_plan.h"

#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "object/storage.h"

#include <string.h>

static void tell(struct volume_news *news, const char *type, const char *reason, char *message)
{
    *news = (struct volume_news){type, reason, message};
}

static const json_t *named(const json_t *list, const char *name)
{
    size_t i;
    json_t *object;
    json_array_foreach(list, i, object) if (!strcmp(kube_name(object), name)) return object;
    return NULL;
}

/* ---- claims ---- */

static void take(struct claim_plan *out, const json_t *volume)
{
    out->volume = volume;
    out->phase = "Bound";
}

static void lose(struct claim_plan *out, const char *reason, const char *message)
{
    out->phase = "Lost";
    tell(&out->news, EVENT_WARNING, reason, mem_strdup(message));
}

/* It had its volume. */
static void check_bound(struct claim_plan *out, const json_t *claim, const json_t *volumes)
{
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    const json_t *volume = named(volumes, name);
    if (!*name)
        lose(out, "ClaimLost",
             "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!");
    else if (!volume)
        lose(out, "ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    else if (!json_at(volume, "spec", "claimRef") || storage_is_for(volume, claim))
        take(out, volume);
    else
        lose(out, "ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly");
}

/* Its user has chosen the volume. */
static void ask_for(struct claim_plan *out, const json_t *claim, const json_t *volume)
{
    if (!volume)
        return;
    const char *misfit = json_at(volume, "spec", "claimRef") ? NULL : storage_misfit(volume, claim);
    if (misfit)
        tell(&out->news, EVENT_WARNING, "VolumeMismatch",
             mem_printf("Cannot bind to requested volume \"%s\": %s", kube_name(volume), misfit));
    else if (!json_at(volume, "spec", "claimRef") || storage_is_for(volume, claim))
        take(out, volume);
    else if (kube_label(volume, STORAGE_RETAINED)) /* its new claim is created before the volume names it */
        tell(&out->news, EVENT_NORMAL, "WaitForRetainedVolume",
             mem_printf("waiting for katena to bind the retained volume \"%s\"", kube_name(volume)));
    else
        tell(&out->news, EVENT_WARNING, "FailedBinding",
             mem_printf("volume \"%s\" already bound to a different claim.", kube_name(volume)));
}

static void want_new(struct claim_plan *out, const json_t *claim, const json_t *class)
{
    const char *provisioner = json_str_or_empty(class, "provisioner");
    if (!class) {
        tell(&out->news, EVENT_WARNING, "ProvisioningFailed",
             mem_printf("storageclass.storage.k8s.io \"%s\" not found", storage_class(claim)));
    } else if (!strcmp(provisioner, STORAGE_NONE)) {
        tell(&out->news, EVENT_WARNING, "ProvisioningFailed",
             mem_printf("no volume plugin matched name: %s", provisioner));
    } else if (storage_is_built_in(provisioner) && !storage_waits(class)) {
        tell(&out->news, EVENT_WARNING, "ProvisioningFailed",
             mem_printf(
                 "failed to provision volume with StorageClass \"%s\": configuration error, no node was "
                 "specified (set volumeBindingMode to WaitForFirstConsumer)",
                 kube_name(class)));
    } else {
        out->provisioner = provisioner;
        if (!storage_is_built_in(provisioner))
            tell(&out->news, EVENT_NORMAL, "ExternalProvisioning",
                 mem_printf("Waiting for a volume to be created either by the external provisioner '%s' or "
                            "manually by the system administrator. If volume creation is delayed, please "
                            "verify that the provisioner is running and correctly registered.",
                            provisioner));
    }
}

static void find_one(struct claim_plan *out, const json_t *claim, const json_t *volumes,
                     const json_t *classes)
{
    const json_t *class = named(classes, storage_class(claim));
    bool waits = class && storage_waits(class);
    const json_t *volume = storage_best(claim, volumes, waits, NULL, NULL);
    if (volume)
        take(out, volume);
    else if (waits && !kube_annotation(claim, STORAGE_SELECTED_NODE))
        tell(&out->news, EVENT_NORMAL, "WaitForFirstConsumer",
             mem_strdup("waiting for first consumer to be created before binding"));
    else if (*storage_class(claim))
        want_new(out, claim, class);
    else
        tell(&out->news, EVENT_NORMAL, "FailedBinding",
             mem_strdup("no persistent volumes available for this claim and no storage class is set"));
}

void claim_decide(struct claim_plan *out, const json_t *claim, const json_t *volumes, const json_t *classes)
{
    *out = (struct claim_plan){.phase = "Pending"};
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (kube_annotation(claim, STORAGE_BOUND))
        check_bound(out, claim, volumes);
    else if (*name)
        ask_for(out, claim, named(volumes, name));
    else if (!kube_deleting(claim))
        find_one(out, claim, volumes, classes);
}

/* ---- volumes ---- */

static const char *phase_of(const json_t *volume)
{
    return json_str_or_empty(volume, "status", "phase");
}

static void fail(struct volume_plan *out, const char *reason, char *message)
{
    out->phase = "Failed";
    tell(&out->news, EVENT_WARNING, reason, message);
}

/* A driver's provisioner removes whatever is released, also when the claim has only lost to another one of
 * its name in a merge. */
static void save_from_driver(struct volume_plan *out)
{
    out->step = VOLUME_SAVE;
    tell(&out->news, EVENT_WARNING, "VolumeKept",
         mem_strdup("The claim has disappeared without being deleted, so its data is kept. Set the reclaim "
                    "policy to Delete again to remove it"));
}

/* Its claim is gone. What a provisioner has made, that one removes; a driver any volume of its own. */
static void release(struct volume_plan *out, const json_t *volume)
{
    const char *policy = json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy");
    const char *maker = kube_annotation(volume, STORAGE_MADE_BY);
    if (!maker && strcmp(phase_of(volume), "Failed") != 0) /* what is shown as not deleted stays so */
        maker = csi_driver_of(volume);
    const char *given_up = kube_annotation(volume, STORAGE_GIVEN_UP);
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    bool in_doubt = maker && !strcmp(policy, "Delete") && (!given_up || strcmp(given_up, uid) != 0);
    out->phase = "Released";
    if (!strcmp(policy, "Recycle"))
        fail(out, "VolumeFailedRecycle", mem_strdup("No recycler plugin found for the volume!"));
    else if (!strcmp(policy, "Delete") && !maker)
        fail(out, "VolumeFailedDelete",
             mem_printf("error getting deleter volume plugin for volume \"%s\": no deletable volume plugin "
                        "matched",
                        kube_name(volume)));
    else if (in_doubt && csi_driver_of(volume) && !strcmp(phase_of(volume), "Bound"))
        save_from_driver(out);
    else if (in_doubt && storage_is_built_in(maker))
        tell(&out->news, EVENT_WARNING, "VolumeKept",
             mem_strdup("The claim has disappeared without being deleted, so its data is kept. Delete the "
                        "volume to remove it"));
}

/* Two parts of a cut cluster may each have given the claim a volume. What was written to the one that the
 * claim has not got is still there. */
static void part(struct volume_plan *out, const json_t *volume, const json_t *claim)
{
    bool used = !strcmp(phase_of(volume), "Bound") || !strcmp(phase_of(volume), "Released");
    if (!used && !kube_annotation(volume, STORAGE_MADE_BY)) {
        if (kube_annotation(volume, STORAGE_CHOSEN))
            out->step = VOLUME_FREE;
        return;
    }
    out->phase = "Released";
    if (!strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Retain"))
        return;
    out->step = VOLUME_SAVE;
    tell(&out->news, EVENT_WARNING, "VolumeKept",
         mem_printf(
             "The claim %s/%s is bound to the volume %s, so this volume is released, and its data is kept",
             kube_namespace(claim), kube_name(claim), json_str_or_empty(claim, "spec", "volumeName")));
}

void volume_decide(struct volume_plan *out, const json_t *volume, const json_t *claim)
{
    *out = (struct volume_plan){0};
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    const char *has = json_str_or_empty(claim, "spec", "volumeName");
    if (!*uid)
        out->phase = "Available";
    else if (!claim || strcmp(kube_uid(claim), uid) != 0)
        release(out, volume);
    else if (!strcmp(has, kube_name(volume)))
        out->phase = "Bound";
    else if (*has)
        part(out, volume, claim);
}

void volume_hold_back(struct volume_plan *plan, const json_t *volume, bool node_reachable)
{
    if (!plan->phase || strcmp(plan->phase, "Released") != 0 || plan->step == VOLUME_SAVE ||
        strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete") != 0)
        return;
    free(plan->news.message);
    *plan = (struct volume_plan){0};
    if (node_reachable)
        return;
    plan->phase = "Released";
    plan->step = VOLUME_SAVE;
    tell(&plan->news, EVENT_WARNING, "VolumeKept",
         mem_printf("Node %s, which is unreachable, has used the volume during a partition, so its data is "
                    "kept. Set the reclaim policy to Delete again to remove it",
                    kube_annotation(volume, STORAGE_MOUNTED_APART)));
}
