/*
 * The kubelet's /metrics/cadvisor; see metrics.h. It is read from cgroups and /proc, without the runtime.
 *
 * As in cAdvisor, the subject of a series is a container, a sandbox (container="", and the only one of a pod
 * with network statistics), a pod's own cgroup (also image=""), or the machine (id="/").
 */
#include "kubelet/metrics/metrics.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "cgroup/cgroup_stats.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/processes.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/node/usage.h"

#include <ctype.h>
#include <net/if.h>
#include <stdio.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define SUBJECT "container id image name namespace pod"
#define DISK SUBJECT " device"
#define NETWORK SUBJECT " interface"
#define NANOS 1e9
#define NET_DEV_COLUMNS 16

enum label { CONTAINER, ID, IMAGE, NAME, NAMESPACE, POD, DETAIL /* the device or interface */, LABELS };

static const struct {
    struct metric metric;
    enum cgroup_stat stat;
    double divisor;
} of_cgroup[] = {
    {METRIC("container_cpu_usage_seconds_total", "counter", SUBJECT " cpu", "CPU time used."),
     CGROUP_CPU_USAGE, NANOS},
    {METRIC("container_cpu_user_seconds_total", "counter", SUBJECT, "CPU time used in user mode."),
     CGROUP_CPU_USER, NANOS},
    {METRIC("container_cpu_system_seconds_total", "counter", SUBJECT, "CPU time used in the kernel."),
     CGROUP_CPU_SYSTEM, NANOS},
    {METRIC("container_cpu_cfs_periods_total", "counter", SUBJECT,
            "Periods in which it ran under a CPU limit."),
     CGROUP_CPU_PERIODS, 1},
    {METRIC("container_cpu_cfs_throttled_periods_total", "counter", SUBJECT,
            "Periods in which it reached its CPU limit."),
     CGROUP_CPU_THROTTLED_PERIODS, 1},
    {METRIC("container_cpu_cfs_throttled_seconds_total", "counter", SUBJECT,
            "Time for which it was throttled."),
     CGROUP_CPU_THROTTLED, NANOS},
    {METRIC("container_memory_usage_bytes", "gauge", SUBJECT, "Memory in use, with all caches."),
     CGROUP_MEMORY_USAGE, 1},
    {METRIC("container_memory_max_usage_bytes", "gauge", SUBJECT, "The highest memory usage so far."),
     CGROUP_MEMORY_PEAK, 1},
    {METRIC("container_memory_working_set_bytes", "gauge", SUBJECT,
            "Memory in use, without the inactive page cache."),
     CGROUP_MEMORY_WORKING_SET, 1},
    {METRIC("container_memory_rss", "gauge", SUBJECT, "Anonymous memory, in bytes."), CGROUP_MEMORY_RSS, 1},
    {METRIC("container_memory_cache", "gauge", SUBJECT, "Page cache, in bytes."), CGROUP_MEMORY_CACHE, 1},
    {METRIC("container_memory_mapped_file", "gauge", SUBJECT, "Page cache that is mapped, in bytes."),
     CGROUP_MEMORY_MAPPED_FILE, 1},
    {METRIC("container_memory_swap", "gauge", SUBJECT, "Swap in use, in bytes."), CGROUP_MEMORY_SWAP, 1},
    {METRIC("container_memory_failcnt", "counter", SUBJECT, "How often it has reached its memory limit."),
     CGROUP_MEMORY_LIMIT_HITS, 1},
    {METRIC("container_oom_events_total", "counter", SUBJECT, "Processes that the OOM killer has ended."),
     CGROUP_MEMORY_OOM_KILLS, 1},
    {METRIC("container_processes", "gauge", SUBJECT, "Number of processes."), CGROUP_PROCESSES, 1},
    {METRIC("container_threads", "gauge", SUBJECT, "Number of threads."), CGROUP_THREADS, 1},
    {METRIC("container_spec_cpu_period", "gauge", SUBJECT, "Period of the CPU limit, in microseconds."),
     CGROUP_CPU_PERIOD_US, 1},
    {METRIC("container_spec_cpu_quota", "gauge", SUBJECT, "CPU time allowed in a period, in microseconds."),
     CGROUP_CPU_QUOTA_US, 1},
    {METRIC("container_spec_cpu_shares", "gauge", SUBJECT, "CPU weight, in the shares of cgroup v1."),
     CGROUP_CPU_SHARES, 1},
    {METRIC("container_spec_memory_limit_bytes", "gauge", SUBJECT, "Memory limit, or 0 if there is none."),
     CGROUP_MEMORY_LIMIT, 1},
};

static const struct metric of_disk[CGROUP_IOS] = {
    [CGROUP_READS] = METRIC("container_fs_reads_total", "counter", DISK, "Reads from a disk."),
    [CGROUP_WRITES] = METRIC("container_fs_writes_total", "counter", DISK, "Writes to a disk."),
    [CGROUP_READ_BYTES] =
        METRIC("container_fs_reads_bytes_total", "counter", DISK, "Bytes read from a disk."),
    [CGROUP_WRITTEN_BYTES] =
        METRIC("container_fs_writes_bytes_total", "counter", DISK, "Bytes written to a disk."),
};

