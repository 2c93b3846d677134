/*
 * Gives a claim that comes back its old volume: from the trash, or by binding a released PersistentVolume
 * again. katena does this in its own name, since tenants have no permissions on volumes. Anyone can name any
 * volume in a claim, so it counts only that the volume was bound to the deleted claim.
 *
 * If another claim has taken the name, as that of a StatefulSet does at once, a second claim gets the volume.
 */
#include "undo/undo_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "cluster/volume_trash.h"
#include "object/storage.h"
#include "replication/replication.h"
#include "replication/retained_plan.h"
#include "volume/claim_volume.h"

#define UPDATE_TRIES 5
#define SETTLE_US 15000000 /* for the nodes to move the data of claims that were just deleted */

static const struct client_resource volumes = {"", "v1", "persistentvolumes"},
                                    claims = {"", "v1", "persistentvolumeclaims"};

static struct resource_key volume_key(const json_t *claim)
{
    return (struct resource_key){"", volumes.resource, "", json_str_or_empty(claim, "spec", "volumeName")};
}

static const char *claim_uid(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "uid");
}

/* The claim may have been brought back and deleted again since. */
static bool had_uid(const struct step *step, const char *uid)
{
    for (const struct write *write = step->write; write; write = write->newer)
        if (!strcmp(write->uid, uid))
            return true;
    return false;
}

/* A node retains a volume whose claim was deleted without its knowledge. */
static bool is_retained_for(const json_t *volume, const struct step *step)
{
    json_auto_t *record = storage_awaits_decision(volume) ? retained_record(volume) : NULL;
    return !strcmp(json_str_or_empty(record, "reason"), RETAINED_CLAIM_DELETED) &&
           !strcmp(json_str_or_empty(volume, "spec", "claimRef", "namespace"), step->write->key.namespace) &&
           had_uid(step, json_str_or_empty(record, "claimUID"));
}

/* A retained volume may have got a claim of its own, and pods with that. */
static bool can_give_back(const struct undo *undo, const json_t *volume)
{
    json_auto_t *pods = NULL;
    return !kube_deleting(volume) && !kube_annotation(volume, RETAINED_SWAP) &&
           (!retained_has_claim(volume) ||
            (!claim_volume_pods(undo->system, volume, NULL, &pods, &(struct err){0}) &&
             !json_array_size(pods)));
}

/* An agent retains the data under a new name if the volume's object is gone. */
static bool find_renamed(const struct undo *undo, struct step *step)
{
    json_auto_t *all = NULL;
    json_t *volume;
    size_t i;
    client_list(undo->system, &volumes, NULL, STORAGE_RETAINED, NULL, &all, &(struct err){0});
    json_array_foreach(all, i, volume)
    {
        if (!is_retained_for(volume, step))
            continue;
        json_decref(step->volume);
        step->volume = json_incref(volume);
        return true;
    }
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

static bool is_bound_beside(const json_t *volume, const struct step *step)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return !strcmp(json_str_or_empty(claim, "name"), step->beside) &&
           !strcmp(json_str_or_empty(claim, "namespace"), step->write->key.namespace) &&
           !kube_deleting(volume) && strcmp(json_str_or_empty(volume, "status", "phase"), "Released") != 0;
}

static enum volume_state look_up(const struct undo *undo, struct step *step, struct err *err)
{
    const struct resource_key key = volume_key(step->facts.deleted);
    json_t *live = undo_read_live(undo->caller->server, &key);
    if (live) {
        json_decref(step->volume);
        step->volume = live;
        if (is_retained_for(live, step))
            return can_give_back(undo, live) ? VOLUME_RELEASED : VOLUME_RETAINED;
        if (step->beside && is_bound_beside(live, step))
            return VOLUME_BESIDE;
        if (!step->beside &&
            (!*claim_uid(live) ||
             !strcmp(claim_uid(live), json_str_or_empty(undo->uids, kube_uid(step->facts.deleted)))))
            return VOLUME_NONE;
    }
    if (!had_uid(step, claim_uid(step->volume)))
        return VOLUME_GONE;
    if (live)
        return is_being_reclaimed(live) ? VOLUME_UNKNOWN : VOLUME_RELEASED;
    if (!strcmp(json_str_or_empty(step->volume, "spec", "persistentVolumeReclaimPolicy"), "Retain"))
        return VOLUME_DELETED;
    int rc = volume_trash_check(undo->caller->server, step->volume, err);
    return !rc ? VOLUME_IN_TRASH : rc == ERR_GONE ? VOLUME_GONE : VOLUME_UNKNOWN;
}

