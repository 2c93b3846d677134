/* See volume_snapshot.h. */
#include "volume/cow/volume_snapshot.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "pack/flow.h"
#include "volume/block/block_snapshot.h"
#include "volume/block/detached_mount.h"
#include "volume/block/device_mapper.h"
#include "volume/cow/subvolume.h"

#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define FLUSHED_US 100000 /* a sync that is quicker has found little to write */
#define FLUSHES_MAX 10

/* 0: the directory is not right below the root of a file system on an origin. */
static dev_t origin_of(const char *path)
{
    mem_auto char *real = realpath(path, NULL);
    struct stat st;
    return real && stat(real, &st) == 0 && block_is_origin(st.st_dev) && !mounts_has(real) &&
                   mounts_has(dirname(real))
               ? st.st_dev
               : 0;
}

bool volume_can_snapshot(const char *path)
{
    return subvolume_can_snapshot(path) || origin_of(path);
}

static int sync_volume(const char *path, struct err *err)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 && syncfs(fd) == 0 ? 0 : err_set_errno(err, "sync %s", path);
}

/* Each sync writes what came during the one before. That gets less, unless the pods write as fast as the
 * disk. */
int volume_flush(const char *path, const atomic_bool *stop, struct volume_version *out, struct err *err)
{
    int64_t before_us = INT64_MAX;
    for (int i = 0; i < FLUSHES_MAX; i++) {
        int64_t began_us = clock_mono_us();
        if (sync_volume(path, err))
            return err->code;
        int64_t took_us = clock_mono_us() - began_us;
        if (took_us < FLUSHED_US || took_us > before_us || (stop && *stop))
            break;
        before_us = took_us;
    }
    dev_t origin = origin_of(path);
    return origin ? block_origin_version(origin, out->text, sizeof(out->text), err)
                  : subvolume_version(path, out, err);
}

/* The file of the snapshot is beside the image, which is beside its mount point. */
int volume_snapshot_prepare(struct volume_snapshot *out, const char *path, const char *purpose,
                            struct err *err)
{
    *out = (struct volume_snapshot){.source = realpath(path, NULL),
                                    .purpose = purpose,
                                    .origin = origin_of(path),
                                    .device_fd = -1,
                                    .root_fd = -1};
    if (!out->source)
        return err_set_errno(err, "open %s", path);
    if (!out->origin)
        return 0;
    mem_auto char *held = mem_strdup(out->source);
    out->device_fd = block_snapshot_create(out->origin, dirname(dirname(held)), &out->device, err);
    return out->device_fd < 0 ? err->code : 0;
}

/* The file system is not frozen, so a crash of katena cannot leave it so. The snapshot is what a power cut
 * right after the sync would leave. */
int volume_snapshot_take(struct volume_snapshot *s, struct err *err)
{
    s->synced_us = clock_wall_us();
    if (!s->origin)
        return subvolume_snapshot_take(s->source, s->purpose, &s->path, &s->version, err);
    return sync_volume(s->source, err)
               ?: block_origin_version(s->origin, s->version.text, sizeof(s->version.text), err)
                      ?: block_snapshot_begin(s->device, err);
}

/* Mounting replays the journal into the snapshot. No container can get a copy of a detached mount. */
int volume_snapshot_open(struct volume_snapshot *s, struct err *err)
{
    if (!s->origin)
        return 0;
    mem_auto char *device = dm_path(s->device);
    if (block_origin_refresh(s->origin, err))
        return err->code;
    s->root_fd = detached_mount_open("ext4", device, "ro", MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID);
    if (s->root_fd < 0)
        return volume_snapshot_check(s, err_set_errno(err, "mount the snapshot of %s", s->source), err);
    s->path = mem_printf("/proc/self/fd/%d%s", s->root_fd, strrchr(s->source, '/'));
    return 0;
}

int volume_snapshot_check(const struct volume_snapshot *s, int rc, struct err *err)
{
    return (s->origin ? block_snapshot_check(s->device, err) : 0) ?: rc;
}

void volume_snapshot_delete(struct volume_snapshot *s)
{
    if (s->origin) {
        flow_close(&s->root_fd);
        flow_close(&s->device_fd);
    } else if (s->path) {
        subvolume_snapshot_delete(s->path);
    }
    free(s->path);
    free(s->source);
    *s = (struct volume_snapshot){0};
}
