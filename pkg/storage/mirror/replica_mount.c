/* The file system of a replica; see replica.h. */
#include "mirror/replica.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"
#include "mirror/flush_bypass.h"
#include "pack/flow.h"
#include "volume/block/detached_mount.h"
#include "volume/block/ext4.h"
#include "volume/cow/subvolume.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/btrfs.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POD_DIRECTORY "*/pods/*-*-*-*-*/*"

/* A mount that is not attached anywhere yet; -1: errno tells why not. */
static int open_file_system(const struct replica *r)
{
    mem_auto char *device = NULL;
    flow_auto_fd int held __attribute__((unused)) = flush_bypass_open(r->resource.device, r->image, &device);
    return ext4_is_in(device) ? ext4_open(device, true)
                              : detached_mount_open("btrfs", device, "nodiscard", MOUNT_ATTR_NOATIME);
}

int replica_mount(const struct replica *r, struct err *err)
{
    mem_auto char *data = cow_data_in(r->point);
    if (volume_make_dirs(r->point, 0755, err))
        return err->code;
    flow_auto_fd int root = open_file_system(r);
    if (root < 0 || faccessat(root, strrchr(data, '/') + 1, F_OK, 0) != 0)
        return err_set(err, ERR_CORRUPT, "mount %s: %s", r->resource.device, strerror(errno));
    if (json_object_del(r->note, "unmounted") == 0 && replica_save(r, err))
        return err->code;
    if (move_mount(root, "", AT_FDCWD, r->point, MOVE_MOUNT_F_EMPTY_PATH) != 0)
        return err_set_errno(err, "mount %s", r->resource.device);
    subvolume_snapshots_delete_left(r->point);
    return 0;
}

/* A container with a hostPath above the mount point has a copy of the mount. Removing the directory detaches
 * those in all mount namespaces. */
static int unmount_and_demote(const struct replica *r, bool force, struct err *err)
{
    if (loop_image_unmount(r->point, force ? MNT_DETACH : 0, err))
        return err->code;
    mkdir(r->point, 0755);
    flush_bypass_release(r->resource.device, force);
    return drbd_demote(&r->resource, err);
}

int replica_release(const struct replica *r, struct err *err)
{
    if (mounts_has(r->point)) {
        flow_auto_fd int fd = open(r->point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || (syncfs(fd) != 0 && errno != EROFS))
            return err_set_errno(err, "sync %s", r->point);
    }
    return unmount_and_demote(r, false, err) ? err->code = ERR_EXISTS : 0;
}

int replica_disconnect(const struct replica *r, struct err *err)
{
    return drbd_disconnect(json_str_or_empty(r->note, "connection", "local"),
                           json_str_or_empty(r->note, "connection", "remote"), err);
}

/* ---- deposing ---- */

static bool is_outside_pods(const char *point)
{
    return fnmatch(POD_DIRECTORY, point, 0) != 0;
}

void replica_detach_host_mounts(const struct replica *r)
{
    mem_auto char *data = cow_data_in(r->point);
    mounts_detach_binds(strrchr(data, '/'), is_outside_pods);
}

/* A container has the volume's directory, or a part of it, as the root of a mount. After
 * replica_detach_host_mounts, the host has such mounts only in the directories of pods, for subPaths. */
static bool is_user(const char *pid, const char *directory)
{
    mem_auto char *path = mem_printf("/proc/%s/mountinfo", pid);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL) || !strstr(buf_str(&text), directory))
        return false;
    for (char *rest = (char *)text.data, *line; (line = strsep(&rest, "\n"));) {
        const char *root = NULL;
        for (int field = 0; field < 4; field++)
            root = strsep(&line, " ");
        const char *point = strsep(&line, " ");
        if (point && !strncmp(root, directory, strlen(directory)) && is_outside_pods(point))
            return true;
    }
    return false;
}

/* Adds those that it kills to an object, by their ids. */
static int kill_new_users(const char *directory, json_t *killed, struct err *err)
{
    DIR *processes = opendir("/proc");
    if (!processes)
        return err_set_errno(err, "list /proc");
    for (const struct dirent *entry; (entry = readdir(processes));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid <= 1 || pid == getpid() || json_at(killed, entry->d_name))
            continue;
        flow_auto_fd int process = (int)syscall(SYS_pidfd_open, pid, 0);
        if (!is_user(entry->d_name, directory))
            continue;
        if (process < 0 || syscall(SYS_pidfd_send_signal, process, SIGKILL, NULL, 0) != 0)
            kill(pid, SIGKILL);
        json_object_set_new(killed, entry->d_name, json_true());
    }
    closedir(processes);
    return 0;
}

