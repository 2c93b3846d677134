/*
 * Registers this host's Node object and updates its status. It is written at startup, and again only when
 * something in it changes: peer liveness is not tracked through the API, so there is no periodic heartbeat,
 * and an idle node writes nothing. Peers that cannot reach the node for a while mark it as unreachable; when
 * the node sees that, it corrects the status.
 */
#include "base/clock.h"
#include "base/disk_size.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "katena_version.h"
#include "kubelet/device/devices.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/partition/fence.h"
#include "object/condition.h"
#include "volume/volume_records.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>

#define KUBELET_VERSION ("v" KUBERNETES_RELEASE ".0+katena-" KATENA_VERSION)
#define ANNOTATION_API "katena.io/api-endpoint"
#define LEASE_NAMESPACE "kube-node-lease"
#define RETRY_US INT64_C(5000000)

static char *read_line(const char *path)
{
    char line[256] = "";
    FILE *file = fopen(path, "re");
    if (file) {
        if (fgets(line, sizeof(line), file))
            line[strcspn(line, "\n")] = '\0';
        fclose(file);
    }
    return mem_strdup(line);
}

static char *os_image(void)
{
    char line[256], name[200] = "Linux";
    FILE *file = fopen("/etc/os-release", "re");
    while (file && fgets(line, sizeof(line), file))
        if (sscanf(line, "PRETTY_NAME=\"%199[^\"]\"", name) == 1)
            break;
    if (file)
        fclose(file);
    return mem_strdup(name);
}

static const char *architecture(const struct utsname *host)
{
    return strcmp(host->machine, "x86_64") == 0    ? "amd64"
           : strcmp(host->machine, "aarch64") == 0 ? "arm64"
                                                   : host->machine;
}

static json_t *node_info(struct kubelet *k, const struct utsname *host, struct err *err)
{
    Cri__VersionResponse *version = NULL;
    if (k->rt->ops->version(k->rt, &version, err))
        return NULL;
    json_t *info = json_object();
    char *machine mem_auto = read_line("/etc/machine-id");
    char *system mem_auto = read_line("/sys/class/dmi/id/product_uuid");
    char *boot mem_auto = read_line("/proc/sys/kernel/random/boot_id");
    char *image mem_auto = os_image();
    json_set_str(info, "machineID", machine);
    json_set_str(info, "systemUUID", *system ? system : machine);
    json_set_str(info, "bootID", boot);
    json_set_str(info, "kernelVersion", host->release);
    json_set_str(info, "osImage", image);
    json_object_set_new(info, "containerRuntimeVersion",
                        json_sprintf("%s://%s", version->runtime_name,
                                     version->runtime_version + (*version->runtime_version == 'v')));
    json_set_str(info, "kubeletVersion", KUBELET_VERSION);
    json_set_str(info, "kubeProxyVersion", "");
    json_set_str(info, "operatingSystem", "linux");
    json_set_str(info, "architecture", architecture(host));
    cri_free(version);
    return info;
}

int64_t kubelet_storage_bytes(const struct kubelet *k)
{
    struct statvfs fs = {0};
    statvfs(k->data_dir, &fs);
    return (int64_t)(fs.f_blocks * fs.f_frsize);
}

static void set_size(json_t *list, const char *name, int64_t bytes)
{
    char text[32];
    disk_size_text(text, bytes);
    json_set_str(list, name, text);
}

static json_t *resources(struct kubelet *k, int64_t cpu_milli, int64_t memory_bytes, int64_t storage_bytes)
{
    json_t *out = json_object(), *bytes;
    const char *name;
    json_object_foreach(k->huge_pages, name, bytes) set_size(out, name, json_integer_value(bytes));
    json_object_set_new(out, "cpu",
                        cpu_milli % 1000 ? json_sprintf("%lldm", (long long)cpu_milli)
                                         : json_sprintf("%lld", (long long)cpu_milli / 1000));
    json_object_set_new(out, "ephemeral-storage", json_sprintf("%lldKi", (long long)storage_bytes / 1024));
    json_object_set_new(out, "memory", json_sprintf("%lldKi", (long long)memory_bytes / 1024));
    json_object_set_new(out, "pods", json_sprintf("%d", (int)(k->settings.max_pods ?: KUBELET_PODS_MAX)));
    return out;
}

/* Extended resources that somebody has written into the capacity are allocatable, for as long as they are
 * there. */
