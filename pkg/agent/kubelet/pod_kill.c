/*
 * Stopping containers, and removing what is left of a pod. A stop waits for the preStop hook and the grace
 * period, so each runs as a task of its own and wakes the pod when it is done.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/processes.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/device/devices.h"
#include "kubelet/device/dra.h"
#include "kubelet/image_volume.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/pod_listing.h"
#include "kubelet/pod_records.h"
#include "kubelet/shim_groups.h"
#include "kubelet/slots.h"
#include "volume/drivers/nfs_volume.h"
#include "volume/volume.h"
#include "volume/volume_records.h"
#include "kubelet/host_logs.h"

#include <dirent.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* However much of a hurry there is, a program can end by itself. */
#define GRACE_MIN_S 2
#define GRACE_MAX_S INT32_MAX /* the runtime counts in nanoseconds */

void pod_kill_container(struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c,
                        int64_t grace_s, const char *message)
{
    pod_lock(pod);
    c->killing = true;
    c->kill_began_us = 0;
    free(c->kill_id);
    free(c->kill_message);
    c->kill_id = mem_strdup(c->now.id);
    c->kill_message = mem_strdup(message);
    c->kill_grace_s = grace_s > GRACE_MAX_S ? GRACE_MAX_S : grace_s;
    pod_unlock(pod);
    if (object)
        container_event(c, object, EVENT_NORMAL, "Killing", "%s", message);
    pool_schedule(pod->kubelet->pool, &c->kill_task, 0);
}

void pod_order_kills(struct kubelet_pod *pod, size_t stop_from)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        bool waits = c->kind == POD_CONTAINER_SIDECAR && i < stop_from;
        pod_lock(pod);
        bool released = c->killing && c->kill_waits && !waits;
        c->kill_waits = waits;
        pod_unlock(pod);
        if (released)
            pool_schedule(pod->kubelet->pool, &c->kill_task, 0);
    }
}

/* ERR_UNAVAILABLE: it has to be repeated. */
static int run_pre_stop(struct kubelet_container *c, const json_t *object, const char *id, int64_t grace_s)
{
    const json_t *spec = object ? pod_container_spec(object, c) : NULL;
    const json_t *hook = json_at(spec, "lifecycle", "preStop");
    struct err err;
    int rc = hook && grace_s > 0 ? hook_run(c, spec, hook, id, grace_s, &err) : 0;
    if (rc && rc != ERR_UNAVAILABLE)
        container_event(c, object, EVENT_WARNING, "FailedPreStopHook", "PreStopHook failed");
    return rc == ERR_UNAVAILABLE ? rc : 0;
}

int pod_stop_container(struct kubelet *k, const char *id, int64_t grace_s, struct err *err)
{
    return k->rt->ops->stop_container(k->rt, id, grace_s < GRACE_MIN_S ? GRACE_MIN_S : grace_s, err);
}

