/*
 * Stray directories: those on this node that their volume does not point to, because it has failed over to
 * another node, or this side of a partition did not prevail. The pods of a stray keep running until it has
 * been compared with the volume's directory (split_brain.c). If it loses, it is removed only if it is byte
 * for byte a copy that the volume has had. Otherwise it is retained.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/merge_gate.h"
#include "replication/kept_rights_plan.h"
#include "replication/retained_plan.h"
#include "replication/split_brain_plan.h"
#include "volume/cow/cow.h"
#include "volume/local/storage_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define DOUBT_US (3 * REPLICATION_SECOND) /* the chain may switch once more */
#define DISK_LOOK_US (10 * REPLICATION_SECOND)
#define LOOK_US REPLICATION_SECOND

json_t *kept_notes(const char *root, const char *volume)
{
    json_t *notes = json_object();
    DIR *dir = storage_disk_has_failed(root) ? NULL : opendir(root);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        const char *name = entry->d_name, *ending = strrchr(name, '.');
        if (!ending || strcmp(ending, LOCAL_KEPT_NOTE) != 0 ||
            (volume && (strncmp(name, volume, strlen(volume)) != 0 || name[strlen(volume)] != '_')))
            continue;
        mem_auto char *path = mem_printf("%s/%.*s", root, (int)(ending - name), name);
        json_auto_t *note = kept_note_read(path);
        if (note)
            json_object_set(notes, path, note);
    }
    if (dir)
        closedir(dir);
    return notes;
}

int kept_note_write(const char *path, const json_t *note, struct err *err)
{
    mem_auto char *file = mem_printf("%s" LOCAL_KEPT_NOTE, path);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, note);
    return file_replace_durably(file, text.data, text.len, err);
}

/* The new volume's own task gives it a claim (retained.c). */
static int set_aside(struct kept_pass *p, const char *path, const json_t *note, struct err *err)
{
    struct replication *k = p->keep;
    const json_t *verdict = json_at(p->view.state, "displaced", path);
    json_auto_t *record = retained_record_new(k, json_bool_at(note, "stale") ? RETAINED_STALE
                                                 : verdict                   ? RETAINED_DIVERGED
                                                                             : RETAINED_SET_ASIDE);
    json_object_update_new(
        record,
        json_pack("{sO* sO* sO*}", "changedBytes", json_at(verdict, "changedBytes"), "volumeChangedBytes",
                  json_at(verdict, "volumeChangedBytes"), "keptClass",
                  storage_is_kept(p->view.volume) ? json_at(note, "spec", "storageClassName") : NULL));
    json_auto_t *namespace_uid = mount_guard_namespace_uid(k->guard, p->kept->name);
    if (namespace_uid)
        json_object_set(record, "namespaceUID", namespace_uid);
    json_auto_t *volume = retained_replica(path, note, record);
    int rc = client_create(k->client, &keep_volumes, NULL, volume, NULL, err);
    if (rc && rc != ERR_EXISTS)
        return rc;
    if (tree_rename(path, local_volume_path(volume), 0) != 0 || !flow_sync(k->root))
        return err_set_errno(err, "rename %s", path);
    replication_copy_soon(k, kube_name(volume));
    return 0;
}

char *kept_id_of(struct kept_pass *p, const char *path)
{
    struct copy_memory memory = {0};
    struct blob index;
    int rc = copy_make(&(struct copy_place){.stopping = &p->keep->stopping}, path, &memory, 0, &index, NULL);
    copy_forget(&memory);
    return rc ? NULL : copy_id(&index);
}

/* Reading it takes time, in which the volume may have come back. */
static int settle(struct kept_pass *p, const char *path, const json_t *note, struct err *err)
{
    mem_auto char *id = kept_id_of(p, path);
    bool spare = id && kept_is_spare(&p->view, path, note, id);
    json_auto_t *now = NULL;
    mem_auto char *doomed = kept_unfinished_path(p);
    int rc = client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &now, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (p->keep->stopping || strcmp(local_volume_path(now), local_volume_path(p->view.volume)) != 0)
        return err_set(err, ERR_CONFLICT, "the volume has changed");
    if (!spare)
        return set_aside(p, path, note, err);
    if (cow_remove(doomed, err))
        return err->code;
    return tree_rename(path, doomed, 0) == 0 ? cow_remove(doomed, err)
                                             : err_set_errno(err, "remove %s", path);
}

static int end_pods_among(struct kept_pass *p, const json_t *pods, struct err *err)
{
    int rc = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (!rc && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), p->keep->node))
            rc = kept_delete_pod(p->keep, pod, err);
    }
    return rc;
}

/* They would write on where nobody reads, or wait for ever. Their owners make others where the volume is. */
int kept_end_pods_here(struct kept_pass *p, struct err *err)
{
    return end_pods_among(p, p->view.pods, err);
}

/* For a node that has the volume's directory too, whose pods run on. */
static int end_pods_at(struct kept_pass *p, const char *path, struct err *err)
{
    json_auto_t *pods = NULL;
    return replication_pods_at(p->keep, p->view.volume, path, &pods, err) ?: end_pods_among(p, pods, err);
}

