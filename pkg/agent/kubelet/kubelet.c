/* The table of pods, fed by a watch of those bound to this node; see kubelet.h. */
#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/wakeups.h"
#include "cgroup/huge_pages.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "client/task_pool.h"
#include "codec/json.h"
#include "cri/grpc_server.h"
#include "cri/plugin.h"
#include "helpers/partition/eviction.h"
#include "image/images.h"
#include "kubelet/device/devices.h"
#include "kubelet/device/dra.h"
#include "kubelet/eviction/disk_policy.h"
#include "kubelet/image_watch.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/lost_containers.h"
#include "kubelet/migrator.h"
#include "kubelet/node/usage.h"
#include "kubelet/partition/fence.h"
#include "kubelet/partition/pod_suspicion.h"
#include "kubelet/shim_groups.h"
#include "volume/drivers/nfs_volume.h"
#include "kubelet/slots.h"
#include "kubelet/static_pods.h"
#include "volume/csi/csi.h"
#include "volume/selinux.h"
#include "volume/volume.h"
#include "volume/volume_records.h"
#include "kubelet/metrics/metrics.h"
#include "kubelet/host_logs.h"

#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define PLUGIN_DIR "/var/lib/kubelet"
/* So many requests of one kind to the runtime keep a processor busy. More would only delay each other, and
 * katena. */
#define SLOTS_PER_CPU 2
#define SLOT_TIMEOUT_US INT64_C(1000000)
#define SLOT_BUSY_TIMEOUT_US INT64_C(60000000)
#define STARTS_PATIENCE_US INT64_C(5000000)

char *kubelet_pod_dir(const struct kubelet_pod *pod)
{
    return mem_printf("%s/pods/%s", pod->kubelet->data_dir, pod->uid);
}

char *kubelet_pod_log_dir(const struct kubelet_pod *pod)
{
    return mem_printf("%s/pods-logs/%s_%s_%s", pod->kubelet->data_dir, pod->namespace, pod->name, pod->uid);
}

json_t *kubelet_pod_object(struct kubelet_pod *pod)
{
    pod_lock(pod);
    json_t *object = json_incref(pod->object);
    pod_unlock(pod);
    return object;
}

struct kubelet_pod *kubelet_pod_find(struct kubelet *k, const char *uid)
{
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        if (strcmp(pod->uid, uid) == 0)
            return pod;
    return NULL;
}

struct kubelet_pod *kubelet_pod_add(struct kubelet *k, const char *uid, const char *namespace,
                                    const char *name)
{
    struct kubelet_pod *pod = mem_zalloc(sizeof(*pod));
    pod->kubelet = k;
    pod->uid = mem_strdup(uid);
    pod->namespace = mem_strdup(namespace);
    pod->name = mem_strdup(name);
    pod->seen_us = clock_mono_us();
    pthread_mutex_init(&pod->lock, NULL);
    task_init(&pod->task, pod_sync, pod_release);
    pod->user_range = user_range_read(pod);
    suspicion_recall(pod);
    pod->next = k->pods;
    k->pods = pod;
    k->pod_count++;
    return pod;
}

bool kubelet_pod_is_namesake(const struct kubelet_pod *a, const struct kubelet_pod *b)
{
    return a != b && !strcmp(a->name, b->name) && !strcmp(a->namespace, b->namespace);
}

void kubelet_pod_unlink(struct kubelet *k, struct kubelet_pod *pod)
{
    kubelet_lock(k);
    struct kubelet_pod **at = &k->pods;
    while (*at != pod)
        at = &(*at)->next;
    *at = pod->next;
    k->pod_count--;
    k->pod_removals++;
    kubelet_unlock(k);
}

json_t *kubelet_active_pods(struct kubelet *k)
{
    json_t *objects = json_array();
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        if (!pod->gone && !kube_pod_terminal(pod->object))
            json_array_append_new(objects, json_deep_copy(pod->object));
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return objects;
}

