/* katena check: what this host lacks for the node that it is configured for. It changes nothing: what the
 * kernel can is tried in network namespaces that go away at once. */
#include "check_partition.h"
#include "check_room.h"
#include "check_storage.h"
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "server.h"

#include "base/deferred.h"
#include "base/file.h"
#include "base/listener.h"
#include "base/mem.h"
#include "base/path_probe.h"
#include "base/portable.h"
#include "base/ports.h"
#include "base/subprocess.h"
#include "base/tree_walk.h"
#include "codec/json.h"
#include "cri/external.h"
#include "cri/registry_hosts.h"
#include "health/unsafe_settings.h"
#include "netcheck/netcheck.h"
#include "pack/flow.h"
#include "proxy/host_listeners.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/timex.h>
#include <sys/vfs.h>
#include <unistd.h>

#define TRIAL_TIMEOUT_US INT64_C(30000000)
#define ROOM_MIN_MIB 1024
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

const struct help check_help = {
    .name = "check",
    .summary = "Check that this host meets the requirements of a node",
    .description =
        "Run preflight checks: find out whether this host meets the requirements of a node, show how to fix "
        "each problem, and report the node's disk usage. A running node also tests its pod network. This "
        "does not change the host.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(HELP_JSON),
    .also_takes = &server_help,
    .notes = "The command also takes the options of `katena server`, and reads the same configuration. The "
             "exit status is 1 if the node cannot run on this host, and 2 if the configuration is invalid.",
};

enum weight { OPTIONAL, WANTED, NEEDED };

struct check {
    const struct node_options *node;
    int failures;
    json_t *results, *ports; /* for -o json */
};

/* One line, and below it the remedy if that is called for. */
__attribute__((format(printf, 5, 6))) static void tell(struct check *c, bool good, enum weight weight,
                                                       const char *remedy, const char *format, ...)
{
    mem_auto char *message = NULL;
    va_list args;
    va_start(args, format);
    if (vasprintf(&message, format, args) < 0)
        abort();
    va_end(args);
    const char *status = good ? "ok" : weight == NEEDED ? "failed" : weight == WANTED ? "warning" : "note";
    json_array_append_new(c->results,
                          json_pack("{ss so so*}", "status", status, "message", output_string(message),
                                    "remedy", good ? NULL : output_string(remedy)));
    if (!output_is_json()) {
        bool failed = !good && weight == NEEDED;
        output_colored(good     ? COLOR_GOOD
                       : failed ? COLOR_BAD
                                : COLOR_WARNING,
                       "%-8s", failed ? "FAILED" : status);
        printf(" %s\n", message);
        if (!good)
            printf("%-8s -> %s\n", "", remedy);
    }
    c->failures += !good && weight == NEEDED;
}

static void check_program(struct check *c, const char *name, enum weight weight, const char *remedy)
{
    mem_auto char *path = subprocess_find(name);
    tell(c, path, weight, remedy, "binary %s", name);
}

static void check_programs(struct check *c)
{
    if (!c->node->container_runtime_endpoint) {
        check_program(c, "containerd", NEEDED, "apt install containerd");
        check_program(c, "runc", NEEDED, "apt install runc");
        mem_auto char *bridge = mem_printf("%s/bridge", portable_cni_dir());
        tell(c, access(bridge, X_OK) == 0, NEEDED, "apt install containernetworking-plugins", "CNI plugins");
    }
    if (!(c->node->disabled & NODE_INGRESS))
        check_program(c, "haproxy", WANTED, "for Ingresses: apt install haproxy");
}

/* ---- the runtime, and the files that only it reads ---- */

static void check_registries(struct check *c)
{
    json_auto_t *mistakes = registry_hosts_mistakes(c->node->data_dir, c->node->registries);
    for (size_t i = 0; i < json_array_size(mistakes); i++)
        tell(c, false, WANTED, "fix the file: until then, image pulls bypass the mirror or fail", "%s",
             json_string_value(json_array_get(mistakes, i)));
}

