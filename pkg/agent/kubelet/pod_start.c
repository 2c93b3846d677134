/* Creates sandboxes and containers: environment, mounts, and the sequence of runtime calls. */
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "cgroup/huge_pages.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/oci_runtime.h"
#include "cri/pause_image.h"
#include "helpers/network.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/container/pod_dns.h"
#include "kubelet/container/pod_env.h"
#include "kubelet/container/pod_hostname.h"
#include "kubelet/device/devices.h"
#include "kubelet/device/dra.h"
#include "kubelet/image_volume.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/migrator.h"
#include "kubelet/partition/fence.h"
#include "kubelet/pod_image.h"
#include "kubelet/restart_policy.h"
#include "kubelet/shim_groups.h"
#include "kubelet/sleep/hibernate.h"
#include "kubelet/slots.h"
#include "pack/flow.h"
#include "volume/csi/csi.h"
#include "volume/pod_user.h"
#include "volume/selinux.h"
#include "volume/volume.h"
#include "kubelet/metrics/metrics.h"
#include "kubelet/host_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RETRY_MIN_US INT64_C(100000)

static struct pod_config_context config_context(struct kubelet_pod *pod, const json_t *object,
                                                const char *logs)
{
    return (struct pod_config_context){.pod = object,
                                       .log_directory = logs,
                                       .data_dir = pod->kubelet->data_dir,
                                       .node_memory_bytes = pod->kubelet->memory_bytes,
                                       .huge_pages = pod->kubelet->huge_pages,
                                       .cpus = pod->kubelet->cpus_max,
                                       .cgroup2 = pod->kubelet->cgroup2,
                                       .read_only_trees = pod->kubelet->read_only_trees,
                                       .selinux = pod->kubelet->selinux_label != NULL,
                                       .seccomp_default = pod->kubelet->settings.seccomp_default,
                                       .user_range = pod->user_range};
}

int64_t retry_time_us(int failures, int64_t first_us, int64_t max_us)
{
    int64_t delay = first_us;
    for (int i = 1; i < failures && delay < max_us; i++)
        delay *= 2;
    return clock_wall_us() + (delay < max_us ? delay : max_us);
}

static bool is_other_handler(const char *handler)
{
    return *handler && strcmp(handler, OCI_RUNTIME_USUAL) != 0 && strcmp(handler, OCI_RUNTIME_HANDLER) != 0;
}

/* Only in front of runc stands what opens sealed texts. */
static bool seals(const struct kubelet_pod *pod)
{
    return pod->kubelet->seals && !pod->other_handler;
}

/* Which of the runtime's ways is to run the pod; *out is the caller's. */
static int choose_handler(struct kubelet_pod *pod, const json_t *object, char **out, struct err *err)
{
    static const struct client_resource classes = {"node.k8s.io", "v1", "runtimeclasses"};
    const char *name = json_str_or_empty(object, "spec", "runtimeClassName");
    json_auto_t *class = NULL;
    int rc = *name ? client_get(pod->kubelet->client, &classes, NULL, name, &class, err) : 0;
    const char *handler = json_str_or_empty(class, "handler");
    pod->other_handler = is_other_handler(handler);
    *out = mem_strdup(seals(pod) && pod_config_any_takes_secrets(object) ? OCI_RUNTIME_HANDLER : handler);
    return rc;
}

/* containerd has no error code for this, and before 2.0 does not list its handlers. */
static void explain_missing_handler(const json_t *object, struct err *err)
{
    if (strstr(err->message, "no runtime for"))
        err_wrap(
            err,
            "this node has no container runtime for the RuntimeClass %s: install it and restart katena, or "
            "give the pod a nodeSelector",
            json_str_or_empty(object, "spec", "runtimeClassName"));
}

/* In the order of the node's own, which are those of a pod in the host's network. */
static char *addresses_of(const struct kubelet *k, const Cri__PodSandboxNetworkStatus *network)
{
    if (!network || !*network->ip)
        return mem_strdup(k->node_addresses);
    bool primary = ip_family_of(network->ip) == ip_family_of(k->node_address);
    for (size_t i = 0; i < network->n_additional_ips; i++) {
        const char *other = network->additional_ips[i]->ip;
        if (ip_family_of(other) != ip_family_of(network->ip))
            return mem_printf("%s,%s", primary ? network->ip : other, primary ? other : network->ip);
    }
    return mem_strdup(network->ip);
}

