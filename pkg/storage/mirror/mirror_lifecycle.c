/* Creates and ends this node's replica of a volume, as its record says. */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "object/storage.h"
#include "volume/cow/cow.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/storage_disk.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

/* A server that lags can show an older record. One that stays older comes from a restore. */
#define OUTDATED_RECORD_US (60 * MIRROR_SECOND)
#define CREATE_PAUSE_FACTOR 50 /* an attempt that has failed may have written much */
#define CREATE_PAUSE_MAX_US (1800 * MIRROR_SECOND)

typedef int replica_end_fn(struct replica *r, struct err *err);

static bool is_ending(const json_t *volume)
{
    return local_volume_end(volume, NULL, local_volume_node(volume)) != LOCAL_VOLUME_STAYS;
}

/* ---- creating ---- */

static int create(struct mirror_pass *p, const char *id, uint64_t bytes, const char *source, struct err *err)
{
    struct mirror_node *n = p->node;
    struct mirror_volume *m = p->memory;
    int64_t began_us = clock_mono_us();
    p->unable = began_us < m->create_due_us;
    if (p->unable)
        return (*err = m->create_error).code;
    const struct replica_source filling = {source, cow_format_of(p->volume),
                                           reconciler_stopping(n->reconciler)};
    int rc = storage_disk_check(n->data_dir, n->root, err) ?: mirror_prepare_host(n, err) ?: mirror_update_network(n, true, err)
                 ?: replica_create(&p->replica, id, bytes, source ? &filling : NULL, err);
    mem_auto char *retained = rc == ERR_TOO_LARGE ? replica_retained(&p->replica) : NULL;
    if (retained)
        err_wrap(err, "beside the retained image %s, which you can delete after inspecting it", retained);
    if (rc) {
        m->create_error = *err;
        m->create_due_us =
            clock_mono_us() + MIN(CREATE_PAUSE_FACTOR * (clock_mono_us() - began_us), CREATE_PAUSE_MAX_US);
    }
    p->unable = rc;
    p->repeats = !rc;
    return rc;
}

/* That takes long, and the other volumes need their passes meanwhile. */
static int create_from(struct mirror_pass *p, const char *id, const char *source, struct err *err)
{
    int rc = 0;
    if (atomic_fetch_add(&p->node->fills, 1) < MIRROR_KEYS_AT_ONCE / 2)
        rc = create(p, id, replica_size(storage_size(json_at(p->volume, "spec", "capacity"))), source, err);
    else
        mirror_poll(p);
    p->node->fills--;
    return rc;
}

/* The provisioner, the trash and a restore all leave a directory. While the secondary is in sync it has the
 * newer data, and takes over. */
static int create_missing(struct mirror_pass *p, struct err *err)
{
    const char *path = local_volume_path(p->volume), *node = p->node->name;
    char id[COW_ID_LEN + 1];
    if (mirror_is_member(p->record, node) && !mirror_is_primary(p->record, node))
        return create(p, json_str_or_empty(p->record, "id"), mirror_image_size(p->record), NULL, err);
    if (!local_volume_is_here(p->volume, node) ||
        (json_at(p->record, "id") && !mirror_is_primary(p->record, node)))
        return 0;
    p->state = MIRROR_WAITING;
    p->unable = true;
    if (json_bool_at(p->record, "inSync"))
        return err_set(
            err, ERR_NOT_FOUND,
            "its replica is missing, so node %s has to take over. If that node is lost for good, remove it",
            mirror_peer_of(p->record, node));
    if (!local_volume_has_own_directory(p->volume) || cow_open(path, err) || access(path, F_OK) != 0)
        return err_set(err, ERR_NOT_FOUND, "its data is missing at %s", path);
    rand_suffix(id, COW_ID_LEN);
    return create_from(p, id, path, err);
}

