/* See node_features.h. */
#include "helpers/node_features.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

/* Calls fn for each container until it returns true; whether one did. */
static bool any_container(const json_t *pod, bool (*fn)(const json_t *container))
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            if (fn(container))
                return true;
        }
    }
    return false;
}

/* ---- What a pod needs ---- */

static bool needs_users(const json_t *pod)
{
    return json_is_false(json_at(pod, "spec", "hostUsers"));
}

static bool needs_strict_groups(const json_t *pod)
{
    return !strcmp(json_str_or_empty(pod, "spec", "securityContext", "supplementalGroupsPolicy"), "Strict");
}

static bool mounts_read_only_trees(const json_t *container)
{
    size_t i;
    json_t *mount;
    json_array_foreach(json_object_get(container, "volumeMounts"), i, mount)
    {
        if (!strcmp(json_str_or_empty(mount, "recursiveReadOnly"), "Enabled"))
            return true;
    }
    return false;
}

static bool needs_read_only_trees(const json_t *pod)
{
    return any_container(pod, mounts_read_only_trees);
}

static bool restarts_all(const json_t *container)
{
    size_t i;
    json_t *rule;
    json_array_foreach(json_object_get(container, "restartPolicyRules"), i, rule)
    {
        if (!strcmp(json_str_or_empty(rule, "action"), "RestartAllContainers"))
            return true;
    }
    return false;
}

bool needs_restart_of_all(const json_t *pod)
{
    return any_container(pod, restarts_all);
}

static bool confines(const json_t *owner)
{
    const char *type = json_str(owner, "securityContext", "appArmorProfile", "type");
    return type && strcmp(type, "Unconfined") != 0;
}

static bool needs_apparmor(const json_t *pod)
{
    const char *key;
    json_t *value;
    json_object_foreach(json_at(pod, "metadata", "annotations"), key, value)
    {
        if (!strncmp(key, NEEDS_APPARMOR_ANNOTATION, strlen(NEEDS_APPARMOR_ANNOTATION)) &&
            strcmp(json_string_value(value), "unconfined") != 0)
            return true;
    }
    return confines(json_object_get(pod, "spec")) || any_container(pod, confines);
}

/* The type spc_t frees from what SELinux forbids, so nothing is lost without it; likewise for a container
 * that is privileged. With a level alone, Kubernetes' conformance has pods run on any node: the kubelet
 * warns. */
static bool is_labelled(const json_t *owner)
{
    const json_t *options = json_at(owner, "securityContext", "seLinuxOptions");
    size_t levels = json_object_get(options, "level") != NULL;
    return json_object_size(options) > levels && strcmp(json_str_or_empty(options, "type"), "spc_t") != 0 &&
           !json_bool_at(owner, "securityContext", "privileged");
}

static bool needs_selinux(const json_t *pod)
{
    return is_labelled(json_object_get(pod, "spec")) || any_container(pod, is_labelled);
}

static bool needs_pod_limits(const json_t *pod)
{
    return json_object_size(json_at(pod, "spec", "resources", "limits")) > 0;
}

/* Manifests for both systems have windowsOptions, which do not apply on Linux. */
static bool needs_windows(const json_t *pod)
{
    return !strcmp(json_str_or_empty(pod, "spec", "os", "name"), "windows");
}

/* Devices, which a driver hands out. */
static bool needs_claims(const json_t *pod)
{
    return json_array_size(json_at(pod, "spec", "resourceClaims")) > 0;
}

static bool needs_runtime_class(const json_t *pod)
{
    return *json_str_or_empty(pod, "spec", "runtimeClassName");
}

bool needs_volumes(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (json_object_get(volume, "persistentVolumeClaim") || json_object_get(volume, "ephemeral"))
            return true;
    }
    return false;
}

static bool has_driver(const json_t *source)
{
    return json_object_get(source, "csi") || json_object_get(source, "nfs") ||
           !strcmp(json_str_or_empty(source, "volumeMode"), "Block");
}

static bool needs_drivers(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) if (has_driver(volume)) return true;
    return false;
}

static bool has_disk(const json_t *source)
{
    return json_object_get(source, "iscsi") || json_object_get(source, "fc");
}

static bool needs_disks(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume) if (has_disk(volume)) return true;
    return false;
}

static bool needs_flex(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i,
                       volume) if (json_object_get(volume, "flexVolume")) return true;
    return false;
}

static bool needs_image_volumes(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i,
                       volume) if (json_object_get(volume, "image")) return true;
    return false;
}

/* ---- Sysctls ---- */