static const struct {
    struct metric metric;
    size_t column; /* of /proc/PID/net/dev */
} of_network[] = {
    {METRIC("container_network_receive_bytes_total", "counter", NETWORK, "Bytes received."), 0},
    {METRIC("container_network_receive_packets_total", "counter", NETWORK, "Packets received."), 1},
    {METRIC("container_network_receive_errors_total", "counter", NETWORK, "Errors in receiving."), 2},
    {METRIC("container_network_receive_packets_dropped_total", "counter", NETWORK,
            "Incoming packets dropped."),
     3},
    {METRIC("container_network_transmit_bytes_total", "counter", NETWORK, "Bytes sent."), 8},
    {METRIC("container_network_transmit_packets_total", "counter", NETWORK, "Packets sent."), 9},
    {METRIC("container_network_transmit_errors_total", "counter", NETWORK, "Errors in sending."), 10},
    {METRIC("container_network_transmit_packets_dropped_total", "counter", NETWORK,
            "Outgoing packets dropped."),
     11},
};

static const struct metric start_time =
    METRIC("container_start_time_seconds", "gauge", SUBJECT, "When the container started, in Unix time.");
static const struct metric last_seen =
    METRIC("container_last_seen", "gauge", SUBJECT, "When it was read, in Unix time.");
static const struct metric cpu_cores = METRIC("machine_cpu_cores", "gauge", "", "Number of logical CPUs.");
static const struct metric memory_bytes =
    METRIC("machine_memory_bytes", "gauge", "", "Memory of the machine.");

struct interface {
    char name[IFNAMSIZ];
    double columns[NET_DEV_COLUMNS];
};

struct subject {
    char *labels[DETAIL];
    int64_t started_us; /* 0: not known */
    bool has_network;
    struct cgroup_stats stats;
    char devices[CGROUP_DISKS_MAX][48]; /* of stats.disks */
    struct interface *interfaces;
    size_t interface_count;
};

struct subjects {
    struct subject *items;
    size_t count;
};

/* ---- finding the subjects ---- */

/* Valid until the next one is added. */
static struct subject *add_subject(struct subjects *all, const char *const labels[DETAIL])
{
    all->items = mem_reallocarray(all->items, all->count + 1, sizeof(*all->items));
    struct subject *subject = &all->items[all->count++];
    *subject = (struct subject){0};
    for (size_t i = 0; i < DETAIL; i++)
        subject->labels[i] = mem_strdup(labels[i] ?: "");
    return subject;
}

REQUIRES(table_lock, pod_locks)
static void add_pod(struct subjects *all, const struct kubelet_pod *pod)
{
    if (!pod->object || !pod->sandbox_id || pod->sandbox != POD_SANDBOX_READY)
        return;
    mem_auto char *own = pod_cgroup_path(pod->object),
                  *sandbox = processes_cgroup(pod->object, pod->sandbox_id);
    if (pod_cgroup_own(pod->object))
        add_subject(all, METRIC_LABELS("", own, "", "", pod->namespace, pod->name));
    const char *pause = pod->kubelet->sandbox_image;
    add_subject(all, METRIC_LABELS("", sandbox, pause, pod->sandbox_id, pod->namespace, pod->name))
        ->has_network = true;
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        if (!c->now.id || c->now.state != POD_STATE_RUNNING)
            continue;
        mem_auto char *cgroup = processes_cgroup(pod->object, c->now.id);
        add_subject(all, METRIC_LABELS(c->name, cgroup, c->now.image, c->now.id, pod->namespace, pod->name))
            ->started_us = c->now.started_us;
    }
}

static void add_pods(struct subjects *all, struct kubelet *k)
{
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        add_pod(all, pod);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
}

/* ---- reading them ---- */

/* The host's end of each pod's link would repeat that pod's traffic. Labels have to be UTF-8. */
static bool is_reported(const char *interface)
{
    for (const char *p = interface; *p; p++)
        if (!isascii((unsigned char)*p))
            return false;
    return strcmp(interface, "lo") != 0 && strncmp(interface, "veth", 4) != 0;
}

/* proc(5). process: a number, or "self". */
static void read_network(struct subject *subject, const char *process)
{
    mem_auto char *path = mem_printf("/proc/%s/net/dev", process);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL))
        return;
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n"));) {
        struct interface interface;
        char *at = strchr(line, ':');
        if (!at || sscanf(line, " %15[^:]", interface.name) != 1 || !is_reported(interface.name))
            continue;
        at++;
        for (size_t i = 0; i < NET_DEV_COLUMNS; i++)
            interface.columns[i] = strtod(at, &at);
        subject->interfaces =
            mem_reallocarray(subject->interfaces, subject->interface_count + 1, sizeof(interface));
        subject->interfaces[subject->interface_count++] = interface;
    }
}

