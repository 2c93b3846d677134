/*
 * Graceful node shutdown: stops the ordinary pods first, then those that they may need until they end
 * (storage and network drivers). pod_sync.c stops each pod, and asks here whether it is due.
 *
 * The Node stays Ready. Otherwise its taint would be older than any toleration at the next start, and the
 * pods would be evicted.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/kubelet_internal.h"
#include "object/storage.h"

#include <string.h>
#include <unistd.h>

#define CRITICAL_PRIORITY 2000000000 /* system-cluster-critical */
#define LATE_SHARE 10   /* one part in so many of the time is kept for each step after the first */
#define KILL_US 4000000 /* after the grace: for SIGKILL, the sandbox and the volumes */
#define LOOK_US 20000

static bool may_need_driver(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, volume, &own);
        if (claim || json_object_get(volume, "csi"))
            return true;
    }
    return false;
}

static bool mounts_for_others(const json_t *pod)
{
    size_t i, j;
    json_t *container, *mount;
    json_array_foreach(json_at(pod, "spec", "containers"), i, container)
    {
        json_array_foreach(json_at(container, "volumeMounts"), j, mount)
        {
            if (!strcmp(json_str_or_empty(mount, "mountPropagation"), "Bidirectional"))
                return true;
        }
    }
    return false;
}

static bool has_driver_pod(struct kubelet *k)
{
    json_auto_t *pods = kubelet_active_pods(k);
    for (size_t i = 0; i < json_array_size(pods); i++)
        if (mounts_for_others(json_array_get(pods, i)))
            return true;
    return false;
}

/* A volume can be unmounted only while its driver runs, and what serves its data. Not all charts make those
 * critical (Longhorn's does not), but they are privileged. Without a driver such a pod is an application,
 * which is to have its time. */
static enum halt_step step_of(const struct kubelet *k, const json_t *pod)
{
    bool critical = json_int_or(0, pod, "spec", "priority") >= CRITICAL_PRIORITY;
    if (may_need_driver(pod))
        return critical ? HALT_CRITICAL_USERS : HALT_ORDINARY;
    return critical || (k->halts_drivers && pod_config_any_privileged(pod)) ? HALT_DRIVERS : HALT_ORDINARY;
}

int64_t shutdown_deadline_us(const struct kubelet *k, const json_t *pod)
{
    return k->halt_us[HALT_ORDINARY] ? k->halt_us[step_of(k, pod)] : 0;
}

static size_t count_halting(struct kubelet *k)
{
    size_t count = 0;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        count += (pod->object ? shutdown_deadline_us(k, pod->object) != 0 : !k->synced) && !pod->halted;
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return count;
}

static void halt_until(struct kubelet *k, int64_t deadline_us)
{
    kubelet_wake_pods(k);
    while (count_halting(k) && clock_mono_us() < deadline_us + KILL_US)
        usleep(LOOK_US);
}

void kubelet_halt_pods(struct kubelet *k, int64_t grace_us, void (*on_released)(void *arg), void *arg)
{
    int64_t end_us = clock_mono_us() + grace_us;
    k->halts_drivers = has_driver_pod(k);
    for (int step = 0; step < HALT_STEPS; step++) {
        if (step == HALT_DRIVERS)
            on_released(arg);
        k->halt_us[step] = end_us - (HALT_STEPS - 1 - step) * (grace_us / LATE_SHARE);
        halt_until(k, k->halt_us[step]);
    }
    size_t left = count_halting(k);
    if (left)
        log_warn("kubelet", "%zu pods did not terminate in time", left);
}
