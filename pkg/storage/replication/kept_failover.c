/*
 * Failover of a replicated volume whose primary is lost or drained, or has lost its directory. The new
 * directory is complete and on disk before the volume points to it. If two nodes try, the chain accepts only
 * one.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "object/condition.h"
#include "volume/cow/cow.h"
#include "volume/local/storage_disk.h"

#include <sys/param.h>
#include <unistd.h>

#define PROBE_MAX_US 20000000
#define RANK_US (300 * REPLICATION_SECOND) /* for each node that comes first, and has not failed */

char *kept_unfinished_path(const struct kept_pass *p)
{
    return mem_printf("%s/%s.restoring", p->keep->root, p->kept->name);
}

int kept_put_in_place(struct kept_pass *p, const char *unfinished, const char *path, const json_t *note,
                      struct err *err)
{
    if (kept_note_write(path, note, err))
        return err->code;
    return rename(unfinished, path) == 0 && flow_sync(p->keep->root)
               ? 0
               : err_set_errno(err, "rename %s", unfinished);
}

static int unpack_once(struct kept_pass *p, const struct blob *index, const char *path, uint64_t bytes,
                       struct err *err)
{
    return cow_remove(path, err)
               ?: cow_make_directory(p->view.volume, path, bytes, err)
                      ?: copy_restore(&p->place, index, path, err);
}

/* The size of a copy leaves out the inodes, so an image that is too small is made again for the files'
 * demand. That leaves out the blocks of extended attributes, which the third attempt allows for. */
static int unpack(struct kept_pass *p, const struct blob *index, const char *path, uint64_t bytes,
                  struct err *err)
{
    struct image_demand demand = {0};
    int rc = unpack_once(p, index, path, bytes, err);
    if (rc != ERR_TOO_LARGE || !cow_is_ext4(path) || copy_demand(&p->place, index, &demand, NULL))
        return rc;
    int64_t capacity = storage_size(json_at(p->view.volume, "spec", "capacity"));
    uint64_t needed = (uint64_t)image_demand_capacity(&demand, IMAGE_COPY_ON_WRITE, MAX(capacity, 0));
    rc = unpack_once(p, index, path, needed, err);
    return rc == ERR_TOO_LARGE && cow_is_ext4(path) ? unpack_once(p, index, path, 2 * needed, err) : rc;
}

/* Damage is found while a copy is read; what it has hit is fetched from the next node that has the same. */
static int restore_from(struct kept_pass *p, const char *node, const char *path, struct err *err)
{
    const char *id = json_str(p->view.state, "on", node, "id");
    json_auto_t *note = kept_note(p->view.volume, id, false);
    mem_auto char *unfinished = kept_unfinished_path(p);
    struct blob index;
    if (!copy_named(&index, id))
        return err_set(err, ERR_CORRUPT, "the annotation " STORAGE_COPIES " is damaged");
    json_object_set_new(note, "origin", json_deep_copy(json_at(p->view.state, "on", node)));
    json_set_int(json_object_get(note, "origin"), "restored", clock_wall_us());
    uint64_t bytes = (uint64_t)json_int_or(0, p->view.state, "on", node, "bytes") & (INT64_MAX >> 8);
    int rc = cow_remove(unfinished, err) ?: copy_fetch(&p->place, node, &index, NULL, err);
    rc = rc ?: unpack(p, &index, unfinished, bytes, err);
    rc = rc ?: kept_put_in_place(p, unfinished, path, note, err);
    cow_remove(unfinished, &(struct err){0});
    return rc;
}

char *kept_new_path(const struct kept_pass *p)
{
    char suffix[9];
    rand_suffix(suffix, sizeof(suffix) - 1);
    return mem_printf("%s/%s_%s", p->keep->root, p->kept->name, suffix);
}

/* An older copy is taken only when the newer ones are not to be had, however often one tries. */
int kept_restore(struct kept_pass *p, const json_t *sources, const char *path, const json_t **copy,
                 struct err *err)
{
    if (storage_disk_check(p->keep->data_dir, p->keep->root, err))
        return err->code;
    int rc = err_set(err, ERR_NOT_FOUND, "no reachable node has a replica to fail over to");
    for (size_t i = 0; (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) && i < json_array_size(sources); i++) {
        const char *node = json_string_value(json_array_get(sources, i));
        *copy = json_at(p->view.state, "on", node);
        rc = restore_from(p, node, path, err);
    }
    return rc;
}

/* One that this node has from before: a merge has undone its takeover, or the next holder was lost in its
 * turn. */
static char *directory_ahead(struct kept_pass *p)
{
    json_auto_t *notes = kept_notes(p->keep->root, p->kept->name);
    const char *path;
    json_t *note;
    json_object_foreach(notes, path, note)
    {
        if (kept_is_ahead(&p->view, path, note) && access(path, F_OK) == 0)
            return mem_strdup(path);
    }
    return NULL;
}

