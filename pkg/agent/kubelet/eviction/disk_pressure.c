/*
 * Eviction under disk pressure; disk_policy.h has the thresholds. Unused images are removed first, then the
 * volume trash, the images of sleeping workloads, and the remains of terminated pods. Then one pod is evicted
 * per check, starting with the one that exceeds its request the most. Pods that exceed their own limit are
 * evicted even without pressure.
 */
#include "base/clock.h"
#include "base/deadline.h"
#include "base/disk_size.h"
#include "base/disk_space.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/eviction/disk_policy.h"
#include "kubelet/eviction/disk_usage.h"
#include "kubelet/kubelet_internal.h"
#include "object/quantity.h"
#include "kubelet/metrics/metrics.h"
#include "pack/disk_reclaim.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define CHECK_US (10 * INT64_C(1000000))

static void measure(const struct kubelet *k, const char *path, int signal, struct disk_state *out)
{
    struct statvfs fs = {0};
    statvfs(path, &fs);
    *out = (struct disk_state){.bytes = (int64_t)disk_space_whole(&fs),
                               .bytes_free = (int64_t)disk_space_free(&fs),
                               .inodes = (int64_t)fs.f_files,
                               .inodes_free = (int64_t)fs.f_favail,
                               .least = &k->disk_least[signal],
                               .collect_from = (int)k->settings.image_gc_high,
                               .collect_to = (int)k->settings.image_gc_low};
}

/* Where the runtime keeps images: another file system, maybe, if the runtime is not the node's own. */
static void find_images(struct kubelet *k)
{
    struct err err;
    Cri__ImageFsInfoResponse *info = NULL;
    if (k->rt->ops->image_fs_info(k->rt, &info, &err) == 0 && info->n_image_filesystems > 0 &&
        info->image_filesystems[0]->fs_id)
        k->image_dir = mem_strdup(info->image_filesystems[0]->fs_id->mountpoint);
    cri_free(info);
}

static const char *image_dir(const struct kubelet *k)
{
    return k->image_dir && *k->image_dir ? k->image_dir : k->data_dir;
}

/* By the thresholds of imagefs if it is short by those, else by the thresholds of nodefs. */
static void measure_images(const struct kubelet *k, struct disk_state *out)
{
    measure(k, image_dir(k), PRESSURE_IMAGE_FS, out);
    if (!disk_is_starved(out))
        out->least = &k->disk_least[PRESSURE_NODE_FS];
    if (!disk_is_relieved(out))
        out->bytes_reclaimable = (int64_t)disk_reclaimable(image_dir(k));
}

/* Chooses the threshold that applies to a signal. Returns whether its soft one is crossed. */
static bool choose_threshold(struct kubelet *k, int signal, int64_t available, int64_t capacity,
                             int64_t now_us)
{
    const struct pressure_threshold *hard = &k->thresholds[signal], *soft = &k->soft.least[signal];
    enum pressure_level level = pressure_soft_observe(&k->soft, signal, available, capacity, now_us);
    bool takes_soft =
        level == PRESSURE_OVERDUE && pressure_least(soft, capacity) > pressure_least(hard, capacity);
    k->disk_least[signal] = takes_soft ? *soft : *hard;
    return level != PRESSURE_NONE;
}

static void choose_thresholds(struct kubelet *k, const char *path, int signal, int64_t now_us)
{
    struct disk_state state = {0};
    if (k->soft.least[signal].amount || k->soft.least[signal + 1].amount)
        measure(k, path, signal, &state);
    bool lacks_bytes = choose_threshold(k, signal, state.bytes_free, state.bytes, now_us);
    if (choose_threshold(k, signal + 1, state.inodes_free, state.inodes, now_us) || lacks_bytes)
        k->starved_us = now_us;
}

static bool images_leave_minimum(struct kubelet *k)
{
    struct disk_state disk;
    measure_images(k, &disk);
    return !disk_is_starved(&disk);
}

static bool images_fit(struct kubelet *k)
{
    struct disk_state state;
    measure_images(k, &state);
    return disk_is_relieved(&state);
}

struct watched_disk {
    const struct kubelet *kubelet;
    int signal;
};

static uint64_t is_starved(const struct disk_demand *demand)
{
    const struct watched_disk *disk = demand->arg;
    struct disk_state state;
    measure(disk->kubelet, demand->path, disk->signal, &state);
    return disk_is_starved(&state);
}

static void measure_after_reclaim(const struct kubelet *k, const char *path, int signal,
                                  struct disk_state *out)
{
    measure(k, path, signal, out);
    if (!disk_is_starved(out))
        return;
    disk_reclaim(&(struct disk_demand){path, is_starved, &(struct watched_disk){k, signal}});
    measure(k, path, signal, out);
}

/* *out is not starved if neither disk is. */
static void find_starved_disk(const struct kubelet *k, struct disk_state *out)
{
    measure_after_reclaim(k, k->data_dir, PRESSURE_NODE_FS, out);
    if (!disk_is_starved(out))
        measure_after_reclaim(k, image_dir(k), PRESSURE_IMAGE_FS, out);
}