static void add_advertised(json_t *status, const json_t *node)
{
    json_t *has = json_at(status, "capacity"), *gives = json_at(status, "allocatable"), *amount;
    const char *name;
    json_object_update_missing(has, json_at(node, "status", "capacity"));
    json_object_update_missing(gives, has);
    json_object_foreach(json_at(node, "status", "allocatable"), name, amount)
    {
        if (!json_object_get(has, name))
            json_object_set_new(gives, name, json_null());
    }
}

static void add_condition(json_t *list, const json_t *node, const struct condition *wanted)
{
    json_t *old = kube_condition(node, wanted->type),
           *condition = condition_new(old, wanted, clock_wall_us());
    condition_stamp(condition, "lastHeartbeatTime", clock_wall_us());
    if (json_equal(json_at(old, "status"), json_at(condition, "status")) &&
        json_str(old, "lastHeartbeatTime"))
        json_object_set(condition, "lastHeartbeatTime", json_at(old, "lastHeartbeatTime"));
    json_array_append_new(list, condition);
}

/* Of each pair, the second is for a node under pressure. */
static const struct {
    const char *type, *states[2], *messages[2];
} pressures[] = {
    {"MemoryPressure",
     {"SufficientMemory", "InsufficientMemory"},
     {"sufficient memory available", "insufficient memory available"}},
    {"DiskPressure", {"NoDiskPressure", "DiskPressure"}, {"no disk pressure", "disk pressure"}},
    {"PIDPressure",
     {"SufficientPID", "InsufficientPID"},
     {"sufficient PID available", "insufficient PID available"}},
};
#define PRESSURES (sizeof(pressures) / sizeof(*pressures))

static json_t *node_conditions(struct kubelet *k, const json_t *node)
{
    const bool under[PRESSURES] = {k->pressure[PRESSURE_MEMORY], k->disk_pressure,
                                   k->pressure[PRESSURE_PIDS]};
    const struct disk_fault fault = kubelet_disk_fault(k);
    json_t *list = json_array();
    for (size_t i = 0; i < PRESSURES; i++) {
        mem_auto char *reason = mem_printf("KubeletHas%s", pressures[i].states[under[i]]);
        mem_auto char *message = mem_printf("kubelet has %s", pressures[i].messages[under[i]]);
        if (*fault.message && !strcmp(pressures[i].type, "DiskPressure"))
            add_condition(list, node,
                          &(struct condition){"DiskPressure", true, NODE_DISK_FAILING, fault.message});
        else
            add_condition(list, node, &(struct condition){pressures[i].type, under[i], reason, message});
    }
    if (k->host_defects || kube_condition(node, NODE_HOST_DEFECT))
        add_condition(list, node,
                      &(struct condition){NODE_HOST_DEFECT, k->host_defects != NULL,
                                          k->host_defects ? "KubeletFoundDefect" : "KubeletFoundNoDefect",
                                          k->host_defects ?: "the host has no known defect"});
    add_condition(
        list, node,
        fault.lasts ? &(struct condition){"Ready", false, NODE_DISK_FAILING, fault.message}
                    : &(struct condition){"Ready", true, "KubeletReady", "kubelet is posting ready status"});
    return list;
}

static void add_addresses(json_t *list, const char *type, const char *addresses)
{
    json_auto_t *each = network_split(addresses);
    json_t *address;
    size_t i;
    json_array_foreach(each, i, address)
        json_array_append_new(list, json_pack("{s:s, s:O}", "type", type, "address", address));
}

static json_t *node_status(struct kubelet *k, const json_t *node, const struct utsname *host, struct err *err)
{
    json_auto_t *images = kubelet_node_images(k, err);
    json_t *info = images ? node_info(k, host, err) : NULL;
    if (!info)
        return NULL;
    json_t *status = json_pack("{s:O}", "images", images);
    int64_t storage = kubelet_storage_bytes(k),
            reserved = kubelet_settings_reserved(&k->settings).storage_bytes;
    json_object_set_new(status, "capacity", resources(k, k->cpus * INT64_C(1000), k->memory_bytes, storage));
    json_object_set_new(
        status, "allocatable",
        resources(k, k->pod_cpu_milli, k->pod_memory_bytes, storage > reserved ? storage - reserved : 0));
    devices_count(k->devices, status);
    json_object_set_new(status, "conditions", node_conditions(k, node));
    json_t *addresses = json_array_ensure(status, "addresses");
    add_addresses(addresses, "InternalIP", k->node_addresses);
    add_addresses(addresses, "ExternalIP", k->external_addresses);
    add_addresses(addresses, "Hostname", k->node_name);
    if (k->daemon_port)
        json_object_set_new(status, "daemonEndpoints",
                            json_pack("{s:{s:i}}", "kubeletEndpoint", "Port", k->daemon_port));
    json_object_set_new(status, "nodeInfo", info);
    json_object_update(status, json_object_get(k->abilities, "status"));
    return status;
}

