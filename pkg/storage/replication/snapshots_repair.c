/*
 * Damaged ClaimSnapshots. A snapshot has no second copy, but the volume itself still has every chunk that has
 * not changed since. Copying it again therefore brings those blobs back.
 */
#include "replication/replication_internal.h"

#include "base/log.h"
#include "base/mem.h"

#define DAMAGED "its data on the node is damaged, and the volume no longer has that data"

/* The blobs that the snapshot does not need go with the next sweep. */
static int copy_again(struct replication *k, const struct copy_place *at, const char *name, struct err *err)
{
    json_auto_t *volume = NULL;
    struct copy_memory memory = {0};
    struct blob index;
    if (replication_get(k, &keep_volumes, NULL, name, &volume, err))
        return err->code;
    if (!local_volume_is_here(volume, k->node) || !local_volume_has_own_directory(volume))
        return 0;
    int rc = replication_copy_unfrozen(k, at, volume, &memory, &index, err);
    copy_forget(&memory);
    snapshots_tidy(k);
    return rc;
}

static int set_ready(struct replication *k, json_t *snapshot, bool ready, struct err *err)
{
    json_t *status = json_object_get(snapshot, "status");
    if (json_bool_at(status, "readyToUse") == ready)
        return 0;
    json_object_set_new(status, "readyToUse", json_boolean(ready));
    json_object_del(status, "message");
    if (!ready) {
        json_set_str(status, "message", DAMAGED);
        log_warn("storage", "snapshot %s/%s: " DAMAGED, kube_namespace(snapshot), kube_name(snapshot));
    }
    return client_update(k->client, &replication_snapshots, "status", snapshot, NULL, err);
}

/* copied has a member for each volume that was copied again already. */
static int repair(struct replication *k, json_t *snapshot, json_t *copied, struct err *err)
{
    const char *volume = json_str_or_empty(snapshot, "status", "volume");
    mem_auto char *shelf = mem_printf(SNAPSHOT_SHELF "%s", volume);
    const struct copy_place at = {.blobs = k->blobs, .shelf = shelf, .stopping = &k->stopping};
    struct blob index;
    struct err cause;
    if (strcmp(json_str_or_empty(snapshot, "status", "node"), k->node) != 0 ||
        !copy_named(&index, json_str(snapshot, "status", "copy")))
        return 0;
    if (!replication_take_shelf(k, shelf))
        return err_set(err, ERR_CONFLICT, "another snapshot of the volume is being restored");
    if (!json_at(copied, volume) && !copy_is_whole(&at, &index)) {
        json_object_set_new(copied, volume, json_true());
        if (copy_again(k, &at, volume, &cause))
            log_warn("storage", "cannot repair the snapshots of %s: %s", volume, cause.message);
    }
    bool whole = copy_is_whole(&at, &index);
    replication_leave_shelf(k, shelf);
    return k->stopping ? 0 : set_ready(k, snapshot, whole, err);
}

int snapshots_repair(struct replication *k, const json_t *snapshots, struct err *err)
{
    json_auto_t *copied = json_object();
    int rc = 0;
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        rc = repair(k, json_array_get(snapshots, i), copied, err) ?: rc;
    return rc;
}