void kubelet_wake_pods(struct kubelet *k)
{
    k->wakes++;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        pool_schedule(k->pool, &pod->task, 0);
    kubelet_unlock(k);
}

/* A volume may show the object's labels and annotations. */
static bool metadata_changed(const json_t *before, const json_t *after)
{
    return before &&
           (!kube_equal(json_at(before, "metadata", "labels"), json_at(after, "metadata", "labels")) ||
            !kube_equal(json_at(before, "metadata", "annotations"),
                        json_at(after, "metadata", "annotations")));
}

/* A pod that ends as pods do has a deletionTimestamp. One that vanishes without may have
 * been deleted by force, or be about to come back from the other side of a cut. One that was evicted as
 * unreachable may have a record. */
REQUIRES(pod_locks)
static void note_gone(struct kubelet_pod *pod)
{
    if (pod->gone || deletion_is_irrevocable(pod->object) || (pod->removed && kube_deleting(pod->object)))
        pod->gone = true;
    else
        pod->vanish_due_us = clock_mono_us() + VANISH_US;
}

struct kubelet_pod *kubelet_pod_add_found(struct kubelet *k, const char *uid, const char *namespace,
                                          const char *name)
{
    struct kubelet_pod *pod = kubelet_pod_add(k, uid, namespace, name);
    if (!k->synced)
        return pod;
    pod_lock(pod);
    note_gone(pod);
    pod_unlock(pod);
    pool_schedule(k->pool, &pod->task, 0);
    return pod;
}

/* The runtime forgets pods in `--cleanup`, or with its data. If such a pod has been deleted meanwhile,
 * nothing else would remove its directory, which keeps its volumes in use. The directory of its logs, which
 * is made first and removed last, has the name NAMESPACE_NAME_UID. */
static void find_pods_on_disk(struct kubelet *k)
{
    mem_auto char *path = mem_printf("%s/pods-logs", k->data_dir);
    DIR *logs = opendir(path);
    kubelet_lock(k);
    for (const struct dirent *entry; logs && (entry = readdir(logs));) {
        mem_auto char *parts = mem_strdup(entry->d_name);
        char *uid = parts;
        const char *namespace = strsep(&uid, "_"), *name = strsep(&uid, "_");
        mem_auto char *dir = uid && *uid && *uid != '.' ? mem_printf("%s/pods/%s", k->data_dir, uid) : NULL;
        /* Only the pod's directory proves that these are the logs of a pod of this node. */
        if (dir && !access(dir, F_OK) && !kubelet_pod_find(k, uid))
            kubelet_pod_add(k, uid, namespace, name);
    }
    kubelet_unlock(k);
    if (logs)
        closedir(logs);
}

/* Before the first sync, since each pod may hold devices, a range of users, or a name. */
static int find_pods(struct kubelet *k, struct err *err)
{
    int rc = pleg_relist(k, true, err);
    kubelet_lock(k);
    size_t count = k->pod_count;
    kubelet_unlock(k);
    if (count > 0)
        log_info("kubelet", "found %zu pods in the container runtime", count);
    find_pods_on_disk(k);
    return rc;
}

/* A restored pod takes the place of its twin in one change, which shows no deletion. */
REQUIRES(table_lock)
static void displace_namesakes(struct kubelet *k, const struct kubelet_pod *pod)
{
    for (struct kubelet_pod *other = k->pods; other; other = other->next) {
        if (!kubelet_pod_is_namesake(pod, other))
            continue;
        pod_lock(other);
        bool displaced = other->object && !other->gone && !other->vanish_due_us;
        if (displaced)
            note_gone(other);
        pod_unlock(other);
        if (displaced)
            pool_schedule(k->pool, &other->task, 0);
    }
}

/* Not on the pod's task, which may itself be waiting for the NFS server. */
static void note_stopping(const struct kubelet_pod *pod)
{
    mem_auto char *dir = kubelet_pod_dir(pod);
    nfs_volume_note_stopping(dir);
}

