/*
 * `katena volume swap`: the node of the claim's volume fetches the retained one, stops the pods of both, and
 * exchanges the two directories with one rename. The claims and volumes keep their names and paths.
 *
 * Before the rename it writes the request and the inode of the claim's directory to a file beside the
 * retained one. So after a crash, or when a merge brings the request back, it can tell whether the rename has
 * happened.
 */
#include "replication/replication_internal.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "base/printable.h"
#include "helpers/ephemeral_claim.h"
#include "replication/retained_plan.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define LOOK_US (REPLICATION_SECOND / 4)

void retained_unlock(struct kept *kept)
{
    for (size_t i = 0; i < KEPT_LOCKS; i++)
        claim_volume_unlock(&kept->locks[i]);
}

int retained_stop_pods(struct kept_pass *p, const json_t *volume, struct claim_volume_lock *lock,
                       bool *stopped, struct err *err)
{
    const char *path = local_volume_path(volume);
    json_auto_t *pods = NULL;
    json_t *pod;
    size_t i;
    int rc = claim_volume_lock(lock, path, err) ?: replication_pods_at(p->keep, volume, path, &pods, err);
    rc = rc ?: ephemeral_claim_refuse(pods, json_str_or_empty(volume, "spec", "claimRef", "name"), err);
    json_array_foreach(pods, i, pod)
    {
        if (!rc)
            rc = kept_delete_pod(p->keep, pod, err);
    }
    *stopped = !rc && !replication_in_use(p->keep, volume, path);
    if (!*stopped)
        kept_waited(p, &(int64_t){0}, LOOK_US);
    return rc;
}

/* ---- the exchange ---- */

static json_t *journal_entry(const json_t *retained, const char *path)
{
    mem_auto char *identity = subvolume_identity(path);
    return identity ? json_pack("{ss ss ss}", "request", kube_annotation(retained, RETAINED_SWAP), "path",
                                path, "inode", identity)
                    : NULL;
}

static bool is_exchanged(const json_t *retained)
{
    mem_auto char *file = mem_printf("%s" LOCAL_SWAP_JOURNAL, local_volume_path(retained));
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *before = file_read(&text, file, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    json_auto_t *now = journal_entry(retained, local_volume_path(retained));
    return json_equal(json_at(before, "request"), json_at(now, "request")) &&
           json_equal(json_at(before, "inode"), json_at(now, "inode"));
}

/* Older files in a kept volume's directory would be taken for a disk that was restored. */
static int forget_contents(const char *path, struct err *err)
{
    json_auto_t *note = kept_note_read(path);
    if (json_object_del(json_object_get(note, "lineage"), "newest") != 0)
        return 0;
    return kept_note_write(path, note, err);
}

static int exchange(const json_t *retained, const json_t *volume, struct err *err)
{
    const char *ours = local_volume_path(retained), *theirs = local_volume_path(volume);
    mem_auto char *file = mem_printf("%s" LOCAL_SWAP_JOURNAL, ours);
    json_auto_t *entry = cow_open(theirs, err) ? NULL : journal_entry(retained, theirs);
    buf_auto struct buf text = BUF_INIT;
    if (!entry || kept_volume_is_stale(volume))
        return err_set(err, ERR_UNAVAILABLE, "the directory of %s is being restored", kube_name(volume));
    json_dump_buf(&text, entry);
    if (forget_contents(ours, err) || forget_contents(theirs, err) ||
        file_replace_durably(file, text.data, text.len, err))
        return err->code;
    if (tree_rename(ours, theirs, RENAME_EXCHANGE) != 0)
        return err_set(err, ERR_INVALID, "cannot exchange %s and %s: %s", ours, theirs, strerror(errno));
    mem_auto char *parent = local_volume_parent(retained);
    flow_auto_fd int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 && syncfs(fd) == 0 ? 0 : err_set_errno(err, "sync %s", ours);
}

/* No copy of the volume is being made meanwhile, and the next one is made at once. */
static int exchange_between_copies(struct kept_pass *p, const json_t *volume, struct err *err)
{
    mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", kube_name(volume));
    if (!replication_take_shelf(p->keep, shelf))
        return err_set(err, ERR_CONFLICT, "the volume is being copied");
    int rc = exchange(p->view.volume, volume, err);
    replication_leave_shelf(p->keep, shelf);
    replication_copy_soon(p->keep, kube_name(volume));
    replication_copy_soon(p->keep, p->kept->name);
    return rc;
}

/* ---- the request ---- */

static void swap_members(json_t *record, const char *a, const char *b)
{
    json_auto_t *first = json_incref(json_object_get(record, a));
    if (!first || !json_object_get(record, b))
        return;
    json_object_set(record, a, json_object_get(record, b));
    json_object_set(record, b, first);
}

/* failure NULL: it is done. */
static int finish(struct kept_pass *p, char *failure, struct err *err)
{
    json_t *annotations = json_at(p->view.volume, "metadata", "annotations");
    json_auto_t *record = retained_record(p->view.volume);
    retained_unlock(p->kept);
    if (failure) {
        make_printable(failure);
        json_set_str(annotations, RETAINED_SWAP_ERROR, failure);
    } else {
        swap_members(record, "changedBytes", "volumeChangedBytes");
        json_object_del(record, "bytes");
        json_object_set_new(record, "swapped", json_boolean(!json_bool_at(record, "swapped")));
        retained_set_record(p->view.volume, record);
    }
    json_object_del(annotations, RETAINED_SWAP);
    return replication_write(p, err);
}

static int carry_out(struct kept_pass *p, const json_t *volume, struct err *err)
{
    const json_t *retained = p->view.volume;
    bool ours_stopped = false, theirs_stopped = false;
    if (!volume || !strcmp(kube_name(volume), p->kept->name))
        return err_set(err, ERR_INVALID, "the claim has no other volume to exchange it with");
    if (retained_check_movable(retained, err) || retained_check_movable(volume, err))
        return err->code;
    bool here = local_volume_is_here(retained, p->keep->node);
    if (here && retained_stop_pods(p, retained, &p->kept->locks[0], &ours_stopped, err))
        return err->code;
    if (!local_volume_is_here(volume, p->keep->node))
        return 0;
    if (!here)
        return retained_fetch(p, err);
    if (retained_stop_pods(p, volume, &p->kept->locks[1], &theirs_stopped, err))
        return err->code;
    if (!ours_stopped || !theirs_stopped)
        return 0;
    return exchange_between_copies(p, volume, err) ?: finish(p, NULL, err);
}

bool retained_failure_lasts(int rc)
{
    return rc == ERR_INVALID || rc == ERR_TOO_LARGE || rc == ERR_METHOD || rc == ERR_IO;
}

int retained_swap(struct kept_pass *p, struct err *err)
{
    json_auto_t *record = retained_record(p->view.volume), *volume = NULL;
    bool here = local_volume_is_here(p->view.volume, p->keep->node);
    if (here && is_exchanged(p->view.volume))
        return finish(p, NULL, err);
    if (replication_volume_of(p->keep, json_str_or_empty(p->view.volume, "spec", "claimRef", "namespace"),
                              json_str_or_empty(record, "claim"), &volume, err))
        return err->code == ERR_FORBIDDEN && !here ? 0 : err->code; /* it does not concern this agent */
    if (!here && !local_volume_is_here(volume, p->keep->node)) {
        retained_unlock(p->kept);
        return 0;
    }
    int rc = carry_out(p, volume, err);
    if (!retained_failure_lasts(rc) || (here && is_exchanged(p->view.volume)))
        return rc;
    mem_auto char *failure = mem_strdup(err->message);
    return finish(p, failure, err);
}
