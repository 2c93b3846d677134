/* Generates the configuration of a node's containerd, and the CNI configuration of the pod network. */
#include "cri/containerd_internal.h"

#include "base/buf.h"
#include "base/child.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/subprocess.h"
#include "cgroup/exec_lock.h"
#include "codec/json.h"
#include "cri/checkpoint_restore.h"
#include "cri/oci_runtime.h"
#include "cri/registries_render.h"
#include "cri/registry_hosts.h"
#include "cri/toml.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define CAP_SYS_RESOURCE_BIT 24
#define CRUN_HANDLER "crun"
#define CRUN_WRAPPER "/katena-crun"
#define IS_NO_EXEC "[ -z \"$" EXEC_LOCK_VARIABLE "\" ]" /* after put_exec_detection */

/* A setting whose value is a path and what is added to it, whatever characters a path has. */
static void put_path(struct buf *out, const char *name, const char *path, const char *more)
{
    mem_auto char *value = mem_printf("%s%s", path, more);
    buf_printf(out, "%s = ", name);
    toml_put_string(out, value);
    buf_putc(out, '\n');
}

/* A word of a shell script. */
static void put_word(struct buf *out, const char *text)
{
    buf_putc(out, '\'');
    for (const char *p = text; *p; p++)
        buf_puts(out, *p == '\'' ? "'\\''" : (char[]){*p, '\0'});
    buf_putc(out, '\'');
}

static bool has_sys_resource(void)
{
    char *status mem_auto = containerd__read_file("/proc/self/status");
    const char *line = status ? strstr(status, "\nCapEff:") : NULL;
    return line && (strtoull(line + 8, NULL, 16) >> CAP_SYS_RESOURCE_BIT & 1);
}

/* By version 1 of cgroups or by version 2. Who is told to and cannot, complains at each container. */
static bool may_limit_huge_pages(void)
{
    char *controllers mem_auto = containerd__read_file("/sys/fs/cgroup/cgroup.controllers");
    return controllers ? strstr(controllers, "hugetlb") != NULL
                       : access("/sys/fs/cgroup/hugetlb/tasks", F_OK) == 0;
}

/* What the configuration says by now: images are there as that one keeps them. */
static bool has_overlay(const struct containerd__paths *paths)
{
    char *config mem_auto = containerd__read_file(paths->config);
    return config && strstr(config, "snapshotter = \"overlayfs\"");
}

const char *containerd__snapshotter(const struct containerd__paths *paths)
{
    return has_overlay(paths) ? "overlayfs" : "native";
}

/* Whether overlayfs works on the file system of the data directory; found out by a trial mount, for which a
 * full disk has no room. */
static bool overlay_works(const struct containerd__paths *paths)
{
    char *probe mem_auto = mem_printf("%s/probe", paths->dir);
    static const char *const parts[] = {"lower", "upper", "work", "merged"};
    struct err err;
    for (size_t i = 0; i < 4; i++) {
        char *part mem_auto = mem_printf("%s/%s", probe, parts[i]);
        if (containerd__make_dirs(part, &err))
            return has_overlay(paths);
    }
    char *merged mem_auto = mem_printf("%s/merged", probe);
    char *options mem_auto =
        mem_printf("lowerdir=%s/lower,upperdir=%s/upper,workdir=%s/work", probe, probe, probe);
    bool works = mount("overlay", merged, "overlay", 0, options) == 0;
    if (works)
        umount2(merged, MNT_DETACH);
    static const char *const leftovers[] = {"lower", "upper", "work/work", "work", "merged", ""};
    for (size_t i = 0; i < 6; i++) {
        char *path mem_auto = mem_printf("%s/%s", probe, leftovers[i]);
        rmdir(path);
    }
    return works;
}

static char *found_runc;

static void look_for_runc(void)
{
    found_runc = subprocess_find("runc");
}