/* Takes the text over. */
static void take_addresses(struct kubelet_pod *pod, char *ips)
{
    pod_lock(pod);
    free(pod->ip);
    free(pod->ips);
    pod->ips = ips;
    pod->ip = mem_strndup(ips, strcspn(ips, ","));
    pod_unlock(pod);
    pod->has_addresses = true;
    pod->sandbox_failures = 0;
}

/* Reads the sandbox's state and address. */
int pod_sandbox_refresh(struct kubelet_pod *pod)
{
    struct kubelet *k = pod->kubelet;
    struct err err;
    Cri__PodSandboxStatusResponse *response = NULL;
    int rc = k->rt->ops->sandbox_status(k->rt, pod->sandbox_id, &response, &err);
    if (rc == ERR_NOT_FOUND) {
        pod->sandbox = POD_SANDBOX_NONE;
        shim_groups_lost(k->shim_groups, pod->sandbox_id);
        return 0;
    }
    if (rc) {
        log_warn("kubelet", "sandbox of %s/%s: %s", pod->namespace, pod->name, err.message);
        return rc;
    }
    const Cri__PodSandboxStatus *status = response->status;
    bool ready = status && status->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY;
    pod->other_handler = status && is_other_handler(status->runtime_handler);
    pod->sandbox = ready ? POD_SANDBOX_READY : POD_SANDBOX_NOT_READY;
    if (!ready)
        shim_groups_lost(k->shim_groups, pod->sandbox_id);
    else
        take_addresses(pod, mem_strdup(migrator_address(pod)) ?: addresses_of(k, status->network));
    cri_free(response);
    return 0;
}

/* The pod's own names; with the host's network they are the host's. */
static void put_names(struct buf *text, const struct kubelet_pod *pod, const json_t *object)
{
    char *hostname mem_auto = pod_hostname(object), *domain mem_auto = pod_domain(object);
    json_auto_t *ips = network_split(pod->ips);
    buf_puts(text, "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost "
                   "ip6-loopback\n"
                   "fe00::0\tip6-localnet\nfe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-"
                   "allrouters\n");
    for (size_t i = 0; i < json_array_size(ips); i++) {
        const char *ip = json_string_value(json_array_get(ips, i));
        if (domain)
            buf_printf(text, "%s\t%s.%s\t%s\n", ip, hostname, domain, hostname);
        else
            buf_printf(text, "%s\t%s\n", ip, hostname);
    }
}

static void put_host_names(struct buf *text)
{
    char line[1024];
    FILE *file = fopen("/etc/hosts", "re");
    buf_puts(text, "# Kubernetes-managed hosts file (host network).\n");
    while (file && fgets(line, sizeof(line), file))
        buf_puts(text, line);
    if (file)
        fclose(file);
    if (text->data[text->len - 1] != '\n')
        buf_putc(text, '\n');
}

static void put_aliases(struct buf *text, const json_t *object)
{
    size_t i, j;
    json_t *alias, *name;
    json_array_foreach(json_at(object, "spec", "hostAliases"), i, alias)
    {
        buf_puts(text, json_str_or_empty(alias, "ip"));
        json_array_foreach(json_object_get(alias, "hostnames"), j, name)
            buf_printf(text, "\t%s", json_string_value(name) ? json_string_value(name) : "");
        buf_putc(text, '\n');
    }
}

/* With the host's network and no aliases it is the host's own file. */
static bool has_own_hosts(const json_t *object)
{
    return !json_bool_at(object, "spec", "hostNetwork") ||
           json_array_size(json_at(object, "spec", "hostAliases")) > 0;
}

/* /etc/hosts of the pod's containers. It is written in place, since others may have it mounted. */
static int ensure_hosts(const struct kubelet_pod *pod, const json_t *object, const char *path,
                        struct err *err)
{
    buf_auto struct buf text = BUF_INIT, present = BUF_INIT;
    struct stat st;
    if (json_bool_at(object, "spec", "hostNetwork"))
        put_host_names(&text);
    else
        put_names(&text, pod, object);
    put_aliases(&text, object);
    bool exists = !lstat(path, &st);
    if (exists && S_ISDIR(st.st_mode)) /* the runtime makes one where a mount has no source */
        tree_remove(path);
    else if (exists && (size_t)st.st_size == text.len && !file_read(&present, path, NULL) &&
             !strcmp(buf_str(&present), buf_str(&text)))
        return 0;
    flow_auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0 || write(fd, text.data, text.len) != (ssize_t)text.len || fchmod(fd, 0644) != 0)
        return err_set_errno(err, "write %s", path);
    return 0;
}

