/* See subvolume.h; subvolume_pieces.c has the fingerprints. */
#include "volume/cow/subvolume.h"

#include "base/fnv.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <libgen.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SNAPSHOT_PREFIX ".katena-snapshot-"

static int open_dir(const char *path)
{
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int open_parent(const char *path)
{
    mem_auto char *copy = mem_strdup(path);
    return open_dir(dirname(copy));
}

static bool is_btrfs(const char *path)
{
    struct statfs fs;
    return statfs(path, &fs) == 0 && (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC;
}

bool subvolume_can_create(const char *dir)
{
    return is_btrfs(dir);
}

bool subvolume_is(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_ino == BTRFS_FIRST_FREE_OBJECTID && is_btrfs(path);
}

bool subvolume_can_snapshot(const char *path)
{
    struct btrfs_ioctl_get_subvol_rootref_args children = {0};
    if (!subvolume_is(path))
        return false;
    mem_auto char *real = realpath(path, NULL);
    flow_auto_fd int fd = open_dir(path);
    return real && !mounts_has(real) && fd >= 0 && ioctl(fd, BTRFS_IOC_GET_SUBVOL_ROOTREF, &children) == 0 &&
           !children.num_items;
}

int subvolume_create(const char *path, struct err *err)
{
    struct btrfs_ioctl_vol_args args = {0};
    flow_auto_fd int parent = open_parent(path);
    snprintf(args.name, sizeof(args.name), "%s", strrchr(path, '/') + 1);
    if (parent >= 0 && ioctl(parent, BTRFS_IOC_SUBVOL_CREATE, &args) != 0 && errno != EEXIST) {
        bool unsupported = errno == ENOTTY || errno == EPERM || errno == EINVAL || errno == EOPNOTSUPP;
        return err_set(err, unsupported ? ERR_METHOD : ERR_IO, "create the subvolume %s: %s", path,
                       strerror(errno));
    }
    return parent >= 0 && chmod(path, 0777) == 0 && syncfs(parent) == 0
               ? 0
               : err_set_errno(err, "create the subvolume %s", path);
}

/* ---- versions ---- */

/* Many kernels, such as 6.12, return 1 for success. */
static bool describe(const char *path, struct btrfs_ioctl_get_subvol_info_args *out)
{
    flow_auto_fd int fd = open_dir(path);
    return fd >= 0 && ioctl(fd, BTRFS_IOC_GET_SUBVOL_INFO, out) >= 0;
}

/* All subvolumes have the same inode number, and so may the directories in two ext4 images. */
char *subvolume_identity(const char *path)
{
    struct btrfs_ioctl_get_subvol_info_args info;
    char uuid[2 * BTRFS_UUID_SIZE + 1];
    struct stat st;
    mem_auto char *real = realpath(path, NULL);
    if (!subvolume_is(path) && real && fnmatch("*/" COW_IMAGES "/*/data-*", real, 0) == 0)
        return mem_strdup(strrchr(real, '/'));
    if (!subvolume_is(path))
        return stat(path, &st) == 0 ? mem_printf("%ju", (uintmax_t)st.st_ino) : NULL;
    if (!describe(path, &info))
        return NULL;
    hex_encode(uuid, info.uuid, BTRFS_UUID_SIZE);
    return mem_strdup(uuid);
}

bool subvolume_has_identity(const char *path, const char *identity)
{
    mem_auto char *now = subvolume_identity(path);
    return now && identity && !strcmp(now, identity);
}

static int read_version(const char *path, bool of_source, struct volume_version *out, struct err *err)
{
    struct btrfs_ioctl_get_subvol_info_args info;
    char uuid[2 * BTRFS_UUID_SIZE + 1];
    if (!describe(path, &info))
        return err_set_errno(err, "examine the subvolume %s", path);
    hex_encode(uuid, of_source ? info.parent_uuid : info.uuid, BTRFS_UUID_SIZE);
    snprintf(out->text, sizeof(out->text), "%s %" PRIu64, uuid, (uint64_t)info.ctransid);
    return 0;
}

int subvolume_version(const char *path, struct volume_version *out, struct err *err)
{
    return read_version(path, false, out, err);
}

/* ---- snapshots ---- */

static void destroy(int parent, const char *name)
{
    struct btrfs_ioctl_vol_args args = {0};
    snprintf(args.name, sizeof(args.name), "%s", name);
    ioctl(parent, BTRFS_IOC_SNAP_DESTROY, &args);
}

int subvolume_snapshot_take(const char *path, const char *purpose, char **snapshot,
                            struct volume_version *version, struct err *err)
{
    flow_auto_fd int source = open_dir(path), parent = open_parent(path);
    struct btrfs_ioctl_vol_args_v2 args = {.fd = source, .flags = BTRFS_SUBVOL_RDONLY};
    snprintf(args.name, sizeof(args.name), SNAPSHOT_PREFIX "%016" PRIx64,
             fnv64_text(fnv64_text(FNV64_START, path), purpose));
    if (source >= 0 && parent >= 0)
        destroy(parent, args.name);
    if (source < 0 || parent < 0 || ioctl(parent, BTRFS_IOC_SNAP_CREATE_V2, &args) != 0)
        return err_set_errno(err, "create a snapshot of %s", path);
    mem_auto char *held = mem_strdup(path);
    *snapshot = mem_printf("%s/%s", dirname(held), args.name);
    if (!subvolume_can_snapshot(path))
        return err_set(err, ERR_CONFLICT, "a subvolume was created in %s", path);
    return read_version(*snapshot, true, version, err);
}

void subvolume_snapshot_delete(const char *snapshot)
{
    flow_auto_fd int parent = open_parent(snapshot);
    destroy(parent, strrchr(snapshot, '/') + 1);
}

void subvolume_snapshots_delete_left(const char *dir)
{
    DIR *entries = is_btrfs(dir) ? opendir(dir) : NULL;
    if (!entries)
        return;
    for (const struct dirent *entry; (entry = readdir(entries));)
        if (!strncmp(entry->d_name, SNAPSHOT_PREFIX, strlen(SNAPSHOT_PREFIX)))
            destroy(dirfd(entries), entry->d_name);
    closedir(entries);
}