/* Resuming completes the held writes with success, since they are on the local disk. A process with a pending
 * SIGKILL never sees that. One may have forked meanwhile, so the search is repeated. */
static int kill_users(const struct replica *r, struct err *err)
{
    mem_auto char *data = cow_data_in(r->point);
    json_auto_t *killed = json_object();
    replica_detach_host_mounts(r);
    if (is_user("self", strrchr(data, '/'))) /* so would all of the host's processes be */
        return err_set(err, ERR_UNAVAILABLE, "cannot unmount a bind mount of %s", data);
    for (size_t before = SIZE_MAX; before != json_object_size(killed);) {
        before = json_object_size(killed);
        if (kill_new_users(strrchr(data, '/'), killed, err))
            return err->code;
    }
    return 0;
}

/* The kernel panics if a disk completes a request after it has been detached by force. */
int replica_depose(const struct replica *r, const struct drbd_status *status, struct err *err)
{
    struct drbd_status now;
    if (kill_users(r, err) || (status->link != DRBD_STANDALONE && replica_disconnect(r, err)) ||
        drbd_read(&r->resource, &now, err))
        return err->code;
    if (now.disk != DRBD_DISKLESS && now.disk_is_busy)
        return err_set(err, ERR_UNAVAILABLE,
                       "the disk of the replica has requests that it has not completed");
    if ((status->disk != DRBD_DISKLESS && drbd_detach(&r->resource, err)) || drbd_resume(&r->resource, err))
        return err->code;
    return unmount_and_demote(r, true, err);
}

int replica_down(const struct replica *r, struct err *err)
{
    struct drbd_status status;
    if (drbd_read(&r->resource, &status, err))
        return err->code;
    if (status.disk == DRBD_NO_DISK)
        return 0;
    int rc = status.primary                   ? replica_depose(r, &status, err)
             : status.link != DRBD_STANDALONE ? replica_disconnect(r, err)
                                              : 0;
    return rc ?: drbd_down(&r->resource, err);
}

/* ---- expanding ---- */

/* 0: it is not known. */
static uint64_t device_size(const struct replica *r)
{
    flow_auto_fd int fd = open(r->resource.device, O_RDONLY | O_CLOEXEC);
    off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    return size < 0 ? 0 : (uint64_t)size;
}

/* An expansion that was taken back may have left it larger. DRBD would use all of it. */
static int trim_image(const struct replica *r, uint64_t bytes, struct err *err)
{
    if (truncate(r->image, (off_t)bytes) != 0)
        return err_set_errno(err, "truncate %s", r->image);
    loop_image_refresh_all(r->image);
    return 0;
}

static int grow_btrfs(const char *point, struct err *err)
{
    flow_auto_fd int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 && ioctl(fd, BTRFS_IOC_RESIZE, &(struct btrfs_ioctl_vol_args){.name = "max"}) == 0 &&
                   syncfs(fd) == 0
               ? 0
               : err_set_errno(err, "resize %s", point);
}

int replica_expand(const struct replica *r, uint64_t bytes, bool is_alone, bool *done, struct err *err)
{
    *done = false;
    uint64_t before = device_size(r);
    if (!before)
        return err_set(err, ERR_IO, "cannot read the size of %s", r->resource.device);
    bool is_ext4 = ext4_is_in(r->resource.device);
    *done = is_ext4 && ext4_size_in(r->image) >= bytes; /* a small claim has more than it asks for */
    if (*done)
        return 0;
    if (is_ext4 && ext4_check_growable(err))
        return err->code;
    if (before < bytes && (trim_image(r, bytes, err) || drbd_resize(&r->resource, is_alone, err)))
        return err->code;
    uint64_t after = device_size(r);
    if (after < bytes) /* the peer's image has not grown yet */
        return 0;
    if (flush_bypass_refresh(r->resource.device, err))
        return err->code;
    int rc = is_ext4 ? ext4_grow(r->point, after, err) : grow_btrfs(r->point, err);
    *done = !rc;
    return rc;
}