/* The message for the runtime, with what it needs only once. */
static Cri__PodSandboxConfig *sandbox_config(struct kubelet_pod *pod, const json_t *object,
                                             const struct pod_config_context *context, uint32_t attempt)
{
    char *warning mem_auto = NULL;
    Cri__PodSandboxConfig *config = pod_config_sandbox(context, attempt);
    config->dns_config = pod_dns(object, pod->kubelet->cluster_dns, "", &warning);
    if (warning)
        event_record(pod->kubelet->events, object, EVENT_WARNING, "DNSConfigForming", "%s", warning);
    return config;
}

/* Memory that comes from another node goes on without init containers. */
void pod_take_sandbox(struct kubelet_pod *pod, const char *id, uint32_t attempt)
{
    struct kubelet *k = pod->kubelet;
    bool replaces = pod->sandbox_id != NULL;
    for (size_t i = 0; replaces && !migrator_restores(pod) && i < pod->container_count; i++)
        pod->containers[i]->now.former = pod->containers[i]->now.id != NULL;
    kubelet_lock(k);
    free(pod->sandbox_id);
    pod->sandbox_id = mem_strdup(id);
    kubelet_unlock(k);
    pod->sandbox_attempt = attempt;
    pod->has_addresses = false;
    if (pod->observed)
        migrator_notice_sandbox(pod);
    if (replaces)
        kubelet_sweep_later(k);
}

/* The logs come first, since the name of their directory tells whose the other one is. */
int pod_make_dirs(const struct kubelet_pod *pod, struct err *err)
{
    mem_auto char *logs = kubelet_pod_log_dir(pod), *dir = kubelet_pod_dir(pod);
    return volume_make_dirs(logs, 0755, err) ?: volume_make_dirs(dir, 0750, err);
}

static int create_sandbox(struct kubelet_pod *pod, const json_t *object)
{
    struct kubelet *k = pod->kubelet;
    struct err err = {0};
    char *logs mem_auto = kubelet_pod_log_dir(pod);
    char *id mem_auto = NULL, *hostname mem_auto = NULL, *handler mem_auto = NULL;
    uint32_t attempt = pod->next_sandbox_attempt++; /* the name of a failed one may be taken for a while */
    if (pod->sandbox_id) {
        event_record(k->events, object, EVENT_NORMAL, "SandboxChanged",
                     "Pod sandbox changed, it will be killed and re-created.");
        pod_stop_sandbox(k, pod->sandbox_id, NULL);
    }
    int rc = pod_kernel_hostname(&hostname, object, &err) ?: own_ports_check(&k->own_ports, object, &err);
    if (rc == 0)
        rc = choose_handler(pod, object, &handler, &err);
    if (rc == 0)
        rc = pod_make_dirs(pod, &err);
    if (rc == 0)
        rc = pod_cgroup_create(object, &err) ?: pod_cgroup_limit_pids(object, k->settings.pod_pids_max, &err);
    if (rc == 0 && json_is_false(json_at(object, "spec", "hostUsers")))
        rc = user_range_take(pod, &err);
    if (rc == 0 && k->sandbox_image)
        rc = pause_image_ensure(k->rt, k->data_dir, &err);
    if (rc == 0) {
        struct pod_config_context context = config_context(pod, object, logs);
        Cri__PodSandboxConfig *config = sandbox_config(pod, object, &context, attempt);
        struct shim_group *group = pod->other_handler ? NULL : shim_groups_join(k->shim_groups, config);
        rc = k->rt->ops->run_sandbox(k->rt, config, handler, &id, &err);
        if (rc && pod->other_handler)
            explain_missing_handler(object, &err);
        shim_groups_joined(k->shim_groups, group, id);
        cri_free(config);
    }
    if (rc) {
        event_record(k->events, object, EVENT_WARNING, "FailedCreatePodSandBox",
                     "Failed to create pod sandbox: %s", err.message);
        k->network_ready = false;
        kubelet_sweep_later(k); /* leaked addresses may have used up the range */
        pod->sandbox_retry_us = retry_time_us(++pod->sandbox_failures, RETRY_MIN_US * 5, RETRY_MIN_US * 300);
        return rc;
    }
    pod_take_sandbox(pod, id, attempt);
    return pod_sandbox_refresh(pod);
}

