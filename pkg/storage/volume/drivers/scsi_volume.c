/*
 * See scsi_volume.h. A record has disk (scsi_plan.h) and device.
 *
 * To prevent multi-attach, a node first lists the disk in its status, and only then checks whether another
 * node does. If two begin at once, at least one sees the other and backs off.
 */
#include "volume/drivers/scsi_volume.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "base/wakeups.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/drivers/device_volume.h"
#include "volume/drivers/iscsi_session.h"
#include "volume/drivers/scsi_device.h"
#include "volume/drivers/scsi_plan.h"
#include "volume/selinux.h"
#include "volume/volume_records.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

struct setup {
    const struct volume_context *context;
    const struct volume_origin *source;
    struct scsi_plan plan;
    json_t *record;
};

static const char *target_of(const json_t *record)
{
    return json_str_or_empty(record, "target_path");
}

static const char *iface_of(const json_t *record)
{
    return json_str_or_empty(record, "disk", "iscsi", "iface");
}

/* The disks of a target have their sessions in common. */
static const char *lock_key(const json_t *record)
{
    return json_str(record, "disk", "iscsi", "iqn") ?: json_str_or_empty(record, "disk", "name");
}

/* What other volumes of the node's pods have to do with that of a record. */
struct others {
    bool sessions;   /* one has the same */
    bool disk;       /* one has it by those sessions */
    json_t *mounted; /* the record of one that has the disk mounted; NULL: none */
};

/* The answer borrows from records. */
static struct others find_others(json_t *records, const json_t *record)
{
    struct others others = {0};
    const char *target;
    json_t *other;
    json_object_foreach(records, target, other)
    {
        if (!json_object_get(other, "disk") || !strcmp(target, target_of(record)))
            continue;
        bool same = json_equal(json_at(other, "disk", "name"), json_at(record, "disk", "name")),
             same_way = !strcmp(iface_of(other), iface_of(record));
        others.disk |= same && same_way;
        others.sessions |= same_way;
        if (same && mounts_has(target))
            others.mounted = other;
    }
    return others;
}

/* ---- out of a pod ---- */

/* Not lazily: all has to be on the disk before the way there goes. With its place go the copies of the mount
 * that other containers have got by a hostPath. */
static int unmount(const char *target, struct err *err)
{
    if (mounts_has(target) && umount2(target, UMOUNT_NOFOLLOW) != 0)
        return err_set_errno(err, "unmount %s", target);
    return remove(target) == 0 || errno == ENOENT ? 0 : err_set_errno(err, "remove %s", target);
}

static int release(struct volume_records *r, const json_t *record, struct err *err)
{
    const json_t *iscsi = json_at(record, "disk", "iscsi");
    int cancel_fd = wakeups_stop_fd(r->host->wakeups);
    json_auto_t *records = volume_records_all(r);
    struct others others = find_others(records, record);
    int rc = unmount(target_of(record), err);
    if (!rc && iscsi && !others.disk) {
        json_auto_t *paths = iscsi_paths(iscsi);
        rc = scsi_device_remove(paths, cancel_fd, err);
    }
    if (!rc && iscsi && !others.sessions)
        rc = iscsi_log_out(iscsi, cancel_fd, err);
    if (!rc)
        volume_records_drop(r, record);
    return rc;
}

int scsi_volume_release(struct volume_records *r, const json_t *record, struct err *err)
{
    keyed_mutex_lock(&r->locks, lock_key(record));
    int rc = release(r, record, err);
    keyed_mutex_unlock(&r->locks, lock_key(record));
    return rc;
}

/* ---- into a pod ---- */

static int check_other_nodes(const struct setup *s, struct err *err)
{
    json_auto_t *nodes = NULL;
    int rc = s->plan.waits ? client_list(s->context->client, &kube_nodes, NULL, NULL, NULL, &nodes, err) : 0;
    const char *holder = scsi_holder(s->plan.disk, nodes, s->context->node);
    if (!holder)
        return rc;
    return err_set(err, ERR_CONFLICT,
                   "Multi-Attach error: the node %s uses the disk exclusively. Stop the pod there; if that "
                   "node is shut down, taint it with node.kubernetes.io/out-of-service",
                   holder);
}

/* The first look spares who has to wait two writes at each attempt. noted: it has a record from before. */
static int take(const struct setup *s, bool noted, struct err *err)
{
    struct volume_records *r = s->context->records;
    struct err ignored;
    int rc = check_other_nodes(s, err);
    if (!rc) {
        noted = true;
        rc = volume_records_keep(r, s->record, err);
    }
    if (!rc && s->plan.holds)
        rc = volume_records_report(r, err) ?: check_other_nodes(s, err);
    if (rc == ERR_CONFLICT && noted)
        release(r, s->record, &ignored);
    return rc;
}

static int log_in(const struct setup *s, const json_t *iscsi, struct err *err)
{
    const json_t *ref = json_object_get(iscsi, "secret");
    json_auto_t *secret = NULL;
    int rc = ref ? client_get(s->context->client, &kube_secrets, json_str(ref, "namespace"),
                              json_str(ref, "name"), &secret, err)
                 : 0;
    return rc ? rc : iscsi_log_in(iscsi, secret, s->context->cancel_fd, err);
}

