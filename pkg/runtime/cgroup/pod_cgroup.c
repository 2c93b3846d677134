/*
 * See pod_cgroup.h. The runtime creates the containers' cgroups below the pod's. In cgroup v1, each
 * controller has its own hierarchy.
 */
#include "cgroup/pod_cgroup.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/huge_pages.h"
#include "cgroup/slice.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/pod_resources.h"
#include "object/quantity.h"
#include "base/metric.h"
#include "base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <math.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define MOUNT "/sys/fs/cgroup"
#define CONTROLLERS "+cpu +memory +pids"
#define ROOT_SLICE "katena.slice"
#define POD_SLICE_PREFIX "katena-pod"
#define SCOPE_PREFIX "cri-containerd-"

#define PIDS_MAX (1 << 22) /* of the kernel */
#define CPU_QUOTA_MIN_US 1000
#define CPU_SHARES_MIN 2
#define CPU_SHARES_MAX 262144
#define CPU_MILLI_MAX (1 << 30) /* more than any machine has */

static struct metric durations =
    METRIC("kubelet_cgroup_manager_duration_seconds", "histogram", "operation_type",
           "Duration of changes to the cgroups of pods that have their own.");

static atomic_bool systemd; /* is the runtime's cgroup driver */

static int64_t between(int64_t low, int64_t value, int64_t high)
{
    return value < low ? low : value > high ? high : value;
}

int64_t pod_resource_milli(const json_t *resources, const char *group, const char *name)
{
    int64_t milli = 0;
    const char *text = json_str(resources, group, name);
    return text && quantity_milli(text, &milli) ? milli : 0;
}

int64_t pod_limit_milli(const json_t *resources, const json_t *whole, const char *name)
{
    int64_t own = pod_resource_milli(resources, "limits", name);
    return own ? own : pod_resource_milli(whole, "limits", name);
}

struct pod_limits pod_limits(const json_t *resources, const json_t *whole)
{
    /* Rounded up, because "128m" would otherwise mean no limit. */
    int64_t memory_milli = pod_limit_milli(resources, whole, "memory");
    struct pod_limits out = {.memory = memory_milli / 1000 + (memory_milli % 1000 > 0)};
    int64_t cpu = between(0, pod_limit_milli(resources, whole, "cpu"), CPU_MILLI_MAX);
    int64_t request =
        json_at(resources, "requests", "cpu") ? pod_resource_milli(resources, "requests", "cpu") : cpu;
    request = between(0, request, CPU_MILLI_MAX);
    out.cpu_shares = between(CPU_SHARES_MIN, request * 1024 / 1000, CPU_SHARES_MAX);
    out.cpu_quota = cpu * POD_CPU_PERIOD_US / 1000;
    if (cpu > 0 && out.cpu_quota < CPU_QUOTA_MIN_US)
        out.cpu_quota = CPU_QUOTA_MIN_US;
    return out;
}