/* "/dev/sda", or "8:0" for a disk that is gone. */
static void name_device(char *out, size_t size, const struct cgroup_disk *disk)
{
    static const char key[] = "DEVNAME=";
    mem_auto char *path = mem_printf("/sys/dev/block/%u:%u/uevent", disk->major, disk->minor);
    buf_auto struct buf text = BUF_INIT;
    const char *name = file_read(&text, path, NULL) ? NULL : strstr(buf_str(&text), key);
    if (name)
        snprintf(out, size, "/dev/%.*s", (int)strcspn(name + strlen(key), "\n"), name + strlen(key));
    else
        snprintf(out, size, "%u:%u", disk->major, disk->minor);
}

static void read_subject(struct subject *subject, bool cgroup2)
{
    struct cgroup_stats *stats = &subject->stats;
    cgroup_stats_read(stats, CGROUP_MOUNT, cgroup2, subject->labels[ID]);
    if (!stats->values[CGROUP_CPU_QUOTA_US]) /* queries divide by it */
        stats->values[CGROUP_CPU_QUOTA_US] = CGROUP_ABSENT;
    for (size_t i = 0; i < stats->disk_count; i++)
        name_device(subject->devices[i], sizeof(subject->devices[i]), &stats->disks[i]);
    if (subject->has_network && stats->pid) {
        mem_auto char *process = mem_printf("%ld", stats->pid);
        read_network(subject, process);
    }
}

/* The root cgroup lacks most files in v2, so these are the figures of `kubectl top node`. */
static void add_machine(struct subjects *all)
{
    struct subject *machine = add_subject(all, METRIC_LABELS("", "/", "", "", "", ""));
    struct usage_node memory = usage_node_read();
    int64_t *values = machine->stats.values;
    for (size_t i = 0; i < CGROUP_STATS; i++)
        values[i] = CGROUP_ABSENT;
    values[CGROUP_CPU_USAGE] = usage_node_cpu_ns();
    values[CGROUP_MEMORY_USAGE] = memory.used;
    values[CGROUP_MEMORY_WORKING_SET] = memory.working_set;
    values[CGROUP_MEMORY_RSS] = memory.rss;
    read_network(machine, "self");
}

/* ---- writing ---- */

static void put(struct buf *out, const struct metric *metric, const struct subject *subject,
                const char *detail, double value)
{
    const char *labels[LABELS] = {[DETAIL] = detail};
    for (size_t i = 0; i < DETAIL; i++)
        labels[i] = subject->labels[i];
    metric_put(out, metric, labels, value);
}

static void put_cgroups(struct buf *out, const struct subjects *all)
{
    for (size_t m = 0; m < COUNT(of_cgroup); m++) {
        metric_put_header(out, &of_cgroup[m].metric);
        for (const struct subject *s = all->items; s < all->items + all->count; s++) {
            int64_t value = s->stats.values[of_cgroup[m].stat];
            if (value != CGROUP_ABSENT) /* the detail is that of the label cpu */
                put(out, &of_cgroup[m].metric, s, "total", (double)value / of_cgroup[m].divisor);
        }
    }
}

static void put_disks(struct buf *out, const struct subjects *all)
{
    for (size_t m = 0; m < CGROUP_IOS; m++) {
        metric_put_header(out, &of_disk[m]);
        for (const struct subject *s = all->items; s < all->items + all->count; s++)
            for (size_t i = 0; i < s->stats.disk_count; i++)
                put(out, &of_disk[m], s, s->devices[i], (double)s->stats.disks[i].values[m]);
    }
}

static void put_networks(struct buf *out, const struct subjects *all)
{
    for (size_t m = 0; m < COUNT(of_network); m++) {
        metric_put_header(out, &of_network[m].metric);
        for (const struct subject *s = all->items; s < all->items + all->count; s++)
            for (size_t i = 0; i < s->interface_count; i++)
                put(out, &of_network[m].metric, s, s->interfaces[i].name,
                    s->interfaces[i].columns[of_network[m].column]);
    }
}

static void put_times(struct buf *out, const struct subjects *all)
{
    int64_t now_s = clock_wall_us() / 1000000;
    metric_put_header(out, &start_time);
    for (const struct subject *s = all->items; s < all->items + all->count; s++)
        if (s->started_us)
            put(out, &start_time, s, NULL, (double)s->started_us / 1e6);
    metric_put_header(out, &last_seen);
    for (const struct subject *s = all->items; s < all->items + all->count; s++)
        put(out, &last_seen, s, NULL, (double)now_s);
}

void cadvisor_metrics_put(struct kubelet *k, struct buf *out)
{
    struct subjects all = {0};
    add_pods(&all, k);
    for (size_t i = 0; i < all.count; i++)
        read_subject(&all.items[i], k->cgroup2);
    add_machine(&all);
    put_cgroups(out, &all);
    put_disks(out, &all);
    put_networks(out, &all);
    put_times(out, &all);
    metric_put_header(out, &cpu_cores);
    metric_put(out, &cpu_cores, NULL, k->cpus);
    metric_put_header(out, &memory_bytes);
    metric_put(out, &memory_bytes, NULL, (double)k->memory_bytes);
    for (size_t i = 0; i < all.count; i++) {
        for (size_t label = 0; label < DETAIL; label++)
            free(all.items[i].labels[label]);
        free(all.items[i].interfaces);
    }
    free(all.items);
}
