/* See nfs_volume.h. */
#include "volume/drivers/nfs_volume.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/flow.h"
#include "volume/claim_volume.h"
#include "volume/drivers/host_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

/* Beside the mount points. The name of a pod's volume has no dot. */
#define SHARED ".shared" /* after that name: a link whose text is the name of the PersistentVolume */
#define STOPPING ".stopping"
#define STOPPED ".stopped"

/* Not among the other volumes: who measures those would wait for a server that is down. */
static char *mount_point(const struct volume_context *context, const char *name)
{
    return mem_printf("%s/nfs/%s", context->pod_dir, name);
}

int nfs_volume_setup(const struct volume_context *context, const char *name, const json_t *holder,
                     const json_t *mount_options, char **path, struct err *err)
{
    *path = mount_point(context, name);
    if (mounts_has(*path))
        return 0;
    const char *server = json_str_or_empty(holder, "nfs", "server");
    bool bare_ipv6 = strchr(server, ':') && *server != '[';
    mem_auto char *source =
        mem_printf(bare_ipv6 ? "[%s]:%s" : "%s:%s", server, json_str_or_empty(holder, "nfs", "path"));
    buf_auto struct buf options = BUF_INIT;
    size_t i;
    json_t *option;
    buf_puts(&options, "rw");
    json_array_foreach(mount_options, i, option) buf_printf(&options, ",%s", json_or_empty_(option));
    if (json_bool_at(holder, "nfs", "readOnly"))
        buf_puts(&options, ",ro");
    if (*server == '-') /* it would be an option */
        return err_set(err, ERR_INVALID, "\"%s\" is not the name of a server", server);
    const char *argv[] = {"mount.nfs", source, *path, "-o", buf_str(&options), NULL};
    int rc = volume_make_dirs(*path, 0750, err);
    if (!rc)
        rc = host_program_run(argv, context->cancel_fd, err);
    /* With the option bg, mount is content with having begun. */
    return rc || mounts_has(*path) ? rc : err_set(err, ERR_UNAVAILABLE, "%s is not mounted yet", source);
}

/* Also for a mount that an earlier release has made. */
static int note_shared(const struct volume_context *context, const char *point, const json_t *volume,
                       struct err *err)
{
    mem_auto char *dir = mount_point(context, ""), *link = mem_printf("%s" SHARED, point);
    if (volume_make_dirs(dir, 0750, err))
        return err->code;
    return symlink(kube_name(volume), link) == 0 || errno == EEXIST ? 0 : err_set_errno(err, "link %s", link);
}

int nfs_volume_setup_shared(const struct volume_context *context, const char *name, const json_t *volume,
                            char **path, struct err *err)
{
    json_auto_t *export = storage_share_of(volume);
    const char *address = json_str_or_empty(export, "address");
    struct ip ip;
    *path = mount_point(context, name);
    if (note_shared(context, *path, volume, err))
        return err->code;
    if (mounts_has(*path))
        return 0;
    if (!json_at(export, "pods", kube_uid(context->fields->pod)) || json_bool_at(export, "stopped") ||
        !ip_parse(&ip, address))
        return err_set(err, ERR_UNAVAILABLE, "PV \"%s\" is not exported to this node yet", kube_name(volume));
    mem_auto char *source = mem_printf(ip.family == IP_V6 ? "[%s]:/" : "%s:/", address);
    mem_auto char *options =
        mem_printf("nodev,nosuid,vers=4.1,hard,proto=%s,addr=%s,port=%d", ip.family == IP_V6 ? "tcp6" : "tcp",
                   address, (int)json_int_or(0, export, "port"));
    const char *argv[] = {"mount", "--internal-only", "-t", "nfs4", "-o", options, source, *path, NULL};
    return volume_make_dirs(*path, 0750, err) ?: host_program_run(argv, context->cancel_fd, err);
}

/* ---- mounts whose server has gone for good ---- */

static void note(const char *pod_dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/nfs/%s", pod_dir, name);
    flow_close(&(int){open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600)});
}

static bool has_note(const char *pods, const char *uid, const char *name)
{
    mem_auto char *path = mem_printf("%s%s/nfs/%s", pods, uid, name);
    return access(path, F_OK) == 0;
}

void nfs_volume_note_stopping(const char *pod_dir)
{
    note(pod_dir, STOPPING);
}

void nfs_volume_note_stopped(const char *pod_dir)
{
    note(pod_dir, STOPPED);
}

/* The caller's; empty if the mount has no such option. */
static char *option_value(const struct mntent *entry, const char *name)
{
    const char *option = hasmntopt(entry, name);
    const char *value = option && option[strlen(name)] == '=' ? option + strlen(name) + 1 : "";
    return mem_strndup(value, strcspn(value, ","));
}

/* NULL: it is not at PODS/UID/nfs/NAME, or is left out. No path that is looked up leads into a mount. */
static json_t *describe_mount(const struct mntent *entry, const char *pods)
{
    if (strncmp(entry->mnt_dir, pods, strlen(pods)) != 0 || strcmp(entry->mnt_type, "nfs4") != 0)
        return NULL;
    const char *below = entry->mnt_dir + strlen(pods), *rest = strchrnul(below, '/');
    if (strncmp(rest, "/nfs/", strlen("/nfs/")) != 0 || strchr(rest + strlen("/nfs/"), '/'))
        return NULL;
    mem_auto char *uid = mem_strndup(below, (size_t)(rest - below));
    mem_auto char *link = mem_printf("%s" SHARED, entry->mnt_dir), *volume = claim_volume_path(link);
    mem_auto char *address = option_value(entry, "addr"), *port = option_value(entry, "port");
    if (!volume || has_note(pods, uid, STOPPED))
        return NULL;
    return json_pack("{ss ss ss ss sI sb}", "point", entry->mnt_dir, "pod", uid, "volume", volume, "address",
                     address, "port", (json_int_t)strtol(port, NULL, 10), "stopping",
                     has_note(pods, uid, STOPPING));
}

json_t *nfs_volume_shared_mounts(const char *data_dir, const char *table)
{
    mem_auto char *real = realpath(data_dir, NULL), *pods = mem_printf("%s/pods/", real ?: data_dir);
    json_t *mounts = json_array();
    FILE *file = setmntent(table, "re");
    struct mntent entry;
    char line[2 * PATH_MAX];
    while (file && getmntent_r(file, &entry, line, sizeof(line))) {
        json_t *mount = describe_mount(&entry, pods);
        if (mount)
            json_array_append_new(mounts, mount);
    }
    if (file)
        endmntent(file);
    return mounts;
}

/* MNT_FORCE first ends the RPC tasks of the superblock (nfs_umount_begin), and then unmounts unless the mount
 * is busy. Containers have mounts of their own, so the descriptor has to keep it busy. Neither O_PATH nor the
 * lookup of umount2 asks the server, as a stat would. */
int nfs_volume_abort(const char *point, struct err *err)
{
    flow_auto_fd int busy = open(point, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (busy >= 0 && umount2(point, MNT_FORCE | UMOUNT_NOFOLLOW) == 0)
        return 0;
    bool is_unmounted = errno == ENOENT || errno == EINVAL;
    return errno == EBUSY || is_unmounted ? 0 : err_set_errno(err, "abort the requests to %s", point);
}
