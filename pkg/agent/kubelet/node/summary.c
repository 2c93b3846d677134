/* The kubelet's Summary API (/stats/summary): the current values of counters, read on request. */
#include "kubelet/node/usage.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/csi/csi.h"

#include <string.h>
#include <sys/statvfs.h>

static json_t *time_of(int64_t at_us)
{
    char text[TIMEFMT_MAX];
    timefmt_micro(text, at_us);
    return json_string(text);
}

struct use {
    json_int_t cpu_ns, working_set, used, rss;
};

/* Adds a container's counters. */
static void use_add(struct use *use, const json_t *own)
{
    use->cpu_ns += json_int_or(0, own, "cpu");
    use->working_set += json_int_or(0, own, "memory");
    use->used += json_int_or(0, own, "used");
    use->rss += json_int_or(0, own, "rss");
}

static json_t *usage_new(int64_t at_us, struct use use)
{
    return json_pack("{s{so sI} s{so sI sI sI}}", "cpu", "time", time_of(at_us), "usageCoreNanoSeconds",
                     use.cpu_ns, "memory", "time", time_of(at_us), "usageBytes", use.used, "workingSetBytes",
                     use.working_set, "rssBytes", use.rss);
}

/* NULL: it is not there. */
static json_t *file_system_at(const char *path)
{
    struct statvfs fs;
    if (statvfs(path, &fs) != 0)
        return NULL;
    json_int_t unit = (json_int_t)fs.f_frsize;
    return json_pack("{sI sI sI sI sI sI}", "availableBytes", unit * (json_int_t)fs.f_bavail, "capacityBytes",
                     unit * (json_int_t)fs.f_blocks, "usedBytes",
                     unit * (json_int_t)(fs.f_blocks - fs.f_bfree), "inodesFree", (json_int_t)fs.f_ffree,
                     "inodes", (json_int_t)fs.f_files, "inodesUsed", (json_int_t)(fs.f_files - fs.f_ffree));
}

/* NFS is mounted in the pod's directory. A server that is away would hold this thread for good. */
json_t *usage_volume(struct kubelet *k, const json_t *pod, const json_t *volume)
{
    bool own;
    mem_auto char *claim = storage_pod_claim(pod, volume, &own),
                  *dir = mem_printf("%s/pods/%s/", k->data_dir, kube_uid(pod)),
                  *nfs = mem_printf("%snfs/", dir);
    mem_auto char *link =
        mem_printf("%svolumes/" CLAIM_VOLUME_DIR "/%s", dir, json_str_or_empty(volume, "name"));
    mem_auto char *path = claim ? claim_volume_path(link) : NULL;
    json_t *stats = NULL;
    if (path && !csi_stats(k->csi, path, &stats) && strncmp(path, nfs, strlen(nfs)) != 0 &&
        !claim_volume_is_device(path))
        stats = file_system_at(path);
    if (stats)
        json_object_update_new(stats, json_pack("{so sO s{ss ss}}", "time", time_of(clock_wall_us()), "name",
                                                json_at(volume, "name"), "pvcRef", "name", claim, "namespace",
                                                kube_namespace(pod)));
    return stats;
}

/* NULL: nothing of it runs. */
static json_t *pod_stats(const json_t *pod, const json_t *counters)
{
    json_auto_t *statuses = json_array(), *containers = json_array();
    struct use sum = {0};
    size_t i;
    json_t *item;
    json_array_extend(statuses, json_at(pod, "status", "initContainerStatuses"));
    json_array_extend(statuses, json_at(pod, "status", "containerStatuses"));
    json_array_foreach(statuses, i, item)
    {
        const char *id = strrchr(json_str_or_empty(item, "containerID"), '/');
        const char *started = json_str(item, "state", "running", "startedAt");
        const json_t *own = id && started ? json_object_get(counters, id + 1) : NULL;
        if (!own)
            continue;
        struct use use = {0};
        use_add(&use, own);
        use_add(&sum, own);
        json_t *stats = usage_new(json_int_or(0, own, "at") / 1000, use);
        json_set_str(stats, "name", json_str_or_empty(item, "name"));
        json_set_str(stats, "startTime", started);
        json_array_append_new(containers, stats);
    }
    if (!json_array_size(containers))
        return NULL;
    json_t *stats = usage_new(clock_wall_us(), sum);
    json_object_update_new(stats,
                           json_pack("{s{ss ss ss} ss* sO}", "podRef", "name", kube_name(pod), "namespace",
                                     kube_namespace(pod), "uid", kube_uid(pod), "startTime",
                                     json_str(pod, "status", "startTime"), "containers", containers));
    return stats;
}

static json_t *node_stats(const struct kubelet *k)
{
    struct usage_node memory = usage_node_read();
    json_t *node = usage_new(clock_wall_us(),
                             (struct use){usage_node_cpu_ns(), memory.working_set, memory.used, memory.rss});
    json_set_int(json_object_get(node, "memory"), "availableBytes", memory.available);
    json_set_str(node, "nodeName", k->node_name);
    json_object_set_new(node, "fs", file_system_at(k->data_dir));
    return node;
}

int usage_summary(struct kubelet *k, bool volumes, json_t **out, struct err *err)
{
    json_auto_t *counters = NULL, *pods = kubelet_active_pods(k);
    int rc = usage_counters(k, &counters, err);
    if (rc)
        return rc;
    json_t *all = json_array(), *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        json_t *stats = pod_stats(pod, counters);
        const json_t *list = stats && volumes ? json_at(pod, "spec", "volumes") : NULL;
        for (size_t j = 0; j < json_array_size(list); j++)
            json_array_append_new(json_array_ensure(stats, "volume"),
                                  usage_volume(k, pod, json_array_get(list, j)));
        json_array_append_new(all, stats);
    }
    *out = json_pack("{so so}", "node", node_stats(k), "pods", all);
    return 0;
}
