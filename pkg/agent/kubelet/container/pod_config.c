/* See pod_config.h. Pure. */
#include "kubelet/container/pod_config.h"

#include "base/buf.h"
#include "base/hex.h"
#include "base/mem.h"
#include "cgroup/huge_pages.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "kubelet/container/pod_config_internal.h"
#include "kubelet/container/pod_hostname.h"
#include "kubelet/kubelet_internal.h"
#include "volume/fields.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

static void add_unless_taken(struct pod_mounts *mounts, const json_t *item)
{
    const char *from = json_str_or_empty(item, "host_path"), *to = json_str_or_empty(item, "container_path");
    for (size_t i = 0; i < mounts->count; i++)
        if (!strcmp(mounts->items[i].container_path, to))
            return;
    if (json_str(item, "permissions"))
        pod_mounts_add_device(mounts, from, to, json_str(item, "permissions"));
    else
        pod_mounts_add(mounts, from, to, json_bool_at(item, "read_only"));
}

void pod_config_add_allocations(struct pod_mounts *mounts, json_t *env, const json_t *allocations)
{
    size_t i, j;
    json_t *allocation, *item;
    json_array_foreach(allocations, i, allocation)
    {
        json_object_update_missing(env, json_object_get(allocation, "envs"));
        json_array_foreach(json_object_get(allocation, "mounts"), j, item) add_unless_taken(mounts, item);
        json_array_foreach(json_object_get(allocation, "devices"), j, item) add_unless_taken(mounts, item);
    }
}

Cri__Pair *pod_config__pair(const char *key, const char *value)
{
    Cri__Pair *pair = NEW(Cri__Pair, CRI__PAIR__INIT);
    pair->key = mem_strdup(key);
    pair->value = mem_strdup(value);
    return pair;
}

static void add_ports(Cri__PodSandboxConfig *config, const json_t *pod)
{
    json_auto_t *ports = json_bool_at(pod, "spec", "hostNetwork") ? NULL : network_pod_ports(pod);
    size_t i;
    json_t *port;
    json_array_foreach(ports, i, port)
    {
        int64_t host = json_int_or(0, port, "hostPort");
        if (host == 0)
            continue;
        Cri__PortMapping *mapping = NEW(Cri__PortMapping, CRI__PORT_MAPPING__INIT);
        const char *protocol = json_str_or_empty(port, "protocol");
        mapping->protocol = strcmp(protocol, "UDP") == 0    ? CRI__PROTOCOL__UDP
                            : strcmp(protocol, "SCTP") == 0 ? CRI__PROTOCOL__SCTP
                                                            : CRI__PROTOCOL__TCP;
        mapping->container_port = (int32_t)json_int_or(0, port, "containerPort");
        mapping->host_port = (int32_t)host;
        mapping->host_ip = mem_strdup(json_str_or_empty(port, "hostIP"));
        APPEND(config->port_mappings, config->n_port_mappings, mapping);
    }
}

#define ADD_LABEL(config, key, value) \
    APPEND((config)->labels, (config)->n_labels, pod_config__pair(key, value))

