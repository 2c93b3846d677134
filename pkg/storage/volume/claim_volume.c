/* See claim_volume.h. */
#include "volume/claim_volume.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "pack/pack.h"
#include "volume/cow/cow.h"
#include "volume/csi/csi.h"
#include "volume/drivers/device_volume.h"
#include "volume/drivers/flex_volume.h"
#include "volume/drivers/nfs_volume.h"
#include "volume/drivers/scsi_volume.h"
#include "volume/fs_group.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"
#include "volume/local/unrestored.h"
#include "volume/projection.h"
#include "volume/selinux.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define POLL_US 1000000

const struct client_resource claim_volume_claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

/* ---- which volume ---- */

/* had: the pod has had the volume before, and keeps the claim from going. */
static int read_claim(const struct volume_context *context, const json_t *volume, bool had, json_t **claim,
                      struct err *err)
{
    bool own;
    const json_t *pod = context->fields->pod;
    mem_auto char *name = storage_pod_claim(pod, volume, &own);
    int rc = client_get(context->client, &claim_volume_claims, kube_namespace(pod), name, claim, err);
    if (rc)
        return rc;
    if (own && !kube_controlled_by(*claim, kube_uid(pod)))
        return err_set(err, ERR_INVALID, "PVC %s/%s was not created for pod %s/%s (pod is not owner)",
                       kube_namespace(pod), name, kube_namespace(pod), kube_name(pod));
    if (kube_deleting(*claim) && !had)
        return err_set(err, ERR_INVALID, "can't start pod because PVC %s/%s is being deleted",
                       kube_namespace(pod), name);
    return 0;
}

/* Of two claims that name one volume, it has one. */
static int read_volume(const struct volume_context *context, const json_t *claim, json_t **volume,
                       struct err *err)
{
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (!*name || !kube_annotation(claim, STORAGE_BOUND))
        return err_set(err, ERR_INVALID, "PVC %s/%s is not bound", kube_namespace(claim), kube_name(claim));
    int rc = client_get(context->client, &volumes, NULL, name, volume, err);
    if (!rc && strcmp(json_str_or_empty(*volume, "spec", "claimRef", "uid"), kube_uid(claim)) != 0)
        rc = err_set(err, ERR_INVALID, "PV \"%s\" is not bound to PVC %s/%s", name, kube_namespace(claim),
                     kube_name(claim));
    return rc;
}

static bool is_remote(const struct volume_context *context, const json_t *volume)
{
    return storage_is_shared(volume) && !local_volume_is_here(volume, context->node);
}

/* A pod that names its node itself may be on the wrong one. */
static int check_node(const struct volume_context *context, const json_t *volume, struct err *err)
{
    const json_t *terms = json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms");
    const char *name = context->node;
    json_auto_t *node = NULL;
    int rc = terms ? client_get(context->client, &kube_nodes, NULL, name, &node, err) : 0;
    size_t i;
    json_t *term;
    json_array_foreach(terms, i, term)
    {
        if (!rc && placement_term_matches(term, name, json_at(node, "metadata", "labels")))
            return 0;
    }
    return rc || !terms ? rc
                        : err_set(err, ERR_INVALID, "node affinity of PV \"%s\" does not match this node",
                                  kube_name(volume));
}

/* ---- where it lies ---- */

int claim_volume_set_group(const json_t *pod, const char *path, struct err *err)
{
    const json_t *security = json_at(pod, "spec", "securityContext");
    int64_t group = json_int_or(-1, security, "fsGroup");
    bool if_needed = !strcmp(json_str_or_empty(security, "fsGroupChangePolicy"), "OnRootMismatch");
    return group < 0 ? 0 : fs_group_set(path, (gid_t)group, if_needed, err);
}

bool claim_volume_is_device(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISBLK(st.st_mode);
}

bool claim_volume_is_read_only(const char *path)
{
    struct statvfs fs;
    return statvfs(path, &fs) == 0 && fs.f_flag & ST_RDONLY && mounts_has(path);
}