/* Where containerd is looked for, too, so that newer ones of both can be put before Debian's. */
const char *containerd__find_runc(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static const char *const places[] = {"/usr/bin/runc", "/usr/local/sbin/runc", "/usr/local/bin/runc"};
    pthread_once(&once, look_for_runc);
    for (size_t i = 0; !found_runc && i < 3; i++)
        if (access(places[i], X_OK) == 0)
            return places[i];
    return found_runc ?: "runc";
}

#define CRI_PLUGIN "[plugins.\"io.containerd.grpc.v1.cri\""

static void runtime_text(struct buf *out, const char *handler, const char *program)
{
    buf_printf(out,
               CRI_PLUGIN ".containerd.runtimes.%s]\n  runtime_type = \"io.containerd.runc.v2\"\n"
                          "  pod_annotations = [\"" OCI_RUNTIME_SHIM_GROUP "\"]\n" CRI_PLUGIN
                          ".containerd.runtimes.%s.options]\n  SystemdCgroup = false\n",
               handler, handler);
    put_path(out, "  BinaryName", program, "");
}

static void handlers_text(struct buf *out, const struct containerd__paths *paths, const char *data_dir)
{
    mem_auto char *crun = mem_printf("%s" CRUN_WRAPPER, paths->dir);
    const bool has_wrapper = access(crun, X_OK) == 0;
    json_auto_t *handlers = containerd__handlers(data_dir);
    const char *name;
    json_t *handler;
    json_object_foreach(handlers, name, handler)
    {
        const char *shim = json_str(handler, "shim");
        if (shim)
            buf_printf(out, CRI_PLUGIN ".containerd.runtimes.%s]\n  runtime_type = \"%s\"\n", name, shim);
        else if (has_wrapper && !strcmp(name, CRUN_HANDLER))
            runtime_text(out, name, crun);
        else
            runtime_text(out, name, json_str_or_empty(handler, "program"));
    }
}

static void put_exec_detection(struct buf *out, const struct containerd__paths *paths)
{
    buf_puts(out, "for id; do [ \"$id\" != exec ] || export " EXEC_LOCK_VARIABLE "=");
    put_word(out, paths->dir);
    buf_puts(out, "/" EXEC_LOCK_FILE "; done\n");
}

/* Unless the test succeeds, the script becomes `katena oci-runtime`, if katena is still installed. */
static void put_call_unless(struct buf *out, const char *test, const char *runtime)
{
    buf_auto struct buf katena = BUF_INIT;
    put_word(&katena, child_program());
    buf_printf(out, "%s || [ ! -x %s ] || exec %s oci-runtime ", test, buf_str(&katena), buf_str(&katena));
    put_word(out, runtime);
    buf_puts(out, " '' \"$@\"\n");
}

/* Its last argument is the container, for which there may be an order (checkpoint_restore.h).
 * A shared shim outlives its working directory, about which dash and bash would complain in the container's
 * log. The bundled shell does not. */
static void begin_script(struct buf *out, const struct containerd__paths *paths)
{
    buf_printf(out, "#!%s\n", portable_shell() ?: "/bin/sh");
    put_exec_detection(out, paths);
    buf_puts(out, "order=");
    put_word(out, paths->dir);
    buf_puts(out, "/" CRIU_ORDERS "/$id\n[ ! -f \"$order\" ] || export " CRIU_ORDER_VARIABLE "=\"$order\"\n");
}

/* Scripts, since containerd gives no arguments of ours to a runtime. Only an exec, and containers with a
 * piped stdin, sealed variables or an order, are worth a start of katena. */
