/* Limits the logs of containerd and runc, neither of which rotates its own. */
#include "cri/containerd_internal.h"

#include "base/log_file.h"
#include "base/mem.h"

#include <dirent.h>

#define RUNC_LOG_BYTES (64 << 10)

/* runc adds a line for each exec that fails, such as that of a probe, to a file in the container's bundle.
 * That is in memory, and the shim reads all of it to report the last line. */
static void limit_runc_logs(const struct containerd__paths *paths)
{
    mem_auto char *tasks = mem_printf("%s/" CONTAINERD__TASKS, paths->state);
    DIR *dir = opendir(tasks);
    if (!dir)
        return;
    for (const struct dirent *task; (task = readdir(dir));) {
        mem_auto char *path = mem_printf("%s/%s/log.json", tasks, task->d_name);
        if (*task->d_name != '.')
            log_file_limit(path, RUNC_LOG_BYTES);
    }
    closedir(dir);
}

void containerd_limit_logs(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    log_file_limit(paths.log, CONTAINERD__LOG_BYTES);
    limit_runc_logs(&paths);
    containerd__paths_free(&paths);
}