static bool had_volume(const struct step *step)
{
    return step_is_claim(step) && !step->hidden &&
           !strcmp(json_str_or_empty(step->facts.deleted, "status", "phase"), "Bound");
}

static bool names_its_volume(const struct step *step)
{
    return !strcmp(volume_key(step->facts.live).name, volume_key(step->facts.deleted).name);
}

static bool needs_volume(const struct step *step)
{
    enum step_action action = step->decision.action;
    return action == STEP_CREATE ||
           ((action == STEP_NONE || action == STEP_UPDATE) && names_its_volume(step));
}

/* Not in a namespace that somebody else has created in place of the deleted one. */
static bool needs_second_claim(const struct undo *undo, const struct step *step)
{
    struct resource_key parent;
    const struct step *namespace =
        key_parent(&parent, &step->write->key) ? undo_step_of(undo, &parent) : NULL;
    return step->decision.action == STEP_CONFLICT && step->facts.live && !names_its_volume(step) &&
           !(namespace && namespace->facts.deleted && namespace->decision.action == STEP_CONFLICT);
}

/* The last version of a claim's PersistentVolume; *out may be NULL. */
static int read_volume(struct undo *undo, const json_t *claim, json_t **out, struct err *err)
{
    const struct resource_key key = volume_key(claim);
    const struct write *last = write_log_newest(&undo->log, &key);
    int rc = last && last->removes ? write_log_before(&undo->log, last, out, err)
                                   : history_object_at(undo->history, &key, undo->read_us, out, err);
    /* The block that deletes it may be older than read_us, and have arrived after the log was read. */
    return !rc && !*out && last && !last->removes ? write_log_after(&undo->log, last, out, err) : rc;
}

/* Whoever has deleted the empty successor of a claim probably looks for the data of the first one. */
static char *find_earlier_data(struct undo *undo, const struct step *step)
{
    char id[2 * TX_ID_SIZE + 1];
    struct err err;
    for (const struct write *write = step->write->older; write; write = write->older) {
        json_auto_t *claim = NULL, *volume = NULL;
        if (!write->deletes || write->actor == HISTORY_CONTROLLER ||
            !history_may_read(undo->history, &undo->caller->user, &write->key, write->rv) ||
            write_log_before(&undo->log, write, &claim, &err) || !*volume_key(claim).name ||
            !strcmp(volume_key(claim).name, volume_key(step->facts.deleted).name))
            continue;
        const struct resource_key key = volume_key(claim);
        json_auto_t *live = undo_read_live(undo->caller->server, &key);
        if (live || read_volume(undo, claim, &volume, &err) || !volume ||
            volume_trash_check(undo->caller->server, volume, &err))
            continue;
        hex_encode(id, write->tx_id, TX_ID_SIZE);
        return mem_printf("an earlier claim of this name had other data, which `katena undo %.12s` gets back",
                          id);
    }
    return NULL;
}