REQUIRES(table_lock)
static void pod_changed(struct kubelet *k, const json_t *object, bool deleted)
{
    struct kubelet_pod *pod = kubelet_pod_find(k, kube_uid(object));
    if (!pod && deleted)
        return;
    if (!pod)
        pod = kubelet_pod_add(k, kube_uid(object), kube_namespace(object), kube_name(object));
    pod_lock(pod);
    bool room = pod_resize_leaves_room(pod->object, object);
    pod->volumes_dirty = pod->volumes_dirty || metadata_changed(pod->object, object);
    bool appears = !deleted && (!pod->object || pod->vanish_due_us);
    json_decref(pod->object);
    pod->object = json_incref((json_t *)(uintptr_t)object);
    pod->vanish_due_us = 0;
    if (deleted)
        note_gone(pod);
    else
        pod->gone = false;
    pod_unlock(pod);
    if (!deleted && deletion_is_irrevocable(object))
        note_stopping(pod);
    if (appears)
        displace_namesakes(k, pod);
    pool_schedule(k->pool, &pod->task, 0);
    if (room)
        pod_resize_room_changed(k);
}

/* All pods of the API are known: what else runs has lost its object. */
REQUIRES(table_lock)
static void all_known(struct kubelet *k)
{
    k->synced = true;
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool orphan = !pod->object;
        if (orphan)
            note_gone(pod);
        pod_unlock(pod);
        if (orphan)
            pool_schedule(k->pool, &pod->task, 0);
    }
}

static void on_pod(void *arg, enum client_event event, const json_t *object)
{
    struct kubelet *k = arg;
    kubelet_lock(k);
    if (event == CLIENT_SYNCED)
        all_known(k);
    else
        pod_changed(k, object, event == CLIENT_DELETED);
    if (event == CLIENT_SYNCED || event == CLIENT_DELETED)
        pod_resize_room_changed(k);
    kubelet_unlock(k);
    static_pods_notice(k->static_pods, object);
}

static void on_config(struct kubelet *k, bool secret, enum client_event event, const json_t *object)
{
    if (event == CLIENT_SYNCED)
        return;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        if (strcmp(pod->namespace, kube_namespace(object)) != 0)
            continue;
        pod_lock(pod);
        bool uses = pod->object && volume_uses(pod->object, secret, kube_name(object));
        pod->volumes_dirty = pod->volumes_dirty || uses;
        pod_unlock(pod);
        if (uses)
            pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
}

static void on_configmap(void *arg, enum client_event event, const json_t *object)
{
    on_config(arg, false, event, object);
}

static void on_secret(void *arg, enum client_event event, const json_t *object)
{
    on_config(arg, true, event, object);
}

/* Config maps and secrets are watched only once a pod has a volume of them. */
void kubelet_watch_configs(struct kubelet *k)
{
    static pthread_mutex_t once = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&once);
    if (!k->configmap_watch) {
        k->configmap_watch = client_watch_start_metadata(k->client, &kube_configmaps, on_configmap, k);
        k->secret_watch = client_watch_start_metadata(k->client, &kube_secrets, on_secret, k);
    }
    pthread_mutex_unlock(&once);
}

/* Charts expect the place that Kubernetes has, which only one node of a host can have. */
static char *choose_plugin_dir(const struct kubelet_options *options)
{
    if (options->plugin_dir)
        return mem_strdup(options->plugin_dir);
    bool usual = !strcmp(options->data_dir, "/var/lib/katena");
    if (usual && !grpc_server_is_at(PLUGIN_DIR DEVICES_SOCKET))
        return mem_strdup(PLUGIN_DIR);
    if (usual)
        log_warn("kubelet", "another kubelet uses " PLUGIN_DIR ": plugins are expected in %s/kubelet",
                 options->data_dir);
    return mem_printf("%s/kubelet", options->data_dir);
}