static int write_runtimes(const struct containerd__paths *paths, const char *seal_key_file, struct err *err)
{
    const char *runc = containerd__find_runc();
    struct buf katena buf_auto = BUF_INIT, plain buf_auto = BUF_INIT, sealed buf_auto = BUF_INIT;
    put_word(&katena, child_program());
    begin_script(&plain, paths);
    begin_script(&sealed, paths);
    buf_printf(&plain, "[ ! -f \"$order\" ] || exec %s oci-runtime '%s' '' \"$@\"\n", buf_str(&katena), runc);
    put_call_unless(&plain, IS_NO_EXEC " && [ ! -p /proc/self/fd/0 ]", runc);
    buf_printf(&plain, "exec '%s' \"$@\"\n", runc);
    buf_printf(&sealed, "exec %s oci-runtime '%s' ", buf_str(&katena), runc);
    put_word(&sealed, seal_key_file);
    buf_puts(&sealed, " \"$@\"\n");
    int rc = containerd__write_file(paths->runc, buf_str(&plain), 0755, err);
    return rc ? rc : containerd__write_file(paths->sealed, buf_str(&sealed), 0755, err);
}

/* crun before 1.14.3, as in Debian 12 and Ubuntu 24.04, refuses the version of the OCI specification that
 * containerd 2 declares, so the wrapper declares 1.0.2. If the disk is full, crun runs without it. */
static void write_crun_wrapper(const struct containerd__paths *paths, const char *data_dir)
{
    json_auto_t *handlers = containerd__handlers(data_dir);
    const char *crun = json_str(handlers, CRUN_HANDLER, "program");
    if (!crun)
        return;
    mem_auto char *path = mem_printf("%s" CRUN_WRAPPER, paths->dir);
    buf_auto struct buf script = BUF_INIT;
    buf_printf(&script, "#!%s\n", portable_shell() ?: "/bin/sh");
    buf_puts(&script,
             "option=\nfor value; do\n"
             "    [ \"$option\" != --bundle ] ||\n"
             "        sed -i 's/^\\({\"ociVersion\":\"1\\.\\)[^\"]*/\\10.2/' \"$value/config.json\"\n"
             "    option=$value\ndone\n");
    put_exec_detection(&script, paths);
    put_call_unless(&script, IS_NO_EXEC, crun);
    buf_puts(&script, "exec ");
    put_word(&script, crun);
    buf_puts(&script, " \"$@\"\n");
    struct err err;
    if (containerd__write_file(path, buf_str(&script), 0755, &err))
        log_warn("containerd", "crun before 1.14.3 may be unable to start containers: %s", err.message);
}

static void registries_text(struct buf *out, const struct containerd_options *options)
{
    const char *data_dir = options->data_dir;
    mem_auto char *first = options->registries
                               ? mem_printf("%s" REGISTRY_HOSTS_GENERATED ":%s", data_dir, data_dir)
                               : mem_strdup(data_dir);
    buf_puts(out, CRI_PLUGIN ".registry]\n");
    put_path(out, "  config_path", first, REGISTRY_HOSTS_OWN ":" REGISTRY_HOSTS_SHARED);
    registries_render_logins(out, options->registries, &CRI_PLUGIN[1]);
}

/* A full disk is no reason not to start. */
static void write_crictl_config(const struct containerd__paths *paths)
{
    mem_auto char *path = mem_printf("%s/" CONTAINERD_CRICTL_CONFIG, paths->dir);
    mem_auto char *url = mem_printf("unix://%s", paths->socket);
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, "runtime-endpoint: ");
    toml_put_string(&text, url); /* YAML has the same escapes */
    buf_putc(&text, '\n');
    containerd__write_file(path, buf_str(&text), 0644, NULL);
}

