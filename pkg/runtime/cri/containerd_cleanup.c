/* Cleans up what a node's pods have left on the host. */
#include "cri/containerd_internal.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"
#include "cri/runtime.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <linux/sockios.h>
#include <unistd.h>

/* Of a pod whose plugin is gone. Its namespace may lie outside the data directory. */
static void release_network(const char *path, const json_t *note, const void *unused)
{
    (void)unused;
    const char *network = containerd__noted_network(note);
    if (umount2(network, MNT_DETACH) == 0)
        unlink(network);
    unlink(path);
}

static void remove_pods(struct cri_runtime *rt, const struct containerd__paths *paths)
{
    struct err err;
    Cri__ListPodSandboxResponse *list = NULL;
    if (rt->ops->list_sandboxes(rt, &list, &err))
        return;
    for (size_t i = 0; i < list->n_items; i++) {
        const char *id = list->items[i]->id;
        if (!rt->ops->stop_sandbox(rt, id, &err) && !rt->ops->remove_sandbox(rt, id, &err)) {
            pod_cgroup_remove(list->items[i]->metadata->uid);
            continue;
        }
        log_warn("containerd", "cannot remove pod %s: %s", list->items[i]->metadata->name, err.message);
        char *notes mem_auto = mem_printf("*-%s-*", id);
        containerd__each_note(paths, notes, release_network, NULL);
    }
    cri_free(list);
}

/* Whether the words of a process name our socket right after "-address", as a shim's do. */
static bool is_shim_of(const char *command, size_t len, const char *socket)
{
    const char *end = command + len;
    if (!strstr(command, "containerd-shim"))
        return false;
    for (const char *word = command; word < end; word += strlen(word) + 1)
        if (strcmp(word, "-address") == 0 && word + 9 < end && strcmp(word + 9, socket) == 0)
            return true;
    return false;
}

