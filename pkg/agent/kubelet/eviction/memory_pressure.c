/*
 * Eviction under memory or PID pressure, before the node runs out. Pods are evicted one at a time, each only
 * after the previous one has released its resources. See pressure_plan.h.
 */
#include "base/clock.h"
#include "base/disk_size.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/eviction/disk_policy.h"
#include "kubelet/kubelet_internal.h"
#include "object/pod_resources.h"
#include "object/pod_size.h"
#include "kubelet/metrics/metrics.h"

#include <string.h>

#define AGAIN_US INT64_C(2000000)
#define VICTIM_PATIENCE_US (30 * INT64_C(1000000))

struct supply {
    int64_t capacity, available;
    int64_t least, soft_least; /* the thresholds */
};

/* The number in a file of the kernel, or that behind its slash; 0: there is none. */
static int64_t read_number(const char *path)
{
    buf_auto struct buf text = BUF_INIT;
    file_read(&text, path, NULL);
    const char *slash = strchr(buf_str(&text), '/');
    return strtoll(slash ? slash + 1 : buf_str(&text), NULL, 10);
}

static int64_t pids_max(void)
{
    int64_t ids = read_number("/proc/sys/kernel/pid_max"),
            threads = read_number("/proc/sys/kernel/threads-max");
    return ids < threads ? ids : threads;
}

/* By either threshold. */
static bool is_short(const struct kubelet *k, enum pressure_kind kind, struct supply *out)
{
    int64_t capacity = kind == PRESSURE_MEMORY ? k->memory_bytes : pids_max();
    int64_t used = kind == PRESSURE_MEMORY ? usage_node_memory() : read_number("/proc/loadavg");
    *out = (struct supply){capacity, capacity > used ? capacity - used : 0,
                           pressure_least(&k->thresholds[kind], capacity),
                           pressure_least(&k->soft.least[kind], capacity)};
    return out->available < out->least || out->available < out->soft_least;
}

void kubelet_check_pressure(struct kubelet *k)
{
    struct supply supply;
    for (enum pressure_kind kind = 0; kind < PRESSURE_KINDS; kind++)
        if (k->pressure[kind] || is_short(k, kind, &supply))
            pool_schedule(k->pool, &k->pressure_task, 0);
}

/* ---- who goes ---- */

/* memory: of containers, by their ids; NULL: it is about processes, of which none are
 * requested. */
REQUIRES(pod_locks)
static int64_t beyond_request(const struct kubelet_pod *pod, const json_t *memory)
{
    json_auto_t *granted = pod_sized(pod->object, POD_SIZE_GRANTED);
    int64_t beyond =
        memory ? -pod_resources_total(json_object_get(granted, "spec"), "requests", "memory") / 1000 : 0;
    for (size_t i = 0; i < pod->container_count; i++) {
        const char *id = pod->containers[i]->now.id;
        mem_auto char *file = id && !memory ? pod_cgroup_pids_file(pod->object, id) : NULL;
        beyond += file ? read_number(file) : id ? json_int_or(0, memory, id) : 0;
    }
    return beyond;
}

/* The caller's; NULL: none may go. */
static json_t *find_worst(struct kubelet *k, const json_t *memory)
{
    json_t *worst = NULL;
    int64_t beyond = 0;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool runs = pod->object && kube_pod_active(pod->object) && pod->sandbox == POD_SANDBOX_READY &&
                    !pod->clear && !pod->eviction;
        struct pressure_rank rank = {pod->object, runs ? beyond_request(pod, memory) : 0};
        if (runs && pressure_is_worse(rank, (struct pressure_rank){worst, beyond})) {
            json_decref(worst);
            worst = json_incref(pod->object);
            beyond = rank.beyond;
        }
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return worst;
}

static bool is_soft(const struct supply *supply)
{
    return supply->available >= supply->least;
}

static char *message_of(enum pressure_kind kind, const struct supply *supply)
{
    char least[32], available[32];
    disk_size_text(least, is_soft(supply) ? supply->soft_least : supply->least);
    disk_size_text(available, supply->available);
    return mem_printf("The node was low on resource: %s. Threshold quantity: %s, available: %s. ",
                      kind == PRESSURE_MEMORY ? "memory" : "pids", least, available);
}

static void evict_worst(struct kubelet *k, enum pressure_kind kind, const struct supply *supply)
{
    json_auto_t *memory = NULL;
    struct err err;
    if (kind == PRESSURE_MEMORY && usage_memory(k, &memory, &err)) {
        log_warn("kubelet", "memory is low, and the memory usage of pods cannot be measured: %s",
                 err.message);
        return;
    }
    json_auto_t *worst = find_worst(k, memory);
    if (!worst)
        return;
    free(k->victim);
    k->victim = mem_strdup(kube_uid(worst));
    k->victim_us = clock_mono_us();
    kubelet_metrics_evicted(kind == PRESSURE_MEMORY ? "memory.available" : "pid.available");
    kubelet_evict(k, worst, is_soft(supply) ? EVICTION_SOFT : EVICTION_HARD, message_of(kind, supply));
}

/* Until all pods are known, and while the last one that was evicted has anything left, such as volumes in
 * memory. */
static bool has_to_wait(struct kubelet *k, const struct supply *supply)
{
    int64_t patience_us = VICTIM_PATIENCE_US + (is_soft(supply) ? k->settings.soft_pod_grace_s * 1000000 : 0);
    kubelet_lock(k);
    const struct kubelet_pod *victim = k->victim ? kubelet_pod_find(k, k->victim) : NULL;
    bool waits = !k->synced || (victim && !victim->removed && clock_mono_us() - k->victim_us < patience_us);
    kubelet_unlock(k);
    return waits;
}

int64_t kubelet_relieve(struct task *task)
{
    struct kubelet *k = (struct kubelet *)((char *)task - offsetof(struct kubelet, pressure_task));
    int64_t now_us = clock_mono_us(), again_us = POOL_NEVER;
    for (enum pressure_kind kind = 0; kind < PRESSURE_KINDS; kind++) {
        struct supply supply;
        bool lacks = is_short(k, kind, &supply);
        /* Only where it was short a while ago, too: a moment's peak ends no pod. */
        bool may_evict =
            k->short_us[kind] && now_us - k->short_us[kind] < VICTIM_PATIENCE_US && !has_to_wait(k, &supply);
        if (lacks) {
            k->short_us[kind] = now_us;
            again_us = now_us + AGAIN_US;
        }
        bool pressure = disk_pressure(k->short_us[kind], now_us); /* it lasts as long */
        if (atomic_exchange(&k->pressure[kind], pressure) != pressure)
            pool_schedule(k->pool, &k->node_task, 0);
        enum pressure_level soft =
            pressure_soft_observe(&k->soft, kind, supply.available, supply.capacity, now_us);
        if (lacks && may_evict && (!is_soft(&supply) || soft == PRESSURE_OVERDUE))
            evict_worst(k, kind, &supply);
    }
    return again_us;
}
