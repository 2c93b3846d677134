/* See pod_allowance.h. */
#include "controller/pod_allowance.h"

#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_size.h"

#include <string.h>

#define WAITING_BYTES_MAX ((size_t)32 << 20) /* of a workload's pods that do not run */
#define LARGE_POD_BYTES ((size_t)1 << 20)    /* larger pods count when they run, too, … */
#define LARGE_BYTES_MAX ((size_t)64 << 20)   /* … against this */
#define OBJECT_BYTES 8192                    /* metadata and status, which a template lacks */
#define REJECTED_US (3600 * INT64_C(1000000))

/* The memory of one pod with its claims. sample may be NULL. */
static size_t replica_bytes(const json_t *owner, const json_t *sample)
{
    const json_t *claims = json_at(owner, "spec", "volumeClaimTemplates");
    size_t planned = json_size_of(json_at(owner, "spec", "template")).memory;
    size_t found = json_size_of(json_at(sample, "spec")).memory +
                   json_size_of(json_at(sample, "metadata", "annotations")).memory;
    return (found > planned ? found : planned) + json_size_of(claims).memory +
           (1 + json_array_size(claims)) * OBJECT_BYTES;
}

/* A template that names its node bypasses the scheduler: the kubelet fails pod after pod, and the workload
 * replaces it. Failed pods stay until somebody deletes them, so they count for a while only. */
static bool was_rejected(const json_t *pod, int64_t now_us)
{
    return *json_str_or_empty(pod, "status", "reason") && now_us - kube_created(pod) < REJECTED_US;
}

static bool waits(const json_t *pod, int64_t now_us)
{
    const char *phase = json_str_or_empty(pod, "status", "phase");
    if (!strcmp(phase, "Failed"))
        return was_rejected(pod, now_us);
    return !kube_deleting(pod) && (!*phase || !strcmp(phase, "Pending"));
}

static size_t left(size_t budget, size_t each, size_t used)
{
    size_t most = budget > each ? budget / each : 1;
    return most > used ? most - used : 0;
}

size_t pod_allowance_sample(const json_t *pods)
{
    size_t newest = 0;
    for (size_t i = 1; i < json_array_size(pods); i++)
        if (strcmp(json_str_or_empty(json_array_get(pods, i), "metadata", "creationTimestamp"),
                   json_str_or_empty(json_array_get(pods, newest), "metadata", "creationTimestamp")) >= 0)
            newest = i;
    return newest;
}

size_t pod_allowance_like(const json_t *pod)
{
    return left(WAITING_BYTES_MAX, replica_bytes(NULL, pod), 0);
}

/* A Job without pods, such as a suspended one, counts for one. */
bool pod_allowance_spent(const json_t *jobs)
{
    size_t bytes = 0, i;
    json_t *job;
    json_array_foreach(jobs, i, job)
    {
        int64_t active = json_int_or(0, job, "status", "active"),
                ready = json_int_or(0, job, "status", "ready");
        bytes += replica_bytes(job, NULL) * (size_t)(active > ready ? active - ready : !active);
    }
    return bytes >= WAITING_BYTES_MAX / 2; /* the next one may take as much as any workload */
}

size_t pod_allowance(const json_t *owner, const json_t *pods, int64_t now_us)
{
    size_t each = replica_bytes(owner, json_array_get(pods, pod_allowance_sample(pods)));
    size_t waiting = 0, active = 0, i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        waiting += waits(pod, now_us);
        active += kube_pod_active(pod);
    }
    size_t allowed = left(WAITING_BYTES_MAX, each, waiting), large = left(LARGE_BYTES_MAX, each, active);
    return each > LARGE_POD_BYTES && large < allowed ? large : allowed;
}