/* Without a plugin the runtime would leave a sandbox that it cannot remove either. One that does not answer
 * is left to fail with the sandbox. */
static int check_network(struct kubelet *k, struct err *err)
{
    Cri__StatusResponse *answer = NULL;
    if (k->network_ready || k->rt->ops->status(k->rt, &answer, NULL))
        return 0;
    int rc = 0;
    for (size_t i = 0; answer->status && i < answer->status->n_conditions; i++) {
        const Cri__RuntimeCondition *c = answer->status->conditions[i];
        if (!strcmp(c->type, "NetworkReady") && !c->status)
            rc = err_set(err, ERR_UNAVAILABLE,
                         "container runtime network not ready: NetworkReady=false reason:%s message:%s",
                         c->reason, c->message);
    }
    cri_free(answer);
    k->network_ready = !rc;
    return rc;
}

/* After the wait for a slot. */
static int check_not_stopping(const struct kubelet *k, struct err *err)
{
    return k->stopping ? err_set(err, ERR_UNAVAILABLE, "katena is stopping") : 0;
}

/* The agents of other networks, which all pods may be waiting for, have the host's. They do not queue. */
int pod_create_sandbox(struct kubelet_pod *pod, const json_t *object)
{
    struct kubelet *k = pod->kubelet;
    bool queues = !json_bool_at(object, "spec", "hostNetwork");
    struct err err;
    if (queues && check_network(k, &err)) {
        event_record(k->events, object, EVENT_WARNING, "NetworkNotReady", "network is not ready: %s",
                     err.message);
        /* The runtime tells nobody when that changes. */
        pod->sandbox_retry_us = retry_time_us(1, RETRY_MIN_US * 5, RETRY_MIN_US * 5);
        return err.code;
    }
    k->starting++;
    struct slot slot = queues ? slots_take(k->sandbox_slots) : (struct slot){0};
    int rc = check_not_stopping(k, &err) ?: create_sandbox(pod, object);
    if (queues)
        slots_give_back(k->sandbox_slots, slot);
    k->starting--;
    return rc;
}

void container_start_failed(struct kubelet_container *c, const json_t *object, const char *reason,
                            const char *message, int64_t retry_us)
{
    bool again = c->wait_reason && strcmp(c->wait_reason, reason) == 0;
    /* Of an image the details have been told before. */
    bool image = strstr(reason, "Image") != NULL;
    container_set_wait(c, reason, message);
    c->retry_us = retry_us;
    c->lacks_image = false;
    if (!again || strcmp(reason, "ErrImagePull") == 0)
        container_event(c, object, EVENT_WARNING, "Failed", "Error: %s", image ? reason : message);
}

/* Of a container that comes later, such as one for debugging, or that ran before the node knew better. */
static int check_needs(const struct kubelet_container *c, const json_t *spec, struct err *err)
{
    json_auto_t *alone = json_pack("{s:{s:[O]}}", "spec", "containers", spec);
    const struct need *unmet =
        c->kind == POD_CONTAINER_EPHEMERAL ? kubelet_unmet(c->pod->kubelet, alone) : c->pod->unmet;
    return unmet ? err_set(err, ERR_INVALID, "the node does not support %s", unmet->what) : 0;
}

int pod_ask_guard(const struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    const struct kubelet_guard *guard = &pod->kubelet->guard;
    return guard->ask && !json_bool_at(object, "spec", "hostNetwork")
               ? guard->ask(guard->arg, object, pod->ips, err)
               : 0;
}

/* While the guard is away, the rules stay with which a container has run in this sandbox before. */
static int ask_guard_for(const struct kubelet_container *c, const json_t *object, struct err *err)
{
    int rc = pod_ask_guard(c->pod, object, err);
    return rc == ERR_UNAVAILABLE && c->now.id && !c->now.former ? 0 : rc;
}