bool pod_cgroup_v2(void)
{
    struct statfs fs;
    return statfs(MOUNT, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
}

bool pod_cgroup_has(const char *controller)
{
    char line[256] = "";
    char *tasks mem_auto = mem_printf(MOUNT "/%s/tasks", controller);
    if (!pod_cgroup_v2())
        return access(tasks, F_OK) == 0;
    FILE *file = fopen(MOUNT "/cgroup.controllers", "re");
    bool has = false;
    if (file && fgets(line, sizeof(line), file))
        for (char *rest = line, *name; !has && (name = strsep(&rest, " \n"));)
            has = strcmp(name, controller) == 0;
    if (file)
        fclose(file);
    return has;
}

bool pod_cgroup_usable(void)
{
    return pod_cgroup_has("memory") && pod_cgroup_has("cpu");
}

static bool has_limits(const json_t *pod)
{
    return json_object_size(json_at(pod, "spec", "resources", "limits")) > 0;
}

static const char *pids_hierarchy(void)
{
    return pod_cgroup_v2() ? "" : "/pids";
}

int pod_cgroup_use_systemd(struct err *err)
{
    systemd = true;
    return slice_start(ROOT_SLICE, err);
}

static const char *root_path(void)
{
    return systemd ? "/" ROOT_SLICE : POD_CGROUP_ROOT;
}

/* In the name of a slice, a dash separates it from its parent. */
static char *slice_name(const char *uid)
{
    char *name = mem_printf(POD_SLICE_PREFIX "%s.slice", uid);
    for (char *dash = name + strlen(POD_SLICE_PREFIX); (dash = strchr(dash, '-'));)
        *dash = '_';
    return name;
}

static char *own_path(const char *uid, bool as_slice)
{
    char *slice mem_auto = as_slice ? slice_name(uid) : NULL;
    return slice ? mem_printf("/" ROOT_SLICE "/%s", slice) : mem_printf(POD_CGROUP_ROOT "/pod%s", uid);
}

static bool exists(const char *cgroup)
{
    char *dir mem_auto = mem_printf(MOUNT "%s%s", pids_hierarchy(), cgroup);
    return access(dir, F_OK) == 0;
}

bool pod_cgroup_own(const json_t *pod)
{
    char *own mem_auto = own_path(kube_uid(pod), systemd);
    return has_limits(pod) || exists(own);
}

char *pod_cgroup_path(const json_t *pod)
{
    return pod_cgroup_own(pod) ? own_path(kube_uid(pod), systemd) : mem_strdup(root_path());
}

char *pod_cgroup_find(const char *uid, const char *container_id)
{
    char *own mem_auto = own_path(uid, false), *slice mem_auto = own_path(uid, true);
    /* crun puts the processes one level below the scope. */
    const char *const places[][3] = {{POD_CGROUP_ROOT, "", ""},
                                     {own, "", ""},
                                     {"/" ROOT_SLICE, SCOPE_PREFIX, ".scope/container"},
                                     {"/" ROOT_SLICE, SCOPE_PREFIX, ".scope"},
                                     {slice, SCOPE_PREFIX, ".scope/container"},
                                     {slice, SCOPE_PREFIX, ".scope"}};
    for (size_t i = 0; *container_id && i < sizeof(places) / sizeof(*places); i++) {
        char *cgroup = mem_printf("%s/%s%s%s", places[i][0], places[i][1], container_id, places[i][2]);
        if (exists(cgroup))
            return cgroup;
        free(cgroup);
    }
    return NULL;
}

char *pod_cgroup_of_container(const json_t *pod, const char *container_id)
{
    char *found = pod_cgroup_find(kube_uid(pod), container_id);
    if (found)
        return found;
    char *parent mem_auto = pod_cgroup_path(pod);
    return systemd ? mem_printf("%s/" SCOPE_PREFIX "%s.scope", parent, container_id)
                   : mem_printf("%s/%s", parent, container_id);
}

char *pod_cgroup_pids_file(const json_t *pod, const char *container_id)
{
    char *cgroup mem_auto = pod_cgroup_of_container(pod, container_id);
    return mem_printf(MOUNT "%s%s/pids.current", pids_hierarchy(), cgroup);
}

static int write_value(const char *dir, const char *file, const char *value, struct err *err)
{
    char *path mem_auto = mem_printf("%s/%s", dir, file);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool written = fd >= 0 && write(fd, value, strlen(value)) == (ssize_t)strlen(value);
    int rc = written ? 0 : err_set_errno(err, "write \"%s\" to %s", value, path);
    if (fd >= 0)
        close(fd);
    return rc;
}

static int write_number(const char *dir, const char *file, int64_t value, struct err *err)
{
    char text[32];
    snprintf(text, sizeof(text), "%lld", (long long)value);
    return write_value(dir, file, text, err);
}

/* The umask must not decide the mode: runc enters the directory as the pod's root user, which is an
 * unprivileged user of the host if the pod has a user namespace. Other pods start even if chmod fails. */
static int make_dir(const char *dir, struct err *err)
{
    if (mkdir(dir, 0755) != 0 && errno != EEXIST)
        return err_set_errno(err, "mkdir %s", dir);
    chmod(dir, 0755);
    return 0;
}

/* The pod's directory below a hierarchy. *dir is the caller's. */
static int make_group(const char *hierarchy, const json_t *pod, char **dir, struct err *err)
{
    char *root mem_auto = mem_printf(MOUNT "%s%s", hierarchy, root_path());
    char *own mem_auto = own_path(kube_uid(pod), systemd);
    *dir = mem_printf(MOUNT "%s%s", hierarchy, own);
    int rc = make_dir(root, err);
    return rc ? rc : make_dir(*dir, err);
}

/* Makes controllers available to the cgroups of pods. Version 1 needs nothing. */
static int enable(const char *controllers, struct err *err)
{
    char *root mem_auto = mem_printf(MOUNT "%s", root_path());
    if (!pod_cgroup_v2())
        return 0;
    return write_value(MOUNT, "cgroup.subtree_control", controllers, err)
               ?: write_value(root, "cgroup.subtree_control", controllers, err);
}

/* From 2…262144 shares to a weight of 1…10000, with 100 for one CPU. runc 1.3.2 and later use this curve for
 * the containers beside the pod. */
static int64_t cpu_weight(const struct pod_limits *limits)
{
    double bits = log2((double)limits->cpu_shares);
    return between(1, (int64_t)ceil(pow(10, (bits - 1) * (bits + 126) / 612)), 10000);
}

static int set_slice(const json_t *pod, const struct pod_limits *limits, struct err *err)
{
    char *slice mem_auto = slice_name(kube_uid(pod));
    struct buf properties buf_auto = BUF_INIT;
    if (pod_cgroup_v2())
        buf_printf(&properties, "CPUWeight=%lld", (long long)cpu_weight(limits));
    else
        buf_printf(&properties, "CPUShares=%lld", (long long)limits->cpu_shares);
    if (limits->memory > 0)
        buf_printf(&properties, " MemoryMax=%lld", (long long)limits->memory);
    if (limits->cpu_quota > 0) /* systemd stores whole percents */
        buf_printf(&properties, " CPUQuota=%lld%%",
                   (long long)howmany(limits->cpu_quota, POD_CPU_PERIOD_US / 100));
    return slice_set(slice, buf_str(&properties), err);
}

static int set_v2(const json_t *pod, const struct pod_limits *limits, struct err *err)
{
    char *dir mem_auto = NULL, text[64];
    int rc = make_group("", pod, &dir, err);
    rc = rc ? rc : enable(CONTROLLERS, err);
    if (!rc && limits->memory > 0)
        rc = write_number(dir, "memory.max", limits->memory, err);
    snprintf(text, sizeof(text), "%lld %d", (long long)limits->cpu_quota, POD_CPU_PERIOD_US);
    if (!rc && limits->cpu_quota > 0)
        rc = write_value(dir, "cpu.max", text, err);
    return rc ? rc : write_number(dir, "cpu.weight", cpu_weight(limits), err);
}

static int set_v1(const json_t *pod, const struct pod_limits *limits, struct err *err)
{
    char *memory mem_auto = NULL, *cpu mem_auto = NULL;
    int rc = make_group("/memory", pod, &memory, err);
    rc = rc ? rc : make_group("/cpu", pod, &cpu, err);
    rc = rc ? rc : write_value(memory, "memory.use_hierarchy", "1", err); /* count what is below */
    if (!rc && limits->memory > 0)
        rc = write_number(memory, "memory.limit_in_bytes", limits->memory, err);
    rc = rc ? rc : write_number(cpu, "cpu.shares", limits->cpu_shares, err);
    if (!rc && limits->cpu_quota > 0) {
        rc = write_number(cpu, "cpu.cfs_period_us", POD_CPU_PERIOD_US, err);
        rc = rc ? rc : write_number(cpu, "cpu.cfs_quota_us", limits->cpu_quota, err);
    }
    return rc;
}

static int limit_huge_pages(const json_t *pod, const char *size, int64_t bytes, struct err *err)
{
    bool v2 = pod_cgroup_v2();
    char *dir mem_auto = NULL,
              *file mem_auto = mem_printf("hugetlb.%s.%s", size, v2 ? "max" : "limit_in_bytes");
    int rc = make_group(v2 ? "" : "/hugetlb", pod, &dir, err);
    rc = rc ? rc : enable("+hugetlb", err);
    return rc ? rc : write_number(dir, file, bytes, err);
}

static int set_huge_pages(const json_t *pod, struct err *err)
{
    const json_t *resources = json_at(pod, "spec", "resources");
    const char *name;
    json_t *amount;
    json_object_foreach(json_object_get(resources, "limits"), name, amount)
    {
        char *size mem_auto = huge_pages_cgroup_size(name);
        int64_t bytes = pod_resource_milli(resources, "limits", name) / 1000;
        if (size && bytes && pod_cgroup_has("hugetlb") && limit_huge_pages(pod, size, bytes, err))
            return err->code;
    }
    return 0;
}

/* What its RuntimeClass costs runs in the same cgroup. */
static void add_overhead(struct pod_limits *limits, const json_t *spec)
{
    int64_t cpu = between(0, pod_resource_milli(spec, "overhead", "cpu"), CPU_MILLI_MAX);
    if (limits->memory)
        limits->memory += pod_resource_milli(spec, "overhead", "memory") / 1000;
    if (limits->cpu_quota)
        limits->cpu_quota += cpu * POD_CPU_PERIOD_US / 1000;
}

int64_t pod_memory_limit(const json_t *pod)
{
    static const char *const lists[] = {"initContainers", "containers"};
    const json_t *spec = json_at(pod, "spec");
    for (size_t l = 0; l < sizeof(lists) / sizeof(*lists); l++)
        for (size_t i = 0; i < json_array_size(json_at(spec, lists[l])); i++)
            if (!pod_limit_milli(json_at(json_array_get(json_at(spec, lists[l]), i), "resources"),
                                 json_at(spec, "resources"), "memory"))
                return 0;
    int64_t milli = MAX(pod_resources_total(spec, "limits", "memory"), 0);
    return milli / 1000 + (milli % 1000 > 0);
}

/* Volumes in memory, /dev/shm and shared memory segments outlast the container that filled them, and its
 * cgroup. Ephemeral containers have no limits. */
static bool limits_memory(const json_t *pod)
{
    return pod_memory_limit(pod) > 0 && pod_cgroup_usable();
}

/* 0: it has no cgroup yet. */
static int64_t memory_in_use(const json_t *pod)
{
    mem_auto char *own = own_path(kube_uid(pod), systemd);
    mem_auto char *path = pod_cgroup_v2() ? mem_printf(MOUNT "%s/memory.current", own)
                                          : mem_printf(MOUNT "/memory%s/memory.usage_in_bytes", own);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, NULL) ? 0 : strtoll(buf_str(&text), NULL, 10);
}