static bool process_is_shim(const char *pid, const char *socket)
{
    char path[300], command[4096];
    snprintf(path, sizeof(path), "/proc/%s/cmdline", pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    size_t len = fread(command, 1, sizeof(command) - 1, file);
    fclose(file);
    command[len] = '\0';
    return is_shim_of(command, len, socket);
}

/* Calls fn for each shim, until it returns false. */
static void each_shim(const char *socket, bool (*fn)(pid_t pid, void *arg), void *arg)
{
    DIR *proc = opendir("/proc");
    if (!proc)
        return;
    bool go_on = true;
    for (struct dirent *entry; go_on && (entry = readdir(proc));)
        if (isdigit((unsigned char)entry->d_name[0]) && process_is_shim(entry->d_name, socket))
            go_on = fn((pid_t)strtol(entry->d_name, NULL, 10), arg);
    closedir(proc);
}

static bool end_shim(pid_t pid, void *arg)
{
    (void)arg;
    containerd__end_process(pid, 2000);
    return true;
}

static bool note_shim(pid_t pid, void *arg)
{
    (void)pid;
    *(bool *)arg = true;
    return false;
}

bool containerd__has_shims(const char *socket)
{
    bool found = false;
    each_shim(socket, note_shim, &found);
    return found;
}

static bool list_shim(pid_t pid, void *pids)
{
    json_array_append_new(pids, json_integer(pid));
    return true;
}

json_t *containerd_shims(const char *data_dir)
{
    mem_auto char *socket = containerd_socket(data_dir);
    json_t *pids = json_array();
    each_shim(socket, list_shim, pids);
    return pids;
}

/* host-local has a file for each address, which begins with the ID of the sandbox. */
static void release_lost_network(const char *path, const json_t *note, const void *arg)
{
    const char *data_dir = arg;
    const json_t *ips = json_at(note, "result", "ips");
    const char *id = json_str_or_empty(note, "containerId");
    containerd__close_noted_ports(path, note);
    release_network(path, note, NULL);
    for (size_t i = 0; i < json_array_size(ips); i++) {
        const char *address = json_str_or_empty(json_array_get(ips, i), "address");
        mem_auto char *file =
            mem_printf("%s/cni/networks/%s/%.*s", data_dir, json_str_or_empty(note, "networkName"),
                       (int)strcspn(address, "/"), address);
        mem_auto char *owner = containerd__read_file(file);
        if (*id && owner && !strncmp(owner, id, strlen(id)))
            unlink(file);
    }
}

void containerd_release_network(const char *data_dir, const char *sandbox_id)
{
    struct containerd__paths paths;
    mem_auto char *notes = mem_printf("*-%s-*", sandbox_id);
    containerd__paths_init(&paths, data_dir);
    containerd__each_note(&paths, notes, release_lost_network, data_dir);
    containerd__paths_free(&paths);
}

void containerd__remove_bridge(const char *name)
{
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {0};
    if (fd < 0 || strlen(name) >= sizeof(request.ifr_name)) {
        if (fd >= 0)
            close(fd);
        return;
    }
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    if (ioctl(fd, SIOCGIFFLAGS, &request) == 0) {
        request.ifr_flags &= ~IFF_UP;
        ioctl(fd, SIOCSIFFLAGS, &request);
        if (ioctl(fd, SIOCBRDELBR, name) != 0)
            log_warn("containerd", "cannot remove the bridge %s", name);
    }
    close(fd);
}

void containerd__remove_tree(const char *path)
{
    const char *const argv[] = {"rm", "-rf", "--one-file-system", path, NULL};
    containerd__run(argv, NULL);
}

/* A containerd to talk to: the running one, or one started for the cleanup. */
static pid_t ensure_running(const struct containerd__paths *paths)
{
    pid_t pid = containerd__running_pid(paths);
    struct err err;
    if (!pid && containerd__spawn(paths, &pid, &err))
        return 0;
    struct cri_runtime *rt = cri_connect(paths->socket);
    int64_t deadline = clock_mono_us() + 15 * INT64_C(1000000);
    for (int rc = -1; rc && clock_mono_us() < deadline;) {
        Cri__VersionResponse *version = NULL;
        rc = rt->ops->version(rt, &version, &err);
        cri_free(version);
        if (rc)
            poll(NULL, 0, 20);
        else
            remove_pods(rt, paths);
    }
    cri_disconnect(rt);
    return pid;
}

/* Anywhere else an administrator may have put a disk: for images, volumes, the chain. */
static bool is_own_mount(const char *point, const char *relative)
{
    static const char *const places[] = {"pods/*",
                                         "kubelet/pods/*",
                                         "kubelet/plugins/*",
                                         "containerd/state",
                                         "containerd/state/*",
                                         "containerd/probe/*",
                                         "containerd/*/tmpmounts/*",
                                         NULL};
    for (const char *const *place = places; *place; place++)
        if (fnmatch(*place, relative, 0) == 0)
            return true;
    mem_auto char *image = mem_printf("%s.img", point), *parent = mem_printf("%s/..", point);
    struct stat inner, outer;
    if (!strcmp(relative, "kubelet")) /* mounts_share binds it onto itself */
        return stat(point, &inner) == 0 && stat(parent, &outer) == 0 && inner.st_dev == outer.st_dev;
    return fnmatch("*/pvc-*", point, 0) == 0 && access(image, F_OK) == 0; /* a volume with a size */
}

static void end_and_unmount(const struct containerd__paths *paths, const char *data_dir)
{
    pid_t pid = containerd__running_pid(paths);
    if (pid)
        containerd__end_process(pid, 10000);
    unlink(paths->pid);
    umount2(paths->state, MNT_DETACH);
    containerd__release_results(data_dir);
}

void containerd_end_if_unused(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    if (!containerd__has_shims(paths.socket))
        end_and_unmount(&paths, data_dir);
    containerd__paths_free(&paths);
}

void containerd_shut_down(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    end_and_unmount(&paths, data_dir);
    containerd__paths_free(&paths);
}

int containerd_stop_all(const char *data_dir, struct err *err)
{
    (void)err;
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    if (access(paths.config, F_OK) == 0) {
        pid_t pid = ensure_running(&paths);
        if (pid)
            containerd__end_process(pid, 10000);
        each_shim(paths.socket, end_shim, NULL);
        unlink(paths.pid);
    }
    containerd__release_results(data_dir);
    mounts_detach_chosen(data_dir, is_own_mount);
    char *bridge mem_auto = containerd__read_file(paths.bridge);
    if (bridge)
        containerd__remove_bridge(bridge);
    char *networks mem_auto = mem_printf("%s/cni/networks", data_dir);
    containerd__remove_tree(paths.state);
    containerd__remove_tree(networks);
    if (paths.run)
        containerd__remove_tree(paths.run);
    containerd__paths_free(&paths);
    return 0;
}
