/*
 * Gives a claim that comes back its old volume: from the trash, or by binding a released PersistentVolume
 * again. katena does this in its own name, since tenants have no permissions on volumes. Anyone can name any
 * volume in a claim, so it counts only that the volume was bound to the deleted claim.
 */
#include "undo/undo_internal.h"

#include "base/clock.h"
#include "cluster/volume_trash.h"
#include "object/storage.h"

#define SETTLE_US 15000000 /* for the nodes to move the data of claims that were just deleted */

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

static struct resource_key volume_key(const json_t *claim)
{
    return (struct resource_key){"", volumes.resource, "", json_str_or_empty(claim, "spec", "volumeName")};
}

static const char *claim_uid(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "uid");
}

/* The claim may have been brought back and deleted again since. */
static bool was_bound_to(const json_t *volume, const struct step *step)
{
    for (const struct write *write = step->write; write; write = write->newer)
        if (!strcmp(write->uid, claim_uid(volume)))
            return true;
    return false;
}

static bool is_being_reclaimed(const json_t *volume)
{
    bool deletes = !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete") &&
                   (kube_annotation(volume, STORAGE_MADE_BY) || json_at(volume, "spec", "csi"));
    bool in_doubt = !strcmp(json_str_or_empty(volume, "status", "phase"), "Released") &&
                    !kube_annotation(volume, STORAGE_GIVEN_UP);
    return kube_deleting(volume) || (deletes && !in_doubt);
}

static enum volume_state look_up(const struct undo *undo, struct step *step, struct err *err)
{
    const struct resource_key key = volume_key(step->facts.deleted);
    json_t *live = undo_read_live(undo->caller->server, &key);
    if (live) {
        json_decref(step->volume);
        step->volume = live;
        if (!*claim_uid(live) ||
            !strcmp(claim_uid(live), json_str_or_empty(undo->uids, kube_uid(step->facts.deleted))))
            return VOLUME_NONE;
    }
    if (!was_bound_to(step->volume, step))
        return VOLUME_GONE;
    if (live)
        return is_being_reclaimed(live) ? VOLUME_UNKNOWN : VOLUME_RELEASED;
    int rc = volume_trash_check(undo->caller->server, step->volume, err);
    return !rc ? VOLUME_IN_TRASH : rc == ERR_GONE ? VOLUME_GONE : VOLUME_UNKNOWN;
}

static bool needs_volume(const struct step *step)
{
    const struct step_facts *facts = &step->facts;
    enum step_action action = step->decision.action;
    if (strcmp(facts->resource, "persistentvolumeclaims") != 0 || step->hidden ||
        strcmp(json_str_or_empty(facts->deleted, "status", "phase"), "Bound") != 0)
        return false;
    return action == STEP_CREATE || ((action == STEP_NONE || action == STEP_UPDATE) &&
                                     !strcmp(volume_key(facts->live).name, volume_key(facts->deleted).name));
}

static int find_volume(struct undo *undo, struct step *step, int64_t deadline_us, struct err *err)
{
    const struct resource_key key = volume_key(step->facts.deleted);
    const struct write *last = write_log_newest(&undo->log, &key);
    struct step *own = undo_step_of(undo, &key);
    struct err why = {0};
    if (own && own->decision.action == STEP_CREATE) /* with the claim's new UID */
        return 0;
    if (own && own->decision.action == STEP_LOST)
        own->decision.action = STEP_NONE;
    int rc = last && last->removes
                 ? write_log_before(&undo->log, last, &step->volume, err)
                 : history_object_at(undo->history, &key, undo->read_us, &step->volume, err);
    /* The block that deletes it may be older than read_us, and have arrived after the log was read. */
    if (!rc && !step->volume && last && !last->removes)
        rc = write_log_after(&undo->log, last, &step->volume, err);
    if (rc)
        return rc;
    do
        step->volume_state = look_up(undo, step, &why);
    while (step->volume_state == VOLUME_UNKNOWN && undo_pause(undo, deadline_us));
    if (why.code && (step->volume_state == VOLUME_UNKNOWN || step->volume_state == VOLUME_GONE))
        step->volume_error = mem_strdup(why.message);
    return 0;
}

int undo_find_volumes(struct undo *undo, struct err *err)
{
    int64_t deadline_us = clock_mono_us() + SETTLE_US;
    int rc = 0;
    for (size_t i = 0; !rc && i < undo->step_count; i++)
        if (needs_volume(&undo->steps[i]))
            rc = find_volume(undo, &undo->steps[i], deadline_us, err);
    return rc;
}

/* The test fails if the volume was given to another claim meanwhile. */
static int rebind(const struct undo *undo, const struct step *step, struct err *err)
{
    json_auto_t *patch = json_pack("[{ss ss ss} {ss ss ss}]", "op", "test", "path", "/spec/claimRef/uid",
                                   "value", claim_uid(step->volume), "op", "replace", "path",
                                   "/spec/claimRef/uid", "value", kube_uid(step->facts.live));
    return client_patch(undo->system, &volumes, NULL, NULL, kube_name(step->volume), CLIENT_PATCH_JSON, patch,
                        NULL, err);
}

int undo_bind_volume(struct undo *undo, struct step *step, struct err *err)
{
    switch (step->volume_state) {
    case VOLUME_RELEASED:
        return rebind(undo, step, err);
    case VOLUME_IN_TRASH:
        return volume_trash_restore(undo->caller->server, step->volume, step->facts.live, err);
    case VOLUME_UNKNOWN:
        return err_set(err, ERR_UNAVAILABLE, "its volume is not available yet");
    default:
        return 0;
    }
}