/* A pod that is resized keeps its higher limit while it uses more than the new one. The kernel would kill it.
 */
static struct pod_limits limits_of_pod(const json_t *pod)
{
    const json_t *spec = json_at(pod, "spec");
    struct pod_limits limits = pod_limits(json_at(spec, "resources"), NULL);
    if (!has_limits(pod)) {
        int64_t cpu = between(0, pod_resources_total(spec, "requests", "cpu"), CPU_MILLI_MAX);
        limits.cpu_shares = between(CPU_SHARES_MIN, cpu * 1024 / 1000, CPU_SHARES_MAX);
    }
    if (limits_memory(pod) && memory_in_use(pod) < pod_memory_limit(pod))
        limits.memory = pod_memory_limit(pod);
    add_overhead(&limits, spec);
    return limits;
}

static int set_limits(const json_t *pod, struct err *err)
{
    const struct pod_limits limits = limits_of_pod(pod);
    int64_t began_us = clock_mono_us();
    int rc = (systemd ? set_slice : pod_cgroup_v2() ? set_v2 : set_v1)(pod, &limits, err);
    rc = rc ? rc : set_huge_pages(pod, err);
    metric_observe(&durations, METRIC_LABELS("update"), clock_mono_us() - began_us);
    return rc;
}

/* pod_cgroup_own looks in the hierarchy of pids. */
int pod_cgroup_create(const json_t *pod, struct err *err)
{
    char *dir mem_auto = NULL;
    if (!has_limits(pod) && !limits_memory(pod))
        return 0;
    int rc = set_limits(pod, err);
    return rc || systemd || has_limits(pod) ? rc : make_group(pids_hierarchy(), pod, &dir, err);
}