static enum tree_step check_seccomp_profile(void *check, int dir, const char *name, const struct stat *st)
{
    mem_auto char *path = mem_printf("/proc/self/fd/%d/%s", dir, name);
    buf_auto struct buf text = BUF_INIT;
    struct err err = {0};
    if (!S_ISREG(st->st_mode) || fnmatch("*.json", name, 0) != 0)
        return TREE_GO_ON;
    json_auto_t *profile = file_read(&text, path, &err) ? NULL : json_parse(buf_str(&text), text.len, &err);
    if (!json_str(profile, "defaultAction"))
        tell(check, false, WANTED, "fix the file: containers that use this profile cannot start",
             "seccomp profile %s: %s", name, profile ? "it has no defaultAction" : err.message);
    return TREE_GO_ON;
}

static void check_runtime(struct check *c)
{
    const char *endpoint = c->node->container_runtime_endpoint;
    mem_auto char *seccomp = mem_printf("%s/seccomp", c->node->data_dir);
    flow_auto_fd int profiles = open(seccomp, O_PATH | O_CLOEXEC);
    struct err err;
    bool systemd;
    if (!endpoint)
        check_registries(c);
    else if (cri_check_cgroup_driver(cri_endpoint_path(endpoint), &systemd, &err) == ERR_INVALID)
        tell(c, false, NEEDED, err.message, "cgroup driver of the runtime");
    if (profiles >= 0)
        tree_walk(profiles, check_seccomp_profile, c);
}

/* ---- the kernel ---- */

static bool has_controller(const char *name)
{
    buf_auto struct buf all = BUF_INIT;
    mem_auto char *of_v1 = mem_printf("/sys/fs/cgroup/%s/tasks", name);
    char *rest = NULL;
    if (file_read(&all, "/sys/fs/cgroup/cgroup.controllers", NULL) || !all.len)
        return access(of_v1, F_OK) == 0;
    const char *word = strtok_r(all.data, " \n", &rest);
    while (word && strcmp(word, name) != 0)
        word = strtok_r(NULL, " \n", &rest);
    return word;
}

static void check_cgroups(struct check *c)
{
    static const char *const names[] = {"cpu", "memory", "pids"};
    for (size_t i = 0; i < COUNT(names); i++) {
        mem_auto char *remedy = mem_printf(
            "boot with cgroup_enable=%s (on a Raspberry Pi in /boot/firmware/cmdline.txt)", names[i]);
        tell(c, has_controller(names[i]), NEEDED, remedy, "cgroup controller %s", names[i]);
    }
}

static void check_network(struct check *c)
{
    static const char *const trials[][2] = {
        {"bridges", "ip link add type bridge"},
        {"veth pairs", "ip link add type veth"},
        {"nftables with NAT",
         "nft 'table ip t { chain c { type nat hook postrouting priority 0; masquerade; }; }'"},
    };
    mem_auto char *path = mem_printf("PATH=%s", portable_system_path());
    const char *const env[] = {path, NULL};
    for (size_t i = 0; i < COUNT(trials); i++) {
        mem_auto char *command = mem_printf("unshare --net %s", trials[i][1]);
        const char *const argv[] = {"/bin/sh", "-c", command, NULL};
        struct err err = {0};
        int rc = subprocess_run(
            &(struct subprocess_call){.argv = argv, .env = env, .timeout_us = TRIAL_TIMEOUT_US}, NULL, &err);
        tell(c, !rc, NEEDED,
             "this requires iproute2, nftables and the modules of the running kernel; reboot if the kernel "
             "was upgraded",
             "%s%s%s", trials[i][0], rc ? ": " : "", err.message);
    }
}

/* ---- ports, disk, clock ---- */

static void check_port(struct check *c, const struct port_use *use, int port)
{
    mem_auto char *who = listener_of(port);
    mem_auto char *remedy =
        mem_printf("stop that process%s%s", use->option ? ", or set " : "", use->option ?: "");
    bool ours = who && !strncmp(who, use->program, strlen(use->program));
    if (who || use->first == use->last)
        tell(c, !who || ours, use->flags & PORT_REQUIRED ? NEEDED : WANTED, remedy, "port %d is %s%s", port,
             who ? "in use by " : "free", who ?: "");
}