static int check_non_root(const struct kubelet_container *c, const json_t *object, const json_t *spec,
                          const Cri__Image *image, struct err *err)
{
    char of[700];
    if (!pod_config_non_root(object, spec))
        return 0;
    int64_t user = pod_user_of(object, spec);
    int64_t of_image = image && image->uid ? image->uid->value : 0;
    if (user > 0 || (user < 0 && of_image > 0 && of_image <= INT32_MAX))
        return 0;
    snprintf(of, sizeof(of), "(pod: \"%s_%s(%s)\", container: %s)", c->pod->name, c->pod->namespace,
             c->pod->uid, c->name);
    if (user == 0)
        return err_set(err, ERR_INVALID, "container's runAsUser breaks non-root policy %s", of);
    if (of_image) /* the runtime may cut it to 32 bits, or look it up as a name */
        return err_set(err, ERR_INVALID,
                       "container has runAsNonRoot and image has an invalid user ID (%lld) %s",
                       (long long)of_image, of);
    if (image && image->username && *image->username)
        return err_set(
            err, ERR_INVALID,
            "container has runAsNonRoot and image has non-numeric user (%s), cannot verify user is "
            "non-root %s",
            image->username, of);
    return err_set(err, ERR_INVALID, "container has runAsNonRoot and image will run as root %s", of);
}

/* The file behind terminationMessagePath. */
static int add_termination_log(struct pod_mounts *mounts, const json_t *spec, const char *dir,
                               const char *name, uint32_t attempt, struct err *err)
{
    const char *target = json_str(spec, "terminationMessagePath");
    char *parent mem_auto = mem_printf("%s/containers/%s", dir, name);
    char *path mem_auto = mem_printf("%s/%u", parent, attempt);
    int rc = volume_make_dirs(parent, 0755, err);
    if (rc)
        return rc;
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0)
        return err_set_errno(err, "create %s", path);
    fchmod(fd, 0666);
    close(fd);
    pod_mounts_add(mounts, path, target && *target ? target : "/dev/termination-log", false);
    mounts->items[mounts->count - 1].relabel = true;
    return 0;
}

static int gather_mounts(struct pod_mounts *mounts, struct kubelet_pod *pod, const json_t *object,
                         const json_t *spec, const json_t *env, uint32_t attempt, struct err *err)
{
    char *dir mem_auto = kubelet_pod_dir(pod);
    int rc = volume_mounts(mounts, object, spec, dir, env, err);
    if (rc == 0)
        rc = csi_share_for(pod->kubelet->csi, mounts, err);
    bool own_hosts = false;
    for (size_t i = 0; i < mounts->count; i++)
        own_hosts = own_hosts || strcmp(mounts->items[i].container_path, "/etc/hosts") == 0;
    if (rc == 0 && !own_hosts && has_own_hosts(object)) {
        char *hosts mem_auto = mem_printf("%s/etc-hosts", dir);
        rc = ensure_hosts(pod, object, hosts, err);
        pod_mounts_add(mounts, hosts, "/etc/hosts", false);
        mounts->items[mounts->count - 1].relabel = true;
    }
    return rc ? rc : add_termination_log(mounts, spec, dir, json_str_or_empty(spec, "name"), attempt, err);
}

struct fields_context pod_fields(const struct kubelet_pod *pod, const json_t *object)
{
    const struct kubelet *k = pod->kubelet;
    return (struct fields_context){.pod = object,
                                   .pod_ip = pod->ips,
                                   .host_ip = k->node_addresses,
                                   .node_cpu_milli = k->pod_cpu_milli,
                                   .node_memory_bytes = k->pod_memory_bytes,
                                   .node_storage_bytes = kubelet_storage_bytes(k)};
}

/* What only an ephemeral container has: one whose processes it sees. And since it was not known when the
 * sandbox was made, it cannot have what needs a runtime of its own (cri/encrypted_env.h). */
static int check_ephemeral(const struct kubelet_container *c, const json_t *object, const json_t *spec,
                           const char **target_id, struct err *err)
{
    const char *name = json_str_or_empty(spec, "targetContainerName");
    const struct kubelet_container *target = *name ? pod_container_find(c->pod, name) : NULL;
    *target_id = target ? target->now.id : NULL;
    if (*name && !*target_id)
        return err_set(err, ERR_NOT_FOUND, "unable to find target container %s", name);
    if (c->kind == POD_CONTAINER_EPHEMERAL && seals(c->pod) && pod_config_takes_secrets(spec) &&
        !pod_config_any_takes_secrets(object))
        return err_set(
            err, ERR_INVALID,
            "variables from Secrets are only possible where another container of the pod has some");
    return 0;
}

