/* See processes.h. */
#include "cgroup/processes.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/pod_freeze.h"

#include <errno.h>
#include <signal.h>

char *processes_cgroup(const json_t *pod, const char *id)
{
    return pod_cgroup_of_container(pod, id);
}

static bool is_gone(void)
{
    return errno == ENOENT || errno == ENODEV;
}

static int list_cgroup(const char *cgroup, json_t **pids, struct err *err)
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
    return list_cgroup(cgroup, pids, err);
}

bool processes_signal_cgroup(const char *cgroup, int signal)
{
    json_auto_t *pids = NULL;
    struct err err;
    list_cgroup(cgroup, &pids, &err);
    for (size_t i = 0; i < json_array_size(pids); i++)
        kill((pid_t)json_integer_value(json_array_get(pids, i)), signal);
    return json_array_size(pids) > 0;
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