static void config_text(struct buf *out, const struct containerd__paths *paths,
                        const struct containerd_options *options)
{
    const char *data_dir = options->data_dir;
    bool own_network = options->pod_cidr, own = options->seal_key_file; /* the runtimes of write_runtimes */
    buf_puts(out, "version = 2\n");
    put_path(out, "root", paths->dir, "/root");
    put_path(out, "state", paths->state, "");
    put_path(out, "temp", paths->state, "/tmp");
    buf_puts(out, "disabled_plugins = [\"io.containerd.snapshotter.v1.aufs\", "
                  "\"io.containerd.snapshotter.v1.btrfs\", \"io.containerd.snapshotter.v1.devmapper\", "
                  "\"io.containerd.snapshotter.v1.zfs\", \"io.containerd.internal.v1.opt\", "
                  "\"io.containerd.internal.v1.restart\", \"io.containerd.tracing.processor.v1.otlp\"]\n");
    /* For containerd 2. Its transfer service finds no hosts.toml by a list of folders,
     * and its NRI would take the socket from the host's own containerd. */
    buf_puts(out, "[plugins.\"io.containerd.cri.v1.images\"]\n  use_local_image_pull = true\n"
                  "[plugins.\"io.containerd.nri.v1.nri\"]\n  disable = true\n");
    /* It would read every container's cgroup each second, for CPU rates that the kubelet computes itself. */
    buf_puts(out, "[plugins.\"io.containerd.cri.v1.runtime\"]\n  stats_collect_period = \"24h\"\n");
    buf_puts(out, "[grpc]\n");
    put_path(out, "  address", paths->socket, "");
    buf_printf(out, CRI_PLUGIN "]\n  sandbox_image = \"%s\"\n  enable_cdi = true\n", CONTAINERD_PAUSE_IMAGE);
    buf_printf(out, "  restrict_oom_score_adj = %s\n", has_sys_resource() ? "false" : "true");
    buf_printf(out, "  disable_hugetlb_controller = %s\n", may_limit_huge_pages() ? "false" : "true");
    /* The agents of other plugins look for the pods' namespaces in /run/netns. */
    buf_printf(out, "  netns_mounts_under_state_dir = %s\n", own_network ? "true" : "false");
    buf_puts(out, "  enable_unprivileged_ports = true\n  enable_unprivileged_icmp = true\n"
                  "  disable_apparmor = false\n"
                  "  stream_server_address = \"127.0.0.1\"\n  stream_server_port = \"0\"\n"
                  "  max_container_log_line_size = 16384\n");
    if (options->selinux)
        buf_puts(out, "  enable_selinux = true\n");
    registries_text(out, options);
    buf_puts(out, CRI_PLUGIN ".cni]\n");
    put_path(out, "  bin_dir", own_network ? portable_cni_dir() : "/opt/cni/bin", "");
    put_path(out, "  conf_dir", own_network ? data_dir : "/etc", own_network ? "/cni" : "/cni/net.d");
    buf_printf(out, CRI_PLUGIN ".containerd]\n  snapshotter = \"%s\"\n  default_runtime_name = \"runc\"\n",
               overlay_works(paths) ? "overlayfs" : "native");
    runtime_text(out, OCI_RUNTIME_USUAL, own ? paths->runc : containerd__find_runc());
    if (own)
        runtime_text(out, OCI_RUNTIME_HANDLER, paths->sealed);
    handlers_text(out, paths, data_dir);
}

/* The last address is left for the node's self-test (host/pod_bridge.h). */
static json_t *address_range(const char *subnet)
{
    struct ip network;
    char end[IP_TEXT_MAX];
    ip_parse_network(&network, subnet);
    int bits = ip_family_bits(network.family);
    const struct ip last = ip_part(&network, bits, ip_part_count(&network, bits) - 3);
    return json_pack("[{s:s, s:s}]", "subnet", subnet, "rangeEnd", ip_print(end, &last));
}

/* A bridge of the node with addresses by host-local; what leaves the cluster's network is masqueraded by the
 * service proxy's rules, since the plugin would do it between nodes, too; hairpin lets a pod reach itself
 * through a service; portmap serves hostPort. */