/* Whether the replica was filled from the volume's directory, and the record does not name it yet. */
static bool is_unpublished(const struct mirror_pass *p)
{
    return !strcmp(json_str_or_empty(p->replica.note, "source"), local_volume_path(p->volume)) &&
           local_volume_is_here(p->volume, p->node->name) && !json_bool_at(p->record, "inSync");
}

static int publish(struct mirror_pass *p, struct err *err)
{
    if (!p->partition.majority) {
        mirror_poll(p);
        return 0;
    }
    json_decref(p->record);
    p->record = mirror_record_first(p->volume, p->node->name, json_str(p->replica.note, "id"));
    return mirror_write(p, NULL, err);
}

int mirror_remove_source(struct mirror_pass *p, struct err *err)
{
    const char *source = json_str(p->replica.note, "source");
    if (!source || cow_remove(source, err))
        return source ? err->code : 0;
    json_object_del(p->replica.note, "source");
    return replica_save(&p->replica, err);
}

/* ---- ending ---- */

static int end(struct mirror_pass *p, replica_end_fn *how, struct err *err)
{
    struct mirror_node *n = p->node;
    bool is_decided = p->partition.majority && (!p->volume || p->committed);
    if (is_decided && replica_down(&p->replica, err))
        return err->code;
    if (!is_decided || !merge_gate_is_open(n->watcher, GATE_DESTROY, GATE_ALL)) {
        mirror_poll(p);
        return 0;
    }
    mem_auto char *path = how == replica_retain ? replica_retained_path(&p->replica) : NULL;
    if (how(&p->replica, err))
        return err->code;
    p->memory->granted = false;
    *p->memory->token = '\0';
    p->repeats = true;
    mem_auto char *message = mem_printf("Node %s may have had writes that the volume lacks. Its replica is "
                                        "retained as the image %s",
                                        n->name, path ?: "");
    if (path && access(path, F_OK) == 0)
        mirror_event(p, EVENT_WARNING, "ImageRetained", message);
    return mirror_update_network(n, false, err);
}

/* The provisioner then finds a copy-on-write volume, which it moves to the trash or leaves. */
static int dissolve(struct mirror_pass *p, struct err *err)
{
    if (kept_directory_is_mounted(p->replica.link)) {
        mirror_poll(p);
        return 0;
    }
    if (p->drbd.primary && !p->drbd.suspended &&
        mirror_run_task(p, &(struct mirror_task){.kind = MIRROR_RELEASE}, err))
        return err->code;
    mem_auto char *link = mem_strdup(p->replica.link);
    int rc = mirror_remove_source(p, err) ?: end(p, replica_dissolve, err);
    if (!rc && !p->volume && !p->replica.note)
        log_warn("storage",
                 "volume %s no longer exists. This node was its primary, so its data stays at %s. "
                 "To remove it, unmount the image to which that links, and delete both",
                 p->memory->name, link);
    return rc;
}

/* Another node is the primary now, and this one was the last time that it knew. */
static int yield(struct mirror_pass *p, struct err *err)
{
    json_t *note = p->replica.note;
    bool in_sync = json_bool_at(p->record, "inSync");
    if (json_bool_at(note, "unmounted") && !json_bool_at(p->record, "stale") &&
        mirror_primary_writes(p->record))
        return end(p, replica_retain, err);
    if (json_bool_at(note, "unconfirmed") || json_bool_at(p->record, "stale") ||
        json_int_or(0, p->record, "epoch") <= json_int_or(0, note, "epoch"))
        return end(p, replica_retain, err);
    if (!p->committed) {
        mirror_poll(p);
        return 0;
    }
    if (!in_sync && !mirror_primary_writes(p->record) && mirror_is_member(p->record, p->node->name))
        return mirror_step(p, err); /* the volume may yet be returned */
    if ((!in_sync || !mirror_is_member(p->record, p->node->name)) && mirror_doubts_successor(p))
        return end(p, replica_retain, err);
    json_object_del(note, "epoch");
    p->repeats = true;
    return replica_save(&p->replica, err);
}