/* The runtime keeps the variables and arguments of each container in memory. */
static int reserve_env(struct kubelet_container *c, size_t bytes, struct err *err)
{
    size_t total = bytes;
    c->env_bytes = 0;
    for (size_t i = 0; i < c->pod->container_count; i++)
        total += c->pod->containers[i]->env_bytes;
    if (total > POD_ENV_BYTES_MAX)
        return err_set(
            err, ERR_TOO_LARGE,
            "environment variables, command and args of the pod's containers take more than %zu MiB",
            POD_ENV_BYTES_MAX >> 20);
    c->env_bytes = bytes;
    return 0;
}

/* Makes the container's CRI configuration and creates it; *id is the caller's. */
static int create(struct kubelet_container *c, const json_t *object, const json_t *spec,
                  const Cri__ImageStatusResponse *image, uint32_t attempt, int restarts, char **id,
                  const char **reason, struct err *err)
{
    struct kubelet_pod *pod = c->pod;
    struct kubelet *k = pod->kubelet;
    json_auto_t *env = NULL, *allocations = NULL;
    struct pod_mounts mounts = {0};
    struct fields_context fields = pod_fields(pod, object);
    char *dir mem_auto = kubelet_pod_dir(pod);
    fields.pod_dir = dir;
    char *logs mem_auto = kubelet_pod_log_dir(pod);
    char *log_dir mem_auto = mem_printf("%s/%s", logs, c->name);
    char *log_path mem_auto = mem_printf("%s/%u.log", c->name, attempt);
    char *image_user mem_auto = cri_image_user(image);
    struct pod_config_context context = config_context(pod, object, logs);
    const char *target_id;
    *reason = "CreateContainerConfigError";
    int rc = check_ephemeral(c, object, spec, &target_id, err);
    if (rc == 0)
        rc = pod_cgroup_set(object, err);
    if (rc == 0)
        rc = pod_env(&env, k->client, &fields, spec, err);
    if (rc == 0)
        rc = reserve_env(c, pod_env_size(env, spec), err);
    if (rc == 0)
        rc = gather_mounts(&mounts, pod, object, spec, env, attempt, err);
    if (rc == 0)
        rc = devices_allocate(k->devices, c, spec, &allocations, err);
    if (rc == 0)
        rc = dra_allocate(k->dra, pod->uid, spec, allocations, err);
    if (rc == 0)
        rc = volume_make_dirs(log_dir, 0755, err);
    if (rc == 0) {
        pod_config_add_allocations(&mounts, env, allocations);
        struct pod_config_container container = {.spec = spec,
                                                 .image = image->image,
                                                 .image_user = image_user,
                                                 .env = env,
                                                 .mounts = &mounts,
                                                 .allocations = allocations,
                                                 .attempt = attempt,
                                                 .restarts = restarts,
                                                 .pod_restarts = pod->restarts,
                                                 .target_id = target_id,
                                                 .log_path = log_path,
                                                 .seal_key = seals(pod) ? k->seal_key : NULL};
        Cri__ContainerConfig *config = pod_config_container(&context, &container);
        Cri__PodSandboxConfig *sandbox = pod_config_sandbox(&context, pod->sandbox_attempt);
        *reason = "CreateContainerError";
        k->starting++;
        struct slot slot = slots_take(k->container_slots);
        rc = check_not_stopping(k, err)
                 ?: k->rt->ops->create_container(k->rt, pod->sandbox_id, config, sandbox, id, err);
        slots_give_back(k->container_slots, slot);
        k->starting--;
        cri_free(config);
        cri_free(sandbox);
    }
    pod_mounts_free(&mounts);
    return rc;
}

static void tell_unapplied(struct kubelet_container *c, const json_t *object, const json_t *spec)
{
    if (!c->pod->kubelet->selinux_label && json_object_get(selinux_options(object, spec), "level"))
        container_event(c, object, EVENT_WARNING, "SELinuxLevelNotApplied",
                        "The container runs without its SELinux level: the node has no support for SELinux");
    if (huge_pages_wanted(object) && !pod_cgroup_has("hugetlb"))
        container_event(c, object, EVENT_WARNING, "HugePagesNotLimited",
                        "The container can use more huge pages than it requested: the node has no hugetlb "
                        "cgroup controller");
}

static void note_start_failure(struct kubelet_container *c, const json_t *object, const char *reason,
                               const struct err *err)
{
    container_start_failed(c, object, reason, err->message,
                           retry_time_us(++c->start_failures, RETRY_MIN_US * 10, RETRY_MIN_US * 100));
}

