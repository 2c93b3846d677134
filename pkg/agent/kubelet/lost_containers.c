/* See lost_containers.h. */
#include "kubelet/lost_containers.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/processes.h"
#include "codec/json.h"
#include "cri/containerd.h"
#include "cri/store.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

struct container_name {
    char pod_uid[64]; /* "": the pod has no cgroup of its own */
    char id[65];      /* "": the process is in no container */
};

static struct container_name container_of(pid_t pid)
{
    mem_auto char *path = mem_printf("/proc/%d/cgroup", (int)pid);
    buf_auto struct buf text = BUF_INIT;
    struct container_name name = {0};
    const char *at = file_read(&text, path, NULL) ? NULL : strstr(buf_str(&text), ":" POD_CGROUP_ROOT "/");
    if (at && sscanf(at, ":" POD_CGROUP_ROOT "/pod%63[^/\n]/%64[0-9a-f]", name.pod_uid, name.id) != 2)
        sscanf(at, ":" POD_CGROUP_ROOT "/%64[0-9a-f]", name.id);
    return name;
}

static pid_t parent_of(pid_t pid)
{
    mem_auto char *path = mem_printf("/proc/%d/stat", (int)pid);
    buf_auto struct buf text = BUF_INIT;
    const char *end = file_read(&text, path, NULL) ? NULL : strrchr(buf_str(&text), ')');
    return end && strlen(end) > strlen(") S ") ? atoi(end + strlen(") S ")) : 0;
}

/* By the PID of a process, the array of its children's. */
static json_t *list_children(void)
{
    json_t *children = json_object();
    DIR *proc = opendir("/proc");
    for (const struct dirent *entry; proc && (entry = readdir(proc));) {
        pid_t pid = atoi(entry->d_name);
        mem_auto char *parent = pid > 0 ? mem_printf("%d", (int)parent_of(pid)) : NULL;
        if (parent)
            json_array_append_new(json_array_ensure(children, parent), json_integer(pid));
    }
    if (proc)
        closedir(proc);
    return children;
}

/* A shim waits for containerd to delete its containers, so one that has only lost ones would never exit. */
static void kill_lost_of_shim(const char *data_dir, pid_t shim, const json_t *children)
{
    mem_auto char *endpoint = containerd_socket(data_dir);
    const struct container_name outer = container_of(shim); /* the node may itself run in a pod */
    bool has_lost = false, has_others = false;
    for (size_t i = 0; i < json_array_size(children); i++) {
        const struct container_name name =
            container_of((pid_t)json_integer_value(json_array_get(children, i)));
        if (!*name.id || !strcmp(name.id, outer.id))
            continue;
        if (!store_lacks_container(endpoint, name.id)) {
            has_others = true;
        } else if (processes_kill_remaining(name.pod_uid, name.id)) {
            log_warn("kubelet", "killed the processes of container %.12s, which the runtime has lost",
                     name.id);
            containerd_release_network(data_dir, name.id);
            has_lost = true;
        }
    }
    if (has_lost && !has_others)
        kill(shim, SIGKILL);
}

void lost_containers_kill_all(const char *data_dir)
{
    json_auto_t *shims = containerd_shims(data_dir);
    json_auto_t *children = json_array_size(shims) ? list_children() : NULL;
    for (size_t i = 0; i < json_array_size(shims); i++) {
        pid_t shim = (pid_t)json_integer_value(json_array_get(shims, i));
        mem_auto char *key = mem_printf("%d", (int)shim);
        kill_lost_of_shim(data_dir, shim, json_object_get(children, key));
    }
}

static bool has_mounted(const json_t *pids, const char *target, const char *source)
{
    struct stat ours, its;
    if (stat(source, &ours))
        return false;
    for (size_t i = 0; i < json_array_size(pids); i++) {
        mem_auto char *path =
            mem_printf("/proc/%d/root/%s", (int)json_integer_value(json_array_get(pids, i)), target);
        if (!stat(path, &its) && its.st_dev == ours.st_dev && its.st_ino == ours.st_ino)
            return true;
    }
    return false;
}

void lost_containers_kill(const struct kubelet_container *c, const json_t *object,
                          const struct kubelet_instance *instance)
{
    mem_auto char *cgroup = pod_cgroup_find(c->pod->uid, instance->id), *dir = kubelet_pod_dir(c->pod);
    mem_auto char *source = mem_printf("%s/containers/%s/%u", dir, c->name, instance->attempt);
    const char *target = json_str_or_empty(pod_container_spec(object, c), "terminationMessagePath");
    json_auto_t *pids = NULL;
    struct err err;
    if (cgroup && !processes_list_cgroup(cgroup, &pids, &err) &&
        has_mounted(pids, *target ? target : "/dev/termination-log", source))
        instance_kill_remaining(c->pod, instance);
}
