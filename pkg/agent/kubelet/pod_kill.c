/*
 * Stopping containers, and removing what is left of a pod. A stop waits for the preStop hook and the grace
 * period, so each runs as a task of its own and wakes the pod when it is done.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/device/devices.h"
#include "kubelet/device/dra.h"
#include "kubelet/image_volume.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/shim_groups.h"
#include "volume/drivers/nfs_volume.h"
#include "volume/volume.h"
#include "volume/volume_records.h"
#include "kubelet/host_logs.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* However much of a hurry there is, a program can end by itself. */
#define GRACE_MIN_S 2
#define GRACE_MAX_S INT32_MAX /* the runtime counts in nanoseconds */

void pod_kill_container(struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c,
                        int64_t grace_s, const char *message)
{
    pthread_mutex_lock(&pod->lock);
    c->killing = true;
    c->kill_began_us = 0;
    free(c->kill_id);
    free(c->kill_message);
    c->kill_id = mem_strdup(c->now.id);
    c->kill_message = mem_strdup(message);
    c->kill_grace_s = grace_s > GRACE_MAX_S ? GRACE_MAX_S : grace_s;
    pthread_mutex_unlock(&pod->lock);
    if (object)
        container_event(c, object, EVENT_NORMAL, "Killing", "%s", message);
    pool_schedule(pod->kubelet->pool, &c->kill_task, 0);
}

void pod_order_kills(struct kubelet_pod *pod, size_t stop_from)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        bool waits = c->kind == POD_CONTAINER_SIDECAR && i < stop_from;
        pthread_mutex_lock(&pod->lock);
        bool released = c->killing && c->kill_waits && !waits;
        c->kill_waits = waits;
        pthread_mutex_unlock(&pod->lock);
        if (released)
            pool_schedule(pod->kubelet->pool, &c->kill_task, 0);
    }
}

/* The hook takes its time out of the grace period. */
static int64_t run_pre_stop(struct kubelet_container *c, const json_t *object, const char *id,
                            int64_t grace_s)
{
    const json_t *spec = object ? pod_container_spec(object, c) : NULL;
    const json_t *hook = json_at(spec, "lifecycle", "preStop");
    struct err err;
    if (!hook || grace_s <= 0)
        return grace_s;
    int64_t start = clock_mono_us();
    if (hook_run(c->pod, c, spec, hook, id, grace_s, &err))
        container_event(c, object, EVENT_WARNING, "FailedPreStopHook", "PreStopHook failed");
    return grace_s - (clock_mono_us() - start) / 1000000;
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
    grace_s = run_pre_stop(c, object, id, grace_s > GRACE_MAX_S ? GRACE_MAX_S : grace_s);
    int rc = pod_stop_container(c->pod->kubelet, id, grace_s, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Runs the hook once. False: the container is not being stopped. */
static bool begin_kill(struct kubelet_container *c)
{
    pthread_mutex_lock(&c->pod->lock);
    bool killing = c->killing, first = killing && !c->kill_began_us;
    int64_t grace_s = c->kill_grace_s;
    if (first)
        c->kill_began_us = clock_mono_us();
    pthread_mutex_unlock(&c->pod->lock);
    if (first) {
        json_auto_t *object = kubelet_pod_object(c->pod);
        run_pre_stop(c, object, c->kill_id, grace_s);
    }
    return killing;
}

int64_t pod_kill_task(struct task *task)
{
    struct kubelet_container *c =
        (struct kubelet_container *)((char *)task - offsetof(struct kubelet_container, kill_task));
    struct kubelet *k = c->pod->kubelet;
    struct err err;
    if (!begin_kill(c))
        return POOL_NEVER;
    pthread_mutex_lock(&c->pod->lock);
    int64_t used_us = clock_mono_us() - c->kill_began_us, grace_s = c->kill_grace_s - used_us / 1000000;
    bool waits = c->kill_waits;
    pthread_mutex_unlock(&c->pod->lock);
    if (waits && grace_s > 0)
        return clock_mono_us() + grace_s * 1000000;
    int rc = pod_stop_container(k, c->kill_id, grace_s, &err);
    if (rc && rc != ERR_NOT_FOUND && !k->stopping) {
        log_warn("kubelet", "cannot stop container %s of %s/%s: %s", c->name, c->pod->namespace, c->pod->name,
                 err.message);
        int64_t retry_us = clock_mono_us() + 2000000;
        pthread_mutex_lock(&c->pod->lock);
        c->kill_began_us =
            retry_us - used_us; /* it may have had no signal yet, so it keeps its grace period */
        pthread_mutex_unlock(&c->pod->lock);
        return retry_us;
    }
    pthread_mutex_lock(&c->pod->lock);
    c->killing = false;
    c->dirty = true;
    pthread_mutex_unlock(&c->pod->lock);
    pool_schedule(k->pool, &c->pod->task, 0);
    return POOL_NEVER;
}

/* A sandbox is stopped with what runs in it, at once. */
static void stop_containers(struct kubelet *k, const char *sandbox)
{
    Cri__ListContainersResponse *list = NULL;
    if (k->rt->ops->list_containers(k->rt, sandbox, &list, NULL))
        return;
    for (size_t i = 0; i < list->n_containers; i++)
        if (list->containers[i]->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING)
            pod_stop_container(k, list->containers[i]->id, 0, NULL);
    cri_free(list);
}

int pod_stop_sandbox(struct kubelet *k, const char *id, struct err *err)
{
    shim_groups_leave(k->shim_groups, id);
    return k->rt->ops->stop_sandbox(k->rt, id, err);
}

/* Every container and sandbox of the pod in the runtime, whether we know it or not. */
static int remove_from_runtime(struct kubelet_pod *pod, struct err *err)
{
    struct kubelet *k = pod->kubelet;
    Cri__ListPodSandboxResponse *list = NULL;
    int rc = k->rt->ops->list_sandboxes(k->rt, &list, err);
    if (rc)
        return rc;
    for (size_t i = 0; rc == 0 && i < list->n_items; i++) {
        const Cri__PodSandbox *sandbox = list->items[i];
        const char *uid = cri_pair_get(sandbox->labels, sandbox->n_labels, LABEL_POD_UID);
        if (!uid || strcmp(uid, pod->uid) != 0)
            continue;
        stop_containers(k, sandbox->id);
        rc = pod_stop_sandbox(k, sandbox->id, err);
        if (rc == 0)
            rc = k->rt->ops->remove_sandbox(k->rt, sandbox->id, err); /* and the containers in it */
        if (rc == ERR_NOT_FOUND)
            rc = 0;
    }
    cri_free(list);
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

int pod_remove_all(struct kubelet_pod *pod, const json_t *object)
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
    if (rc == 0)
        rc = volume_teardown_all(dir, &err);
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
    return 0;
}