char *needs_sysctl_name(const char *name)
{
    char *out = mem_strdup(name);
    /* Where the first separator is a slash, dots are part of names: "net/ipv4/conf/eth0.1/rp_filter". */
    if (out[strcspn(out, "./")] != '/')
        return out;
    for (char *p = out; *p; p++)
        *p = *p == '/' ? '.' : *p == '.' ? '/' : *p;
    return out;
}

bool needs_sysctl_safe(const char *name)
{
    static const char *const safe[] = {
        "kernel.shm_rmid_forced",           "net.ipv4.ip_local_port_range",
        "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
        "net.ipv4.ping_group_range",        "net.ipv4.tcp_fin_timeout",
        "net.ipv4.tcp_keepalive_intvl",     "net.ipv4.tcp_keepalive_probes",
        "net.ipv4.tcp_keepalive_time",      "net.ipv4.tcp_rmem",
        "net.ipv4.tcp_syncookies",          "net.ipv4.tcp_wmem"};
    for (size_t i = 0; i < sizeof(safe) / sizeof(safe[0]); i++)
        if (!strcmp(name, safe[i]))
            return true;
    return false;
}

/* Whether one of the patterns, with commas between them, is that of the name. */
static bool is_allowed(const char *patterns, const char *name)
{
    for (const char *p = patterns; *p; p += strcspn(p, ","), p += *p == ',') {
        size_t len = strcspn(p, ",");
        bool open = len > 0 && p[len - 1] == '*';
        if (open ? !strncmp(p, name, len - 1) : strlen(name) == len && !strncmp(p, name, len))
            return true;
    }
    return false;
}

static bool sysctls_allowed(const json_t *pod, const char *patterns)
{
    size_t i;
    json_t *sysctl;
    json_array_foreach(json_at(pod, "spec", "securityContext", "sysctls"), i, sysctl)
    {
        char *name mem_auto = needs_sysctl_name(json_str_or_empty(sysctl, "name"));
        if (!needs_sysctl_safe(name) && !is_allowed(patterns, name))
            return false;
    }
    return true;
}

static bool needs_sysctls(const json_t *pod)
{
    return !sysctls_allowed(pod, "");
}

/* ---- What a node can ---- */

/* Of the runtime's usual handler, which has no name. */
bool needs_handler_can(const json_t *node, const char *feature)
{
    size_t i;
    json_t *handler;
    json_array_foreach(json_at(node, "status", "runtimeHandlers"), i, handler)
    {
        if (!*json_str_or_empty(handler, "name"))
            return json_bool_at(handler, "features", feature);
    }
    return false;
}

static bool declares(const json_t *node, const char *feature)
{
    size_t i;
    json_t *declared;
    json_array_foreach(json_at(node, "status", "declaredFeatures"), i, declared)
    {
        if (!strcmp(json_string_value(declared), feature))
            return true;
    }
    return false;
}

bool needs_copies_met(const json_t *node)
{
    return declares(node, NEEDS_COPIES) && (!node_is_agent(node) || declares(node, NEEDS_OWN_COPIES));
}

bool needs_mirrors_met(const json_t *node)
{
    return declares(node, NEEDS_MIRRORS) && needs_copies_met(node);
}

bool needs_ext4_mirrors_met(const json_t *node)
{
    return needs_mirrors_met(node) && declares(node, NEEDS_EXT4_MIRRORS);
}

bool needs_replicas_met(const json_t *node)
{
    return declares(node, NEEDS_COPIES) && node_is_allowed(node, AGENT_ALLOW_REPLICAS);
}

static bool gives_users(const json_t *pod, const json_t *node)
{
    (void)pod;
    return needs_handler_can(node, "userNamespaces");
}

static bool gives_strict_groups(const json_t *pod, const json_t *node)
{
    (void)pod;
    return json_bool_at(node, "status", "features", "supplementalGroupsPolicy");
}

static bool gives_read_only_trees(const json_t *pod, const json_t *node)
{
    (void)pod;
    return needs_handler_can(node, "recursiveReadOnlyMounts");
}

static bool gives_apparmor(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares(node, NEEDS_APPARMOR);
}

static bool gives_selinux(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares(node, NEEDS_SELINUX);
}

static bool gives_pod_limits(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares(node, NEEDS_POD_RESOURCES);
}

static bool gives_restart_of_all(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares(node, NEEDS_RESTART_OF_ALL);
}

/* For what other kubelets have always had. */
static bool declares_or_is_foreign(const json_t *node, const char *feature)
{
    return declares(node, feature) || !kube_annotation(node, NEEDS_OWN_NODE);
}

