/* See runtime_metrics.h. */
#include "cri/runtime_metrics.h"

#include "base/clock.h"
#include "base/metric.h"

static struct metric calls = METRIC("kubelet_runtime_operations_total", "counter", "operation_type",
                                    "Calls to the container runtime.");
static struct metric errors = METRIC("kubelet_runtime_operations_errors_total", "counter", "operation_type",
                                     "Calls to the container runtime that have failed.");
static struct metric durations = METRIC("kubelet_runtime_operations_duration_seconds", "histogram",
                                        "operation_type", "Duration of calls to the container runtime.");

/* Version is left out: it is polled, and fails, while containerd starts. */
static const struct {
    const char *method, *operation;
} operations[] = {
    {"Attach", "attach"},
    {"ContainerStatus", "container_status"},
    {"CreateContainer", "create_container"},
    {"Exec", "exec"},
    {"ExecSync", "exec_sync"},
    {"ImageFsInfo", "image_fs_info"},
    {"ImageStatus", "image_status"},
    {"ListContainerStats", "list_container_stats"},
    {"ListContainers", "list_containers"},
    {"ListImages", "list_images"},
    {"ListPodSandbox", "list_podsandbox"},
    {"PodSandboxStatus", "podsandbox_status"},
    {"PortForward", "port_forward"},
    {"PullImage", "pull_image"},
    {"RemoveContainer", "remove_container"},
    {"RemoveImage", "remove_image"},
    {"RemovePodSandbox", "remove_podsandbox"},
    {"ReopenContainerLog", "reopen_container_log"},
    {"RunPodSandbox", "run_podsandbox"},
    {"StartContainer", "start_container"},
    {"Status", "status"},
    {"StopContainer", "stop_container"},
    {"StopPodSandbox", "stop_podsandbox"},
    {"UpdateContainerResources", "update_container"},
};

void cri_metrics_record(const char *method, int64_t began_us, int rc)
{
    const char *name = strrchr(method, '/') + 1;
    for (size_t i = 0; i < sizeof(operations) / sizeof(*operations); i++) {
        if (strcmp(operations[i].method, name) != 0)
            continue;
        const char *const *labels = &operations[i].operation;
        metric_count(&calls, labels);
        metric_observe(&durations, labels, clock_mono_us() - began_us);
        if (rc)
            metric_count(&errors, labels);
    }
}

void cri_metrics_put(struct buf *out)
{
    metric_put_recorded(out, &calls);
    metric_put_recorded(out, &errors);
    metric_put_recorded(out, &durations);
}
