/*
 * The host is switched off: pods are halted, first the ordinary ones, then those that these may need until
 * their end (drivers of storage and network). pod_sync.c does it, and asks here whose turn it is.
 *
 * The Node stays ready. Its taint would be older than any toleration at the next start, and cost the pods.
 */
#include "base/clock.h"
#include "base/log.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"

#include <unistd.h>

#define CRITICAL_PRIORITY 2000000000 /* system-cluster-critical */
#define CRITICAL_SHARE 5             /* one part in so many of the time is kept for them */
#define KILL_US 4000000              /* after the grace: for SIGKILL, the sandbox and the volumes */
#define LOOK_US 20000

int64_t shutdown_deadline_us(const struct kubelet *k, const json_t *pod)
{
    return json_int_or(0, pod, "spec", "priority") >= CRITICAL_PRIORITY ? k->halt_critical_us : k->halt_us;
}

static size_t count_halting(struct kubelet *k)
{
    size_t count = 0;
    pthread_mutex_lock(&k->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pthread_mutex_lock(&pod->lock);
        count += (pod->object ? shutdown_deadline_us(k, pod->object) != 0 : !k->synced) && !pod->halted;
        pthread_mutex_unlock(&pod->lock);
    }
    pthread_mutex_unlock(&k->lock);
    return count;
}

static void halt_until(struct kubelet *k, int64_t deadline_us)
{
    kubelet_wake_pods(k);
    while (count_halting(k) && clock_mono_us() < deadline_us + KILL_US)
        usleep(LOOK_US);
}

void kubelet_halt_pods(struct kubelet *k, int64_t grace_us)
{
    int64_t end_us = clock_mono_us() + grace_us;
    k->halt_us = end_us - grace_us / CRITICAL_SHARE;
    halt_until(k, k->halt_us);
    k->halt_critical_us = end_us;
    halt_until(k, end_us);
    size_t left = count_halting(k);
    if (left)
        log_warn("kubelet", "%zu pods have not ended in time", left);
}
