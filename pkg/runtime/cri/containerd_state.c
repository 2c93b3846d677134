/*
 * Prepares containerd's state directory. It is kept in memory, like /run: the state of running containers is
 * useless after a reboot, and containerd writes there at every exec, which would wear out an SD card.
 */
#include "cri/containerd_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/subprocess.h"

#include <dirent.h>
#include <errno.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SHIM "containerd-shim-runc-v2"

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

void containerd__forget_other_shims(const struct containerd__paths *paths)
{
    mem_auto char *own = subprocess_find(SHIM);
    mem_auto char *tasks = mem_printf("%s/" CONTAINERD__TASKS, paths->state);
    DIR *dir = own ? opendir(tasks) : NULL;
    if (!dir)
        return;
    for (const struct dirent *task; (task = readdir(dir));) {
        mem_auto char *record = mem_printf("%s/%s/shim-binary-path", tasks, task->d_name);
        mem_auto char *binary = containerd__read_file(record);
        if (binary && !strcmp(basename(binary), SHIM) && strcmp(binary, own) != 0)
            unlink(record);
    }
    closedir(dir);
}