/* An agent serves Ingresses only if its cluster allows that, which this host does not know. */
static void check_ports(struct check *c)
{
    const struct node_options *o = c->node;
    bool pods = !o->control_plane_only, ingress = pods && !(o->disabled & NODE_INGRESS);
    const struct ports_node node = {.api = o->agent ? 0 : o->port,
                                    .peers = o->agent ? 0 : o->peer_port ?: PORT_PEERS,
                                    .kubelet = pods ? o->kubelet_port : 0,
                                    .dns = pods && !(o->disabled & NODE_DNS) ? PORT_ANY : 0,
                                    .http = ingress,
                                    .https = ingress,
                                    .multicast = !o->agent && !(o->disabled & NODE_MULTICAST),
                                    .wireguard = pods && o->wireguard,
                                    .mirrors = pods && !(o->disabled & NODE_STORAGE),
                                    .shares = pods && !(o->disabled & NODE_STORAGE)};
    json_auto_t *listeners = host_listeners();
    struct port_use rows[PORTS_MAX];
    size_t count = ports_of(rows, &node);
    for (const struct port_use *use = rows; use < rows + count; use++) {
        json_array_append_new(c->ports, json_pack("{ss ss si si}", "use", use->name, "protocol",
                                                  use->protocol, "first", use->first, "last", use->last));
        for (int port = use->first; use->program && port <= use->last; port++) {
            mem_auto char *key = mem_printf("tcp . %d", port);
            if (use->first == use->last ? !(o->agent && !strcmp(use->name, "ingress"))
                                        : !!json_at(listeners, key))
                check_port(c, use, port);
        }
    }
}

/* What a running node finds when it tests its network. */
static void check_running_node(struct check *c)
{
    json_auto_t *result = NULL;
    const json_t *hop;
    struct err err;
    size_t i;
    int rc = netcheck_ask(&result, c->node->data_dir, &err);
    if (rc == ERR_NOT_FOUND)
        return;
    if (rc || json_str(result, "skipped"))
        tell(c, false, rc ? WANTED : OPTIONAL, rc ? err.message : json_str(result, "skipped"),
             "the pod network was not tested");
    json_array_foreach(json_at(result, "hops"), i, hop)
    {
        if (json_bool_at(hop, "ok"))
            tell(c, true, WANTED, NULL, "%s %s",
                 json_bool_at(hop, "fromHost") ? "the host reaches" : "pods reach",
                 json_str_or_empty(hop, "name"));
    }
    if (json_str(result, "message"))
        tell(c, false, WANTED, json_str(result, "message"), "the node's network has a fault");
}

/* Looks at the directory, or at that in which it would be made. Returns the MiB that are free there. */
static long long check_directory(struct check *c, const char *dir, const char *remedy, struct statfs *fs)
{
    mem_auto char *copy = mem_strdup(dir);
    char *there = copy;
    while (statfs(there, fs) != 0 && strlen(there) > 1)
        there = dirname(there);
    tell(c, access(there, W_OK | X_OK) == 0, NEEDED, remedy, "write access to %s", dir);
    return (long long)((uint64_t)fs->f_bavail * (uint64_t)fs->f_bsize >> 20);
}

static void check_storage_path(struct check *c)
{
    static const char elsewhere[] = "choose a --default-local-storage-path on a writable disk";
    const char *path = c->node->storage_path;
    struct statfs fs = {0};
    long long room = check_directory(c, path, elsewhere, &fs);
    tell(c, fs.f_type != TMPFS_MAGIC, WANTED, elsewhere, "persistent file system at %s", path);
    tell(c, room >= ROOM_MIN_MIB, WANTED, "free some disk space for volumes",
         "%lld MiB of free disk space at %s", room, path);
}

