/* See image_health.h. */
#include "volume/local/image_health.h"

#include "base/disk_space.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/block/ext4.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"

#include <errno.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define FREE_MIN_PERCENT 15                   /* as for Kubernetes' alert KubePersistentVolumeFillingUp */
#define UNMOUNTABLE "user.katena.unmountable" /* an attribute, so that it moves and ends with the file */
#define REPORTED "user.katena.damage-reported"
#define OR_RESTORE "delete the claim, and restore it from a backup"

char *image_health_file(const json_t *volume)
{
    return size_limit_image_file(volume) ?: cow_image_of(local_volume_path(volume));
}

static char *mount_point_of(const char *image)
{
    return mem_strndup(image, strlen(image) - strlen(COW_IMAGE));
}

/* ---- damage ---- */

/* The node takes the same lock to mount the image. */
static char *describe_unmountable(const char *image)
{
    return mem_printf("The volume's file system is damaged, and cannot be mounted. To repair it, run on its "
                      "node: flock %s e2fsck -fy %s. If that fails, " OR_RESTORE,
                      image, image);
}

int image_health_mount_failed(const char *image, struct err *err)
{
    if (errno != EINVAL && errno != EUCLEAN && errno != EBADMSG)
        return err_set_errno(err, "mount %s", image);
    mem_auto char *message = describe_unmountable(image);
    setxattr(image, UNMOUNTABLE, "", 0, XATTR_CREATE);
    return err_set(err, ERR_IO, "%s", message);
}

void image_health_mounted(const char *image)
{
    removexattr(image, UNMOUNTABLE);
}

static char *backing_file(const char *image)
{
    mem_auto char *point = mount_point_of(image);
    return mem_printf("%s%s", point, access(image, F_OK) == 0 ? COW_IMAGE : COW_REPLICA);
}

void image_health_note_report(const char *image)
{
    mem_auto char *file = backing_file(image);
    setxattr(file, REPORTED, "", 0, XATTR_CREATE);
}

bool image_health_take_repair(const char *image)
{
    mem_auto char *file = backing_file(image), *point = mount_point_of(image);
    return getxattr(file, REPORTED, NULL, 0) >= 0 && mounts_has(point) && !ext4_has_errors(point) &&
           removexattr(file, REPORTED) == 0;
}

static char *describe_errors(const json_t *volume)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return mem_printf("The volume's file system is damaged: dmesg on its node shows the errors. To copy its "
                      "files to a new one, run `katena volume convert %s/%s --class %s`. If they cannot be "
                      "read, " OR_RESTORE,
                      json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name"),
                      storage_class(volume));
}

/* ---- space ---- */

/* NULL: there is none. btrfs has no fixed number of inodes. */
static char *describe_shortage(const char *point)
{
    struct statvfs fs;
    if (statvfs(point, &fs) != 0)
        return NULL;
    if (disk_space_free(&fs) < disk_space_share(&fs, FREE_MIN_PERCENT))
        return mem_printf(
            "%ju MiB are free in the volume. Delete data, or expand the claim. If the volume is "
            "btrfs, scattered updates can take twice the size of the files, and an image needs "
            "free space on the node's disk: `katena volume convert` ends both",
            (uintmax_t)(disk_space_free(&fs) >> 20));
    if (fs.f_favail * 100 < fs.f_files * FREE_MIN_PERCENT)
        return mem_printf("%ju of the volume's %ju inodes are free. Delete files, or expand the claim",
                          (uintmax_t)fs.f_favail, (uintmax_t)fs.f_files);
    return NULL;
}

/* The kernel counts no free space in a damaged block group, so damage comes first. */
enum image_health image_health_of(const json_t *volume, const char *image, char **message)
{
    mem_auto char *point = mount_point_of(image);
    bool is_mounted = mounts_has(point);
    if (is_mounted ? ext4_has_errors(point) : getxattr(image, UNMOUNTABLE, NULL, 0) >= 0) {
        *message = is_mounted ? describe_errors(volume) : describe_unmountable(image);
        return IMAGE_DAMAGED;
    }
    *message = is_mounted ? describe_shortage(point) : NULL;
    return *message ? IMAGE_ALMOST_FULL : IMAGE_WELL;
}
