/*
 * The service TRASH_SERVICE, by which the API of any node reaches this node's trash. A request is one of
 *
 *     {"action": "list" or "purge", "filter"}     answered with an array of trash_describe
 *     {"action": "check", "volume"}               as in cluster/volume_trash.h, without an answer
 *     {"action": "restore", "volume", "claim"}    likewise
 */
#include "volume/trash/trash_internal.h"

#include "base/log.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "volume/claim_volume.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"

#include <string.h>

#define CLAIM_POLL_MS 20
#define CLAIM_POLLS 500

/* ---- interrupted restores ---- */

static struct trash_entry *next_restoring(struct trash *t, const struct trash_entry *after)
{
    pthread_mutex_lock(&t->lock);
    struct trash_entry *entry = after ? after->next : t->entries;
    while (entry && entry->state != TRASH_RESTORING)
        entry = entry->next;
    pthread_mutex_unlock(&t->lock);
    return entry;
}

static bool has_data(const struct trash_entry *entry)
{
    json_auto_t *stored = trash_stored_volume(entry);
    return entry->state == TRASH_STORED && trash_store_has_data(stored);
}

static int missing(const struct trash *t, const json_t *volume, struct err *err)
{
    return err_set(
        err, ERR_UNAVAILABLE,
        "node %s cannot find volume %s in its trash: mount the disk, or purge the volume if it is lost",
        t->node, kube_name(volume));
}

/* The volume is created last. It may also have been deleted again since, which leaves no data to put back. */
static int settle(struct trash *t, struct trash_entry *entry, const json_t *current, struct err *err)
{
    bool taken_out = trash_store_is_taken_out(entry);
    if (!taken_out && trash_store_is_missing(entry))
        return missing(t, entry->volume, err);
    bool complete = taken_out && trash_same_data(current, entry->volume);
    if (!complete && trash_store_put_back(t->dir, entry, err))
        return err->code;
    return has_data(entry) ? 0 : trash_forget(t, entry, err);
}

int trash_settle_restores(struct trash *t, const char *name, struct err *err)
{
    int failed = 0;
    for (struct trash_entry *entry = next_restoring(t, NULL), *next; entry; entry = next) {
        json_auto_t *current = NULL;
        struct err cause;
        next = next_restoring(t, entry);
        if (name && strcmp(kube_name(entry->volume), name) != 0)
            continue;
        int rc = trash_get_volume(t, kube_name(entry->volume), &current, &cause);
        pthread_mutex_lock(&t->lock);
        rc = rc ?: settle(t, entry, current, &cause);
        pthread_mutex_unlock(&t->lock);
        if (rc)
            failed = err_set(err, rc, "%s", cause.message);
    }
    return failed;
}

/* ---- volumes that exist while their data is here ---- */

/* A mirrored volume has left DRBD on its way here, so its data must not count as a replica again. */
static bool was_taken_from(const struct trash_entry *entry, const json_t *volume)
{
    return (entry->state == TRASH_ARRIVING || has_data(entry)) && !kube_deleting(volume) &&
           !storage_is_mirrored(volume) && trash_same_data(entry->volume, volume) &&
           !strcmp(local_volume_path(entry->volume), local_volume_path(volume)) &&
           !trash_store_has_data(volume);
}

static bool is_restored_as(const struct trash_entry *entry, const json_t *volume)
{
    if (entry->state == TRASH_PURGING || !trash_same_data(entry->volume, volume))
        return false;
    json_auto_t *restored = trash_restored_volume(entry, NULL);
    return !strcmp(local_volume_path(restored), local_volume_path(volume));
}

/* The lock is held. */
static int hand_over(struct trash *t, struct trash_entry *entry, const json_t *volume, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry);
    bool returns = was_taken_from(entry, volume);
    if (!returns && !has_data(entry))
        return err_set(err, ERR_CONFLICT, "its restore from the trash is not finished");
    if (has_data(entry) && size_limit_reallocate(stored, err))
        return err->code;
    if (returns ? trash_store_return(t->dir, entry, err) : trash_store_take_out(t->dir, entry, err))
        return err->code;
    if (path_link_make(volume, err))
        log_warn("storage", "volume %s has no readable path: %s", kube_name(volume), err->message);
    log_info("storage", "restored volume %s from the trash", kube_name(volume));
    return trash_forget(t, entry, err);
}

