/*
 * Baselines on secondaries. A node that stores a copy of a volume that has failed over also stores the
 * baseline of that failover. If the new primary is lost too, the original replica can still be compared with
 * the next primary's.
 *
 * They are stored in <data-dir>/baselines/VOLUME, under the name of the primary's directory: the baseline,
 * and a note {"volume", "origin"}. The volume's blob directory (shelf) is locked while they are changed.
 */
#include "replication/replication_internal.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "volume/volume.h"

static char *folder_of(const struct replication *k, const char *volume)
{
    return mem_printf("%s/baselines/%s", k->data_dir, volume);
}

json_t *split_brain_baselines(const struct replication *k, const char *volume)
{
    mem_auto char *folder = folder_of(k, volume);
    return kept_notes(folder, volume);
}

void split_brain_drop_baselines(const struct replication *k, const char *volume)
{
    mem_auto char *folder = folder_of(k, volume);
    tree_remove(folder);
}

static void drop_outdated(const struct replication *k, const char *volume, const json_t *state)
{
    json_auto_t *notes = split_brain_baselines(k, volume);
    const char *path;
    json_t *note;
    json_object_foreach(notes, path, note)
    {
        if (!kept_went_on_with(state, json_str_or_empty(note, "origin", "id")))
            kept_note_remove(path);
    }
}

/* The note comes last, since it says that the baseline is there. */
static int store(const char *path, const json_t *note, const struct buf *baseline, struct err *err)
{
    mem_auto char *file = mem_printf("%s" LOCAL_BASELINE, path);
    kept_note_remove(path);
    return file_replace_durably(file, baseline->data, baseline->len, err) ?: kept_note_write(path, note, err);
}

void split_brain_keep_baseline(struct replication *k, const json_t *volume, const json_t *origin,
                               struct sink waiting)
{
    const char *name = kube_name(volume), *holder = local_volume_node(volume);
    json_auto_t *state = kept_state(volume);
    if (!origin || !json_bool_at(state, "from", "lost") || !local_volume_has_own_directory(volume) ||
        !json_equal(json_at(origin, "id"), json_at(state, "from", "id")))
        return;
    mem_auto char *folder = folder_of(k, name);
    mem_auto char *path = mem_printf("%s%s", folder, strrchr(local_volume_path(volume), '/'));
    json_auto_t *before = kept_note_read(path);
    json_auto_t *note = json_pack("{ss so}", "volume", name, "origin", json_deep_copy(origin));
    if (json_equal(note, before))
        return;
    json_auto_t *base =
        json_pack("{ss ss ss}", "volume", name, "node", holder, "path", local_volume_path(volume));
    buf_auto struct buf baseline = BUF_INIT;
    struct progress progress = {.stopping = &k->stopping, .waiting = &waiting};
    struct err err;
    drop_outdated(k, name, state);
    int rc = split_brain_fetch_baseline(k, base, &progress, &baseline, &err);
    rc = rc ?: volume_make_dirs(folder, 0700, &err) ?: store(path, note, &baseline, &err);
    if (rc && rc != ERR_NOT_FOUND) /* the holder has none */
        log_warn("storage", "%s: cannot keep the checksums of node %s: %s", name, holder, err.message);
}
