/* See findings.h: objects that configure k3s and its bundled components, other than Traefik. */
#include "import/findings_internal.h"

#include "base/mem.h"
#include "dns/custom.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#define K3S_CLUSTER_DNS "10.43.0.10"
#define LINE_MAX_BYTES 1024 /* of a line that is compared; stock lines are far shorter */

/* The first line of a text that does not match, without its indentation; the caller's. NULL: all do. */
static char *first_other_line(const char *text, const char *pattern)
{
    while (*(text += strspn(text, " \t\r\n"))) {
        size_t len = strcspn(text, "\r\n");
        char *line = mem_strndup(text, len < LINE_MAX_BYTES ? len : LINE_MAX_BYTES);
        if (*line != '#' && !matches(line, pattern))
            return line;
        free(line);
        text += len;
    }
    return NULL;
}

static bool is_edited(const struct finder *f, const char *key, const char *stock)
{
    mem_auto char *line = first_other_line(json_str_or_empty(f->object, "data", key), stock);
    return line;
}

/* ---- CoreDNS ---- */

static bool is_node(const struct finder *f, const char *name)
{
    const json_t *former = f->cluster ? json_at(f->cluster->source, "nodes") : NULL, *node;
    size_t i;
    json_array_foreach(former, i, node)
    {
        if (!strcmp(kube_name(node), name))
            return true;
    }
    return finder_get(f, "nodes", "", name);
}

static bool has_other_hosts(const struct finder *f)
{
    mem_auto char *text = mem_strdup(json_str_or_empty(f->object, "data", "NodeHosts"));
    char *lines = NULL, *words = NULL;
    for (char *line = strtok_r(text, "\r\n", &lines); line; line = strtok_r(NULL, "\r\n", &lines)) {
        const char *address = strtok_r(line, " \t", &words), *name = strtok_r(NULL, " \t", &words);
        if (address && *address != '#' && name && !is_node(f, name))
            return true;
    }
    return false;
}

void find_corefile(const struct finder *f)
{
    static const char stock[] =
        "@(.:53 "
        "{|}|@(errors|health|ready|kubernetes|pods|upstream|fallthrough|ttl|reload|prometheus|cache|loop|"
        "loadbalance|lameduck)?( *)|hosts /etc/coredns/NodeHosts*|forward . /etc/resolv.conf*|"
        "import /etc/coredns/custom/*)";
    if (strcmp(kube_name(f->object), "coredns") != 0)
        return;
    const char *key = is_edited(f, "Corefile", stock) ? "Corefile" : has_other_hosts(f) ? "NodeHosts" : NULL;
    if (key && !finder_runs(f, "?(mirrored-coredns-)coredns", "coredns"))
        finder_add(f,
                   "the changes to its %s have no effect, because katena's DNS is not CoreDNS: move hosts, "
                   "forwarders and rewrites to the ConfigMap coredns-custom",
                   key);
}

/* The cluster DNS has the address that the ConfigMap was written for, if the networks are k3s' defaults. */
void find_custom_dns(const struct finder *f)
{
    if (strcmp(kube_name(f->object), CUSTOM_CONFIGMAP) != 0)
        return;
    struct custom *custom = custom_read(f->object, K3S_CLUSTER_DNS, NULL);
    json_array_extend(f->messages, custom_problems(custom));
    custom_free(custom);
}

/* A Service for the metrics port alone belongs to a monitoring chart, and kube-dns is katena's own. */
void find_dns_selector(const struct finder *f)
{
    const json_t *port;
    bool serves = false;
    size_t i;
    if (!matches(json_str(f->object, "spec", "selector", "k8s-app"), "kube-dns") ||
        !strcmp(kube_name(f->object), "kube-dns"))
        return;
    json_array_foreach(json_at(f->object, "spec", "ports"), i, port) serves |=
        json_int_or(0, port, "targetPort") == 53 || matches(json_str(port, "targetPort"), "dns?(-tcp)");
    if (serves && !finder_runs(f, "?(mirrored-coredns-)coredns", "coredns"))
        finder_add(f,
                   "it has no endpoints, because katena's DNS has no pods: to serve other clients than pods, "
                   "run a DNS server that forwards to the cluster DNS");
}

/* ---- local-path-provisioner ---- */

static bool has_own_paths(const char *text)
{
    json_auto_t *config = json_parse(text, strlen(text), NULL);
    json_auto_t *stock = json_pack("[{ss s[s]}]", "node", "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths",
                                   "/var/lib/rancher/k3s/storage");
    return *text &&
           (!json_equal(json_at(config, "nodePathMap"), stock) || json_at(config, "storageClassConfigs"));
}