/* The Event of this node's failover says that the volume is here. */
static void withdraw_events(struct kept_pass *p)
{
    struct replication *k = p->keep;
    const json_t *claim = json_at(p->view.volume, "spec", "claimRef");
    const char *namespace = json_str_or_empty(claim, "namespace");
    mem_auto char *selector =
        mem_printf("reason=VolumeRestored,involvedObject.uid=%s", json_str_or_empty(claim, "uid"));
    json_auto_t *events = NULL;
    struct err err;
    json_t *event;
    size_t i;
    client_list(k->client, &kube_events, namespace, NULL, selector, &events, &err);
    json_array_foreach(events, i, event)
    {
        if (!strcmp(json_str_or_empty(event, "source", "host"), k->node))
            client_delete(k->retention, &kube_events, namespace, kube_name(event), NULL, &err);
    }
}

static int mind_stray(struct kept_pass *p, const char *path, const json_t *note, struct err *err)
{
    bool used = replication_in_use(p->keep, p->view.volume, path);
    bool served = local_volume_is_here(p->view.volume, p->keep->node) ||
                  !strcmp(kept_follows_to(&p->view) ?: "", p->keep->node);
    int rc = !served ? kept_end_pods_here(p, err) : used ? end_pods_at(p, path, err) : 0;
    if (rc || used) {
        kept_waited(p, &(int64_t){0}, LOOK_US);
        return rc;
    }
    if (json_at(p->view.state, "displaced", path) && json_at(note, "origin"))
        withdraw_events(p);
    mem_auto char *doomed = kept_unfinished_path(p);
    if (faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT)
        rc = settle(p, path, note, err);
    else /* its removal may have failed, or been interrupted */
        rc = cow_remove(doomed, err);
    if (!rc)
        kept_note_remove(path);
    p->due_us = rc ? p->due_us : clock_mono_us();
    return rc;
}

/* No event announces the disk's return, so this schedules another pass. */
static bool awaits_disk(struct kept_pass *p)
{
    if (!storage_disk_check(p->keep->data_dir, p->keep->root, &(struct err){0}))
        return false;
    kept_waited(p, &(int64_t){0}, DISK_LOOK_US);
    return true;
}

/* A verdict would else count against the next replica on this node (volume/replica_verdict.h). */
static int withdraw_verdicts(struct kept_pass *p, const json_t *strays, struct err *err)
{
    json_t *displaced = json_object_get(p->view.state, "displaced"), *verdict;
    size_t before = json_object_size(displaced);
    const char *path;
    void *next;
    json_object_foreach_safe(displaced, next, path, verdict)
    {
        if (!strcmp(json_str_or_empty(verdict, "node"), p->keep->node) && !json_object_get(strays, path) &&
            !awaits_disk(p))
            json_object_del(displaced, path);
    }
    json_t *former = json_at(p->view.state, "former");
    bool settled = json_at(former, p->keep->node) && !awaits_disk(p) && !json_object_size(strays) &&
                   !json_object_del(former, p->keep->node);
    return json_object_size(displaced) == before && !settled ? 0 : kept_write(p, err);
}

/* An agent whose takeover a merge has undone may write no verdict, so its replica is retained. */
static bool needs_comparison(const struct kept_pass *p, const json_t *strays)
{
    const char *path;
    json_t *note;
    if (p->keep->role == REPLICATION_AGENT && !kept_awaits_comparison(p->view.state, p->keep->node))
        return false;
    json_object_foreach((json_t *)strays, path, note)
    {
        if (kept_is_undecided(&p->view, path, note) && access(path, F_OK) == 0)
            return storage_is_kept(p->view.volume) && !kept_is_over(p->view.volume);
    }
    return false;
}

/* A volume that is missing may be about to be retained as a whole. Of one without copies the directory is the
 * only other replica, until its move is final. */
static bool is_certain(struct kept_pass *p)
{
    const json_t *volume = p->view.volume;
    if (!kept_waited(p, &p->kept->stray_since_us, DOUBT_US))
        return false;
    bool certain = (volume ? storage_is_kept(volume) || client_is_final(p->keep->watcher, volume)
                           : !mount_guard_holds(p->keep->guard, p->kept->name)) &&
                   merge_gate_is_open(p->keep->watcher, GATE_DESTROY, GATE_ALL);
    if (!certain)
        kept_waited(p, &(int64_t){0}, LOOK_US);
    return certain;
}

/* While the holder is out of reach, such a directory may be the best there is to go on with. */
int kept_mind_strays(struct kept_pass *p, struct err *err)
{
    const struct kept_view *v = &p->view;
    json_auto_t *notes = kept_notes(p->keep->root, p->kept->name);
    const char *path;
    json_t *note;
    mem_auto char *unfinished = kept_unfinished_path(p); /* only a crash leaves one between two passes */
    if (faccessat(AT_FDCWD, unfinished, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        cow_remove(unfinished, &(struct err){0});
    if (!strcmp(local_volume_node(v->volume), p->keep->node))
        json_object_del(notes, local_volume_path(v->volume));
    int rc = withdraw_verdicts(p, notes, err);
    if (rc || !json_object_size(notes) ||
        (v->volume && !json_object_get(v->live, local_volume_node(v->volume)))) {
        p->kept->stray_since_us = 0;
        return rc;
    }
    if (!is_certain(p))
        return 0;
    if (needs_comparison(p, notes))
        return split_brain_decide(p, err);
    json_object_foreach(notes, path, note) rc = rc ?: mind_stray(p, path, note, err);
    return rc;
}