/* False: it has set why the container waits. */
static bool create_instance(struct kubelet_container *c, const json_t *object)
{
    struct kubelet_pod *pod = c->pod;
    struct err err = {0};
    const json_t *spec = pod_container_spec(object, c);
    const char *reason = "CreateContainerConfigError";
    char *id = NULL;
    bool restart = c->now.state == POD_STATE_EXITED && !c->now.slept;
    uint32_t attempt = c->now.id ? c->now.attempt + 1 : 0;
    Cri__ImageStatusResponse *image = NULL;
    int rc = image_volumes_mount(c, object, spec);
    if (rc == 0)
        rc = pod_image_ensure(c, object, json_str_or_empty(spec, "image"),
                              json_str_or_empty(spec, "imagePullPolicy"), &image);
    if (rc) {
        cri_free(image);
        return false;
    }
    rc = check_needs(c, spec, &err);
    if (rc == 0 && !migrator_restores(pod))
        rc = ask_guard_for(c, object, &err);
    if (rc == 0)
        rc = check_non_root(c, object, spec, image->image, &err);
    if (rc == 0)
        rc = create(c, object, spec, image, attempt, c->restarts + restart, &id, &reason, &err);
    cri_free(image);
    if (rc) {
        note_start_failure(c, object, reason, &err);
        return false;
    }
    if (restart) {
        c->restarts++;
        bool initialized = c->kind == POD_CONTAINER_INIT && c->now.exit_code == 0 && !c->now.interrupted &&
                           !restart_policy_restarts_all(spec, 0);
        c->crashes = initialized || pod_container_changed(c, object) ? 0 : c->crashes + 1;
    }
    container_take_instance(c, (struct kubelet_instance){.id = id,
                                                         .state = POD_STATE_CREATED,
                                                         .attempt = attempt,
                                                         .pod_restarts = pod->restarts,
                                                         .resources = json_incref(c->granted)});
    container_event(c, object, EVENT_NORMAL, "Created", "Container created");
    tell_unapplied(c, object, spec);
    return true;
}

void pod_container_started(struct kubelet_container *c, const json_t *object)
{
    const json_t *spec = pod_container_spec(object, c);
    container_set_wait(c, NULL, NULL);
    c->start_failures = 0;
    c->retry_us = 0;
    c->backoff_reported = false;
    host_logs_link(c->pod, c->name, &c->now);
    if (migrator_restores(c->pod) || hibernate_finish_restore(c, object) || c->now.state != POD_STATE_RUNNING)
        return;
    if (json_at(spec, "lifecycle", "postStart"))
        hook_begin_post_start(c);
    else
        probe_container_resumed(c, spec, (struct probe_history){0});
}

/* An instance that stays created, as when the runtime was away or is still busy with an earlier request, has
 * not run. So it is started again, whatever the restart policy says. */
static void start_instance(struct kubelet_container *c, const json_t *object)
{
    struct kubelet_pod *pod = c->pod;
    struct err err;
    hibernate_order_restore(c);
    pod->kubelet->starting++;
    struct slot slot = slots_take(pod->kubelet->container_slots);
    int rc = check_not_stopping(pod->kubelet, &err) ?: fence_admit_container(pod, object, &err) ?: migrator_start_container(c, &err);
    slots_give_back(pod->kubelet->container_slots, slot);
    pod->kubelet->starting--;
    if (!rc)
        container_event(c, object, EVENT_NORMAL, "Started", "Container started");
    if (!rc && !c->now.attempt && c->kind == POD_CONTAINER_APP && !migrator_restores(pod))
        kubelet_metrics_container_started(pod);
    instance_refresh(c);
    if (rc && c->now.state == POD_STATE_CREATED)
        note_start_failure(c, object, "RunContainerError", &err);
    else if (rc && c->now.state == POD_STATE_EXITED)
        container_event(c, object, EVENT_WARNING, "Failed", "Error: %s", err.message);
    if (c->now.state != POD_STATE_CREATED)
        pod_container_started(c, object);
}

void pod_start_container(struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c)
{
    struct err err;
    bool is_created = c->now.state == POD_STATE_CREATED && !c->now.former && !container_is_superseded(c);
    if (is_created && pod_ask_guard(pod, object, &err))
        note_start_failure(c, object, "RunContainerError", &err);
    else if (is_created || create_instance(c, object))
        start_instance(c, object);
}
