/* The counters from which the node's usage history is sampled; see metrics.h. */
#include "kubelet/metrics/metrics.h"

#include "base/clock.h"
#include "base/disk_space.h"
#include "base/mem.h"
#include "cgroup/processes.h"
#include "cgroup/reading.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/node/usage.h"

static void read_host(struct readings *all, const struct kubelet *k)
{
    struct reading *host = readings_add(all, NULL, "/");
    struct statvfs fs;
    all->cpus = k->cpus;
    all->memory = (int64_t)k->memory_bytes;
    host->cpu_ns = usage_node_cpu_ns() ?: CGROUP_ABSENT;
    host->memory = usage_node_memory() ?: CGROUP_ABSENT;
    reading_of_host(host, "");
    if (statvfs(k->data_dir, &fs) == 0) {
        all->disk = (int64_t)disk_space_whole(&fs);
        host->disk_used = all->disk - (int64_t)disk_space_free(&fs);
    }
}

/* The sandbox comes first. */
REQUIRES(table_lock, pod_locks)
static void add_pod(struct readings *all, const struct kubelet_pod *pod)
{
    if (!pod->object || !pod->sandbox_id || pod->sandbox != POD_SANDBOX_READY)
        return;
    mem_auto char *sandbox = processes_cgroup(pod->object, pod->sandbox_id);
    readings_add(all, pod->object, sandbox)->started_us = kube_created(pod->object);
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_instance *now = &pod->containers[i]->now;
        if (!now->id || now->state != POD_STATE_RUNNING)
            continue;
        mem_auto char *cgroup = processes_cgroup(pod->object, now->id);
        readings_add(all, pod->object, cgroup)->started_us = now->started_us;
    }
}

void kubelet_take_readings(void *kubelet, struct readings *out)
{
    struct kubelet *k = kubelet;
    *out = (struct readings){.wall_us = clock_wall_us(), .mono_us = clock_mono_us()};
    read_host(out, k);
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        add_pod(out, pod);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    for (struct reading *r = out->items + 1; r < out->items + out->count; r++) {
        if (r->pod == r[-1].pod)
            reading_of_container(r, "", k->cgroup2);
        else if (!json_bool_at(r->pod, "spec", "hostNetwork"))
            reading_of_sandbox(r, "", k->cgroup2);
    }
}