/* A volume gets a new directory when it returns from the trash, so an older image of the disk has another.
 * The caller's; NULL: there is none. */
static char *earlier_directory(const json_t *volume)
{
    mem_auto char *parent = local_volume_parent(volume), *prefix = mem_printf("%s_", kube_name(volume));
    DIR *dir = local_volume_has_own_directory(volume) ? opendir(parent) : NULL;
    char *found = NULL;
    for (const struct dirent *entry; dir && !found && (entry = readdir(dir));)
        if (entry->d_type == DT_DIR && !strncmp(entry->d_name, prefix, strlen(prefix)) &&
            !strstr(entry->d_name, LOCAL_CONVERTING))
            found = mem_printf("%s/%s", parent, entry->d_name);
    if (dir)
        closedir(dir);
    return found;
}

static int missing(const json_t *volume, const char *path, struct err *err)
{
    mem_auto char *earlier = storage_is_replicated(volume) ? NULL : earlier_directory(volume);
    if (earlier)
        return err_set(
            err, ERR_INVALID,
            "path \"%s\" does not exist, but the disk has older data of this volume. To continue with that, "
            "rename \"%s\" to this path. Or delete the claim, and restore it from a backup",
            path, earlier);
    return err_set(err, ERR_INVALID,
                   "path \"%s\" does not exist: mount its disk. If the data is lost%s, delete the claim, and "
                   "then restore it from a backup or create it again",
                   path, storage_is_replicated(volume) ? " and no other node has a replica" : "");
}

static int open_local(const json_t *volume, const char *path, struct stat *st, struct err *err)
{
    if (storage_is_mirrored(volume) && !cow_is_replica(path))
        return err_set(err, ERR_UNAVAILABLE, "PV \"%s\" is not mirrored yet", kube_name(volume));
    if (lstat(path, st) == 0 && size_limit_open(volume, err))
        return err->code;
    if (stat(path, st) != 0)
        return missing(volume, path, err);
    if (kept_volume_is_stale(volume))
        return err_set(err, ERR_UNAVAILABLE,
                       "PV \"%s\": %s is older than the volume's copies, and is being restored",
                       kube_name(volume), path);
    return 0;
}

