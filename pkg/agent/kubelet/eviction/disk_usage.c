/* See disk_usage.h. */
#include "kubelet/eviction/disk_usage.h"

#include "base/disk_size.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_resources.h"
#include "object/quantity.h"

#include <string.h>
#include <sys/stat.h>

/* group: "requests" or "limits". 0: none. */
static int64_t storage_of(const json_t *container, const char *group)
{
    int64_t bytes = 0;
    const char *text = json_str(container, "resources", group, "ephemeral-storage");
    return text && quantity_value(text, &bytes) ? bytes : 0;
}

static int64_t sum_of(const json_t *pod, const char *group)
{
    int64_t milli = pod_resources_total(json_at(pod, "spec"), group, "ephemeral-storage");
    return milli > 0 ? milli / 1000 : 0;
}

/* Of an emptyDir on the disk; one in memory is bounded by its file system. 0: none. */
static int64_t limit_of_volume(const json_t *volume)
{
    int64_t bytes = 0;
    const char *text = json_str(volume, "emptyDir", "sizeLimit");
    bool memory = *json_str_or_empty(volume, "emptyDir", "medium");
    return text && !memory && quantity_value(text, &bytes) ? bytes : 0;
}

bool disk_usage_is_limited(const json_t *pod)
{
    size_t i;
    json_t *volume;
    if (json_int_or(0, pod, "spec", "priority") >= CRITICAL_PRIORITY)
        return false;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (limit_of_volume(volume) > 0)
            return true;
    }
    return sum_of(pod, "limits") > 0;
}

char *disk_usage_excess(const struct disk_usage *usage)
{
    size_t i;
    json_t *part;
    int64_t all = sum_of(usage->object, "limits");
    json_array_foreach(json_at(usage->object, "spec", "volumes"), i, part)
    {
        const char *name = json_str_or_empty(part, "name");
        int64_t limit = limit_of_volume(part);
        if (limit > 0 && json_int_or(0, usage->volumes, name) > limit)
            return mem_printf("Usage of EmptyDir volume \"%s\" exceeds the limit \"%s\". ", name,
                              json_str(part, "emptyDir", "sizeLimit"));
    }
    json_auto_t *containers = json_array();
    json_array_extend(containers, json_at(usage->object, "spec", "containers"));
    json_array_extend(containers, json_at(usage->object, "spec", "initContainers"));
    json_array_foreach(containers, i, part)
    {
        const char *name = json_str_or_empty(part, "name");
        int64_t limit = storage_of(part, "limits");
        if (limit > 0 && json_int_or(0, usage->containers, name) > limit)
            return mem_printf("Container %s exceeded its local ephemeral storage limit \"%s\". ", name,
                              json_str(part, "resources", "limits", "ephemeral-storage"));
    }
    if (all == 0 || usage->bytes <= all)
        return NULL;
    char size[32];
    disk_size_text(size, all);
    return mem_printf("Pod ephemeral local storage usage exceeds the total limit of containers %s. ", size);
}

/* Under pod->lock: what the containers wrote, by the ids that the runtime's figures are under. */
static void add_layers(struct disk_usage *usage, const struct kubelet_pod *pod, const json_t *layers)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        if (c->now.id)
            json_object_set_new(usage->containers, c->name, json_integer(json_int_or(0, layers, c->now.id)));
    }
}

/* Where a pod has files. containerd keeps its resolv.conf and hostname with the sandbox. */
struct pod_dirs {
    char *pod, *logs, *sandbox;
};

static struct pod_dirs dirs_of(const struct kubelet_pod *pod)
{
    return (struct pod_dirs){kubelet_pod_dir(pod), kubelet_pod_log_dir(pod),
                             mem_printf("%s/containerd/root/io.containerd.grpc.v1.cri/sandboxes/%s",
                                        pod->kubelet->data_dir, pod->sandbox_id ?: "none")};
}

/* The files that are mounted into its containers beside the volumes: they can write to all of them. */
static int64_t size_of_mounted_files(const struct pod_dirs *dirs, const atomic_bool *stop)
{
    mem_auto char *hosts = mem_printf("%s/etc-hosts", dirs->pod),
                  *messages = mem_printf("%s/containers", dirs->pod);
    struct stat st;
    return (stat(hosts, &st) ? 0 : (int64_t)st.st_blocks * S_BLKSIZE) + disk_size_below(messages, stop) +
           disk_size_below(dirs->sandbox, stop);
}

