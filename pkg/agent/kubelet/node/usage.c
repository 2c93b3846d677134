/*
 * CPU and memory usage of the node and its containers, as metrics.k8s.io reports it (kubectl top).
 *
 * The runtime and the kernel count CPU time from the start of each container and of the machine. The current
 * usage is the difference between two readings a second apart, so nothing is measured between requests.
 */
#include "kubelet/node/usage.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WINDOW_US 1000000
#define API_VERSION "metrics.k8s.io/v1beta1"

struct reading {
    json_t *containers; /* see usage_counters */
    int64_t at_us;      /* of the node's part */
    int64_t node_ns;    /* processor time of the whole machine */
};

/* The figures of the first line of /proc/stat, which adds up all processors. Those of guests follow, but are
 * included in the first two. */
enum { CPU_USER, CPU_NICE, CPU_SYSTEM, CPU_IDLE, CPU_IOWAIT, CPU_IRQ, CPU_SOFTIRQ, CPU_STEAL, CPU_STATES };

static bool read_cpu_ns(int64_t ns[CPU_STATES])
{
    FILE *file = fopen("/proc/stat", "re");
    int found = 0;
    for (long long ticks;
         file && found < CPU_STATES && fscanf(file, found ? "%lld" : "cpu %lld", &ticks) == 1;)
        ns[found++] = ticks * (1000000000 / sysconf(_SC_CLK_TCK));
    if (file)
        fclose(file);
    return found == CPU_STATES;
}

int64_t usage_node_cpu_ns(void)
{
    int64_t ns[CPU_STATES] = {0};
    read_cpu_ns(ns);
    return ns[CPU_USER] + ns[CPU_NICE] + ns[CPU_SYSTEM] + ns[CPU_IRQ] + ns[CPU_SOFTIRQ] + ns[CPU_STEAL];
}

/* Without the figures, one processor counts as idle. */
int64_t usage_node_idle_us(void)
{
    int64_t ns[CPU_STATES];
    return read_cpu_ns(ns) ? (ns[CPU_IDLE] + ns[CPU_NICE]) / 1000 : clock_mono_us();
}

/* proc(5), /proc/meminfo. The working set is what cannot be taken back without hurting somebody. */
struct usage_node usage_node_read(void)
{
    char line[128];
    long long total = 0, unused = 0, available = 0, anonymous = 0;
    FILE *file = fopen("/proc/meminfo", "re");
    while (file && fgets(line, sizeof(line), file)) {
        sscanf(line, "MemTotal: %lld", &total);
        sscanf(line, "MemFree: %lld", &unused);
        sscanf(line, "MemAvailable: %lld", &available);
        sscanf(line, "AnonPages: %lld", &anonymous);
    }
    if (file)
        fclose(file);
    long long working = total - available;
    return (struct usage_node){.working_set = working * 1024,
                               .used = (unused < available ? total - unused : working) * 1024,
                               .rss = anonymous * 1024,
                               .available = available * 1024};
}

int64_t usage_node_memory(void)
{
    return usage_node_read().working_set;
}

static json_int_t value_of(const Cri__UInt64Value *value)
{
    return value ? (json_int_t)value->value : 0;
}

static int take_reading(struct cri_runtime *rt, struct reading *out, struct err *err)
{
    Cri__ListContainerStatsResponse *response = NULL;
    *out = (struct reading){.containers = json_object()};
    int rc = rt->ops->list_stats(rt, &response, err);
    for (size_t i = 0; rc == 0 && i < response->n_stats; i++) {
        const Cri__ContainerStats *stats = response->stats[i];
        if (!stats->attributes || !stats->cpu || !stats->cpu->usage_core_nano_seconds)
            continue;
        const Cri__MemoryUsage none = CRI__MEMORY_USAGE__INIT, *memory = stats->memory ?: &none;
        json_object_set_new(out->containers, stats->attributes->id,
                            json_pack("{sI sI sI sI sI}", "at", (json_int_t)stats->cpu->timestamp, "cpu",
                                      value_of(stats->cpu->usage_core_nano_seconds), "memory",
                                      value_of(memory->working_set_bytes), "used",
                                      value_of(memory->usage_bytes), "rss", value_of(memory->rss_bytes)));
    }
    cri_free(response);
    out->at_us = clock_mono_us();
    out->node_ns = usage_node_cpu_ns();
    return rc;
}

