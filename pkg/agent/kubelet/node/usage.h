/* Resource metrics: CPU and memory usage of the node and its pods. */
#ifndef KATENA_KUBELET_USAGE_H
#define KATENA_KUBELET_USAGE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct kubelet;

/* {"nodes": [NodeMetrics], "pods": [PodMetrics, …]} of metrics.k8s.io, the caller's. Takes a second. */
int usage_measure(struct kubelet *k, json_t **out, struct err *err);

/* By the ids of containers {"at", "cpu": nanoseconds, "memory": bytes of the working set, "used": with all
 * caches, "rss"}; the caller's, also on failure. */
int usage_counters(struct kubelet *k, json_t **out, struct err *err);
int64_t usage_node_cpu_ns(void);
/* The time that all processors have spent idle, or on work of low priority. Waiting for a disk is not idle.
 */
int64_t usage_node_idle_us(void);

/* Bytes of the whole machine's memory. */
struct usage_node {
    int64_t working_set, used, rss, available;
};
struct usage_node usage_node_read(void);

/* summary.c: see api_kubelet_ops. */
int usage_summary(struct kubelet *k, bool volumes, json_t **out, struct err *err);
/* The VolumeStats of an entry of a pod's volumes, the caller's; NULL for NFS and for what is no claim's. May
 * wait for a driver. */
json_t *usage_volume(struct kubelet *k, const json_t *pod, const json_t *volume);

#endif