static int find_volume(struct undo *undo, struct step *step, int64_t deadline_us, struct err *err)
{
    const struct resource_key key = volume_key(step->facts.deleted);
    struct step *own = undo_step_of(undo, &key);
    struct err why = {0};
    if (own && own->decision.action == STEP_CREATE) /* with the claim's new UID */
        return 0;
    if (own && own->decision.action == STEP_LOST)
        own->decision.action = STEP_NONE;
    if (step->decision.action == STEP_CONFLICT)
        step->beside = retained_name_beside(step->write->key.name, "-restored-", key.name);
    step->earlier_data = find_earlier_data(undo, step);
    if (read_volume(undo, step->facts.deleted, &step->volume, err))
        return err->code;
    do
        step->volume_state = look_up(undo, step, &why);
    while (step->volume_state == VOLUME_UNKNOWN && undo_pause(undo, deadline_us));
    if ((step->volume_state == VOLUME_GONE || step->volume_state == VOLUME_DELETED) &&
        find_renamed(undo, step))
        step->volume_state = VOLUME_RETAINED;
    if (why.code && (step->volume_state == VOLUME_UNKNOWN || step->volume_state == VOLUME_GONE))
        step->volume_error = mem_strdup(why.message);
    return 0;
}

int undo_find_volumes(struct undo *undo, struct err *err)
{
    int64_t deadline_us = clock_mono_us() + SETTLE_US;
    int rc = 0;
    for (struct step *step = undo->steps; !rc && step < undo->steps + undo->step_count; step++)
        if (had_volume(step) && (needs_volume(step) || needs_second_claim(undo, step)))
            rc = find_volume(undo, step, deadline_us, err);
    return rc;
}

/* The test fails if the volume was given to another claim meanwhile. */
static int rebind(const struct undo *undo, const struct step *step, const json_t *claim, struct err *err)
{
    json_auto_t *patch =
        json_pack("[{ss ss ss} {ss ss ss} {ss ss ss}]", "op", "test", "path", "/spec/claimRef/uid", "value",
                  claim_uid(step->volume), "op", "replace", "path", "/spec/claimRef/uid", "value",
                  kube_uid(claim), "op", "replace", "path", "/spec/claimRef/name", "value", kube_name(claim));
    return client_patch(undo->system, &volumes, NULL, NULL, kube_name(step->volume), CLIENT_PATCH_JSON, patch,
                        NULL, err);
}

static int give_back_once(const struct undo *undo, const struct step *step, const json_t *claim,
                          json_t **before, struct err *err)
{
    if (client_get(undo->system, &volumes, NULL, kube_name(step->volume), before, err))
        return err->code;
    if (!is_retained_for(*before, step) || !can_give_back(undo, *before))
        return err_set(err, ERR_INVALID, "its retained volume has changed: see `katena volume list`");
    json_auto_t *volume = json_deep_copy(*before);
    retained_give_back(volume, claim);
    return client_update(undo->system, &volumes, NULL, volume, NULL, err);
}

/* Its own claim and its Conflict go, as after `katena volume swap`. */
static int give_back(const struct undo *undo, const struct step *step, const json_t *claim, struct err *err)
{
    json_auto_t *before = NULL;
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < UPDATE_TRIES; tries++) {
        json_decref(before);
        before = NULL;
        rc = give_back_once(undo, step, claim, &before, err);
    }
    if (rc)
        return rc;
    const json_t *own = json_at(before, "spec", "claimRef");
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", claim_uid(before));
    if (retained_has_claim(before) && strcmp(claim_uid(before), kube_uid(claim)) != 0)
        client_delete(undo->system, &claims, kube_namespace(claim), json_str_or_empty(own, "name"), options,
                      err);
    return retained_end_conflict(undo->system, before, err);
}

int undo_bind_volume(struct undo *undo, struct step *step, const json_t *claim, struct err *err)
{
    switch (step->volume_state) {
    case VOLUME_RELEASED:
        return is_retained_for(step->volume, step) ? give_back(undo, step, claim, err)
                                                   : rebind(undo, step, claim, err);
    case VOLUME_IN_TRASH:
        return volume_trash_restore(undo->caller->server, step->volume, claim, err);
    case VOLUME_UNKNOWN:
    case VOLUME_DELETED:
        return err_set(err, ERR_UNAVAILABLE, "its volume is not available yet");
    default:
        return 0;
    }
}
