/*
 * The kubelet's metrics, under Kubernetes' names, in Prometheus' text format. Events are counted as they
 * happen; everything else is read at a scrape. A value that the node does not have is left out.
 *
 * Threads: any that may block, without a lock of the kubelet held.
 */
#ifndef KATENA_KUBELET_METRICS_METRICS_H
#define KATENA_KUBELET_METRICS_METRICS_H

#include "base/metric.h"

struct kubelet;
struct kubelet_container;
struct kubelet_pod;
struct readings;

/* ---- kubelet_metrics.c: /metrics ---- */

void kubelet_metrics_put(struct kubelet *k, struct buf *out);

/* Times are monotonic. operation: "create", "sync" or "kill". */
void kubelet_metrics_pod_synced(const char *operation, int64_t began_us);
/* On the pod's task, when one of its containers has started for the first time. */
void kubelet_metrics_container_started(struct kubelet_pod *pod);
void kubelet_metrics_container_exited(const struct kubelet_container *c);
/* previous_us: when the relist before it began; 0: there was none. */
void kubelet_metrics_relisted(int64_t began_us, int64_t previous_us);
void kubelet_metrics_evicted(const char *signal); /* such as "memory.available" */

/* ---- volume_stats.c: kubelet_volume_stats_* ---- */

struct volume_stats *volume_stats_new(struct kubelet *k);
void volume_stats_free(struct volume_stats *stats); /* after the kubelet's pool has stopped */
/* Measures the volumes, however long their drivers take. */
void volume_stats_put(struct kubelet *k, struct buf *out);
/* The same, but after a second it uses the previous measurement, so that no driver makes a scrape fail. */
void volume_stats_put_recent(struct volume_stats *stats, struct buf *out);

/* ---- cadvisor.c: /metrics/cadvisor ---- */

void cadvisor_metrics_put(struct kubelet *k, struct buf *out);

/* ---- probe_metrics.c: /metrics/probes ---- */

void probe_metrics_put(struct kubelet *k, struct buf *out);

/* ---- readings.c: for the usage history ---- */

void kubelet_take_readings(void *kubelet, struct readings *out); /* cgroup/reading.h; the caller frees them */

#endif