static char *eviction_message(const struct disk_usage *usage, const struct disk_state *state)
{
    struct buf text = BUF_INIT;
    char size[32], free_size[32];
    size_t i;
    json_t *container;
    disk_size_text(size, disk_threshold(state));
    disk_size_text(free_size, state->bytes_free);
    buf_printf(&text,
               "The node was low on resource: ephemeral-storage. Threshold quantity: %s, available: %s. ",
               size, free_size);
    json_array_foreach(json_at(usage->object, "spec", "containers"), i, container)
    {
        int64_t request = 0, bytes = json_int_or(0, usage->containers, json_str_or_empty(container, "name"));
        const char *asked = json_str(container, "resources", "requests", "ephemeral-storage");
        if (asked && (!quantity_value(asked, &request) || bytes <= request))
            continue;
        disk_size_text(size, bytes);
        buf_printf(&text,
                   "Container %s was using %s, request is %s, has larger consumption of ephemeral-storage. ",
                   json_str_or_empty(container, "name"), size, asked ? asked : "0");
    }
    return buf_steal(&text);
}

void kubelet_evict(struct kubelet *k, const json_t *object, enum eviction_cause cause, char *message)
{
    kubelet_lock(k);
    struct kubelet_pod *pod = kubelet_pod_find(k, kube_uid(object));
    if (pod) {
        pod_lock(pod);
        free(pod->eviction);
        pod->eviction = mem_strdup(message);
        pod->eviction_cause = cause;
        pod_unlock(pod);
        pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
    free(message);
}

static void evict_worst(struct kubelet *k, const struct disk_state *state)
{
    struct err err;
    struct disk_usage *usages;
    size_t count;
    if (disk_usage_measure(k, false, &usages, &count, &err)) {
        log_warn("kubelet", "the disk is full, and the disk usage of pods cannot be measured: %s",
                 err.message);
        return;
    }
    const struct disk_usage *worst = disk_usage_worst(usages, count);
    if (worst) {
        kubelet_metrics_evicted(state->bytes_free < disk_threshold(state) ? "nodefs.available"
                                                                          : "nodefs.inodesFree");
        struct disk_state hard = *state;
        hard.least = &k->thresholds[state->least - k->disk_least];
        kubelet_evict(k, worst->object, disk_is_starved(&hard) ? EVICTION_HARD : EVICTION_SOFT,
                      eviction_message(worst, state));
    }
    disk_usage_free(usages, count);
}

/* Pods that take more than they may go, however much room there is. Where no pod has a limit, nothing is
 * measured. */
static void enforce_limits(struct kubelet *k)
{
    struct err err;
    struct disk_usage *usages;
    size_t count;
    bool any = false;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod && !any; pod = pod->next) {
        pod_lock(pod);
        any = pod->object && disk_usage_is_limited(pod->object);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    int64_t start_us = clock_mono_us();
    if (!any || start_us < k->measure_due_us || disk_usage_measure(k, true, &usages, &count, &err))
        return;
    k->measure_due_us = start_us + disk_measure_period(clock_mono_us() - start_us);
    for (size_t i = 0; i < count; i++) {
        char *excess = disk_usage_excess(&usages[i]);
        if (excess)
            kubelet_evict(k, usages[i].object, EVICTION_OVER_LIMIT, excess);
    }
    disk_usage_free(usages, count);
}

/* What ended pods have left; true: there was something. */
static bool clear_ended(struct kubelet *k)
{
    bool found = false;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool wanted = pod->object && kube_pod_terminal(pod->object) && !pod->clear;
        pod->clear = pod->clear || wanted;
        pod_unlock(pod);
        found = found || wanted;
        if (wanted)
            pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
    return found;
}

int64_t kubelet_check_disk(struct task *task)
{
    struct kubelet *k = (struct kubelet *)((char *)task - offsetof(struct kubelet, disk_task));
    struct disk_state images, own;
    int64_t now_us = clock_mono_us();
    deadline_set(k->disk_deadline, now_us + DISK_CHECK_LIMIT_US);
    kubelet_check_pressure(k);
    kubelet_probe_disk(k);
    if (!k->image_dir)
        find_images(k);
    choose_thresholds(k, k->data_dir, PRESSURE_NODE_FS, now_us);
    choose_thresholds(k, image_dir(k), PRESSURE_IMAGE_FS, now_us);
    measure_images(k, &images);
    if (disk_wants_collection(&images))
        image_collect(k, disk_is_starved(&images) ? IMAGES_NEW : IMAGES_OLD, images_fit);
    find_starved_disk(k, &own);
    if (disk_is_starved(&images) && !images_leave_minimum(k) &&
        image_collect(k, IMAGES_ON_DEMAND, images_leave_minimum))
        find_starved_disk(k, &own);
    if (disk_is_starved(&own)) {
        k->starved_us = now_us;
        if (!clear_ended(k))
            evict_worst(k, &own);
    }
    enforce_limits(k);
    bool pressure = disk_pressure(k->starved_us, now_us);
    if (atomic_exchange(&k->disk_pressure, pressure) != pressure)
        pool_schedule(k->pool, &k->node_task, 0);
    return now_us + CHECK_US;
}