static void on_images_changed(void *kubelet)
{
    struct kubelet *k = kubelet;
    k->image_changes++;
    if (!k->started)
        return;
    pool_schedule(k->pool, &k->node_task, 0);
    kubelet_wake_pods(k);
}

/* The same holds for the logs. NULL: they are not published. */
static const char *choose_host_log_dir(const struct kubelet_options *options)
{
    if (options->host_log_dir)
        return strcmp(options->host_log_dir, "none") != 0 ? options->host_log_dir : NULL;
    if (strcmp(options->data_dir, "/var/lib/katena") != 0)
        return NULL;
    if (!grpc_server_is_at(PLUGIN_DIR DEVICES_SOCKET))
        return HOST_LOGS_DIR;
    log_warn("kubelet", "another kubelet uses " HOST_LOGS_DIR ": container logs are only in %s/pods-logs",
             options->data_dir);
    return NULL;
}

UNCHECKED_LOCKS
static struct kubelet *kubelet_new(const struct kubelet_options *options)
{
    struct kubelet *k = mem_zalloc(sizeof(*k));
    struct sysinfo info;
    k->client = options->client;
    k->data_dir = mem_strdup(options->data_dir);
    k->plugin_dir = choose_plugin_dir(options);
    const char *host_log_dir = choose_host_log_dir(options);
    k->host_log_dir = host_logs_publish(k->data_dir, host_log_dir) ? mem_strdup(host_log_dir) : NULL;
    k->plugin_calls = plugin_calls_new();
    k->node_name = mem_strdup(options->node_name);
    k->node_address = mem_strndup(options->node_address, strcspn(options->node_address, ","));
    k->node_addresses = mem_strdup(options->node_address);
    k->external_addresses = mem_strdup(options->external_address);
    k->annotations = json_deep_copy(options->annotations);
    k->agent = options->agent;
    k->own_containerd = options->own_containerd;
    k->labels = mem_strdup(options->registration.labels);
    k->taints = mem_strdup(options->registration.taints);
    k->settings = options->settings;
    k->guard = options->guard;
    k->daemon_port = options->daemon_port;
    k->own_ports = options->own_ports;
    k->features = json_deep_copy(options->features);
    k->pod_cidr = mem_strdup(options->pod_cidr);
    k->api_endpoint = mem_strdup(options->api_endpoint);
    k->unsafe_sysctls = mem_strdup(options->unsafe_sysctls);
    k->cluster_dns = mem_strdup(options->cluster_dns);
    k->seals = options->seal_key != NULL;
    if (k->seals)
        memcpy(k->seal_key, options->seal_key, sizeof(k->seal_key));
    k->rt = cri_connect(options->endpoint);
    k->api_rt = cri_connect(options->endpoint);
    k->pool = task_pool_new("kubelet");
    k->events = event_recorder_new(options->client, "kubelet", options->node_name);
    k->cpus = (int)sysconf(_SC_NPROCESSORS_ONLN);
    k->cpus_max = (int)sysconf(_SC_NPROCESSORS_CONF);
    const struct slots_options slots = {(size_t)k->cpus * SLOTS_PER_CPU, SLOT_TIMEOUT_US,
                                        SLOT_BUSY_TIMEOUT_US, usage_node_idle_us};
    k->sandbox_slots = slots_new(&slots);
    k->container_slots = slots_new(&slots);
    k->teardown_slots = slots_new(&slots);
    k->cgroup2 = pod_cgroup_v2();
    if (sysinfo(&info) == 0)
        k->memory_bytes = (int64_t)info.totalram * info.mem_unit;
    int64_t huge_bytes;
    k->huge_pages = huge_pages_of_host(&huge_bytes);
    const struct kubelet_reserved reserved = kubelet_settings_reserved(&k->settings);
    k->pod_memory_bytes = MAX(k->memory_bytes - huge_bytes - reserved.memory_bytes, 0);
    k->pod_cpu_milli = MAX(k->cpus * INT64_C(1000) - reserved.cpu_milli, 0);
    pthread_mutex_init(&k->lock, NULL);
    k->probe = (struct watchdog_probe){.name = "the kubelet", .lock = &k->lock};
    watchdog_add(&k->probe);
    k->images_used = json_object();
    k->images = images_new(&(struct images_options){k->rt, options->endpoint, k->data_dir, k->node_name,
                                                    options->seal_key, options->sharing, options->registries,
                                                    options->neighbours, on_images_changed, k});
    task_init(&k->rotate_task, kubelet_rotate_logs, NULL);
    task_init(&k->sweep_task, kubelet_sweep, NULL);
    task_init(&k->disk_task, kubelet_check_disk, NULL);
    task_init(&k->stall_task, kubelet_note_stall, NULL);
    k->host_defects = kubelet_host_defects();
    if (k->host_defects)
        log_warn("kubelet", "%s", k->host_defects);
    k->disk_deadline = deadline_new("ImageGC", NULL, NULL, NULL);
    task_init(&k->pressure_task, kubelet_relieve, NULL);
    task_init(&k->node_task, kubelet_node_task, NULL);
    k->volume_host = kubelet_volume_host(k);
    k->volume_records = volume_records_new(&k->volume_host);
    k->csi = csi_new(&k->volume_host, k->volume_records);
    k->dra = dra_new(k);
    k->fence = fence_new(k);
    k->static_pods = static_pods_new(k);
    k->volume_stats = volume_stats_new(k);
    k->sandbox_image = options->sandbox_image;
    return k;
}

