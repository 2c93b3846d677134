/*
 * A volume fails over only once its pods are evicted. So where a pod has Kubernetes' default toleration of an
 * unreachable node, that is shortened to the volume's failoverAfter. Eviction and fencing both go by it.
 * Pure.
 */
#ifndef KATENA_REPLICATION_KEPT_TOLERATION_PLAN_H
#define KATENA_REPLICATION_KEPT_TOLERATION_PLAN_H

#include <jansson.h>
#include <stdint.h>

#define KEPT_DEFAULT_TOLERATION_S 300
/* An annotation of such a pod, so that the toleration follows when failoverAfter is raised again. */
#define KEPT_SHORTENED "kept.katena.io/toleration-shortened"

/* A merge patch for a pod, the caller's; NULL: it needs none. failover_us: the longest of its volumes'. */
json_t *kept_toleration_patch(const json_t *pod, int64_t failover_us);

#endif
