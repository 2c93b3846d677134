/* See local_volumes.h. Its keys are "namespace/name" of claims and "name" of volumes. */
#include "volume/local/local_volumes.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/claim_refusals.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "reconcile/reconciler.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/cow/cow_monitor.h"
#include "volume/local/foreign_volume.h"
#include "volume/local/image_health.h"
#include "volume/local/image_mounts.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/nested_data.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"
#include "volume/local/storage_disk.h"
#include "volume/local/volume_fill.h"
#include "volume/local/volume_fit.h"
#include "volume/trash/trash.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* After a failure: a pod that ends still has the volume for a moment. */
#define RETRY_MIN_US INT64_C(100000)
#define RETRY_MAX_US INT64_C(30000000)

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};

struct local_volumes {
    struct client *client;
    struct event_recorder *events;
    char *data_dir, *root, *path, *node;
    struct local_volumes_copies copies;
    struct trash *trash;
    uint32_t (*level)(void *arg);
    void *level_arg;
    int (*check_host)(const json_t *volume, struct err *err);
    struct volume_fit *fit;
    struct nested_data *nested;
    struct cow_monitor *monitor;
    struct reconciler *reconciler;
    atomic_bool has_all_volumes; /* the watch has synced */
};

static void on_claim(void *arg, enum client_event event, const json_t *claim)
{
    struct local_volumes *l = arg;
    if (event != CLIENT_SYNCED && event != CLIENT_DELETED &&
        (local_volume_wanted(claim, l->node) || local_volume_refused(claim, l->node) ||
         local_volume_outgrown(claim)))
        reconciler_add_object(l->reconciler, claim);
}

static bool is_absent(const char *path)
{
    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

/* Whatever it is bound to: who has it is looked at then. */
static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct local_volumes *l = arg;
    mem_auto char *image = local_volume_is_here(volume, l->node) ? image_health_file(volume) : NULL;
    bool needs_setup =
        local_volume_is_here(volume, l->node) &&
        (kube_annotation(volume, STORAGE_LIMITED_BY) || kube_annotation(volume, TRASH_RESTORED_FROM) ||
         image || is_absent(local_volume_path(volume)));
    if (event == CLIENT_ADDED && local_volume_is_here(volume, l->node)) {
        mem_auto char *parent = local_volume_parent(volume);
        storage_disk_note(l->data_dir, parent, !is_absent(local_volume_path(volume)));
    }
    if (event == CLIENT_SYNCED) {
        l->has_all_volumes = true;
    } else {
        cow_monitor_note(l->monitor, volume, event == CLIENT_DELETED ? NULL : image);
        volume_fit_note(l->fit, volume, event != CLIENT_DELETED && local_volume_is_here(volume, l->node));
        nested_data_note(l->nested, volume,
                         event != CLIENT_DELETED && !strcmp(local_volume_node(volume), l->node));
    }
    if (event != CLIENT_SYNCED && event != CLIENT_DELETED &&
        (needs_setup || local_volume_end(volume, NULL, l->node) != LOCAL_VOLUME_STAYS))
        reconciler_add_object(l->reconciler, volume);
    if (l->copies.on_volume)
        l->copies.on_volume(l->copies.arg, event, volume);
}

/* ---- making ---- */

static void tell_failure(struct local_volumes *l, const json_t *claim, const struct err *err)
{
    event_record_kind(l->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "ProvisioningFailed",
                      "failed to provision volume with StorageClass \"%s\": %s", storage_class(claim),
                      err->message);
}

