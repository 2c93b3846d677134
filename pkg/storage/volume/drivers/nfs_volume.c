/* See nfs_volume.h. */
#include "volume/drivers/nfs_volume.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/drivers/host_program.h"

#include <string.h>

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

int nfs_volume_setup_shared(const struct volume_context *context, const char *name, const json_t *volume,
                            char **path, struct err *err)
{
    json_auto_t *export = storage_share_of(volume);
    const char *address = json_str_or_empty(export, "address");
    struct ip ip;
    *path = mount_point(context, name);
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
