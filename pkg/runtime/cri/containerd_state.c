/*
 * Keeps containerd's state directory in memory, like /run. The state of running containers is useless after a
 * reboot, and containerd writes there at every exec: a probe every ten seconds would wear out an SD card.
 */
#include "cri/containerd_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"

#include <errno.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>

static bool in_memory(const char *path)
{
    struct statfs fs;
    return statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC;
}

void containerd__prepare_state(const struct containerd__paths *paths)
{
    struct err err;
    /* Where containers run, the directory stays as it is until the next boot: they could not be found again.
     */
    if (in_memory(paths->state) || containerd__has_shims(paths->socket))
        return;
    mounts_detach_below(paths->state);
    containerd__remove_tree(paths->state);
    if (containerd__make_dirs(paths->state, &err))
        log_warn("containerd", "%s", err.message);
    else if (!mounts_tmpfs(paths->state, 0, "mode=0711,size=10%"))
        log_warn("containerd", "its state is kept on the disk: %s", strerror(errno));
}