/* Admission may refuse for want of a webhook whose pod this very node is to run, another writer may
 * change the Node meanwhile, and the server or its quorum may be unavailable. */
static int register_first(struct kubelet *k, struct err *err)
{
    int rc = kubelet_register_node(k, err);
    if (rc != ERR_INTERNAL && rc != ERR_FORBIDDEN && rc != ERR_INVALID && rc != ERR_BAD_REQUEST &&
        rc != ERR_CONFLICT && rc != ERR_UNAVAILABLE)
        return rc;
    pool_schedule(k->pool, &k->node_task, 0);
    return 0;
}

int kubelet_start(struct kubelet **out, const struct kubelet_options *options, struct err *err)
{
    struct kubelet *k = kubelet_new(options);
    char node_selector[300];
    snprintf(node_selector, sizeof(node_selector), "spec.nodeName=%s", k->node_name);
    int rc = pressure_parse(k->thresholds, options->eviction, err)
                 ?: pressure_soft_parse(&k->soft, k->settings.soft_thresholds, k->settings.soft_periods, err);
    if (rc == 0 && options->selinux)
        rc = selinux_file_label(&k->selinux_label, err);
    if (rc == 0 && options->imports_archives)
        k->image_watch = image_watch_new(k);
    k->migrator = options->migrator;
    if (rc == 0 && k->own_containerd)
        lost_containers_kill_all(k->data_dir);
    if (rc == 0)
        rc = find_pods(k, err);
    if (rc == 0 && k->migrator)
        rc = k->migrator->start(k, options, err);
    if (rc == 0)
        rc = kubelet_find_abilities(k, err);
    if (rc == 0 && k->own_containerd)
        k->shim_groups = shim_groups_new(k->rt, k->data_dir);
    if (rc == 0)
        k->devices = devices_new(k);
    if (rc == 0)
        rc = register_first(k, err);
    if (rc == 0)
        rc = wakeups_new(&k->wakeups, k->pool, "kubelet-wakeups", err);
    k->volume_host.wakeups = k->wakeups;
    if (rc == 0) {
        rc = thread_start(&k->pleg_thread, THREAD("kubelet-pleg"), kubelet_pleg, k, err);
        k->pleg_running = rc == 0;
    }
    if (rc) {
        kubelet_stop(k);
        return rc;
    }
    csi_start(k->csi);
    devices_start(k->devices);
    static_pods_start(k->static_pods);
    image_watch_start(k->image_watch);
    k->watch = client_watch_start(k->client, &kube_pods, NULL, node_selector, on_pod, k);
    kubelet_watch_node(k);
    client_on_members(k->client, fence_view_changed, k->fence);
    pool_schedule(k->pool, &k->rotate_task, 0);
    kubelet_sweep_later(k);
    deadline_set(k->disk_deadline, clock_mono_us() + DISK_CHECK_LIMIT_US);
    pool_schedule(k->pool, &k->disk_task, 0);
    k->started = true;
    *out = k;
    return 0;
}