/* Of a new volume: who deleted the claim meanwhile did not know of it, and nobody else would remove it. */
static int check_claim(struct local_volumes *l, const json_t *claim, const json_t *volume, struct err *err)
{
    json_auto_t *now = NULL;
    merge_gate_await(l->client, GATE_LOCAL, reconciler_stopping(l->reconciler));
    int rc = client_get(l->client, &claims, kube_namespace(claim), kube_name(claim), &now, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    bool has_one = *json_str_or_empty(now, "spec", "volumeName");
    if (!strcmp(kube_uid(now), kube_uid(claim)) && (has_one || !kube_deleting(now)))
        return 0;
    mem_auto char *dir = realpath(local_volume_path(volume), NULL);
    if (!dir ||
        !cow_remove_if_empty(kube_annotation(volume, STORAGE_LIMITED_BY) ? dir : local_volume_path(volume)))
        return 0; /* what has contents is not new */
    path_link_remove(volume);
    rc = client_delete(l->client, &volumes, NULL, kube_name(volume), NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Who has deleted the claim meanwhile did not know of the volume. */
static int check_still_wanted(struct local_volumes *l, const json_t *claim, struct err *err)
{
    json_auto_t *now = NULL;
    int rc = client_get(l->client, &claims, kube_namespace(claim), kube_name(claim), &now, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    return !strcmp(kube_uid(now), kube_uid(claim)) && !kube_deleting(now)
               ? 0
               : err_set(err, ERR_CONFLICT, "the claim has been deleted");
}

/* A complete directory is not written to: its volume may only be away for a merge. */
static int make_filled(struct local_volumes *l, const json_t *claim, const json_t *class, json_t *volume,
                       struct err *err)
{
    if (!l->copies.fill)
        return err_set(err, ERR_INVALID, "this node has no snapshots");
    if (volume_fill_is_complete(volume))
        return size_limit_make(volume, local_volume_limit(class), err);
    int rc = volume_fill_begin(l->data_dir, volume, local_volume_limit(class), err);
    rc = rc ?: l->copies.fill(l->copies.arg, claim, local_volume_path(volume), err);
    rc = rc ?: check_still_wanted(l, claim, err);
    if (!rc)
        return volume_fill_end(l->data_dir, volume, err);
    volume_fill_discard(l->data_dir, kube_namespace(claim), kube_name(claim), &(struct err){0});
    return rc;
}

/* The next claim may come before the watch has told of this volume. */
static int create(struct local_volumes *l, const json_t *volume, struct err *err)
{
    volume_fit_note(l->fit, volume, true);
    int rc = client_create(l->client, &volumes, NULL, volume, NULL, err);
    if (rc && rc != ERR_EXISTS)
        volume_fit_note(l->fit, volume, false);
    return rc;
}

static void report_unmet_parameters(struct local_volumes *l, const json_t *claim, const json_t *class,
                                    const json_t *volume)
{
    if (!kube_annotation(volume, STORAGE_LIMITED_BY) && !storage_is_shared(volume) &&
        strcmp(local_volume_limit(class), LOCAL_LIMIT_IF_POSSIBLE) == 0)
        event_record_kind(
            l->events, "v1", "PersistentVolumeClaim", claim, EVENT_NORMAL, "SizeNotEnforced",
            "The size of the claim is not enforced: the file system on node %s has no quotas. A StorageClass "
            "with the parameter sizeLimit: Always enforces sizes on any file system",
            l->node);
    const char *why = local_volume_wants_cow(volume) ? cow_why_no_snapshots(local_volume_path(volume)) : NULL;
    if (why)
        event_record_kind(l->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "NotCopyOnWrite",
                          "The pods are frozen while the volume is copied on node %s. %s", l->node, why);
    if (json_array_size(json_at(class, "mountOptions")))
        event_record_kind(
            l->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "MountOptionsIgnored",
            "The mountOptions of the StorageClass %s have no effect with a built-in provisioner",
            kube_name(class));
}

/* The directory comes first: a volume always leads to one. Whoever runs in the pod may write to it. */
static int make(struct local_volumes *l, const json_t *claim, const json_t *class, json_t *volume,
                struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    disk_reserve_reclaim(parent);
    int rc = storage_disk_check(l->data_dir, parent, err) ?: path_link_make(volume, err);
    if (!rc)
        rc = storage_snapshot_of(claim) ? make_filled(l, claim, class, volume, err)
                                        : size_limit_make(volume, local_volume_limit(class), err);
    if (!rc)
        rc = create(l, volume, err);
    if (rc == ERR_EXISTS)
        return 0;
    if (rc) {
        tell_failure(l, claim, err);
        return rc;
    }
    event_record_kind(l->events, "v1", "PersistentVolumeClaim", claim, EVENT_NORMAL, "ProvisioningSucceeded",
                      "Successfully provisioned volume %s", kube_name(volume));
    report_unmet_parameters(l, claim, class, volume);
    return check_claim(l, claim, volume, err);
}

/* ---- claims that do not fit ---- */

/* This alone decides on a refusal and on its withdrawal, so that the two do not alternate. */
static int check_node(struct local_volumes *l, const json_t *class, const json_t *volume, struct err *err)
{
    bool needs_programs = storage_is_mirrored(volume) || storage_is_shared(volume);
    int rc = needs_programs && l->check_host ? l->check_host(volume, err) : 0;
    mem_auto char *parent = local_volume_parent(volume);
    rc = rc ?: storage_disk_check(l->data_dir, parent, err) ?: volume_fit_check(l->fit, volume, class, err);
    return rc ? err_wrap(err, "node %s", l->node) : 0;
}

/* Takes the patch. */
static int patch_claim(struct local_volumes *l, const json_t *claim, json_t *patch, struct err *err)
{
    int rc = client_patch(l->client, &claims, NULL, kube_namespace(claim), kube_name(claim),
                          CLIENT_PATCH_MERGE, patch, NULL, err);
    json_decref(patch);
    return rc;
}

/* A scheduler of 0.11.0 selects this node again, which then keeps the claim. */
static void refuse(struct local_volumes *l, const json_t *claim)
{
    if (!claim_is_refused_by(claim, l->node))
        patch_claim(l, claim, claim_refusal_patch(claim, l->node), &(struct err){0});
}

/* Each failure is retried, which is how the node finds out that the volume fits after all. */
static int reconsider(struct local_volumes *l, const json_t *claim, const json_t *class, const json_t *volume,
                      struct err *err)
{
    if (!check_node(l, class, volume, err))
        return patch_claim(l, claim, claim_withdrawal_patch(claim, l->node), err);
    tell_failure(l, claim, err);
    return err->code;
}

/* Only the attempt shows whether a size limit needs an image. */
static int make_or_refuse(struct local_volumes *l, const json_t *claim, const json_t *class, json_t *volume,
                          struct err *err)
{
    json_auto_t *made = NULL;
    int rc = client_get(l->client, &volumes, NULL, kube_name(volume), &made, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    if (!strcmp(local_volume_limit(class), LOCAL_LIMIT_ALWAYS) && !storage_is_shared(volume)) {
        rc = make(l, claim, class, volume, err);
        if (rc && check_node(l, class, volume, &(struct err){0}))
            refuse(l, claim);
        return rc;
    }
    if (!check_node(l, class, volume, err))
        return make(l, claim, class, volume, err);
    tell_failure(l, claim, err);
    refuse(l, claim);
    return err->code;
}

/* ---- a claim ---- */

/* The binder tells the claim once the volume says so. */
static int grow(struct local_volumes *l, const json_t *claim, struct err *err)
{
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    const json_t *wanted = json_at(claim, "spec", "resources", "requests");
    json_auto_t *volume = NULL;
    int rc = client_get(l->client, &volumes, NULL, name, &volume, err);
    if (rc || !local_volume_grows(volume, claim, l->node))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    rc = size_limit_grow(volume, storage_size(wanted), err);
    if (rc) {
        event_record_kind(l->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING,
                          "VolumeResizeFailed", "%s", err->message);
        return rc;
    }
    json_auto_t *patch =
        json_pack("{s{s{sO}}}", "spec", "capacity", "storage", json_object_get(wanted, "storage"));
    return client_patch(l->client, &volumes, NULL, NULL, name, CLIENT_PATCH_MERGE, patch, NULL, err);
}

static int provision(struct local_volumes *l, const char *namespace, const char *name, struct err *err)
{
    json_auto_t *claim = NULL, *class = NULL;
    int rc = client_get(l->client, &claims, namespace, name, &claim, err);
    if (volume_fill_discard(l->data_dir, namespace, name, err)) { /* of an earlier attempt */
        if (claim)
            tell_failure(l, claim, err);
        return err->code;
    }
    if (*json_str_or_empty(claim, "spec", "volumeName"))
        return grow(l, claim, err);
    bool is_refused = local_volume_refused(claim, l->node);
    if (rc || !(is_refused || local_volume_wanted(claim, l->node)))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    rc = client_get(l->client, &classes, NULL, storage_class(claim), &class, err);
    if (rc)
        return rc;
    bool at_path = l->path && !storage_replicates(json_str_or_empty(class, "provisioner"));
    if (at_path && access(l->path, F_OK) != 0 && volume_make_dirs(l->path, 0700, err)) {
        tell_failure(l, claim, err);
        return err->code;
    }
    json_auto_t *volume = local_volume_new(claim, class, at_path ? l->path : l->root, l->node, err);
    if (volume && !local_volume_fit_level(volume, class, l->level ? l->level(l->level_arg) : 0, err))
        return is_refused ? reconsider(l, claim, class, volume, err)
                          : make_or_refuse(l, claim, class, volume, err);
    tell_failure(l, claim, err);
    /* An invalid claim waits for its user to change something. A conversion ends only by repeated failures.
     */
    return volume || kube_annotation(claim, REBIND_CONVERTS) ? err->code : 0;
}

/* ---- removing ---- */

/* The directory is renamed first, so that what a crash leaves of it cannot get into the trash as the volume's
 * data. */
static int delete_data(const json_t *volume, struct err *err)
{
    const char *path = local_volume_path(volume);
    mem_auto char *parent = local_volume_parent(volume),
                  *rest = mem_printf("%s/%s.deleting", parent, kube_name(volume));
    if (is_absent(path) && is_absent(rest))
        return 0;
    if (size_limit_end(volume, err))
        return err->code;
    if (rename(path, rest) == 0)
        flow_sync(parent);
    if (tree_remove(rest) != 0 || tree_remove(path) != 0)
        return err_set_errno(err, "remove %s", path);
    path_link_remove(volume);
    log_info("storage", "removed the data of volume %s", kube_name(volume));
    return 0;
}

/* The volume may have been retained since it was read, after which nothing holds it. */
static int check_removable(void *arg, const json_t *volume, struct err *err)
{
    struct local_volumes *l = arg;
    const char *path = local_volume_path(volume);
    json_auto_t *now = NULL;
    if (l->copies.holds && l->copies.holds(l->copies.arg, kube_name(volume)))
        return err_set(err, ERR_CONFLICT, "its deletion may come from another side of a partition");
    if (!local_volume_has_own_directory(volume))
        return err_set(err, ERR_INVALID, "%s is not a directory of this volume", path);
    mem_auto char *parent = local_volume_parent(volume);
    if (is_absent(path) && storage_disk_check(l->data_dir, parent, err))
        return err->code;
    if (!is_absent(path) && (foreign_volume_check(volume, err) || nested_data_check(l->nested, volume, err)))
        return err->code;
    if (!is_absent(path) && (l->copies.is_in_use ? l->copies.is_in_use(l->copies.arg, volume)
                                                 : claim_volume_used(l->data_dir, path)))
        return err_set(err, ERR_CONFLICT, "%s is still used by a pod", path);
    if (!merge_gate_is_open(l->client, GATE_DESTROY, GATE_ALL))
        return err_set(err, ERR_CONFLICT, "the servers have not finished a merge");
    int rc = client_get(l->client, &volumes, NULL, kube_name(volume), &now, err);
    return rc || json_equal(now, volume) ? rc : err_set(err, ERR_CONFLICT, "the volume has changed");
}

static int remove_data(struct local_volumes *l, const json_t *volume, struct err *err)
{
    const struct trash_caller caller = {reconciler_stopping(l->reconciler), check_removable, l};
    if ((l->trash && trash_offer(l->trash, volume, &caller, err)) || delete_data(volume, err))
        return err->code;
    image_mounts_remove(l->data_dir, volume);
    return 0;
}

static int keep_data(struct local_volumes *l, const json_t *volume, struct err *err)
{
    int rc = l->trash ? trash_return_data(l->trash, volume, err) : 0;
    rc = image_mounts_add(l->data_dir, volume, err) ?: rc;
    mem_auto char *image = image_health_file(volume);
    if (image)
        cow_monitor_wake(l->monitor);
    int64_t capacity = storage_size(json_at(volume, "spec", "capacity"));
    if (!rc && cow_is_smaller(local_volume_path(volume), capacity)) /* after a swap */
        rc = cow_grow(local_volume_path(volume), capacity, err);
    return rc;
}

static int let_go(struct local_volumes *l, json_t *volume, struct err *err)
{
    json_t *finalizers = json_at(volume, "metadata", "finalizers");
    if (local_volume_has_own_directory(volume))
        kept_note_remove(local_volume_path(volume)); /* or data that is to stay would become a volume again */
    for (size_t i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), STORAGE_DATA_FINALIZER))
            json_array_remove(finalizers, i);
    return client_update(l->client, &volumes, NULL, volume, NULL, err);
}

static int find_claim(struct local_volumes *l, const json_t *volume, json_t **claim, struct err *err)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    int rc = ref ? client_get(l->client, &claims, json_str_or_empty(ref, "namespace"),
                              json_str_or_empty(ref, "name"), claim, err)
                 : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A volume that is not being deleted yet comes again once it is. */
static int reconcile_volume(struct local_volumes *l, const char *name, struct err *err)
{
    json_auto_t *volume = NULL, *claim = NULL;
    int rc = client_get(l->client, &volumes, NULL, name, &volume, err);
    if (!rc)
        rc = find_claim(l, volume, &claim, err);
    enum local_volume_end due = rc ? LOCAL_VOLUME_STAYS : local_volume_end(volume, claim, l->node);
    if (!rc && due == LOCAL_VOLUME_STAYS && local_volume_is_here(volume, l->node))
        return keep_data(l, volume, err);
    if (due != LOCAL_VOLUME_STAYS && cow_is_replica(local_volume_path(volume)))
        return err_set(err, ERR_CONFLICT, "it is still mirrored"); /* see mirror/mirror_lifecycle.c */
    if (!rc && due == LOCAL_VOLUME_REMOVE)
        rc = check_removable(l, volume, err) ?: remove_data(l, volume, err);
    if (rc && due == LOCAL_VOLUME_REMOVE && rc != ERR_CONFLICT)
        event_record_kind(l->events, "v1", "PersistentVolume", volume, EVENT_WARNING, "VolumeFailedDelete",
                          "%s", err->message);
    if (!rc && due != LOCAL_VOLUME_STAYS)
        rc = kube_deleting(volume) ? let_go(l, volume, err)
                                   : client_delete(l->client, &volumes, NULL, name, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* What a new volume may take, and what is inside a released one, depends on all other volumes. */
static enum reconcile_turn turn(void *arg, const char *key)
{
    struct local_volumes *l = arg;
    (void)key;
    return l->has_all_volumes ? RECONCILE_NOW : RECONCILE_LATER;
}

static int sync_key(void *l, const char *key, int64_t *again_us, struct err *err)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    (void)again_us;
    kube_key_split(parts, &namespace, &name);
    return *namespace ? provision(l, namespace, name, err) : reconcile_volume(l, name, err);
}

struct local_volumes *local_volumes_start(const struct local_volumes_options *options)
{
    static const struct reconcile_source sources[] = {
        {&claims, .fn = on_claim}, {&volumes, .fn = on_volume}, {0}};
    struct local_volumes *l = mem_zalloc(sizeof(*l));
    l->client = options->client;
    l->events = event_recorder_new(l->client, STORAGE_LOCAL, options->node_name);
    l->data_dir = mem_strdup(options->data_dir);
    l->root = mem_printf("%s/storage", options->data_dir);
    l->path = mem_strdup(options->path);
    l->node = mem_strdup(options->node_name);
    l->copies = options->copies;
    l->trash = options->trash;
    l->level = options->level;
    l->level_arg = options->level_arg;
    l->check_host = options->check_host;
    l->fit = volume_fit_new(options->replica_space);
    l->nested = nested_data_new(options->backup);
    l->monitor = cow_monitor_new(l->data_dir, l->events);
    storage_disk_note(l->data_dir, l->root, false); /* the first volume may come with a failover */
    l->reconciler = reconciler_new(&(struct reconciler_options){
        "local-volumes", l->client, .arg = l, .sync = sync_key, .turn = turn, .gate = GATE_LOCAL,
        .backoff_min_us = RETRY_MIN_US, .backoff_max_us = RETRY_MAX_US, .resident = true});
    reconciler_watch(l->reconciler, sources);
    json_auto_t *interrupted = volume_fill_claims(l->data_dir);
    for (size_t i = 0; i < json_array_size(interrupted); i++)
        reconciler_add(l->reconciler, json_string_value(json_array_get(interrupted, i)));
    return l;
}

void local_volumes_stop(struct local_volumes *l)
{
    if (!l)
        return;
    reconciler_free(l->reconciler);
    cow_monitor_free(l->monitor);
    volume_fit_free(l->fit);
    nested_data_free(l->nested);
    event_recorder_free(l->events);
    free(l->data_dir);
    free(l->root);
    free(l->path);
    free(l->node);
    free(l);
}
