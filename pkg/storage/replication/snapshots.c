/*
 * ClaimSnapshots: the node that has the claim's volume makes a copy, and keeps it as long as the object
 * exists. The snapshots of one volume use one blob directory (shelf), so they share unchanged data.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/printable.h"
#include "base/timefmt.h"
#include "base/worker.h"
#include "client/merge_gate.h"
#include "object/storage_rebind.h"
#include "volume/cow/cow.h"
#include "volume/local/kept_lineage.h"

#include <sys/param.h>

#define RETRY_MIN_US REPLICATION_SECOND
#define RETRY_MAX_US (60 * REPLICATION_SECOND)
#define DOUBT_US (30 * REPLICATION_SECOND) /* an object may be away while histories are merged */

static char *shelf_of(const json_t *snapshot)
{
    return mem_printf(SNAPSHOT_SHELF "%s", json_str_or_empty(snapshot, "status", "volume"));
}

/* ---- making ---- */

/* *volume is NULL unless it is on this node. */
static int find_volume(struct replication *k, const json_t *snapshot, json_t **volume, struct err *err)
{
    json_auto_t *claim = NULL, *found = NULL;
    int rc = client_get(k->client, &keep_claims, kube_namespace(snapshot),
                        json_str_or_empty(snapshot, "spec", "claim"), &claim, err);
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (*name)
        rc = client_get(k->client, &keep_volumes, NULL, name, &found, err);
    if (local_volume_is_here(found, k->node) && local_volume_has_own_directory(found) &&
        !strcmp(json_str_or_empty(found, "spec", "claimRef", "uid"), kube_uid(claim)))
        *volume = json_incref(found);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int copy_volume(struct replication *k, const json_t *volume, json_t **status, struct err *err)
{
    mem_auto char *shelf = mem_printf(SNAPSHOT_SHELF "%s", kube_name(volume));
    struct copy_memory memory = {0};
    struct volume_copy copy = {
        volume, {.blobs = k->blobs, .shelf = shelf, .stopping = &k->stopping}, .memory = &memory};
    char now[TIMEFMT_MAX];
    if (kept_volume_is_stale(volume))
        return err_set(err, ERR_UNAVAILABLE, "the directory is older than the volume's copies");
    if (!replication_take_shelf(k, shelf))
        return err_set(err, ERR_CONFLICT, "another snapshot of the volume is being restored");
    int rc = replication_copy(k, &copy, 1, err);
    replication_leave_shelf(k, shelf);
    copy_forget(&memory);
    if (rc)
        return rc;
    mem_auto char *id = copy_id(&copy.index);
    timefmt_seconds(now, clock_wall_us() / REPLICATION_SECOND);
    *status = json_pack("{sb ss ss ss ss sO*}", "readyToUse", true, "node", k->node, "volume",
                        kube_name(volume), "copy", id, "creationTime", now, "restoreSize",
                        json_at(volume, "spec", "capacity", "storage"));
    return 0;
}

static int make(struct replication *k, json_t *snapshot, struct err *err)
{
    json_auto_t *volume = NULL, *status = NULL;
    int rc = find_volume(k, snapshot, &volume, err);
    if (!volume)
        return rc;
    /* A conversion needs the last write, and a container can outlive its pod. */
    if (kube_annotation(volume, REBIND_RECORD) && replication_in_use(k, volume, local_volume_path(volume)))
        return err_set(err, ERR_CONFLICT, "a container still has the volume");
    k->snapshots_littered = true;
    rc = copy_volume(k, volume, &status, err);
    if (rc) {
        make_printable(err->message);
        status = json_pack("{sb ss}", "readyToUse", false, "message", err->message);
    }
    if (kube_equal(status, json_object_get(snapshot, "status")))
        return rc;
    json_object_set(snapshot, "status", status);
    return client_update(k->client, &replication_snapshots, "status", snapshot, NULL, err) ?: rc;
}

/* One that took too long is not tried again: its pods would stand still for nothing, time after time. Nor is
 * one that was damaged, since it would get the data of another time. */
static bool is_open(const json_t *snapshot)
{
    return !json_bool_at(snapshot, "status", "readyToUse") && !kube_deleting(snapshot) &&
           !json_at(snapshot, "status", "copy") &&
           !replication_was_too_slow(json_str_or_empty(snapshot, "status", "message"));
}

/* After a failure not at once, though writing it down wakes the task. Returns when to come again. */
static int64_t make_all(struct replication *k, const json_t *snapshots)
{
    struct err err;
    bool failed = false;
    size_t i;
    json_t *snapshot;
    if (clock_mono_us() < k->snapshots_due_us)
        return k->snapshots_due_us;
    json_array_foreach(snapshots, i, snapshot)
    {
        if (is_open(snapshot) && !k->stopping)
            failed |= make(k, snapshot, &err) != 0;
    }
    k->snapshots_retry_us = failed ? worker_backoff(k->snapshots_retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    k->snapshots_due_us = clock_mono_us() + k->snapshots_retry_us;
    return failed ? k->snapshots_due_us : RECONCILE_NEVER;
}

/* ---- removing ---- */

/* By shelf, the ids of the copies that are this node's to keep. */
static json_t *wanted_copies(const struct replication *k, const json_t *snapshots)
{
    json_t *wanted = json_object(), *snapshot;
    size_t i;
    json_array_foreach(snapshots, i, snapshot)
    {
        mem_auto char *shelf = shelf_of(snapshot);
        if (!strcmp(json_str_or_empty(snapshot, "status", "node"), k->node))
            json_array_append(json_array_ensure(wanted, shelf), json_at(snapshot, "status", "copy"));
    }
    return wanted;
}

/* What was wanted when the doubt began stays for one more round. False: there is more to do. */
static bool sweep(struct replication *k, const json_t *wanted)
{
    json_auto_t *shelves = blob_shelves(k->blobs, SNAPSHOT_SHELF);
    bool done = json_equal(wanted, k->snapshots_wanted);
    for (size_t i = 0; i < json_array_size(shelves); i++) {
        const char *shelf = json_string_value(json_array_get(shelves, i));
        json_t *ids = json_array_ensure(k->snapshots_wanted, shelf);
        json_array_extend(ids, json_object_get(wanted, shelf));
        if (!replication_take_shelf(k, shelf)) {
            done = false;
            continue;
        }
        copy_keep_only(&(struct copy_place){.blobs = k->blobs, .shelf = shelf, .stopping = &k->stopping},
                       ids);
        replication_leave_shelf(k, shelf);
    }
    return done;
}

/* Returns when to come again. */
static int64_t sweep_when_due(struct replication *k, const json_t *snapshots)
{
    json_auto_t *wanted = wanted_copies(k, snapshots);
    if (clock_mono_us() < k->sweep_due_us) {
        const char *shelf;
        json_t *ids;
        json_object_foreach(wanted, shelf, ids)
        {
            json_t *all = json_array_ensure(k->snapshots_wanted, shelf);
            for (size_t i = 0; i < json_array_size(ids); i++)
                if (!kept_lists(all, json_or_empty_(json_array_get(ids, i))))
                    json_array_append(all, json_array_get(ids, i));
        }
        return k->sweep_due_us;
    }
    if (k->sweep_due_us && !merge_gate_is_open(k->watcher, GATE_DESTROY, GATE_ALL))
        return k->sweep_due_us = clock_mono_us() + DOUBT_US;
    bool littered = atomic_exchange(&k->snapshots_littered, false);
    bool done = k->sweep_due_us ? sweep(k, wanted) : !littered && kube_equal(wanted, k->snapshots_wanted);
    json_decref(k->snapshots_wanted);
    k->snapshots_wanted = json_incref(wanted);
    k->sweep_due_us = done ? 0 : clock_mono_us() + DOUBT_US;
    return done ? RECONCILE_NEVER : k->sweep_due_us;
}

/* ---- the pass ---- */

int64_t snapshots_run(void *replication)
{
    static const struct reconcile_source sources[] = {{.resource = &replication_snapshots}, {0}};
    struct replication *k = replication;
    json_auto_t *snapshots = NULL;
    struct err err;
    reconciler_watch(k->snapshots, sources);
    if (k->stopping || client_list(k->client, &replication_snapshots, NULL, NULL, NULL, &snapshots, &err))
        return DOUBT_US;
    int64_t make_us = make_all(k, snapshots), sweep_us = sweep_when_due(k, snapshots);
    int64_t left_us = reconcile_until(MIN(make_us, sweep_us));
    if (json_array_size(snapshots))
        blob_scrubber_wake(k->scrubber);
    if (!atomic_exchange(&k->snapshots_suspect, false) || !snapshots_repair(k, snapshots, &err))
        return left_us;
    k->snapshots_suspect = true;
    return MIN(left_us, DOUBT_US);
}

/* ---- restoring ---- */

/* The folder is full. If it is an image, which the path is a link into, adds the size that would do. */
static void advise_size(const struct copy_place *at, const struct blob *index, const json_t *claim,
                        const char *folder, struct err *err)
{
    mem_auto char *link = claim_volume_path(folder), *image = cow_image_of(folder);
    int64_t capacity = storage_size(json_at(claim, "spec", "resources", "requests"));
    struct image_demand demand = {0};
    struct err why;
    enum image_kind kind = image ? IMAGE_COPY_ON_WRITE : IMAGE_SIZE_LIMIT;
    if (!link || (image && !cow_is_ext4(folder)) || copy_demand(at, index, &demand, &why) ||
        !image_demand_check(&demand, kind, capacity, &why))
        return;
    if (kube_annotation(claim, REBIND_CONVERTS))
        err_wrap(err, "%s", why.message);
    else /* the request of a claim that is not bound cannot be changed */
        err_wrap(
            err,
            "its files do not fit into an image of that size: create a claim that requests %jdMi instead",
            (intmax_t)(image_demand_capacity(&demand, kind, capacity) >> 20));
}

int snapshots_fill(void *arg, const json_t *claim, const char *folder, struct err *err)
{
    struct replication *k = arg;
    const char *name = storage_snapshot_of(claim);
    json_auto_t *snapshot = NULL;
    struct blob index;
    int rc = client_get(k->client, &replication_snapshots, kube_namespace(claim), name, &snapshot, err);
    if (rc || !copy_named(&index, json_str(snapshot, "status", "copy")))
        return rc ?: err_set(err, ERR_UNAVAILABLE, "the snapshot %s is not ready to use", name);
    json_auto_t *size = json_pack("{sO*}", "storage", json_at(snapshot, "status", "restoreSize"));
    if (storage_size(json_at(claim, "spec", "resources", "requests")) < storage_size(size))
        return err_set(err, ERR_INVALID, "the claim requests less than the %s of the snapshot %s",
                       json_str_or_empty(size, "storage"), name);
    mem_auto char *shelf = shelf_of(snapshot);
    const struct copy_place at = {.blobs = k->blobs, .shelf = shelf, .stopping = &k->stopping};
    if (!replication_take_shelf(k, shelf))
        return err_set(err, ERR_CONFLICT, "another snapshot of its volume is being created");
    rc = copy_fetch(&at, json_str_or_empty(snapshot, "status", "node"), &index, NULL, err);
    rc = rc ?: copy_restore(&at, &index, folder, err);
    if (rc == ERR_TOO_LARGE)
        advise_size(&at, &index, claim, folder, err);
    replication_leave_shelf(k, shelf);
    if (rc)
        k->snapshots_suspect = true;
    snapshots_tidy(k);
    return rc;
}

void snapshots_tidy(struct replication *k)
{
    k->snapshots_littered = true;
    reconciler_wake(k->snapshots);
}
