/* See pod_mounts.h. */
#include "volume/pod_mounts.h"

#include "base/mem.h"
#include "volume/volume.h"
#include "volume/volume_payload.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

void pod_mounts_add(struct pod_mounts *mounts, const char *host_path, const char *container_path,
                    bool read_only)
{
    struct pod_mount mount = {.host_path = mem_strdup(host_path),
                              .container_path = mem_strdup(container_path),
                              .read_only = read_only};
    mounts->items = mem_reallocarray(mounts->items, mounts->count + 1, sizeof(mount));
    mounts->items[mounts->count++] = mount;
}

void pod_mounts_add_device(struct pod_mounts *mounts, const char *host_path, const char *container_path,
                           const char *permissions)
{
    pod_mounts_add(mounts, host_path, container_path, false);
    mounts->items[mounts->count - 1].permissions = mem_strdup(permissions);
}

/* The one in which the mount's point lies; NULL: the container's own file system. */
static const struct pod_mount *find_outer(const struct pod_mounts *mounts, const struct pod_mount *inner)
{
    const struct pod_mount *outer = NULL;
    for (const struct pod_mount *m = mounts->items; m < mounts->items + mounts->count; m++) {
        size_t len = strlen(m->container_path);
        if (!strncmp(inner->container_path, m->container_path, len) && inner->container_path[len] == '/' &&
            (!outer || len > strlen(outer->container_path)))
            outer = m;
    }
    return outer;
}

/* A file can be mounted only on a file. */
static int make_point(const char *path, const char *source, struct err *err)
{
    struct stat st;
    if (stat(source, &st) || S_ISDIR(st.st_mode))
        return volume_make_dirs(path, 0755, err);
    mem_auto char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    return volume_make_dirs(parent, 0755, err)
               ?: mknod(path, S_IFREG | 0444, 0) && errno != EEXIST ? err_set_errno(err, "create %s", path)
                                                                    : 0;
}

int pod_mounts_make_nested_points(const struct pod_mounts *mounts, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < mounts->count; i++) {
        const struct pod_mount *inner = &mounts->items[i], *outer = find_outer(mounts, inner);
        if (!outer || !outer->is_payload)
            continue;
        const char *rest = inner->container_path + strlen(outer->container_path) + 1;
        mem_auto char *path = mem_printf("%s/%s", outer->host_path, rest);
        rc = payload_path_valid(rest) ? make_point(path, inner->host_path, err) : 0;
    }
    return rc;
}

void pod_mounts_free(struct pod_mounts *mounts)
{
    for (size_t i = 0; i < mounts->count; i++) {
        free(mounts->items[i].host_path);
        free(mounts->items[i].container_path);
        free(mounts->items[i].permissions);
    }
    free(mounts->items);
    *mounts = (struct pod_mounts){0};
}
