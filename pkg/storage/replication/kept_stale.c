/*
 * Recovery from a stale directory, the primary's side of volume/local/kept_lineage.h. It records each copy in
 * the directory's note, and restores the volume from the newest copy when the directory is stale. The stale
 * directory is then a stray (kept_stray.c).
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/tree_remove.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "volume/cow/cow.h"

#include <unistd.h>

#define RUN_LEN 12
#define LOOK_US REPLICATION_SECOND
/* A node that was restored from a backup has no notes. The volume may then name copies that the other nodes
 * have lost, too, and withdraw when they see it. */
#define WITHDRAWAL_US (10 * REPLICATION_SECOND)

void replication_open_directories(const char *data_dir)
{
    mem_auto char *root = mem_printf("%s/storage", data_dir);
    json_auto_t *notes = kept_notes(root, NULL);
    const char *path;
    json_t *note;
    struct err err;
    cow_open_all(root);
    json_object_foreach(notes, path, note)
    {
        if (json_bool_at(note, "lineage", "reverted") || !kept_lineage_is_reverted(note, path))
            continue;
        log_warn("storage", "%s was emptied, or has older files than its last copy", path);
        json_object_set_new(json_object_get(note, "lineage"), "reverted", json_true());
        if (kept_note_write(path, note, &err))
            log_error("storage", "%s", err.message);
    }
}

int kept_record_copy(struct kept_pass *p, json_t *copy, json_t *newest_file, struct err *err)
{
    const char *path = local_volume_path(p->view.volume);
    json_auto_t *note = kept_note_read(path);
    json_t *latest = kept_newest_copy(&p->view);
    if (!note)
        return err_set(err, ERR_IO, "cannot read %s" LOCAL_KEPT_NOTE, path);
    json_auto_t *before = json_deep_copy(note);
    kept_lineage_adopt(note, p->view.state); /* the directory was found to have had them */
    if (!*p->kept->run)
        rand_suffix(p->kept->run, RUN_LEN);
    if (!json_equal(json_at(latest, "id"), json_at(copy, "id")) ||
        kept_copy_is_displaced(p->view.volume, p->view.state, latest))
        kept_lineage_extend(note, p->kept->run, copy);
    if (newest_file)
        json_object_set(json_object_get(note, "lineage"), "newest", newest_file);
    return json_equal(before, note) ? 0 : kept_note_write(path, note, err);
}

/* Whether a member of the cluster has a copy that the directory lacks. */
static bool newer_copy_exists(const struct kept_pass *p, const json_t *note)
{
    const char *node;
    json_t *copy;
    json_object_foreach(json_object_get(p->view.state, "on"), node, copy)
    {
        if (!kept_lineage_has(note, local_volume_path(p->view.volume), copy) &&
            client_liveness(p->keep->watcher, node) != CLIENT_LIVENESS_UNKNOWN)
            return true;
    }
    return false;
}

/* For the alert (pkg/feature/health). path: NULL when nothing is left to do. */
static int announce(struct kept_pass *p, const char *path, const char *consequence, struct err *err)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, clock_wall_us() / REPLICATION_SECOND);
    json_object_set_new(p->view.state, "stale",
                        json_pack("{ss ss* ss}", "node", p->keep->node, "path", path, "time", now));
    mem_auto char *text =
        mem_printf("Node %s has older data than the copy of %s: its disk is an older image, or the directory "
                   "was restored or emptied. %s",
                   p->keep->node, json_str_or_empty(kept_newest_copy(&p->view), "time"), consequence);
    int rc = kept_write(p, err);
    if (!rc)
        kept_tell(p, EVENT_WARNING, "VolumeStale", text);
    return rc;
}

/* The restore of a whole cluster brings the data without a note, and is no reason for a warning. */
static int adopt(struct kept_pass *p, const json_t *before, struct err *err)
{
    json_auto_t *note = before ? json_deep_copy(before) : kept_note(p->view.volume, NULL, true);
    if (before &&
        announce(p, NULL, "No node of the cluster has that copy, so the volume continues with the older data",
                 err))
        return err->code;
    kept_lineage_adopt(note, p->view.state);
    p->due_us = clock_mono_us();
    return kept_note_write(local_volume_path(p->view.volume), note, err);
}