static int open_for_pod(const struct volume_context *context, const struct volume_origin *source,
                        const char *path, struct stat *st, struct err *err)
{
    if (open_local(source->volume, path, st, err))
        return err->code;
    mem_auto char *attributes = mem_printf("%s/" PACK_UNRESTORED_ATTRIBUTES, path);
    if (context->events && faccessat(AT_FDCWD, attributes, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        event_record(context->events, context->fields->pod, EVENT_WARNING, "AttributesNotRestored",
                     "Some extended attributes in the claim %s were too large for a node's file system. They "
                     "are in its file " PACK_UNRESTORED_ATTRIBUTES
                     ": apply that with `setfattr --restore` on XFS, or delete it",
                     kube_name(source->claim));
    return 0;
}

static int setup_local(const struct volume_context *context, const struct volume_origin *source,
                       const char *path, struct err *err)
{
    bool block = !strcmp(json_str_or_empty(source->volume, "spec", "volumeMode"), "Block");
    struct stat st = {0};
    if (open_for_pod(context, source, path, &st, err))
        return err->code;
    if (block ? !S_ISBLK(st.st_mode) : !S_ISDIR(st.st_mode))
        return err_set(err, ERR_INVALID, "PV \"%s\": %s is not a %s", kube_name(source->volume), path,
                       block ? "block device" : "directory");
    if (block || json_bool_at(source->entry, "persistentVolumeClaim", "readOnly"))
        return 0;
    return claim_volume_set_group(context->fields->pod, path, err);
}

static int setup_device(const struct volume_context *context, const struct volume_origin *source, char **path,
                        struct err *err)
{
    bool read_only = json_bool_at(source->entry, "persistentVolumeClaim", "readOnly");
    *path = mem_printf("%s/devices/%s", context->pod_dir, json_str_or_empty(source->entry, "name"));
    if (mounts_has(*path))
        return 0;
    const json_t *spec = json_object_get(source->volume, "spec");
    json_auto_t *options = storage_mount_options(source->volume);
    const struct device_volume volume = {.device = json_str_or_empty(spec, "local", "path"),
                                         .fs_type = json_str_or_empty(spec, "local", "fsType"),
                                         .options = options,
                                         .writes = !read_only};
    int rc = device_volume_mount(&volume, *path, context->cancel_fd, err);
    if (rc || read_only)
        return rc;
    rc = claim_volume_set_group(context->fields->pod, *path, err);
    if (rc) /* what is mounted counts as ready */
        umount2(*path, MNT_DETACH);
    return rc;
}

/* *path is the caller's. */
static int setup_source(const struct volume_context *context, const struct volume_origin *source, char **path,
                        struct err *err)
{
    const json_t *holder = source->volume ? json_object_get(source->volume, "spec") : source->entry;
    const char *local = json_str(holder, "local", "path"), *host = json_str(holder, "hostPath", "path");
    if (json_object_get(holder, "csi"))
        return csi_setup(context, source, path, err);
    if (json_object_get(holder, "nfs")) {
        json_auto_t *options = storage_mount_options(source->volume);
        return nfs_volume_setup(context, json_str_or_empty(source->entry, "name"), holder, options, path,
                                err);
    }
    if (json_object_get(holder, "iscsi") || json_object_get(holder, "fc"))
        return scsi_volume_setup(context, source, path, err);
    if (json_object_get(holder, "flexVolume"))
        return flex_volume_setup(context, source, path, err);
    if (local && claim_volume_is_device(local) &&
        strcmp(json_str_or_empty(holder, "volumeMode"), "Block") != 0)
        return setup_device(context, source, path, err);
    *path = mem_strdup(local ? local : host ? host : "");
    if (source->volume && **path && unrestored_check(*path, err))
        return err_wrap(err, "PV \"%s\"", kube_name(source->volume));
    if (local)
        return setup_local(context, source, local, err);
    /* The provisioner has made the directory, so whatever the type says, a new one would lack the data. */
    if (host && storage_is_built_in(kube_annotation(source->volume, STORAGE_MADE_BY)))
        return open_for_pod(context, source, host, &(struct stat){0}, err);
    if (host)
        return size_limit_open(source->volume, err) ?: volume_setup_host_path(holder, host, err);
    return err_set(err, ERR_INVALID, "PV \"%s\": this kind of volume is not supported",
                   kube_name(source->volume));
}

static int make_link(const char *link, const char *path, struct err *err)
{
    mem_auto char *dir = mem_strndup(link, (size_t)(strrchr(link, '/') - link));
    int rc = volume_make_dirs(dir, 0755, err);
    unlink(link);
    if (!rc && symlink(path, link) != 0)
        rc = err_set_errno(err, "link %s", link);
    return rc;
}

/* ---- whether it is labelled: a link in the pod's directory says so, for a node with SELinux ---- */

static char *label_note(const char *pod_dir, const char *name)
{
    return mem_printf("%s/relabel/%s", pod_dir, name);
}

/* Not what is the host's or a server's, and not for who only reads: its label would lock the writer out. */
static int note_label(const struct volume_context *context, const struct volume_origin *source,
                      const char *path, struct err *err)
{
    const json_t *holder = source->volume ? json_object_get(source->volume, "spec") : source->entry;
    bool hosts =
        json_object_get(holder, "hostPath") && !(local_volume_is_here(source->volume, context->node) &&
                                                 local_volume_has_own_directory(source->volume));
    bool relabel = !hosts && !json_object_get(holder, "nfs") && !is_remote(context, source->volume) &&
                   !claim_volume_is_device(path) && !flex_volume_keeps_labels(context->records, path) &&
                   !json_bool_at(source->entry, "persistentVolumeClaim", "readOnly") &&
                   selinux_can_relabel(path);
    mem_auto char *note = label_note(context->pod_dir, json_str_or_empty(source->entry, "name"));
    return make_link(note, relabel ? "yes" : "no", err);
}

static bool lacks_label_note(const struct volume_context *context, const json_t *volume)
{
    mem_auto char *note = label_note(context->pod_dir, json_str_or_empty(volume, "name"));
    return context->selinux_label && faccessat(AT_FDCWD, note, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

bool claim_volume_relabels(const char *pod_dir, const char *name)
{
    mem_auto char *note = label_note(pod_dir, name), *says = claim_volume_path(note);
    return says && !strcmp(says, "yes");
}

/* ---- the lock ---- */

int claim_volume_lock(struct claim_volume_lock *lock, const char *path, struct err *err)
{
    mem_auto char *file = mem_printf("%s" LOCAL_LOCK, path);
    if (lock->file && !strcmp(lock->file, file))
        return 0;
    claim_volume_unlock(lock);
    int fd = open(file, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "create %s", file);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        close(fd);
        return err_set(err, ERR_CONFLICT, "%s is locked", path);
    }
    *lock = (struct claim_volume_lock){mem_strdup(file), fd};
    return 0;
}

void claim_volume_unlock(struct claim_volume_lock *lock)
{
    if (!lock->file)
        return;
    unlink(lock->file);
    close(lock->fd);
    free(lock->file);
    lock->file = NULL;
}

static int check_unlocked(const json_t *volume, struct err *err)
{
    mem_auto char *file = mem_printf("%s" LOCAL_LOCK, local_volume_path(volume));
    int fd = local_volume_has_own_directory(volume) ? open(file, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return 0;
    bool locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
    close(fd);
    return locked ? err_set(err, ERR_UNAVAILABLE, "PV \"%s\" is being swapped", kube_name(volume)) : 0;
}

/* Not for an export, through which the pods that are stopping still write. */
static int check_not_rebinding(const json_t *volume, struct err *err)
{
    return kube_annotation(volume, REBIND_RECORD)
               ? err_set(err, ERR_UNAVAILABLE, "PV \"%s\" is being converted or swapped", kube_name(volume))
               : 0;
}

int claim_volume_check_ready(const json_t *volume, struct err *err)
{
    return check_unlocked(volume, err)
               ?: open_local(volume, local_volume_path(volume), &(struct stat){0}, err);
}

/* ---- the link ---- */

/* What is mounted for one pod has its uid in the path. That such a path is there says nothing. */
static bool is_ready(const struct volume_context *context, const char *path)
{
    return !strstr(path, kube_uid(context->fields->pod)) && access(path, F_OK) == 0;
}

/* A link outlives a reboot, and is part of a disk image. A pod that runs keeps it until
 * pkg/storage/replication ends the pod. */
static void drop_outdated_link(const struct volume_context *context, const json_t *volume, const char *link)
{
    json_auto_t *claim = NULL, *found = NULL;
    mem_auto char *made = claim_volume_path(link);
    struct err err;
    if (!made || read_claim(context, volume, true, &claim, &err) ||
        read_volume(context, claim, &found, &err) || !storage_is_replicated(found) ||
        is_remote(context, found))
        return;
    bool is_outdated = strcmp(made, local_volume_path(found)) != 0 || kept_volume_is_stale(found) ||
                       (storage_is_mirrored(found) && !cow_is_replica(made));
    if (is_outdated && !kept_directory_is_mounted(made))
        unlink(link);
}

int claim_volume_setup(const struct volume_context *context, const json_t *volume, const char *link,
                       struct err *err)
{
    json_auto_t *claim = NULL, *found = NULL;
    bool claimed = json_object_get(volume, "persistentVolumeClaim") || json_object_get(volume, "ephemeral");
    if (claimed && context->first)
        drop_outdated_link(context, volume, link);
    mem_auto char *made = claim_volume_path(link), *path = NULL;
    bool unlabelled = lacks_label_note(context, volume);
    if (made && is_ready(context, made) && !unlabelled)
        return 0;
    int rc = claimed ? read_claim(context, volume, made, &claim, err) : 0;
    if (!rc && claimed)
        rc = read_volume(context, claim, &found, err) ?: check_not_rebinding(found, err);
    if (!rc && context->follow && storage_is_kept(found)) {
        json_array_append_new(context->follow, json_string(local_volume_path(found)));
        return 0;
    }
    const struct volume_origin source = {volume, claim, found};
    if (!rc && is_remote(context, found))
        rc = nfs_volume_setup_shared(context, json_str_or_empty(volume, "name"), found, &path, err);
    else if (!rc)
        rc = check_node(context, found, err) ?: check_unlocked(found, err) ?: setup_source(context, &source, &path, err);
    /* No event says that a replica, an export or a restore has become ready, and a failover waits for it. */
    if (rc == ERR_UNAVAILABLE && (storage_is_replicated(found) || local_volume_has_own_directory(found)))
        projection_refresh_at(context, context->now_us + POLL_US);
    if (!rc && unlabelled)
        rc = note_label(context, &source, path, err);
    return rc || (made && !strcmp(made, path)) ? rc : make_link(link, path, err);
}

char *claim_volume_path(const char *link)
{
    char path[PATH_MAX];
    ssize_t len = readlink(link, path, sizeof(path));
    return len > 0 && len < (ssize_t)sizeof(path) ? mem_strndup(path, (size_t)len) : NULL;
}

/* ---- who uses it ---- */

static bool links_to(const char *dir, const char *path)
{
    DIR *d = opendir(dir);
    bool found = false;
    for (struct dirent *entry; d && !found && (entry = readdir(d));) {
        mem_auto char *link = mem_printf("%s/%s", dir, entry->d_name);
        mem_auto char *target = claim_volume_path(link);
        found = target && !strcmp(target, path);
    }
    if (d)
        closedir(d);
    return found;
}

bool claim_volume_used_by(const char *data_dir, const char *pod_uid, const char *path)
{
    mem_auto char *dir = mem_printf("%s/pods/%s/volumes/" CLAIM_VOLUME_DIR, data_dir, pod_uid);
    return links_to(dir, path);
}

/* In PARENT/ANY/BELOW. */
static bool any_links_to(const char *data_dir, const char *parent, const char *below, const char *path)
{
    mem_auto char *all = mem_printf("%s/%s", data_dir, parent);
    DIR *d = opendir(all);
    bool used = false;
    for (struct dirent *entry; d && !used && (entry = readdir(d));) {
        mem_auto char *dir = mem_printf("%s/%s/%s", all, entry->d_name, below);
        used = *entry->d_name != '.' && links_to(dir, path);
    }
    if (d)
        closedir(d);
    return used;
}

bool claim_volume_used(const char *data_dir, const char *path)
{
    return any_links_to(data_dir, "pods", "volumes/" CLAIM_VOLUME_DIR, path) ||
           any_links_to(data_dir, CLAIM_VOLUME_SHARES, "", path);
}

int claim_volume_pods(struct client *client, const json_t *volume, const char *node, json_t **pods,
                      struct err *err)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    mem_auto char *there = node ? mem_printf("spec.nodeName=%s", node) : NULL;
    json_auto_t *all = NULL;
    bool bound = claim && strcmp(json_str_or_empty(volume, "status", "phase"), "Released") != 0;
    int rc =
        bound ? client_list(client, &kube_pods, json_str(claim, "namespace"), NULL, there, &all, err) : 0;
    size_t i;
    json_t *pod;
    *pods = json_array();
    json_array_foreach(all, i, pod)
    {
        if (!kube_pod_terminal(pod) && storage_pod_uses(pod, json_str_or_empty(claim, "name")))
            json_array_append(*pods, pod);
    }
    return rc;
}
