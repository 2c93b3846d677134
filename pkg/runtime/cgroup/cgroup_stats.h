/* Reads the counters and limits of a cgroup, in the same units for cgroup v1 and v2. Any thread. */
#ifndef KATENA_CGROUP_CGROUP_STATS_H
#define KATENA_CGROUP_CGROUP_STATS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CGROUP_MOUNT "/sys/fs/cgroup"
#define CGROUP_ABSENT (-1) /* the kernel does not report it, or the cgroup is gone */
#define CGROUP_DISKS_MAX 16

/* Times are in nanoseconds, and memory is in bytes. A limit is 0 if there is none. */
enum cgroup_stat {
    CGROUP_CPU_USAGE,
    CGROUP_CPU_USER,
    CGROUP_CPU_SYSTEM,
    CGROUP_CPU_QUOTA_US,
    CGROUP_CPU_PERIOD_US,
    CGROUP_CPU_SHARES,
    CGROUP_CPU_PERIODS, /* this and the next two are absent without a quota */
    CGROUP_CPU_THROTTLED_PERIODS,
    CGROUP_CPU_THROTTLED,
    CGROUP_MEMORY_USAGE,
    CGROUP_MEMORY_PEAK,
    CGROUP_MEMORY_LIMIT,
    CGROUP_MEMORY_RSS,
    CGROUP_MEMORY_CACHE,
    CGROUP_MEMORY_INACTIVE_FILE,
    CGROUP_MEMORY_MAPPED_FILE,
    CGROUP_MEMORY_SWAP,
    CGROUP_MEMORY_LIMIT_HITS,
    CGROUP_MEMORY_OOM_KILLS,
    CGROUP_MEMORY_WORKING_SET,
    CGROUP_THREADS,
    CGROUP_PROCESSES,
    CGROUP_STATS
};

enum cgroup_io { CGROUP_READS, CGROUP_WRITES, CGROUP_READ_BYTES, CGROUP_WRITTEN_BYTES, CGROUP_IOS };

struct cgroup_disk {
    unsigned major, minor;
    int64_t values[CGROUP_IOS];
};

struct cgroup_stats {
    int64_t values[CGROUP_STATS];
    struct cgroup_disk disks[CGROUP_DISKS_MAX]; /* that it has used */
    size_t disk_count;
    long pid; /* one of its processes; 0: it has none */
};

/* mount: CGROUP_MOUNT. cgroup: the path in each hierarchy, with a leading slash. */
void cgroup_stats_read(struct cgroup_stats *out, const char *mount, bool v2, const char *cgroup);
/* Cheaper: only CPU usage, the working set and the disks' bytes. False: the kernel counts no I/O for it. */
bool cgroup_stats_read_usage(struct cgroup_stats *out, const char *mount, bool v2, const char *cgroup);
long cgroup_stats_read_pid(const char *mount, bool v2, const char *cgroup);

#endif
