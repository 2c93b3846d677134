/* See processes.h. */
#include "cgroup/processes.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/pod_freeze.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define KILL_TRIES 200
#define KILL_PAUSE_US 5000
#define DEPTH_MAX 32

char *processes_cgroup(const json_t *pod, const char *id)
{
    return pod_cgroup_of_container(pod, id);
}

static bool is_gone(void)
{
    return errno == ENOENT || errno == ENODEV;
}

int processes_list_cgroup(const char *cgroup, json_t **pids, struct err *err)
{
    mem_auto char *path = mem_printf("%s%s/cgroup.procs", pod_freezer_mount(), cgroup);
    buf_auto struct buf text = BUF_INIT;
    *pids = json_array();
    if (file_read(&text, path, err))
        return is_gone() ? 0 : err->code;
    char *at = text.data;
    for (long pid; text.len && (pid = strtol(at, &at, 10)) > 0;)
        json_array_append_new(*pids, json_integer(pid));
    return 0;
}

int processes_list(const json_t *pod, const char *id, json_t **pids, struct err *err)
{
    mem_auto char *cgroup = processes_cgroup(pod, id);
    return processes_list_cgroup(cgroup, pids, err);
}

bool processes_signal_cgroup(const char *cgroup, int signal)
{
    json_auto_t *pids = NULL;
    struct err err;
    processes_list_cgroup(cgroup, &pids, &err);
    for (size_t i = 0; i < json_array_size(pids); i++)
        kill((pid_t)json_integer_value(json_array_get(pids, i)), signal);
    return json_array_size(pids) > 0;
}

/* Kills what is in a cgroup and in those below it, and removes the empty ones. Returns whether it found any
 * process. In version 1, a frozen process ends only when it is thawed. */
static bool kill_tree(const char *cgroup, int depth)
{
    mem_auto char *path = mem_printf("%s%s", pod_freezer_mount(), cgroup);
    bool found = processes_signal_cgroup(cgroup, SIGKILL);
    DIR *dir = depth < DEPTH_MAX ? opendir(path) : NULL;
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        if (entry->d_type != DT_DIR || !strcmp(entry->d_name, ".") || !strcmp(entry->d_name, ".."))
            continue;
        mem_auto char *child = mem_printf("%s/%s", cgroup, entry->d_name);
        found |= kill_tree(child, depth + 1);
    }
    if (dir)
        closedir(dir);
    if (found)
        pod_freezer_set(cgroup, false);
    else
        pod_cgroup_rmdir(cgroup);
    return found;
}

bool processes_kill_remaining(const char *pod_uid, const char *id)
{
    mem_auto char *cgroup = pod_cgroup_find(pod_uid, id);
    int tries = 0;
    for (; cgroup && tries < KILL_TRIES && kill_tree(cgroup, 0); tries++)
        usleep(KILL_PAUSE_US);
    return tries > 0;
}

/* The youngest first, so that parents seldom find their children stopped. */
int processes_signal(const json_t *pod, const char *id, int signal, struct err *err)
{
    json_auto_t *pids = NULL;
    int rc = processes_list(pod, id, &pids, err);
    for (size_t i = json_array_size(pids); !rc && i-- > 0;)
        if (kill((pid_t)json_integer_value(json_array_get(pids, i)), signal) && errno != ESRCH)
            rc = err_set_errno(err, "signal a process of container %s", id);
    return rc;
}

int processes_freeze(const json_t *pod, const char *id, struct err *err)
{
    mem_auto char *cgroup = processes_cgroup(pod, id);
    return pod_freezer_halt(cgroup, err);
}

int processes_thaw(const json_t *pod, const char *id, struct err *err)
{
    mem_auto char *cgroup = processes_cgroup(pod, id);
    return pod_freezer_set(cgroup, false) || is_gone() ? 0 : err_set_errno(err, "thaw the cgroup %s", cgroup);
}
