/* See storage_disk.h. */
#include "volume/local/storage_disk.h"

#include "base/fnv.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "pack/flow.h"
#include "volume/block/ext4.h"
#include "volume/claim_volume.h"
#include "volume/volume.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define LINKS "%s/volume-disks"

/* nodePath may end with slashes. */
static char *link_of(const char *data_dir, const char *dir)
{
    size_t len = strlen(dir);
    while (len && dir[len - 1] == '/')
        len--;
    return mem_printf(LINKS "/%016" PRIx64, data_dir, fnv64(FNV64_START, dir, len));
}

static dev_t device_of(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_dev : 0;
}

/* The caller's; NULL: dir is on the root file system, or on a disk without which there is no data_dir. A
 * subvolume of btrfs also has a device number of its own. */
static char *mount_point_of(const char *data_dir, const char *dir)
{
    mem_auto char *own = realpath(data_dir, NULL), *path = realpath(dir, NULL);
    for (char *slash; own && path && (slash = strrchr(path, '/')); *slash = '\0') {
        size_t len = strlen(path);
        if (!strncmp(own, path, len) && (!own[len] || own[len] == '/'))
            break;
        mem_auto char *above = mem_printf("%s/..", path);
        if (device_of(path) != device_of(above) && mounts_has(path))
            return mem_strdup(path);
    }
    return NULL;
}

void storage_disk_note(const char *data_dir, const char *dir, bool has_volume)
{
    mem_auto char *link = link_of(data_dir, dir), *links = mem_printf(LINKS, data_dir);
    mem_auto char *before = claim_volume_path(link), *point = mount_point_of(data_dir, dir);
    struct err err;
    if (!strcmp(point ?: "", before ?: "") || (before && !has_volume && !mounts_has(before)))
        return;
    unlink(link);
    if (point && (volume_make_dirs(links, 0700, &err) || symlink(point, link) != 0 || !flow_sync(links)))
        log_warn("storage", "cannot record in %s that %s is on the disk at %s", links, dir, point);
}

/* An ext4 or XFS whose device is gone still answers some calls from its cache, but not this one. */
bool storage_disk_has_failed(const char *dir)
{
    return (getxattr(dir, "user.katena", NULL, 0) < 0 && errno == EIO) || ext4_has_failed(dir);
}

int storage_disk_check(const char *data_dir, const char *dir, struct err *err)
{
    if (storage_disk_has_failed(dir))
        return err_set(err, ERR_UNAVAILABLE,
                       "the disk of %s refuses writes: see dmesg, and repair or replace it", dir);
    mem_auto char *link = link_of(data_dir, dir), *point = claim_volume_path(link);
    if (!point || mounts_has(point))
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "the disk for volumes is not mounted at %s: mount it, or remove %s to go on without it",
                   point, link);
}
