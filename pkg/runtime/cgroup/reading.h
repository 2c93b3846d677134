/*
 * The few counters of a container, a sandbox or the host that are sampled all the time. They come from
 * cgroups and /proc, without a call to the runtime. Any thread.
 */
#ifndef KATENA_CGROUP_READING_H
#define KATENA_CGROUP_READING_H

#include "cgroup/cgroup_stats.h"

#include <jansson.h>

/* Amounts are bytes, or CGROUP_ABSENT. All but memory and disk_used only grow. */
struct reading {
    json_t *pod;        /* the object; NULL for the host */
    char *cgroup;       /* "/" for the host */
    int64_t started_us; /* when the counters were zero, by the wall clock; 0: not known */
    int64_t cpu_ns, memory, disk_used, disk_read, disk_written, received, transmitted;
};

/* The host comes first. The readings of a pod follow each other. */
struct readings {
    struct reading *items;
    size_t count;
    int64_t wall_us, mono_us;
    int64_t cpus, memory, disk; /* the host's capacity */
};

/* One without amounts, valid until the next is added. It takes a reference to pod, and copies cgroup. */
struct reading *readings_add(struct readings *all, json_t *pod, const char *cgroup);
void readings_free(struct readings *all);

/* root is the directory with sys and proc: "", except in tests. Only physical disks count, and on the host
 * physical interfaces, since volume managers, bridges and tunnels repeat their traffic. */
void reading_of_container(struct reading *reading, const char *root, bool v2); /* CPU, memory, disk I/O */
void reading_of_sandbox(struct reading *reading, const char *root, bool v2);   /* network */
void reading_of_host(struct reading *reading, const char *root);               /* disk I/O, network */

#endif
