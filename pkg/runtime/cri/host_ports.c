/*
 * Restores the firewall rules of hostPorts. CNI's portmap creates them only once, when a pod's network is set
 * up. After a flush of the firewall, portmap is run again with the input that containerd gave it, taken from
 * libcni's cached result for each pod. The same results are used to remove the rules when other plugins take
 * over, which would not remove them.
 */
#include "cri/containerd_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "codec/json.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOTES "katena-*"

/* Otherwise the pod is another node's. */
static bool is_on_bridge(const json_t *note, const char *bridge)
{
    size_t i;
    json_t *interface;
    json_array_foreach(json_at(note, "result", "interfaces"), i, interface)
    {
        if (!strcmp(json_str_or_empty(interface, "name"), bridge))
            return true;
    }
    return false;
}

static bool has_ports(const json_t *note)
{
    return json_array_size(json_at(note, "capabilityArgs", "portMappings")) > 0;
}

/* A file in memory that holds the plugin's input. */
static int open_input(const json_t *note)
{
    json_auto_t *input = json_pack(
        "{ss ss ss sb s{sO} sO}", "cniVersion",
        json_str_or_empty(json_object_get(note, "result"), "cniVersion"), "name",
        json_str_or_empty(note, "networkName"), "type", "portmap", "snat", 1, "runtimeConfig", "portMappings",
        json_at(note, "capabilityArgs", "portMappings"), "prevResult", json_object_get(note, "result"));
    int fd = memfd_create("portmap", MFD_CLOEXEC);
    if (fd >= 0 && (json_dumpfd(input, fd, JSON_COMPACT) != 0 || lseek(fd, 0, SEEK_SET) != 0)) {
        close(fd);
        return -1;
    }
    return fd;
}

static bool run_plugin(const char *command, const json_t *note)
{
    char *environment[] = {mem_printf("CNI_COMMAND=%s", command),
                           mem_printf("CNI_CONTAINERID=%s", json_str_or_empty(note, "containerId")),
                           mem_printf("CNI_IFNAME=%s", json_str_or_empty(note, "ifName")),
                           mem_printf("CNI_NETNS=%s", containerd__noted_network(note)),
                           mem_printf("CNI_PATH=%s", portable_cni_dir()),
                           mem_printf("PATH=%s", portable_system_path()),
                           NULL};
    mem_auto char *program = mem_printf("%s/portmap", portable_cni_dir());
    char *argv[] = {program, NULL};
    int input = open_input(note), status = -1;
    pid_t pid;
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, 0);
    posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    if (input >= 0 && posix_spawn(&pid, program, &actions, NULL, argv, environment) == 0)
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
            ;
    posix_spawn_file_actions_destroy(&actions);
    if (input >= 0)
        close(input);
    for (size_t i = 0; environment[i]; i++)
        free(environment[i]);
    return status == 0;
}

/* One pod's ports. When the pod goes meanwhile, its note has gone behind its rules. */
static void restore(const char *path, const json_t *note, const char *bridge)
{
    if (!is_on_bridge(note, bridge) || !has_ports(note) || access(containerd__noted_network(note), F_OK) != 0)
        return;
    if (!run_plugin("ADD", note))
        log_warn("containerd", "cannot reopen the host ports of a pod (%s)", path);
    if (access(path, F_OK) != 0)
        run_plugin("DEL", note);
}

void containerd_restore_ports(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    char *bridge mem_auto = containerd__read_file(paths.bridge);
    if (bridge)
        containerd__each_note(&paths, NOTES, restore, bridge);
    containerd__paths_free(&paths);
}

bool containerd__close_noted_ports(const char *path, const json_t *note)
{
    bool closed = !has_ports(note) || run_plugin("DEL", note);
    if (!closed)
        log_warn("containerd", "cannot close the host ports of a pod (%s)", path);
    return closed;
}

static void close_ports(const char *path, const json_t *note, const char *bridge)
{
    if (is_on_bridge(note, bridge) && containerd__close_noted_ports(path, note))
        unlink(path);
}

void containerd__close_ports(const struct containerd__paths *paths, const char *bridge)
{
    containerd__each_note(paths, NOTES, close_ports, bridge);
}