static void check_backup_dir(struct check *c, const char *dir)
{
    struct statfs fs;
    if (!dir || *dir != '/')
        return;
    if (!path_responds(dir))
        tell(c, false, WANTED, "check its disk or file server", "response from the backup directory %s", dir);
    else if (statfs(dir, &fs) == 0)
        tell(c, fs.f_type != TMPFS_MAGIC, WANTED, "choose a --backup on a disk",
             "persistent file system at %s", dir);
}

static void check_disk(struct check *c)
{
    static const char elsewhere[] = "choose a --data-dir on a writable local disk";
    struct statfs fs = {0};
    long long room = check_directory(c, c->node->data_dir, elsewhere, &fs);
    tell(c, fs.f_type != TMPFS_MAGIC, WANTED, elsewhere, "persistent file system");
    if (!c->node->control_plane_only && !c->node->container_runtime_endpoint)
        tell(c, fs.f_type != OVERLAYFS_SUPER_MAGIC && fs.f_type != NFS_SUPER_MAGIC, WANTED, elsewhere,
             "file system that supports image layers");
    tell(c, room >= ROOM_MIN_MIB, WANTED, "free some disk space: pods are evicted under disk pressure",
         "%lld MiB of free disk space", room);
}

/* Takes the array. */
static void tell_findings(struct check *c, json_t *findings, enum weight weight)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *remedy = json_str(finding, "remedy");
        tell(c, !remedy, weight, remedy, "%s", json_str(finding, "message"));
    }
    json_decref(findings);
}

/* A new node has refused them with its options. */
static void check_unsafe_settings(struct check *c)
{
    const json_t *each;
    size_t i;
    json_array_foreach(unsafe_settings(), i, each)
        tell(c, false, WANTED, json_str(each, "action"), "%s", json_str(each, "message"));
}

/* Returns false if it had to stop early. */
static bool run_checks(struct check *c)
{
    const struct node_options *node = c->node;
    struct err err;
    tell(c, !deferred_check(deferred_functions, &err), NEEDED, err.message, "shared libraries");
    check_unsafe_settings(c);
    if (!node->control_plane_only) {
        tell(c, geteuid() == 0, NEEDED,
             "running pods requires root, and so does this check; or set --control-plane-only",
             "root privileges");
        if (c->failures)
            return false;
        check_programs(c);
        check_runtime(c);
        check_cgroups(c);
        check_network(c);
        check_running_node(c);
        if (!(node->disabled & NODE_STORAGE))
            tell_findings(c, check_storage(), OPTIONAL);
    }
    if (!(node->disabled & NODE_HELM))
        check_program(c, "helm", WANTED, "for HelmCharts: install katena's package, or put Helm on the PATH");
    check_ports(c);
    check_disk(c);
    check_backup_dir(c, node->backup.target);
    if (node->storage_path && !node->control_plane_only)
        check_storage_path(c);
    int clock_state = adjtimex(&(struct timex){.modes = 0});
    tell(c, clock_state >= 0 && clock_state != TIME_ERROR, WANTED,
         "pods go by the host's clock: install systemd-timesyncd or chrony", "clock synchronization");
    tell_findings(c, check_partition(node), WANTED);
    return true;
}

static int check_host(const struct node_options *node)
{
    json_auto_t *report = json_pack("{sb s[] s[]}", "ok", true, "checks", "ports");
    struct check c = {.node = node, .results = json_at(report, "checks"), .ports = json_at(report, "ports")};
    if (run_checks(&c) && access(node->data_dir, R_OK) == 0) {
        progress_show("Measuring the disk usage of %s", node->data_dir);
        json_object_set_new(report, "disk",
                            check_room(node->data_dir, node->storage_path, node->retention_us));
        progress_end();
    }
    json_object_set_new(report, "ok", json_boolean(!c.failures));
    if (output_is_json())
        output_json(report);
    else if (json_at(report, "disk"))
        check_room_print(json_at(report, "disk"));
    return c.failures ? 1 : 0;
}

int cmd_check(int argc, char **argv)
{
    int status = output_take_format(&argc, argv);
    if (status >= 0)
        return status;
    if (help_is_option(argv[argc - 1]))
        return help_exit(&check_help, true);
    return server_with_options(argc, argv, check_host);
}