Cri__PodSandboxConfig *pod_config_sandbox(const struct pod_config_context *context, uint32_t attempt)
{
    const json_t *pod = context->pod;
    Cri__PodSandboxConfig *config = NEW(Cri__PodSandboxConfig, CRI__POD_SANDBOX_CONFIG__INIT);
    Cri__PodSandboxMetadata *metadata = NEW(Cri__PodSandboxMetadata, CRI__POD_SANDBOX_METADATA__INIT);
    metadata->name = mem_strdup(kube_name(pod));
    metadata->namespace_ = mem_strdup(kube_namespace(pod));
    metadata->uid = mem_strdup(kube_uid(pod));
    metadata->attempt = attempt;
    config->metadata = metadata;
    /* With the host's network goes the host's name, which a runtime must not be asked to set. */
    if (!json_bool_at(pod, "spec", "hostNetwork"))
        pod_kernel_hostname(&config->hostname, pod, NULL); /* pod_create_sandbox has looked at it */
    config->log_directory = mem_strdup(context->log_directory);
    add_ports(config, pod);
    const char *key;
    json_t *value;
    json_object_foreach(json_at(pod, "metadata", "labels"), key, value)
        ADD_LABEL(config, key, json_string_value(value) ? json_string_value(value) : "");
    ADD_LABEL(config, LABEL_POD_NAME, kube_name(pod));
    ADD_LABEL(config, LABEL_POD_NAMESPACE, kube_namespace(pod));
    ADD_LABEL(config, LABEL_POD_UID, kube_uid(pod));
    ADD_LABEL(config, LABEL_DATA_DIR, context->data_dir ?: "");
    config->linux_config = pod_config__sandbox(context);
    return config;
}

int pod_config_oom_score(const json_t *pod, const json_t *container, int64_t node_memory_bytes)
{
    const char *qos = fields_qos(pod);
    if (strcmp(qos, "Guaranteed") == 0 ||
        strcmp(json_str_or_empty(pod, "spec", "priorityClassName"), "system-node-critical") == 0)
        return -997;
    if (strcmp(qos, "BestEffort") == 0 || node_memory_bytes <= 0)
        return 1000;
    int64_t request =
        pod_resource_milli(json_object_get(container, "resources"), "requests", "memory") / 1000;
    int64_t score = 1000 - 1000 * (request / 1024) / (node_memory_bytes / 1024);
    return (int)(score < 3 ? 3 : score > 999 ? 999 : score);
}

/* Of each size that the node has: who has not asked for it gets none. */
static void add_huge_pages(Cri__LinuxContainerResources *out, const struct pod_config_context *context,
                           const json_t *container)
{
    const json_t *own = json_object_get(container, "resources"),
                 *whole = json_at(context->pod, "spec", "resources");
    const char *name;
    json_t *bytes;
    json_object_foreach((json_t *)context->huge_pages, name, bytes)
    {
        if (!json_integer_value(bytes))
            continue;
        Cri__HugepageLimit *limit = NEW(Cri__HugepageLimit, CRI__HUGEPAGE_LIMIT__INIT);
        limit->page_size = huge_pages_cgroup_size(name);
        limit->limit = (uint64_t)pod_limit_milli(own, whole, name) / 1000;
        APPEND(out->hugepage_limits, out->n_hugepage_limits, limit);
    }
}

static Cri__LinuxContainerResources *new_resources(const struct pod_config_context *context,
                                                   const json_t *container)
{
    Cri__LinuxContainerResources *out =
        NEW(Cri__LinuxContainerResources, CRI__LINUX_CONTAINER_RESOURCES__INIT);
    struct pod_limits limits =
        pod_limits(json_object_get(container, "resources"), json_at(context->pod, "spec", "resources"));
    out->cpu_shares = limits.cpu_shares;
    out->cpu_period = POD_CPU_PERIOD_US;
    out->cpu_quota = limits.cpu_quota;
    out->memory_limit_in_bytes = limits.memory;
    out->oom_score_adj = pod_config_oom_score(context->pod, container, context->node_memory_bytes);
    add_huge_pages(out, context, container);
    /* A container that is out of memory ends as a whole. Version 1 of cgroups cannot do so. */
    if (context->cgroup2)
        APPEND(out->unified, out->n_unified, pod_config__pair("memory.oom.group", "1"));
    return out;
}

void pod_config_hash(char out[17], const json_t *container)
{
    uint8_t digest[crypto_generichash_BYTES_MIN];
    struct buf text buf_auto = BUF_INIT;
    buf_printf(&text, "%s\n%s", json_str_or_empty(container, "name"), json_str_or_empty(container, "image"));
    crypto_generichash(digest, sizeof(digest), (const unsigned char *)text.data, text.len, NULL, 0);
    hex_encode(out, digest, 8);
}

