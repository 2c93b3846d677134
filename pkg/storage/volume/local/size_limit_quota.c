/* Size limits by file system quotas, where the administrator has enabled them; see size_limit.h. */
#include "volume/local/size_limit.h"

#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Far from the projects that people number by hand. */
#define PROJECT_FIRST 0x4b000000u

/* These two return an errno. */
static int control(const char *dir, unsigned long request, void *arg)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error = fd < 0 || ioctl(fd, request, arg) != 0 ? errno : 0;
    if (fd >= 0)
        close(fd);
    return error;
}

static int project_control(const char *dir, unsigned command, uint32_t project, void *arg)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error =
        fd < 0 || syscall(SYS_quotactl_fd, fd, QCMD(command, PRJQUOTA), project, arg) != 0 ? errno : 0;
    if (fd >= 0)
        close(fd);
    return error;
}

static int outcome(int error, const struct size_limit_place *place, struct err *err)
{
    errno = error;
    return error ? err_set_errno(err, "set the quota of %s", place->path) : 0;
}

/* ---- projects of ext4 and XFS ---- */

static uint32_t free_project(const char *dir)
{
    struct if_dqblk quota = {0};
    uint32_t project = PROJECT_FIRST;
    while (!project_control(dir, Q_GETQUOTA, project, &quota) &&
           (quota.dqb_curinodes || quota.dqb_bhardlimit))
        project++;
    return project;
}

/* bytes 0: no limit. A directory that was restored from a backup may have no project of its own. */
static int project_grow(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    struct fsxattr attributes = {0};
    struct if_dqblk quota = {.dqb_bhardlimit = ((uint64_t)bytes + QIF_DQBLKSIZE - 1) / QIF_DQBLKSIZE,
                             .dqb_valid = QIF_BLIMITS};
    int error = control(place->path, FS_IOC_FSGETXATTR, &attributes);
    if (!error && attributes.fsx_projid < PROJECT_FIRST)
        return err_set(err, ERR_INVALID, "%s has lost its quota project ID", place->path);
    return outcome(error ? error : project_control(place->path, Q_SETQUOTA, attributes.fsx_projid, &quota),
                   place, err);
}

static int project_make(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    struct fs_quota_statv state = {.qs_version = FS_QSTATV_VERSION1};
    struct fsxattr attributes = {0};
    if (project_control(place->parent, Q_XGETQSTATV, 0, &state) || !(state.qs_flags & FS_QUOTA_PDQ_ENFD))
        return ERR_METHOD;
    int rc = volume_make_dirs(place->path, 0777, err);
    if (!rc)
        rc = outcome(control(place->path, FS_IOC_FSGETXATTR, &attributes), place, err);
    if (!rc && attributes.fsx_projid < PROJECT_FIRST) {
        attributes.fsx_projid = free_project(place->parent);
        attributes.fsx_xflags |= FS_XFLAG_PROJINHERIT;
        rc = outcome(control(place->path, FS_IOC_FSSETXATTR, &attributes), place, err);
    }
    return rc ? rc : project_grow(place, bytes, err);
}

/* Quotas may have been switched off since: the data goes in any case. */
static int project_end(const struct size_limit_place *place, struct err *err)
{
    project_grow(place, 0, err);
    return 0;
}

const struct size_limit_way size_limit__project = {
    .name = "project", .make = project_make, .grow = project_grow, .end = project_end};

/* ---- subvolumes of btrfs ---- */

/* On a plain directory the limit would be for the subvolume that it is in. */
static int btrfs_limit(const char *path, uint64_t bytes)
{
    struct btrfs_ioctl_qgroup_limit_args limit = {
        .lim = {.flags = BTRFS_QGROUP_LIMIT_MAX_RFER, .max_rfer = bytes}};
    struct stat st;
    if (stat(path, &st) != 0)
        return errno;
    return st.st_ino == BTRFS_FIRST_FREE_OBJECTID ? control(path, BTRFS_IOC_QGROUP_LIMIT, &limit)
                                                  : EOPNOTSUPP;
}

static int btrfs_make(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    struct btrfs_ioctl_vol_args subvolume = {0};
    struct statfs fs;
    if (statfs(place->parent, &fs) != 0 || (uint32_t)fs.f_type != BTRFS_SUPER_MAGIC)
        return ERR_METHOD;
    snprintf(subvolume.name, sizeof(subvolume.name), "%s", strrchr(place->path, '/') + 1);
    int error = control(place->parent, BTRFS_IOC_SUBVOL_CREATE, &subvolume);
    if (!error && chmod(place->path, 0777) != 0)
        error = errno;
    if (!error || error == EEXIST)
        error = btrfs_limit(place->path, (uint64_t)bytes);
    /* Quotas are off, the directory is there from before, or the node runs in a container. */
    if (error != ENOTCONN && error != EOPNOTSUPP && error != EPERM)
        return outcome(error, place, err);
    rmdir(place->path);
    return ERR_METHOD;
}

static int btrfs_grow(const struct size_limit_place *place, int64_t bytes, struct err *err)
{
    return outcome(btrfs_limit(place->path, (uint64_t)bytes), place, err);
}

/* From a subvolume that is full not even a file can be removed. */
static int btrfs_end(const struct size_limit_place *place, struct err *err)
{
    (void)err;
    btrfs_limit(place->path, UINT64_MAX);
    return 0;
}

const struct size_limit_way size_limit__btrfs = {
    .name = "btrfs", .make = btrfs_make, .grow = btrfs_grow, .end = btrfs_end};
