/* The usage of the PersistentVolumeClaims of the node's pods; see metrics.h. */
#include "kubelet/metrics/metrics.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/node/usage.h"

#include <time.h>

#define WAIT_S 1
#define MAX_AGE_US (300 * INT64_C(1000000))
#define CLAIM "namespace persistentvolumeclaim"

static const struct {
    struct metric metric;
    const char *member; /* in the Summary API */
} gauges[] = {
    {METRIC("kubelet_volume_stats_available_bytes", "gauge", CLAIM, "Free space."), "availableBytes"},
    {METRIC("kubelet_volume_stats_capacity_bytes", "gauge", CLAIM, "Size of the file system."),
     "capacityBytes"},
    {METRIC("kubelet_volume_stats_used_bytes", "gauge", CLAIM, "Space in use."), "usedBytes"},
    {METRIC("kubelet_volume_stats_inodes", "gauge", CLAIM, "Inodes of the file system."), "inodes"},
    {METRIC("kubelet_volume_stats_inodes_free", "gauge", CLAIM, "Free inodes."), "inodesFree"},
    {METRIC("kubelet_volume_stats_inodes_used", "gauge", CLAIM, "Inodes in use."), "inodesUsed"},
};

struct volume_stats {
    struct task task; /* the first member */
    struct kubelet *kubelet;
    pthread_mutex_t lock;
    pthread_cond_t measured;
    json_t *claims;   /* the last measurement, … */
    int64_t began_us; /* … and when it began */
};

/* VolumeStats by namespace and claim, since several pods may use one. The caller's. */
static json_t *measure(struct kubelet *k)
{
    json_auto_t *pods = json_array();
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        if (pod->sandbox == POD_SANDBOX_READY)
            json_array_append_new(pods, kubelet_pod_object(pod));
    kubelet_unlock(k);
    json_t *claims = json_object();
    size_t i, j;
    const json_t *pod, *volume;
    json_array_foreach(pods, i, pod)
    {
        json_array_foreach(json_at(pod, "spec", "volumes"), j, volume)
        {
            json_t *stats = usage_volume(k, pod, volume);
            if (!stats)
                continue;
            mem_auto char *key = mem_printf("%s/%s", json_str_or_empty(stats, "pvcRef", "namespace"),
                                            json_str_or_empty(stats, "pvcRef", "name"));
            json_object_set_new(claims, key, stats);
        }
    }
    return claims;
}

static void put_claims(struct buf *out, json_t *claims)
{
    const char *key;
    const json_t *stats;
    for (size_t i = 0; i < sizeof(gauges) / sizeof(*gauges); i++) {
        metric_put_header(out, &gauges[i].metric);
        json_object_foreach(claims, key, stats)
        {
            if (json_at(stats, gauges[i].member))
                metric_put(out, &gauges[i].metric,
                           METRIC_LABELS(json_str_or_empty(stats, "pvcRef", "namespace"),
                                         json_str_or_empty(stats, "pvcRef", "name")),
                           (double)json_int_or(0, stats, gauges[i].member));
        }
    }
}

void volume_stats_put(struct kubelet *k, struct buf *out)
{
    json_auto_t *claims = measure(k);
    put_claims(out, claims);
}

static int64_t measure_task(struct task *task)
{
    struct volume_stats *stats = (struct volume_stats *)task;
    int64_t began_us = clock_mono_us();
    json_t *claims = measure(stats->kubelet);
    pthread_mutex_lock(&stats->lock);
    json_decref(stats->claims);
    stats->claims = claims;
    stats->began_us = began_us;
    pthread_cond_broadcast(&stats->measured);
    pthread_mutex_unlock(&stats->lock);
    return POOL_NEVER;
}

void volume_stats_put_recent(struct volume_stats *stats, struct buf *out)
{
    int64_t now_us = clock_mono_us();
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += WAIT_S;
    bool waits = pool_schedule(stats->kubelet->pool, &stats->task, 0);
    pthread_mutex_lock(&stats->lock);
    while (waits && stats->began_us < now_us)
        waits = !pthread_cond_clockwait(&stats->measured, &stats->lock, CLOCK_MONOTONIC, &until);
    put_claims(out, now_us - stats->began_us < MAX_AGE_US ? stats->claims : NULL);
    pthread_mutex_unlock(&stats->lock);
}

struct volume_stats *volume_stats_new(struct kubelet *k)
{
    struct volume_stats *stats = mem_zalloc(sizeof(*stats));
    task_init(&stats->task, measure_task, NULL);
    stats->kubelet = k;
    pthread_mutex_init(&stats->lock, NULL);
    pthread_cond_init(&stats->measured, NULL);
    return stats;
}

void volume_stats_free(struct volume_stats *stats)
{
    json_decref(stats->claims);
    pthread_cond_destroy(&stats->measured);
    pthread_mutex_destroy(&stats->lock);
    free(stats);
}
