/*
 * Backs up volumes in two passes. The first, while their pods run, sends nearly everything to the target, and
 * shows whether anything has changed. In the second the pods are frozen: files that are being written are
 * read again, and their new data goes to a spool. So no pod ever waits for the target.
 */
#include "backup/round_internal.h"

#include "backup/catalog.h"
#include "backup/point.h"
#include "backup/volumes_plan.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/pod_freeze.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"

#include <errno.h>

#define FROZEN_MAX_S 15 /* a liveness probe with the usual settings bears that */
#define COMMAND_MAX_S 600

static const struct client_resource persistent_volumes = {"", "v1", "persistentvolumes"};

static int run_command(struct round *r, const char *container, const char *command, struct err *err)
{
    const char *const argv[] = {"sh", "-c", command, NULL};
    Cri__ExecSyncResponse *answer = NULL;
    int rc = r->runtime->ops->exec_sync(r->runtime, container, argv, COMMAND_MAX_S, &answer, err);
    if (!rc && answer->exit_code) /* what it has printed is not for all who may read the Node */
        rc = err_set(err, ERR_INVALID, "it exited with status %d", answer->exit_code);
    cri_free(answer);
    return rc;
}

/* False: the pod has no command, or one that failed, so it is to be frozen. */
static bool prepares_itself(struct round *r, const json_t *pod)
{
    json_auto_t *commands = backup_commands(pod);
    const char *container;
    json_t *command;
    struct err err;
    json_object_foreach(commands, container, command)
    {
        if (!run_command(r, container, json_or_empty_(command), &err))
            continue;
        err_wrap(&err, BACKUP_COMMAND " of pod %s/%s", kube_namespace(pod), kube_name(pod));
        round_failed(r, &err);
        return false;
    }
    return json_object_size(commands);
}

/* Sets the volume's members of indexes and copies. A folder that is not there yet has none. */
static int copy_volume(struct chunks *to, const json_t *volume, json_t *indexes, json_t *copies,
                       struct err *err)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    const char *name = kube_name(volume);
    mem_auto char *path = realpath(local_volume_path(volume), NULL);
    if (!path)
        return errno == ENOENT ? 0 : err_set_errno(err, "volume %s", name);
    json_t *index = json_incref(json_object_get(indexes, name)), *copy;
    int rc = copy_folder(to, path, &index, &copy, err);
    json_object_set_new(indexes, name, index);
    if (rc)
        return err_wrap(err, "volume %s", name);
    json_set_int(copy, "time", clock_wall_us());
    json_object_set_new(
        copy, "claim",
        json_sprintf("%s/%s", json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name")));
    json_object_set_new(copies, name, copy);
    return 0;
}

static int copy_all(struct chunks *to, const json_t *volumes, json_t *indexes, json_t *copies,
                    struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(volumes); i++)
        rc = copy_volume(to, json_array_get(volumes, i), indexes, copies, err);
    return rc;
}

static int copy_frozen(struct round *r, const json_t *volumes, const json_t *pods, json_t *indexes,
                       json_t *copies, struct err *err)
{
    spool_auto struct spool spool = {.dir = r->setup->data_dir};
    struct repository vault = *r->chunks.vault;
    vault.on_access = NULL; /* it may wait for another node */
    struct chunks to = {&vault, r->chunks.stored, &spool, clock_mono_us() + FROZEN_MAX_S * INT64_C(1000000)};
    json_t *held;
    int rc = pod_freeze(r->setup->data_dir, pods, &held, err) ?: copy_all(&to, volumes, indexes, copies, err);
    pod_thaw(r->setup->data_dir, held);
    if (rc == ERR_TIMEOUT && !r->final)
        return err_wrap(err, "a pod is frozen for %d s at most, so this one needs a " BACKUP_COMMAND,
                        FROZEN_MAX_S);
    return rc ? rc : chunks_unspool(&r->chunks, &spool, err);
}

/* Those that are as they were keep their time. Returns whether there are others. */
static bool find_changes(const json_t *before, json_t *copies)
{
    bool changed = false;
    const char *name;
    json_t *copy;
    json_object_foreach(copies, name, copy)
    {
        if (json_equal(json_at(copy, "pack"), json_at(before, name, "pack")))
            json_object_set(copy, "time", json_at(before, name, "time"));
        else
            changed = true;
    }
    return changed;
}

static int list_pods(struct round *r, json_t **pods, struct err *err)
{
    mem_auto char *here = mem_printf("spec.nodeName=%s", r->setup->node_name);
    if (round_hold_node(r, err))
        return err->code;
    int rc = client_list(r->setup->client, &kube_pods, NULL, NULL, here, pods, err);
    round_release_node(r);
    return rc;
}