bool pod_config_takes_secrets(const json_t *container)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(container, "env"), i, item)
    {
        if (json_at(item, "valueFrom", "secretKeyRef"))
            return true;
    }
    json_array_foreach(json_object_get(container, "envFrom"), i, item)
    {
        if (json_object_get(item, "secretRef"))
            return true;
    }
    return false;
}

bool pod_config_any_takes_secrets(const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers"};
    for (size_t l = 0; l < 2; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            if (pod_config_takes_secrets(container))
                return true;
        }
    }
    return false;
}

/* The text as the runtime gets it: sealed when there is a key. The caller's. */
static char *runtime_text(const struct buf *text, const uint8_t *seal_key)
{
    struct buf out = BUF_INIT;
    if (seal_key)
        encrypted_env_put(&out, seal_key, buf_str(text), text->len);
    else
        buf_append(&out, text->data, text->len);
    buf_reserve(&out, 1);
    out.data[out.len] = '\0';
    return buf_steal(&out);
}

/* A reference to a variable may bring a Secret into an argument. */
static void add_expanded(char ***array, size_t *count, const json_t *list, const json_t *env,
                         const uint8_t *seal_key)
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
    {
        struct buf text buf_auto = BUF_INIT;
        const char *raw = json_string_value(item) ? json_string_value(item) : "";
        fields_expand(&text, raw, env);
        APPEND(*array, *count, runtime_text(&text, strstr(raw, "$(") ? seal_key : NULL));
    }
}

static void add_env(Cri__ContainerConfig *config, const json_t *env, const uint8_t *seal_key)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)env, key, value)
    {
        struct buf text buf_auto = BUF_INIT;
        buf_append(&text, json_string_value(value), json_string_length(value));
        char *shown mem_auto = runtime_text(&text, seal_key);
        APPEND(config->envs, config->n_envs, pod_config__pair(key, shown));
    }
}

static void add_container_labels(Cri__ContainerConfig *config, const json_t *pod, const json_t *spec,
                                 int restarts, int pod_restarts)
{
    char hash[17], count[16];
    pod_config_hash(hash, spec);
    snprintf(count, sizeof(count), "%d", restarts);
    ADD_LABEL(config, LABEL_CONTAINER_NAME, json_str_or_empty(spec, "name"));
    ADD_LABEL(config, LABEL_POD_NAME, kube_name(pod));
    ADD_LABEL(config, LABEL_POD_NAMESPACE, kube_namespace(pod));
    ADD_LABEL(config, LABEL_POD_UID, kube_uid(pod));
    APPEND(config->annotations, config->n_annotations, pod_config__pair(ANNOTATION_HASH, hash));
    APPEND(config->annotations, config->n_annotations, pod_config__pair(ANNOTATION_RESTARTS, count));
    snprintf(count, sizeof(count), "%d", pod_restarts);
    if (pod_restarts)
        APPEND(config->annotations, config->n_annotations, pod_config__pair(ANNOTATION_POD_RESTARTS, count));
}

/* What of an allocation is for the runtime itself to read. */
static void add_for_runtime(Cri__ContainerConfig *config, const json_t *allocation)
{
    const char *key;
    json_t *value;
    size_t i;
    json_object_foreach(json_object_get(allocation, "annotations"), key, value)
        APPEND(config->annotations, config->n_annotations, pod_config__pair(key, json_or_empty_(value)));
    json_array_foreach(json_object_get(allocation, "cdi_devices"), i, value)
    {
        Cri__CdiDevice *device = NEW(Cri__CdiDevice, CRI__CDI_DEVICE__INIT);
        device->name = mem_strdup(json_str_or_empty(value, "name"));
        APPEND(config->cdi_devices, config->n_cdi_devices, device);
    }
}