int trash_return_data(struct trash *t, const json_t *volume, struct err *err)
{
    pthread_mutex_lock(&t->lock);
    struct trash_entry *entry = t->entries;
    while (entry && !is_restored_as(entry, volume) && !was_taken_from(entry, volume))
        entry = entry->next;
    int rc = entry ? hand_over(t, entry, volume, err) : 0;
    pthread_mutex_unlock(&t->lock);
    return rc;
}

/* ---- check and restore ---- */

/* The newest entry with the volume's data. The lock is held. */
static struct trash_entry *find_data(const struct trash *t, const json_t *volume)
{
    struct trash_entry *found = NULL;
    for (struct trash_entry *entry = t->entries; entry; entry = entry->next)
        if (trash_same_data(entry->volume, volume) && has_data(entry))
            found = entry;
    return found;
}

static bool is_missing(const struct trash_entry *entry)
{
    return (entry->state == TRASH_STORED || entry->state == TRASH_RESTORING) && trash_store_is_missing(entry);
}

/* Why find_data found nothing. The lock is held. */
static int no_data(const struct trash *t, const json_t *volume, struct err *err)
{
    for (const struct trash_entry *entry = t->entries; entry; entry = entry->next)
        if (trash_same_data(entry->volume, volume) && is_missing(entry))
            return missing(t, volume, err);
    return err_set(err, ERR_GONE, "the data of volume %s is not in the trash of node %s", kube_name(volume),
                   t->node);
}

/* *restored stays NULL unless the volume was created again. */
static int find_restored(struct trash *t, const json_t *old, json_t **restored, struct err *err)
{
    int rc =
        trash_settle_restores(t, kube_name(old), err) ?: trash_get_volume(t, kube_name(old), restored, err);
    if (rc || !*restored)
        return rc;
    if (!trash_same_data(*restored, old))
        return err_set(err, ERR_CONFLICT, "another PersistentVolume has the name %s", kube_name(old));
    if (!strcmp(kube_uid(*restored), kube_uid(old)) || kube_deleting(*restored) ||
        kube_annotation(*restored, STORAGE_GIVEN_UP))
        return err_set(err, ERR_UNAVAILABLE, "node %s has not yet moved volume %s to the trash", t->node,
                       kube_name(old));
    return 0;
}

static int check(struct trash *t, const json_t *old, struct err *err)
{
    json_auto_t *restored = NULL;
    int rc = find_restored(t, old, &restored, err);
    pthread_mutex_lock(&t->lock);
    if (!rc && !restored && !find_data(t, old))
        rc = no_data(t, old, err);
    pthread_mutex_unlock(&t->lock);
    return rc;
}

