/*
 * Converts requests and limits to cgroup values, and manages the cgroup of a pod with pod-level resources
 * (spec.resources), a limit of processes, or a memory limit for each container. Other pods have no cgroup
 * of their own.
 */
#ifndef KATENA_CGROUP_POD_CGROUP_H
#define KATENA_CGROUP_POD_CGROUP_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Above the cgroups of all pods, with the cgroup driver cgroupfs. */
#define POD_CGROUP_ROOT "/katena"

#define POD_CPU_PERIOD_US 100000

struct pod_limits {
    int64_t memory;     /* bytes; 0: no limit */
    int64_t cpu_quota;  /* microseconds in a period; 0: no limit */
    int64_t cpu_shares; /* the weight against others */
};

/* Of the resources of a container; where it has no limit, that of the whole pod counts (NULL: none). */
struct pod_limits pod_limits(const json_t *resources, const json_t *whole);

/* One of those limits, in thousandths. */
int64_t pod_limit_milli(const json_t *resources, const json_t *whole, const char *name);

/* An amount in thousandths; 0 where there is none. */
int64_t pod_resource_milli(const json_t *resources, const char *group, const char *name);

/* For a containerd with the systemd cgroup driver, before this process starts its kubelet: from now on, the
 * cgroups of pods are slices. Fails if systemd cannot be reached. */
int pod_cgroup_use_systemd(struct err *err);

/* Whether the pod has a cgroup. */
bool pod_cgroup_own(const json_t *pod);

/* Where the pod's containers go; the caller's. */
char *pod_cgroup_path(const json_t *pod);

/* The cgroup of a container of the pod with this uid, with either driver and in any process; the caller's.
 * NULL: it has none. */
char *pod_cgroup_find(const char *uid, const char *container_id);
/* The same, but for one that has none it is the path that it would get. */
char *pod_cgroup_of_container(const json_t *pod, const char *container_id);

/* The bytes of memory that the whole pod may use; 0: it has no limit, or one of its containers has none. */
int64_t pod_memory_limit(const json_t *pod);

/* Before a sandbox is made: makes the pod's cgroup, if it needs one, and sets its limits. */
int pod_cgroup_create(const json_t *pod, struct err *err);
/* Sets the limits again, if it has a cgroup. */
int pod_cgroup_set(const json_t *pod, struct err *err);

/* Before a sandbox is made: gives the pod a cgroup for at most so many processes and threads, if that is
 * above 0. The pod keeps its cgroup until pod_cgroup_remove, so a change of the setting moves no running
 * container. */
int pod_cgroup_limit_pids(const json_t *pod, int64_t max, struct err *err);

/* The file that counts the processes and threads of one of its containers; the caller's. */
char *pod_cgroup_pids_file(const json_t *pod, const char *container_id);

/* Removes what there is of the pod with this uid, whose containers have ended. */
void pod_cgroup_remove(const char *uid);

/* Removes an empty cgroup from all hierarchies. Returns whether it was removed from any. */
bool pod_cgroup_rmdir(const char *cgroup);

/* Appends how long pod_cgroup_set and pod_cgroup_remove have taken, for /metrics. */
void pod_cgroup_put_metrics(struct buf *out);

/* Whether the host has a controller of cgroups, such as "memory". */
bool pod_cgroup_has(const char *controller);

/* Whether the host can limit pods as a whole: some boot without the controller for memory. */
bool pod_cgroup_usable(void);

/* Whether the host has version 2 of cgroups. */
bool pod_cgroup_v2(void);

#endif