static json_t *node_labels(struct kubelet *k, const struct utsname *host)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:s}", "beta.kubernetes.io/arch", architecture(host),
                     "beta.kubernetes.io/os", "linux", "kubernetes.io/arch", architecture(host),
                     "kubernetes.io/hostname", k->node_name, "kubernetes.io/os", "linux");
}

/* What of `wanted` the object's map does not have, or has otherwise. Null: it is to have none. */
static json_t *missing_of(json_t *wanted, const json_t *have)
{
    json_t *missing = json_object();
    const char *key;
    json_t *value;
    json_object_foreach(wanted, key, value)
    {
        const json_t *old = json_object_get(have, key);
        if (json_is_null(value) ? old != NULL : !json_equal(old, value))
            json_object_set(missing, key, value);
    }
    return missing;
}

/* Replaces *node if that changes it. */
static int apply_registration(struct kubelet *k, json_t **node, struct err *err)
{
    json_auto_t *wanted = json_deep_copy(*node), *written = NULL;
    int rc = registration_apply(wanted, &(struct registration){k->labels, k->taints}, k->client, err);
    if (rc || json_equal(wanted, *node))
        return rc;
    rc = client_update(k->client, &kube_nodes, NULL, wanted, &written, err);
    if (!rc) {
        json_decref(*node);
        *node = json_incref(written);
    }
    return rc;
}

/* Gets the node, or makes it; labels and annotations of ours that are missing are added. */
static int ensure_node(struct kubelet *k, const struct utsname *host, json_t **node, struct err *err)
{
    json_auto_t *labels = node_labels(k, host);
    json_auto_t *annotations =
        json_pack("{s:s*, s:s?}", ANNOTATION_API, k->api_endpoint, NEEDS_SYSCTLS, k->unsafe_sysctls);
    json_object_update(annotations, k->annotations);
    int rc = client_get(k->client, &kube_nodes, NULL, k->node_name, node, err);
    if (rc == ERR_NOT_FOUND) {
        json_t *networks = network_split(k->pod_cidr);
        json_auto_t *object = json_pack("{s:s, s:s, s:{s:s, s:O, s:o}, s:{s:O, s:o}}", "apiVersion", "v1",
                                        "kind", "Node", "metadata", "name", k->node_name, "labels", labels,
                                        "annotations", missing_of(annotations, NULL), "spec", "podCIDR",
                                        json_array_get(networks, 0), "podCIDRs", networks);
        return registration_apply(object, &(struct registration){k->labels, k->taints}, k->client, err)
                   ?: client_create(k->client, &kube_nodes, NULL, object, node, err);
    }
    if (!rc && !k->agent) /* an agent's labels and taints are set when it joins */
        rc = apply_registration(k, node, err);
    if (rc)
        return rc;
    json_auto_t *new_labels = missing_of(labels, json_at(*node, "metadata", "labels"));
    json_auto_t *new_annotations = missing_of(annotations, json_at(*node, "metadata", "annotations"));
    if (json_object_size(new_labels) == 0 && json_object_size(new_annotations) == 0)
        return 0;
    json_auto_t *patch =
        json_pack("{s:{s:O, s:O}}", "metadata", "labels", new_labels, "annotations", new_annotations);
    return client_patch(k->client, &kube_nodes, NULL, NULL, k->node_name, CLIENT_PATCH_MERGE, patch, NULL,
                        err);
}

static bool status_differs(const json_t *node, const json_t *status)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)status, key, value)
    {
        if (!kube_equal(json_at(node, "status", key), value))
            return true;
    }
    return false;
}

/* Clients look for the node's Lease. It says who holds it, and no time: nothing renews it
 * (docs/internals/kubelet.md). */