static json_t *paths_of(const json_t *disk)
{
    const json_t *iscsi = json_object_get(disk, "iscsi");
    return iscsi ? iscsi_paths(iscsi) : scsi_device_linked("/dev/disk", json_object_get(disk, "links"));
}

/* By two devices the kernel would take one file system for two, and ruin it. */
static int find_device(const struct setup *s, const json_t *mounted, char **device, struct err *err)
{
    const json_t *iscsi = json_object_get(s->plan.disk, "iscsi");
    if (mounted && strcmp(iface_of(mounted), iface_of(s->record)) != 0)
        return err_set(err, ERR_CONFLICT,
                       "a pod of this node uses the disk with another initiator, interface or Secret");
    if (mounted) {
        *device = mem_strdup(json_str_or_empty(mounted, "device"));
        return 0;
    }
    if (iscsi && log_in(s, iscsi, err))
        return err->code;
    if (!iscsi)
        scsi_device_scan_fibre();
    return scsi_device_await(device, paths_of, s->plan.disk, s->context->cancel_fd, err);
}

/* A mount ends with the boot, after which a link would lead to whichever disk has got that name. */
static int bind_device(const char *device, const char *target, bool writes, struct err *err)
{
    mem_auto char *parent = mem_strdup(target);
    if (volume_make_dirs(dirname(parent), 0755, err))
        return err->code;
    int fd = open(target, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || close(fd) != 0 || mount(device, target, NULL, MS_BIND, NULL) != 0)
        return err_set_errno(err, "mount %s at %s", device, target);
    if (writes || mount(NULL, target, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY, NULL) == 0)
        return 0;
    err_set_errno(err, "make %s read-only", target);
    umount2(target, MNT_DETACH);
    return err->code;
}

static int mount_device(const struct setup *s, const char *device, struct err *err)
{
    if (s->plan.block)
        return bind_device(device, target_of(s->record), s->plan.writes, err);
    json_auto_t *options = storage_mount_options(s->source->volume);
    if (s->plan.mount_read_only)
        json_array_append_new(options, json_string("ro"));
    const char *label = s->context->selinux_label, *name = json_str_or_empty(s->source->entry, "name");
    mem_auto char *context =
        label ? selinux_mount_option(label, s->context->fields->pod, name, s->source->volume) : NULL;
    if (context)
        json_array_append_new(options, json_string(context));
    const struct device_volume volume = {.device = device,
                                         .fs_type = s->plan.fs_type,
                                         .options = options,
                                         .writes = s->plan.writes,
                                         .foreign = true};
    return device_volume_mount(&volume, target_of(s->record), s->context->cancel_fd, err);
}

static int attach(const struct setup *s, json_t *records, struct err *err)
{
    mem_auto char *device = NULL;
    int rc = take(s, json_object_get(records, target_of(s->record)), err);
    if (!rc)
        rc = find_device(s, find_others(records, s->record).mounted, &device, err);
    if (rc)
        return rc;
    json_set_str(s->record, "device", device);
    return volume_records_keep(s->context->records, s->record, err) ?: mount_device(s, device, err);
}

static int publish(const struct setup *s, struct err *err)
{
    const char *target = target_of(s->record);
    json_auto_t *records = volume_records_all(s->context->records);
    int rc = 0;
    if (mounts_has(target))
        json_object_update_missing(s->record, json_object_get(records, target));
    else
        rc = attach(s, records, err);
    if (!rc && s->plan.writes && !s->plan.block)
        rc = claim_volume_set_group(s->context->fields->pod, target, err);
    json_object_set_new(s->record, "published", json_true());
    return rc ? rc : volume_records_keep(s->context->records, s->record, err);
}

int scsi_volume_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
                      struct err *err)
{
    const json_t *pod = context->fields->pod;
    json_auto_t *records = volume_records_all(context->records);
    struct setup s = {.context = context, .source = source};
    *path = mem_printf("%s/devices/%s", context->pod_dir, json_str_or_empty(source->entry, "name"));
    if (json_bool_at(records, *path, "published") && mounts_has(*path))
        return 0;
    if (scsi_plan(&s.plan, source, pod, context->node, err))
        return err->code;
    json_auto_t *record =
        json_pack("{s{ss ss ss} ss so ss*}", "pod", "uid", kube_uid(pod), "namespace", kube_namespace(pod),
                  "name", kube_name(pod), "target_path", *path, "disk", s.plan.disk, "in_use",
                  s.plan.holds ? json_str(s.plan.disk, "name") : NULL);
    if (json_object_get(s.plan.disk, "iscsi") && iscsi_check_host(err))
        return err->code;
    s.record = record;
    keyed_mutex_lock(&context->records->locks, lock_key(record));
    int rc = publish(&s, err);
    keyed_mutex_unlock(&context->records->locks, lock_key(record));
    return rc;
}
