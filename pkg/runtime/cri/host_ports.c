/*
 * Repairs the firewall rules of hostPorts. CNI's portmap creates them only once, when a pod's network is set
 * up. Where they are missing, portmap is run again with the input that containerd gave it, taken from
 * libcni's cached result for each pod. The same results are used to remove the rules when other plugins take
 * over, which would not remove them.
 */
#include "cri/containerd_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "cri/host_ports_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOTES "katena-*"
#define LIST_TIMEOUT_US 20000000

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

/* ---- the node's pods ---- */

struct gathering {
    const char *bridge;
    json_t *notes;
};

static void gather_note(const char *path, const json_t *note, const void *arg)
{
    const struct gathering *gathering = arg;
    (void)path;
    if (is_on_bridge(note, gathering->bridge) && access(containerd__noted_network(note), F_OK) == 0)
        json_array_append(gathering->notes, (json_t *)note);
}

/* The cached results of the sandboxes that run, in a new array. */
static json_t *running_pods(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    char *bridge mem_auto = containerd__read_file(paths.bridge);
    const struct gathering gathering = {bridge, json_array()};
    if (bridge)
        containerd__each_note(&paths, NOTES, gather_note, &gathering);
    containerd__paths_free(&paths);
    return gathering.notes;
}

json_t *containerd_pod_links(const char *data_dir)
{
    json_auto_t *notes = running_pods(data_dir);
    json_t *links = json_pack("{s[]}", "names"), *note, *interface;
    size_t i, k;
    json_array_foreach(notes, i, note)
    {
        json_array_foreach(json_at(note, "result", "interfaces"), k, interface)
        {
            const char *name = json_str_or_empty(interface, "name");
            if (json_str(interface, "sandbox"))
                continue;
            if (strncmp(name, "veth", 4) != 0)
                json_object_set(links, "bridgeMAC", json_at(interface, "mac"));
            else
                json_array_append_new(json_at(links, "names"), json_string(name));
        }
    }
    return links;
}

char *containerd_reservations(const char *data_dir)
{
    return mem_printf("%s/cni/networks/katena", data_dir);
}

/* ---- repairs ---- */

struct repair {
    const char *data_dir;
    const struct ip *network; /* of the node's pods, in one family */
    const json_t *last;
    json_t *rules, *result;
};

static json_t *read_rules(enum ip_family family, struct err *err)
{
    const char *const argv[] = {
        "/bin/sh", "-c", family == IP_V6 ? "exec ip6tables -w 5 -t nat -S" : "exec iptables -w 5 -t nat -S",
        NULL};
    mem_auto char *path = mem_printf("PATH=%s", portable_system_path());
    const char *const env[] = {path, NULL};
    buf_auto struct buf listing = BUF_INIT;
    const struct subprocess_call call = {.argv = argv, .env = env, .timeout_us = LIST_TIMEOUT_US};
    return subprocess_run(&call, &listing, err) ? NULL : host_ports_read_rules(buf_str(&listing));
}

static void note_outcome(const struct repair *r, bool succeeded, const char *failure)
{
    if (succeeded)
        json_object_set_new(r->result, "repaired", json_true());
    else
        json_set_str(r->result, "error", failure);
}

/* A sandbox reserves its address before it gets rules, and releases it after they are gone. So rules without
 * that reservation are not those of a sandbox that is starting or stopping. */
static bool is_stale(const struct repair *r, const char *sandbox, const char *ip)
{
    struct ip address;
    if (!ip_parse(&address, ip) || !ip_within(&address, r->network))
        return false;
    mem_auto char *dir = containerd_reservations(r->data_dir), *path = mem_printf("%s/%s", dir, ip);
    mem_auto char *holder = containerd__read_file(path);
    return !holder || strncmp(holder, sandbox, strlen(sandbox)) != 0;
}

static bool is_running(const json_t *notes, const char *sandbox)
{
    for (size_t i = 0; i < json_array_size(notes); i++)
        if (!strcmp(json_str_or_empty(json_array_get(notes, i), "containerId"), sandbox))
            return true;
    return false;
}

/* The plugin removes all rules of a sandbox, but only if it is given some port. */
static void remove_stale(const struct repair *r, const json_t *notes)
{
    const char *sandbox;
    json_t *rules;
    json_object_foreach(json_at(r->rules, "sandboxes"), sandbox, rules)
    {
        if (is_running(notes, sandbox) || !is_stale(r, sandbox, json_str(rules, "ip")))
            continue;
        json_auto_t *note =
            json_pack("{ss ss ss s{ss} s{s[{si si ss}]}}", "containerId", sandbox, "ifName", "eth0",
                      "networkName", "katena", "result", "cniVersion", "0.4.0", "capabilityArgs",
                      "portMappings", "hostPort", 1, "containerPort", 1, "protocol", "tcp");
        note_outcome(r, run_plugin("DEL", note),
                     "the rules of a hostPort whose pod is gone cannot be removed");
    }
}

/* The rules of a sandbox that is stopping go before its cached result, so they have to be missing twice. */
static void restore(const struct repair *r, const json_t *note)
{
    const char *sandbox = json_str_or_empty(note, "containerId");
    json_auto_t *wanted = host_ports_wanted(note, r->network->family);
    if (host_ports_are_open(r->rules, sandbox, wanted))
        json_array_extend(json_at(r->result, "ports"), wanted);
    else if (json_bool_at(r->rules, "shared") && !json_at(r->last, "missing", sandbox))
        json_object_set_new(json_at(r->result, "missing"), sandbox, json_true());
    else
        note_outcome(r, run_plugin("ADD", note), "the rules of a pod's hostPorts cannot be restored");
}

json_t *containerd_repair_ports(const char *data_dir, const char *pod_cidr, const json_t *last,
                                bool may_have_rules)
{
    json_auto_t *notes = running_pods(data_dir);
    json_t *result = json_pack("{s[] s{}}", "ports", "missing");
    struct ip_pair networks;
    struct err err;
    bool wanted = false;
    for (size_t i = 0; i < json_array_size(notes); i++)
        wanted |= has_ports(json_array_get(notes, i));
    ip_pair_parse_networks(&networks, pod_cidr);
    for (size_t k = 0; (wanted || may_have_rules) && k < networks.count; k++) {
        json_auto_t *rules = read_rules(networks.items[k].family, &err);
        const struct repair r = {data_dir, &networks.items[k], last, rules, result};
        if (!rules && wanted)
            json_object_set_new(result, "error",
                                json_sprintf("the rules of hostPorts cannot be read: %.300s", err.message));
        remove_stale(&r, notes);
        for (size_t i = 0; rules && i < json_array_size(notes); i++)
            restore(&r, json_array_get(notes, i));
    }
    return result;
}

bool containerd__close_noted_ports(const char *path, const json_t *note)
{
    bool closed = !has_ports(note) || run_plugin("DEL", note);
    if (!closed)
        log_warn("containerd", "cannot close the host ports of a pod (%s)", path);
    return closed;
}

static void close_ports(const char *path, const json_t *note, const void *bridge)
{
    if (is_on_bridge(note, bridge) && containerd__close_noted_ports(path, note))
        unlink(path);
}

void containerd__close_ports(const struct containerd__paths *paths, const char *bridge)
{
    containerd__each_note(paths, NOTES, close_ports, bridge);
}