/* A newer volume may have taken the path of pathPattern, and the data matters more than its second name. */
static int publish(struct trash *t, json_t *volume, const json_t *claim, struct err *err)
{
    if (size_limit_reallocate(volume, err))
        return err->code;
    int rc = path_link_make(volume, err);
    if (rc == ERR_INVALID) {
        event_record_kind(t->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "PathTaken",
                          "The volume is restored without the link %s, because that path has other data",
                          kube_annotation(volume, PATH_LINK));
        json_object_del(json_at(volume, "metadata", "annotations"), PATH_LINK);
    } else if (rc) {
        return rc;
    }
    rc = client_create(t->client, &trash_volumes, NULL, volume, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

/* The volume may exist while its data is still here, if its creation had timed out and took effect later. */
static int restore(struct trash *t, const json_t *old, const json_t *claim, struct err *err)
{
    json_auto_t *restored = NULL;
    if (find_restored(t, old, &restored, err))
        return err->code;
    if (restored && !storage_is_for(restored, claim))
        return err_set(err, ERR_CONFLICT, "volume %s was already restored for another claim", kube_name(old));
    pthread_mutex_lock(&t->lock);
    struct trash_entry *entry = find_data(t, old);
    json_auto_t *volume = entry ? trash_restored_volume(entry, claim) : NULL;
    bool done = restored && strcmp(local_volume_path(restored), local_volume_path(volume)) != 0;
    int rc = done ? 0 : entry ? trash_store_take_out(t->dir, entry, err) : no_data(t, old, err);
    pthread_mutex_unlock(&t->lock);
    if (rc || done)
        return rc;
    if (publish(t, volume, claim, err))
        return err->code;
    log_info("storage", "restored volume %s from the trash", kube_name(volume));
    event_record_kind(t->events, "v1", "PersistentVolumeClaim", claim, EVENT_NORMAL, "RestoredFromTrash",
                      "Restored volume %s from the trash of node %s", kube_name(volume), t->node);
    return trash_settle_restores(t, kube_name(old), err);
}

/* The claim was created on another node a moment ago. The binder would release a volume that arrived before
 * it. */
static int await_claim(struct trash *t, const json_t *claim, struct sink answer, struct err *err)
{
    for (int polls = 0; polls < CLAIM_POLLS && !t->stopping; polls++) {
        json_auto_t *seen = NULL;
        if (!client_get(t->client, &claim_volume_claims, kube_namespace(claim), kube_name(claim), &seen,
                        err) &&
            !strcmp(kube_uid(seen), kube_uid(claim)))
            return kube_deleting(seen)
                       ? err_set(err, ERR_CONFLICT, "the claim %s is being deleted", kube_name(claim))
                       : 0;
        if (peer_rpc_linger(answer, CLAIM_POLL_MS, err))
            return err->code;
    }
    return err_set(err, ERR_UNAVAILABLE, "node %s has not yet received the claim %s", t->node,
                   kube_name(claim));
}

/* ---- list and purge ---- */

static int list(struct trash *t, const json_t *filter, bool purges, struct sink answer, struct err *err)
{
    json_auto_t *items = json_array();
    struct trash_time now = trash_now();
    int rc = 0;
    trash_settle_restores(t, NULL, err); /* the periodic check logs failures */
    pthread_mutex_lock(&t->lock);
    for (struct trash_entry *entry = t->entries, *next; entry && !t->stopping; entry = next) {
        next = entry->next;
        if (!trash_matches(entry, filter))
            continue;
        if (has_data(entry) || is_missing(entry) || entry->state == TRASH_PURGING) {
            json_array_append_new(items, trash_describe(entry, &now));
            if (purges)
                rc = trash_purge(t, entry, EVENT_NORMAL, "on request", err) ?: rc;
        } else if (purges && entry->state == TRASH_RESTORING) {
            rc = err_set(err, ERR_CONFLICT, "the restore of volume %s is not finished",
                         kube_name(entry->volume));
        }
    }
    pthread_mutex_unlock(&t->lock);
    if (t->stopping)
        return err_set(err, ERR_UNAVAILABLE, "node %s is stopping", t->node);
    return rc ?: peer_rpc_write_json(answer, items, err);
}

static int dispatch(struct trash *t, const json_t *question, struct sink answer, struct err *err)
{
    const char *action = json_str_or_empty(question, "action");
    const json_t *volume = json_at(question, "volume"), *claim = json_at(question, "claim");
    if (!strcmp(action, "list") || !strcmp(action, "purge"))
        return list(t, json_at(question, "filter"), !strcmp(action, "purge"), answer, err);
    if (!strcmp(action, "check"))
        return check(t, volume, err);
    if (!strcmp(action, "restore"))
        return await_claim(t, claim, answer, err) ?: restore(t, volume, claim, err);
    return err_set(err, ERR_BAD_REQUEST, "the volume trash of node %s has no action \"%s\"", t->node, action);
}

int trash_serve(void *trash, const json_t *question, struct sink answer, struct err *err)
{
    struct trash *t = trash;
    pthread_mutex_lock(&t->restoring);
    int rc = dispatch(t, question, answer, err);
    pthread_mutex_unlock(&t->restoring);
    return rc;
}