static bool gives_runtime_class(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_RUNTIME_CLASSES);
}

static bool gives_volumes(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_VOLUMES);
}

static bool gives_claims(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_CLAIMS);
}

static bool gives_drivers(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_DRIVERS);
}

static bool gives_disks(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_DISKS);
}

static bool gives_flex(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_FLEX);
}

static bool gives_image_volumes(const json_t *pod, const json_t *node)
{
    (void)pod;
    return declares_or_is_foreign(node, NEEDS_IMAGE_VOLUMES);
}

bool needs_source_met(const json_t *source, const json_t *node)
{
    return (!has_driver(source) || gives_drivers(NULL, node)) &&
           (!has_disk(source) || gives_disks(NULL, node)) &&
           (!json_object_get(source, "flexVolume") || gives_flex(NULL, node));
}

static bool gives_sysctls(const json_t *pod, const json_t *node)
{
    const char *patterns = kube_annotation(node, NEEDS_SYSCTLS);
    return patterns && sysctls_allowed(pod, patterns);
}

static bool gives_none(const json_t *pod, const json_t *node)
{
    (void)pod;
    (void)node;
    return false;
}

#define NEED(reason, what)                           \
    {                                                \
        reason, "node(s) didn't support " what, what \
    }

static const struct {
    struct need need;
    bool (*needed)(const json_t *pod);
    bool (*given)(const json_t *pod, const json_t *node);
} table[] = {
    {NEED("PodOSNotSupported", "Windows containers"), needs_windows, gives_none},
    {NEED("UserNamespacesNotSupported", "user namespaces"), needs_users, gives_users},
    {NEED("SupplementalGroupsPolicyNotSupported", "the supplementalGroupsPolicy Strict"), needs_strict_groups,
     gives_strict_groups},
    {NEED("AppArmor", "AppArmor"), needs_apparmor, gives_apparmor},
    {NEED("SELinux", "SELinux"), needs_selinux, gives_selinux},
    {NEED("SysctlForbidden", "sysctls that are unsafe"), needs_sysctls, gives_sysctls},
    {NEED("PodLevelResourcesNotSupported", "pod-level resources"), needs_pod_limits, gives_pod_limits},
    {NEED("RecursiveReadOnlyNotSupported", "recursive read-only mounts"), needs_read_only_trees,
     gives_read_only_trees},
    {NEED("PersistentVolumesNotSupported", "persistent volume claims"), needs_volumes, gives_volumes},
    {NEED("RuntimeClassesNotSupported", "runtime classes"), needs_runtime_class, gives_runtime_class},
    {NEED("VolumeDriversNotSupported", "volumes of CSI and NFS"), needs_drivers, gives_drivers},
    {NEED("ResourceClaimsNotSupported", "resource claims"), needs_claims, gives_claims},
    {NEED("ImageVolumesNotSupported", "volumes of images"), needs_image_volumes, gives_image_volumes},
    {NEED("SCSIVolumesNotSupported", "volumes of iSCSI and Fibre Channel"), needs_disks, gives_disks},
    {NEED("FlexVolumesNotSupported", "FlexVolume drivers"), needs_flex, gives_flex},
    {NEED("PodFeatureUnsupported", "the restart of all containers"), needs_restart_of_all,
     gives_restart_of_all},
};
#define NEEDS (sizeof(table) / sizeof(table[0]))

unsigned needs_of(const json_t *pod)
{
    unsigned needs = 0;
    for (size_t i = 0; i < NEEDS; i++)
        if (table[i].needed(pod))
            needs |= 1u << i;
    return needs;
}

const struct need *needs_unmet(unsigned needs, const json_t *pod, const json_t *node)
{
    for (size_t i = 0; i < NEEDS; i++)
        if (needs & 1u << i && !table[i].given(pod, node))
            return &table[i].need;
    return NULL;
}

json_t *needs_told(const json_t *node)
{
    return json_pack("{s:{s:{s:s*, s:s*, s:s*}}, s:{s:O*, s:O*, s:O*}}", "metadata", "annotations", AGENT_KEY,
                     kube_annotation(node, AGENT_KEY), NEEDS_SYSCTLS, kube_annotation(node, NEEDS_SYSCTLS),
                     NEEDS_OWN_NODE, kube_annotation(node, NEEDS_OWN_NODE), "status", "runtimeHandlers",
                     json_at(node, "status", "runtimeHandlers"), "features",
                     json_at(node, "status", "features"), "declaredFeatures",
                     json_at(node, "status", "declaredFeatures"));
}