void find_storage_config(const struct finder *f)
{
    static const char stock[] =
        "@(set -eu|mkdir -m 0777 -p *|chmod 70[01] *|rm -rf *|while getopts *|do|case $opt in|[psm]?|"
        "@(absolutePath|sizeInBytes|volMode)=$OPTARG|;;|esac|done)";
    const char *config = json_str_or_empty(f->object, "data", "config.json");
    if (strcmp(kube_name(f->object), "local-path-config") != 0)
        return;
    bool paths = has_own_paths(config),
         scripts = is_edited(f, "setup", stock) || is_edited(f, "teardown", stock);
    if ((!paths && !scripts) || finder_runs(f, "local-path-provisioner", "local-path-provisioner"))
        return;
    if (paths && strstr(config, "sharedFileSystemPath"))
        finder_add(f,
                   "sharedFileSystemPath has no effect: use NFS volumes or a CSI driver for shared storage");
    else if (paths)
        finder_add(f, "its paths have no effect, and new volumes are created in the data directory: set "
                      "default-local-storage-path on each node, or nodePath in a StorageClass");
    if (scripts)
        finder_add(f, "its setup and teardown scripts are not run: use an init container, or start the nodes "
                      "with --disable storage and install Rancher's provisioner");
}

void find_storage_class(const struct finder *f)
{
    struct err err;
    if (!matches(json_str(f->object, "provisioner"), STORAGE_LOCAL))
        return;
    bool refused = local_volume_check_class(f->object, &err);
    bool waits = matches(json_str(f->object, "volumeBindingMode"), "WaitForFirstConsumer");
    bool owners = kube_annotation(f->object, "userPattern") || kube_annotation(f->object, "groupPattern") ||
                  kube_annotation(f->object, "permPattern");
    if ((!refused && waits && !owners) || finder_runs(f, "local-path-provisioner", "local-path-provisioner"))
        return;
    if (refused)
        finder_add(f, "its new claims get no volumes: %s. Create the class without that", err.message);
    if (!waits)
        finder_add(
            f,
            "its new claims get no volumes: create the class with volumeBindingMode: WaitForFirstConsumer");
    if (owners)
        finder_add(f, "userPattern, groupPattern and permPattern have no effect: use the pod's fsGroup");
}

/* ---- helm-controller ---- */

/* The URL without its path; the caller's. */
static char *origin_of(const char *url)
{
    const char *host = strstr(url, "://");
    return mem_strndup(url, host ? (size_t)(host + 3 - url) + strcspn(host + 3, "/") : 0);
}

void find_chart_fields(const struct finder *f)
{
    static const char *const of_the_job[] = {"jobImage", "helmVersion", "podSecurityContext",
                                             "securityContext"};
    const json_t *spec = json_at(f->object, "spec");
    const char *repo = json_str_or_empty(spec, "repo"), *chart = json_str_or_empty(spec, "chart");
    mem_auto char *origin = origin_of(*repo ? repo : chart);
    if (!*repo && matches(chart, "stable/*") && !json_at(spec, "chartContent"))
        finder_add(f, "katena has no built-in repository stable: set repo");
    if (matches(origin, "*.svc?(.cluster.local)?(:*)"))
        finder_add(
            f,
            "Helm runs on the host, which cannot resolve the names of Services: use the Service's address");
    for (size_t i = 0; i < sizeof(of_the_job) / sizeof(*of_the_job); i++)
        if (!kube_equal(json_at(spec, of_the_job[i]), NULL) && !matches(json_str(spec, of_the_job[i]), "v3"))
            finder_add(f, "%s has no effect, because Helm runs on the host and not in a Job: remove it",
                       of_the_job[i]);
}

/* ---- the network ---- */

void find_flannel_address(const struct finder *f)
{
    if ((kube_annotation(f->object, "flannel.alpha.coreos.com/public-ip-overwrite") ||
         kube_annotation(f->object, "flannel.alpha.coreos.com/public-ipv6-overwrite")) &&
        !finder_runs(f, "flannel", "flannel"))
        finder_add(f, "flannel's public-ip-overwrite has no effect in katena's pod network: set node-ip or "
                      "node-external-ip on that node");
}

void find_address_pool(const struct finder *f)
{
    const char *first = json_string_value(json_array_get(json_at(f->object, "spec", "addresses"), 0));
    if (!finder_runs(f, "metallb?(/|-)controller", "metallb"))
        finder_add(
            f,
            "it has no effect without MetalLB: give each of its ranges to the option load-balancer-pool, "
            "as in %s=%s",
            kube_name(f->object), first ?: "RANGE");
}

/* ---- k3s itself ---- */

void find_addon(const struct finder *f)
{
    finder_add(f, "katena does not apply the file of an Addon: copy %s into manifests/ of the data directory",
               json_str(f->object, "spec", "source") ?: "it");
}

void find_snapshot(const struct finder *f)
{
    finder_add(f, "katena has no etcd, and cannot restore this snapshot: set the option backup");
}

void find_snapshot_secret(const struct finder *f)
{
    if (matches(json_str(f->object, "type"), "etcd.k3s.cattle.io/s3-config-secret"))
        finder_add(f, "katena has no etcd, and uploads no snapshots with it: set the option backup");
}

static bool installs_k3s(const json_t *plan)
{
    return matches(json_str(plan, "spec", "upgrade", "image"), "?(*/)k3s-upgrade?([:@]*)");
}

bool findings_upgrades_k3s(const char *resource, const json_t *object)
{
    return !strcmp(resource, "plans.upgrade.cattle.io") && installs_k3s(object);
}

void find_upgrade_plan(const struct finder *f)
{
    if (installs_k3s(f->object))
        finder_add(f, "it upgrades k3s, so it would cordon katena's nodes and then fail: delete it, and use "
                      "katena's automatic upgrades");
}
