/* See pod_mounts.h. */
#include "volume/pod_mounts.h"

#include "base/mem.h"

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