static char *loss_text(const struct kept_pass *p, const json_t *copy)
{
    const char *holder = local_volume_node(p->view.volume), *made = json_str_or_empty(copy, "time");
    const json_t *ready = kube_condition(json_object_get(p->view.nodes, holder), "Ready");
    bool lost = kept_node_lost(&p->view, holder);
    int64_t end_us = lost ? kube_time(json_str(ready, "lastTransitionTime")) : 0;
    int64_t missing_s = ((end_us ?: clock_wall_us()) - kube_time(made)) / REPLICATION_SECOND;
    char missing[TIMEFMT_MAX];
    timefmt_age(missing, missing_s < 0 ? 0 : missing_s);
    return mem_printf("Node %s %s. The volume fails over to node %s from the copy of %s: the writes of at "
                      "most %s are missing. If the old directory comes back, it is retained, unless its pods "
                      "have kept running and have changed more",
                      holder, lost ? "is lost" : "has lost the volume's directory", p->keep->node, made,
                      missing);
}

/* copy: NULL where none is reachable, and the volume goes on with a directory of this node. */
static char *event_text(const struct kept_pass *p, const json_t *copy, bool whole)
{
    const char *holder = local_volume_node(p->view.volume), *node = p->keep->node;
    if (whole)
        return mem_printf("The volume has moved from node %s to node %s, with all its data", holder, node);
    if (copy)
        return loss_text(p, copy);
    return mem_printf(
        "Node %s is lost, and no copy is reachable. The volume fails over to the replica that "
        "node %s has from an earlier time, without what only node %s has. If that node returns, "
        "its replica is retained, unless its pods have kept running and have changed more",
        holder, node, holder);
}

/* Restoring takes time. */
static int check_still_lost(const struct kept_pass *p, struct err *err)
{
    const char *holder = local_volume_node(p->view.volume);
    struct partition_view now;
    int64_t deadline_us = clock_mono_us() + PROBE_MAX_US;
    while (!client_majority_is_current(p->keep->watcher, PARTITION_CURRENT_US)) {
        if (p->keep->stopping || clock_mono_us() > deadline_us)
            return err_set(err, ERR_CONFLICT, "the majority does not answer");
        usleep(GATE_POLL_US);
    }
    client_partition(p->keep->watcher, json_str(p->view.volume, "spec", "claimRef", "namespace"), &now);
    if (client_liveness(p->keep->watcher, holder) == CLIENT_LIVE)
        return err_set(err, ERR_CONFLICT, "node %s is back", holder);
    return partition_may_take_over(&now) ? 0 : err_set(err, ERR_CONFLICT, "this side has lost the majority");
}

static int note_takeover(const char *path, struct err *err)
{
    json_auto_t *note = kept_note_read(path);
    if (!note)
        return err_set(err, ERR_IO, "cannot read %s" LOCAL_KEPT_NOTE, path);
    json_set_int(note, "takeover", clock_wall_us());
    return kept_note_write(path, note, err);
}

static int follow_group(struct kept_pass *p, struct err *err)
{
    json_auto_t *group = json_object();
    if (kept_find_group(p, group, err))
        return err->code;
    kept_complete_round(&p->view, group);
    p->view.matching = kept_matching_sources(&p->view, group);
    return 0;
}

/* The siblings take their copies from the same node, even if one with newer copies returns meanwhile. */
static void note_source(struct kept_view *v, const json_t *copy)
{
    json_t *from = json_object_get(v->state, "from"), *listed;
    const char *node;
    json_object_foreach(json_object_get(v->state, "on"), node, listed)
    {
        if (listed == copy && json_array_size(v->siblings) && json_bool_at(from, "lost"))
            json_set_str(from, "source", node);
    }
}

static int go_on(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *sources = kept_sources(v);
    const json_t *copy = json_at(v->state, "on", json_or_empty_(json_array_get(sources, 0)));
    mem_auto char *path = directory_ahead(p);
    if (!path) {
        path = kept_new_path(p);
        if (kept_restore(p, sources, path, &copy, err))
            return err->code;
    }
    const char *holder = local_volume_node(v->volume);
    if (!strcmp(holder, p->keep->node)) /* it has a disk again */
        json_object_del(json_object_get(v->state, "failed"), holder);
    if (kept_replica_is_lost(v))
        split_brain_prepare(p->keep, path);
    if ((kept_node_lost(v, holder) && check_still_lost(p, err)) ||
        (kept_replica_is_lost(v) && note_takeover(path, err)))
        return err->code;
    bool whole = json_equal(json_at(copy, "id"), json_at(v->state, "last"));
    mem_auto char *text = event_text(p, copy, whole);
    bool abandoned = kept_is_abandoned(v->volume, v->state);
    kept_note_leaving(v, json_str_or_empty(copy, "id"));
    if (abandoned)
        condition_stamp(json_object_get(v->state, "from"), "abandoned", clock_wall_us());
    note_source(v, copy);
    json_object_del(json_object_get(v->state, "stale"), "path");
    json_object_del(json_object_get(v->state, "displaced"), path);
    local_volume_place(v->volume, p->keep->node, path);
    int rc = kept_write(p, err);
    if (!rc)
        kept_tell(p, whole ? EVENT_NORMAL : EVENT_WARNING, whole ? "VolumeMoved" : "VolumeRestored", text);
    return rc;
}

