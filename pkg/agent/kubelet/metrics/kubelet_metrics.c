/* The kubelet's /metrics; see metrics.h. */
#include "kubelet/metrics/metrics.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/runtime_metrics.h"
#include "kubelet/kubelet_internal.h"
#include "volume/volume.h"

static const struct metric node_name = METRIC("kubelet_node_name", "gauge", "node", "Always 1.");
static const struct metric running_pods =
    METRIC("kubelet_running_pods", "gauge", "", "Pods that have a running sandbox.");
static const struct metric running_containers =
    METRIC("kubelet_running_containers", "gauge", "container_state",
           "The current and the previous run of each container, by state.");
static const struct metric total_volumes =
    METRIC("volume_manager_total_volumes", "gauge", "plugin_name state",
           "Volumes of the pods that are to run (desired), and of those that have a sandbox (actual).");

static struct metric pod_starts =
    METRIC("kubelet_pod_start_duration_seconds", "histogram", "",
           "Time from when the kubelet first sees a pod until all its containers have started.");
static struct metric pod_syncs = METRIC("kubelet_pod_worker_duration_seconds", "histogram", "operation_type",
                                        "Duration of one synchronization of a pod.");
static struct metric relists = METRIC("kubelet_pleg_relist_duration_seconds", "histogram", "",
                                      "Duration of a comparison with the runtime's lists.");
static struct metric relist_intervals =
    METRIC("kubelet_pleg_relist_interval_seconds", "histogram", "",
           "Time between two comparisons with the runtime's lists. A minute is normal.");
static struct metric evictions =
    METRIC("kubelet_evictions", "counter", "eviction_signal", "Pods that were evicted under node pressure.");
static struct metric exits = METRIC("kubelet_terminated_containers_total", "counter",
                                    "container_type exit_code reason", "Containers that have exited.");

void kubelet_metrics_pod_synced(const char *operation, int64_t began_us)
{
    metric_observe(&pod_syncs, &operation, clock_mono_us() - began_us);
}

void kubelet_metrics_container_started(struct kubelet_pod *pod)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (pod->containers[i]->kind == POD_CONTAINER_APP && !pod->containers[i]->now.id)
            return;
    metric_observe(&pod_starts, NULL, clock_mono_us() - pod->seen_us);
}

void kubelet_metrics_container_exited(const struct kubelet_container *c)
{
    const char *type = c->kind == POD_CONTAINER_APP         ? "container"
                       : c->kind == POD_CONTAINER_EPHEMERAL ? "ephemeral_container"
                                                            : "init_container";
    mem_auto char *code = mem_printf("%d", c->now.exit_code);
    metric_count(&exits, METRIC_LABELS(type, code, c->now.reason ?: ""));
}

void kubelet_metrics_relisted(int64_t began_us, int64_t previous_us)
{
    metric_observe(&relists, NULL, clock_mono_us() - began_us);
    if (previous_us)
        metric_observe(&relist_intervals, NULL, began_us - previous_us);
}

void kubelet_metrics_evicted(const char *signal)
{
    metric_count(&evictions, &signal);
}

struct counts {
    unsigned pods;
    unsigned containers[POD_STATE_EXITED + 1];
    json_t *desired, *actual; /* volumes by their plugins */
};

static void count_volumes(json_t *counts, const json_t *pod)
{
    size_t i;
    const json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        const char *plugin = volume_plugin(volume);
        if (plugin)
            json_set_int(counts, plugin, json_int_or(0, counts, plugin) + 1);
    }
}

REQUIRES(table_lock, pod_locks)
static void count_pod(struct counts *counts, const struct kubelet_pod *pod)
{
    if (pod->removed)
        return;
    if (pod->sandbox == POD_SANDBOX_READY) {
        counts->pods++;
        count_volumes(counts->actual, pod->object);
    }
    if (pod->object && !pod->gone && !kube_pod_terminal(pod->object))
        count_volumes(counts->desired, pod->object);
    for (size_t i = 0; i < pod->container_count; i++) {
        counts->containers[pod->containers[i]->now.state]++;
        counts->containers[pod->containers[i]->last.state]++;
    }
}

static void put_volumes(struct buf *out, json_t *counts, const char *state)
{
    const char *plugin;
    const json_t *count;
    json_object_foreach(counts, plugin, count)
        metric_put(out, &total_volumes, METRIC_LABELS(plugin, state), (double)json_integer_value(count));
}

static void put_counts(struct kubelet *k, struct buf *out)
{
    static const char *const states[] = {
        [POD_STATE_CREATED] = "created", [POD_STATE_RUNNING] = "running", [POD_STATE_EXITED] = "exited"};
    json_auto_t *desired = json_object(), *actual = json_object();
    struct counts counts = {.desired = desired, .actual = actual};
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        count_pod(&counts, pod);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    metric_put_header(out, &running_pods);
    metric_put(out, &running_pods, NULL, counts.pods);
    metric_put_header(out, &running_containers);
    for (size_t state = POD_STATE_CREATED; state <= POD_STATE_EXITED; state++)
        metric_put(out, &running_containers, &states[state], counts.containers[state]);
    metric_put_header(out, &total_volumes);
    put_volumes(out, actual, "actual_state_of_world");
    put_volumes(out, desired, "desired_state_of_world");
}

void kubelet_metrics_put(struct kubelet *k, struct buf *out)
{
    static const struct metric *const recorded[] = {&pod_starts, &pod_syncs, &relists, &relist_intervals,
                                                    &evictions,  &exits,     NULL};
    metric_put_header(out, &node_name);
    metric_put(out, &node_name, METRIC_LABELS(k->node_name), 1);
    put_counts(k, out);
    for (const struct metric *const *metric = recorded; *metric; metric++)
        metric_put_recorded(out, *metric);
    cri_metrics_put(out);
    pod_cgroup_put_metrics(out);
    volume_put_metrics(out);
    volume_stats_put_recent(k->volume_stats, out);
}