/* As in a failover, a copy that is not the newest is taken only after failoverAfter. */
static bool has_source(struct kept_pass *p, const json_t *note)
{
    const struct kept_view *v = &p->view;
    json_auto_t *sources = kept_sources(v);
    const json_t *best = json_at(v->state, "on", json_or_empty_(json_array_get(sources, 0)));
    bool waited = kept_waited(p, &p->kept->stale_since_us, p->keeping.failover_us);
    return best && !kept_lineage_has(note, local_volume_path(v->volume), best) &&
           (waited || json_equal(json_at(best, "id"), json_at(kept_newest_copy(v), "id")));
}

/* Pods run on it when the node has started before it could know better. */
static bool is_in_use(const struct kept_pass *p, const char *path)
{
    return claim_volume_used(p->keep->data_dir, path) && kept_directory_is_mounted(path);
}

/* An empty directory is not worth a claim. */
static int make_stray(const struct kept_pass *p, const char *path, struct err *err)
{
    mem_auto char *aside = kept_new_path(p);
    json_auto_t *note = kept_note(p->view.volume, NULL, true);
    if (cow_remove_if_empty(path))
        return 0;
    json_object_set_new(note, "stale", json_true());
    if (kept_note_write(aside, note, err))
        return err->code;
    return tree_rename(path, aside, 0) == 0 ? 0 : err_set_errno(err, "rename %s", path);
}

/* The volume keeps its path. The note comes last, so after a crash the directory is stale or missing, and is
 * restored again. A restored one that is left over is a stray that equals a copy. */
static int restore_in_place(struct kept_pass *p, const char *path, struct err *err)
{
    json_auto_t *sources = kept_sources(&p->view);
    mem_auto char *restored = kept_new_path(p), *restored_note = mem_printf("%s" LOCAL_KEPT_NOTE, restored);
    const json_t *copy = NULL;
    if (kept_restore(p, sources, restored, &copy, err))
        return err->code;
    int rc = is_in_use(p, path) ? err_set(err, ERR_CONFLICT, "a container has mounted the stale directory")
                                : make_stray(p, path, err);
    if (rc && !cow_remove(restored, &(struct err){0}))
        kept_note_remove(restored);
    if (rc)
        return rc;
    if (rename(restored, path) != 0 || !flow_sync(p->keep->root))
        return err_set_errno(err, "rename %s", restored);
    unlink(restored_note);
    json_auto_t *note = kept_note(p->view.volume, json_str(copy, "id"), true);
    kept_lineage_adopt(note, p->view.state);
    mem_auto char *text = mem_printf("The volume is restored on node %s from the copy of %s. Data that only "
                                     "the stale directory had is retained in a separate claim",
                                     p->keep->node, json_str_or_empty(copy, "time"));
    rc = kept_note_write(path, note, err);
    if (!rc)
        kept_tell(p, EVENT_WARNING, "VolumeRestored", text);
    p->due_us = clock_mono_us();
    return rc;
}

int kept_replace_stale(struct kept_pass *p, struct err *err)
{
    mem_auto char *path = mem_strdup(local_volume_path(p->view.volume));
    json_auto_t *note = kept_note_read(path);
    copy_forget(&p->kept->memory);
    p->kept->copied_us = 0;
    if (!newer_copy_exists(p, note))
        return adopt(p, note, err);
    if (!note && !kept_waited(p, &p->kept->stale_since_us, WITHDRAWAL_US))
        return 0;
    if (strcmp(json_str_or_empty(p->view.state, "stale", "path"), path) != 0 &&
        announce(p, path, "No pod starts on that data; the volume is restored from the copy", err))
        return err->code;
    if (!has_source(p, note))
        return err_set(
            err, ERR_UNAVAILABLE,
            "the volume's directory is stale, and no node with its newest copy is reachable. Bring one "
            "back, or remove those nodes to continue with the older data");
    if (!is_in_use(p, path))
        return restore_in_place(p, path, err);
    kept_waited(p, &(int64_t){0}, LOOK_US);
    return kept_end_pods_here(p, err);
}