/* Members connect one by one, and the first may bring the copy or the majority that the failover has lacked.
 * One that comes and goes does not put it off for ever. */
static bool holder_may_follow(struct kept_pass *p)
{
    int64_t return_us = replication_members(p->keep).last_return_us;
    if (!return_us || !kept_node_lost(&p->view, local_volume_node(p->view.volume)))
        return false;
    if (!p->kept->return_us || return_us > p->kept->return_us + 2 * REPLICATION_RECONNECT_US)
        p->kept->return_us = return_us;
    return !kept_waited(p, &p->kept->return_us, REPLICATION_RECONNECT_US);
}

/* The view may have been changed for a write that has failed. If this one fails too, the next attempt repeats
 * it. */
static void hand_over(struct kept_pass *p)
{
    struct kept_view *v = &p->view;
    json_t *now = NULL;
    struct err err;
    if (client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &now, &err))
        return;
    json_decref(v->volume);
    json_decref(v->state);
    v->volume = now;
    v->state = kept_state(now);
    if (json_at(v->state, "failed", p->keep->node) || strcmp(local_volume_node(now), p->kept->lost_node) != 0)
        return;
    json_object_set_new(json_object_ensure(v->state, "failed"), p->keep->node, json_true());
    kept_write(p, &err);
}

/* Any other obstacle may concern only one of a pod's volumes, which have to stay on one node. */
static bool has_lost_its_disk(struct kept_pass *p)
{
    json_auto_t *group = json_object();
    struct err err;
    const char *name;
    json_t *volume;
    if (storage_disk_has_failed(p->keep->root))
        return true;
    if (!storage_disk_check(p->keep->data_dir, p->keep->root, &err) || kept_find_group(p, group, &err))
        return false;
    json_object_foreach(group, name, volume)
    {
        if (local_volume_is_here(volume, p->keep->node) && access(local_volume_path(volume), F_OK) == 0)
            return false;
    }
    return true;
}

int kept_end_pods_left_behind(struct kept_pass *p, struct err *err)
{
    int rc = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(p->view.pods, i, pod)
    {
        if (!rc && kept_pod_is_left_behind(&p->view, pod, p->keep->node))
            rc = kept_delete_pod(p->keep, pod, err);
    }
    return rc;
}

/* A missing directory may be on a disk that is mounted late. But the disk is there if it has the volume's
 * backup or an earlier directory of it, or if the node has joined after the last copy. */
static int64_t wait_for_own_directory_us(const struct kept_pass *p)
{
    mem_auto char *restored = kept_backup_path(p);
    int64_t copied_us = kube_time(json_str(kept_newest_copy(&p->view), "time"));
    json_auto_t *others = kept_notes(p->keep->root, p->kept->name);
    json_object_del(others, local_volume_path(p->view.volume));
    bool has_disk = !access(restored, F_OK) || json_object_size(others) ||
                    (copied_us && kube_created(json_at(p->view.nodes, p->keep->node)) > copied_us);
    return has_disk && !storage_disk_has_failed(p->keep->root) ? 0 : p->keeping.failover_us;
}

/* The time counts from when this process saw it so: after a night without power, the holder may be just a
 * little slower to start. */
int kept_take_over(struct kept_pass *p, struct err *err)
{
    struct kept *kept = p->kept;
    const struct kept_view *v = &p->view;
    const char *holder = local_volume_node(v->volume);
    bool own = !strcmp(holder, p->keep->node);
    bool given =
        (json_object_get(v->state, "last") && kept_drained(v)) || kept_is_abandoned(v->volume, v->state);
    int64_t delay_us = given ? 0
                       : own ? wait_for_own_directory_us(p)
                             : kept_failover_delay(v, p->keeping.failover_us);
    if (delay_us == KEPT_NEVER || strcmp(kept->lost_node, holder) != 0)
        kept->lost_since_us = 0;
    snprintf(kept->lost_node, sizeof(kept->lost_node), "%s", holder);
    int rank = own ? 0 : kept_rank(v, p->keep->node);
    if (delay_us == KEPT_NEVER || !kept_waited(p, &kept->lost_since_us, delay_us) || rank < 0 ||
        !(own || given || kept_wanted_elsewhere(v))) {
        kept->wanted_since_us = 0;
        if (own)
            kept_show_missing_directory(p);
        return 0;
    }
    if (!kept_waited(p, &kept->wanted_since_us, rank * RANK_US) || holder_may_follow(p))
        return 0;
    int rc = follow_group(p, err) ?: go_on(p, err);
    if (!rc || rc == ERR_CONFLICT || p->keep->stopping)
        return rc;
    kept_show_failed_failover(p, err->message);
    if (!own || has_lost_its_disk(p))
        hand_over(p);
    return rc;
}