static void add_files(struct disk_usage *usage, const struct pod_dirs *dirs, const atomic_bool *stop)
{
    const char *name;
    json_t *layer, *volume;
    size_t i;
    char *volumes mem_auto = mem_printf("%s/volumes", dirs->pod);
    usage->bytes = disk_size_below(volumes, stop) + size_of_mounted_files(dirs, stop);
    json_array_foreach(json_at(usage->object, "spec", "volumes"), i, volume)
    {
        name = json_str_or_empty(volume, "name");
        char *path mem_auto = mem_printf("%s/volumes/kubernetes.io~empty-dir/%s", dirs->pod, name);
        if (limit_of_volume(volume) > 0)
            json_object_set_new(usage->volumes, name, json_integer(disk_size_below(path, stop)));
    }
    json_object_foreach(usage->containers, name, layer)
    {
        char *logs mem_auto = mem_printf("%s/%s", dirs->logs, name);
        json_integer_set(layer, json_integer_value(layer) + disk_size_below(logs, stop));
        usage->bytes += json_integer_value(layer);
    }
}

/* containerd has no figure for a layer with paths longer than PATH_MAX, nor for a new one. */
static int64_t measure_layer(struct kubelet *k, const char *container_id)
{
    static const char upper[] = "upperdir=";
    Cri__SnapshotResponse *snapshot = NULL;
    if (!k->snapshotter || k->rt->ops->view_image(k->rt, &(struct cri_view){k->snapshotter, container_id},
                                                  NULL, &snapshot, NULL))
        return 0;
    const Cri__SnapshotMount *mount = snapshot->n_mounts ? snapshot->mounts[0] : NULL;
    int64_t bytes = 0;
    for (size_t i = 0; mount && i < mount->n_options; i++)
        if (!strncmp(mount->options[i], upper, strlen(upper)))
            bytes = disk_size_below(mount->options[i] + strlen(upper), &k->stopping);
    cri_free(snapshot);
    return bytes;
}

static int read_layers(struct kubelet *k, json_t *layers, struct err *err)
{
    Cri__ListContainerStatsResponse *response = NULL;
    int rc = k->rt->ops->list_stats(k->rt, &response, err);
    for (size_t i = 0; rc == 0 && i < response->n_stats; i++) {
        const Cri__ContainerStats *stats = response->stats[i];
        const Cri__FilesystemUsage *layer = stats->writable_layer;
        int64_t bytes = layer && layer->used_bytes ? (int64_t)layer->used_bytes->value : 0;
        if (stats->attributes)
            json_object_set_new(layers, stats->attributes->id,
                                json_integer(bytes ?: measure_layer(k, stats->attributes->id)));
    }
    cri_free(response);
    return rc;
}

int disk_usage_measure(struct kubelet *k, bool limited, struct disk_usage **out, size_t *count,
                       struct err *err)
{
    json_auto_t *layers = json_object();
    int rc = read_layers(k, layers, err);
    *out = NULL;
    *count = 0;
    if (rc)
        return rc;
    kubelet_lock(k);
    struct pod_dirs *dirs mem_auto = mem_calloc(k->pod_count + 1, sizeof(*dirs));
    *out = mem_calloc(k->pod_count + 1, sizeof(**out));
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        if (pod->object && pod->sandbox == POD_SANDBOX_READY &&
            (!limited || disk_usage_is_limited(pod->object))) {
            struct disk_usage *usage = &(*out)[*count];
            *usage = (struct disk_usage){
                .object = json_incref(pod->object), .containers = json_object(), .volumes = json_object()};
            add_layers(usage, pod, layers);
            dirs[(*count)++] = dirs_of(pod);
        }
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    for (size_t i = 0; i < *count; i++) {
        (*out)[i].request = sum_of((*out)[i].object, "requests");
        add_files(&(*out)[i], &dirs[i], &k->stopping);
        free(dirs[i].pod);
        free(dirs[i].logs);
        free(dirs[i].sandbox);
    }
    return 0;
}

void disk_usage_free(struct disk_usage *usages, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        json_decref(usages[i].object);
        json_decref(usages[i].containers);
        json_decref(usages[i].volumes);
    }
    free(usages);
}

static struct pressure_rank rank_of(const struct disk_usage *usage)
{
    return usage ? (struct pressure_rank){usage->object, usage->bytes - usage->request}
                 : (struct pressure_rank){0};
}

const struct disk_usage *disk_usage_worst(const struct disk_usage *usages, size_t count)
{
    const struct disk_usage *worst = NULL;
    for (size_t i = 0; i < count; i++)
        if (pressure_is_worse(rank_of(&usages[i]), rank_of(worst)))
            worst = &usages[i];
    return worst;
}