void kubelet_retire(struct kubelet *k)
{
    if (!k || atomic_exchange(&k->stopping, true))
        return;
    client_on_members(k->client, NULL, NULL);
    client_watch_stop(k->watch);
    client_watch_stop(k->configmap_watch);
    client_watch_stop(k->secret_watch);
    client_watch_stop(k->trust_bundle_watch);
    client_watch_stop(k->node_watch);
    /* containerd fails a container whose start is cancelled. */
    for (int64_t until_us = clock_mono_us() + STARTS_PATIENCE_US; k->starting && clock_mono_us() < until_us;)
        poll(NULL, 0, 5);
    cri_abort(k->rt); /* a stop that waits for a grace period would hold us up */
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        pod_cancel_hooks(pod);
    kubelet_unlock(k);
    images_retire(k->images);
    plugin_calls_abort(k->plugin_calls);
    wakeups_stop(k->wakeups);
    if (k->pleg_running)
        pthread_join(k->pleg_thread, NULL);
    pool_stop(k->pool);
    if (k->migrator)
        k->migrator->stop(k->moves);
}

void kubelet_interrupt(struct kubelet *k)
{
    if (!k)
        return;
    k->interrupted = true;
    cri_abort(k->api_rt);
}

UNCHECKED_LOCKS
void kubelet_stop(struct kubelet *k)
{
    if (!k)
        return;
    kubelet_retire(k);
    kubelet_interrupt(k);
    while (k->readers > 0)
        poll(NULL, 0, 10);
    csi_free(k->csi);
    volume_records_free(k->volume_records);
    devices_free(k->devices);
    dra_free(k->dra);
    fence_free(k->fence);
    shim_groups_free(k->shim_groups);
    static_pods_free(k->static_pods);
    volume_stats_free(k->volume_stats);
    plugin_calls_free(k->plugin_calls);
    while (k->pods) {
        struct kubelet_pod *pod = k->pods;
        k->pods = pod->next;
        pod_release(&pod->task);
    }
    wakeups_free(k->wakeups);
    pool_free(k->pool);
    deadline_free(k->disk_deadline);
    slots_free(k->sandbox_slots);
    slots_free(k->container_slots);
    slots_free(k->teardown_slots);
    event_recorder_free(k->events);
    image_watch_free(k->image_watch);
    images_free(k->images);
    cri_disconnect(k->rt);
    cri_disconnect(k->api_rt);
    watchdog_remove(&k->probe);
    pthread_mutex_destroy(&k->lock);
    json_decref(k->images_used);
    json_decref(k->images_seen);
    json_decref(k->images_told);
    json_decref(k->huge_pages);
    free(k->snapshotter);
    free(k->image_dir);
    free(k->victim);
    free(k->host_defects);
    free(k->data_dir);
    free(k->plugin_dir);
    free(k->host_log_dir);
    free(k->node_name);
    free(k->node_address);
    free(k->node_addresses);
    free(k->external_addresses);
    json_decref(k->annotations);
    free(k->labels);
    free(k->taints);
    free(k->pod_cidr);
    free(k->api_endpoint);
    free(k->unsafe_sysctls);
    free(k->selinux_label);
    free(k->cluster_dns);
    json_decref(k->abilities);
    json_decref(k->features);
    free(k);
}