static void cni_text(struct buf *out, const struct containerd_options *options, const char *bridge)
{
    json_t *ranges = json_array(), *routes = json_array();
    char subnet[IP_TEXT_MAX];
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        if (!ip_network_of(subnet, options->pod_cidr, family))
            continue;
        json_array_append_new(ranges, address_range(subnet));
        json_array_append_new(routes, json_pack("{s:s}", "dst", family == IP_V6 ? "::/0" : "0.0.0.0/0"));
    }
    json_auto_t *network =
        json_pack("{s:s, s:s, s:[{s:s, s:s, s:b, s:b, s:b, s:{s:s, s:s+, s:o, s:o}},"
                  " {s:s, s:{s:b}, s:b}]}",
                  "cniVersion", "0.4.0", "name", "katena", "plugins", "type", "bridge", "bridge", bridge,
                  "isGateway", 1, "ipMasq", 0, "hairpinMode", 1, "ipam", "type", "host-local", "dataDir",
                  options->data_dir, "/cni/networks", "ranges", ranges, "routes", routes, "type", "portmap",
                  "capabilities", "portMappings", 1, "snat", 1);
    if (options->mtu)
        json_set_int(json_array_get(json_at(network, "plugins"), 0), "mtu", options->mtu);
    json_dump_buf(out, network);
}

/* A bridge with an address of another network would keep pods from starting. The node has another network
 * only when it has no pods, or when other plugins take over. Those give the addresses to other pods, and when
 * the old ones go, they take back nothing of what ours gave them. */
static void remove_old_network(const struct containerd__paths *paths,
                               const struct containerd_options *options, const char *cni_path,
                               const char *bridge)
{
    const char *pod_cidr = options->pod_cidr;
    char *old mem_auto = containerd__read_file(cni_path);
    char *subnet mem_auto = pod_cidr ? mem_printf("\"%.*s\"", (int)strcspn(pod_cidr, ","), pod_cidr) : NULL;
    char *addresses mem_auto = mem_printf("%s/cni/networks", options->data_dir);
    if (!old || !*old || (subnet && strstr(old, subnet)))
        return;
    containerd__close_ports(paths, bridge);
    containerd__remove_bridge(bridge);
    containerd__remove_tree(addresses);
}

bool containerd__is_configured(const struct containerd__paths *paths,
                               const struct containerd_options *options)
{
    struct buf config buf_auto = BUF_INIT;
    char *old mem_auto = containerd__read_file(paths->config);
    if (!old)
        return false;
    config_text(&config, paths, options);
    return strcmp(old, config.data) == 0;
}

int containerd__write_config(const struct containerd__paths *paths, const struct containerd_options *options,
                             bool *changed, struct err *err)
{
    const char *bridge = options->bridge ? options->bridge : "katena0";
    struct buf config buf_auto = BUF_INIT;
    struct buf cni buf_auto = BUF_INIT;
    char *cni_dir mem_auto = mem_printf("%s/cni", options->data_dir);
    char *cni_path mem_auto = mem_printf("%s/10-katena.conflist", cni_dir);
    int rc = containerd__make_dirs(paths->dir, err);
    if (rc == 0 && paths->run)
        rc = containerd__make_dirs(paths->run, err);
    if (rc == 0)
        rc = containerd__make_dirs(cni_dir, err);
    if (rc == 0 && options->seal_key_file)
        rc = write_runtimes(paths, options->seal_key_file, err);
    if (rc)
        return rc;
    write_crun_wrapper(paths, options->data_dir);
    config_text(&config, paths, options);
    cni_text(&cni, options, bridge);
    remove_old_network(paths, options, cni_path, bridge);
    char *old mem_auto = containerd__read_file(paths->config);
    *changed = !old || strcmp(old, config.data) != 0;
    rc = containerd__write_file(cni_path, cni.data, 0644, err);
    if (rc == 0)
        rc = containerd__write_file(paths->bridge, bridge, 0644, err);
    if (rc == 0)
        rc = containerd__write_hosts(options, err);
    if (rc == 0 && *changed) {
        chmod(paths->config, 0600); /* it may get logins, and a full disk makes it be written in place */
        rc = containerd__write_file(paths->config, config.data, 0600, err);
    }
    write_crictl_config(paths);
    return rc;
}
