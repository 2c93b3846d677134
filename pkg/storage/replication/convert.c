/*
 * `katena volume convert`: the volume's node copies its directory into a copy-on-write one beside it, while
 * its pods are stopped, and exchanges the two with one rename. Until then the old one is untouched, and
 * afterwards the new one is complete. So after a crash, the path alone tells whether to start over or to
 * clean up.
 */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "base/printable.h"
#include "pack/pack.h"
#include "replication/retained_plan.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static char *other_path(const json_t *volume)
{
    return mem_printf("%s" LOCAL_CONVERTING, local_volume_path(volume));
}

static enum cow_format wanted_format(const json_t *volume)
{
    return !strcmp(kube_annotation(volume, STORAGE_CONVERT), STORAGE_EXT4) ? COW_EXT4 : COW_BTRFS;
}

/* A subvolume of the host is as good as an image. */
static bool is_converted(const json_t *volume)
{
    const char *path = local_volume_path(volume);
    mem_auto char *image = cow_image_of(path);
    return cow_is_ext4(path) || (subvolume_is(path) && (!image || wanted_format(volume) == COW_BTRFS));
}

static int make_fresh(const json_t *volume, const char *fresh, const struct image_demand *demand,
                      struct err *err)
{
    int64_t capacity = storage_size(json_at(volume, "spec", "capacity"));
    mem_auto char *parent = local_volume_parent(volume);
    if (storage_is_shared(volume)) /* pods on other nodes would keep stale handles */
        return err_set(err, ERR_INVALID, "a shared volume is converted with --class");
    if (wanted_format(volume) == COW_BTRFS || subvolume_can_create(parent))
        return cow_make(fresh, COW_BTRFS, (uint64_t)demand->bytes, err);
    return image_demand_check(demand, IMAGE_COPY_ON_WRITE, capacity, err)
               ?: cow_make_image(fresh, COW_EXT4, (uint64_t)capacity, err);
}

/* Before any pod is stopped, so that a node that cannot convert costs no downtime. */
static int prepare(struct kept_pass *p, const char *fresh, struct err *err)
{
    struct image_demand demand = {0};
    if (p->kept->conversion_lock.file)
        return 0;
    if (kube_annotation(p->view.volume, STORAGE_LIMITED_BY))
        return err_set(err, ERR_INVALID, "it has a size limit, which is tied to its directory");
    int rc = baseline_demand(local_volume_path(p->view.volume),
                             &(struct progress){.stopping = &p->keep->stopping}, &demand, err);
    return rc ?: cow_remove(fresh, err) ?: make_fresh(p->view.volume, fresh, &demand, err);
}

/* No copy for replication is made meanwhile: those are part of the same passes. */
static int exchange(struct kept_pass *p, const char *fresh, struct err *err)
{
    const char *path = local_volume_path(p->view.volume);
    mem_auto char *parent = local_volume_parent(p->view.volume);
    if (pack_copy_folder(path, fresh, &p->keep->stopping, err))
        return err->code;
    if (replication_in_use(p->keep, p->view.volume, path))
        return err_set(err, ERR_CONFLICT, "a pod has started on the volume");
    return tree_rename(fresh, path, RENAME_EXCHANGE) == 0 && flow_sync(parent)
               ? 0
               : err_set_errno(err, "exchange %s and %s", fresh, path);
}

/* failure NULL: it is done. */
static int finish(struct kept_pass *p, char *failure, struct err *err)
{
    json_t *annotations = json_at(p->view.volume, "metadata", "annotations");
    bool is_ext4 = wanted_format(p->view.volume) == COW_EXT4;
    json_object_del(annotations, STORAGE_CONVERT);
    if (failure) {
        make_printable(failure);
        json_set_str(annotations, STORAGE_CONVERT_ERROR, failure);
    } else {
        json_set_str(annotations, LOCAL_COPY_ON_WRITE, "true");
    }
    if (!failure && is_ext4)
        json_set_str(annotations, STORAGE_IMAGE_FORMAT, STORAGE_EXT4);
    int rc = replication_write(p, err);
    if (!rc)
        kept_tell(p, failure ? EVENT_WARNING : EVENT_NORMAL, failure ? "ConversionFailed" : "VolumeConverted",
                  failure ?: "The volume is copy-on-write now");
    const char *why = rc || failure ? NULL : cow_why_no_snapshots(local_volume_path(p->view.volume));
    if (why)
        kept_tell(p, EVENT_WARNING, "NotCopyOnWrite", why);
    return rc;
}

/* *waits: pods still have the directory. */
static int convert(struct kept_pass *p, const char *fresh, bool *waits, struct err *err)
{
    bool stopped = false;
    if (kept_volume_is_stale(p->view.volume))
        return err_set(err, ERR_UNAVAILABLE, "the directory is being restored");
    int rc = prepare(p, fresh, err)
                 ?: retained_stop_pods(p, p->view.volume, &p->kept->conversion_lock, &stopped, err);
    *waits = !rc && !stopped;
    return rc || *waits ? rc : exchange(p, fresh, err);
}

/* What cannot be removed takes space, and does no other harm. */
static void remove_other(struct kept_pass *p, const char *other)
{
    struct err err;
    if (!cow_remove(other, &err))
        return;
    mem_auto char *text = mem_printf("The conversion has left %s on node %s, which you have to remove: %s",
                                     other, p->keep->node, err.message);
    kept_tell(p, EVENT_WARNING, "VolumeFailedDelete", make_printable(text));
}

int kept_convert(struct kept_pass *p, struct err *err)
{
    const json_t *volume = p->view.volume;
    mem_auto char *other = other_path(volume);
    bool is_here = local_volume_is_here(volume, p->keep->node) && local_volume_has_own_directory(volume);
    bool wanted = is_here && kube_annotation(volume, STORAGE_CONVERT) && !retained_is(volume), waits = false;
    if (!wanted && !p->kept->converts)
        return 0;
    p->kept->converts = wanted;
    int rc = wanted ? cow_open(local_volume_path(volume), err) : 0;
    if (wanted && !rc && !is_converted(volume))
        rc = convert(p, other, &waits, err);
    if (waits)
        return 0;
    claim_volume_unlock(&p->kept->conversion_lock);
    mem_auto char *failure = retained_failure_lasts(rc) ? mem_strdup(err->message) : NULL;
    if (is_here)
        remove_other(p, other);
    if (rc && !failure)
        return rc;
    if (!wanted)
        return 0;
    replication_copy_soon(p->keep, p->kept->name);
    return finish(p, failure, err);
}