int usage_counters(struct kubelet *k, json_t **out, struct err *err)
{
    struct reading reading;
    int rc = take_reading(k->api_rt, &reading, err);
    *out = reading.containers;
    return rc;
}

int usage_memory(struct kubelet *k, json_t **out, struct err *err)
{
    struct reading reading;
    const char *id;
    json_t *container;
    int rc = take_reading(k->rt, &reading, err);
    *out = json_object();
    json_object_foreach(reading.containers, id, container)
        json_object_set(*out, id, json_object_get(container, "memory"));
    json_decref(reading.containers);
    return rc;
}

/* Processor time over real time, both in nanoseconds, is a number of processors: in billionths, as text. */
static json_t *usage_of(int64_t cpu_ns, int64_t real_ns, int64_t memory)
{
    int64_t cores = real_ns > 0 && cpu_ns > 0 ? (int64_t)((__int128)cpu_ns * 1000000000 / real_ns) : 0;
    json_t *usage = json_object();
    json_object_set_new(usage, "cpu", json_sprintf("%lldn", (long long)cores));
    json_object_set_new(usage, "memory", json_sprintf("%lldKi", (long long)memory / 1024));
    return usage;
}

static json_t *metrics_new(const char *kind, json_t *metadata)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, clock_wall_us() / 1000000);
    return json_pack("{s:s, s:s, s:o, s:s, s:s}", "kind", kind, "apiVersion", API_VERSION, "metadata",
                     metadata, "timestamp", now, "window", "1s");
}

/* NULL for a pod none of whose containers was there at both readings. */
REQUIRES(pod_locks)
static json_t *pod_metrics(const struct kubelet_pod *pod, const struct reading *before,
                           const struct reading *after)
{
    json_t *containers = json_array();
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        const json_t *a = c->now.id ? json_object_get(before->containers, c->now.id) : NULL;
        const json_t *b = c->now.id ? json_object_get(after->containers, c->now.id) : NULL;
        if (!a || !b)
            continue;
        json_t *usage =
            usage_of(json_int_or(0, b, "cpu") - json_int_or(0, a, "cpu"),
                     json_int_or(0, b, "at") - json_int_or(0, a, "at"), json_int_or(0, b, "memory"));
        json_array_append_new(containers, json_pack("{s:s, s:o}", "name", c->name, "usage", usage));
    }
    if (!json_array_size(containers)) {
        json_decref(containers);
        return NULL;
    }
    const json_t *metadata = json_object_get(pod->object, "metadata");
    json_t *own = json_object();
    static const char *const kept[] = {"name", "namespace", "labels"};
    for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++)
        if (json_object_get(metadata, kept[i]))
            json_object_set_new(own, kept[i], json_deep_copy(json_object_get(metadata, kept[i])));
    json_t *metrics = metrics_new("PodMetrics", own);
    json_object_set_new(metrics, "containers", containers);
    return metrics;
}

static json_t *all_pods(struct kubelet *k, const struct reading *before, const struct reading *after)
{
    json_t *pods = json_array();
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        json_t *metrics = pod->object ? pod_metrics(pod, before, after) : NULL;
        pod_unlock(pod);
        if (metrics)
            json_array_append_new(pods, metrics);
    }
    kubelet_unlock(k);
    return pods;
}

int usage_measure(struct kubelet *k, json_t **out, struct err *err)
{
    struct reading before, after = {0};
    int rc = take_reading(k->api_rt, &before, err);
    if (!rc) {
        usleep(WINDOW_US);
        rc = take_reading(k->api_rt, &after, err);
    }
    if (!rc) {
        json_t *node = metrics_new("NodeMetrics", json_pack("{s:s}", "name", k->node_name));
        json_object_set_new(node, "usage",
                            usage_of(after.node_ns - before.node_ns, (after.at_us - before.at_us) * 1000,
                                     usage_node_memory()));
        *out = json_pack("{s:[o], s:o}", "nodes", node, "pods", all_pods(k, &before, &after));
    }
    json_decref(before.containers);
    json_decref(after.containers);
    return rc;
}