static bool awaits_newer_record(struct mirror_pass *p)
{
    const json_t *note = p->replica.note;
    bool is_older = json_int_or(0, p->record, "epoch") < json_int_or(0, note, "epoch") &&
                    !json_bool_at(note, "unconfirmed") && !mirror_is_primary(p->record, p->node->name);
    p->memory->outdated_us = is_older ? p->memory->outdated_us ?: clock_mono_us() : 0;
    return is_older && clock_mono_us() - p->memory->outdated_us < OUTDATED_RECORD_US;
}

/* ---- which of these ---- */

/* After another node has had its place, DRBD could not tell how the two replicas are related. */
static bool was_replaced(const struct mirror_pass *p)
{
    int64_t pair = json_int_or(0, p->replica.note, "pair");
    if (mirror_is_primary(p->record, p->node->name) || json_int_or(0, p->record, "pair") <= pair)
        return false;
    return !mirror_is_member(p->record, p->node->name) || (pair && !json_bool_at(p->record, "inSync"));
}

/* Its next connection would discard its own changes. */
static bool is_to_be_overwritten(const struct mirror_pass *p)
{
    return !mirror_is_primary(p->record, p->node->name) && !json_bool_at(p->record, "inSync") &&
           mirror_primary_writes(p->record) && !p->drbd.primary && p->drbd.link == DRBD_STANDALONE;
}

/* For a replica that the record does not name. */
static int reconcile_other(struct mirror_pass *p, struct err *err)
{
    const json_t *note = p->replica.note;
    bool was_primary = json_at(note, "epoch");
    if (!storage_is_mirrored(p->volume))
        return was_primary ? dissolve(p, err) : end(p, replica_delete, err);
    if (is_unpublished(p) && !is_ending(p->volume))
        return publish(p, err);
    bool has_data = was_primary || (json_at(note, "pair") && p->drbd.disk != DRBD_INCONSISTENT);
    return end(p, has_data ? replica_retain : replica_delete, err);
}

int mirror_reconcile(struct mirror_pass *p, struct err *err)
{
    const json_t *note = p->replica.note;
    const char *node = p->node->name;
    if (!note)
        return storage_is_mirrored(p->volume) && !is_ending(p->volume) ? create_missing(p, err) : 0;
    if (mirror_prepare_host(p->node, err) || drbd_read(&p->replica.resource, &p->drbd, err)) {
        p->unable = true;
        return err->code;
    }
    if (!replica_is_whole(&p->replica))
        return end(p, json_bool_at(note, "whole") ? replica_retain : replica_delete, err);
    if (!json_equal(json_at(note, "id"), json_at(p->record, "id")))
        return reconcile_other(p, err);
    if (awaits_newer_record(p)) {
        mirror_poll(p);
        return 0;
    }
    bool is_primary = mirror_is_primary(p->record, node), is_member = mirror_is_member(p->record, node);
    if (is_ending(p->volume) && !p->drbd.suspended)
        return is_primary ? dissolve(p, err) : 0;
    if (!is_primary && json_at(note, "epoch") && !(p->drbd.primary && is_member))
        return yield(p, err);
    if (mirror_is_replaced(p->record, node))
        return 0;
    /* The record does not know of writes after a failure of the other disk while no katena could commit. */
    bool has_own_writes = false;
    if ((was_replaced(p) || is_to_be_overwritten(p)) &&
        drbd_has_written_alone(p->replica.metadata, &has_own_writes, err))
        return err->code;
    if (has_own_writes)
        return end(p, replica_retain, err);
    if (was_replaced(p))
        return end(p, replica_delete, err);
    if (mirror_note_doubt(p, err))
        return err->code;
    if (json_at(note, "doubts") && !is_primary)
        return end(p, replica_retain, err);
    return is_member ? mirror_step(p, err) : 0;
}