int pod_end_container(struct kubelet_container *c, const json_t *object, const char *id, struct err *err)
{
    int64_t grace_s = json_int_or(0, object, "spec", "terminationGracePeriodSeconds");
    instance_refresh(c);
    if (c->now.state == POD_STATE_EXITED)
        return 0;
    int64_t began_us = clock_mono_us();
    grace_s = grace_s > GRACE_MAX_S ? GRACE_MAX_S : grace_s;
    if (run_pre_stop(c, object, id, grace_s))
        return err_set(err, ERR_UNAVAILABLE, "the container runtime does not respond");
    int rc = pod_stop_container(c->pod->kubelet, id, grace_s - (clock_mono_us() - began_us) / 1000000, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Runs the hook until it has a result. It takes its time out of the grace period. */
static int begin_kill(struct kubelet_container *c)
{
    pod_lock(c->pod);
    bool has_begun = c->kill_began_us != 0;
    int64_t grace_s = c->kill_grace_s, began_us = clock_mono_us();
    pod_unlock(c->pod);
    if (has_begun)
        return 0;
    json_auto_t *object = kubelet_pod_object(c->pod);
    int rc = run_pre_stop(c, object, c->kill_id, grace_s);
    pod_lock(c->pod);
    c->kill_began_us = rc ? 0 : began_us;
    pod_unlock(c->pod);
    return rc;
}

int64_t pod_kill_task(struct task *task)
{
    struct kubelet_container *c =
        (struct kubelet_container *)((char *)task - offsetof(struct kubelet_container, kill_task));
    struct kubelet *k = c->pod->kubelet;
    struct err err;
    pod_lock(c->pod);
    bool is_due = c->killing && !c->killed;
    pod_unlock(c->pod);
    if (!is_due)
        return POOL_NEVER;
    if (begin_kill(c))
        return clock_mono_us() + POD_OBSERVE_RETRY_US;
    pod_lock(c->pod);
    int64_t used_us = clock_mono_us() - c->kill_began_us, grace_s = c->kill_grace_s - used_us / 1000000;
    bool waits = c->kill_waits;
    pod_unlock(c->pod);
    if (waits && grace_s > 0)
        return clock_mono_us() + grace_s * 1000000;
    int rc = pod_stop_container(k, c->kill_id, grace_s, &err);
    if (rc && rc != ERR_NOT_FOUND && !k->stopping) {
        log_warn("kubelet", "cannot stop container %s of %s/%s: %s", c->name, c->pod->namespace, c->pod->name,
                 err.message);
        int64_t retry_us = clock_mono_us() + 2000000;
        pod_lock(c->pod);
        c->kill_began_us =
            retry_us - used_us; /* it may have had no signal yet, so it keeps its grace period */
        pod_unlock(c->pod);
        return retry_us;
    }
    pod_lock(c->pod);
    c->killed = true;
    pod_unlock(c->pod);
    pool_schedule(k->pool, &c->pod->task, 0);
    return POOL_NEVER;
}

void pod_collect_kill(struct kubelet_container *c)
{
    pod_lock(c->pod);
    if (c->killed)
        c->killing = c->killed = false;
    pod_unlock(c->pod);
}

int pod_stop_sandbox(struct kubelet *k, const char *id, struct err *err)
{
    shim_groups_leave(k->shim_groups, id);
    struct slot slot = slots_take(k->teardown_slots);
    int rc = k->rt->ops->stop_sandbox(k->rt, id, err);
    slots_give_back(k->teardown_slots, slot);
    return rc;
}

/* With its containers. */
static int remove_sandbox(struct kubelet *k, const char *id, struct err *err)
{
    struct slot slot = slots_take(k->teardown_slots);
    int rc = k->rt->ops->remove_sandbox(k->rt, id, err);
    slots_give_back(k->teardown_slots, slot);
    return rc;
}

/* A sandbox is stopped with what runs in it, at once. So its containers get their time first. */
static int remove_from_runtime(struct kubelet_pod *pod, struct err *err)
{
    struct kubelet *k = pod->kubelet;
    pod_listing_auto struct pod_listing listing = {0};
    int rc = k->rt->ops->list_pod(k->rt, pod->uid, &listing.sandboxes, &listing.containers, err);
    for (size_t i = 0; rc == 0 && i < listing.containers->n_containers; i++) {
        const Cri__Container *container = listing.containers->containers[i];
        if (listing_state(container->state) == POD_STATE_RUNNING)
            pod_stop_container(k, container->id, 0, NULL);
        else
            processes_kill_remaining(pod->uid, container->id);
    }
    for (size_t i = 0; rc == 0 && i < listing.sandboxes->n_items; i++) {
        const char *id = listing.sandboxes->items[i]->id;
        rc = pod_stop_sandbox(k, id, err) ?: remove_sandbox(k, id, err);
        if (rc == ERR_NOT_FOUND)
            rc = 0;
    }
    return rc;
}

static void remove_logs(struct kubelet_pod *pod)
{
    struct err err;
    char *dir mem_auto = kubelet_pod_log_dir(pod);
    host_logs_unlink(pod, NULL, 0);
    if (volume_teardown_all(dir, &err))
        log_warn("kubelet", "%s", err.message);
}

static int remove_all_but_record(const char *pod_dir, struct err *err)
{
    DIR *entries = opendir(pod_dir);
    int rc = 0;
    for (const struct dirent *entry; !rc && entries && (entry = readdir(entries));) {
        mem_auto char *path = mem_printf("%s/%s", pod_dir, entry->d_name);
        if (entry->d_name[strspn(entry->d_name, ".")] && strcmp(entry->d_name, POD_END_RECORD) != 0)
            rc = volume_teardown_all(path, err);
    }
    if (entries)
        closedir(entries);
    return rc;
}

int pod_remove_all(struct kubelet_pod *pod, const json_t *object, bool keeps_record)
{
    struct err err;
    char *dir mem_auto = kubelet_pod_dir(pod);
    nfs_volume_note_stopping(dir);
    int rc = remove_from_runtime(pod, &err);
    if (rc == 0)
        devices_release(pod->kubelet->devices, pod->uid);
    if (rc == 0)
        rc = dra_release(pod->kubelet->dra, pod->uid, &err);
    if (rc == 0)
        rc = volume_records_release(pod->kubelet->volume_records, pod->kubelet->csi, pod->uid, dir, &err);
    if (rc == 0)
        rc = image_volumes_release(pod, &err);
    if (rc == 0 && keeps_record)
        mounts_detach_below(dir);
    if (rc == 0)
        rc = keeps_record ? remove_all_but_record(dir, &err) : volume_teardown_all(dir, &err);
    if (rc && pod->kubelet->stopping)
        return rc;
    if (rc) {
        log_warn("kubelet", "cannot remove pod %s/%s: %s", pod->namespace, pod->name, err.message);
        if (object)
            event_record(pod->kubelet->events, object, EVENT_WARNING, "FailedKillPod",
                         "error killing pod: %s", err.message);
        return rc;
    }
    pod_cgroup_remove(pod->uid);
    remove_logs(pod);
    kubelet_sweep_later(pod->kubelet); /* for an address that the plugin could not free */
    if (keeps_record)
        pod_make_dirs(pod, &err);
    return 0;
}
