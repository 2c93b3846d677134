/* Creates the directories of copy-on-write volumes. See cow.h. */
#include "volume/cow/cow_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/block/ext4.h"
#include "volume/cow/cow_space.h"
#include "volume/cow/subvolume.h"
#include "volume/drivers/host_program.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define BTRFS_FORMAT_BYTES (64 << 20)
#define BTRFS_METADATA_SHARE 32 /* checksums and extents, generously */
#define RESTORE_MARGIN_SHARE 8

/* ---- file systems ---- */

/* With mixed block groups, a node of metadata is one sector instead of 16 KiB, and is not stored twice. That
 * divides the cost of an fsync by more than three. A sector is by default a page of this host, and a node
 * with smaller pages could not mount its replica. */
int cow_format(const char *path, enum cow_format format, struct err *err)
{
    const char *btrfs[] = {"mkfs.btrfs",  "--quiet", "--mixed", "--sectorsize=4096",
                           "--nodiscard", path,      NULL};
    return format == COW_EXT4 ? ext4_format(path, err) : host_program_run(btrfs, 0, err);
}

int cow_make_data(const char *point, struct err *err)
{
    mem_auto char *data = cow_data_in(point);
    if (access(data, F_OK) == 0)
        return 0;
    if (subvolume_can_create(point))
        return subvolume_create(data, err);
    if (volume_make_dirs(data, 0777, err))
        return err->code;
    return flow_sync(data) ? 0 : err_set_errno(err, "sync %s", data);
}

/* ---- images ---- */

uint64_t cow_space_needed(enum cow_format format, uint64_t bytes)
{
    return format == COW_EXT4 ? ext4_image_size((int64_t)MIN(bytes, INT64_MAX))
                              : bytes + bytes / BTRFS_METADATA_SHARE + COW_SPACE_STEP;
}

static int set_size(const char *file, enum cow_format format, uint64_t bytes, struct err *err)
{
    if (format == COW_EXT4)
        return loop_image_allocate(file, cow_space_needed(format, bytes), err);
    return truncate(file, BTRFS_FORMAT_BYTES) == 0 ? 0 : err_set_errno(err, "create %s", file);
}

/* An image that has its name is whole. mkfs may punch holes, so the size is set once more. */
static int make_file(const char *point, enum cow_format format, uint64_t bytes, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, point), *fresh = mem_printf("%s.new", point);
    mem_auto char *held = mem_strdup(point);
    char *images = dirname(held);
    if (access(image, F_OK) == 0)
        return 0;
    if (cow_create_file(fresh, err) || set_size(fresh, format, bytes, err) ||
        cow_format(fresh, format, err) || set_size(fresh, format, bytes, err))
        return err->code;
    return flow_sync(fresh) && rename(fresh, image) == 0 && flow_sync(images) && flow_sync(dirname(images))
               ? 0
               : err_set_errno(err, "create %s", image);
}

static int make_link(const char *path, const char *parent, uint64_t needed, struct err *err)
{
    char id[COW_ID_LEN + 1];
    if (disk_reserve_available(parent) < needed)
        return err_set(err, ERR_TOO_LARGE, "its image would need %ju MiB of free disk space",
                       (uintmax_t)(needed >> 20));
    rand_suffix(id, COW_ID_LEN);
    mem_auto char *point = mem_printf("%s/" COW_IMAGES "/%s", parent, id), *data = cow_data_in(point);
    return symlink(data, path) == 0 && flow_sync(parent) ? 0 : err_set_errno(err, "link %s", path);
}

static int complete_image(const char *path, enum cow_format format, uint64_t bytes, struct err *err)
{
    mem_auto char *point = cow__mount_point_of(path), *image = cow_image_of(path);
    if (!point)
        return err_set(err, ERR_INVALID, "%s is not an absolute path", path);
    int rc = make_file(point, format, bytes, err) ?: cow__mount_at(point, err) ?: cow_make_data(point, err);
    return rc ?: cow_maintain(image, &(uint64_t){0}, err);
}

int cow_make_image(const char *path, enum cow_format format, uint64_t bytes, struct err *err)
{
    mem_auto char *held = mem_strdup(path), *image = cow_image_of(path);
    const char *parent = dirname(held);
    if (image) /* it may have data, so a failure removes nothing */
        return complete_image(path, format, bytes, err);
    if (access(path, F_OK) == 0)
        return 0;
    if (volume_make_dirs(parent, 0755, err))
        return err->code;
    if (!make_link(path, parent, cow_space_needed(format, bytes), err) &&
        !complete_image(path, format, bytes, err))
        return 0;
    struct err why = *err;
    return cow_remove(path, err) ?: err_set(err, ERR_METHOD, "%s", why.message);
}

/* ---- which kind ---- */

static int make_subvolume(const char *path, struct err *err)
{
    mem_auto char *held = mem_strdup(path);
    if (access(path, F_OK) == 0)
        return 0;
    return volume_make_dirs(dirname(held), 0755, err) ?: subvolume_create(path, err);
}

int cow_make(const char *path, enum cow_format format, uint64_t bytes, struct err *err)
{
    mem_auto char *image = cow_image_of(path);
    int rc = image ? ERR_METHOD : make_subvolume(path, err);
    return rc == ERR_METHOD ? cow_make_image(path, format, bytes, err) : rc;
}

enum cow_format cow_format_of(const json_t *volume)
{
    return storage_has_ext4(volume) ? COW_EXT4 : COW_BTRFS;
}

/* A volume that was a plain directory on its last node may have more than its capacity. */
int cow_make_directory(const json_t *volume, const char *path, uint64_t bytes, struct err *err)
{
    enum cow_format format = cow_format_of(volume);
    if (format == COW_EXT4)
        bytes = MAX(bytes + bytes / RESTORE_MARGIN_SHARE,
                    (uint64_t)MAX(storage_size(json_at(volume, "spec", "capacity")), 0));
    if (storage_is_shared(volume) && !storage_is_mirrored(volume))
        return cow_make_image(path, format, bytes, err) ? err_wrap(err, "a shared volume needs an image") : 0;
    bool wanted = local_volume_wants_cow(volume);
    int rc = wanted                                 ? cow_make(path, format, bytes, err)
             : local_volume_wants_subvolume(volume) ? make_subvolume(path, err)
                                                    : ERR_METHOD;
    if (wanted && rc == ERR_METHOD)
        log_warn("storage", "volume %s is not copy-on-write: %s", kube_name(volume), err->message);
    return rc == ERR_METHOD ? volume_make_dirs(path, 0777, err) : rc;
}

bool cow_replace_full_image(const json_t *volume)
{
    const char *path = local_volume_path(volume);
    struct err err;
    if (storage_is_shared(volume) || !cow_is_ext4(path))
        return false;
    log_warn("storage", "volume %s is not copy-on-write: its files exceed its capacity", kube_name(volume));
    return !cow_remove(path, &err) && !volume_make_dirs(path, 0777, &err);
}