static void add_device(Cri__ContainerConfig *config, const struct pod_mount *item)
{
    Cri__Device *device = NEW(Cri__Device, CRI__DEVICE__INIT);
    device->host_path = mem_strdup(item->host_path);
    device->container_path = mem_strdup(item->container_path);
    device->permissions = mem_strdup(item->permissions);
    APPEND(config->devices, config->n_devices, device);
}

/* What is mounted belongs to the same ids inside as on the host. */
static void add_mounts(Cri__ContainerConfig *config, const struct pod_mounts *mounts,
                       const struct pod_config_context *context)
{
    for (size_t i = 0; i < mounts->count; i++) {
        if (mounts->items[i].permissions) {
            add_device(config, &mounts->items[i]);
            continue;
        }
        Cri__Mount *mount = NEW(Cri__Mount, CRI__MOUNT__INIT);
        mount->host_path = mem_strdup(mounts->items[i].host_path);
        mount->container_path = mem_strdup(mounts->items[i].container_path);
        mount->readonly = mounts->items[i].read_only;
        mount->recursive_read_only = context->read_only_trees && mounts->items[i].read_only_tree;
        mount->selinux_relabel = context->selinux && mounts->items[i].relabel;
        mount->propagation = (Cri__MountPropagation)mounts->items[i].propagation;
        if (context->user_range && !mounts->items[i].unmapped) {
            pod_config__map_ids(&mount->uid_mappings, &mount->n_uid_mappings, context->user_range);
            pod_config__map_ids(&mount->gid_mappings, &mount->n_gid_mappings, context->user_range);
        }
        APPEND(config->mounts, config->n_mounts, mount);
    }
}

Cri__ContainerConfig *pod_config_container(const struct pod_config_context *context,
                                           const struct pod_config_container *container)
{
    const json_t *spec = container->spec;
    Cri__ContainerConfig *config = NEW(Cri__ContainerConfig, CRI__CONTAINER_CONFIG__INIT);
    config->metadata = NEW(Cri__ContainerMetadata, CRI__CONTAINER_METADATA__INIT);
    config->metadata->name = mem_strdup(json_str_or_empty(spec, "name"));
    config->metadata->attempt = container->attempt;
    config->image = NEW(Cri__ImageSpec, CRI__IMAGE_SPEC__INIT);
    /* By its id: the name may have got another image since this one was checked. */
    config->image->image = mem_strdup(container->image->id);
    const uint8_t *seal_key = pod_config_takes_secrets(spec) ? container->seal_key : NULL;
    add_expanded(&config->command, &config->n_command, json_object_get(spec, "command"), container->env,
                 seal_key);
    add_expanded(&config->args, &config->n_args, json_object_get(spec, "args"), container->env, seal_key);
    config->working_dir = mem_strdup(json_str_or_empty(spec, "workingDir"));
    config->log_path = mem_strdup(container->log_path);
    config->stdin = json_bool_at(spec, "stdin");
    config->stdin_once = json_bool_at(spec, "stdinOnce");
    config->tty = json_bool_at(spec, "tty");
    add_env(config, container->env, seal_key);
    add_mounts(config, container->mounts, context);
    for (size_t i = 0; i < json_array_size(container->allocations); i++)
        add_for_runtime(config, json_array_get(container->allocations, i));
    add_container_labels(config, context->pod, spec, container->restarts, container->pod_restarts);
    config->linux_config = NEW(Cri__LinuxContainerConfig, CRI__LINUX_CONTAINER_CONFIG__INIT);
    config->linux_config->resources = new_resources(context, spec);
    config->linux_config->security_context = pod_config__security(context, container);
    Cri__NamespaceOption *namespaces = config->linux_config->security_context->namespace_options;
    if (container->target_id && namespaces->pid == CRI__NAMESPACE_MODE__CONTAINER) {
        namespaces->pid = CRI__NAMESPACE_MODE__TARGET;
        namespaces->target_id = mem_strdup(container->target_id);
    }
    return config;
}
