/*
 * What is wrong with the host: a disk that takes no writes, and defects of its configuration. Both become
 * conditions of the Node, with the remedy (docs/operations/troubleshooting.md#disk-problems).
 */
#include "base/clock.h"
#include "base/disk_probe.h"
#include "base/log.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define SECOND_US INT64_C(1000000)
#define STALL_US (5 * SECOND_US)
/* A busy SD card stalls too. Until then the node only gets no new pods, and its running ones stay in their
 * Services. */
#define NOT_READY_US (30 * SECOND_US)

/* ---- the disk ---- */

static void set_disk_error(struct kubelet *k, int error)
{
    int before = atomic_exchange(&k->disk_error, error);
    if (error == before)
        return;
    if (!before)
        k->disk_error_us = clock_mono_us();
    pool_schedule(k->pool, &k->node_task, 0);
    if (!error)
        log_info("kubelet", "the disk takes writes again");
    else if (error != ETIMEDOUT) /* the log may be on that disk */
        log_warn("kubelet", "the disk of %s takes no writes: %s", k->data_dir, strerror(error));
}

int64_t kubelet_note_stall(struct task *task)
{
    set_disk_error((struct kubelet *)((char *)task - offsetof(struct kubelet, stall_task)), ETIMEDOUT);
    return POOL_NEVER;
}

static bool any_pod_waits(struct kubelet *k)
{
    bool waits = false;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod && !waits; pod = pod->next) {
        pod_lock(pod);
        waits = pod->object && !strcmp(json_str_or_empty(pod->object, "status", "phase"), "Pending");
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return waits;
}

/* A flush would keep an idle disk from sleeping, so it needs a reason. */
void kubelet_probe_disk(struct kubelet *k)
{
    pool_schedule(k->pool, &k->stall_task, clock_mono_us() + STALL_US);
    int error =
        disk_probe(k->data_dir, k->disk_error || any_pod_waits(k) ? DISK_PROBE_FLUSH : DISK_PROBE_MOUNT);
    pool_cancel(k->pool, &k->stall_task);
    set_disk_error(k, error == EROFS || error == EIO || error == EUCLEAN ? error : 0);
}

struct disk_fault kubelet_disk_fault(struct kubelet *k)
{
    struct disk_fault fault = {.message = ""};
    int error = k->disk_error;
    if (!error)
        return fault;
    int64_t lasting_us = k->disk_error_us + NOT_READY_US;
    fault.message =
        error == ETIMEDOUT ? "the disk of the data directory does not complete writes: see dmesg, and "
                             "replace it if that recurs"
        : error == EROFS
            ? "the disk of the data directory is read-only: see dmesg, then check or replace it"
            : "the disk of the data directory reports errors: see dmesg, then check or replace it";
    fault.lasts = clock_mono_us() >= lasting_us;
    if (!fault.lasts)
        pool_schedule(k->pool, &k->node_task, lasting_us);
    return fault;
}

/* ---- the configuration ---- */

char *kubelet_host_defects(void)
{
    static const char *const controllers[][2] = {
        {"memory", "memory limits are not enforced"},
        {"cpu", "CPU limits and requests are not enforced"},
        {"pids", "the number of processes is not limited"},
    };
    struct buf text = BUF_INIT;
    for (size_t i = 0; i < sizeof(controllers) / sizeof(*controllers); i++)
        if (!pod_cgroup_has(controllers[i][0]))
            buf_printf(&text, "%sThe cgroup controller %s is missing, so %s: boot with cgroup_enable=%s.",
                       text.len ? " " : "", controllers[i][0], controllers[i][1], controllers[i][0]);
    if (!text.len)
        return NULL;
    buf_puts(&text, " On a Raspberry Pi, that goes into /boot/firmware/cmdline.txt.");
    return buf_steal(&text);
}