int pod_cgroup_set(const json_t *pod, struct err *err)
{
    return has_limits(pod) || (limits_memory(pod) && pod_cgroup_own(pod)) ? set_limits(pod, err) : 0;
}

int pod_cgroup_limit_pids(const json_t *pod, int64_t max, struct err *err)
{
    char *dir mem_auto = NULL;
    if (max <= 0)
        return 0;
    if (systemd) {
        char *slice mem_auto = slice_name(kube_uid(pod));
        char *property mem_auto = mem_printf("TasksMax=%lld", (long long)MIN(max, PIDS_MAX));
        return slice_set(slice, property, err);
    }
    int rc = make_group(pids_hierarchy(), pod, &dir, err);
    rc = rc ? rc : enable("+pids", err);
    return rc ? rc : write_number(dir, "pids.max", MIN(max, PIDS_MAX), err);
}

bool pod_cgroup_rmdir(const char *cgroup)
{
    static const char *const hierarchies[] = {"",         "/blkio",    "/cpu",        "/cpuacct", "/cpuset",
                                              "/devices", "/freezer",  "/hugetlb",    "/memory",  "/misc",
                                              "/net_cls", "/net_prio", "/perf_event", "/pids",    "/rdma",
                                              "/systemd", "/unified"};
    bool existed = false;
    for (size_t i = 0; i < sizeof(hierarchies) / sizeof(hierarchies[0]); i++) {
        char *dir mem_auto = mem_printf(MOUNT "%s%s", hierarchies[i], cgroup);
        existed |= rmdir(dir) == 0;
    }
    return existed;
}

void pod_cgroup_remove(const char *uid)
{
    char *own mem_auto = own_path(uid, systemd), *slice mem_auto = slice_name(uid);
    int64_t began_us = clock_mono_us();
    struct err err;
    bool existed = systemd && exists(own);
    if (existed && slice_stop(slice, &err))
        log_warn("kubelet", "cannot stop %s: %s", slice, err.message);
    existed |= pod_cgroup_rmdir(own);
    if (existed)
        metric_observe(&durations, METRIC_LABELS("destroy"), clock_mono_us() - began_us);
}

void pod_cgroup_put_metrics(struct buf *out)
{
    metric_put_recorded(out, &durations);
}