static int list_volumes(struct round *r, json_t **node, json_t **volumes, struct err *err)
{
    const struct backup_setup *s = r->setup;
    if (round_hold_node(r, err))
        return err->code;
    int rc = client_get(s->client, &kube_nodes, NULL, s->node_name, node, err)
                 ?: client_list(s->client, &persistent_volumes, NULL, NULL, NULL, volumes, err);
    round_release_node(r);
    return rc;
}

/* Asked anew: a copy may take hours, and pods come and go. prepared has uids as its members. */
static int find_writers(struct round *r, const json_t *volumes, const json_t *prepared, json_t *writers,
                        struct err *err)
{
    json_auto_t *pods = NULL;
    json_t *pod, *volume;
    size_t i, k;
    int rc = list_pods(r, &pods, err);
    json_array_foreach(pods, i, pod)
    {
        bool uses = false;
        json_array_foreach(volumes, k, volume) uses |= backup_pod_uses(pod, volume);
        if (uses && !json_at(prepared, kube_uid(pod)))
            json_array_append(writers, pod);
    }
    return rc;
}

/* The index of the last copy, without the files that have to be read again; NULL: there is none. */
static json_t *load_index(struct round *r, const json_t *last)
{
    json_t *index = NULL, *file;
    const char *stamp;
    struct err err;
    void *next;
    if (last)
        copy_folder_index(r->chunks.vault, last, &index, &err);
    json_object_foreach_safe(index, next, stamp, file)
    {
        if (!round_may_reuse(r, json_or_empty_(file)))
            json_object_del(index, stamp);
    }
    return index;
}

/* In a shutdown, the status of the pods may still name containers that have exited. */
static bool is_unmounted(const json_t *volumes)
{
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (kept_directory_is_mounted(local_volume_path(json_array_get(volumes, i))))
            return false;
    return true;
}

static int copy_group(struct round *r, const json_t *group, json_t *copies, struct err *err)
{
    const json_t *volumes = json_at(group, "volumes"), *before = json_at(r->point, "volumes");
    json_auto_t *indexes = json_object(), *prepared = json_object(), *writers = json_array();
    json_t *each;
    size_t i;
    json_array_foreach(json_at(group, "pods"), i, each)
    {
        if (!r->final && prepares_itself(r, each))
            json_object_set_new(prepared, kube_uid(each), json_true());
    }
    json_array_foreach(volumes, i, each)
    {
        if (size_limit_open(each, err))
            return err_wrap(err, "volume %s", kube_name(each));
        json_object_set_new(indexes, kube_name(each), load_index(r, json_at(before, kube_name(each))));
    }
    int rc = copy_all(&r->chunks, volumes, indexes, copies, err);
    if (rc || !find_changes(before, copies) || (r->final && is_unmounted(volumes)))
        return rc;
    rc = find_writers(r, volumes, prepared, writers, err);
    bool all_prepared = json_object_size(prepared) == json_array_size(json_at(group, "pods"));
    if (rc || (all_prepared && !json_array_size(writers)))
        return rc;
    return copy_frozen(r, volumes, writers, indexes, copies, err);
}

void round_copy_volumes(struct round *r, const json_t *volumes, const json_t *node)
{
    json_auto_t *pods = NULL;
    struct err err;
    if (list_pods(r, &pods, &err)) {
        round_failed_for_all(r, &err);
        return;
    }
    json_auto_t *groups = backup_groups(volumes, pods, node), *all = json_object();
    const json_t *group, *volume;
    size_t i, k;
    json_array_foreach(groups, i, group)
    {
        json_auto_t *copies = json_object();
        json_array_foreach(json_at(group, "volumes"), k, volume)
            json_object_set(all, kube_name(volume), json_at(r->point, "volumes", kube_name(volume)));
        int rc = copy_group(r, group, copies, &err);
        if (rc)
            round_failed(r, &err);
        else
            json_object_update(all, copies);
        json_array_foreach(json_at(group, "volumes"), k, volume)
        {
            if (rc || !json_at(copies, kube_name(volume)))
                json_object_set_new(r->problems, kube_name(volume),
                                    catalog_text(rc ? err.message : "its directory does not exist"));
        }
    }
    json_object_set(r->point, "volumes", all);
}

void round_volumes(struct round *r)
{
    json_auto_t *node = NULL, *volumes = NULL;
    struct err err;
    if (list_volumes(r, &node, &volumes, &err))
        round_failed_for_all(r, &err);
    else
        round_copy_volumes(r, volumes, node);
}

void round_folders(struct round *r)
{
    json_t *all = json_object_ensure(r->point, "folders");
    for (const char *const *name = point_folders; *name; name++) {
        mem_auto char *named = mem_printf("%s/%s", r->setup->data_dir, *name), *path = realpath(named, NULL);
        json_auto_t *index = NULL, *copy = NULL;
        struct err err;
        if (!path)
            json_object_del(all, *name);
        else if (copy_folder(&r->chunks, path, &index, &copy, &err))
            round_failed(r, &err);
        else
            json_object_set(all, *name, copy);
    }
}