static int ensure_lease(struct kubelet *k, const json_t *node, struct err *err)
{
    json_auto_t *old = NULL;
    int rc = client_get(k->client, &kube_leases, LEASE_NAMESPACE, k->node_name, &old, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *lease =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:[{s:s, s:s, s:s, s:s}]}, s:{s:s}}", "apiVersion",
                  "coordination.k8s.io/v1", "kind", "Lease", "metadata", "name", k->node_name, "namespace",
                  LEASE_NAMESPACE, "ownerReferences", "apiVersion", "v1", "kind", "Node", "name",
                  k->node_name, "uid", kube_uid(node), "spec", "holderIdentity", k->node_name);
    rc = client_create(k->client, &kube_leases, LEASE_NAMESPACE, lease, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

/* An event for each condition that differs from what the node had. */
static void tell_pressures(struct kubelet *k, const json_t *node, const json_t *written)
{
    for (size_t i = 0; i < PRESSURES; i++) {
        const char *now = kube_condition_status(written, pressures[i].type);
        mem_auto char *reason = mem_printf("NodeHas%s", pressures[i].states[!strcmp(now, "True")]);
        if (strcmp(kube_condition_status(node, pressures[i].type), now) != 0)
            event_record_kind(k->events, "v1", "Node", node, EVENT_NORMAL, reason,
                              "Node %s status is now: %s", k->node_name, reason);
    }
    if (k->host_defects && strcmp(kube_condition_status(node, NODE_HOST_DEFECT), "True") != 0)
        event_record_kind(k->events, "v1", "Node", node, EVENT_WARNING, NODE_HOST_DEFECT, "%s",
                          k->host_defects);
}

int kubelet_register_node(struct kubelet *k, struct err *err)
{
    struct utsname host;
    json_auto_t *node = NULL;
    uname(&host);
    int rc = ensure_node(k, &host, &node, err);
    if (!rc)
        rc = ensure_lease(k, node, err);
    if (rc)
        return err_wrap(err, "register node %s", k->node_name);
    json_t *status = node_status(k, node, &host, err);
    if (!status)
        return err->code;
    json_auto_t *patch = json_pack("{s:o}", "status", status);
    json_auto_t *own_capacity = json_copy(json_at(status, "capacity"));
    add_advertised(status, node);
    if (!status_differs(node, status))
        return 0;
    json_object_set(status, "capacity", own_capacity); /* what others take back meanwhile must not return */
    /* They would be merged by their types, of which two can be the same. */
    if (!kube_equal(json_at(node, "status", "addresses"), json_at(status, "addresses")))
        json_array_append_new(json_at(status, "addresses"), json_pack("{s:s}", "$patch", "replace"));
    else
        json_object_del(status, "addresses");
    rc = client_patch(k->client, &kube_nodes, "status", NULL, k->node_name, CLIENT_PATCH_STRATEGIC, patch,
                      NULL, err);
    if (rc)
        return err_wrap(err, "status of node %s", k->node_name);
    tell_pressures(k, node, patch);
    if (strcmp(kube_condition_status(node, "Ready"), "True") != 0 && !k->disk_error)
        log_info("kubelet", "node %s is ready", k->node_name);
    return 0;
}

int64_t kubelet_node_task(struct task *task)
{
    struct kubelet *k = (struct kubelet *)((char *)task - offsetof(struct kubelet, node_task));
    struct err err;
    if (k->stopping || !kubelet_register_node(k, &err))
        return POOL_NEVER;
    if (!k->agent || err.code != ERR_UNAVAILABLE) /* an agent may be offline for long */
        log_warn("kubelet", "%s", err.message);
    return clock_mono_us() + RETRY_US;
}

/* Whether a list of resources differs from another in an extended one that this has. */
static bool lacks_extended(const json_t *list, const json_t *other)
{
    const char *name;
    json_t *amount;
    json_object_foreach((json_t *)other, name, amount)
    {
        if (strchr(name, '/') && !json_equal(amount, json_object_get(list, name)))
            return true;
    }
    return false;
}

static void on_node(void *arg, enum client_event event, const json_t *node)
{
    struct kubelet *k = arg;
    bool there = event == CLIENT_ADDED || event == CLIENT_MODIFIED;
    if (!there || strcmp(kube_name(node), k->node_name) != 0)
        return;
    volume_records_check_node(k->volume_records, node);
    fence_note_node(k->fence, node);
    const json_t *has = json_at(node, "status", "capacity"), *gives = json_at(node, "status", "allocatable");
    if (strcmp(kube_condition_status(node, "Ready"), "True") != 0 || lacks_extended(gives, has) ||
        lacks_extended(has, gives))
        pool_schedule(k->pool, &k->node_task, 0);
}

void kubelet_watch_node(struct kubelet *k)
{
    char selector[300];
    snprintf(selector, sizeof(selector), "metadata.name=%s", k->node_name);
    k->node_watch = client_watch_start(k->client, &kube_nodes, NULL, selector, on_node, k);
}
